//! The paths and contents of Kafka's znodes.
//!
//! The simulator stores the contents as typed values ([`ZnodeData`]). Their `Display` implementation prints the JSON
//! that Kafka writes (`kafka.zk.ZkData`). That JSON appears in the simulator's output and is compared with real
//! clusters. The fields of the broker and topic znodes differ between releases, so `Display` prints only a short form
//! of them. [`ZnodeData::text_in`] returns their full JSON for a given release.
//!
//! Kafka writes the JSON keys in hash map order, which differs between builds of one release. The simulator writes them
//! in the order of the schemas in Kafka's source.
//!
//! Left out: the `topic_id` field, which Kafka 2.8 added in version 3 of the topic znode.

use crate::endpoint::Endpoints;
use crate::era::Release;
use crate::ids::{BrokerId, ControllerEpoch, LeaderEpoch, Topic, TopicPartition};
use crate::messages::zookeeper::Path;
use crate::time::Timestamp;
use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;

/// The contents of a znode.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub enum ZnodeData {
    /// The znode has no data. This applies to znodes that exist only as parents of other znodes, and to
    /// `/admin/delete_topics/<topic>`.
    #[default]
    Empty,
    /// The ephemeral znode `/brokers/ids/<id>`, which registers a live broker.
    Broker {
        /// The broker's listeners.
        endpoints: Endpoints,
        /// The broker's rack (`broker.rack`).
        rack: Option<Arc<str>>,
        /// When the broker registered.
        timestamp: Timestamp,
    },
    /// The ephemeral znode `/controller`, which names the active controller.
    Controller {
        /// The broker that is the controller.
        broker: BrokerId,
        /// When the broker became the controller.
        timestamp: Timestamp,
    },
    /// The znode `/controller_epoch`, which stores the current controller epoch.
    ControllerEpoch(ControllerEpoch),
    /// `/brokers/topics/<topic>`: the replica assignment of each partition. The lists of adding and removing replicas
    /// (KIP-455) are empty unless a reassignment is in progress.
    Topic(Arc<BTreeMap<i32, ReplicaAssignment>>),
    /// The znode `/brokers/topics/<topic>/partitions/<n>/state`, which stores a partition's leader and ISR.
    PartitionState(PartitionState),
    /// `/config/topics/<topic>` and the other config znodes: the overrides of the broker's defaults.
    Config(Arc<BTreeMap<String, String>>),
    /// `/config/changes/config_change_<n>`: the entity whose configuration changed, such as `topics/orders`.
    ConfigChange(Arc<str>),
    /// The znode `/isr_change_notification/isr_change_<n>`, which lists partitions whose ISR has changed.
    IsrChange(Arc<[TopicPartition]>),
    /// `/log_dir_event_notification/log_dir_event_<n>`: a broker whose log directory failed (KIP-112).
    LogDirEvent(BrokerId),
    /// The znode `/admin/preferred_replica_election`, which lists the partitions for a preferred leader election.
    PreferredReplicaElection(Arc<[TopicPartition]>),
    /// The znode `/admin/reassign_partitions`, which has the target replicas of the partitions to reassign.
    ReassignPartitions(Arc<BTreeMap<TopicPartition, Vec<BrokerId>>>),
    /// `/latest_producer_id_block`: the block of producer ids that was last allocated to a broker.
    ProducerIdBlock {
        /// The broker to which this block of producer ids was allocated.
        broker: BrokerId,
        /// The first producer id in the block.
        start: i64,
        /// The last producer id in the block.
        end: i64,
    },
}

/// The replica assignment of a partition.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct ReplicaAssignment {
    /// All replicas, preferred leader first; with a reassignment in progress, target replicas first.
    pub replicas: Vec<BrokerId>,
    /// The replicas that a reassignment is adding.
    pub adding: Vec<BrokerId>,
    /// The replicas that a reassignment is removing.
    pub removing: Vec<BrokerId>,
}

/// A partition's leader and ISR, as stored in ZooKeeper.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct PartitionState {
    /// The leader, or [`BrokerId::NONE`].
    pub leader: BrokerId,
    /// The leader epoch.
    pub leader_epoch: LeaderEpoch,
    /// The in-sync replicas, in the order in which Kafka lists them.
    pub isr: Vec<BrokerId>,
    /// The epoch of the last controller that changed this state.
    pub controller_epoch: ControllerEpoch,
}

