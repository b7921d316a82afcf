//! TxnOffsetCommit (API key 28): a producer commits offsets of a consumer group as part of its transaction. The offsets
//! take effect when the transaction commits.
//!
//! The table lists notable fields, the first request version that has each, and its purpose.
//!
//! | field                      | since        | purpose                                                           |
//! |----------------------------|--------------|-------------------------------------------------------------------|
//! | leader_epoch               | 2 (KIP-320)  | the leader epoch of the last consumed record                       |
//! | generation, member         | 3 (KIP-447)  | fences a consumer that has left the group                          |
//! | instance                   | 3 (KIP-447)  | fences a replaced static member                                    |
//!
//! From version 5 on (KIP-890), the group coordinator itself adds the group's `__consumer_offsets` partition to the
//! transaction.

use crate::era::Release;
use crate::error::ErrorCode;
use crate::ids::{ProducerIdAndEpoch, TopicPartition};
use crate::messages::offset_commit::OffsetCommitPartition;
use std::sync::Arc;

/// Pairs of a Kafka release and the newest TxnOffsetCommit version that it supports. A release that is not listed uses
/// the closest earlier entry.
pub const VERSIONS: &[(Release, i16)] = &[
    (Release::new_0(11, 0, 0), 0),
    (Release::new(2, 0, 0), 1),
    (Release::new(2, 1, 0), 2),
    (Release::new(2, 5, 0), 3),
    (Release::new(3, 8, 0), 4),
    (Release::new(4, 0, 0), 5),
    (Release::new(4, 4, 0), 6),
];

/// The first version of TxnOffsetCommit that has the consumer's member id, generation and `group.instance.id`.
pub const CARRIES_MEMBER: i16 = 3;
/// The first version of TxnOffsetCommit in which the group coordinator itself adds the group's `__consumer_offsets`
/// partition to the transaction.
pub const ADDS_PARTITION: i16 = 5;
/// The first version of TxnOffsetCommit that supports GROUP_ID_NOT_FOUND and STALE_MEMBER_EPOCH.
pub(crate) const REPORTS_UNKNOWN_GROUP: i16 = 6;
/// The first version of TxnOffsetCommit that names topics by id.
pub(crate) const HAS_TOPIC_IDS: i16 = 6;

/// The group membership of the consumer whose offsets are committed (`ConsumerGroupMetadata`).
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ConsumerGroupMetadata {
    /// The `group.id` of the consumer group.
    pub group: Arc<str>,
    /// The consumer's generation id, or -1 if no group member is given.
    pub generation: i32,
    /// The member id, or an empty string if no member is given.
    pub member: Arc<str>,
    /// The `group.instance.id` of a static member.
    pub instance: Option<Arc<str>>,
}

/// A TxnOffsetCommit request.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct TxnOffsetCommitRequest {
    /// The producer's `transactional.id`.
    pub transactional_id: Arc<str>,
    /// The producer id and epoch of the transaction.
    pub producer: ProducerIdAndEpoch,
    /// The group and the member that the offsets belong to.
    pub group: ConsumerGroupMetadata,
    /// The offset to commit for each partition.
    pub partitions: Vec<OffsetCommitPartition>,
}

/// A TxnOffsetCommit response.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct TxnOffsetCommitResponse {
    /// The error of each partition, if any.
    pub partitions: Vec<(TopicPartition, Option<ErrorCode>)>,
}

impl ConsumerGroupMetadata {
    /// Creates a `ConsumerGroupMetadata` with a group id but no member id or generation. If a TxnOffsetCommit request
    /// has this metadata, the group coordinator does not check group membership.
    pub fn of(group: &Arc<str>) -> ConsumerGroupMetadata {
        ConsumerGroupMetadata { group: group.clone(), generation: -1, member: "".into(), instance: None }
    }
}

impl super::Message for TxnOffsetCommitRequest {
    fn for_version(mut self, version: i16) -> TxnOffsetCommitRequest {
        if version < 2 {
            self.partitions.iter_mut().for_each(|partition| partition.leader_epoch = None);
        }
        if version < CARRIES_MEMBER {
            self.group = ConsumerGroupMetadata::of(&self.group.group);
        }
        self
    }

    fn wire_size(&self) -> u64 {
        let partitions = self.partitions.iter().map(|partition| 28 + partition.metadata.len());
        (48 + self.transactional_id.len() + self.group.group.len() + partitions.sum::<usize>()) as u64
    }
}

impl super::Message for TxnOffsetCommitResponse {
    fn wire_size(&self) -> u64 {
        16 + 16 * self.partitions.len() as u64
    }
}
