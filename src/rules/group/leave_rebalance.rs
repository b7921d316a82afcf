//! A consumer that is closed between its two JoinGroup requests leaves with a member id that is only pending. It has no
//! partitions, but its LeaveGroup request can still make a stable group rebalance (`handleLeaveGroup`,
//! `classicGroupLeaveToClassicGroup`).

use crate::era::Release;

rule! {
    /// When a LeaveGroup request starts a rebalance.
    LeaveRebalance("leave-rebalance", Coordinators) {
        /// Each member that leaves starts or advances a rebalance. A pending member starts none.
        PerMember("per-member", "before KIP-848", [(Release::FIRST, Release::new(4, 0, 0))]),
        /// The coordinator removes all members of the request, and then rebalances once, also for a pending member.
        PerRequest("per-request", "KIP-848", [(Release::new(4, 0, 0), Release::NEXT)]),
    }
}

impl LeaveRebalance {
    /// Returns whether the coordinator rebalances once after it has removed all members of a LeaveGroup request.
    pub(crate) fn is_per_request(self) -> bool {
        self == LeaveRebalance::PerRequest
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn situations() {
        let [old, new] = [Release::new(3, 9, 2), Release::new(4, 0, 0)].map(LeaveRebalance::of);
        assert_eq!((old.is_per_request(), new.is_per_request()), (false, true));
    }
}
