//! The reasons why a reader skips a record.

use kafka::collections::{SortedMap, SortedSet};
use kafka::command::SendId;
use kafka::ids::{Offset, Topic, TopicPartition};
use kafka::time::Time;
use std::ops::Range;

/// Why a reader will never process an acknowledged record.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum SkipCause {
    /// The reader's position was below the log start offset. `Audit::deleted_unread` has these records.
    Overtaken,
    /// The record was deleted, but the reader's position is not known to have been below the log start offset.
    Deleted,
    /// A consumer had no position or committed offset, and `auto.offset.reset` is `latest`.
    NoOffset,
    /// A consumer's position was out of range, and `auto.offset.reset` is `latest`.
    OutOfRange,
    /// `poll` returned the record, but the application did not process it.
    Dropped,
    /// The record got the offset of a lost record that the reader had passed.
    ReusedOffset,
    /// The record is in a recreated topic, below the position that the reader had in the deleted one.
    RecreatedTopic,
    /// The application moved its position with a seek.
    Seek,
    /// The position is past the record for another reason, such as an offset that an operator has committed.
    Passed,
}

/// A move of a position past offsets.
#[derive(Clone, Debug)]
pub(super) struct Jump {
    pub offsets: Range<Offset>,
    pub cause: SkipCause,
    pub at: Time,
}

/// What is known about a skipped record.
pub(super) struct Skipped {
    pub offset: Offset,
    pub sent_at: Time,
    pub is_deleted: bool,
    pub was_returned: bool,
    /// Whether the partition has lost committed records.
    pub follows_loss: bool,
}

/// The records that a reader has skipped.
#[derive(Clone, Default, Debug)]
pub struct Skips {
    pub counts: SortedMap<(SkipCause, Topic), u64>,
    /// The `send()` calls with named records, of which the reader has skipped any without a seek.
    pub named: SortedSet<SendId>,
    /// The earliest record that the reader has skipped without a seek.
    pub first: Option<(TopicPartition, Offset)>,
    /// The offsets that the reader has skipped without a seek.
    pub offsets: Vec<(TopicPartition, Range<Offset>)>,
}

impl Skips {
    /// Notes a record that was skipped without a seek.
    pub(super) fn add(&mut self, partition: TopicPartition, offset: Offset) {
        self.first.get_or_insert((partition, offset));
        match self.offsets.iter_mut().rfind(|(of, _)| *of == partition) {
            Some((_, last)) if last.end == offset => last.end = offset + 1,
            _ => self.offsets.push((partition, offset..offset + 1)),
        }
    }
}
