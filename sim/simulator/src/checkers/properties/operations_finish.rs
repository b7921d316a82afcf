//! `operations-finish`: once the cluster is stable, everything that it has accepted is done.

use super::excuse::can_write;
use crate::base::nodes::Nodes;
use crate::checkers::findings::{Context, Property, PropertyIndex, exceptions, report};
use crate::history::observation::committed_log::CommittedLog;
use crate::history::observation::history::History;
use crate::history::observation::present::leader_view;
use kafka::broker::Broker;
use kafka::coordinator::is_internal;
use kafka::ids::{NodeId, TopicPartition};
use kafka::time::Timestamp;
use kafka::transaction::records::TransactionState;

pub(crate) const INFO: Property = Property {
    name: "operations-finish",
    claim: "at the end of the run, reassignments and moves between log directories have finished, coordinators have \
         loaded their partitions, and every transaction whose commit or abort began a second before is complete. With \
         KRaft, no broker has a replica that was removed or whose topic was deleted",
    broken: "an accepted operation never finishes",
    exceptions: Exception::ALL,
    ..Property::liveness(PropertyIndex::operations_finish)
};

exceptions! {
    /// There is no active controller, or this very operation needs a broker that is down, a partition that cannot be
    /// written, or a replica that is throttled.
    Blocked,
}

pub(crate) fn finish(history: &History, context: &mut Context<'_>) {
    let nodes = context.nodes;
    if !context.in_force(&INFO) {
        return;
    }
    for committed_log in history.committed_logs() {
        check_reassignment(committed_log, context);
        check_coordinator(committed_log, history, context);
    }
    for (node, broker) in nodes.brokers().filter(|(_, broker)| broker.is_serving()) {
        for partition in broker.partitions() {
            check_replica(node, broker, partition, history, context);
        }
    }
}

/// Returns whether an unfinished operation is a violation. It is none if it lacks something that it needs.
fn is_overdue(has_all_needs: bool, context: &mut Context<'_>) -> bool {
    !context.excuses(Exception::Blocked, !has_all_needs || context.nodes.active_controller().is_none())
}

fn check_reassignment(committed_log: &CommittedLog, context: &mut Context<'_>) {
    let nodes = context.nodes;
    let partition = committed_log.partition;
    let control_plane = nodes.control_plane();
    if control_plane.adding(partition).is_none() {
        return;
    }
    let can_catch_up = |id: &_| {
        let broker = nodes.broker_node(*id).and_then(|node| nodes.broker(node));
        broker.is_some_and(|broker| broker.replica(partition).is_some())
            && !nodes.is_throttled(partition, *id, nodes.now)
    };
    let can_finish =
        can_write(committed_log, nodes) && control_plane.assigned(partition).iter().all(can_catch_up);
    if is_overdue(can_finish, context) {
        report!(
            context,
            &INFO,
            { partition },
            "{partition}: the reassignment has not finished, although all replicas are running."
        );
    }
}

fn check_coordinator(committed_log: &CommittedLog, history: &History, context: &mut Context<'_>) {
    let nodes = context.nodes;
    let partition = committed_log.partition;
    let Some(leader) = committed_log.leader().filter(|_| is_internal(partition.topic.name())) else { return };
    let Some(broker) = nodes.broker(leader.node) else { return };
    let node = leader.node;
    let is_writable = can_write(committed_log, nodes);
    if !broker.coordinates(partition) {
        if is_overdue(is_writable, context) {
            report!(context, &INFO, { partition, node },
                "{partition}: {node} leads the partition, but has not loaded it.");
        }
        return;
    }
    let Some(coordinator) = broker.transactions() else { return };
    let takes_markers = |of: &TopicPartition| history.get(*of).is_none_or(|log| takes_marker(log, nodes));
    for (id, metadata) in
        coordinator.transactions().filter(|(id, _)| coordinator.partition_of(id) == partition)
    {
        let state = metadata.now.state;
        if matches!(state, TransactionState::PrepareCommit | TransactionState::PrepareAbort)
            && !is_recent(metadata.now.last_update, committed_log, nodes)
            && is_overdue(is_writable && metadata.now.partitions.iter().all(takes_markers), context)
        {
            report!(context, &INFO, { partition, transactional_id: id, node },
                "{partition}: the transaction of {transactional_id} is still in the state {state}.",
                state = state.name());
        }
    }
}

/// Returns whether a partition can be written, and its `max.message.bytes` allows a marker.
fn takes_marker(committed_log: &CommittedLog, nodes: &Nodes) -> bool {
    const MARKER_BYTES: u64 = 78;
    let limit = leader_view(committed_log, nodes).map(|(_, view)| view.log.config().max_message_bytes);
    can_write(committed_log, nodes) && limit.is_some_and(|limit| limit >= MARKER_BYTES)
}

/// Returns whether a coordinator has only just made a change, as it does if a producer is still at work. The newest
/// batch of the coordinator's log relates its wall clock to the time of the run.
fn is_recent(changed_at: Timestamp, committed_log: &CommittedLog, nodes: &Nodes) -> bool {
    const TIME_FOR_MARKERS_MILLIS: u64 = 1_000;
    committed_log.committed.last().is_some_and(|newest| {
        let age_at_newest = newest.batch.max_timestamp.0.abs_diff(changed_at.0);
        age_at_newest + nodes.now.since(newest.at).millis() < TIME_FOR_MARKERS_MILLIS
    })
}

fn check_replica(
    node: NodeId,
    broker: &Broker,
    partition: TopicPartition,
    history: &History,
    context: &mut Context<'_>,
) {
    let nodes = context.nodes;
    let control_plane = nodes.control_plane();
    // With ZooKeeper, a broker keeps the replicas that were removed while it was down.
    let follows_metadata = !nodes.has_zookeeper() && control_plane.is_registered(broker.id());
    let is_removed = nodes.replica(broker, partition).is_none()
        || !control_plane.assigned(partition).contains(&broker.id());
    let has_leader = history.get(partition).is_some_and(|log| log.leader().is_some());
    if is_removed && follows_metadata && is_overdue(true, context) {
        report!(context, &INFO, { partition, node },
            "{partition}: {node} still has a replica that was removed.");
    } else if !is_removed && broker.future_log(partition).is_some() && is_overdue(has_leader, context) {
        report!(context, &INFO, { partition, node },
            "{partition}: {node} is still moving its replica to another log directory.");
    }
}
