//! A consumer group whose last member with the consumer protocol has left becomes a classic group. The coordinator
//! stores it as stable, and starts the rebalance only in its memory (`GroupMetadataManager.convertToClassicGroup`).

use crate::era::Release;

rule! {
    /// Which generation the coordinator stores for a consumer group that becomes classic and must rebalance.
    DowngradedGroup("downgraded-group", Coordinators) {
        /// The group epoch. If the coordinator changes before the members have rejoined, its successor accepts their
        /// heartbeats, and the group does not rebalance.
        SameGeneration("same-generation", "KIP-848", [(Release::FIRST, Release::NEXT)]),
        /// Hypothetical behaviour that no Kafka release has. The next generation, so that every coordinator makes the
        /// members rejoin.
        NextGeneration("next-generation", "no release", []),
    }
}

impl DowngradedGroup {
    /// Returns the generation of the classic group.
    pub(crate) fn generation(self, group_epoch: i32) -> i32 {
        group_epoch + i32::from(self == DowngradedGroup::NextGeneration)
    }
}
