//! Tracks what retention and compaction have removed from a partition: which records, when, on which broker and why.
//!
//! The other checkers see *logical* logs ([`super::logical_log`]), which contain the batches as if compaction had never
//! run. This module tracks how the *stored* logs on the disks differ from the logical logs. An *original* batch is a
//! batch as its leader appended it, before any compaction.
//!
//! A partition has a [`CleanupHistory`] only if it is compacted, or after retention has deleted some of its records.

use super::committed_log::{Log, Seen};
use super::contents::{Content, Held, with_markers};
use super::shared_list::SharedList;
use bytes::Bytes;
use kafka::collections::{SortedMap, SortedSet};
use kafka::ids::{LeaderEpoch, NodeId, Offset};
use kafka::log::batch::RecordBatch;
use kafka::log::partition_log::BatchInfo;
use kafka::time::{Micros, Time, Timestamp};
use std::sync::Arc;

/// Why retention or compaction removed a record from a broker's log.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum RemovalCause {
    /// Retention deleted the record's segment because of `retention.ms`.
    RetentionTime,
    /// Retention deleted the record's segment because of `retention.bytes`.
    RetentionSize,
    /// Compaction removed the record, because the record at this offset has the same key.
    ReplacedBy(Offset),
    /// Compaction removed the record, because the marker at this offset aborted its transaction.
    AbortedBy(Offset),
    /// Compaction removed the record, because it is a tombstone and `delete.retention.ms` has passed.
    ExpiredTombstone,
    /// Compaction removed the record, because it has no key.
    NoKey,
    /// Compaction removed the record although it is the latest value of its key.
    LatestValue,
}

impl RemovalCause {
    /// Returns whether retention removed the record, as opposed to compaction.
    pub fn is_retention(self) -> bool {
        matches!(self, RemovalCause::RetentionTime | RemovalCause::RetentionSize)
    }
}

/// When, on which broker and why retention or compaction first removed a record.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct Removal {
    pub at: Time,
    pub node: NodeId,
    pub cause: RemovalCause,
    /// Whether compaction removed the record when it was already committed. If a later record or an abort marker caused
    /// the removal, that record or marker must have been committed too. Always false for a removal by retention.
    pub was_committed: bool,
}

/// A batch that retention has deleted. The checkers store one of these for every deleted batch, so the type is kept
/// small.
#[derive(Copy, Clone, Debug)]
pub struct Expired {
    pub base_offset: Offset,
    pub crc: u32,
    /// The number of offsets in the batch.
    pub records: u32,
    /// Identifies when and where retention first deleted this batch, as an index into `CleanupHistory::deletions`.
    deletion: u32,
}

/// The log of a compacted partition as one replica stores it.
#[derive(Clone, Debug)]
pub struct Stored {
    /// The batches in the replica's segments.
    pub batches: Log,
    /// How many times the log cleaner has replaced old segments of this log with a cleaned segment.
    pub replacements: u64,
    /// The base offset of the active segment. The cleaner changes nothing from this offset on.
    pub active_base: Offset,
    /// The lowest `delete.retention.ms` that the replica has had. A round of compaction can still use an earlier value
    /// after the setting was raised.
    pub delete_retention: Micros,
}

/// A record that the log cleaner removed because of a later, uncommitted record with the same key. This is possible
/// before Kafka 3.1.0, where the cleaner does not stop at the high watermark (KAFKA-13194). The simulator calls this
/// rule `cleanable-end`.
#[derive(Clone, Debug)]
pub struct AtRisk {
    pub node: NodeId,
    pub key: Bytes,
    /// The offset and the batch of the record that compaction removed.
    pub removed: (Offset, BatchInfo),
    /// The offset and the batch of the uncommitted later record that has the same key as the removed record.
    pub later: (Offset, BatchInfo),
}

