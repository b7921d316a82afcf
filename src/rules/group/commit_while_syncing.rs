//! In state CompletingRebalance every offset commit fails. The error tells the consumer whether it is still a member.

use crate::era::Release;
use crate::error::ErrorCode;

rule! {
    /// Which error the group coordinator returns for an offset commit while members wait for the leader's assignment.
    CommitWhileSyncing("commit-while-syncing", Coordinators) {
        /// While members wait for their assignment, the coordinator rejects every commit with REBALANCE_IN_PROGRESS.
        StateFirst("state-first", "before KAFKA-8487", [(Release::FIRST, Release::new(2, 4, 0))]),
        /// While members wait for their assignment, the coordinator checks an offset commit for membership first. A
        /// member of the current generation gets REBALANCE_IN_PROGRESS. Any other consumer gets an error that says it
        /// is not a member.
        MemberFirst("member-first", "KAFKA-8487", [(Release::new(2, 4, 0), Release::NEXT)]),
    }
}

impl CommitWhileSyncing {
    /// Returns the error for an offset commit that arrives while the group is in state CompletingRebalance.
    /// `not_a_member` is the result of the usual membership check: an error if the consumer is not a current member.
    pub fn error(self, not_a_member: Option<ErrorCode>) -> ErrorCode {
        match self {
            CommitWhileSyncing::StateFirst => ErrorCode::REBALANCE_IN_PROGRESS,
            CommitWhileSyncing::MemberFirst => not_a_member.unwrap_or(ErrorCode::REBALANCE_IN_PROGRESS),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn situations() {
        let (rebalance, illegal) = (ErrorCode::REBALANCE_IN_PROGRESS, ErrorCode::ILLEGAL_GENERATION);
        for (not_a_member, before, since) in
            [(None, rebalance, rebalance), (Some(illegal), rebalance, illegal)]
        {
            assert_eq!(CommitWhileSyncing::StateFirst.error(not_a_member), before);
            assert_eq!(CommitWhileSyncing::MemberFirst.error(not_a_member), since);
        }
    }
}
