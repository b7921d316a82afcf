//! TxnOffsetCommit (API key 28): a producer commits offsets of a consumer group as a part of its transaction. They count when that
//! is committed.
//!
//! | field                      | since        | why                                                               |
//! |----------------------------|--------------|-------------------------------------------------------------------|
//! | leader_epoch               | 2 (KIP-320)  | the epoch of the record before                                    |
//! | generation, member         | 3 (KIP-447)  | fences who is no member any more                                  |
//! | instance                   | 3 (KIP-447)  | likewise, for static members                                      |
//!
//! In version 5 (KIP-890) the coordinator of the group adds its partition to the transaction itself.

use crate::era::Release;
use crate::error::KafkaError;
use crate::ids::{ProducerIdAndEpoch, TopicPartition};
use crate::messages::offset_commit::OffsetCommitPartition;
use std::sync::Arc;

/// First release and newest version, ascending.
pub const VERSIONS: &[(Release, i16)] = &[
    (Release::new_0(11, 0, 0), 0),
    (Release::new(2, 0, 0), 1),
    (Release::new(2, 1, 0), 2),
    (Release::new(2, 5, 0), 3),
    (Release::new(3, 8, 0), 4),
    (Release::new(4, 0, 0), 5),
    (Release::new(4, 4, 0), 6),
];

/// The first version that says which member commits.
pub const CARRIES_MEMBER: i16 = 3;
/// The first version for which the coordinator of the group adds its partition to the transaction.
pub const ADDS_PARTITION: i16 = 5;

/// Who commits, as the consumer itself has said it (`ConsumerGroupMetadata`).
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ConsumerGroupMetadata {
    /// `group.id`.
    pub group: Arc<str>,
    /// The generation that it is in, or -1.
    pub generation: i32,
    /// The member, or nothing.
    pub member: Arc<str>,
    /// `group.instance.id`.
    pub instance: Option<Arc<str>>,
}

/// A TxnOffsetCommit request.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct TxnOffsetCommitRequest {
    /// `transactional.id`.
    pub transactional_id: Arc<str>,
    /// Whose transaction.
    pub producer: ProducerIdAndEpoch,
    /// Whose offsets.
    pub group: ConsumerGroupMetadata,
    /// Partition by partition.
    pub partitions: Vec<OffsetCommitPartition>,
}

/// A TxnOffsetCommit response.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct TxnOffsetCommitResponse {
    /// Partition by partition.
    pub partitions: Vec<(TopicPartition, Option<KafkaError>)>,
}

impl ConsumerGroupMetadata {
    /// Of an application that names only the group: it is not checked who commits.
    pub fn of(group: &Arc<str>) -> ConsumerGroupMetadata {
        ConsumerGroupMetadata { group: group.clone(), generation: -1, member: "".into(), instance: None }
    }
}

impl TxnOffsetCommitRequest {
    /// Drops what `version` does not carry.
    pub fn for_version(mut self, version: i16) -> TxnOffsetCommitRequest {
        if version < 2 {
            self.partitions.iter_mut().for_each(|partition| partition.leader_epoch = None);
        }
        if version < CARRIES_MEMBER {
            self.group = ConsumerGroupMetadata::of(&self.group.group);
        }
        self
    }

    /// About how many bytes.
    pub fn wire_size(&self) -> u64 {
        let partitions = self.partitions.iter().map(|partition| 28 + partition.metadata.len());
        (48 + self.transactional_id.len() + self.group.group.len() + partitions.sum::<usize>()) as u64
    }
}

impl TxnOffsetCommitResponse {
    /// About how many bytes.
    pub fn wire_size(&self) -> u64 {
        16 + 16 * self.partitions.len() as u64
    }
}
