//! The read-only types through which a Rust test sees its cluster.

use super::names::Node;
use crate::library::clients::PartitionState;
use crate::library::clients::handle::names_of;
use kafka::broker::replica::view::{ReplicaView, Role};
use kafka::ids::{BrokerId, NodeId, Topic, TopicPartition};
use kafka::log::log_manager::has_topic_ids;
use kafka::log::records::CONTROL;
use simulator::base::layout::harmless;
use simulator::base::nodes::Status;
use simulator::language::syntax::problem::Problem;
use simulator::runner::driven::DrivenView;
use simulator::runner::driven::received::value_of;
use std::collections::BTreeSet;
use std::fmt::{self, Display};
use std::time::Duration;

/// The most partitions that the `Debug` text of a state shows.
const MOST_PRINTED: usize = 30;

/// The state of the cluster and of its clients at one moment. Reading it sends no request and takes no virtual time.
///
/// A partition is given as in `orders-0`. A node is a [`Node`], a name such as `consumer-1`, or a role such as
/// `leader of orders-0`. A method panics if it is given a name that the cluster does not have,
/// except for a group that an application might still create. `{:#?}` prints the controller, the nodes that are not
/// running, and the leader, the ISR and the replicas of each partition.
#[derive(Copy, Clone)]
pub struct State<'a>(pub(super) DrivenView<'a>);

/// The replica of one partition on one running broker.
#[derive(Copy, Clone)]
pub struct Replica<'a> {
    view: DrivenView<'a>,
    node: NodeId,
    partition: TopicPartition,
    replica: ReplicaView<'a>,
}

/// Returns the value, or panics at the test's line with the error in a name.
#[track_caller]
pub(super) fn valid<T>(result: Result<T, Problem>) -> T {
    match result {
        Ok(value) => value,
        Err(problem) => panic!("{}", with_help(&problem)),
    }
}

/// Returns the text of an error, with each piece of advice on a line of its own.
pub(super) fn with_help(problem: &Problem) -> String {
    let mut text = harmless(&problem.what).into_owned();
    for help in &problem.help {
        text += &format!("\n  help: {}", harmless(help));
    }
    text
}

fn broker(id: BrokerId) -> Node {
    Node::broker(id.0)
}

impl<'a> State<'a> {
    /// Returns the virtual time since the cluster began to start. The story has the same time, in milliseconds.
    pub fn time(self) -> Duration {
        Duration::from_micros(self.0.world.now().0)
    }

    /// Returns all brokers in the order of their ids, whether they are running or not.
    pub fn brokers(self) -> Vec<Node> {
        let mut brokers: Vec<Node> = self.0.world.nodes.broker_nodes().map(|(id, _)| broker(id)).collect();
        brokers.sort();
        brokers
    }

    /// Returns the active controller. With ZooKeeper it is one of the brokers.
    pub fn controller(self) -> Option<Node> {
        let id = self.0.cluster().controller().0?;
        let is_broker = self.0.world.nodes.broker_nodes().any(|(broker, _)| broker == id);
        Some(if is_broker { broker(id) } else { Node::controller(id.0) })
    }

    /// Returns the epoch of the active controller.
    pub fn controller_epoch(self) -> Option<i32> {
        self.0.cluster().controller().1.map(|epoch| epoch.0)
    }

    /// Returns the epoch of a broker's registration, if it is registered.
    #[track_caller]
    pub fn broker_epoch(self, broker: impl Display) -> Option<i64> {
        self.0.cluster().broker_epoch(valid(self.0.broker(&broker.to_string())))
    }

    /// Returns the names of the topics that the controller has, in order. A topic stays until its deletion is complete.
    pub fn topics(self) -> Vec<String> {
        let partitions = self.0.world.nodes.control_plane().partitions();
        let names: BTreeSet<&str> = partitions.iter().map(|partition| partition.topic.name()).collect();
        names.into_iter().map(str::to_owned).collect()
    }

    /// Returns the id of a topic, or `None` if there is no such topic or a broker is older than Kafka 2.8.
    pub fn topic_id(self, topic: &str) -> Option<String> {
        let nodes = &self.0.world.nodes;
        let has_ids = nodes.broker_nodes().all(|(_, node)| has_topic_ids(nodes.slot(node).era.release));
        if !has_ids || !Topic::is_legal_name(topic) {
            return None;
        }
        nodes.control_plane().topic_id(Topic::new(topic)).map(|id| id.text())
    }

