//! One round of log compaction: a single pass of the log cleaner over one log (`Cleaner.doClean`,
//! `groupSegmentsBySize`, `cleanSegments`).
//!
//! The cleaner copies all segments below the offset at which the round ends, including those that earlier rounds have
//! cleaned. It groups neighbouring segments as long as their total size before cleaning fits into one segment. Each
//! group becomes one new segment, with the base offset of the group's first segment and the modification time of its
//! last.
//!
//! The broker serves requests between the steps of a round. A truncation into a non-active segment aborts the round.

use super::Cleanable;
use super::filter::{Filter, RemovedRecord, Retained};
use super::offset_map::OffsetMap;
use super::swap::{CLEANED, Replacement, Stage};
use super::transactions::CleanedTransactions;
use crate::disk::Disk;
use crate::ids::Offset;
use crate::log::batch::RecordBatch;
use crate::log::index::{OFFSET_ENTRY, TIME_ENTRY};
use crate::log::partition_log::{BatchInfo, LogError, PartitionLog};
use crate::log::segment::{self, Added, Segment};
use crate::log::transaction_index;
use crate::safety::LogCheck;
use crate::time::{Time, Timestamp};
use std::collections::VecDeque;
use std::ops::Range;
use std::sync::Arc;

/// The size of the cleaner's read buffer: half of the default `log.cleaner.io.buffer.size`.
pub(crate) const READ_BUFFER: u64 = 256 * 1024;

/// A round of compaction that is in progress.
#[derive(Clone, Debug)]
pub(in crate::log) struct Round {
    map: Arc<OffsetMap>,
    /// The offset ranges that the log cleaner has yet to copy. Each covers a group of old segments that becomes one new
    /// segment.
    groups: VecDeque<Range<Offset>>,
    transactions: CleanedTransactions,
    /// The broker's wall-clock time when this round of log compaction started.
    started: Timestamp,
    /// Tombstones and transaction markers have expired if their segment was last modified at or before this time. From
    /// Kafka 3.1 on, v2 batches expire by their delete horizon instead (KIP-534).
    expired_file_time: Timestamp,
    /// The end offset (exclusive) of a v2 batch that the log cleaner must keep even if it removes all its records. The
    /// empty batch lets a follower that fetches the compacted log reach the same end offset.
    keeps_batch_before: Option<Offset>,
    /// The compacted segment that the log cleaner is swapping in for a group of old segments, if there is one.
    replacement: Option<Replacement>,
    /// The time at which the log cleaner last performed a step of this round of compaction.
    last_step: Time,
}

/// What the log cleaner has just done while compacting a log, such as writing or renaming the files of a new segment.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum CleanerStep {
    /// The cleaner wrote and flushed the `.cleaned` files of the new segment with this base offset.
    Written(Offset),
    /// The cleaner renamed the files of the new segment with this base offset from `.cleaned` to `.swap`.
    Prepared(Offset),
    /// The new segment replaced the old segments, whose files now have the suffix `.deleted`.
    Replaced {
        /// The offsets that the new segment covers.
        offsets: Range<Offset>,
        /// The number of old segments that the compacted segment replaced.
        segments: usize,
        /// The records that the log cleaner removed when it copied the old segments into the new one.
        removed: Vec<RemovedRecord>,
    },
    /// The cleaner removed the suffix `.swap` from the files of the new segment with this base offset.
    Installed(Offset),
    /// The log cleaner has finished compacting the log up to this offset, which is stored in
    /// `cleaner-offset-checkpoint`.
    Finished(Offset),
}

