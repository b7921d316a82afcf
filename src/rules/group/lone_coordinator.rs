//! A consumer with manually assigned partitions is not a group member. It needs a coordinator only to fetch and commit
//! offsets.

use crate::era::Release;

rule! {
    /// When a consumer with manually assigned partitions looks up the group coordinator for auto-commit.
    LoneCoordinator("lone-coordinator", Members) {
        /// Auto-commit never looks up the group coordinator if partitions are assigned manually. It reuses the
        /// coordinator from which the consumer fetched the committed offsets. If that broker fails, the consumer never
        /// commits again.
        Never("never", "before KAFKA-6362", [(Release::FIRST, Release::new(1, 1, 0))]),
        /// A consumer with manual assignment looks up the coordinator whenever it auto-commits and does not know the
        /// coordinator.
        ToCommit("to-commit", "KAFKA-6362", [(Release::new(1, 1, 0), Release::new(2, 6, 2)), (Release::new(2, 7, 0), Release::new(2, 7, 1)), (Release::new(3, 1, 2), Release::new(3, 2, 0)), (Release::new(3, 2, 1), Release::NEXT)]),
        /// A consumer with manual assignment looks up the coordinator only once, and reuses the result even when it is
        /// stale. If that coordinator fails, the consumer never commits again.
        Once("once", "KAFKA-10793", [(Release::new(2, 6, 2), Release::new(2, 7, 0)), (Release::new(2, 7, 1), Release::new(3, 1, 1))]),
        /// A consumer with manual assignment looks up the coordinator in every `poll`, even if it never commits. `poll`
        /// returns no records until a coordinator is found.
        AtEveryPoll("at-every-poll", "KAFKA-13563", [(Release::new(3, 1, 1), Release::new(3, 1, 2)), (Release::new(3, 2, 0), Release::new(3, 2, 1))]),
    }
}

impl LoneCoordinator {
    /// Returns whether a consumer with manually assigned partitions looks up the group coordinator in order to
    /// auto-commit. `has_looked` is true if the consumer's last coordinator lookup was also made for an auto-commit or
    /// an asynchronous commit.
    pub fn looks(self, has_looked: bool) -> bool {
        match self {
            LoneCoordinator::Never => false,
            LoneCoordinator::ToCommit | LoneCoordinator::AtEveryPoll => true,
            LoneCoordinator::Once => !has_looked,
        }
    }

    /// Returns whether `assign` auto-commits at once if the coordinator is known, and not only when that is due.
    pub fn commits_at_every_assign(self) -> bool {
        self == LoneCoordinator::Never
    }

    /// Returns whether `poll` of a consumer with manual assignment waits until the group coordinator is known.
    pub fn is_awaited(self) -> bool {
        self == LoneCoordinator::AtEveryPoll
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn situations() {
        for (rule, first, again, awaited) in [
            (LoneCoordinator::Never, false, false, false),
            (LoneCoordinator::ToCommit, true, true, false),
            (LoneCoordinator::Once, true, false, false),
            (LoneCoordinator::AtEveryPoll, true, true, true),
        ] {
            assert_eq!(
                (rule.looks(false), rule.looks(true), rule.is_awaited()),
                (first, again, awaited),
                "{rule}"
            );
        }
    }
}
