//! `quorum-superset`: before it commits, the current leader waits for every replica that the controller may elect.
//!
//! This is the purpose of the maximal ISR of KIP-497. The leader waits for both its current ISR and its proposed ISR.
//! Together they contain the controller's ISR, so every candidate for leader has every committed record.
//!
//! With KRaft, the known flaw `isr-from-log` violates this without any fault if two followers join in quick succession.

use crate::base::nodes::Nodes;
use crate::checkers::findings::{Context, Property, PropertyIndex, exceptions, report};
use crate::history::observation::committed_log::{CommittedLog, Seen};
use crate::history::observation::history::Change;
use crate::history::observation::present::leader_view;
use kafka::broker::replica::view::ReplicaView;
use kafka::era::Release;
use kafka::ids::NodeId;

pub(crate) const INFO: Property = Property {
    name: "quorum-superset",
    claim: "every member of the controller's ISR is in the current leader's ISR or in the ISR that this leader has \
         proposed",
    broken: "a leader commits records without waiting for a replica that the controller may elect",
    also_called: "ReplicationQuorumSuperset",
    source: "KIP-497",
    exceptions: Exception::ALL,
    ..Property::mechanism(PropertyIndex::quorum_superset, Release::new(2, 7, 0))
};

exceptions! {
    /// A leader accepts no records with `acks=all` while its own ISR is smaller than `min.insync.replicas`. It may
    /// ignore a member of the controller's ISR only for that long.
    SmallIsr,
}

pub(crate) fn on_state(committed_log: &CommittedLog, context: &mut Context<'_>) {
    if context.in_force(&INFO)
        && let Some((leader, view)) = leader_view(committed_log, context.nodes)
    {
        check(leader, &view, committed_log, context);
    }
}

#[inline]
pub(crate) fn on_change(
    change: &Change,
    view: &ReplicaView<'_>,
    committed_log: &CommittedLog,
    context: &mut Context<'_>,
) {
    if context.in_force(&INFO) && committed_log.current_leader() == Some(change.index) {
        check(&committed_log.replicas[change.index], view, committed_log, context);
    }
}

/// Returns a member of the controller's ISR that a leader ignores when it advances the high watermark.
pub(crate) fn ignored(view: &ReplicaView<'_>, committed_log: &CommittedLog, nodes: &Nodes) -> Option<NodeId> {
    nodes.broker_node(
        *committed_log.state.as_ref()?.isr.iter().find(|member| !view.maximal_isr.contains(member))?,
    )
}

fn check(leader: &Seen, view: &ReplicaView<'_>, committed_log: &CommittedLog, context: &mut Context<'_>) {
    let Some(candidate) = ignored(view, committed_log, context.nodes) else { return };
    if context.excuses(Exception::SmallIsr, view.isr.len() < view.min_insync_replicas) {
        return;
    }
    report!(context, &INFO, {
            partition: committed_log.partition,
            offset: leader.high_watermark,
            node: leader.node,
            peer: candidate,
        },
        "{partition}: {peer} is in the controller's ISR and may be elected, but leader {node} commits records \
         without waiting for that replica.");
}
