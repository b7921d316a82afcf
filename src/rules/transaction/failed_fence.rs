//! What a failed try to fence a producer costs.
//!
//! To take a transactional id over, the coordinator writes down that the open transaction is aborted in the next epoch. If the log
//! refuses, the next try begins anew.

use crate::era::Release;

rule! {
    /// What a failed try to fence a producer costs.
    FailedFence("failed-fence", Transactions) {
        /// An epoch each time, until there are none left.
        AnEpochEach("an-epoch-each", "KIP-98", [(Release::FIRST, Release::new(2, 6, 0))]),
        /// One epoch, however often it fails.
        OneEpoch("one-epoch", "KAFKA-9666", [(Release::new(2, 6, 0), Release::NEXT)]),
    }
}

impl FailedFence {
    /// The epoch of the next try, where the last one is `epoch` and has `failed` or not.
    pub fn next(self, epoch: i16, failed: bool) -> i16 {
        if failed && self == FailedFence::OneEpoch { epoch } else { epoch.saturating_add(1) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn situations() {
        for (failed, before, since) in [(false, 4, 4), (true, 4, 3)] {
            assert_eq!(FailedFence::AnEpochEach.next(3, failed), before);
            assert_eq!(FailedFence::OneEpoch.next(3, failed), since);
        }
    }
}