/// What retention and compaction have done to one partition.
#[derive(Clone, Default, Debug)]
pub struct CleanupHistory {
    /// The highest log start offset that retention has set on any replica.
    pub retained_from: Offset,
    /// The time, broker and cause of each deletion by retention, oldest first. A deletion is listed only if it includes
    /// a batch that no replica had deleted before.
    deletions: SharedList<Removal>,
    /// The batches that retention has deleted on any replica, sorted by base offset and CRC.
    pub expired: SharedList<Expired>,
    /// The batches that retention deleted before they were committed, oldest first. Up to Kafka 0.11.0.0, retention can
    /// delete segments above the high watermark (KAFKA-5634). The simulator calls this rule `retention-bound`.
    pub expired_uncommitted: SharedList<BatchInfo>,
    /// Each replica's log as it is on disk, after compaction. Empty unless the partition is or was compacted.
    pub stored: SortedMap<NodeId, Stored>,
    /// Maps each batch that a log cleaner has rewritten to the original batch that the leader appended.
    pub originals: SortedMap<BatchInfo, BatchInfo>,
    /// The original batches that compaction has changed on any replica. The value is true if compaction has removed the
    /// whole batch on some replica.
    pub cleaned: SortedMap<BatchInfo, bool>,
    /// The decoded contents of batches, both as the leader appended them and as a log cleaner rewrote them.
    pub contents: SortedMap<BatchInfo, Arc<Content>>,
    /// The records that compaction has removed on any replica, by offset and CRC of the original batch.
    pub compacted: SortedMap<(Offset, u32), Removal>,
    /// The offsets of the tombstones that have expired on any replica, by key.
    pub expired_tombstones: SortedMap<Bytes, Vec<Offset>>,
    /// The records that compaction removed because of an uncommitted later record with the same key. If that later
    /// record is truncated, the key loses its value.
    pub at_risk: Vec<AtRisk>,
    /// Whether the checker of `compaction-keeps-latest` has examined a compaction of the partition.
    pub was_compaction_checked: bool,
    /// Whether the latest check of `compacted-replicas-agree` has compared the leader with at least one follower.
    pub were_replicas_compared: bool,
}

/// Returns a dummy batch that sorts before all real batches with this base offset. It is used as a bound in range
/// queries on maps that are keyed by batch.
pub(crate) fn first_at(base_offset: Offset) -> BatchInfo {
    BatchInfo {
        base_offset,
        last_offset: Offset(i64::MIN),
        epoch: LeaderEpoch::NONE,
        crc: 0,
        size: 0,
        max_timestamp: Timestamp::NONE,
        is_transactional: false,
        is_control: false,
    }
}

impl CleanupHistory {
    /// Returns whether the partition is or was compacted.
    pub fn is_compacted(&self) -> bool {
        !self.stored.is_empty()
    }

    /// Returns the batch that the leader originally appended, given a batch on disk that compaction may have rewritten.
    pub fn original(&self, stored: &BatchInfo) -> BatchInfo {
        *self.originals.get(stored).unwrap_or(stored)
    }

    /// Restores the header of a fetched batch that compaction has rewritten, so that the checkers recognize the batch.
    /// The restored fields are the offset range, size, CRC and maximum timestamp. The records are not changed.
    pub fn restore_identity(&self, batch: &mut RecordBatch) {
        let stored = BatchInfo::of(&batch.header);
        let Some(original) = self.originals.get(&stored) else { return };
        let header = &mut batch.header;
        header.base_offset = original.base_offset;
        header.last_offset_delta = (original.last_offset - original.base_offset) as i32;
        header.batch_length += original.size as i32 - stored.size as i32;
        (header.crc, header.max_timestamp) = (original.crc, original.max_timestamp);
    }

    /// Returns the first offset in `from..to` that compaction has left untouched: the offset is not in any batch that
    /// compaction has rewritten or removed.
    pub fn first_not_cleaned(&self, mut from: Offset, to: Offset) -> Option<Offset> {
        while from < to {
            // A data loss lets new batches reuse old offsets, so the batches that compaction has changed can overlap.
            // To find one that contains offset `from`, search all that start at or before `from`, not only the nearest.
            let mut earlier = self.cleaned.range(..first_at(from + 1)).rev();
            match earlier.find(|(batch, _)| batch.last_offset >= from) {
                Some((batch, _)) => from = batch.last_offset + 1,
                None => return Some(from),
            }
        }
        None
    }

