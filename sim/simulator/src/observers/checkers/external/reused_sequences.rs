//! Finds the records that a broker has acknowledged without appending them.
//!
//! A broker recognizes a retry only by its producer id, epoch and sequence numbers. If a client gives these to other
//! records, the broker answers with the offset of the earlier batch, and the new records are lost.

use super::record_id::RecordId;
use kafka::ids::{Offset, TopicPartition};
use kafka::log::batch::RecordBatch;
use kafka::log::records::Record;

/// The records of one batch that a broker has dropped as a duplicate, although the log does not have them.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct DroppedBatch {
    pub partition: TopicPartition,
    /// The base offset of the earlier batch, which the broker has acknowledged again.
    pub offset: Offset,
    /// The base sequence number of both batches.
    pub sequence: i32,
    /// The CRC of the dropped batch.
    pub crc: u32,
    /// The id of each lost record, if it has one.
    pub ids: Vec<Option<Box<str>>>,
}

/// Timestamps do not count, because some clients set them anew for a retry, and a broker may replace them.
fn has_same_content(one: &Record, other: &Record) -> bool {
    one.key == other.key && one.value == other.value && one.headers == other.headers
}

impl DroppedBatch {
    /// Compares an acknowledged batch with the batch that the log has at its offset. Returns `None` unless the broker
    /// has mistaken `sent` for a retry of `stored`.
    pub fn find(
        partition: TopicPartition,
        sent: &RecordBatch,
        stored: &RecordBatch,
        record_id: Option<&RecordId>,
    ) -> Option<DroppedBatch> {
        let numbers = |batch: &RecordBatch| {
            (batch.header.producer_id, batch.header.producer_epoch, batch.header.base_sequence)
        };
        if numbers(sent) != numbers(stored) {
            return None;
        }
        let sent_records: Vec<Record> = sent.records().map_while(Result::ok).collect();
        let stored_records: Vec<Record> = stored.records().map_while(Result::ok).collect();
        // Compaction has removed some records, so what the batch had is unknown.
        if sent_records.len() != stored_records.len() {
            return None;
        }
        let mut ids = Vec::new();
        for (record, at_its_offset) in sent_records.iter().zip(&stored_records) {
            let is_stored = has_same_content(record, at_its_offset)
                || stored_records.iter().any(|other| has_same_content(record, other));
            if !is_stored {
                ids.push(record_id.and_then(|record_id| record_id.read(partition.topic, record)));
            }
        }
        if ids.is_empty() {
            return None;
        }
        Some(DroppedBatch {
            partition,
            offset: stored.header.base_offset,
            sequence: sent.header.base_sequence,
            crc: sent.header.crc,
            ids,
        })
    }
}
