//! Log compaction (`LogCleaner`, `LogCleanerManager`).
//!
//! The cleaner's thread chooses the log with the highest dirty ratio ([`Cleanable`]) and cleans it in one *round*:
//!
//! 1. `offset_map` finds the last offset of each key in the dirty part of the log.
//! 2. `round` divides all segments up to there into groups, and copies each group into one new segment.
//! 3. `filter` decides which records and batches are copied, with the help of `transactions`.
//! 4. `swap` replaces the old segments with the new one, in steps after each of which the broker may crash.
//!
//! The *first dirty offset* is where the previous round ended. It is stored in `cleaner-offset-checkpoint`.
//!
//! Left out:
//! - The I/O throttle.
//! - Hash collisions in the offset map.
//! - `log.cleaner.io.buffer.size`, which always has its default.
//! - The error when the index of a cleaned segment is full.

mod filter;
mod offset_map;
mod round;
pub(super) mod swap;
mod transactions;

pub use filter::{Removal, RemovedRecord};
pub use round::CleanerStep;
pub(crate) use round::READ_BUFFER;
pub(super) use round::Round;

use super::partition_log::{BatchInfo, PartitionLog};
use super::segment::Segment;
use crate::disk::Disk;
use crate::flaw;
use crate::ids::Offset;
use crate::safety::LogCheck;
use crate::subject::Subject;
use crate::time::{Micros, Timestamp};
use std::cmp::Ordering;

/// The part of a log that the cleaner could compact now (`LogToClean`).
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct Cleanable {
    /// The first dirty offset: the log cleaner has not compacted the log from this offset on.
    pub first_dirty: Offset,
    /// The base offset of the first segment that must not be compacted yet.
    pub first_uncleanable: Offset,
    /// The size in bytes of the already compacted part of the log: the segments that start below `first_dirty`.
    pub clean_bytes: u64,
    /// The size in bytes of the dirty segments that can be compacted: from the segment that contains `first_dirty` up
    /// to, but not including, the segment at `first_uncleanable`.
    pub dirty_bytes: u64,
    /// Whether the log needs compaction, because it exceeds `min.cleanable.dirty.ratio` or `max.compaction.lag.ms`.
    pub needs_cleaning: bool,
}

impl Cleanable {
    /// Returns the dirty ratio in percent, rounded down. It is 0 if the log has only its active segment.
    pub(crate) fn dirty_percent(&self) -> u64 {
        (self.dirty_bytes * 100).checked_div(self.clean_bytes + self.dirty_bytes).unwrap_or(0)
    }

    /// Compares the dirty ratios of two logs.
    pub fn compare_ratio(&self, other: &Cleanable) -> Ordering {
        let scaled = |one: &Cleanable, by: &Cleanable| {
            u128::from(one.dirty_bytes) * u128::from(by.clean_bytes + by.dirty_bytes)
        };
        scaled(self, other).cmp(&scaled(other, self))
    }
}

impl PartitionLog {
    /// Returns the log's entry in `cleaner-offset-checkpoint`: the offset at which the last round of compaction ended.
    pub fn cleaner_checkpoint(&self) -> Option<Offset> {
        self.lifecycle.first_dirty
    }

    /// Takes the cleaner's checkpoint from the checkpoint file, or from the log that this one replaces.
    pub(super) fn inherit_cleaner_checkpoint(&mut self, first_dirty: Option<Offset>) {
        self.lifecycle.first_dirty = first_dirty;
        self.lifecycle.inherited_first_dirty = first_dirty;
    }

    /// Returns how often the cleaner has replaced segments of this log since the log was opened. Only such a
    /// replacement changes batches in the middle of a log.
    #[inline]
    pub fn replacements(&self) -> u64 {
        self.lifecycle.replacements
    }

    /// Returns the start of the log as the cleaner sees it (rule `cleanable-start`).
    fn cleanable_start(&self) -> Offset {
        let first_segment = self.closed.first().unwrap_or(&self.active);
        self.lifecycle.rules.cleanable_start.offset(first_segment.base, self.start)
    }

    /// Returns whether the log's entry in `cleaner-offset-checkpoint` is below the start of the log or above the log
    /// end offset.
    pub fn has_invalid_cleaner_checkpoint(&self) -> bool {
        let is_outside = |offset| !(self.cleanable_start()..=self.end).contains(&offset);
        LogCheck::InvalidCleanerCheckpoint.decides(self.lifecycle.first_dirty.is_some_and(is_outside))
    }

