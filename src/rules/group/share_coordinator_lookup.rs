//! FindCoordinator got the key type of share groups before brokers had a share coordinator.

use crate::era::Release;

rule! {
    /// How a broker responds to FindCoordinator for a share-partition if it cannot look up a share coordinator.
    ShareCoordinatorLookup("share-coordinator-lookup", RealClients) {
        /// The broker responds with INVALID_REQUEST, as for any key type that it does not support.
        InvalidRequest("invalid-request", "before 3.9, and from 4.1 on", [
            (Release::FIRST, Release::new(3, 9, 0)),
            (Release::new(4, 1, 0), Release::NEXT),
        ]),
        /// The broker responds with COORDINATOR_NOT_AVAILABLE, after which a client retries.
        NotAvailable("not-available", "Kafka 3.9", [(Release::new(3, 9, 0), Release::new(4, 1, 0))]),
    }
}

impl ShareCoordinatorLookup {
    /// Returns whether the error is COORDINATOR_NOT_AVAILABLE.
    pub fn is_unavailable(self) -> bool {
        self == ShareCoordinatorLookup::NotAvailable
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn the_behaviour_changes_in_3_9_and_4_1() {
        for (release, expected) in [
            (Release::new(3, 8, 1), false),
            (Release::new(3, 9, 0), true),
            (Release::new(4, 0, 2), true),
            (Release::new(4, 1, 0), false),
        ] {
            assert_eq!(ShareCoordinatorLookup::of(release).is_unavailable(), expected, "{release}");
        }
    }
}
