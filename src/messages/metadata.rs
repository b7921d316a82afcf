//! Metadata (API key 3): a client requests partition leaders and broker addresses from any broker.
//!
//! The table lists notable fields, the first API version that has each, and its purpose.
//!
//! | field                     | since        | purpose                                                       |
//! |---------------------------|--------------|---------------------------------------------------------------|
//! | response.leader_epoch     | 7 (KIP-320)  | lets a client detect stale metadata                           |
//! | response.topic_id         | 10 (KIP-516) | distinguishes a topic from an earlier one of the same name    |

use crate::endpoint::Endpoint;
use crate::era::Release;
use crate::error::ErrorCode;
use crate::ids::{BrokerId, LeaderEpoch, Topic, TopicId, TopicPartition};
use std::collections::BTreeMap;
use std::sync::Arc;

/// Pairs of a Kafka release and the newest Metadata version that it supports. That version also applies to later
/// releases, until the next listed release.
pub const VERSIONS: &[(Release, i16)] = &[
    (Release::new_0(10, 2, 0), 2),
    (Release::new_0(11, 0, 0), 4),
    (Release::new(1, 0, 0), 5),
    (Release::new(2, 0, 0), 6),
    (Release::new(2, 1, 0), 7),
    (Release::new(2, 3, 0), 8),
    (Release::new(2, 4, 0), 9),
    (Release::new(2, 8, 0), 11),
    (Release::new(3, 1, 0), 12),
    (Release::new(4, 0, 0), 13),
];

/// A metadata request.
#[derive(Clone, PartialEq, Default, Debug)]
pub struct MetadataRequest {
    /// The requested topics. `None` means all topics.
    pub topics: Option<Vec<Topic>>,
    /// The topics that are requested by id (from version 12 on). If there are any, the broker ignores the names.
    pub by_id: Vec<TopicId>,
    /// Whether the client allows the broker to create the named topics that do not exist.
    pub allow_auto_topic_creation: bool,
    /// Whether the client reads the [`MetadataDetails`], and needs a broker to which it can send admin requests. Real
    /// clients do. Simulated ones do not, which saves the broker that work.
    pub wants_details: bool,
    /// Whether the client asks which operations it may perform.
    pub wants_operations: bool,
}

/// A metadata response.
#[derive(Clone, PartialEq, Default, Debug)]
pub struct MetadataResponse {
    /// The live brokers, each with its listener for clients.
    pub brokers: Vec<(BrokerId, Endpoint)>,
    /// The rack of each broker that has one.
    pub racks: Vec<(BrokerId, Arc<str>)>,
    /// The controller, if known.
    pub controller: Option<BrokerId>,
    /// The metadata of each topic.
    pub topics: Vec<TopicMetadata>,
    /// The rest of the response, if the request wants it.
    pub details: Option<Box<MetadataDetails>>,
}

/// The parts of a metadata response that only real clients read.
#[derive(Clone, PartialEq, Debug)]
pub struct MetadataDetails {
    /// The requested ids that belong to no topic.
    pub unknown_ids: Vec<TopicId>,
    /// The replicas whose broker or log directory is offline, for each partition that has such replicas.
    pub offline_replicas: BTreeMap<TopicPartition, Vec<BrokerId>>,
    /// The error to report for each illegal topic name. The wire translation adds those topics to the response, because
    /// [`MetadataRequest`] cannot hold their names.
    pub illegal_name_error: ErrorCode,
    /// The requested ids of topics that the client may not describe.
    pub(crate) denied_ids: Vec<TopicId>,
    /// The operations that the client may not perform on each topic, if it has asked, as one bit for the code of each.
    pub(crate) denied_on_topics: BTreeMap<Topic, i32>,
    /// The operations that the client may not perform on the cluster, as one bit for the code of each.
    pub(crate) denied_operations: i32,
}

/// The metadata of one topic.
#[derive(Clone, PartialEq, Debug)]
pub struct TopicMetadata {
    /// The topic name.
    pub topic: Topic,
    /// The topic id, if it is known (from version 10 on).
    pub topic_id: Option<TopicId>,
    /// The metadata of the topic's partitions, or the topic's error.
    pub partitions: Result<Vec<PartitionMetadata>, ErrorCode>,
}

/// The metadata of one partition.
#[derive(Clone, PartialEq, Debug)]
pub struct PartitionMetadata {
    /// The partition number.
    pub partition: i32,
    /// The error of a partition that has no live leader. It is LEADER_NOT_AVAILABLE, except that brokers from 2.0 to
    /// 2.6 return LISTENER_NOT_FOUND from Metadata version 6 on. The simulator calls this difference between releases
    /// `leaderless-error`.
    pub error: Option<ErrorCode>,
    /// The partition's leader, if it has one.
    pub leader: Option<BrokerId>,
    /// The leader's epoch (from version 7 on).
    pub leader_epoch: Option<LeaderEpoch>,
    /// The brokers that are assigned a replica of the partition.
    pub replicas: Vec<BrokerId>,
    /// The partition's in-sync replicas.
    pub isr: Vec<BrokerId>,
}

impl MetadataRequest {
    /// Creates a request that does not allow automatic topic creation.
    pub fn of(topics: Option<Vec<Topic>>) -> MetadataRequest {
        MetadataRequest { topics, ..MetadataRequest::default() }
    }
}

impl super::Message for MetadataRequest {
    fn wire_size(&self) -> u64 {
        let names: u64 = self.topics.iter().flatten().map(|topic| 2 + topic.name().len() as u64).sum();
        24 + names + 18 * self.by_id.len() as u64
    }
}

impl super::Message for MetadataResponse {
    fn for_version(mut self, version: i16) -> MetadataResponse {
        if version < 7 {
            for topic in &mut self.topics {
                topic.partitions.iter_mut().flatten().for_each(|partition| partition.leader_epoch = None);
            }
        }
        if version < 10 {
            self.topics.iter_mut().for_each(|topic| topic.topic_id = None);
        }
        self
    }

    fn wire_size(&self) -> u64 {
        let partition =
            |partition: &PartitionMetadata| 24 + 4 * (partition.replicas.len() + partition.isr.len()) as u64;
        let topic = |topic: &TopicMetadata| {
            12 + topic.topic.name().len() as u64
                + topic.partitions.iter().flatten().map(partition).sum::<u64>()
        };
        let details = self.details.as_ref().map_or(0, |details| 24 + 24 * details.unknown_ids.len() as u64);
        24 + details + 32 * self.brokers.len() as u64 + self.topics.iter().map(topic).sum::<u64>()
    }
}
