//! ListOffsets (API key 2): finds the earliest offset of a partition, its latest offset, or the offset for a timestamp.
//!
//! A consumer sends the request to the leader when it has no position (`auto.offset.reset`). A follower sends it (with
//! `replica` set) after OFFSET_OUT_OF_RANGE. As the latest offset, a follower gets the log end offset and a consumer
//! gets the high watermark.
//!
//! The table lists notable fields, the first API version that has each, and its purpose.
//!
//! | field                 | since       | purpose                                                         |
//! |-----------------------|-------------|-----------------------------------------------------------------|
//! | isolation_level       | 2 (KIP-98)  | with read_committed the latest offset is the last stable offset |
//! | current_leader_epoch  | 4 (KIP-320) | fences a request if the two sides disagree on the leader epoch  |
//! | response.leader_epoch | 4 (KIP-320) | the leader epoch of the returned offset                         |
//!
//! Version 5 may return OFFSET_NOT_AVAILABLE (KIP-207). Versions 7 and up add further special timestamps. Version 0
//! returns several offsets, and has its own messages ([`super::segment_offsets`]).

use crate::era::Release;
use crate::error::ErrorCode;
use crate::ids::{BrokerId, LeaderEpoch, Offset, TopicPartition};
use crate::messages::fetch::IsolationLevel;
use crate::time::Timestamp;

/// Pairs of a Kafka release and the newest ListOffsets version that it supports. That version also applies to later
/// releases, until the next listed release.
pub const VERSIONS: &[(Release, i16)] = &[
    (Release::new_0(10, 2, 0), 1),
    (Release::new_0(11, 0, 0), 2),
    (Release::new(2, 0, 0), 3),
    (Release::new(2, 1, 0), 4),
    (Release::new(2, 2, 0), 5),
    (Release::new(2, 8, 0), 6),
    (Release::new(3, 0, 0), 7),
    (Release::new(3, 5, 0), 8),
    (Release::new(3, 9, 0), 9),
    (Release::new(4, 0, 0), 10),
    (Release::new(4, 2, 0), 11),
];

/// The offset that a ListOffsets request looks up.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum OffsetQuery {
    /// Looks up the earliest offset, which is the log start offset (timestamp -2 in ListOffsets).
    Earliest,
    /// Looks up the latest offset (timestamp -1 in ListOffsets). This is the end of the part of the log that the
    /// requesting consumer or follower is allowed to read.
    Latest,
    /// Looks up the offset of the first record whose timestamp is greater than or equal to the given timestamp.
    AtOrAfter(Timestamp),
    /// Looks up the first record with the largest timestamp (timestamp -3 in ListOffsets, KIP-734).
    MaxTimestamp,
    /// Looks up the last offset in tiered storage (timestamp -5 in ListOffsets, KIP-1005). Simulated brokers have no
    /// tiered storage, so there is no such offset.
    LatestTiered,
}

/// A ListOffsets request.
#[derive(Clone, PartialEq, Debug)]
pub struct ListOffsetsRequest {
    /// The consumer's isolation level (from version 2 on).
    pub isolation: IsolationLevel,
    /// The follower that sends the request, or [`BrokerId::NONE`] for a consumer.
    pub replica: BrokerId,
    /// The partitions to query. Each has the offset to look up, and the current leader epoch as known to the sender.
    pub partitions: Vec<(TopicPartition, OffsetQuery, Option<LeaderEpoch>)>,
}

/// A ListOffsets response.
#[derive(Clone, PartialEq, Debug)]
pub struct ListOffsetsResponse {
    /// For each partition, the offset that was looked up, or an error.
    pub partitions: Vec<(TopicPartition, Result<ListedOffset, ErrorCode>)>,
}

/// An offset in a ListOffsets response.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct ListedOffset {
    /// The offset, or [`Offset::NONE`] if all records are older than the requested timestamp.
    pub offset: Offset,
    /// The timestamp of the record at the offset that ListOffsets returns, or -1 if the response has no timestamp.
    pub timestamp: Timestamp,
    /// The leader epoch of the offset (from version 4 on).
    pub leader_epoch: Option<LeaderEpoch>,
}

impl super::Message for ListOffsetsRequest {
    fn for_version(mut self, version: i16) -> ListOffsetsRequest {
        if version < 2 {
            self.isolation = IsolationLevel::ReadUncommitted;
        }
        if version < 4 {
            self.partitions.iter_mut().for_each(|(_, _, epoch)| *epoch = None);
        }
        self
    }

    fn wire_size(&self) -> u64 {
        24 + 32 * self.partitions.len() as u64
    }
}

impl super::Message for ListOffsetsResponse {
    fn wire_size(&self) -> u64 {
        24 + 40 * self.partitions.len() as u64
    }
}
