//! `derived-state`: what a node keeps in memory equals what it can recompute from its logs.
//!
//! A wrong index entry, producer state or coordinator cache may reach a client only much later, or only after another
//! fault. This property reports it at the end of the run. The comparisons are in the core's files `invariants.rs`.

use super::{Context, PropertyInfo, PropertyKind};
use crate::base::nodes::Status;
use crate::engine::disk::SimDisk;
use crate::observers::checkers::memory::history::History;
use crate::observers::checkers::memory::quorum_seen::QuorumSeen;
use kafka::era::Release;
use kafka::ids::{NodeId, Offset};
use kafka::raft::metadata_log::MetadataLog;

pub(in crate::observers::checkers) const INFO: PropertyInfo = PropertyInfo {
    number: super::PropertyIndex::derived_state as usize,
    name: "derived-state",
    claim: "at the end of the run, the indexes, producer state, aborted transactions and last stable offset of each \
         replica agree with its batches, and the state of each coordinator and of the controller agrees with its log",
    broken: "a node's state does not follow from its log",
    also_called: "",
    kind: PropertyKind::Mechanism,
    since: Release::new(4, 0, 0),
    source: "",
    excused: "a replica on a damaged disk is not checked. Producer state is not checked once records have been \
         deleted or compacted, and a coordinator is not checked while it has uncommitted writes",
};

/// Returns the disk of a node.
pub(crate) type Disks<'a> = &'a dyn Fn(NodeId) -> &'a SimDisk;

pub(in crate::observers::checkers) fn finish(
    (history, quorum): (&History, &QuorumSeen),
    disk_of: Disks<'_>,
    context: &mut Context<'_>,
) {
    if !context.in_force(&INFO) {
        return;
    }
    let nodes = context.nodes;
    let mut differences = Vec::new();
    for (node, broker) in nodes.brokers().filter(|(node, _)| nodes.slot(*node).status != Status::Down) {
        let disk = disk_of(node);
        if !disk.is_readable() || !broker.is_serving() {
            continue;
        }
        let mut disk = disk.clone();
        for partition in broker.partitions() {
            if history.get(partition).is_some_and(|committed_log| !committed_log.damaged.contains(&node)) {
                let difference = broker.check_derived_state(partition, &mut disk).err();
                differences.extend(difference.map(|difference| (node, partition, difference)));
            }
        }
    }
    for (node, _) in nodes.controllers().filter(|(node, _)| !quorum.is_damaged(*node)) {
        let Some((controller, raft)) = nodes.quorum_controller(node).filter(|_| disk_of(node).is_readable())
        else {
            continue;
        };
        let checked =
            raft.check_derived_state(&mut disk_of(node).clone()).and(controller.check_derived_state());
        differences.extend(checked.err().map(|difference| (node, MetadataLog::partition(), difference)));
    }
    for (node, partition, difference) in differences {
        let line = format!("{partition} on {}: {difference}.", nodes.name(node));
        context.find_in(&INFO, partition, Offset::ZERO, || vec![line]);
    }
}
