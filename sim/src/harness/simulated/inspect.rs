//! Reads the health of the cluster, and the offsets of a service, from the brokers' memory.

use crate::harness::cluster::{Health, Replication, ServerHealth};
use crate::harness::history::Positions;
use crate::harness::history::conduct::Conduct;
use crate::harness::plan::ServicePlan;
use kafka::collections::Collect;
use kafka::group::metadata::{Group, GroupState};
use kafka::ids::{BrokerId, NodeId, Offset, Topic, TopicPartition};
use simulator::base::nodes::{Process, Status};
use simulator::scenarios::observe::ClusterView;
use simulator::simulation::World;
use std::collections::BTreeMap;
use std::sync::Arc;

/// The brokers in `lost` stay away, so the cluster is healthy without them.
pub(super) fn health(world: &World, lost: &[NodeId]) -> Health {
    let nodes = &world.nodes;
    let mut servers = Vec::new();
    for node in (0..nodes.slots.len() as u16).map(NodeId) {
        let slot = nodes.slot(node);
        let is_server = match &*slot.process {
            Process::ZooKeeper(_) => nodes.has_zookeeper(),
            // A broker that a later step adds has not started yet.
            Process::Broker(_) | Process::Controller(_) => slot.life > 0,
            _ => false,
        };
        if is_server && !(lost.contains(&node) && slot.status == Status::Down) {
            servers.push(ServerHealth {
                name: nodes.name(node).to_owned(),
                status: slot.status,
                has_zookeeper_session: nodes.has_zookeeper()
                    && nodes.broker_nodes().any(|(_, broker)| broker == node),
            });
        }
    }
    let is_in_sync = nodes.active_controller().is_some()
        && nodes.brokers().all(|(_, broker)| broker.is_serving())
        && nodes.control_plane().partitions().iter().all(|partition| is_complete(*partition, world, lost));
    Health { servers, is_in_sync }
}

/// Returns whether a partition has a leader, and its ISR has exactly the replicas that are not on `lost` brokers.
fn is_complete(partition: TopicPartition, world: &World, lost: &[NodeId]) -> bool {
    let view = ClusterView(world);
    let is_in_place = |broker: &BrokerId| {
        let Some(node) = world.nodes.broker_node(*broker) else { return false };
        let is_in_sync = view.state(partition).is_some_and(|(state, _)| state.isr.contains(broker));
        if lost.contains(&node) && !view.runs(node) {
            return !is_in_sync;
        }
        is_in_sync && view.replica(node, partition).is_some()
    };
    view.leader(partition).is_some() && view.assigned(partition).iter().all(is_in_place)
}

/// Returns whether every partition would keep enough in-sync replicas without any one broker, and the quorum a
/// majority.
pub(super) fn can_lose_broker(world: &World) -> bool {
    let nodes = &world.nodes;
    let has_spare_replica = |partition: &TopicPartition| {
        let leader = ClusterView(world).leader_replica(*partition);
        leader.is_some_and(|(_, leader)| leader.isr.len() > leader.min_insync_replicas.max(1))
    };
    let controllers: Vec<NodeId> = nodes.controller_nodes().map(|(_, node)| node).collect();
    let is_on_broker = nodes.broker_nodes().any(|(_, node)| controllers.contains(&node));
    (!is_on_broker || controllers.len() >= 3)
        && nodes.control_plane().partitions().iter().all(has_spare_replica)
}

/// Returns the partitions of a topic in their order.
fn partitions(topic: Topic, world: &World) -> impl Iterator<Item = TopicPartition> {
    let all = (0..i32::MAX).map(move |partition| TopicPartition { topic, partition });
    all.take_while(|partition| !ClusterView(world).assigned(*partition).is_empty())
}

/// Returns the groups that have committed an offset, as their coordinators know them.
fn committing_groups(world: &World) -> Vec<&Group> {
    let known = world.nodes.brokers().flat_map(|(_, broker)| broker.groups().groups());
    let names = known.map(|group| &*group.name).collect_btree_set();
    let current = names.into_iter().filter_map(|name| ClusterView(world).group(name));
    current.map(|(_, group)| group).filter(|group| !group.offsets.is_empty()).collect()
}

/// Returns the groups that have committed an offset, and are in a rebalance.
pub(super) fn rebalancing_groups(world: &World) -> Vec<Arc<str>> {
    let is_rebalancing = |name: &Arc<str>| {
        let state = ClusterView(world).group_view(name).map(|(_, group)| group.state());
        matches!(state, Some(GroupState::PreparingRebalance | GroupState::CompletingRebalance))
    };
    committing_groups(world).into_iter().map(|group| group.name.clone()).filter(is_rebalancing).collect()
}

