//! A new group coordinator cannot serve its groups until it has loaded them from the log. The error that it returns
//! meanwhile decides whether clients retry or look for another coordinator.

use crate::era::Release;
use crate::error::ErrorCode;

rule! {
    /// How a new group coordinator responds to requests while it loads its groups from the log.
    LoadingGroup("loading-group", Coordinators) {
        /// A coordinator that is still loading returns NOT_COORDINATOR. It first checks whether it owns the group's
        /// partition of `__consumer_offsets`, and it counts as the owner only after loading.
        NotCoordinator("not-coordinator", "before PR 4788", [(Release::FIRST, Release::new(2, 0, 0))]),
        /// A coordinator that is still loading its groups returns COORDINATOR_LOAD_IN_PROGRESS, with two exceptions.
        /// Heartbeat succeeds, and SyncGroup gets REBALANCE_IN_PROGRESS, which makes the member rejoin.
        InProgress("in-progress", "PR 4788", [(Release::new(2, 0, 0), Release::NEXT)]),
    }
}

/// The kind of request that a group coordinator receives while it is still loading its groups from the log.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum Asks {
    /// A SyncGroup request. Older clients do not expect COORDINATOR_LOAD_IN_PROGRESS in response to it.
    Sync,
    /// The group coordinator receives a Heartbeat request while it is still loading its groups.
    Heartbeat,
    /// A request of any other kind that a loading group coordinator receives.
    Other,
}

impl LoadingGroup {
    /// Returns the error with which a group coordinator that is still loading responds to a request, or `None` if the
    /// request succeeds.
    pub fn error(self, asks: Asks) -> Option<ErrorCode> {
        match (self, asks) {
            (LoadingGroup::NotCoordinator, _) => Some(ErrorCode::NOT_COORDINATOR),
            (LoadingGroup::InProgress, Asks::Sync) => Some(ErrorCode::REBALANCE_IN_PROGRESS),
            (LoadingGroup::InProgress, Asks::Heartbeat) => None,
            (LoadingGroup::InProgress, Asks::Other) => Some(ErrorCode::COORDINATOR_LOAD_IN_PROGRESS),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn situations() {
        let not_coordinator = Some(ErrorCode::NOT_COORDINATOR);
        for (asks, before, since) in [
            (Asks::Sync, not_coordinator, Some(ErrorCode::REBALANCE_IN_PROGRESS)),
            (Asks::Heartbeat, not_coordinator, None),
            (Asks::Other, not_coordinator, Some(ErrorCode::COORDINATOR_LOAD_IN_PROGRESS)),
        ] {
            assert_eq!(LoadingGroup::NotCoordinator.error(asks), before, "{asks:?}");
            assert_eq!(LoadingGroup::InProgress.error(asks), since, "{asks:?}");
        }
    }
}
