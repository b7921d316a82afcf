//! `stopped-in-turn`: if a replica is removed from a partition and then assigned to it again, a delayed StopReplica
//! request for the removal must not delete the replica.
//!
//! A StopReplica request carries the leader epoch in which the controller sent it (KIP-570), and a replica that knows a
//! newer epoch rejects it. So a deleted replica's epoch must not be newer than the last epoch in which it was
//! unassigned or being removed.

use super::history::CommittedLog;
use super::{Context, PropertyInfo, PropertyKind};
use kafka::era::Release;
use kafka::ids::{LeaderEpoch, NodeId};

pub(in crate::checkers) const INFO: PropertyInfo = PropertyInfo {
    number: super::PropertyIndex::stopped_in_turn as usize,
    name: "stopped-in-turn",
    claim: "no replica is deleted by a StopReplica request that is older than the replica's current assignment",
    broken: "a replica is deleted by a stale StopReplica request",
    also_called: "",
    kind: PropertyKind::Mechanism,
    since: Release::new(2, 6, 0),
    source: "KIP-570",
    excused: "does not apply to a topic that is being deleted",
};

/// A replica that a stale StopReplica request has deleted. The broker should have rejected the request.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct Untimely {
    /// The node of the replica.
    pub node: NodeId,
    /// The replica's leader epoch when it was deleted.
    pub epoch: LeaderEpoch,
}

pub(in crate::checkers) fn on_deletion(ghost: &mut CommittedLog, context: &mut Context<'_>) {
    let Some(Untimely { node, epoch }) = ghost.untimely.take() else { return };
    let name = context.nodes.name(node).to_owned();
    context.find(&INFO, ghost, ghost.committed_end(), || {
        vec![format!(
            "{}: {name} is an assigned replica in leader epoch {epoch}, but a StopReplica request \
                 of an earlier epoch deleted its replica.",
            ghost.partition
        )]
    });
}

/// Returns whether a replica was deleted by a stale StopReplica request, which it should have rejected. `own` is the
/// replica's leader epoch. `out` is the latest leader epoch in which the replica was not assigned to the partition, or
/// was being removed from it.
pub(in crate::checkers) fn is_untimely(own: LeaderEpoch, out: Option<LeaderEpoch>) -> bool {
    own != LeaderEpoch::NONE && out.is_none_or(|out| own > out)
}
