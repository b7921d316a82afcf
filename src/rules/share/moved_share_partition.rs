//! A share session keeps a partition until a request of its member removes it.

use crate::era::Release;

rule! {
    /// When a share consumer removes a partition from its session at the former leader.
    MovedSharePartition("moved-share-partition", ShareGroups) {
        /// It does so with its next fetch from that broker, so never if the broker leads none of its partitions.
        WithNextFetch("with-next-fetch", "before KAFKA-20736", [(Release::FIRST, Release::new(4, 4, 0))]),
        /// It sends a request for that purpose.
        AtOnce("at-once", "KAFKA-20736", [(Release::new(4, 4, 0), Release::NEXT)]),
    }
}

impl MovedSharePartition {
    /// Returns whether the consumer sends a request only to remove partitions.
    pub(crate) fn is_removed_at_once(self) -> bool {
        self == MovedSharePartition::AtOnce
    }
}
