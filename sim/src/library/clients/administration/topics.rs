//! The admin calls that create, describe, enlarge and delete topics.

use super::{Admin, ids, names};
use crate::library::clients::{Error, ErrorKind};
use kafka::common::is_internal;
use kafka::messages::describe_topic_partitions::DescribedPartition;
use kafka::messages::metadata::{MetadataResponse, PartitionMetadata};
use kafka::messages::{ApiKey, Response};
use simulator::language::check::given;
use simulator::language::grammar::cluster::TopicSpec;
use simulator::language::grammar::step::admin_calls::AdminOperation;
use simulator::language::grammar::step::{AddPartitions, CreateTopic, DeleteTopic, Step};
use simulator::language::grammar::words::{Setting, Table};
use std::collections::BTreeMap;
use std::fmt::Display;

/// A topic to create.
#[derive(Clone, PartialEq, Debug)]
#[must_use]
pub struct NewTopic {
    name: String,
    spec: TopicSpec,
}

impl NewTopic {
    /// Returns a topic whose replicas the controller places. -1 stands for the brokers' default.
    pub fn new(name: &str, partitions: i32, replication_factor: i16) -> NewTopic {
        let spec = TopicSpec {
            partitions: (partitions != -1).then_some(partitions),
            replication_factor: (replication_factor != -1).then_some(replication_factor),
            ..TopicSpec::default()
        };
        NewTopic { name: name.to_owned(), spec }
    }

    /// Returns a topic with these brokers for each partition. The first of them is the preferred leader.
    pub fn with_assignment(name: &str, replicas: &[&[i32]]) -> NewTopic {
        let assignment = Some(replicas.iter().map(|brokers| brokers.to_vec()).collect());
        NewTopic { name: name.to_owned(), spec: TopicSpec { assignment, ..TopicSpec::default() } }
    }

    /// Changes a setting of the topic.
    pub fn set(mut self, setting: &str, value: impl Display) -> NewTopic {
        self.spec.settings.put(setting, Setting(given::of(setting, &value.to_string()).1));
        self
    }
}

/// A topic, as one broker knows it.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct TopicDescription {
    /// The topic id, from Kafka 2.8 on.
    pub topic_id: Option<String>,
    /// The partitions, in the order of their numbers.
    pub partitions: Vec<TopicPartitionInfo>,
}

/// A partition in a [`TopicDescription`].
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct TopicPartitionInfo {
    /// The number of the partition.
    pub partition: i32,
    /// The leader, unless the partition is offline.
    pub leader: Option<i32>,
    /// The replicas, of which the first is the preferred leader.
    pub replicas: Vec<i32>,
    /// The in-sync replicas.
    pub isr: Vec<i32>,
    /// The eligible leader replicas, which only KRaft brokers of 3.8 and later report.
    pub elr: Option<Vec<i32>>,
}

impl TopicPartitionInfo {
    fn of_page(state: &DescribedPartition) -> TopicPartitionInfo {
        TopicPartitionInfo {
            partition: state.partition,
            leader: state.leader.map(|leader| leader.0),
            replicas: ids(&state.replicas),
            isr: ids(&state.isr),
            elr: Some(ids(&state.elr)),
        }
    }

    fn of_metadata(state: &PartitionMetadata) -> TopicPartitionInfo {
        TopicPartitionInfo {
            partition: state.partition,
            leader: state.leader.map(|leader| leader.0),
            replicas: ids(&state.replicas),
            isr: ids(&state.isr),
            elr: None,
        }
    }
}

/// Java's client refuses an empty name itself, and leaves each other one to the brokers.
fn check_names<'a>(mut all: impl Iterator<Item = &'a str>) -> Result<(), Error> {
    match all.any(str::is_empty) {
        true => {
            Err(Error::new(ErrorKind::InvalidTopic, "InvalidTopicException: the name of a topic is empty"))
        }
        false => Ok(()),
    }
}

fn topic_names(all: impl IntoIterator<Item: AsRef<str>>) -> Result<Vec<String>, Error> {
    let all = names(all);
    check_names(all.iter().map(String::as_str))?;
    Ok(all)
}

