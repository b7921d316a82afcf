//! DescribeTopicPartitions (API key 75, KIP-966): an admin client requests the state of partitions, one page at a time.
//! Only KRaft brokers have this API.
//!
//! Topics are named by text, because illegal names also have a place in the order of the pages.

use crate::era::Release;
use crate::error::ErrorCode;
use crate::ids::{BrokerId, LeaderEpoch, TopicId};
use std::collections::BTreeSet;

/// Pairs of a Kafka release and the newest DescribeTopicPartitions version that it supports. That version also applies
/// to later releases, until the next listed release.
pub const VERSIONS: &[(Release, i16)] = &[(Release::new(3, 8, 0), 0)];

/// The topic name and the partition number at which a page starts.
pub type Cursor = (String, i32);

/// A DescribeTopicPartitions request.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct DescribeTopicPartitionsRequest {
    /// The names of the requested topics. An empty set means all topics.
    pub topics: BTreeSet<String>,
    /// The maximum number of partitions in the response. `max.request.partition.size.limit` also applies.
    pub partition_limit: i32,
    /// The first partition to describe. `None` requests the first page.
    pub cursor: Option<Cursor>,
}

/// A DescribeTopicPartitions response.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct DescribeTopicPartitionsResponse {
    /// The topics of this page, in order of name.
    pub topics: Vec<DescribedTopic>,
    /// The start of the next page, if there is one.
    pub next_cursor: Option<Cursor>,
    /// The error of the whole request. The response then has no topics.
    pub error: Option<ErrorCode>,
}

/// A topic in a DescribeTopicPartitions response.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct DescribedTopic {
    /// The topic's name.
    pub name: String,
    /// The topic's id and its partitions on this page, or the error.
    pub result: Result<(TopicId, Vec<DescribedPartition>), ErrorCode>,
    /// The operations that the client may not perform on the topic, as one bit for the code of each.
    pub(crate) denied_operations: i32,
}

/// A partition in a DescribeTopicPartitions response.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct DescribedPartition {
    /// The partition number.
    pub partition: i32,
    /// The partition's leader, if it has one that is not fenced.
    pub leader: Option<BrokerId>,
    /// The leader epoch.
    pub leader_epoch: LeaderEpoch,
    /// The brokers that are assigned a replica of the partition.
    pub replicas: Vec<BrokerId>,
    /// The in-sync replicas.
    pub isr: Vec<BrokerId>,
    /// The eligible leader replicas.
    pub elr: Vec<BrokerId>,
    /// The last known eligible leader replicas.
    pub last_known_elr: Vec<BrokerId>,
    /// The replicas whose broker or log directory is offline.
    pub offline_replicas: Vec<BrokerId>,
}

impl super::Message for DescribeTopicPartitionsRequest {
    fn wire_size(&self) -> u64 {
        32 + self.topics.iter().map(|name| 2 + name.len() as u64).sum::<u64>()
    }
}

impl super::Message for DescribeTopicPartitionsResponse {
    fn wire_size(&self) -> u64 {
        let partitions = |topic: &DescribedTopic| topic.result.as_ref().map_or(0, |(_, all)| all.len());
        let topic = |topic: &DescribedTopic| 28 + topic.name.len() + 44 * partitions(topic);
        16 + self.topics.iter().map(topic).sum::<usize>() as u64
    }
}
