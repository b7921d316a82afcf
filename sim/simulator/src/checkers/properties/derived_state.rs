//! `derived-state`: what a node keeps in memory equals what it can recompute from its logs.
//!
//! A wrong index entry, producer state or coordinator cache may reach a client only much later, or only after another
//! fault. This property compares all state at the end of the run, and samples it before then (`rebuilds.rs`). The
//! comparisons are in the core's files `invariants.rs`.

use crate::checkers::findings::{Context, Property, PropertyIndex, exceptions, report};
use crate::engine::disk::SimDisk;
use crate::history::observation::history::History;
use crate::history::observation::quorum_seen::QuorumSeen;
use kafka::era::Release;
use kafka::ids::{NodeId, Offset, TopicPartition};
use kafka::raft::metadata_log::MetadataLog;

pub(crate) const INFO: Property = Property {
    name: "derived-state",
    claim: "the files, indexes, producer state, aborted transactions and last stable offset of each replica agree \
         with its batches, the state of each coordinator and controller agrees with its log, and deleted files are \
         gone or scheduled for removal. This is checked at the end of the run, and for a sample of the restarts, \
         truncations, elections and other changes before then. State that also depends on deleted or uncommitted \
         records does not follow from the log",
    broken: "a node's state does not follow from its log",
    exceptions: Exception::ALL,
    ..Property::mechanism(PropertyIndex::derived_state, Release::new(4, 0, 0))
};

exceptions! {
    /// The disk has altered the files of this very log, which are therefore not read.
    DamagedDisk,
}

/// Returns the disk of a node.
pub(crate) type Disks<'a> = &'a dyn Fn(NodeId) -> &'a SimDisk;

pub(crate) fn finish(
    (history, quorum): (&History, &QuorumSeen),
    disk_of: Disks<'_>,
    context: &mut Context<'_>,
) {
    let nodes = context.nodes;
    for (node, broker) in nodes.brokers() {
        check_replicas(node, &broker.partitions(), history, disk_of(node), context);
    }
    for (node, _) in nodes.controllers() {
        check_controller(node, quorum, disk_of(node), context);
    }
}

/// Checks some replicas of a broker, and its log directories.
pub(crate) fn check_replicas(
    node: NodeId,
    partitions: &[TopicPartition],
    history: &History,
    disk: &SimDisk,
    context: &mut Context<'_>,
) {
    let Some(broker) = context.nodes.broker(node).filter(|broker| !broker.is_closing()) else { return };
    if !context.in_force(&INFO) || !disk.is_readable() {
        return;
    }
    let mut disk = disk.clone();
    for log in partitions.iter().filter_map(|partition| history.get(*partition)) {
        if !context.excuses(Exception::DamagedDisk, log.damaged.contains(&node)) {
            report(node, log.partition, broker.check_derived_state(log.partition, &mut disk), context);
        }
    }
    // A forgotten directory has no replica, so the violation names the broker's first partition.
    if let Some(first) = partitions.first().filter(|_| partitions.len() == broker.partitions().len()) {
        report(node, *first, broker.check_log_directories(&mut disk), context);
    }
}

pub(crate) fn check_controller(node: NodeId, quorum: &QuorumSeen, disk: &SimDisk, context: &mut Context<'_>) {
    let Some((controller, raft)) = context.nodes.quorum_controller(node) else { return };
    if !context.in_force(&INFO)
        || !disk.is_readable()
        || context.excuses(Exception::DamagedDisk, quorum.is_damaged(node))
    {
        return;
    }
    let metadata = MetadataLog::partition();
    report(node, metadata, raft.check_derived_state(&mut disk.clone()), context);
    if let Err(difference) = controller.check_derived_state() {
        let partition = controller.invalid_partition().unwrap_or(metadata);
        report!(context, &INFO, { partition, node, place: (metadata, Offset::ZERO) },
            "{metadata} on {node}: {difference}.");
    }
    if let Some((partition, broker)) = controller.missed_election() {
        report!(context, &INFO, { partition, broker, node, place: (metadata, Offset::ZERO) },
            "{metadata} on {node}: {partition} has no leader, although broker {broker} can be elected.");
    }
}

fn report(node: NodeId, partition: TopicPartition, checked: Result<(), String>, context: &mut Context<'_>) {
    if let Err(difference) = checked {
        report!(context, &INFO, { partition, node }, "{partition} on {node}: {difference}.");
    }
}
