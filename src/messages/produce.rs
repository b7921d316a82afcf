//! Produce (API key 0): a producer appends batches to partitions that the receiver leads.
//!
//! The table lists notable fields, the first API version that has each, and its purpose.
//!
//! | field                     | since        | purpose                                                          |
//! |---------------------------|--------------|------------------------------------------------------------------|
//! | acks                      | 0            | the producer's `acks` setting: 0, 1, or -1 (all)                 |
//! | timeout                   | 0            | how long the broker may wait for the ISR to replicate            |
//! | transactional_id          | 3 (KIP-98)   | identifies the transaction that the records belong to            |
//! | topic_ids                 | 13 (KIP-516) | distinguishes a deleted topic from a new one of the same name    |
//! | response.log_append_time  | 2            | the batch's timestamp, if the topic uses `LogAppendTime`         |
//! | response.log_start_offset | 5 (KIP-107)  | tells an idempotent producer if its records were deleted or lost |
//! | response.current_leader   | 10 (KIP-951) | names the new leader, so the producer needs no Metadata request  |
//!
//! Records use message format v1 up to version 2 of the request, and format v2 from version 3 on.

use super::fetch::CurrentLeader;
use crate::era::Release;
use crate::error::ErrorCode;
use crate::ids::{Offset, Topic, TopicId, TopicPartition};
use crate::log::RecordRequirements;
use crate::log::batch::RecordSet;
use crate::time::{Micros, Timestamp};
use std::sync::Arc;

/// Pairs of a Kafka release and the newest Produce version that it supports. That version also applies to later
/// releases, until the next listed release.
pub const VERSIONS: &[(Release, i16)] = &[
    (Release::new_0(10, 2, 0), 2),
    (Release::new_0(11, 0, 0), 3),
    (Release::new(1, 0, 0), 5),
    (Release::new(2, 0, 0), 6),
    (Release::new(2, 1, 0), 7),
    (Release::new(2, 4, 0), 8),
    (Release::new(2, 8, 0), 9),
    (Release::new(3, 7, 0), 10),
    (Release::new(3, 8, 0), 11),
    (Release::new(4, 0, 0), 12),
    (Release::new(4, 1, 0), 13),
];

/// The first version of Produce that carries message format v2.
pub const CARRIES_V2: i16 = 3;

/// The first version of Produce whose records may be compressed with zstd (KIP-110).
pub const CARRIES_ZSTD: i16 = 7;

/// `acks`: which replicas must have a record before the producer gets its response.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Acks {
    /// `acks=0`: the producer waits for no replica, and gets no response.
    None,
    /// `acks=1`: the producer waits for the leader.
    Leader,
    /// `acks=all` or `-1`: the producer waits for every member of the ISR.
    All,
}

/// The first version of Produce with which the partition leader adds the partition to the transaction (KIP-890). The
/// producer then no longer sends AddPartitionsToTxn.
pub const ADDS_PARTITIONS: i16 = 12;

/// The first version of Produce that identifies topics by id (KIP-516).
pub(crate) const HAS_TOPIC_IDS: i16 = 13;

/// A produce request.
#[derive(Clone, PartialEq, Debug)]
pub struct ProduceRequest {
    /// The producer's `transactional.id`, if the producer is in a transaction.
    pub transactional_id: Option<Arc<str>>,
    /// The producer's `acks` setting.
    pub acks: Acks,
    /// How long the broker may wait for replication: the producer's `request.timeout.ms`.
    pub timeout: Micros,
    /// The records for each partition: one batch (format v2) or one message set (format v1). As in Kafka, a request
    /// cannot have several batches for one partition.
    pub partitions: Vec<(TopicPartition, RecordSet)>,
    /// The id of each topic in the request, if the producer knows it.
    pub topic_ids: Vec<(Topic, TopicId)>,
}

/// A produce response.
#[derive(Clone, PartialEq, Debug)]
pub struct ProduceResponse {
    /// The result for each partition, in request order.
    pub partitions: Vec<ProduceOutcome>,
    /// How long the broker delays the producer because it is above a quota.
    pub throttle_time: Micros,
    /// The partitions that were rejected for invalid records, each with the leader's requirements. The record errors of
    /// version 8 (KIP-467) follow from them.
    pub unmet: Vec<(TopicPartition, RecordRequirements)>,
}

/// The result of producing one batch.
#[derive(Clone, PartialEq, Debug)]
pub struct ProduceOutcome {
    /// The partition that the batch was sent to.
    pub partition: TopicPartition,
    /// The offset of the batch's first record, or an error.
    pub result: Result<Offset, ErrorCode>,
    /// The append time, if the topic uses `LogAppendTime`. For a duplicate, the timestamp of the original batch.
    pub log_append_time: Option<Timestamp>,
    /// The partition's log start offset (from version 5 on). Only some errors come with it.
    pub log_start_offset: Option<Offset>,
    /// The partition's current leader, if the responding broker is not the leader (from version 10 on).
    pub current_leader: Option<CurrentLeader>,
}

impl super::Message for ProduceRequest {
    fn for_version(mut self, version: i16) -> ProduceRequest {
        if version < HAS_TOPIC_IDS {
            self.topic_ids.clear();
        }
        self
    }

    fn wire_size(&self) -> u64 {
        40 + self.partitions.iter().map(|(_, records)| 32 + records.size()).sum::<u64>()
    }
}

impl ProduceResponse {
    /// Creates a produce response with the given results and no throttle time.
    pub fn of(partitions: Vec<ProduceOutcome>) -> ProduceResponse {
        ProduceResponse { partitions, throttle_time: Micros::ZERO, unmet: Vec::new() }
    }
}

impl super::Message for ProduceResponse {
    fn wire_size(&self) -> u64 {
        24 + 48 * self.partitions.len() as u64
    }
}
