//! Read-only queries on a simulated cluster: which node has a role, what a replica contains, and what the controller
//! has written.
//!
//! The queries read the same state as the property checkers: znodes, the state of each replica, and disks.

use crate::base::nodes::{Process, Status};
use crate::base::record_name;
use crate::language::grammar::words::Role;
use crate::language::syntax::problem::Problem;
use crate::simulation::World;
use crate::simulation::external::MOST_CLIENT_IDS;
use kafka::broker::replica::view::{ReplicaView, Role as ReplicaRole};
use kafka::common::znode::{self, PartitionState, ZnodeData};
use kafka::disk::{Disk, HEADER_LENGTH};
use kafka::group::OFFSETS_TOPIC;
use kafka::ids::{BrokerId, ControllerEpoch, DirectoryId, NodeId, TopicPartition, ZkVersion};
use kafka::log::batch::{BatchHeader, RecordBatch};
use kafka::log::inspect;
use kafka::log::records::Record;
use kafka::raft::Voter;
use kafka::transaction::TRANSACTION_STATE_TOPIC;

/// A read-only view of a simulated cluster.
#[derive(Copy, Clone)]
pub struct ClusterView<'a>(pub &'a World);

impl<'a> ClusterView<'a> {
    /// Returns whether the node's process is alive, even if it is paused.
    pub fn runs(self, node: NodeId) -> bool {
        self.0.nodes.slot(node).status != Status::Down
    }

    /// Returns whether the node is a broker that is stuck in its shutdown.
    pub fn hangs(self, node: NodeId) -> bool {
        self.0.nodes.broker(node).is_some_and(|broker| broker.hangs())
    }

    /// Returns a partition's state and its version, as stored in ZooKeeper or the metadata log.
    #[inline]
    pub fn state(self, partition: TopicPartition) -> Option<(&'a PartitionState, ZkVersion)> {
        self.0.nodes.control_plane().partition_state(partition)
    }

