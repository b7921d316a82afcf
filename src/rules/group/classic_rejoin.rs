//! A classic member of a consumer group learns of a new assignment through REBALANCE_IN_PROGRESS
//! (`classicGroupHeartbeatToConsumerGroup`). With the eager protocol it then gives up all its partitions.

use crate::era::Release;

rule! {
    /// When a coordinator tells a classic member of a consumer group to rejoin.
    ClassicRejoin("classic-rejoin", Coordinators) {
        /// As soon as the group epoch is above the member's epoch.
        GroupEpoch("group-epoch", "before KAFKA-20272", [(Release::FIRST, Release::new(4, 3, 0))]),
        /// When a target assignment has been computed for an epoch above the member's.
        AssignmentEpoch("assignment-epoch", "KAFKA-20272", [(Release::new(4, 3, 0), Release::NEXT)]),
    }
}

impl ClassicRejoin {
    /// Returns the epoch that a member must have reached.
    pub(crate) fn epoch(self, group_epoch: i32, assignment_epoch: i32) -> i32 {
        if self == ClassicRejoin::GroupEpoch { group_epoch } else { assignment_epoch }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn situations() {
        for (release, expected) in [(Release::new(4, 2, 2), 5), (Release::new(4, 3, 0), 4)] {
            let rule = ClassicRejoin::of(release);
            assert_eq!(rule.epoch(5, 4), expected, "{release}");
        }
    }
}
