//! A consumer group does not store when it became empty, so the retention time of its offsets counts from their commit
//! (`ConsumerGroup.offsetExpirationCondition`). That of a classic group counts from the departure of its last member.

use crate::era::Release;

rule! {
    /// When the committed offsets of a consumer group without members expire.
    EmptyGroupExpiry("empty-group-expiry", Coordinators) {
        /// An offset expires `offsets.retention.minutes` after its commit. An older offset is deleted at the first
        /// check that finds the group empty.
        AfterCommit("after-commit", "KIP-848", [(Release::FIRST, Release::NEXT)]),
        /// Hypothetical behaviour that no Kafka release has. Offsets expire `offsets.retention.minutes` after the last
        /// member has left, as in a classic group.
        AfterMembers("after-members", "no release", []),
    }
}

impl EmptyGroupExpiry {
    /// Returns whether the retention time counts from the departure of the last member.
    pub(crate) fn counts_from_departure(self) -> bool {
        self == EmptyGroupExpiry::AfterMembers
    }
}