    /// The brokers that a partition is assigned to, preferred leader first.
    pub fn assigned(self, partition: TopicPartition) -> &'a [BrokerId] {
        self.0.nodes.control_plane().assignment(partition)
    }

    /// Returns the partition's leader, as stored in ZooKeeper or the metadata log.
    pub fn leader(self, partition: TopicPartition) -> Option<BrokerId> {
        self.state(partition).map(|(state, _)| state.leader).filter(|leader| *leader != BrokerId::NONE)
    }

    /// Returns the controller named in ZooKeeper (or the active KRaft controller), and the latest controller epoch.
    pub fn controller(self) -> (Option<BrokerId>, Option<ControllerEpoch>) {
        if !self.0.nodes.has_zookeeper() {
            let active = self.0.nodes.active_controller();
            let epoch = self.0.nodes.control_plane().controller_epoch();
            return (active.and_then(|(node, _)| self.broker_id(node)), Some(epoch));
        }
        let zookeeper = self.0.nodes.zookeeper();
        let broker = match zookeeper.get(znode::CONTROLLER) {
            Some((ZnodeData::Controller { broker, .. }, _)) => Some(*broker),
            _ => None,
        };
        let epoch = match zookeeper.get(znode::CONTROLLER_EPOCH) {
            Some((ZnodeData::ControllerEpoch(epoch), _)) => Some(*epoch),
            _ => None,
        };
        (broker, epoch)
    }

    /// Returns whether a broker's ephemeral znode exists (ZooKeeper), or the broker is unfenced (KRaft).
    pub fn is_registered(self, broker: BrokerId) -> bool {
        self.0.nodes.control_plane().is_registered(broker)
    }

    /// Returns the epoch of a broker's current registration.
    pub fn broker_epoch(self, node: NodeId) -> Option<i64> {
        let nodes = &self.0.nodes;
        if !nodes.has_zookeeper() {
            return nodes.broker(node)?.registered_epoch().map(|epoch| epoch.0);
        }
        let (_, stat) = nodes.zookeeper().get(&kafka::common::znode::broker_path(self.broker_id(node)?))?;
        Some(stat.czxid)
    }

    /// Returns the id of a node if the node is a broker or a controller.
    pub fn broker_id(self, node: NodeId) -> Option<BrokerId> {
        match &*self.0.nodes.slot(node).process {
            Process::Broker(broker) => Some(broker.id()),
            Process::Controller(server) => Some(server.id()),
            _ => None,
        }
    }

    /// Returns the voter entry with which this KRaft controller would be added to the quorum. The entry has the
    /// controller's node id and its current directory id.
    pub fn as_voter(self, node: NodeId) -> Voter {
        let directory = self.0.nodes.quorum_controller(node).map(|(_, raft)| raft.directory());
        Voter { id: self.broker_id(node).unwrap_or(BrokerId::NONE), node, directory: or_unknown(directory) }
    }

    /// Returns the directory id that the active KRaft controller has for the voter `id`, as `kafka-metadata-quorum
    /// describe` shows it.
    pub fn listed_directory(self, id: BrokerId) -> DirectoryId {
        let nodes = &self.0.nodes;
        let active = nodes.active_controller().and_then(|(active, _)| nodes.quorum_controller(active));
        let listed = active.and_then(|(_, raft)| raft.voters().iter().find(|voter| voter.id == id));
        or_unknown(listed.map(|voter| voter.directory))
    }

    /// Returns the replica of a partition on a node, if the node's broker is running and hosts one.
    #[inline]
    pub fn replica(self, node: NodeId, partition: TopicPartition) -> Option<ReplicaView<'a>> {
        self.0.nodes.broker(node)?.replica(partition)
    }

    /// Returns the node that currently has `role`, such as `leader of orders-0`.
    ///
    /// # Errors
    /// If no node has the role.
    #[inline]
    pub fn find(self, role: &Role) -> Result<NodeId, Problem> {
        let nodes = &self.0.nodes;
        let place = |broker: BrokerId| {
            let problem = || Problem::new(format!("there is no broker {broker}"));
            nodes.broker_node(broker).ok_or_else(problem)
        };
        match role {
            Role::Rack(_) | Role::List(_) => {
                Err(Problem::new(format!("expected one node here, but `{role}` can mean several")))
            }
            Role::Node(name) => nodes.find(name).ok_or_else(|| {
                let problem = Problem::new(format!("there is no node `{name}`"));
                match nodes.has_zookeeper() && name.starts_with("controller-") {
                    true => problem.help(
                        "this run uses ZooKeeper, so it has no separate controller nodes: one of the \
                         brokers is the controller",
                    ),
                    false if crate::base::nodes::is_external_name(name) => problem.help(format!(
                        "real clients exist only in `trial serve`, and only the first {MOST_CLIENT_IDS} client \
                         ids can be named"
                    )),
                    false => problem,
                }
            }),
            Role::Controller => match self.controller().0 {
                Some(broker) => place(broker),
                None => Err(Problem::new("there is no controller at this moment")),
            },
            Role::GroupCoordinator(group) => self.coordinator(OFFSETS_TOPIC, group),
            Role::TransactionCoordinator(id) => self.coordinator(TRANSACTION_STATE_TOPIC, id),
            Role::Leader(partition) => match self.leader(*partition) {
                Some(broker) => place(broker),
                None => Err(Problem::new(format!("partition {partition} has no leader at this moment"))
                    .help(self.state_in_words(*partition))),
            },
            Role::Follower(partition, index) => {
                let leader = self.leader(*partition);
                let running = self.assigned(*partition).iter().filter(|broker| Some(**broker) != leader);
                let mut running =
                    running.filter_map(|broker| nodes.broker_node(*broker)).filter(|node| self.runs(*node));
                running.nth(*index).ok_or_else(|| {
                    let message = match *index {
                        0 => format!("no follower of {partition} is running at this moment"),
                        _ => format!("too few followers of {partition} are running at this moment"),
                    };
                    Problem::new(message).help(self.describe_down_replicas(*partition))
                })
            }
        }
    }

    /// Returns the leader of the partition of an internal topic that stores a group or a transactional id.
    fn coordinator(self, topic: &str, id: &str) -> Result<NodeId, Problem> {
        let missing =
            |why: String| Problem::new(format!("`{id}` has no coordinator at this moment")).help(why);
        let partition = self.0.nodes.coordinator_partition(topic, id);
        let partition = partition.ok_or_else(|| missing(format!("the topic {topic} does not exist")))?;
        let leader = self.leader(partition).and_then(|broker| self.0.nodes.broker_node(broker));
        leader.ok_or_else(|| missing(format!("{partition} has no leader")))
    }

    /// Describes which replicas of a partition are down.
    fn describe_down_replicas(self, of: TopicPartition) -> String {
        let nodes = &self.0.nodes;
        let down = self.assigned(of).iter().filter_map(|broker| nodes.broker_node(*broker));
        let down: Vec<&str> = down.filter(|node| !self.runs(*node)).map(|node| nodes.name(node)).collect();
        let leader_status = self.leader(of).map_or("the partition has no leader".to_owned(), |leader| {
            format!("the partition's leader is {broker}", broker = self.name(leader))
        });
        match &down[..] {
            [] => format!("the partition has fewer followers than the step needs; {leader_status}"),
            [broker] => format!("the partition's replica on {broker} is down; {leader_status}"),
            many => {
                format!(
                    "the partition's replicas on {brokers} are down; {leader_status}",
                    brokers = many.join(", ")
                )
            }
        }
    }

    /// The name of a broker's node.
    pub fn name(self, broker: BrokerId) -> String {
        match self.0.nodes.broker_node(broker) {
            Some(node) => self.0.nodes.name(node).to_owned(),
            None => format!("broker {broker}"),
        }
    }

    /// Returns the name of the metadata store (ZooKeeper or the metadata log), for use in error messages.
    fn metadata_store(self) -> &'static str {
        if self.0.nodes.has_zookeeper() { "ZooKeeper" } else { "the metadata log" }
    }

    /// Describes a partition's state in ZooKeeper or the metadata log.
    pub fn state_in_words(self, partition: TopicPartition) -> String {
        let Some((state, version)) = self.state(partition) else {
            return format!(
                "partition {partition} has no state in {metadata_store}",
                metadata_store = self.metadata_store()
            );
        };
        let isr: Vec<String> = state.isr.iter().map(BrokerId::to_string).collect();
        format!(
            "{partition} in {metadata_store}: leader {leader}, leader epoch {leader_epoch}, ISR [{isr}], \
             controller epoch {controller_epoch}, version {version}",
            metadata_store = self.metadata_store(),
            leader = state.leader,
            leader_epoch = state.leader_epoch,
            isr = isr.join(","),
            controller_epoch = state.controller_epoch
        )
    }

    /// Describes a replica, including the values of the records in its log.
    pub fn replica_in_words(self, node: NodeId, partition: TopicPartition) -> String {
        let name = self.0.nodes.name(node);
        let Some(view) = self.replica(node, partition) else {
            return match self.runs(node) {
                true => format!("{name} has no replica of {partition}"),
                false => format!("{name} is down"),
            };
        };
        let replica = format!("the replica of {partition} on {broker}", broker = name);
        let replica_and_role = match view.role {
            ReplicaRole::Leader => format!("{replica} is the leader"),
            ReplicaRole::Follower(BrokerId::NONE) => format!("{replica} has no leader"),
            ReplicaRole::Follower(id) => format!("{replica} follows {leader}", leader = self.name(id)),
            ReplicaRole::Idle => format!("{replica} is neither leader nor follower yet"),
        };
        let epochs: Vec<String> =
            view.log.epochs().iter().map(|entry| format!("{} {}", entry.epoch, entry.start)).collect();
        format!(
            "{replica_and_role}: leader epoch {epoch}, log end offset {log_end}, high watermark \
             {high_watermark}, log [{records}], leader epoch cache [{epochs}]",
            epoch = view.leader_epoch,
            log_end = view.log.end_offset(),
            high_watermark = view.high_watermark,
            records = self.log(node, partition).join(" "),
            epochs = epochs.join(", ")
        )
    }

    /// Describes the log end offsets that a leader has recorded for its followers.
    pub fn remembered_in_words(self, node: NodeId, partition: TopicPartition) -> String {
        let followers = self.replica(node, partition).map_or(&[][..], |view| view.followers);
        let known: Vec<String> = followers
            .iter()
            .map(|follower| {
                format!(
                    "{broker} at offset {log_end_offset}",
                    broker = self.name(follower.broker),
                    log_end_offset = follower.log_end
                )
            })
            .collect();
        let offsets = if known.is_empty() { "none".to_owned() } else { known.join(", ") };
        format!(
            "{leader} has recorded these log end offsets for the followers of {partition}: {offsets}",
            leader = self.0.nodes.name(node)
        )
    }

    /// Returns each record of a replica as its value and its leader epoch, such as `m1@0`. The epoch is omitted if the
    /// message format has none.
    pub fn log(self, node: NodeId, partition: TopicPartition) -> Vec<String> {
        let mut cells = Vec::new();
        for batch in self.batches_on_disk(node, partition) {
            let epoch = match batch.header.partition_leader_epoch.0 {
                -1 => String::new(),
                epoch => format!("@{epoch}"),
            };
            for record in batch.records().map_while(Result::ok) {
                cells.push(format!("{}{epoch}", record_label(&record)));
            }
        }
        cells
    }

    /// Returns a partition's batches on a node's disk, up to the first torn batch. The node need not be running. Data
    /// that a disk fault makes temporarily unreadable is included.
    ///
    /// If the broker has not loaded the log, an interrupted compaction is treated as the broker will treat it at
    /// startup. It counts as either completed or discarded.
    pub fn batches_on_disk(self, node: NodeId, partition: TopicPartition) -> Vec<RecordBatch> {
        let disk = self.0.disk(node);
        let mut disk = if disk.is_readable() { disk.clone() } else { disk.to_look_at() };
        let mut found = Vec::new();
        for root in disk.log_directories() {
            let directory = format!("{root}/{partition}");
            // Stop at the first log directory that has batches of the partition. On a broker that fails to start, the
            // same partition can exist in two log directories.
            if !found.is_empty() {
                break;
            }
            let names = match self.replica(node, partition) {
                Some(_) => disk.list(&directory).map(|names| served_segment_files(&names)),
                None => inspect::segment_files(&directory, &mut disk),
            };
            for name in names.unwrap_or_default() {
                read_segment(&mut disk, &format!("{directory}/{name}"), &mut found);
            }
        }
        found
    }
}

