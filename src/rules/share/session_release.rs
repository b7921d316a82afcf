//! When a share session ends, the leader releases the records that its member has acquired.

use crate::era::Release;

rule! {
    /// Which records are released when several members have acquired parts of one in-flight batch.
    SessionRelease("session-release", ShareGroups) {
        /// The release stops at the first record of another member. The rest of the batch waits for its locks to
        /// expire.
        UpToOtherMember("up-to-other-member", "before KAFKA-19953", [(Release::FIRST, Release::new(4, 2, 0))]),
        /// All records of the member are released.
        All("all", "KAFKA-19953", [(Release::new(4, 2, 0), Release::NEXT)]),
    }
}

impl SessionRelease {
    /// Returns whether the release of a batch ends at a record of another member.
    pub(crate) fn stops_at_other_member(self) -> bool {
        self == SessionRelease::UpToOtherMember
    }
}
