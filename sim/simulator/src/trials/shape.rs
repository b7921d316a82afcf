//! The summary of a plan's cluster, and the names and settings that all parts of a plan share.

use super::draw::Random;
use crate::language::grammar::cluster::{Cluster, TopicSpec};
use crate::language::grammar::words::{Many, Partition, Role, Setting, Table};
use kafka::config::{ConfigKind, default_of};
use kafka::era::Era;
use kafka::ids::TopicPartition;
use kafka::time::Micros;

/// A summary of a cluster (brokers, partitions, clients, timeouts), from which the workload and the faults are
/// generated.
#[derive(Clone, Default, Debug)]
pub struct Shape {
    /// The number of brokers. They are named `broker-0`, `broker-1` and so on.
    pub brokers: u32,
    /// Every partition with its replicas, preferred leader first.
    pub partitions: Vec<(TopicPartition, Vec<i32>)>,
    /// The smallest `min.insync.replicas` of a topic.
    pub min_isr: u32,
    /// The producers, each with its name and whether it uses `acks=all`.
    pub producers: Vec<(String, bool)>,
    /// Whether the generated scenario has a second consumer, which repeatedly seeks to the end of a partition.
    pub second_consumer: bool,
    /// The members of the consumer group, each with its subscribed topics. Empty in most generated scenarios.
    pub members: Vec<(String, Many<String>)>,
    /// The members with `group.protocol=consumer`.
    pub with_consumer_protocol: Vec<String>,
    /// The names of the cluster's transactional producers. Most generated scenarios have none.
    pub transactional: Vec<String>,
    /// Whether some records have keys, so that the producer chooses their partition.
    pub has_keys: bool,
    /// The broker session timeout: `zookeeper.session.timeout.ms`, or `broker.session.timeout.ms` with KRaft.
    pub session: Micros,
    /// The brokers' `replica.lag.time.max.ms`.
    pub lag: Micros,
    /// The longer of two broker timeouts: `replica.socket.timeout.ms` and `controller.socket.timeout.ms`.
    pub socket: Micros,
    /// The brokers' `request.timeout.ms`, if it is set explicitly.
    pub request: Option<Micros>,
}

impl Shape {
    /// Returns whether a member has `group.protocol=consumer`.
    pub fn uses_consumer_protocol(&self, member: &str) -> bool {
        self.with_consumer_protocol.iter().any(|name| name == member)
    }

    pub(super) fn broker_roles(&self) -> Vec<Role> {
        self.broker_ids().into_iter().map(broker_role).collect()
    }

    /// Returns the brokers and the control plane.
    pub(super) fn servers(&self) -> Vec<Role> {
        [self.broker_roles(), vec![control_plane()]].concat()
    }

    pub(super) fn broker_ids(&self) -> Vec<i32> {
        (0..self.brokers as i32).collect()
    }

    /// Returns the ids of all brokers but these.
    pub(super) fn brokers_besides(&self, ids: &[i32]) -> Vec<i32> {
        (0..self.brokers as i32).filter(|id| !ids.contains(id)).collect()
    }

    /// Chooses how long a process is down or paused: shorter or longer than the broker session timeout.
    pub(super) fn outage(&self, random: &Random) -> Micros {
        let session = self.session.millis();
        let longer = (session, session + 6_000);
        let (least, most) = random.of(&[(20, session / 2), (session / 2, session + 500), longer, longer]);
        millis(random.between(least, most))
    }

    /// Returns the partitions that applications use.
    pub(super) fn all_partitions(&self) -> Many<Partition> {
        Many(self.partitions.iter().map(|(of, _)| Partition(*of)).collect())
    }

    /// Returns the topics that applications use.
    pub(super) fn topics(&self) -> Many<String> {
        let mut topics: Vec<String> = self.partitions.iter().map(|(of, _)| of.topic.to_string()).collect();
        topics.dedup();
        Many(topics)
    }

    /// Returns the names of the producers and consumers whose connections may fail.
    pub(super) fn clients(&self) -> Vec<String> {
        let mut names: Vec<String> = self.producers.iter().map(|(name, _)| name.clone()).collect();
        names.push(READER.to_owned());
        names.extend(self.second_consumer.then(|| CONSUMER.to_owned()));
        names.extend(self.members.iter().map(|(name, _)| name.clone()));
        names
    }
}