impl PartitionLog {
    /// Starts a round of compaction by building the offset map, which holds at most `capacity` keys. Returns the offset
    /// at which the round will end. [`PartitionLog::continue_cleaning`] performs the remaining steps.
    ///
    /// # Errors
    /// `Corrupt` if a batch cannot be decoded. `Disk` if the disk fails.
    ///
    /// # Panics
    /// If a round is in progress.
    pub fn start_cleaning(
        &mut self,
        cleanable: &Cleanable,
        capacity: usize,
        high_watermark: Offset,
        wall: Timestamp,
        disk: &mut dyn Disk,
    ) -> Result<Offset, LogError> {
        assert!(self.lifecycle.round.is_none(), "the log of {} is already being cleaned", self.partition);
        let map = OffsetMap::build(self, cleanable, capacity.max(1), disk)?;
        self.mark_skipped_records(cleanable.first_dirty);
        let last_clean = self.segments().take_while(|segment| segment.base < cleanable.first_dirty).last();
        let retention = self.config.delete_retention.millis() as i64;
        let expired_file_time =
            last_clean.map_or(0, |last| disk.modified(last.log).0.saturating_sub(retention));
        let end = map.end;
        self.lifecycle.round = Some(Box::new(Round {
            map: Arc::new(map),
            groups: self.group_segments(end),
            transactions: CleanedTransactions::default(),
            started: wall,
            expired_file_time: Timestamp(expired_file_time),
            keeps_batch_before: self
                .lifecycle
                .rules
                .last_batch
                .kept_before(cleanable.first_uncleanable, high_watermark),
            replacement: None,
            last_step: Time::ZERO,
        }));
        Ok(end)
    }

    /// Performs the next step of the current round of log compaction. Returns `None` if there is no round, because it
    /// has finished or was aborted.
    ///
    /// # Errors
    /// `Corrupt` if a batch cannot be decoded: the round then ends. `Disk` if the disk fails.
    pub fn continue_cleaning(
        &mut self,
        now: Time,
        disk: &mut dyn Disk,
    ) -> Result<Option<CleanerStep>, LogError> {
        let Some(mut round) = self.lifecycle.round.take() else { return Ok(None) };
        round.last_step = now;
        let step = if let Some(replacement) = &mut round.replacement {
            let step = self.advance_replacement(replacement, now, disk)?;
            round.replacement.take_if(|replacement| replacement.stage == Stage::Installed);
            step
        } else if let Some(group) = round.groups.pop_front() {
            let base = group.start;
            round.replacement = Some(self.write_cleaned(group, &mut round, now, disk)?);
            CleanerStep::Written(base)
        } else {
            self.lifecycle.first_dirty = Some(round.map.end);
            return Ok(Some(CleanerStep::Finished(round.map.end)));
        };
        self.lifecycle.round = Some(round);
        Ok(Some(step))
    }

    /// Aborts the compaction of this log, if one is in progress. A cleaned segment that was already renamed to `.swap`
    /// still replaces the old segments. In Kafka, the cleaner holds the log's lock from that rename on, so it cannot be
    /// interrupted.
    pub(crate) fn abort_cleaning(&mut self, disk: &mut dyn Disk) -> Result<(), LogError> {
        let Some(round) = self.lifecycle.round.take() else { return Ok(()) };
        let Some(mut replacement) = round.replacement else { return Ok(()) };
        if replacement.stage == Stage::Written {
            return self.discard_cleaned(&replacement.segment, disk);
        }
        while replacement.stage != Stage::Installed {
            self.advance_replacement(&mut replacement, round.last_step, disk)?;
        }
        Ok(())
    }

    fn discard_cleaned(&self, cleaned: &Segment, disk: &mut dyn Disk) -> Result<(), LogError> {
        cleaned.close(disk);
        Ok(segment::delete_with_suffix(&self.directory, cleaned.base, CLEANED, disk)?)
    }

    /// Divides the segments that start below `end` into groups, each of which fits into one segment.
    fn group_segments(&self, end: Offset) -> VecDeque<Range<Offset>> {
        let config = &*self.config;
        let limits = [config.segment_bytes, config.segment_index_bytes, config.segment_index_bytes];
        let mut groups: VecDeque<Range<Offset>> = VecDeque::new();
        let mut used = [0; 3];
        let ends = self.segments().skip(1).map(|next| next.base);
        for (segment, next) in self.closed.iter().zip(ends).take_while(|(segment, _)| segment.base < end) {
            let sizes = [
                segment.size,
                segment.offset_index.entries * OFFSET_ENTRY,
                segment.time_index.entries * TIME_ENTRY,
            ];
            let together: [u64; 3] = std::array::from_fn(|file| used[file] + sizes[file]);
            let fits = together.iter().zip(limits).all(|(size, limit)| *size <= limit);
            let offsets_fit = |group: &Range<Offset>| {
                let overflows = segment.size > 0 && next - group.start - 1 > i64::from(i32::MAX);
                !LogCheck::OffsetOverflow.decides(overflows)
            };
            match groups.back_mut().filter(|group| fits && offsets_fit(group)) {
                Some(group) => (group.end, used) = (next, together),
                None => {
                    groups.push_back(segment.base..next);
                    used = sizes;
                }
            }
        }
        groups
    }

