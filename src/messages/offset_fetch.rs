//! OffsetFetch (API key 9): a consumer fetches the committed offsets of its group.
//!
//! A member sends the request when it is assigned partitions. A partition without a committed offset has offset -1 in
//! the response.
//!
//! The table lists notable fields, the first API version that has each, and its purpose.
//!
//! | field          | since       | purpose                                                                      |
//! |----------------|-------------|------------------------------------------------------------------------------|
//! | response.error | 2           | a top-level error; earlier versions repeat the error for each partition      |
//! | leader_epoch   | 5 (KIP-320) | the leader epoch of the last consumed record                                 |
//! | require_stable | 7 (KIP-447) | return UNSTABLE_OFFSET_COMMIT while a transactional offset commit is pending |
//! | member         | 9 (KIP-848) | a member of a consumer group must send its current epoch                     |
//! | topic_ids      | 10          | an offset that was committed for another topic id is not returned            |
//!
//! Left out: several groups in one request (version 8, KIP-709).

use crate::era::Release;
use crate::error::ErrorCode;
use crate::ids::{LeaderEpoch, Offset, Topic, TopicId, TopicPartition};
use std::sync::Arc;

/// Pairs of a Kafka release and the newest OffsetFetch version that it supports. That version also applies to later
/// releases, until the next listed release.
pub const VERSIONS: &[(Release, i16)] = &[
    (Release::new_0(10, 2, 0), 2),
    (Release::new_0(11, 0, 0), 3),
    (Release::new(2, 0, 0), 4),
    (Release::new(2, 1, 0), 5),
    (Release::new(2, 4, 0), 6),
    (Release::new(2, 5, 0), 7),
    (Release::new(3, 0, 0), 8),
    (Release::new(3, 7, 0), 9),
    (Release::new(4, 2, 0), 10),
];

/// An OffsetFetch request.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct OffsetFetchRequest {
    /// The `group.id` of the consumer group.
    pub group: Arc<str>,
    /// The requested partitions. `None` means all partitions for which the group has committed an offset.
    pub partitions: Option<Vec<TopicPartition>>,
    /// If true, the coordinator returns UNSTABLE_OFFSET_COMMIT for a partition with a pending offset commit, such as
    /// one in an open transaction. The request has this field from version 7 on.
    pub require_stable: bool,
    /// The member of a consumer group that sends the request, from version 9 on.
    pub member: Option<FetchingMember>,
    /// The id of each topic, from version 10 on. Empty if the sender names its topics, as a member of a classic group
    /// and an admin client do.
    pub topic_ids: Vec<(Topic, TopicId)>,
}

/// The member of a consumer group that fetches offsets.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct FetchingMember {
    /// The member id.
    pub id: Arc<str>,
    /// The member epoch.
    pub epoch: i32,
}

/// An OffsetFetch response.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct OffsetFetchResponse {
    /// The top-level error, if the whole request was rejected.
    pub error: Option<ErrorCode>,
    /// For each partition, the group's committed offset, or an error.
    pub partitions: Vec<(TopicPartition, Result<CommittedOffset, ErrorCode>)>,
}

/// The committed offset of one partition.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct CommittedOffset {
    /// The committed offset, which is the next offset to read. It is [`Offset::NONE`] if the group has committed no
    /// offset for the partition.
    pub offset: Offset,
    /// The leader epoch of the last consumed record (from version 5 on).
    pub leader_epoch: Option<LeaderEpoch>,
    /// The metadata string that the application committed with the offset.
    pub metadata: Arc<str>,
}

impl OffsetFetchRequest {
    /// Returns the id by which the request names a topic, if it has one.
    pub fn topic_id(&self, topic: Topic) -> Option<TopicId> {
        self.topic_ids.iter().find(|(own, _)| *own == topic).map(|(_, id)| *id)
    }
}

impl super::Message for OffsetFetchRequest {
    fn for_version(mut self, version: i16) -> OffsetFetchRequest {
        if version < 7 {
            self.require_stable = false;
        }
        self.member.take_if(|_| version < 9);
        if version < 10 {
            self.topic_ids.clear();
        }
        self
    }

    fn wire_size(&self) -> u64 {
        20 + self.group.len() as u64 + 16 * self.partitions.as_ref().map_or(0, Vec::len) as u64
    }
}

impl super::Message for OffsetFetchResponse {
    fn for_version(mut self, version: i16) -> OffsetFetchResponse {
        if version < 5 {
            for committed in self.partitions.iter_mut().filter_map(|(_, committed)| committed.as_mut().ok()) {
                committed.leader_epoch = None;
            }
        }
        self
    }

    fn wire_size(&self) -> u64 {
        16 + 32 * self.partitions.len() as u64
    }
}
