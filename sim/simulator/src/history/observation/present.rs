//! Reads from the running nodes what the observation does not keep.

use super::committed_log::{CommittedLog, Seen};
use crate::base::nodes::{Nodes, Process};
use kafka::broker::replica::view::ReplicaView;
use kafka::consumer::Consumer;
use kafka::consumer::subscription_state::{End, FetchState};
use kafka::ids::{NodeId, Offset, TopicPartition};

/// Returns the current leader of a partition, as it was last observed and as it is.
pub(crate) fn leader_view<'a>(
    committed_log: &'a CommittedLog,
    nodes: &'a Nodes,
) -> Option<(&'a Seen, ReplicaView<'a>)> {
    let leader = committed_log.leader()?;
    Some((leader, nodes.replica(nodes.broker(leader.node)?, committed_log.partition)?))
}

/// Returns the last stable offset of the partition's current leader, if there is one.
pub(crate) fn last_stable(committed_log: &CommittedLog, nodes: &Nodes) -> Option<Offset> {
    leader_view(committed_log, nodes).map(|(_, view)| view.log.last_stable_offset(view.high_watermark))
}

/// Returns the brokers that a client knows, or `None` if the node is not a producer or consumer.
pub(crate) fn known_brokers(client: NodeId, nodes: &Nodes) -> Option<&[NodeId]> {
    match &*nodes.slot(client).process {
        Process::Producer(producer) => Some(producer.known_brokers()),
        Process::Consumer(consumer) => Some(consumer.known_brokers()),
        _ => None,
    }
}

/// Returns the offset that a consumer has yet to look up with ListOffsets, before it can read a partition.
pub(crate) fn awaited_offset(consumer: &Consumer, partition: TopicPartition) -> Option<End> {
    let assigned = consumer.assigned().iter().find(|assigned| assigned.partition == partition)?;
    let FetchState::AwaitReset { to, .. } = assigned.state else { return None };
    Some(to)
}
