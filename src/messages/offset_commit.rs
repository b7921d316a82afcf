//! OffsetCommit (API key 8): a consumer commits its group's position in partitions.
//!
//! A member sends its generation, so that after losing its partitions it cannot overwrite the new owner's offsets. A
//! consumer with manually assigned partitions sends generation -1 and no member id. The response is sent when all
//! in-sync replicas of `__consumer_offsets` have the commit.
//!
//! The table lists notable fields, the first API version that has each, and its purpose.
//!
//! | field        | since                     | purpose                                                    |
//! |--------------|---------------------------|------------------------------------------------------------|
//! | retention    | 2 to 4 (ended by KIP-211) | overrides the broker's retention time for the offsets      |
//! | leader_epoch | 6 (KIP-320)               | the leader epoch of the last consumed record               |
//! | instance     | 7 (KIP-345)               | identifies a static member                                 |
//! | topic_ids    | 10 (KIP-848)              | tells a deleted topic from a new one of the same name      |

use crate::era::Release;
use crate::error::ErrorCode;
use crate::ids::{LeaderEpoch, Offset, Topic, TopicId, TopicPartition};
use crate::time::Micros;
use std::sync::Arc;

/// Pairs of a Kafka release and the newest OffsetCommit version that it supports. That version also applies to later
/// releases, until the next listed release. Kafka 3.6 defines version 9 but does not advertise it, so this table lists
/// version 9 from 3.7 on.
pub const VERSIONS: &[(Release, i16)] = &[
    (Release::new_0(10, 2, 0), 2),
    (Release::new_0(11, 0, 0), 3),
    (Release::new(2, 0, 0), 4),
    (Release::new(2, 1, 0), 6),
    (Release::new(2, 3, 0), 7),
    (Release::new(2, 4, 0), 8),
    (Release::new(3, 7, 0), 9),
    (Release::new(4, 2, 0), 10),
];

/// The first version of OffsetCommit that supports GROUP_ID_NOT_FOUND.
pub(crate) const REPORTS_UNKNOWN_GROUP: i16 = 9;
/// The first version of OffsetCommit that a member of a consumer group may use.
pub(crate) const HAS_MEMBER_EPOCH: i16 = 9;
/// The first version of OffsetCommit that names topics by id.
pub(crate) const HAS_TOPIC_IDS: i16 = 10;

/// An OffsetCommit request.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct OffsetCommitRequest {
    /// The `group.id` of the consumer group.
    pub group: Arc<str>,
    /// The member's group generation, or -1 for a consumer that is not a group member.
    pub generation: i32,
    /// The member id, or an empty string for a consumer that is not a member.
    pub member: Arc<str>,
    /// The `group.instance.id` of a static member (from version 7 on).
    pub instance: Option<Arc<str>>,
    /// How long the coordinator retains the committed offsets. OffsetCommit has this field only up to version 4, and
    /// Kafka's consumer never sets it.
    pub retention: Option<Micros>,
    /// The offset to commit for each partition.
    pub partitions: Vec<OffsetCommitPartition>,
    /// The id of each topic, from version 10 on. Empty if the sender names its topics, as a member of a classic group
    /// and an admin client do.
    pub topic_ids: Vec<(Topic, TopicId)>,
}

/// The offset to commit for one partition.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct OffsetCommitPartition {
    /// The partition that the offset belongs to.
    pub partition: TopicPartition,
    /// The offset to commit, which is the offset of the next record that the group will read.
    pub offset: Offset,
    /// The leader epoch of the last consumed record (from version 6 on).
    pub leader_epoch: Option<LeaderEpoch>,
    /// The metadata string that the application commits with the offset.
    pub metadata: Arc<str>,
}

/// An OffsetCommit response.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct OffsetCommitResponse {
    /// The error of each partition, if any.
    pub partitions: Vec<(TopicPartition, Option<ErrorCode>)>,
}

impl super::Message for OffsetCommitRequest {
    fn for_version(mut self, version: i16) -> OffsetCommitRequest {
        if version >= 5 {
            self.retention = None;
        }
        if version < 6 {
            self.partitions.iter_mut().for_each(|partition| partition.leader_epoch = None);
        }
        if version < 7 {
            self.instance = None;
        }
        if version < HAS_TOPIC_IDS {
            self.topic_ids.clear();
        }
        self
    }

    fn wire_size(&self) -> u64 {
        let partitions = self.partitions.iter().map(|partition| 28 + partition.metadata.len());
        (36 + self.group.len() + self.member.len() + partitions.sum::<usize>()) as u64
    }
}

impl super::Message for OffsetCommitResponse {
    fn wire_size(&self) -> u64 {
        16 + 16 * self.partitions.len() as u64
    }
}
