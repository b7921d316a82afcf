//! Each write of a leader carries its start offset. A write that is retried can arrive after a later one.

use crate::era::Release;

rule! {
    /// What a share coordinator does with a start offset below the stored one.
    StoredStart("stored-start", ShareGroups) {
        /// It stores that offset. The next leader delivers finished records again.
        LastWrite("last-write", "before PR 23074", [(Release::FIRST, Release::new(4, 4, 0))]),
        /// It keeps the stored offset.
        Highest("highest", "PR 23074", [(Release::new(4, 4, 0), Release::NEXT)]),
    }
}

impl StoredStart {
    /// Returns whether a write can lower the stored start offset.
    pub(crate) fn can_fall(self) -> bool {
        self == StoredStart::LastWrite
    }
}