/// Returns the text by which a list of records shows one: its value, `tombstone(KEY)`, or else `#` and its offset.
pub fn record_label(record: &Record) -> String {
    let name = match (record.key.as_deref().and_then(record_name::own), &record.value) {
        (Some(key), None) => Some(format!("tombstone({key})")),
        (_, value) => value.as_deref().and_then(record_name::own).map(str::to_owned),
    };
    name.unwrap_or_else(|| format!("#{}", record.offset))
}

/// Returns the names of the segment files from which a running broker serves fetches. These are normally the `.log`
/// files. The log cleaner's `.log.swap` file is served once the original `.log` file has been renamed to `.deleted`.
fn served_segment_files(names: &[String]) -> Vec<String> {
    let is_served = |name: &&String| match name.strip_suffix(".swap") {
        Some(log) => log.ends_with(".log") && !names.iter().any(|other| other == log),
        None => name.ends_with(".log"),
    };
    names.iter().filter(is_served).cloned().collect()
}

fn read_segment(disk: &mut dyn Disk, path: &str, found: &mut Vec<RecordBatch>) {
    let Ok(file) = disk.open(path, false) else { return };
    let mut position = 0;
    while let Ok(head) = disk.read(file, position, HEADER_LENGTH) {
        let Some(header) = BatchHeader::decode(&head) else { return };
        let length = header.size().saturating_sub(header.length() as u64) as usize;
        let Ok(records) = disk.read(file, position + header.length() as u64, length) else { return };
        let batch = RecordBatch::new(header, records);
        if batch.records.len() < length || !batch.is_valid() {
            return;
        }
        position += batch.size();
        found.push(batch);
    }
}

/// Returns `directory`, or an id that no disk has if there is none. A voter change without a directory id is invalid,
/// so an operator gives one even for a controller that is down or is not a voter.
fn or_unknown(directory: Option<DirectoryId>) -> DirectoryId {
    directory.filter(|directory| *directory != DirectoryId::default()).unwrap_or(DirectoryId(u128::MAX))
}
