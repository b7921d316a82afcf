//! A cached address can belong to another broker by now. That broker refuses each request for the partitions that it
//! does not lead, but the connection is healthy, so the client never looks the name up again.

use crate::era::Release;

rule! {
    /// Whether a client notices that it has connected to another broker than it wanted.
    WrongBroker("wrong-broker", Clients) {
        /// The client keeps the connection, and its requests fail until the connection ends.
        Unnoticed("unnoticed", "before KIP-1242", [(Release::FIRST, Release::new(4, 4, 0))]),
        /// The client names the broker in ApiVersions. Another broker responds with REBOOTSTRAP_REQUIRED, and the
        /// client returns to `bootstrap.servers`. Brokers do not check their own connections.
        Refused("refused", "KIP-1242", [(Release::new(4, 4, 0), Release::NEXT)]),
    }
}

impl WrongBroker {
    /// Returns whether a broker with the value `of_broker` refuses a client that wants another broker.
    pub(crate) fn is_refused_by(self, of_broker: WrongBroker) -> bool {
        self == WrongBroker::Refused && of_broker == WrongBroker::Refused
    }
}