    /// Resets the log's cleaner checkpoint to the start of the log, if the checkpointed offset is out of range.
    pub fn reset_invalid_cleaner_checkpoint(&mut self) {
        if self.has_invalid_cleaner_checkpoint() {
            self.mark_skipped_records(self.cleanable_start());
            self.lifecycle.first_dirty = Some(self.cleanable_start());
        }
    }

    /// Marks the known flaw `skipped-tombstone` if the cleaner continues at `first_dirty` without having read the
    /// deleted records before it.
    fn mark_skipped_records(&self, first_dirty: Offset) {
        let cleaned = self.lifecycle.first_dirty.unwrap_or(Offset::ZERO);
        if cleaned < first_dirty {
            let skipped = cleaned..=Offset(first_dirty.0 - 1);
            flaw::mark("skipped-tombstone", Subject::of(self.partition).with_offsets(skipped));
        }
    }

    /// Returns the first batch of more than `limit` bytes that a round of compaction up to `end` must read.
    pub(crate) fn first_oversized_batch(&self, end: Offset, limit: u64) -> Option<&BatchInfo> {
        let segments = self.closed.iter().take_while(|segment| segment.base < end);
        let mut batches = segments.flat_map(|segment| &self.batches.infos()[self.batches_in(segment)]);
        batches.find(|batch| u64::from(batch.size) > limit)
    }

    /// Returns the non-active segments that overlap the offset range `from..to`.
    fn closed_between(&self, from: Offset, to: Offset) -> &[Segment] {
        if from >= to.min(self.active.base) {
            return &[];
        }
        let first = self.closed.partition_point(|segment| segment.base <= from).saturating_sub(1);
        &self.closed[first..self.closed.partition_point(|segment| segment.base < to)]
    }

    /// Returns the part of the log that the cleaner could compact now, and whether the log needs it.
    pub fn cleanable(&self, high_watermark: Offset, wall: Timestamp, disk: &dyn Disk) -> Cleanable {
        let config = &*self.config;
        let checkpoint = self.lifecycle.first_dirty.filter(|_| !self.has_invalid_cleaner_checkpoint());
        let first_dirty = checkpoint.unwrap_or(self.cleanable_start());
        let dirty = self.closed_between(first_dirty, self.active.base);
        let ago = |lag: Micros| Timestamp(wall.0.saturating_sub(lag.millis() as i64));

        let is_too_new = |segment: &&Segment| {
            config.min_compaction_lag > Micros::ZERO
                && segment.retention_timestamp(disk) > ago(config.min_compaction_lag)
        };
        let first_too_new = dirty.iter().find(is_too_new).map_or(self.active.base, |segment| segment.base);
        let first_unstable = self.producers.first_unstable(high_watermark).map(|first| first.max(self.start));
        let limits = [
            (LogCheck::MinimumCompactionLag, Some(first_too_new)),
            (
                LogCheck::CleaningAboveHighWatermark,
                self.lifecycle.rules.cleanable_end.limit(None, high_watermark),
            ),
            (LogCheck::CleaningInOpenTransaction, first_unstable),
        ];
        let mut first_uncleanable = self.active.base;
        for (check, limit) in limits {
            if let Some(base) = limit.map(|limit| self.segment_of(limit.max(first_dirty)).0.base)
                && check.decides(base < first_uncleanable)
            {
                first_uncleanable = base;
            }
        }

        let clean_bytes =
            self.segments().take_while(|segment| segment.base < first_dirty).map(|s| s.size).sum();
        let dirty_bytes = self.closed_between(first_dirty, first_uncleanable).iter().map(|s| s.size).sum();
        let is_overdue = config.max_compaction_lag.is_some_and(|lag| {
            let mut first_timestamps = dirty.iter().filter_map(|segment| segment.first_timestamp);
            first_timestamps.any(|first| first.0 > 0 && first < ago(lag))
        });
        let is_dirty = config.min_cleanable_ratio.is_exceeded_by(dirty_bytes, clean_bytes + dirty_bytes);
        let needs_cleaning = config.cleanup.compact && dirty_bytes > 0 && (is_overdue || is_dirty);
        Cleanable { first_dirty, first_uncleanable, clean_bytes, dirty_bytes, needs_cleaning }
    }
}
