//! A delayed StopReplica request must not stop a replica that has received newer state after the request was sent.
//!
//! Up to 2.5 the broker checks only the controller epoch of the request. From 2.6 (KIP-570) the request also carries
//! the partition's leader epoch at the time when the controller decided to stop the replica. The broker rejects the
//! request if the replica has a newer leader epoch.
//!
//! Up to 3.4.0 the broker also rejects the request if the two leader epochs are equal. This rejects valid requests,
//! because a cancelled reassignment and a controlled shutdown stop replicas without bumping the epoch.
//!
//! Two special leader epochs disable the check. -1 means that the sender knows no epoch. -2 means that the topic is
//! being deleted, which does not bump the epoch.

use crate::era::Release;
use crate::error::ErrorCode;
use crate::ids::LeaderEpoch;

rule! {
    /// Which StopReplica requests a broker rejects as stale.
    StopReplicaCheck("stop-replica", Storing) {
        /// The broker rejects a StopReplica request only if it has an old controller epoch.
        ControllerEpoch("controller-epoch", "before KIP-570", [(Release::FIRST, Release::new(2, 6, 0))]),
        /// The broker rejects requests with an old controller epoch, or with a leader epoch that is not newer than the
        /// replica's.
        LeaderEpoch("leader-epoch", "KIP-570", [(Release::new(2, 6, 0), Release::new(3, 4, 1))]),
        /// The broker rejects requests with an old controller epoch, or with a leader epoch that is older than the
        /// replica's.
        OlderEpoch("older-epoch", "KAFKA-13972", [(Release::new(3, 4, 1), Release::NEXT)]),
    }
}

/// The special leader epoch in a StopReplica request for a topic that is being deleted
/// (`LeaderAndIsr.EpochDuringDelete`). It makes the broker skip the leader epoch check.
pub const EPOCH_DURING_DELETE: LeaderEpoch = LeaderEpoch(-2);

/// Checks the leader epoch of a StopReplica `request` against the replica's `current` epoch (`None` if the broker does
/// not host the replica).
///
/// # Errors
/// FENCED_LEADER_EPOCH if the request is stale.
pub fn validate(
    rule: StopReplicaCheck,
    current: Option<LeaderEpoch>,
    request: Option<LeaderEpoch>,
) -> Result<(), ErrorCode> {
    match (rule, current, request) {
        (StopReplicaCheck::ControllerEpoch, _, _) => Ok(()),
        (_, None, _) | (_, _, None) => Ok(()),
        (_, Some(current), Some(request)) => {
            let unchecked = request == EPOCH_DURING_DELETE || request == LeaderEpoch::NONE;
            let is_equal_and_allowed = rule == StopReplicaCheck::OlderEpoch && request == current;
            if unchecked || is_equal_and_allowed || request > current {
                Ok(())
            } else {
                Err(ErrorCode::FENCED_LEADER_EPOCH)
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_replica_in_epoch_5_rejects_stale_requests() {
        let mut table = String::new();
        for request in [None, Some(-2), Some(-1), Some(4), Some(5), Some(6)] {
            for rule in [
                StopReplicaCheck::ControllerEpoch,
                StopReplicaCheck::LeaderEpoch,
                StopReplicaCheck::OlderEpoch,
            ] {
                let stopped = validate(rule, Some(LeaderEpoch(5)), request.map(LeaderEpoch));
                table +=
                    &format!("{request:?} {rule}: {}\n", if stopped.is_ok() { "stops" } else { "refused" });
            }
        }
        let expected = "\
None controller-epoch: stops
None leader-epoch: stops
None older-epoch: stops
Some(-2) controller-epoch: stops
Some(-2) leader-epoch: stops
Some(-2) older-epoch: stops
Some(-1) controller-epoch: stops
Some(-1) leader-epoch: stops
Some(-1) older-epoch: stops
Some(4) controller-epoch: stops
Some(4) leader-epoch: refused
Some(4) older-epoch: refused
Some(5) controller-epoch: stops
Some(5) leader-epoch: refused
Some(5) older-epoch: stops
Some(6) controller-epoch: stops
Some(6) leader-epoch: stops
Some(6) older-epoch: stops
";
        assert_eq!(table, expected);
        assert_eq!(validate(StopReplicaCheck::LeaderEpoch, None, Some(LeaderEpoch(0))), Ok(()));
    }
}
