//! A broker can get the address of another one whose registration still exists. If both advertise their addresses,
//! requests for the other broker then reach this one. A KRaft controller does not compare the listeners.

use crate::era::Release;

rule! {
    /// Whether a broker starts although another broker has registered the same host and port in ZooKeeper.
    TakenEndpoint("taken-endpoint", Storing) {
        /// The broker registers, and two brokers have one endpoint.
        Shared("shared", "before KAFKA-6394", [(Release::FIRST, Release::new(2, 0, 0))]),
        /// The broker reads all registrations first, and exits if one has an endpoint of its own.
        Refused("refused", "KAFKA-6394", [(Release::new(2, 0, 0), Release::NEXT)]),
    }
}

impl TakenEndpoint {
    /// Returns whether a starting broker compares its endpoints with those of the others.
    pub(crate) fn is_refused(self) -> bool {
        self == TakenEndpoint::Refused
    }
}
