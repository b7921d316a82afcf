//! `committed-group-state`: the coordinator of Kafka 4.0 and later takes a write as committed only when the high
//! watermark has passed it. Its responses wait for that, so none shows what a failover could lose.

use super::{Context, PropertyClass, PropertyInfo, PropertyKind};
use kafka::broker::replica::view::Role;
use kafka::era::Release;
use kafka::ids::{NodeId, Offset, TopicPartition};

pub(in crate::observers::checkers) const INFO: PropertyInfo = PropertyInfo {
    number: super::PropertyIndex::committed_group_state as usize,
    name: "committed-group-state",
    claim: "a group coordinator responds only with state that is below the high watermark of __consumer_offsets",
    broken: "a group coordinator responds with state that is not committed",
    also_called: "CommittedGroupState",
    kind: PropertyKind::Mechanism,
    since: Release::new(4, 0, 0),
    source: "KIP-848",
    excused: "a classic group's JoinGroup response is not written to the log",
};

pub(in crate::observers::checkers) const CLASS: PropertyClass = PropertyClass::Cluster;

/// Checks that a coordinator which waits for no write has no record above the high watermark.
pub(in crate::observers::checkers) fn on_replica_changed(
    node: NodeId,
    partition: TopicPartition,
    context: &mut Context<'_>,
) {
    let Some(broker) = context.nodes.broker(node).filter(|_| context.in_force(&INFO)) else { return };
    let (groups, shard) = (broker.groups(), partition.partition);
    let Some(view) = broker.replica(partition).filter(|view| view.high_watermark < view.log.end_offset())
    else {
        return;
    };
    if groups.has_committed_its_load(shard)
        && !groups.has_uncommitted_writes(shard)
        && view.role == Role::Leader
    {
        let (name, high_watermark, end) =
            (context.nodes.name(node), view.high_watermark, view.log.end_offset());
        context.find_in(&INFO, partition, Offset::ZERO, || {
            vec![format!("{name} takes {partition} as committed up to offset {end}, but the high watermark is {high_watermark}.")]
        });
    }
}
