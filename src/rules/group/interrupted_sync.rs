//! If another rebalance starts while a consumer waits for its assignment, SyncGroup fails with REBALANCE_IN_PROGRESS.

use crate::era::Release;

rule! {
    /// What a consumer does when another rebalance starts before it has received its assignment.
    InterruptedSync("interrupted-sync", Members) {
        /// When a rebalance interrupts SyncGroup, the consumer rejoins with the partitions that it still owns.
        JoinsAgain("joins-again", "KAFKA-14016", [(Release::FIRST, Release::new(3, 3, 0)), (Release::new(3, 3, 2), Release::NEXT)]),
        /// When a rebalance interrupts SyncGroup, the consumer resets its generation and rejoins. A cooperative
        /// consumer loses all its partitions, and uncommitted records are consumed again.
        ForgetsGeneration("forgets-generation", "KAFKA-13891", [(Release::new(3, 3, 0), Release::new(3, 3, 2))]),
    }
}

impl InterruptedSync {
    /// Returns whether the consumer resets its generation when SyncGroup fails with REBALANCE_IN_PROGRESS.
    pub fn forgets_generation(self) -> bool {
        self == InterruptedSync::ForgetsGeneration
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn only_3_3_0_and_3_3_1_reset_the_generation() {
        assert!(!InterruptedSync::of(Release::new(3, 2, 3)).forgets_generation());
        assert!(InterruptedSync::of(Release::new(3, 3, 0)).forgets_generation());
        assert!(InterruptedSync::of(Release::new(3, 3, 1)).forgets_generation());
        assert!(!InterruptedSync::of(Release::new(3, 3, 2)).forgets_generation());
    }
}
