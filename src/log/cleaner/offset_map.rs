//! The last offset of each key in the dirty part of a log (`SkimpyOffsetMap`, `Cleaner.buildOffsetMap`).
//!
//! Transaction markers and aborted records are not in the map. If the map fills up, the round ends at the last record
//! that was added, which may be inside a batch.

use super::Cleanable;
use super::transactions::CleanedTransactions;
use crate::collections::SortedMap;
use crate::disk::Disk;
use crate::ids::Offset;
use crate::log::partition_log::{LogError, PartitionLog};
use crate::log::records::CONTROL;
use crate::safety::LogCheck;
use bytes::Bytes;

/// The log cleaner's offset map: the latest offset of each record key in the dirty part of the log, up to `end`.
#[derive(Clone, Debug)]
pub(super) struct OffsetMap {
    offsets: SortedMap<Bytes, Offset>,
    /// The offset after the last record that the cleaner's offset map covers. This round of compaction ends there.
    pub end: Offset,
}

impl OffsetMap {
    /// Builds the log cleaner's offset map from the dirty segments of a log. Stops early if the map reaches `capacity`
    /// keys.
    pub fn build(
        log: &PartitionLog,
        cleanable: &Cleanable,
        capacity: usize,
        disk: &mut dyn Disk,
    ) -> Result<OffsetMap, LogError> {
        let Cleanable { first_dirty, first_uncleanable, .. } = *cleanable;
        let mut map = OffsetMap { offsets: SortedMap::new(), end: first_dirty };
        let mut transactions = CleanedTransactions::default();
        let first_base = log.segment_of(first_dirty).0.base;
        transactions.add_aborted(log.aborts.overlapping(first_base.max(log.start), first_uncleanable));
        for segment in log.closed_between(first_dirty, first_uncleanable) {
            // Start reading where Kafka's log cleaner does: at the position that the offset index gives for the first
            // dirty offset. This can skip an abort marker. The cleaner then treats that producer's later batches as
            // aborted too, and leaves their keys out of the offset map.
            let start = segment.offset_index.position_of(first_dirty - segment.base, disk)?;
            for number in log.batches_in(segment).filter(|number| log.batches.position(*number) >= start) {
                let batch = log.read_batch(segment, number, disk)?;
                if batch.header.attributes & CONTROL != 0 {
                    transactions.on_marker(&batch)?;
                } else if !LogCheck::AbortedRecordReplacesNothing
                    .decides(transactions.is_aborted(&batch.header))
                {
                    for record in batch.records() {
                        let record = record.map_err(|_| LogError::Corrupt)?;
                        let Some(key) = record.key.filter(|_| record.offset >= first_dirty) else { continue };
                        // Once the offset map is full, Kafka's log cleaner stops reading, even if this record's key is
                        // already in the map.
                        if map.offsets.len() >= capacity {
                            return Ok(map);
                        }
                        map.offsets.insert(key, record.offset);
                        map.end = record.offset + 1;
                    }
                }
                map.end = map.end.max(batch.header.next_offset());
            }
            map.end = log.segment_of(segment.base).1.unwrap_or(first_uncleanable);
        }
        Ok(map)
    }

    /// Returns the last offset of a key, if the dirty part of the log has the key.
    pub fn last_offset(&self, key: &[u8]) -> Option<Offset> {
        self.offsets.get(key).copied()
    }
}
