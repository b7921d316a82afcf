//! A client can stay stuck on a frozen broker, whose operating system still accepts connections.
//!
//! The client waits for the frozen broker's ApiVersions response, and requests no metadata from other brokers in the
//! meantime (rule `least-loaded`). If the client always reconnects to that broker before the metadata backoff ends
//! (rule `lost-metadata`), the client never learns of the new leader.

use crate::era::Release;

rule! {
    /// Whether a client's backoff grows when a broker accepts connections but never responds.
    SilentBroker("silent-broker", Clients) {
        /// An accepted connection resets the backoff, so a producer can stay with a frozen leader until that broker
        /// resumes.
        StartsAnew("starts-anew", "KIP-601", [(Release::new(2, 7, 0), Release::new(3, 3, 0))]),
        /// The backoff keeps growing, because only a response from the broker resets it.
        WaitsLonger("waits-longer", "KAFKA-13879", [
            (Release::FIRST, Release::new(2, 7, 0)),
            (Release::new(3, 3, 0), Release::NEXT),
        ]),
    }
}

impl SilentBroker {
    /// Returns the count of failed connection attempts, which sets the reconnect backoff, after a connection is
    /// accepted. `before` is the previous count.
    pub fn failures(self, before: u32) -> u32 {
        match self {
            SilentBroker::StartsAnew => 0,
            SilentBroker::WaitsLonger => before,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_accepted_connection_resets_or_keeps_the_failure_count() {
        let rules = [SilentBroker::StartsAnew, SilentBroker::WaitsLonger];
        assert_eq!(rules.map(|rule| rule.failures(0)), [0, 0]);
        assert_eq!(rules.map(|rule| rule.failures(3)), [0, 3]);
    }
}