/// The ZooKeeper path `/controller`.
pub const CONTROLLER: &str = "/controller";
/// The ZooKeeper path `/controller_epoch`.
pub const CONTROLLER_EPOCH: &str = "/controller_epoch";
/// The ZooKeeper path `/brokers/ids`.
pub const BROKER_IDS: &str = "/brokers/ids";
/// The ZooKeeper path `/brokers/topics`.
pub const TOPICS: &str = "/brokers/topics";
/// The ZooKeeper path `/config/topics`.
pub const TOPIC_CONFIGS: &str = "/config/topics";
/// The ZooKeeper path `/config/changes`.
pub const CONFIG_CHANGES: &str = "/config/changes";
/// The ZooKeeper path `/isr_change_notification`.
pub const ISR_CHANGES: &str = "/isr_change_notification";
/// The ZooKeeper path `/log_dir_event_notification`.
pub const LOG_DIR_EVENTS: &str = "/log_dir_event_notification";
/// The ZooKeeper path `/admin/delete_topics`.
pub const DELETE_TOPICS: &str = "/admin/delete_topics";
/// The ZooKeeper path `/admin/preferred_replica_election`.
pub const PREFERRED_REPLICA_ELECTION: &str = "/admin/preferred_replica_election";
/// The ZooKeeper path `/admin/reassign_partitions`.
pub const REASSIGN_PARTITIONS: &str = "/admin/reassign_partitions";

/// The ZooKeeper path `/latest_producer_id_block`.
pub const PRODUCER_IDS: &str = "/latest_producer_id_block";

/// The persistent paths that exist in a fresh cluster (`KafkaZkClient.makeSurePersistentPathExists`), parents first.
pub const PERSISTENT_PATHS: &[&str] = &[
    "/admin",
    DELETE_TOPICS,
    "/brokers",
    BROKER_IDS,
    TOPICS,
    "/config",
    CONFIG_CHANGES,
    TOPIC_CONFIGS,
    "/config/brokers",
    "/config/clients",
    "/config/users",
    ISR_CHANGES,
    LOG_DIR_EVENTS,
];

/// Returns the ZooKeeper path `/brokers/ids/<id>`.
pub fn broker_path(broker: BrokerId) -> Path {
    format!("{BROKER_IDS}/{broker}").into()
}

/// Returns the ZooKeeper path `/brokers/topics/<topic>`.
pub fn topic_path(topic: Topic) -> Path {
    format!("{TOPICS}/{topic}").into()
}

/// Returns the ZooKeeper path `/brokers/topics/<topic>/partitions`.
pub fn partitions_path(topic: Topic) -> Path {
    format!("{TOPICS}/{topic}/partitions").into()
}

/// Returns the ZooKeeper path `/brokers/topics/<topic>/partitions/<n>`.
pub fn partition_path(partition: TopicPartition) -> Path {
    format!("{TOPICS}/{}/partitions/{}", partition.topic, partition.partition).into()
}

/// Returns the ZooKeeper path `/brokers/topics/<topic>/partitions/<n>/state`.
pub fn state_path(partition: TopicPartition) -> Path {
    format!("{TOPICS}/{}/partitions/{}/state", partition.topic, partition.partition).into()
}

/// Returns the ZooKeeper path `/config/topics/<topic>`.
pub fn topic_config_path(topic: Topic) -> Path {
    format!("{TOPIC_CONFIGS}/{topic}").into()
}

/// Returns the config entity of one broker, such as `brokers/1`. `None` stands for the cluster-wide default.
pub(crate) fn broker_entity(broker: Option<BrokerId>) -> String {
    broker.map_or("brokers/<default>".to_owned(), |broker| format!("brokers/{broker}"))
}

/// Returns the ZooKeeper path of the dynamic settings of one broker, or of the cluster-wide default for `None`.
pub fn broker_config_path(broker: Option<BrokerId>) -> Path {
    format!("/config/{}", broker_entity(broker)).into()
}

/// Returns the last element of a znode path.
pub fn name(path: &str) -> &str {
    path.rsplit('/').next().unwrap_or(path)
}

