//! The record that is followed, its appends, and the events of its history.

use crate::commands::inspect::segment_file::records;
use kafka::ids::{NodeId, Offset, TopicPartition};
use kafka::log::batch::RecordBatch;
use kafka::log::records::Record;
use kafka::time::Time;

/// One event in the history of the record that `trial follow` traces, such as its append by a leader.
pub(crate) struct Event {
    pub at: Time,
    pub node: NodeId,
    /// The type of the event in JSON output, such as `append` or `truncate`.
    pub kind: &'static str,
    /// The offset of the traced record. `None` if it has no offset yet.
    pub offset: Option<Offset>,
    pub text: String,
}

/// The record that the user has asked `trial follow` to trace.
pub(super) enum Target {
    /// Trace every record with this value. A tombstone is given as `tombstone(KEY)` (see [`has_name`]).
    Value(String),
    /// Trace every record that a leader appends at this offset of this partition.
    Offset(TopicPartition, Offset),
}

/// Returns whether a record has this name. A record's name is its value, or `tombstone(KEY)` if it is a tombstone.
pub fn has_name(record: &Record, name: &str) -> bool {
    match &record.value {
        Some(value) => **value == *name.as_bytes(),
        None => tombstone_key(name).is_some_and(|key| record.key.as_deref() == Some(key.as_bytes())),
    }
}

/// Returns the key in a record name of the form `tombstone(KEY)`.
fn tombstone_key(name: &str) -> Option<&str> {
    name.strip_prefix("tombstone(")?.strip_suffix(')')
}

/// One append of the record by a leader. A retry without idempotence can append a record several times.
pub struct Append {
    pub partition: TopicPartition,
    /// The batch that contains the traced record, as the leader appended it to its log.
    pub batch: RecordBatch,
    pub record: Record,
    /// The offset of the marker that ends the record's transaction, once it is written.
    pub marker: Option<Offset>,
}

impl Append {
    /// Returns whether a batch from a log contains this record.
    pub fn is_in(&self, batch: &RecordBatch) -> bool {
        let (own, header) = (&self.record, &batch.header);
        let is_same = |record: Record| {
            (record.offset, record.timestamp, &record.key, &record.value)
                == (own.offset, own.timestamp, &own.key, &own.value)
        };
        header.partition_leader_epoch == self.batch.header.partition_leader_epoch
            && (header.base_offset..=header.last_offset()).contains(&own.offset)
            && records(batch).any(is_same)
    }
}
