//! Whether a client waits longer each time that a broker accepts its connection and then says nothing.
//!
//! The system of a frozen broker accepts connections, and the client waits for the answer to ApiVersions. It asks no other
//! broker for metadata meanwhile (rule `least-loaded`). If it always connects again before it may ask (rule `lost-
//! metadata`), it never hears of the new leader.

use crate::era::Release;

rule! {
    /// Whether a client waits longer each time that a broker accepts its connection and then says nothing.
    SilentBroker("silent-broker", Clients) {
        /// No. The accepted connection counts as a success, so a producer can stay with a frozen leader until that wakes up.
        StartsAnew("starts-anew", "KIP-601", [(Release::new(2, 7, 0), Release::new(3, 3, 0))]),
        /// Yes. Only an answer counts as a success.
        WaitsLonger("waits-longer", "KAFKA-13879", [
            (Release::FIRST, Release::new(2, 7, 0)),
            (Release::new(3, 3, 0), Release::NEXT),
        ]),
    }
}

impl SilentBroker {
    /// How many failures count once a connection is accepted.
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
    fn situations() {
        let rules = [SilentBroker::StartsAnew, SilentBroker::WaitsLonger];
        assert_eq!(rules.map(|rule| rule.failures(0)), [0, 0]);
        assert_eq!(rules.map(|rule| rule.failures(3)), [0, 3]);
    }
}
