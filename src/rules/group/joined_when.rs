//! A SyncGroup request can be lost after JoinGroup has succeeded. The consumer then has no assignment, and must join
//! again.

use crate::era::Release;

rule! {
    /// When a consumer considers its rejoin complete: after JoinGroup or after SyncGroup.
    JoinedWhen("joined-when", Members) {
        /// The consumer considers its rejoin complete when it gets the JoinGroup response. If SyncGroup is then lost,
        /// the consumer never rejoins: it sends no heartbeats, cannot commit, and keeps reading partitions that have
        /// new owners.
        Answered("answered", "before KAFKA-5154", [(Release::FIRST, Release::new_0(11, 0, 0))]),
        /// The consumer considers its rejoin complete only when it has received its assignment.
        Assigned("assigned", "KAFKA-5154", [(Release::new_0(11, 0, 0), Release::NEXT)]),
    }
}

impl JoinedWhen {
    /// Returns whether the consumer considers its rejoin complete before it has an assignment.
    pub fn is_early(self) -> bool {
        self == JoinedWhen::Answered
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn a_rejoin_completes_without_an_assignment_only_before_0_11() {
        assert!(JoinedWhen::of(Release::new_0(10, 2, 2)).is_early());
        assert!(!JoinedWhen::of(Release::new_0(11, 0, 0)).is_early());
    }
}
