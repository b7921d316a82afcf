//! A leader applies `share.auto.offset.reset` to a share-partition that has no stored start offset.

use crate::era::Release;

rule! {
    /// When the first start offset of a share-partition is stored.
    FirstStart("first-start", ShareGroups) {
        /// It is stored with the first acknowledgement or release. A leader that loads the share-partition before then
        /// applies the setting again.
        WithFirstWrite("with-first-write", "KIP-932", [(Release::FIRST, Release::NEXT)]),
        /// Hypothetical behaviour that no Kafka release has. It is stored before any record is delivered.
        AtOnce("at-once", "no release", []),
    }
}

impl FirstStart {
    /// Returns whether the leader stores the offset before it delivers records.
    pub(crate) fn is_stored_at_once(self) -> bool {
        self == FirstStart::AtOnce
    }
}
