//! The epoch of a member of a consumer group rises with each new assignment, even if it keeps its partitions. An offset
//! commit that was sent just before then has the older epoch (`ConsumerGroup.validateOffsetCommit`).

use crate::era::Release;

rule! {
    /// Whether a member of a consumer group can commit offsets with an older epoch than its own.
    OlderCommit("older-commit", Coordinators) {
        /// The commit gets STALE_MEMBER_EPOCH.
        Refused("refused", "before KAFKA-20066", [(Release::FIRST, Release::new(4, 3, 0))]),
        /// The commit is accepted if the member has owned each of its partitions since that epoch (KIP-1251).
        ByPartition("by-partition", "KAFKA-20066", [(Release::new(4, 3, 0), Release::NEXT)]),
    }
}

impl OlderCommit {
    /// Returns whether the coordinator stores and checks the epoch in which each partition was assigned.
    pub fn is_checked_by_partition(self) -> bool {
        self == OlderCommit::ByPartition
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn situations() {
        for (release, expected) in [(Release::new(4, 2, 2), false), (Release::new(4, 3, 0), true)] {
            let rule = OlderCommit::of(release);
            assert_eq!(rule.is_checked_by_partition(), expected, "{release}");
        }
    }
}
