//! Which broker a client asks for metadata, or for its coordinator.
//!
//! A broker without a connection has no requests in flight, and neither has one that is gone.

use crate::era::Release;

rule! {
    /// Which broker a client asks for metadata, or for its coordinator.
    LeastLoaded("least-loaded", Clients) {
        /// The one with the fewest requests in flight, even if the client has to connect to it first.
        FewestRequests("fewest-requests", "before KAFKA-8275", [(Release::FIRST, Release::new(2, 3, 0))]),
        /// One that is connected, else one that the client is connecting to, else any other.
        ConnectedFirst("connected-first", "KAFKA-8275", [(Release::new(2, 3, 0), Release::NEXT)]),
    }
}

impl LeastLoaded {
    /// Whether a new connection is better than one with so many requests in flight.
    pub fn prefers_new(self, in_flight: u64) -> bool {
        self == LeastLoaded::FewestRequests && in_flight > 0
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn situations() {
        let rules = [LeastLoaded::FewestRequests, LeastLoaded::ConnectedFirst];
        assert_eq!(rules.map(|rule| rule.prefers_new(0)), [false, false]);
        assert_eq!(rules.map(|rule| rule.prefers_new(1)), [true, false]);
    }
}