fn list(ids: &[BrokerId]) -> String {
    let ids: Vec<String> = ids.iter().map(|id| id.to_string()).collect();
    format!("[{}]", ids.join(","))
}

fn named(partitions: &[TopicPartition]) -> String {
    let partitions: Vec<String> = partitions
        .iter()
        .map(|partition| {
            format!("{{\"topic\":\"{}\",\"partition\":{}}}", partition.topic, partition.partition)
        })
        .collect();
    format!("[{}]", partitions.join(","))
}

/// The version of the JSON format of `/brokers/ids/<id>` in each release. 2.7 added `features` (KIP-584).
const BROKER_VERSION: &[(Release, i32)] = &[(Release::FIRST, 4), (Release::new(2, 7, 0), 5)];
/// The version of the JSON format of `/brokers/topics/<topic>` in each release. 2.4 added the lists of adding and
/// removing replicas (KIP-455), and 2.8 added topic ids (KIP-516).
const TOPIC_VERSION: &[(Release, i32)] =
    &[(Release::FIRST, 1), (Release::new(2, 4, 0), 2), (Release::new(2, 8, 0), 3)];

impl ZnodeData {
    /// Returns the JSON that a broker of this release writes to the znode.
    pub fn text_in(&self, release: Release) -> String {
        let version = |table| *release.look_up(table).expect("the table covers every release");
        match self {
            ZnodeData::Broker { endpoints, rack, timestamp } => {
                let rack = rack.as_ref().map_or(String::new(), |rack| format!(",\"rack\":\"{rack}\""));
                let version = version(BROKER_VERSION);
                let (node, urls) = (endpoints.node, urls(*endpoints));
                let protocols = endpoints.entries().map(|(name, ..)| format!("\"{name}\":\"PLAINTEXT\""));
                let protocols = Vec::from_iter(protocols).join(",");
                let features = if version >= 5 { ",\"features\":{}" } else { "" };
                format!(
                    "{{\"version\":{version},\"host\":\"node-{node}\",\"port\":9092,\"jmx_port\":-1,\
                     \"timestamp\":\"{}\",\"endpoints\":[{urls}],\
                     \"listener_security_protocol_map\":{{{protocols}}}{rack}{features}}}",
                    timestamp.0
                )
            }
            ZnodeData::Topic(partitions) => {
                let version = version(TOPIC_VERSION);
                let held = |of: fn(&ReplicaAssignment) -> &Vec<BrokerId>, all: bool| {
                    let lists = partitions.iter().filter(|(_, held)| all || !of(held).is_empty());
                    let lists: Vec<String> =
                        lists.map(|(number, held)| format!("\"{number}\":{}", list(of(held)))).collect();
                    format!("{{{}}}", lists.join(","))
                };
                let replicas = held(|held| &held.replicas, true);
                if version == 1 {
                    return format!("{{\"version\":1,\"partitions\":{replicas}}}");
                }
                let (adding, removing) =
                    (held(|held| &held.adding, false), held(|held| &held.removing, false));
                format!(
                    "{{\"version\":{version},\"partitions\":{replicas},\"adding_replicas\":{adding},\
                     \"removing_replicas\":{removing}}}"
                )
            }
            other => other.to_string(),
        }
    }
}

/// Returns the items of the JSON list `endpoints`.
fn urls(endpoints: Endpoints) -> String {
    let urls = endpoints.entries().map(|(name, host, port)| format!("\"{name}://{host}:{port}\""));
    Vec::from_iter(urls).join(",")
}

