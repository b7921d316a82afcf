//! `committed-group-state`: the coordinator of Kafka 4.0 and later takes a write as committed only when the high
//! watermark has passed it. Its responses wait for that, so none shows what a failover could lose.

use crate::checkers::findings::{Context, Property, PropertyIndex, report};
use kafka::broker::replica::view::Role;
use kafka::era::Release;
use kafka::ids::{NodeId, TopicPartition};

pub(crate) const INFO: Property = Property {
    name: "committed-group-state",
    claim: "a group coordinator responds only with state that is below the high watermark of __consumer_offsets",
    broken: "a group coordinator responds with state that is not committed",
    also_called: "CommittedGroupState",
    source: "KIP-848",
    scope: "It does not apply to the JoinGroup response of a classic group, which is not written to the log.",
    ..Property::mechanism(PropertyIndex::committed_group_state, Release::new(4, 0, 0))
};

/// Checks that a coordinator which waits for no write has no record above the high watermark.
pub(crate) fn on_replica_changed(node: NodeId, partition: TopicPartition, context: &mut Context<'_>) {
    let Some(broker) = context.nodes.broker(node).filter(|_| context.in_force(&INFO)) else { return };
    let groups = broker.groups();
    let shard = partition.partition;
    let Some(view) = broker.replica(partition) else { return };
    let high_watermark = view.high_watermark;
    let end = view.log.end_offset();
    if high_watermark < end
        && groups.has_committed_its_load(shard)
        && !groups.has_uncommitted_writes(shard)
        && view.role == Role::Leader
    {
        report!(context, &INFO, { partition, node },
            "{node} takes {partition} as committed up to offset {end}, but the high watermark is \
             {high_watermark}.");
    }
}