    /// Returns the leader, the epochs and the ISR of a partition according to the controller, if it has them yet.
    #[track_caller]
    pub fn partition_state(self, partition: &str) -> Option<PartitionState> {
        let (state, version) = self.0.cluster().state(valid(self.0.partition(partition)))?;
        Some(PartitionState {
            leader: state.leader.0,
            leader_epoch: state.leader_epoch.0,
            partition_epoch: version.0,
            isr: state.isr.iter().map(|broker| broker.0).collect(),
        })
    }

    /// Returns whether the process of a node or of an application has started and has not ended. It may be paused.
    #[track_caller]
    pub fn is_alive(self, node: impl Display) -> bool {
        self.status(node) != Status::Down
    }

    /// Returns whether the process of a node is paused.
    #[track_caller]
    pub fn is_paused(self, node: impl Display) -> bool {
        self.status(node) == Status::Paused
    }

    #[track_caller]
    fn status(self, node: impl Display) -> Status {
        let name = node.to_string();
        match self.0.applications.and_then(|applications| applications.statuses.get(&name)) {
            Some(status) => *status,
            None => self.0.world.nodes.slot(valid(self.0.node(&name))).status,
        }
    }

    /// Returns the leader of a partition according to the controller. A broker that has failed stays the leader until
    /// the controller notices, and a new leader learns of its election a moment later.
    #[track_caller]
    pub fn leader(self, partition: &str) -> Option<Node> {
        self.0.cluster().leader(valid(self.0.partition(partition))).map(broker)
    }

    /// Returns the ISR of a partition according to the controller, in the order of the brokers' ids.
    #[track_caller]
    pub fn isr(self, partition: &str) -> Vec<Node> {
        let Some((state, _)) = self.0.cluster().state(valid(self.0.partition(partition))) else {
            return Vec::new();
        };
        let mut isr: Vec<Node> = state.isr.iter().copied().map(broker).collect();
        isr.sort();
        isr
    }

    /// Returns the brokers to which a partition is assigned, with the preferred leader first.
    #[track_caller]
    pub fn replicas(self, partition: &str) -> Vec<Node> {
        self.0.cluster().assigned(valid(self.0.partition(partition))).iter().copied().map(broker).collect()
    }

    /// Returns the high watermark of a partition on its leader, or `None` if no running broker leads it.
    #[track_caller]
    pub fn high_watermark(self, partition: &str) -> Option<i64> {
        let (_, leader) = self.0.cluster().leader_replica(valid(self.0.partition(partition)))?;
        Some(leader.high_watermark.0)
    }

    /// Returns a broker's replica of a partition, or `None` if the broker is down or has not loaded one.
    #[track_caller]
    pub fn replica(self, broker: impl Display, partition: &str) -> Option<Replica<'a>> {
        let node = valid(self.0.broker(&broker.to_string()));
        let partition = valid(self.0.partition(partition));
        let replica = self.0.cluster().replica(node, partition)?;
        Some(Replica { view: self.0, node, partition, replica })
    }

    /// Returns whether the producer has reported a record as acknowledged.
    #[track_caller]
    pub fn is_acked(self, record: impl AsRef<str>) -> bool {
        self.send_result(record) == Some(Ok(()))
    }

    /// Returns the result of `send()` for a record, or `None` if it has none yet. The error is the class of the
    /// exception, such as `TimeoutException`.
    #[track_caller]
    pub fn send_result(self, record: impl AsRef<str>) -> Option<Result<(), String>> {
        valid(self.0.send_result(record.as_ref()))
    }

    /// Returns the result of a producer's last transactional call, or `None` if it has not returned yet. The error is
    /// the class of the exception, such as `ProducerFencedException`.
    #[track_caller]
    pub fn call_result(self, producer: &str) -> Option<Result<(), String>> {
        valid(self.0.call_result(producer))
    }

    /// Returns the value of each record that `poll` has returned to a consumer, in order and with repetitions. A
    /// generated record appears as `#` and its offset, and a tombstone as `tombstone(KEY)`.
    #[track_caller]
    pub fn received(self, consumer: &str) -> &'a [String] {
        valid(self.0.received(consumer))
    }

    /// Returns the partitions that a member of a group believes that it owns, sorted by topic and number.
    #[track_caller]
    pub fn assignment(self, consumer: &str) -> Vec<String> {
        names_of(valid(self.0.assignment(consumer)))
    }

    /// Returns the offset that a group has committed for a partition, according to its coordinator.
    #[track_caller]
    pub fn committed_offset(self, group: &str, partition: &str) -> Option<i64> {
        valid(self.0.committed_offset(group, partition))
    }

    /// Returns whether all feeds and workloads have ended, no send is open, and a consumer group has committed past all
    /// records of its topics that are not aborted. Each application in the group must also have called `poll` again
    /// after its last records.
    ///
    /// The last stage of a pipeline has caught up even before its input has arrived, so wait for every stage.
    #[track_caller]
    pub fn has_caught_up(self, group: &str) -> bool {
        valid(self.0.has_caught_up(group))
    }
}

