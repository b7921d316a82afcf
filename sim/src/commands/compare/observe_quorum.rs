//! Reads the KRaft-specific state of the simulated cluster, for comparison with a recording of a real cluster.

use super::answers;
use super::facts::{About, Facts, NOTHING};
use super::metadata_log;
use super::then_quorum::{self, Agreed};
use kafka::ids::{BrokerId, NodeId, Offset, Topic, TopicPartition, ZkVersion};
use kafka::log::batch::RecordBatch;
use kafka::log::inspect;
use kafka::log::log_manager::{LOG_DIRECTORY, METADATA_TOPIC};
use kafka::metadata::fields::LeaderRecoveryState;
use kafka::metadata::image::{MetadataImage, PartitionRegistration};
use kafka::raft::metadata_log::MetadataLog;
use kafka::raft::quorum_state::Election;
use simulator::base::nodes::Status;
use simulator::runner::observe::ClusterView;
use simulator::simulation::World;

/// A snapshot of a simulated KRaft cluster's active controller, partition epochs, unfenced brokers and replica offsets.
/// Successive snapshots are compared to detect whether the cluster is still changing.
#[derive(PartialEq, Eq, Debug)]
pub(super) struct ActivitySnapshot {
    active: Option<NodeId>,
    versions: Vec<Option<ZkVersion>>,
    unfenced: Vec<BrokerId>,
    replicas: Vec<(Offset, Offset)>,
}

impl ActivitySnapshot {
    /// Returns whether two snapshots of the simulated cluster differ, ignoring the high watermarks of replicas. The
    /// script that records a real cluster cannot observe changes in those high watermarks.
    pub(super) fn differs_visibly(&self, other: &ActivitySnapshot) -> bool {
        let log_ends = |activity_snapshot: &ActivitySnapshot| {
            activity_snapshot.replicas.iter().map(|(end, _)| *end).collect::<Vec<_>>()
        };
        (self.active, &self.versions, &self.unfenced) != (other.active, &other.versions, &other.unfenced)
            || log_ends(self) != log_ends(other)
    }
}

/// Takes a snapshot of the cluster's current state, for detecting changes.
pub(super) fn activity_snapshot(world: &World) -> ActivitySnapshot {
    let look = ClusterView(world);
    let partitions = world.nodes.control_plane().partitions();
    let brokers = || world.nodes.broker_nodes();
    let replicas = brokers().flat_map(|(_, node)| partitions.iter().map(move |of| (node, *of)));
    let ends = replicas.filter_map(|(node, of)| look.replica(node, of));
    ActivitySnapshot {
        active: world.nodes.active_controller().map(|(node, _)| node),
        versions: partitions.iter().map(|of| Some(look.state(*of)?.1)).collect(),
        unfenced: brokers().map(|(id, _)| id).filter(|id| look.is_registered(*id)).collect(),
        replicas: ends.map(|replica| (replica.log.end_offset(), replica.high_watermark)).collect(),
    }
}

/// Reads the KRaft-specific state of the simulated cluster, such as the active controller and the metadata log, and
/// adds it to `found`.
pub(super) fn facts(world: &World, since: Offset, found: &mut Facts) {
    let active = world.nodes.active_controller().and_then(|(node, _)| ClusterView(world).broker_id(node));
    found.insert(About::ActiveController, active.map_or(NOTHING.to_owned(), |id| id.to_string()));
    let (image, appended) = metadata_log::read(&longest_log(world), committed_to(world), since);
    found.extend(appended);
    for (_, of, state) in image.partitions() {
        found.insert(About::Agreed(of), partition(state));
    }
    for (id, broker) in &image.brokers {
        let is = then_quorum::registration(broker.fenced, broker.in_controlled_shutdown);
        found.insert(About::Registration(id.0), is);
    }
    quorum(world, found);
}

/// Returns the highest committed offset of the metadata log that any node knows.
pub(super) fn committed_to(world: &World) -> Offset {
    world.nodes.agreed.as_ref().map_or(Offset::NONE, |agreed| agreed.committed_to())
}

/// Returns the most up-to-date metadata log among the controllers.
fn longest_log(world: &World) -> Vec<RecordBatch> {
    let logs =
        members(world).map(|(_, node)| ClusterView(world).batches_on_disk(node, MetadataLog::partition()));
    let end = |log: &Vec<RecordBatch>| {
        log.last().map(|last| (last.header.partition_leader_epoch, last.header.last_offset()))
    };
    logs.max_by_key(end).unwrap_or_default()
}

