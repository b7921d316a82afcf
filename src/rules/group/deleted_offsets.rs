//! Pending offsets of a deleted topic can reappear after a coordinator failover.
//!
//! An offset is pending until its record is replicated or, in a transaction, until the transaction ends. Every release
//! removes such offsets from memory. Up to 3.9 only offsets that were already committed get a tombstone, and a
//! tombstone does not apply to an open transaction when the log is loaded (`GroupMetadata.removeOffsets`,
//! `GroupMetadataManager.doLoadGroupsAndOffsets`). The group coordinator of 4.0 writes a tombstone for every offset,
//! and applies it to open transactions (`OffsetMetadataManager.replay`).

use crate::era::Release;

rule! {
    /// What a group coordinator writes for the pending offsets of a deleted topic.
    DeletedOffsets("deleted-offsets", Coordinators) {
        /// The coordinator writes no tombstone for the pending offset commits of a deleted topic. The next coordinator
        /// loads these offsets from the log, and applies them to a new topic with the same name.
        InMemory("in-memory", "KIP-98", [(Release::FIRST, Release::new(4, 0, 0))]),
        /// The coordinator writes a tombstone for each pending offset of a deleted topic. When the log is loaded, the
        /// tombstone also removes the offsets of open transactions.
        Tombstone("tombstone", "KIP-848", [(Release::new(4, 0, 0), Release::NEXT)]),
    }
}

impl DeletedOffsets {
    /// Returns whether the coordinator writes tombstones for the pending offsets of a deleted topic.
    pub fn has_tombstones(self) -> bool {
        self == DeletedOffsets::Tombstone
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn situations() {
        for (release, expected) in [(Release::new(3, 9, 2), false), (Release::new(4, 0, 0), true)] {
            assert_eq!(DeletedOffsets::of(release).has_tombstones(), expected, "{release}");
        }
    }
}
