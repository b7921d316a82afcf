//! What the coordinators of groups and of transactions share (`coordinator-common`, `ReplicaManager` as they use it).
//!
//! Each keeps what it knows in the partitions of an internal topic. Whoever leads a partition coordinates the names that belong to it:
//! it reads the partition when it is elected, and writes down every change before it counts. A coordinator touches no log itself: it
//! says what is to be written ([`Store`]), is told what became of it, and is handed what was read ([`Reading`]).

use crate::group::OFFSETS_TOPIC;
use crate::ids::{ProducerIdAndEpoch, TopicPartition};
use crate::log::batch::RecordBatch;
use crate::messages::produce::Acks;
use crate::node::ReplyTo;
use crate::time::Micros;
use crate::transaction::TRANSACTION_STATE_TOPIC;
use bytes::Bytes;

/// The partition of its topic that a name belongs to (`partitionFor`: `Utils.abs(name.hashCode) % count`).
pub fn partition_for(name: &str, partitions: i32) -> i32 {
    let hash =
        name.encode_utf16().fold(0i32, |hash, unit| hash.wrapping_mul(31).wrapping_add(i32::from(unit)));
    let positive = if hash == i32::MIN { 0 } else { hash.abs() };
    positive % partitions.max(1)
}

/// Whether a text fits into a string field of a request or of a coordinator's record.
pub(crate) fn fits_string_field(text: &str) -> bool {
    i16::try_from(text.len()).is_ok()
}

/// Whether a text can be a group id or a transactional id.
pub(crate) fn is_valid_id(id: &str) -> bool {
    !id.is_empty() && fits_string_field(id)
}

/// Whether a topic is Kafka's own (`Topic.isInternal`).
pub fn is_internal(topic: &str) -> bool {
    [OFFSETS_TOPIC, TRANSACTION_STATE_TOPIC].contains(&topic)
}

/// A request that is to be answered, in a version.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct Asker {
    /// Where the answer goes.
    pub to: ReplyTo,
    /// The version it was asked in.
    pub version: i16,
}

/// Records that a coordinator wants in its log.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Store {
    /// By it the coordinator is told what became of them.
    pub ticket: u64,
    /// Where.
    pub partition: TopicPartition,
    /// Key and value of each; without a value it is a tombstone.
    pub records: Vec<(Bytes, Option<Bytes>)>,
    /// Whose transaction they are part of, if they are.
    pub producer: Option<ProducerIdAndEpoch>,
    /// Who has to have them. With no acks they are written however few are in sync.
    pub acks: Acks,
    /// How long it may take.
    pub timeout: Micros,
}

/// A partition of an internal topic, as it was read.
#[derive(Default, Debug)]
pub struct Reading {
    /// One after the other, a buffer at a time.
    pub buffers: Vec<Vec<RecordBatch>>,
    /// Why it was read no further than this.
    pub end: End,
}

/// Why a reading has ended.
#[derive(Copy, Clone, PartialEq, Eq, Default, Debug)]
pub enum End {
    /// There is nothing more.
    #[default]
    Reached,
    /// The disk failed.
    Failed,
    /// It has not: the next batch is larger than the buffer, and is tried for ever (rule `load-buffer`).
    Never,
}
