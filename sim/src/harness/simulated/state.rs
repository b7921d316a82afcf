//! The state of a session's cluster as JSON, for `GET /state`.

use kafka::broker::replica::view::ReplicaView;
use kafka::ids::{BrokerId, NodeId, TopicPartition};
use serde_json::{Value, json};
use simulator::base::groups::GroupView;
use simulator::base::nodes::Status;
use simulator::runner::observe::ClusterView;
use simulator::simulation::World;
use std::collections::BTreeMap;

/// Returns the brokers, partitions, groups and real clients of the cluster.
pub(crate) fn of(world: &World) -> Value {
    let nodes = &world.nodes;
    let mut topics: BTreeMap<&str, Vec<Value>> = BTreeMap::new();
    let mut partitions = nodes.control_plane().partitions();
    partitions.sort_unstable();
    for of in partitions {
        topics.entry(of.topic.name()).or_default().push(partition(world, of));
    }
    let clients = nodes.external().skip(1).map(|node| nodes.name(node));
    json!({
        "time_ms": world.now().millis(),
        "controller": nodes.active_controller().map(|(node, _)| nodes.name(node)),
        "brokers": nodes.broker_nodes().map(|(id, node)| broker(world, id, node)).collect::<Vec<_>>(),
        "topics": topics,
        "groups": groups(world),
        "clients": clients.collect::<Vec<_>>(),
    })
}

fn broker(world: &World, id: BrokerId, node: NodeId) -> Value {
    let status = match world.nodes.slot(node).status {
        Status::Up if world.nodes.broker(node).is_some_and(|broker| broker.is_closing()) => "stopping",
        Status::Up if world.nodes.broker(node).is_some_and(|broker| !broker.is_serving()) => "starting",
        Status::Up => "running",
        Status::Paused => "paused",
        Status::Down => "down",
    };
    json!({
        "id": id.0,
        "name": world.nodes.name(node),
        "release": world.nodes.slot(node).era.release.to_string(),
        "status": status,
        "registered": ClusterView(world).is_registered(id),
    })
}

/// Returns the replica of the leader that the controller has chosen, if that broker runs and leads the partition.
fn leader_replica(world: &World, of: TopicPartition) -> Option<ReplicaView<'_>> {
    ClusterView(world).leader_replica(of).map(|(_, replica)| replica)
}

/// Returns whether any partition lacks a running leader.
pub(crate) fn has_offline_partition(world: &World) -> bool {
    world.nodes.control_plane().partitions().into_iter().any(|of| leader_replica(world, of).is_none())
}

fn partition(world: &World, of: TopicPartition) -> Value {
    let ids = |brokers: &[BrokerId]| brokers.iter().map(|broker| broker.0).collect::<Vec<_>>();
    let observed = ClusterView(world);
    let leader = leader_replica(world, of);
    let state = observed.state(of).map(|(state, _)| state);
    json!({
        "partition": of.partition,
        "leader": observed.leader(of).map(|leader| leader.0),
        "leader_epoch": state.map(|state| state.leader_epoch.0),
        "replicas": ids(observed.assigned(of)),
        "isr": state.map_or(Vec::new(), |state| ids(&state.isr)),
        "log_start_offset": leader.as_ref().map(|leader| leader.log.start_offset().0),
        "high_watermark": leader.as_ref().map(|leader| leader.high_watermark.0),
        "log_end_offset": leader.as_ref().map(|leader| leader.log.end_offset().0),
    })
}

/// Returns each group as its current coordinator knows it.
fn groups(world: &World) -> BTreeMap<&str, Value> {
    let names =
        world.nodes.brokers().flat_map(|(_, broker)| broker.groups().groups()).map(|known| &*known.name);
    let current = names.filter_map(|name| ClusterView(world).group_view(name));
    current.map(|(coordinator, own)| (&**own.name(), group(world, coordinator, own))).collect()
}

fn group(world: &World, coordinator: NodeId, known: GroupView<'_>) -> Value {
    let group = known.stored;
    let members = known.members().map(|member| {
        json!({ "id": &**member.id, "client_id": &**member.client, "instance_id": member.instance.map(|id| &**id) })
    });
    let view = ClusterView(world);
    let lag = |of: TopicPartition| view.lag(group, of);
    let uncommitted = view.partitions_of(group).filter(|of| !group.offsets.contains_key(of));
    let uncommitted =
        uncommitted.map(|of| json!({ "topic": of.topic.name(), "partition": of.partition, "lag": lag(of) }));
    let offsets = group.offsets.iter().map(|(of, record)| {
        json!({ "topic": of.topic.name(), "partition": of.partition, "committed": record.committed.offset.0, "lag": lag(*of) })
    });
    json!({
        "coordinator": ClusterView(world).broker_id(coordinator).map(|broker| broker.0),
        "state": known.state_name(&world.nodes.slot(coordinator).era),
        "type": if known.consumer.is_some() { "consumer" } else { "classic" },
        "generation": known.generation(),
        "protocol_type": known.consumer.map_or(group.protocol_type.as_deref(), |_| Some("consumer")),
        "members": members.collect::<Vec<_>>(),
        "offsets": offsets.collect::<Vec<_>>(),
        "lag": group.offsets.keys().try_fold(0i64, |sum, of| Some(sum.saturating_add(lag(*of)?))),
        "uncommitted": uncommitted.collect::<Vec<_>>(),
        "total_lag": view.partitions_of(group).try_fold(0i64, |sum, of| Some(sum.saturating_add(lag(of)?))),
        "caught_up": view.has_caught_up(group),
    })
}
