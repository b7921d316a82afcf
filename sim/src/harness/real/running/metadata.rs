//! The cluster metadata, in one form for KRaft and ZooKeeper.

use super::quorum_log::QuorumLog;
use super::zookeeper_log::ZooKeeperLog;
use kafka::ids::{BrokerId, Topic, TopicId, TopicPartition};
use serde_json::Value;
use simulator::language::syntax::problem::Problem;

const TOPICS: &str = "/brokers/topics/";

pub(crate) enum Metadata {
    Quorum(Box<QuorumLog>),
    ZooKeeper(ZooKeeperLog),
}

pub(crate) struct PartitionState {
    pub replicas: Vec<BrokerId>,
    pub leader: BrokerId,
    pub leader_epoch: i32,
    pub isr: Vec<BrokerId>,
    pub eligible: Vec<BrokerId>,
    /// The epoch of the controller that has written the znode, or else that of the quorum.
    pub controller_epoch: Option<i32>,
    /// The version of the znode, or the partition epoch.
    pub version: i32,
}

fn number(value: &Value) -> Option<i32> {
    value.as_i64()?.try_into().ok()
}

fn brokers(list: &Value) -> Vec<BrokerId> {
    list.as_array().into_iter().flatten().filter_map(number).map(BrokerId).collect()
}

impl Metadata {
    /// Reads what was written since the last call.
    pub(super) fn refresh(&mut self) -> Result<(), Problem> {
        match self {
            Metadata::Quorum(log) => log.refresh()?,
            Metadata::ZooKeeper(log) => log.refresh(),
        }
        Ok(())
    }

    pub fn znode(&self, path: &str) -> Option<&Value> {
        match self {
            Metadata::Quorum(_) => None,
            Metadata::ZooKeeper(log) => log.znodes.get(path).map(|znode| &znode.data),
        }
    }

    pub fn partitions(&self) -> Vec<TopicPartition> {
        let of_state = |path: &String| {
            let (topic, number) =
                path.strip_prefix(TOPICS)?.strip_suffix("/state")?.split_once("/partitions/")?;
            Some(TopicPartition::new(topic, number.parse().ok()?))
        };
        match self {
            Metadata::Quorum(log) => log.image.partitions().map(|(_, partition, _)| partition).collect(),
            Metadata::ZooKeeper(log) => log.znodes.keys().filter_map(of_state).collect(),
        }
    }

    pub fn partition_count(&self, topic: &str) -> i32 {
        self.partitions().iter().filter(|partition| partition.topic.name() == topic).count() as i32
    }

    /// Returns the partition of an internal topic whose leader coordinates a group or a transactional id.
    pub fn coordinator_partition(&self, topic: &str, id: &str) -> Option<TopicPartition> {
        let count = Some(self.partition_count(topic)).filter(|count| *count > 0)?;
        Some(TopicPartition::new(topic, kafka::coordinator::partition_for(id, count)))
    }

    pub fn state(&self, partition: TopicPartition) -> Option<PartitionState> {
        match self {
            Metadata::Quorum(log) => log.image.partition(partition).map(|state| PartitionState {
                replicas: state.replicas.clone(),
                leader: state.leader,
                leader_epoch: state.leader_epoch.0,
                isr: state.isr.clone(),
                eligible: state.elr.clone(),
                controller_epoch: log.leader().map(|(_, epoch)| epoch),
                version: state.partition_epoch.0,
            }),
            Metadata::ZooKeeper(log) => {
                let topic = format!("{TOPICS}{}", partition.topic);
                let state = log.znodes.get(&format!("{topic}/partitions/{}/state", partition.partition))?;
                Some(PartitionState {
                    replicas: brokers(&self.znode(&topic)?["partitions"][partition.partition.to_string()]),
                    leader: BrokerId(number(&state.data["leader"])?),
                    leader_epoch: number(&state.data["leader_epoch"])?,
                    isr: brokers(&state.data["isr"]),
                    eligible: Vec::new(),
                    controller_epoch: number(&state.data["controller_epoch"]),
                    version: state.version,
                })
            }
        }
    }

    /// Returns the replicas that a reassignment adds, if one is in progress. ZooKeeper has them from Kafka 2.4 on.
    pub fn adding(&self, partition: TopicPartition) -> Option<Vec<BrokerId>> {
        let [adding, removing] = match self {
            Metadata::Quorum(log) => {
                let state = log.image.partition(partition)?;
                [state.adding.clone(), state.removing.clone()]
            }
            Metadata::ZooKeeper(_) => {
                let topic = self.znode(&format!("{TOPICS}{}", partition.topic))?;
                ["adding_replicas", "removing_replicas"]
                    .map(|key| brokers(&topic[key][partition.partition.to_string()]))
            }
        };
        (!adding.is_empty() || !removing.is_empty()).then_some(adding)
    }

    /// Returns whether a broker has its znode, or is unfenced.
    pub fn is_registered(&self, broker: BrokerId) -> bool {
        match self {
            Metadata::Quorum(log) => {
                log.image.brokers.get(&broker).is_some_and(|registration| !registration.fenced)
            }
            Metadata::ZooKeeper(_) => self.znode(&format!("/brokers/ids/{broker}")).is_some(),
        }
    }

    /// Returns the controller, whose process may have ended, and its epoch.
    pub fn controller(&self) -> Option<(BrokerId, i32)> {
        match self {
            Metadata::Quorum(log) => log.leader(),
            Metadata::ZooKeeper(_) => {
                let broker = number(&self.znode("/controller")?["brokerid"])?;
                Some((BrokerId(broker), number(self.znode("/controller_epoch")?)?))
            }
        }
    }

    /// Returns whether a voter has all committed metadata.
    pub fn is_complete_at(&self, voter: BrokerId) -> bool {
        matches!(self, Metadata::Quorum(log) if log.is_complete_at(voter))
    }

    pub fn topic_id(&self, partition: TopicPartition) -> Option<TopicId> {
        let Metadata::Quorum(log) = self else { return None };
        log.image.topic_ids.get(&partition.topic).copied()
    }

    /// Returns a dynamic setting of a topic, or else of all brokers.
    pub fn setting(&self, topic: Topic, name: &str) -> Option<&str> {
        match self {
            Metadata::Quorum(log) => {
                let of_all = log.image.configs.iter().filter(|((_, resource), _)| resource.is_empty());
                let mut places = log.image.topic_settings(topic).into_iter().chain(of_all.map(|(_, it)| it));
                places.find_map(|settings| settings.get(name)).map(|value| &**value)
            }
            Metadata::ZooKeeper(_) => {
                let paths = [&format!("/config/topics/{topic}"), "/config/brokers/<default>"];
                paths.iter().find_map(|path| self.znode(path)?["config"][name].as_str())
            }
        }
    }

    pub fn has_group_setting(&self, group: &str, name: &str, value: &str) -> bool {
        let Metadata::Quorum(log) = self else { return false };
        let mut own = log.image.configs.iter().filter(|((_, resource), _)| **resource == *group);
        own.any(|(_, settings)| settings.get(name).is_some_and(|stored| stored.eq_ignore_ascii_case(value)))
    }
}
