//! OffsetsForLeaderEpoch (API key 23): finds the end offset of a leader epoch in the leader's log.
//!
//! A follower sends the request to its leader before it truncates (KIP-101). A consumer sends it after a leader change
//! (KIP-320).
//!
//! The table lists notable fields, the first API version that has each, and its purpose.
//!
//! | field                 | since       | purpose                                                                   |
//! |-----------------------|-------------|---------------------------------------------------------------------------|
//! | leader_epoch          | 0 (KIP-101) | the epoch whose end offset is requested                                   |
//! | current_leader_epoch  | 2 (KIP-320) | lets the leader reject a sender that has a different current leader epoch |
//! | response.leader_epoch | 1 (KIP-279) | the epoch that ends at `end_offset`; the sender's log may not contain it  |

use crate::era::Release;
use crate::error::ErrorCode;
use crate::ids::{BrokerId, LeaderEpoch, Offset, TopicPartition};

/// Pairs of a Kafka release and the newest OffsetsForLeaderEpoch version that it supports. That version also applies to
/// later releases, until the next listed release.
pub const VERSIONS: &[(Release, i16)] = &[
    (Release::new_0(11, 0, 0), 0),
    (Release::new(2, 0, 0), 1),
    (Release::new(2, 1, 0), 2),
    (Release::new(2, 3, 0), 3),
    (Release::new(2, 8, 0), 4),
];

/// An OffsetsForLeaderEpoch request.
#[derive(Clone, PartialEq, Debug)]
pub struct OffsetsForLeaderEpochRequest {
    /// The follower that sends the request, or [`BrokerId::NONE`] for a consumer.
    pub replica: BrokerId,
    /// The partitions to query, each with the leader epoch whose end offset is requested.
    pub partitions: Vec<EpochQuestion>,
}

/// One partition of an OffsetsForLeaderEpoch request.
#[derive(Clone, PartialEq, Debug)]
pub struct EpochQuestion {
    /// The partition whose log is queried.
    pub partition: TopicPartition,
    /// The current leader epoch, as the sender knows it.
    pub current_leader_epoch: Option<LeaderEpoch>,
    /// The leader epoch whose end offset is requested.
    pub leader_epoch: LeaderEpoch,
}

/// An OffsetsForLeaderEpoch response.
#[derive(Clone, PartialEq, Debug)]
pub struct OffsetsForLeaderEpochResponse {
    /// For each partition, the end offset of the requested leader epoch, or an error.
    pub partitions: Vec<(TopicPartition, Result<EpochEndOffset, ErrorCode>)>,
}

/// The end offset of a leader epoch.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct EpochEndOffset {
    /// The largest epoch in the leader's log that does not exceed the requested epoch. It is `Some(-1)` if there is no
    /// such epoch. The response has this field from version 1 on.
    pub leader_epoch: Option<LeaderEpoch>,
    /// The end offset of the leader epoch, or [`Offset::NONE`] if the leader does not know that offset.
    pub end_offset: Offset,
}

impl super::Message for OffsetsForLeaderEpochRequest {
    fn for_version(mut self, version: i16) -> OffsetsForLeaderEpochRequest {
        if version < 2 {
            self.partitions.iter_mut().for_each(|question| question.current_leader_epoch = None);
        }
        self
    }

    fn wire_size(&self) -> u64 {
        24 + 32 * self.partitions.len() as u64
    }
}

impl super::Message for OffsetsForLeaderEpochResponse {
    fn for_version(mut self, version: i16) -> OffsetsForLeaderEpochResponse {
        if version < 1 {
            self.partitions.iter_mut().flat_map(|(_, answer)| answer).for_each(|end| end.leader_epoch = None);
        }
        self
    }

    fn wire_size(&self) -> u64 {
        24 + 32 * self.partitions.len() as u64
    }
}