fn members(world: &World) -> impl Iterator<Item = (BrokerId, NodeId)> + '_ {
    let of = |(node, _)| Some((ClusterView(world).broker_id(node)?, node));
    world.nodes.controllers().filter_map(of)
}

fn partition(state: &PartitionRegistration) -> String {
    let ids = |ids: &[BrokerId]| ids.iter().map(|id| id.0).collect::<Vec<i32>>();
    then_quorum::agreed(&Agreed {
        leader: state.leader.0,
        leader_epoch: state.leader_epoch.0,
        partition_epoch: state.partition_epoch.0,
        is_recovering: state.recovery == LeaderRecoveryState::Recovering,
        lists: [
            ("replicas", ids(&state.replicas)),
            ("ISR", ids(&state.isr)),
            ("adding", ids(&state.adding)),
            ("removing", ids(&state.removing)),
            ("ELR", ids(&state.elr)),
            ("last known ELR", ids(&state.last_known_elr)),
        ],
    })
}

/// Adds each controller's process status and the contents of its `quorum-state` file to the collected cluster state.
fn quorum(world: &World, found: &mut Facts) {
    let directory = format!("{LOG_DIRECTORY}/{}", MetadataLog::partition());
    let stored = members(world).map(|(id, node)| {
        let stored = Election::read(&directory, &mut world.disk(node).to_look_at());
        (id, node, stored.ok().flatten().unwrap_or_default())
    });
    let stored: Vec<(BrokerId, NodeId, Election)> = stored.collect();
    let newest = stored.iter().map(|(_, _, election)| election.epoch).max();
    for (id, node, election) in &stored {
        let process = match world.nodes.slot(*node).status {
            Status::Up => "up",
            Status::Down => "down",
            Status::Paused => "paused",
        };
        let id_of = |id: Option<BrokerId>| id.map_or(-1, |id| id.0);
        let (leader, voted) = (id_of(election.leader), id_of(election.voted));
        let is = then_quorum::quorum_state(process, leader, Some(election.epoch) == newest, voted);
        found.insert(About::QuorumState(id.0), is);
    }
}

/// Formats the replica directories on each broker's disk.
pub(super) fn directories(world: &World) -> String {
    let of = |(broker, node): (BrokerId, NodeId)| {
        let found = inspect::log_directory(LOG_DIRECTORY, &mut world.disk(node).to_look_at());
        let all = found.unwrap_or_default().into_keys();
        let own = all.filter(|of| of.topic.name() != METADATA_TOPIC).map(|of| of.to_string());
        (broker.to_string(), own.collect())
    };
    answers::directories(world.nodes.broker_nodes().map(of).collect())
}

/// Formats the end offset of the metadata log on each broker and controller.
pub(super) fn log_ends(world: &World) -> String {
    let is_more = |(_, node): &(BrokerId, NodeId)| members(world).all(|(_, member)| member != *node);
    let all = members(world).chain(world.nodes.broker_nodes().filter(is_more));
    let end = |node| {
        let log = ClusterView(world).batches_on_disk(node, MetadataLog::partition());
        log.last().map_or(0, |last| last.header.last_offset().0 + 1)
    };
    answers::log_ends(all.map(|(id, node)| (id.to_string(), end(node))).collect())
}

/// Formats a topic's settings as each running broker knows them.
pub(super) fn settings_of(world: &World, topic: Topic) -> String {
    let own = |image: &MetadataImage| {
        let own = image.topic_settings(topic).into_iter().flatten();
        own.map(|(name, value)| (name.to_string(), value.to_string())).collect()
    };
    let runs = world.nodes.broker_nodes().filter_map(|(id, node)| {
        let broker = world.nodes.broker(node)?;
        Some((id.to_string(), broker.metadata_image().map(own).unwrap_or_default()))
    });
    answers::settings(runs.collect())
}

/// Formats the ongoing reassignments according to the metadata log.
pub(super) fn reassignments(world: &World) -> String {
    let (image, _) = metadata_log::read(&longest_log(world), committed_to(world), Offset(i64::MAX));
    let ids = |ids: &[BrokerId]| ids.iter().map(|id| id.0).collect::<Vec<i32>>();
    let moving = image.partitions().filter(|(_, _, state)| state.is_moving());
    let one = |(_, of, state): (_, TopicPartition, &PartitionRegistration)| {
        answers::reassignment(&of.to_string(), ids(&state.replicas), ids(&state.adding), ids(&state.removing))
    };
    answers::or_nothing(moving.map(one).collect())
}
