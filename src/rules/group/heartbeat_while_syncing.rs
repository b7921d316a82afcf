//! In state CompletingRebalance, a slow group leader can keep members waiting for longer than their session timeout.

use crate::era::Release;
use crate::error::ErrorCode;

rule! {
    /// How the group coordinator responds to a heartbeat while members wait for the leader's assignment.
    HeartbeatWhileSyncing("heartbeat-while-syncing", Coordinators) {
        /// While members wait for their assignment, the coordinator rejects heartbeats with REBALANCE_IN_PROGRESS.
        /// Rejected heartbeats do not renew the session, so a member that waits too long is removed.
        Refused("refused", "before KAFKA-10134", [(Release::FIRST, Release::new(2, 6, 1))]),
        /// While members wait for their assignment, the coordinator accepts heartbeats, and they renew the session.
        Counts("counts", "KAFKA-10134", [(Release::new(2, 6, 1), Release::NEXT)]),
    }
}

impl HeartbeatWhileSyncing {
    /// Returns the error for a heartbeat in group state CompletingRebalance, if any. A heartbeat without an error
    /// renews the member's session.
    pub fn error(self) -> Option<ErrorCode> {
        (self == HeartbeatWhileSyncing::Refused).then_some(ErrorCode::REBALANCE_IN_PROGRESS)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn heartbeats_are_accepted_from_2_6_1_on() {
        assert_eq!(
            HeartbeatWhileSyncing::of(Release::new(2, 6, 0)).error(),
            Some(ErrorCode::REBALANCE_IN_PROGRESS)
        );
        assert_eq!(HeartbeatWhileSyncing::of(Release::new(2, 6, 1)).error(), None);
    }
}
