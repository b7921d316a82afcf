//! A member can commit offsets for a group that its coordinator does not have, for example because it was deleted
//! (`handleCommitOffsets`, `handleTxnCommitOffsets`, `OffsetMetadataManager.validateOffsetCommit`).

use crate::era::Release;
use crate::error::ErrorCode;

rule! {
    /// What the group coordinator does when a member commits offsets for a group that does not exist.
    UnknownGroup("unknown-group", Coordinators) {
        /// OffsetCommit fails with ILLEGAL_GENERATION. TxnOffsetCommit creates the group before any other check.
        IllegalGeneration("illegal-generation", "before KIP-848", [(Release::FIRST, Release::new(4, 0, 0))]),
        /// Both requests fail with GROUP_ID_NOT_FOUND, or with ILLEGAL_GENERATION in versions that lack that error.
        NotFound("not-found", "KIP-848", [(Release::new(4, 0, 0), Release::NEXT)]),
    }
}

impl UnknownGroup {
    /// Returns the error of a commit that has a generation. `knows_not_found` says whether the version of the request
    /// supports GROUP_ID_NOT_FOUND.
    pub(crate) fn error(self, knows_not_found: bool) -> ErrorCode {
        match self {
            UnknownGroup::NotFound if knows_not_found => ErrorCode::GROUP_ID_NOT_FOUND,
            _ => ErrorCode::ILLEGAL_GENERATION,
        }
    }

    /// Returns whether TxnOffsetCommit creates the group even if the request then fails.
    pub(crate) fn is_created_by_transaction(self) -> bool {
        self == UnknownGroup::IllegalGeneration
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn situations() {
        let [old, new] = [Release::new(3, 9, 2), Release::new(4, 0, 0)].map(UnknownGroup::of);
        let (illegal, not_found) = (ErrorCode::ILLEGAL_GENERATION, ErrorCode::GROUP_ID_NOT_FOUND);
        assert_eq!([old.error(true), new.error(false), new.error(true)], [illegal, illegal, not_found]);
        assert_eq!([old, new].map(UnknownGroup::is_created_by_transaction), [true, false]);
    }
}
