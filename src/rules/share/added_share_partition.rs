//! A share group initializes a new partition at the next heartbeat. Producers can have written to it by then.

use crate::era::Release;

rule! {
    /// Where a share group starts in a partition that was added to one of its topics.
    AddedSharePartition("added-share-partition", ShareGroups) {
        /// It applies `share.auto.offset.reset`. With `latest`, it skips the first records.
        ByReset("by-reset", "before KAFKA-20742", [(Release::FIRST, Release::new(4, 4, 0))]),
        /// It starts at offset 0. So does an initialization that the coordinator repeats.
        AtZero("at-zero", "KAFKA-20742", [(Release::new(4, 4, 0), Release::NEXT)]),
    }
}

impl AddedSharePartition {
    /// Returns whether a partition of a topic that the group knows starts at offset 0.
    pub(crate) fn starts_at_zero(self) -> bool {
        self == AddedSharePartition::AtZero
    }
}
