//! A group without members and committed offsets is deleted at the next check for expired offsets
//! (`cleanupExpiredOffsets`). If its first offsets are in an open transaction, they are then committed for a group that
//! does not exist, and OffsetFetch does not return them.

use crate::era::Release;

rule! {
    /// Whether the new group coordinator deletes a group whose only offsets are in an open transaction.
    TransactionalGroup("transactional-group", Coordinators) {
        /// The coordinator deletes the group.
        Deleted("deleted", "before KAFKA-19163", [(Release::FIRST, Release::new(4, 0, 1))]),
        /// The coordinator keeps the group.
        Kept("kept", "KAFKA-19163", [(Release::new(4, 0, 1), Release::NEXT)]),
    }
}

impl TransactionalGroup {
    /// Returns whether a group with only pending offsets is kept.
    pub(crate) fn is_kept(self) -> bool {
        self == TransactionalGroup::Kept
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn situations() {
        for (release, expected) in [(Release::new(4, 0, 0), false), (Release::new(4, 0, 1), true)] {
            let rule = TransactionalGroup::of(release);
            assert_eq!(rule.is_kept(), expected, "{release}");
        }
    }
}
