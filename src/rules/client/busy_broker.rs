//! Which open requests keep a consumer from sending a fetch to a broker.
//!
//! A broker answers the requests of a connection in order, so a fetch that is sent early saves a round trip.

use crate::era::Release;

rule! {
    /// Which open requests keep a consumer from sending a fetch to a broker.
    BusyBroker("busy-broker", Clients) {
        /// Any request to that broker.
        AnyRequest("any-request", "before KAFKA-8052", [(Release::FIRST, Release::new(2, 3, 0))]),
        /// Only another fetch.
        Fetch("fetch", "KAFKA-8052", [(Release::new(2, 3, 0), Release::NEXT)]),
    }
}

impl BusyBroker {
    /// Whether a fetch waits for a request of another kind.
    pub fn waits_for_others(self) -> bool {
        self == BusyBroker::AnyRequest
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn situations() {
        let rules = [BusyBroker::AnyRequest, BusyBroker::Fetch];
        assert_eq!(rules.map(|rule| rule.waits_for_others()), [true, false]);
    }
}
