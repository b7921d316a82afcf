//! The base that the group coordinator and the transaction coordinator share (`coordinator-common`).
//!
//! A coordinator keeps its state in the partitions of an internal topic. The leader of a partition is the coordinator
//! of the groups or transactional ids that map to that partition.
//!
//! 1. Loading (`ownership.rs`): after an election the broker reads the partition and passes it on as a [`Reading`].
//! 2. Appending (`write_queue.rs`): the coordinator queues each change as a [`Store`], which the broker appends.
//! 3. Waiting for the commit: the queue keeps the pending operation until the broker reports the append's result.
//!
//! A coordinator never touches a log itself: `broker/coordinator_log.rs` does that.

mod ownership;
mod write_queue;

pub use crate::common::is_internal;
pub(crate) use ownership::{LoadState, OwnedPartitions};
pub(crate) use write_queue::WriteQueue;

use crate::ids::{ProducerIdAndEpoch, TopicPartition};
use crate::log::batch::RecordBatch;
use crate::messages::produce::Acks;
use crate::node::ReplyTo;
use crate::time::Micros;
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