impl Admin {
    /// Creates topics. With KRaft, the brokers learn of them a moment later.
    pub async fn create_topics(&self, topics: impl IntoIterator<Item = NewTopic>) -> Result<(), Error> {
        let mut specs = Table::default();
        for topic in topics {
            if specs.get(&topic.name).is_none() {
                specs.put(&topic.name, topic.spec);
            }
        }
        let checked = check_names(specs.names());
        self.change(checked.map(|()| AdminOperation::CreateTopics(specs))).await
    }

    /// Starts the deletion of topics.
    pub async fn delete_topics(&self, topics: impl IntoIterator<Item: AsRef<str>>) -> Result<(), Error> {
        self.change(topic_names(topics).map(AdminOperation::DeleteTopics)).await
    }

    /// Returns the sorted names of all topics but the internal ones.
    pub async fn list_topics(&self) -> Result<Vec<String>, Error> {
        let metadata: MetadataResponse = self.ask(Ok(AdminOperation::ListTopics)).await?;
        let listed = metadata.topics.iter().filter(|listed| !is_internal(listed.topic.name()));
        let mut all = names(listed.map(|listed| listed.topic.name()));
        all.sort();
        Ok(all)
    }

    /// Returns the partitions of each topic, with their leaders and replicas.
    pub async fn describe_topics(
        &self,
        topics: impl IntoIterator<Item: AsRef<str>>,
    ) -> Result<BTreeMap<String, TopicDescription>, Error> {
        let mut described = BTreeMap::new();
        let mut add = |name: &str, topic_id: Option<String>, partitions: Vec<TopicPartitionInfo>| {
            let empty = TopicDescription { topic_id, partitions: Vec::new() };
            let topic = described.entry(name.to_owned()).or_insert(empty);
            topic.partitions.extend(partitions);
            topic.partitions.sort_by_key(|info| info.partition);
        };
        for answer in self.call(topic_names(topics).map(AdminOperation::DescribeTopics)).await? {
            match answer.response {
                Response::DescribeTopicPartitions(page) => {
                    for topic in page.topics {
                        let (id, states) = topic.result.expect("an error fails the call");
                        add(
                            &topic.name,
                            Some(id.text()),
                            states.iter().map(TopicPartitionInfo::of_page).collect(),
                        );
                    }
                }
                Response::Metadata(metadata) => {
                    for topic in metadata.topics {
                        let states = topic.partitions.expect("an error fails the call");
                        let partitions = states.iter().map(TopicPartitionInfo::of_metadata).collect();
                        add(topic.topic.name(), topic.topic_id.map(|id| id.text()), partitions);
                    }
                }
                other => unreachable!("{other:?} describes no topic"),
            }
        }
        Ok(described)
    }

    /// Raises the number of a topic's partitions to `total`. `replicas` has the brokers of each new partition, or is
    /// empty if the controller places them. Before Kafka 1.0, this runs `kafka-topics.sh`.
    pub async fn create_partitions(&self, topic: &str, total: i32, replicas: &[&[i32]]) -> Result<(), Error> {
        let (topic, replicas) =
            (topic.to_owned(), Vec::from_iter(replicas.iter().map(|brokers| brokers.to_vec())));
        if ApiKey::CreatePartitions.newest_version(self.era().release).is_some() {
            return self.change(Ok(AdminOperation::CreatePartitions(topic, total, replicas))).await;
        }
        let assignment = (!replicas.is_empty()).then_some(replicas);
        let add = AddPartitions { topic, partitions: total, assignment, refused: None };
        self.run_tool(Ok(Step::AddPartitions(add))).await.map(drop)
    }

    /// Creates one topic, with ZooKeeper by `kafka-topics.sh`. Its partitions may get their leaders a moment later.
    pub async fn create_topic(&self, topic: NewTopic) -> Result<(), Error> {
        if !self.has_zookeeper() {
            return self.create_topics([topic]).await;
        }
        let create = CreateTopic { topic: topic.name, spec: topic.spec, refused: None };
        self.run_tool(Ok(Step::CreateTopic(create))).await.map(drop)
    }

    /// Starts the deletion of one topic, with ZooKeeper by `kafka-topics.sh`.
    pub async fn delete_topic(&self, topic: &str) -> Result<(), Error> {
        if !self.has_zookeeper() {
            return self.delete_topics([topic]).await;
        }
        let delete = DeleteTopic { topic: topic.to_owned(), refused: None };
        self.run_tool(Ok(Step::DeleteTopic(delete))).await.map(drop)
    }
}
