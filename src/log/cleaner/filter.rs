//! Decides which records and batches the log cleaner copies (`Cleaner.cleanInto`, `MemoryRecords.filterTo`).
//!
//! A record is removed if its transaction was aborted. Below the offset at which this round of compaction ends, the
//! cleaner also removes:
//!
//! - a record whose key appears in a later record;
//! - a record without a key;
//! - an expired tombstone (simulator rule `tombstone-expiry`).
//!
//! A transaction marker expires like a tombstone, once its transaction has no batches left.
//!
//! A rewritten batch keeps its offset range, leader epoch, producer, sequence numbers and compression type. A batch
//! without records is removed, unless it holds the state of an active producer. Newer releases also keep one empty
//! batch to preserve the log end offset (simulator rule `last-batch`).

use super::offset_map::OffsetMap;
use super::transactions::CleanedTransactions;
use crate::ids::Offset;
use crate::log::batch::{BatchHeader, RecordBatch};
use crate::log::compression::CompressionType;
use crate::log::message_set;
use crate::log::partition_log::{LogError, PartitionLog};
use crate::log::records::{self, COMPRESSION, CONTROL, DELETE_HORIZON, LOG_APPEND_TIME, Record};
use crate::safety::LogCheck;
use crate::time::Timestamp;
use bytes::Bytes;

/// Why the cleaner removed a record.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum Removal {
    /// The log cleaner removed the record because a later record, at this offset, has the same key.
    ReplacedBy(Offset),
    /// The record was removed because it has no key. Such a record was appended before compaction was enabled for the
    /// topic.
    NoKey,
    /// The record's transaction was aborted.
    Aborted,
    /// The record is a tombstone, and `delete.retention.ms` has passed.
    ExpiredTombstone,
    /// The record is a transaction marker whose transaction has no records left, and `delete.retention.ms` has passed.
    ExpiredMarker,
}

/// A record that the cleaner removed.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct RemovedRecord {
    /// The offset of the removed record.
    pub offset: Offset,
    /// Why the record was removed.
    pub reason: Removal,
}

/// The state with which the cleaner filters the batches of one segment.
pub(super) struct Filter<'a> {
    pub log: &'a PartitionLog,
    pub map: &'a OffsetMap,
    /// The broker's wall-clock time when this round of log compaction started.
    pub started: Timestamp,
    /// Whether the segment file is old enough for the log cleaner to remove its tombstones and transaction markers.
    /// From Kafka 3.1 on, v2 batches expire by their delete horizon instead (KIP-534).
    pub segment_has_expired: bool,
    /// The end offset (exclusive) of a v2 batch that the log cleaner must keep even if it removes all its records. The
    /// empty batch lets a follower that fetches the compacted log reach the same end offset.
    pub keeps_batch_before: Option<Offset>,
    pub transactions: &'a mut CleanedTransactions,
    /// The records that the log cleaner has removed so far.
    pub removed: &'a mut Vec<RemovedRecord>,
}

/// A batch that the cleaner copies into the new segment.
pub(super) struct Retained {
    pub batch: RecordBatch,
    /// The offset of the batch's last remaining record, if the log cleaner rewrote the batch. For an unchanged or empty
    /// batch, the last offset in its header.
    pub last_record: Offset,
}

