//! `quorum-superset`: before it commits, the current leader waits for every replica that the controller may elect.
//!
//! This is the purpose of the maximal ISR of KIP-497. The leader waits for both its current ISR and its proposed ISR.
//! Together they contain the controller's ISR, so every candidate for leader has every committed record.

use crate::observers::checkers::findings::{Context, Property, PropertyIndex, report};
use crate::observers::checkers::observation::committed_log::CommittedLog;
use crate::observers::checkers::observation::history::Change;
use kafka::broker::replica::view::ReplicaView;
use kafka::era::Release;
use kafka::ids::NodeId;

pub(crate) const INFO: Property = Property {
    name: "quorum-superset",
    claim: "every member of the controller's ISR is in the current leader's ISR or in the ISR that this leader has \
         proposed. This is checked only while the leader's ISR has at least min.insync.replicas members",
    broken: "a leader commits records without waiting for a replica that the controller may elect",
    also_called: "ReplicationQuorumSuperset",
    source: "KIP-497",
    ..Property::mechanism(PropertyIndex::quorum_superset, Release::new(2, 7, 0))
};

pub(crate) fn on_state(committed_log: &mut CommittedLog, context: &mut Context<'_>) {
    if !context.in_force(&INFO) {
        return;
    }
    report(problem(committed_log, context), committed_log, context);
}

#[inline]
pub(crate) fn on_change(
    change: &Change,
    view: &ReplicaView<'_>,
    committed_log: &mut CommittedLog,
    context: &mut Context<'_>,
) {
    if context.in_force(&INFO) && committed_log.current_leader() == Some(change.index) {
        report(problem_of(change.index, view, committed_log, context), committed_log, context);
    }
}

/// Looks for a member of the controller's ISR that the current leader ignores when it advances the high watermark.
/// Returns the leader's index and that member.
pub(crate) fn problem(committed_log: &CommittedLog, context: &Context<'_>) -> Option<(usize, NodeId)> {
    let index = committed_log.current_leader()?;
    let broker = context.nodes.broker(committed_log.replicas[index].node)?;
    problem_of(index, &context.nodes.replica(broker, committed_log.partition)?, committed_log, context)
}

fn problem_of(
    index: usize,
    view: &ReplicaView<'_>,
    committed_log: &CommittedLog,
    context: &Context<'_>,
) -> Option<(usize, NodeId)> {
    if view.isr.len() < view.min_insync_replicas {
        return None;
    }
    let outside =
        committed_log.state.as_ref()?.isr.iter().find(|member| !view.maximal_isr.contains(member))?;
    Some((index, context.nodes.broker_node(*outside)?))
}

#[inline]
fn report(problem: Option<(usize, NodeId)>, committed_log: &CommittedLog, context: &mut Context<'_>) {
    let Some((index, candidate)) = problem else { return };
    let leader = &committed_log.replicas[index];
    report!(context, &INFO, {
            partition: committed_log.partition,
            offset: leader.high_watermark,
            node: leader.node,
            peer: candidate,
        },
        "{partition}: {peer} is in the controller's ISR and may be elected, but leader {node} commits records \
         without waiting for that replica.");
}