    /// Adds `batches`, which retention has just deleted on one replica, to the partition's list of deleted batches.
    /// Pass the batches as the leader appended them, not as compaction rewrote them.
    pub fn on_expired<'a>(&mut self, batches: impl Iterator<Item = &'a BatchInfo>, removal: Removal) {
        let deletion = self.deletions.len() as u32;
        let before = self.expired.len();
        for &BatchInfo { base_offset, last_offset, crc, .. } in batches {
            if let Err(place) = self.find_expired(base_offset, crc) {
                let records = (last_offset - base_offset + 1) as u32;
                self.expired.insert(place, Expired { base_offset, crc, records, deletion });
            }
        }
        if self.expired.len() > before {
            self.deletions.push(removal);
        }
    }

    /// Looks up a batch by base offset and CRC in the sorted list of batches that retention has deleted. If the batch
    /// is not in the list, returns `Err` with the index at which to insert it.
    fn find_expired(&self, base_offset: Offset, crc: u32) -> Result<&Expired, usize> {
        let place = self.expired.partition_point(|old| (old.base_offset, old.crc) < (base_offset, crc));
        self.expired.get(place).filter(|old| (old.base_offset, old.crc) == (base_offset, crc)).ok_or(place)
    }

    /// Returns when and where retention first deleted this batch, or `None` if no replica has deleted it.
    pub fn expiry_of(&self, batch: &BatchInfo) -> Option<Removal> {
        self.find_expired(batch.base_offset, batch.crc).ok().and_then(|expired| self.deletion_of(expired))
    }

    /// Among the batches that retention deleted before they were committed, returns the latest one that contains
    /// `offset`.
    pub fn expired_uncommitted_at(&self, offset: Offset) -> Option<BatchInfo> {
        let mut batches = self.expired_uncommitted.iter().rev();
        batches.find(|batch| batch.base_offset <= offset && offset <= batch.last_offset).copied()
    }

    /// Returns when and where retention first deleted a batch.
    pub fn deletion_of(&self, expired: &Expired) -> Option<Removal> {
        self.deletions.get(expired.deletion as usize).copied()
    }

    /// Returns whether a replica still has the record at `offset` on its disk. `original` is the record's batch as the
    /// leader appended it.
    pub fn stores(&self, replica: &Seen, original: &BatchInfo, offset: Offset) -> bool {
        // The checkers have no compacted log for a replica that has been down since before compaction was enabled for
        // the topic. In that case, use the replica's last observed, uncompacted log.
        let log = self.stored.get(&replica.node).map_or(&replica.batches, |stored| &stored.batches);
        let stored = super::committed_log::holding(log, offset);
        stored.filter(|stored| self.original(stored) == *original).is_some_and(|stored| {
            stored == original || self.contents.get(stored).is_none_or(|content| content.has(offset))
        })
    }

    /// Returns the decoded contents of the batches in `log` whose last offset is in `from..to`. Returns `None` if the
    /// contents of one of those batches are unknown.
    pub fn contents_of(&self, log: &Log, from: Offset, to: Offset) -> Option<Vec<Held<'_>>> {
        let batches = log.iter().filter(|batch| from <= batch.last_offset && batch.last_offset < to);
        let known = batches.map(|batch| Some((self.original(batch), &**self.contents.get(batch)?)));
        Some(with_markers(known.collect::<Option<Vec<_>>>()?.into_iter()))
    }

    /// Returns the offset of the first later record that has the same key as the record at `offset` in `batch`. The
    /// search covers the partition's committed batches (`committed`). It ignores records of open or aborted
    /// transactions.
    pub fn successor(
        &self,
        (offset, batch): (Offset, &BatchInfo),
        committed: impl Iterator<Item = BatchInfo>,
    ) -> Option<Offset> {
        let key =
            self.contents.get(batch)?.records.iter().find(|entry| entry.offset == offset)?.key.as_ref()?;
        let later = committed.filter(|later| later.last_offset > offset);
        let later = with_markers(later.filter_map(|later| Some((later, &**self.contents.get(&later)?))));
        let decided = later.iter().filter(|held| !held.is_in_transaction() || held.ended_by.is_some());
        let mut records = decided.flat_map(Held::keyed);
        records.find(|(other, entry)| *other == key && entry.offset > offset).map(|(_, entry)| entry.offset)
    }

    /// Forgets the batches below `offset` that retention has deleted, except the last one and those with a CRC in
    /// `needed`.
    pub fn forget_expired_below(&mut self, offset: Offset, needed: &SortedSet<u32>) {
        let is_below = |old: &Expired| old.base_offset + i64::from(old.records) <= offset;
        let count = self.expired.iter().take_while(|old| is_below(old)).count().saturating_sub(1);
        let earlier = self.expired.iter().take(count).filter(|old| needed.contains(&old.crc));
        self.expired = earlier.chain(self.expired.iter_from(count)).copied().collect();
    }

    /// Frees the checkers' data about the contents and the compaction of batches below `offset`. `offset` must not
    /// exceed the log start offset of any replica.
    pub fn forget_below(&mut self, offset: Offset) {
        self.originals.retain(|_, original| original.last_offset >= offset);
        self.cleaned.retain(|original, _| original.last_offset >= offset);
        self.contents.retain(|batch, _| batch.last_offset >= offset);
    }
}
