//! During an upgrade from 3.5 or earlier, a transaction coordinator may not support verification yet.
//!
//! An old coordinator closes the connection when it receives a verification request. The simulator does not model that
//! request itself.

use crate::era::Release;

rule! {
    /// What a partition leader does when the transaction coordinator is too old to verify a transaction.
    OlderCoordinator("older-coordinator", Transactions) {
        /// The leader sends the verification request to an old coordinator anyway, loses the connection, and rejects
        /// the records.
        Fails("fails", "KIP-890", [(Release::FIRST, Release::new(3, 7, 1))]),
        /// The leader appends the records without verification if the coordinator is too old for it.
        Skips("skips", "KAFKA-16992", [(Release::new(3, 7, 1), Release::NEXT)]),
    }
}

impl OlderCoordinator {
    /// Returns whether a partition leader appends transactional records without verification if the transaction
    /// coordinator is too old to verify them.
    pub fn skips(self) -> bool {
        self == OlderCoordinator::Skips
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn verification_is_skipped_from_3_7_1_on() {
        assert!(!OlderCoordinator::of(Release::new(3, 7, 0)).skips());
        assert!(OlderCoordinator::of(Release::new(3, 7, 1)).skips());
    }
}
