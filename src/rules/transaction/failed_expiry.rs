//! What becomes of an expired transactional id if the log refuses its tombstone.
//!
//! While the tombstone is on its way, every request about the id gets CONCURRENT_TRANSACTIONS.

use crate::era::Release;

rule! {
    /// What becomes of an expired transactional id if the log refuses its tombstone.
    FailedExpiry("failed-expiry", Transactions) {
        /// It stays blocked until the coordinator moves.
        Blocked("blocked", "KIP-98", [(Release::FIRST, Release::new(2, 0, 1))]),
        /// Producers can use it again.
        Free("free", "KAFKA-7519", [(Release::new(2, 0, 1), Release::NEXT)]),
    }
}

impl FailedExpiry {
    /// Whether the id stays blocked.
    pub fn blocks(self) -> bool {
        self == FailedExpiry::Blocked
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn situations() {
        assert!(FailedExpiry::Blocked.blocks() && !FailedExpiry::Free.blocks());
    }
}