impl fmt::Display for ZnodeData {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            ZnodeData::Empty => Ok(()),
            ZnodeData::Broker { endpoints, rack, timestamp } => {
                write!(f, "{{\"endpoints\":[{}],\"timestamp\":\"{}\"", urls(*endpoints), timestamp.0)?;
                if let Some(rack) = rack {
                    write!(f, ",\"rack\":\"{rack}\"")?;
                }
                f.write_str("}")
            }
            ZnodeData::Controller { broker, timestamp } => {
                write!(f, "{{\"version\":1,\"brokerid\":{broker},\"timestamp\":\"{}\"}}", timestamp.0)
            }
            ZnodeData::ControllerEpoch(epoch) => write!(f, "{epoch}"),
            ZnodeData::Topic(partitions) => {
                let lists: Vec<String> = partitions
                    .iter()
                    .map(|(number, held)| format!("\"{number}\":{}", list(&held.replicas)))
                    .collect();
                write!(f, "{{\"version\":1,\"partitions\":{{{}}}}}", lists.join(","))
            }
            ZnodeData::PartitionState(state) => write!(
                f,
                "{{\"controller_epoch\":{},\"leader\":{},\"version\":1,\"leader_epoch\":{},\"isr\":{}}}",
                state.controller_epoch,
                state.leader,
                state.leader_epoch,
                list(&state.isr)
            ),
            ZnodeData::Config(settings) => {
                let settings: Vec<String> =
                    settings.iter().map(|(name, value)| format!("{name:?}:{value:?}")).collect();
                write!(f, "{{\"version\":1,\"config\":{{{}}}}}", settings.join(","))
            }
            ZnodeData::ConfigChange(path) => write!(f, "{{\"version\":2,\"entity_path\":\"{path}\"}}"),
            ZnodeData::IsrChange(partitions) => {
                write!(f, "{{\"version\":1,\"partitions\":{}}}", named(partitions))
            }
            ZnodeData::LogDirEvent(broker) => write!(f, "{{\"version\":1,\"broker\":{broker},\"event\":1}}"),
            ZnodeData::PreferredReplicaElection(partitions) => {
                write!(f, "{{\"version\":1,\"partitions\":{}}}", named(partitions))
            }
            ZnodeData::ProducerIdBlock { broker, start, end } => write!(
                f,
                "{{\"version\":1,\"broker\":{broker},\"block_start\":\"{start}\",\"block_end\":\"{end}\"}}"
            ),
            ZnodeData::ReassignPartitions(targets) => {
                let targets: Vec<String> = targets
                    .iter()
                    .map(|(partition, replicas)| {
                        format!(
                            "{{\"topic\":\"{}\",\"partition\":{},\"replicas\":{}}}",
                            partition.topic,
                            partition.partition,
                            list(replicas)
                        )
                    })
                    .collect();
                write!(f, "{{\"version\":1,\"partitions\":[{}]}}", targets.join(","))
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn brokers_and_topics_are_written_as_the_release_does() {
        let broker = ZnodeData::Broker {
            endpoints: crate::ids::NodeId(1).into(),
            rack: Some("r".into()),
            timestamp: Timestamp(7),
        };
        let text = broker.text_in(Release::new(2, 6, 0));
        assert_eq!(
            text,
            "{\"version\":4,\"host\":\"node-1\",\"port\":9092,\"jmx_port\":-1,\"timestamp\":\"7\",\
             \"endpoints\":[\"PLAINTEXT://node-1:9092\"],\
             \"listener_security_protocol_map\":{\"PLAINTEXT\":\"PLAINTEXT\"},\"rack\":\"r\"}"
        );
        assert!(broker.text_in(Release::new(2, 7, 0)).ends_with(",\"rack\":\"r\",\"features\":{}}"));
        let moving = ReplicaAssignment {
            replicas: vec![BrokerId(1), BrokerId(2)],
            adding: vec![BrokerId(1)],
            removing: vec![BrokerId(2)],
        };
        let stable = ReplicaAssignment { replicas: vec![BrokerId(3)], ..ReplicaAssignment::default() };
        let topic = ZnodeData::Topic(Arc::new(BTreeMap::from([(0, moving), (1, stable)])));
        let partitions = "\"partitions\":{\"0\":[1,2],\"1\":[3]}";
        let rest = "\"adding_replicas\":{\"0\":[1]},\"removing_replicas\":{\"0\":[2]}";
        for (release, expected) in [
            (Release::new(2, 3, 1), format!("{{\"version\":1,{partitions}}}")),
            (Release::new(2, 4, 0), format!("{{\"version\":2,{partitions},{rest}}}")),
            (Release::new(2, 8, 0), format!("{{\"version\":3,{partitions},{rest}}}")),
        ] {
            assert_eq!(topic.text_in(release), expected, "{release}");
        }
    }
}
