//! A share-partition keeps the leader epoch with which it was loaded, although a reassignment raises the epoch of the
//! same leader.

use crate::era::Release;

rule! {
    /// With which leader epoch a share-partition looks up the log start offset, after its next record was deleted.
    ShareLeaderEpoch("share-leader-epoch", ShareGroups) {
        /// It uses the epoch of its load. After a new epoch, every fetch fails with FENCED_LEADER_EPOCH.
        OfLoad("of-load", "KIP-932", [(Release::FIRST, Release::NEXT)]),
        /// Hypothetical behaviour that no Kafka release has. It uses the current epoch.
        Current("current", "no release", []),
    }
}

impl ShareLeaderEpoch {
    /// Returns whether the lookup uses the current leader epoch.
    pub(crate) fn is_current(self) -> bool {
        self == ShareLeaderEpoch::Current
    }
}
