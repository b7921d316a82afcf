//! Recognizes a replica that a broker has deleted for a stale StopReplica request.

use kafka::ids::{LeaderEpoch, NodeId};

/// A replica that a stale StopReplica request has deleted. The broker should have rejected the request.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct Untimely {
    /// The node of the broker whose replica the stale StopReplica request deleted.
    pub node: NodeId,
    /// The leader epoch that the replica had when a stale StopReplica request deleted it.
    pub epoch: LeaderEpoch,
}

/// Returns whether the StopReplica request that deleted a replica was stale, so that the broker should have rejected
/// it.
///
/// `own` is the leader epoch that the replica had when it was deleted. `out` is the last leader epoch in which the
/// broker was not assigned to the partition, or was being removed from it. The request was stale if `own` is newer than
/// `out`.
pub fn is_untimely(own: LeaderEpoch, out: Option<LeaderEpoch>) -> bool {
    own != LeaderEpoch::NONE && out.is_none_or(|out| own > out)
}
