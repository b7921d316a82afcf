//! While the tombstone of an expired transactional id is being written, every request for that id gets
//! CONCURRENT_TRANSACTIONS.

use crate::era::Release;

rule! {
    /// What the transaction coordinator does with an expired transactional id if writing its tombstone fails.
    FailedExpiry("failed-expiry", Transactions) {
        /// After a failed tombstone write, the transactional id stays blocked until another broker becomes its
        /// coordinator.
        Blocked("blocked", "KIP-98", [(Release::FIRST, Release::new(2, 0, 1))]),
        /// After a failed tombstone write, producers can use the transactional id again.
        Free("free", "KAFKA-7519", [(Release::new(2, 0, 1), Release::NEXT)]),
    }
}

impl FailedExpiry {
    /// Returns whether an expired transactional id stays unusable after the write of its tombstone has failed.
    pub fn blocks(self) -> bool {
        self == FailedExpiry::Blocked
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn the_transactional_id_stays_blocked_only_before_2_0_1() {
        assert!(FailedExpiry::of(Release::new(2, 0, 0)).blocks());
        assert!(!FailedExpiry::of(Release::new(2, 0, 1)).blocks());
    }
}