    /// Copies the records that compaction retains from a group of segments into one new segment with `.cleaned` files,
    /// and flushes that segment.
    fn write_cleaned(
        &self,
        group: Range<Offset>,
        round: &mut Round,
        now: Time,
        disk: &mut dyn Disk,
    ) -> Result<Replacement, LogError> {
        let segment = Segment::create_with_suffix(&self.directory, group.start, CLEANED, now, disk)?;
        let mut new = Replacement::new(segment, group.clone());
        let sources = self.closed_between(group.start, group.end);
        if let Err(error) =
            sources.iter().try_for_each(|source| self.copy_segment(source, round, &mut new, disk))
        {
            self.discard_cleaned(&new.segment, disk)?;
            return Err(error);
        }
        new.segment.finish_time_index(disk)?;
        new.segment.flush(disk)?;
        let aborts = round.transactions.take_index_entries();
        if LogCheck::AbortsOfCleanedSegment.decides(!aborts.is_empty()) {
            new.aborts = aborts;
        }
        let index = segment::path(&self.directory, group.start, transaction_index::SUFFIX) + CLEANED;
        transaction_index::write_flushed(&index, &new.aborts, disk)?;
        let modified = sources.last().map_or(round.started, |last| disk.modified(last.log));
        disk.set_modified(new.segment.log, modified);
        Ok(new)
    }

    /// Filters the batches of one old segment, and appends what remains to the new segment.
    fn copy_segment(
        &self,
        source: &Segment,
        round: &mut Round,
        new: &mut Replacement,
        disk: &mut dyn Disk,
    ) -> Result<(), LogError> {
        let rules = &self.lifecycle.rules;
        if !rules.cleaned_transactions.spans_segments() {
            round.transactions.forget();
        }
        let source_end = self.segment_of(source.base).1.unwrap_or(self.end);
        let known_until = rules.cleaned_aborts.collected_until(source_end, round.map.end);
        round.transactions.add_aborted(self.aborts.overlapping(source.base.max(self.start), known_until));
        let mut removed = Vec::new();
        let mut filter = Filter {
            log: self,
            map: &round.map,
            started: round.started,
            segment_has_expired: disk.modified(source.log) <= round.expired_file_time,
            keeps_batch_before: round.keeps_batch_before,
            transactions: &mut round.transactions,
            removed: &mut removed,
        };
        let (mut buffer, mut bytes_read) = (Vec::new(), 0);
        for number in self.batches_in(source) {
            let batch = self.read_batch(source, number, disk)?;
            if rules.indexes_each_batch || bytes_read + batch.size() > READ_BUFFER {
                self.append_retained(std::mem::take(&mut buffer), new, disk)?;
                bytes_read = 0;
            }
            bytes_read += batch.size();
            buffer.extend(filter.apply(batch)?);
        }
        new.removed.append(&mut removed);
        self.append_retained(buffer, new, disk)
    }

    /// Appends the batches that the log cleaner keeps to the cleaned segment. Each call adds at most one entry to each
    /// of the segment's indexes.
    fn append_retained(
        &self,
        retained: Vec<Retained>,
        new: &mut Replacement,
        disk: &mut dyn Disk,
    ) -> Result<(), LogError> {
        let Some(last_record) = retained.last().map(|last| last.last_record) else { return Ok(()) };
        let batches: Vec<RecordBatch> = retained.into_iter().map(|retained| retained.batch).collect();
        let mut added = Added::of(batches[0].header.base_offset, &batches);
        if !self.lifecycle.rules.indexes_each_batch {
            added.last_offset = last_record;
        }
        let mut position = new.segment.size as u32;
        new.segment.append(
            &batches,
            &added,
            self.config.index_interval_bytes,
            self.rules.index_entry,
            disk,
        )?;
        for info in batches.iter().map(|batch| BatchInfo::of(&batch.header)) {
            new.batches.push((info, position));
            position += info.size;
        }
        Ok(())
    }
}