impl Replica<'_> {
    /// Returns the broker that this replica takes for the leader, which is its own broker if it leads.
    pub fn leader(self) -> Option<Node> {
        match self.replica.role {
            Role::Leader => self.view.cluster().broker_id(self.node).map(broker),
            Role::Follower(BrokerId::NONE) | Role::Idle => None,
            Role::Follower(leader) => Some(broker(leader)),
        }
    }

    /// Returns the leader epoch that this replica knows.
    pub fn leader_epoch(self) -> i32 {
        self.replica.leader_epoch.0
    }

    /// Returns the topic id that the log has stored, if it has one.
    pub fn topic_id(self) -> Option<String> {
        self.replica.log.topic_id().map(|id| id.text())
    }

    /// Returns the log directory that has this replica: one of the broker's `log.dirs`.
    pub fn log_dir(self) -> String {
        self.replica.log.log_directory().to_owned()
    }

    /// Returns the first offset of the log.
    pub fn log_start_offset(self) -> i64 {
        self.replica.log.start_offset().0
    }

    /// Returns the offset after the last record of the log.
    pub fn log_end_offset(self) -> i64 {
        self.replica.log.end_offset().0
    }

    /// Returns the high watermark that this replica knows. That of a follower lags behind the leader's.
    pub fn high_watermark(self) -> i64 {
        self.replica.high_watermark.0
    }

    /// Returns the value of each record in the log, whether it is committed or not. A generated record or a transaction
    /// marker appears as `#` and its offset, and a tombstone as `tombstone(KEY)`.
    ///
    /// This reads the whole log. To wait for a record, compare [`Replica::log_end_offset`] instead.
    pub fn log(self) -> Vec<String> {
        let mut labels = Vec::new();
        for batch in self.view.cluster().batches_on_disk(self.node, self.partition) {
            let is_marker = batch.header.attributes & CONTROL != 0;
            for record in batch.records().map_while(Result::ok) {
                if record.offset >= self.replica.log.start_offset() {
                    labels.push(value_of(&record, self.view.has_own_values() && !is_marker));
                }
            }
        }
        labels
    }
}

impl fmt::Debug for State<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let nodes = &self.0.world.nodes;
        let with_status = |status: Status| -> Vec<&str> {
            let is_listed = |name: &str| name != "zookeeper" || nodes.has_zookeeper();
            let slots = nodes.slots.iter().filter(|slot| slot.status == status && is_listed(&slot.name));
            slots.map(|slot| &*slot.name).collect()
        };
        f.debug_struct("State")
            .field("time", &self.time())
            .field("controller", &format_args!("{:?}", self.controller()))
            .field("down", &format_args!("{:?}", with_status(Status::Down)))
            .field("paused", &format_args!("{:?}", with_status(Status::Paused)))
            .field("partitions", &Partitions(*self))
            .finish_non_exhaustive()
    }
}

/// The partitions of a state as `Debug` prints them, without those of Kafka's internal topics.
struct Partitions<'a>(State<'a>);

impl fmt::Debug for Partitions<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let view = self.0.0;
        let mut partitions = view.world.nodes.control_plane().partitions();
        partitions.retain(|partition| !partition.topic.name().starts_with("__"));
        partitions.sort_by_key(|partition| (partition.topic.name(), partition.partition));
        let mut list = f.debug_list();
        for partition in partitions.iter().take(MOST_PRINTED) {
            let replicas: Vec<i32> = view.cluster().assigned(*partition).iter().map(|id| id.0).collect();
            match self.0.partition_state(&partition.to_string()) {
                Some(PartitionState { leader, leader_epoch, isr, .. }) => list.entry(&format_args!(
                    "{partition}: leader {leader}, leader epoch {leader_epoch}, ISR {isr:?}, replicas {replicas:?}"
                )),
                None => list.entry(&format_args!("{partition}: no state yet, replicas {replicas:?}")),
            };
        }
        if partitions.len() > MOST_PRINTED { list.finish_non_exhaustive() } else { list.finish() }
    }
}

impl fmt::Debug for Replica<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.view.cluster().replica_in_words(self.node, self.partition))
    }
}