/// The consumer of every generated cluster that reads all partitions from the start.
pub(super) const READER: &str = "consumer-1";

/// The topic setting for a segment size below Kafka's minimum.
pub(super) const SEGMENT_BYTES: &str = "internal.segment.bytes";

/// The `log.dirs` of a broker that has two log directories.
pub(super) const LOG_DIRS: [&str; 2] = ["/data/a", "/data/b"];

/// The name of the optional second consumer of a generated scenario, which repeatedly seeks to the end of a partition.
pub const CONSUMER: &str = "consumer-2";

/// The `metadata.max.age.ms` of consumers. The default of five minutes is too long: the run would end before a consumer
/// of a stale leader finds the new leader.
pub const METADATA_AGE: Micros = Micros::from_millis(10_000);

/// The default of the brokers' `request.timeout.ms`, and the longest value that a generated scenario uses. The
/// controller waits this long for a response if its request is lost but the connection stays open.
pub(super) const REQUEST_TIMEOUT: Micros = Micros::from_millis(30_000);

/// Returns the node name of the broker with this id, such as `broker-0`.
pub fn broker(id: u32) -> String {
    format!("broker-{id}")
}

pub(super) fn broker_role(id: i32) -> Role {
    Role::Node(broker(id as u32))
}

/// Returns an internal topic whose partitions have `factor` replicas on random brokers, or one on each broker.
pub(super) fn internal_topic(random: &Random, shape: &Shape, partitions: usize, factor: usize) -> TopicSpec {
    let replicas = |_| random.shuffled(&shape.broker_ids()).into_iter().take(factor).collect();
    TopicSpec { assignment: Some((0..partitions).map(replicas).collect()), ..TopicSpec::default() }
}

/// Gives an internal topic three replicas if there are enough brokers, so that its coordinators can move, and survive
/// a power failure.
pub(super) fn replicate_fully(spec: &mut TopicSpec, brokers: u32) {
    let wanted = brokers.min(3) as usize;
    for replicas in spec.assignment.iter_mut().flatten() {
        let others: Vec<i32> = (0..brokers as i32).filter(|id| !replicas.contains(id)).collect();
        replicas.extend(&others[..wanted.saturating_sub(replicas.len())]);
    }
    spec.settings.replace("unclean.leader.election.enable", false);
    if wanted == 3 {
        spec.settings.replace("min.insync.replicas", 2);
    }
}

pub(super) fn millis(number: u64) -> Micros {
    Micros(number * 1000)
}

pub(super) fn set(table: &mut Table<Setting>, name: &str, value: impl ToString) {
    table.add(name.to_owned(), Setting(value.to_string())).expect("each setting is generated only once");
}

/// Gives a node a setting, if the release has it.
pub(super) fn set_if_known(
    settings: &mut Table<Setting>,
    kind: ConfigKind,
    era: &Era,
    name: &str,
    value: impl ToString,
) {
    if default_of(kind, era, name).is_some() {
        settings.replace(name, value);
    }
}

/// Returns whether a topic is one of Kafka's own, such as `__consumer_offsets`.
pub(super) fn is_internal(topic: &str) -> bool {
    topic.starts_with("__")
}

/// Returns whether a topic of `cluster` is compacted when the run starts.
pub(super) fn is_compacted(cluster: &Cluster, spec: &TopicSpec) -> bool {
    let policy = spec.settings.get("cleanup.policy").or(cluster.settings.get("log.cleanup.policy"));
    policy.is_some_and(|Setting(policy)| policy.contains("compact"))
}

/// Sets the setting `name` to `value`, unless it is already set.
pub(super) fn set_default(settings: &mut Table<Setting>, name: &str, value: impl ToString) {
    if settings.get(name).is_none() {
        set(settings, name, value);
    }
}

pub(super) fn node(name: &str) -> Role {
    Role::Node(name.to_owned())
}

/// Returns ZooKeeper, or all KRaft controllers, as one end of a network link.
pub(super) fn control_plane() -> Role {
    node("zookeeper")
}