/// Returns the sum of the high watermarks of the output, and of the positions of all consumers.
pub(super) fn progress(service: &ServicePlan, world: &World) -> i128 {
    let mut offsets: Vec<Offset> = world.checks.shared_partitions().map(|(_, start)| start).collect();
    for partition in service.outputs().flat_map(|topic| partitions(topic, world)) {
        if let Some((_, leader)) = ClusterView(world).leader_replica(partition) {
            offsets.push(leader.high_watermark);
        }
    }
    let groups = committing_groups(world);
    for group in &groups {
        offsets.extend(group.offsets.values().map(|stored| stored.committed.offset));
    }
    // The fetch offsets of a service that keeps crashing change without progress, so commits take precedence.
    if groups.is_empty() {
        for topic in &service.fed {
            offsets.extend(
                partitions(*topic, world).filter_map(|partition| world.instances.fetch_offset(partition)),
            );
        }
    }
    offsets.into_iter().map(|offset| i128::from(offset.0)).sum()
}

pub(super) fn positions(service: &ServicePlan, world: &World) -> Positions {
    let mut positions = Positions::default();
    let shares = world.checks.share_accounts(&world.nodes);
    let all_groups = committing_groups(world);
    for topic in service.inputs() {
        let mut groups = all_groups.clone();
        groups.retain(|group| group.offsets.keys().any(|partition| partition.topic == topic));
        if !groups.is_empty() || shares.iter().any(|share| share.partition.topic == topic) {
            positions.committed_topics.insert(topic);
        } else if service.is_system() && !service.fed.contains(&topic) && !world.instances.has_fetched(topic)
        {
            positions.unread.insert(topic);
        }
        for group in &groups {
            let own = group.offsets.iter().filter(|(partition, _)| partition.topic == topic);
            let offsets = positions.of_groups.entry(group.name.clone()).or_default();
            offsets.extend(own.map(|(partition, stored)| (*partition, stored.committed.offset)));
        }
        for partition in partitions(topic, world) {
            let committed = groups.iter().map(|group| Some(group.offsets.get(&partition)?.committed.offset));
            let shared = shares
                .iter()
                .filter(|share| share.partition == partition)
                .map(|share| Some(share.finished_below()));
            // A group without a commit for this partition gives `None`, which is the lowest.
            let lowest = committed.chain(shared).min().unwrap_or(world.instances.fetch_offset(partition));
            positions.offsets.insert(partition, lowest.unwrap_or(Offset::ZERO));
        }
    }
    positions
}

/// Returns the topics that the instances keep asking for, and that do not exist.
pub(super) fn missing_topics(conduct: &Conduct, world: &World) -> Vec<Topic> {
    // A client may ask once or twice whether an optional topic exists.
    const REPEATED: u64 = 3;
    let asked = conduct.topics.iter().filter(|(_, usage)| usage.requests >= REPEATED);
    asked.map(|(topic, _)| *topic).filter(|topic| partitions(*topic, world).next().is_none()).collect()
}

/// Returns the topics of a service with a partition that has no leader. Only the next leader shows what is lost.
pub(super) fn unavailable_topics(service: &ServicePlan, world: &World) -> BTreeMap<Topic, String> {
    let mut topics = BTreeMap::new();
    for partition in
        service.inputs().into_iter().chain(service.outputs()).flat_map(|topic| partitions(topic, world))
    {
        if ClusterView(world).leader_replica(partition).is_none() {
            topics.entry(partition.topic).or_insert_with(|| format!("{partition} has no leader"));
        }
    }
    topics
}

/// Returns whether every request of a client could succeed now. A broker that is down does not prevent that, once
/// others have taken over its partitions.
pub(super) fn is_available(world: &World) -> bool {
    let nodes = &world.nodes;
    let network = &world.kernel.network;
    // A client may wait for any paused broker, because its connection stays open.
    let has_paused_broker = nodes.broker_nodes().any(|(_, node)| nodes.slot(node).status == Status::Paused);
    !has_paused_broker
        && !network.links.any_cut()
        && !network.rules.is_holding()
        && !world.has_half_open_request()
        && nodes.active_controller().is_some()
        && nodes.control_plane().partitions().iter().all(|partition| accepts_writes(*partition, world))
}

/// Returns whether a partition has a leader and enough in-sync replicas, and all of those are running.
fn accepts_writes(partition: TopicPartition, world: &World) -> bool {
    let Some((_, leader)) = ClusterView(world).leader_replica(partition) else { return false };
    let is_running = |broker: &BrokerId| {
        world.nodes.broker_node(*broker).is_some_and(|node| ClusterView(world).runs(node))
    };
    leader.isr.len() >= leader.min_insync_replicas && leader.isr.iter().all(is_running)
}

pub(super) fn replication(topic: Topic, world: &World) -> Option<Replication> {
    let partition = TopicPartition { topic, partition: 0 };
    Some(Replication {
        partitions: partitions(topic, world).last()?.partition + 1,
        replicas: ClusterView(world).assigned(partition).iter().map(|broker| broker.0).collect(),
        leaders: partitions(topic, world).map(|one| Some(ClusterView(world).leader(one)?.0)).collect(),
        min_insync_replicas: world.checks.history.get(partition)?.min_insync_replicas,
    })
}
