//! Produce (API key 0): a producer appends batches to partitions that the receiver leads.
//!
//! | field                      | since         | why                                                        |
//! |----------------------------|---------------|------------------------------------------------------------|
//! | acks                       | 0             | 0, 1, or -1 (all)                                          |
//! | timeout                    | 0             | how long the broker may wait for the ISR                   |
//! | transactional_id           | 3 (KIP-98)    | whose transaction the records belong to                    |
//! | topic_ids                  | 13 (KIP-516)  | a deleted topic is not taken for a new one of its name     |
//! | answer.log_append_time     | 2             | with `LogAppendTime`                                       |
//! | answer.log_start_offset    | 5 (KIP-107)   | lets an idempotent producer tell deletion from loss        |
//! | answer.current_leader      | 10 (KIP-951)  | saves a producer the question who leads now                |
//!
//! The records of a partition come in message format v1 up to version 2, and in v2 from version 3 on.
//!
//! Left out: record errors of version 8 (KIP-467), throttle time (no quotas).

use super::fetch::CurrentLeader;
use crate::era::Release;
use crate::error::KafkaError;
use crate::ids::{Offset, Topic, TopicId, TopicPartition};
use crate::log::batch::RecordSet;
use crate::time::{Micros, Timestamp};
use std::sync::Arc;

/// First release and newest version, ascending.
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

/// The first version that carries message format v2.
pub const CARRIES_V2: i16 = 3;

/// The first version whose records may be compressed with zstd (KIP-110).
pub const CARRIES_ZSTD: i16 = 7;

/// `acks`: how many replicas must have a record before the producer is told.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Acks {
    /// `0`: nobody, and no response.
    None,
    /// `1`: the leader.
    Leader,
    /// `all` or `-1`: every member of the ISR.
    All,
}

/// The first version for which the leader adds its partition to the transaction (KIP-890).
pub const ADDS_PARTITIONS: i16 = 12;

/// The first version that names topics by id (KIP-516).
pub(crate) const HAS_TOPIC_IDS: i16 = 13;

/// A produce request.
#[derive(Clone, PartialEq, Debug)]
pub struct ProduceRequest {
    /// `transactional.id`, while its producer is in a transaction.
    pub transactional_id: Option<Arc<str>>,
    /// Required acknowledgement.
    pub acks: Acks,
    /// How long the broker may wait for it: the producer's `request.timeout.ms`.
    pub timeout: Micros,
    /// One batch per partition (Kafka allows one each, too), or one message set.
    pub partitions: Vec<(TopicPartition, RecordSet)>,
    /// The ids of their topics, as far as the producer knows them.
    pub topic_ids: Vec<(Topic, TopicId)>,
}

/// A produce response, partition by partition in the order of the request.
#[derive(Clone, PartialEq, Debug)]
pub struct ProduceResponse {
    /// Outcomes.
    pub partitions: Vec<ProduceOutcome>,
}

/// What became of one batch.
#[derive(Clone, PartialEq, Debug)]
pub struct ProduceOutcome {
    /// Which partition.
    pub partition: TopicPartition,
    /// The offset of its first record, or why not.
    pub result: Result<Offset, KafkaError>,
    /// The append time, if the topic stamps it.
    pub log_append_time: Option<Timestamp>,
    /// Where the log starts (version 5 on).
    pub log_start_offset: Option<Offset>,
    /// Who leads, if this broker does not (version 10 on).
    pub current_leader: Option<CurrentLeader>,
}

impl ProduceRequest {
    /// Drops what `version` does not carry.
    pub fn for_version(mut self, version: i16) -> ProduceRequest {
        if version < HAS_TOPIC_IDS {
            self.topic_ids.clear();
        }
        self
    }

    /// About how many bytes.
    pub fn wire_size(&self) -> u64 {
        40 + self.partitions.iter().map(|(_, records)| 32 + records.size()).sum::<u64>()
    }
}

impl ProduceResponse {
    /// About how many bytes.
    pub fn wire_size(&self) -> u64 {
        24 + 48 * self.partitions.len() as u64
    }
}