impl Filter<'_> {
    /// Removes the records that compaction discards from a batch. Returns the rest, or `None` if the whole batch is
    /// dropped.
    pub fn apply(&mut self, batch: RecordBatch) -> Result<Option<Retained>, LogError> {
        let header = batch.header;
        let uses_horizon =
            header.magic >= 2 && self.log.lifecycle.rules.tombstone_expiry.uses_delete_horizon();
        let horizon = (header.attributes & DELETE_HORIZON != 0).then_some(header.base_timestamp);
        let has_expired = match uses_horizon {
            true => horizon.is_some_and(|horizon| horizon <= self.started),
            false => self.segment_has_expired,
        };
        let is_control = header.attributes & CONTROL != 0;
        let is_lone_marker =
            is_control && !LogCheck::MarkerOutlivesRecords.decides(!self.transactions.on_marker(&batch)?);
        let of_whole_batch = match is_control {
            true => (is_lone_marker && !LogCheck::MarkerRetention.decides(!has_expired))
                .then_some(Removal::ExpiredMarker),
            false => self.transactions.is_aborted(&header).then_some(Removal::Aborted),
        };

        let mut kept = Vec::new();
        for record in batch.records() {
            let record = record.map_err(|_| LogError::Corrupt)?;
            match of_whole_batch.or_else(|| self.removal_of(&record, is_control, has_expired)) {
                Some(reason) => self.removed.push(RemovedRecord { offset: record.offset, reason }),
                None => kept.push(record),
            }
        }

        let Some(last) = kept.last() else {
            let retained = || Retained { batch: without_records(header), last_record: header.last_offset() };
            return Ok(self.keeps_empty(&header).then(retained));
        };
        let starts_expiry = is_lone_marker || kept.iter().any(|record| record.value.is_none());
        let new_horizon = (uses_horizon && horizon.is_none() && starts_expiry).then(|| {
            Timestamp(self.started.0.saturating_add(self.log.config.delete_retention.millis() as i64))
        });
        Ok(Some(match kept.len() == header.records_count as usize && new_horizon.is_none() {
            true => Retained { batch, last_record: header.last_offset() },
            false => {
                Retained { batch: rewrite(header, &kept, horizon.or(new_horizon))?, last_record: last.offset }
            }
        }))
    }

    /// Returns why a record is removed, or `None` if it stays (`Cleaner.shouldRetainRecord`).
    fn removal_of(&self, record: &Record, is_control: bool, has_expired: bool) -> Option<Removal> {
        let has_no_key_to_compare = is_control && !self.log.lifecycle.rules.marker_key.is_compared();
        let removal = match record.key.as_ref().map(|key| self.map.last_offset(key)) {
            None => Removal::NoKey,
            Some(Some(later)) if later > record.offset => Removal::ReplacedBy(later),
            Some(_) if record.value.is_some() || LogCheck::TombstoneRetention.decides(!has_expired) => {
                return None;
            }
            Some(_) => Removal::ExpiredTombstone,
        };
        let is_kept = LogCheck::MarkerKeyNotCompared.decides(has_no_key_to_compare)
            || LogCheck::RecordBeyondOffsetMap.decides(record.offset >= self.map.end);
        (!is_kept).then_some(removal)
    }

    /// Returns whether the log cleaner must keep a batch as an empty batch (a header only) after removing all its
    /// records.
    fn keeps_empty(&self, header: &BatchHeader) -> bool {
        let producer = self.log.producers.known().get(&header.producer_id);
        let is_last_of_producer = producer.is_some_and(|producer| match producer.batches.back() {
            Some(last) => last.last_offset == header.last_offset(),
            None => header.attributes & CONTROL != 0 && header.producer_epoch == producer.epoch,
        });
        header.magic >= 2
            && (LogCheck::LastBatchOfProducer.decides(is_last_of_producer)
                || LogCheck::LastCleanedBatch.decides(self.keeps_batch_before == Some(header.next_offset())))
    }
}

/// Builds a batch that has only a header (`DefaultRecordBatch.writeEmptyHeader`). The log cleaner keeps it in place of
/// a batch whose records were all removed.
fn without_records(header: BatchHeader) -> RecordBatch {
    let attributes = header.attributes & !(COMPRESSION | DELETE_HORIZON);
    let header = BatchHeader { attributes, base_timestamp: Timestamp::NONE, records_count: 0, ..header };
    records::seal(header, Bytes::new())
}

/// Builds a batch from some of the records of another (`MemoryRecords.buildRetainedRecordsInto`).
fn rewrite(
    header: BatchHeader,
    kept: &[Record],
    horizon: Option<Timestamp>,
) -> Result<RecordBatch, LogError> {
    let compression = CompressionType::of(header.attributes).ok_or(LogError::Corrupt)?;
    if header.magic < 2 {
        // Rebuild the compressed wrapper message from the retained records. In formats v0 and v1, any other message
        // holds a single record, so the log cleaner never needs to rewrite it.
        let entries = message_set::of_records(kept, header.attributes & LOG_APPEND_TIME, compression);
        return entries.into_iter().next().ok_or(LogError::Corrupt);
    }
    let base_timestamp = horizon.unwrap_or(kept[0].timestamp);
    let mut bytes = Vec::new();
    for Record { offset, timestamp, key, value, headers, .. } in kept {
        let (delta, offset_delta) =
            (timestamp.0.wrapping_sub(base_timestamp.0), *offset - header.base_offset);
        records::encode(&mut bytes, delta, offset_delta as i32, key.as_deref(), value.as_deref(), headers);
    }
    let header = BatchHeader {
        attributes: header.attributes | if horizon.is_some() { DELETE_HORIZON } else { 0 },
        base_timestamp,
        max_timestamp: kept.iter().map(|record| record.timestamp).fold(Timestamp::NONE, Timestamp::max),
        records_count: kept.len() as i32,
        ..header
    };
    Ok(records::seal(header, compression.compress(&bytes).into()))
}
