//! A share coordinator deletes the records of `__share_group_state` below the oldest of the latest snapshots.

use crate::era::Release;

rule! {
    /// Whether a deleted share-partition keeps `__share_group_state` from being pruned.
    PrunedState("pruned-state", ShareGroups) {
        /// The tombstone of a share-partition counts as its latest snapshot for ever, so the topic keeps growing.
        UpToTombstone("up-to-tombstone", "before KAFKA-19695", [(Release::FIRST, Release::new(4, 1, 1))]),
        /// A deleted share-partition is ignored.
        PastTombstone("past-tombstone", "KAFKA-19695", [(Release::new(4, 1, 1), Release::NEXT)]),
    }
}

impl PrunedState {
    /// Returns whether no tombstone is ever pruned.
    pub(crate) fn stops_at_tombstones(self) -> bool {
        self == PrunedState::UpToTombstone
    }
}
