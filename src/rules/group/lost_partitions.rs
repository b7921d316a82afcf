//! What a member tells its application of partitions that it owned when it was put out of its group: another may own them
//! by now, so that it is too late to commit.

use crate::era::Release;

rule! {
    /// What a member tells its application about its partitions after the group has removed it.
    LostPartitions("lost-partitions", Members) {
        /// That they are revoked, as usual.
        Revoked("revoked", "before KIP-429", [(Release::FIRST, Release::new(2, 4, 0))]),
        /// That they are lost (`onPartitionsLost`).
        Lost("lost", "KIP-429", [(Release::new(2, 4, 0), Release::new(2, 6, 0))]),
        /// The same, and also if it leaves the group during a rebalance.
        LostInRebalance("lost-in-rebalance", "KAFKA-9113", [(Release::new(2, 6, 0), Release::NEXT)]),
    }
}

impl LostPartitions {
    /// Whether they are told apart from those that are given up.
    pub fn are_told_apart(self) -> bool {
        self != LostPartitions::Revoked
    }

    /// Whether a member that leaves has lost them. `rebalances`: it has asked to join, and has no assignment yet.
    pub fn are_lost_by_leaving(self, rebalances: bool) -> bool {
        self == LostPartitions::LostInRebalance && rebalances
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn situations() {
        assert!(!LostPartitions::Revoked.are_told_apart());
        assert!(LostPartitions::Lost.are_told_apart());
        assert!(!LostPartitions::Lost.are_lost_by_leaving(true));
        assert!(LostPartitions::LostInRebalance.are_lost_by_leaving(true));
        assert!(!LostPartitions::LostInRebalance.are_lost_by_leaving(false));
    }
}
