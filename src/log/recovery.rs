//! Opens an existing log, and recovers it if the broker's last shutdown was not clean (`LogLoader`).
//!
//! 1. An interrupted replacement of compacted segments is completed (`cleaner/swap.rs`). Leftover files are deleted:
//!    `.deleted`, `.cleaned`, `.swap` and `.tmp` files, and indexes without a `.log` file.
//! 2. Every `.log` file is a segment. A segment with a missing or corrupt index is always recovered.
//! 3. After an unclean shutdown, the segment that contains the recovery point and all later ones are recovered. The
//!    length, format, CRC and offset order of each batch are checked, and the file is truncated at the first invalid
//!    batch. Both indexes are rebuilt, and newer epochs are added to the leader epoch cache. If a segment has an
//!    invalid batch, all later segments are deleted.
//! 4. A log that then ends below its start offset is emptied. A log without segments gets a new one.
//! 5. The leader epoch cache is truncated to the log's range. The new recovery point depends on the Kafka release.
//! 6. The state of idempotent producers and their transactions is rebuilt from the newest snapshot and the batches
//!    after it ([`super::producer_state`]). The transaction index of each recovered segment is rebuilt.
//!
//! A power failure can undo an earlier truncation. A segment then ends with old batches whose offsets belong to the
//! next segment. The simulated broker removes those batches and keeps the later segments. Kafka leaves the batches in
//! place, but never reads them: it looks for their offsets in the next segment.
//!
//! For segments that are not recovered, only the batch headers are read, to build the in-memory index. Kafka does not
//! read those segments at all. If a header is invalid, the simulated broker recovers the segment, whereas Kafka would
//! fail when a read reaches it.
//!
//! Each entry in a format before v2 is checked like a batch. For a compressed entry, a rebuilt index stores the last
//! offset, even in the releases that otherwise store the first.
//!
//! Left out: segment splitting (KAFKA-6264).

use super::batch::{BatchHeader, RecordBatch};
use super::batch_index::BatchIndex;
use super::checkpoint::{self, CheckpointError};
use super::cleaner::swap;
use super::index::{OffsetIndex, TimeIndex, TimestampOffset};
use super::leader_epochs::LeaderEpochs;
use super::partition_log::{BatchInfo, LogError, LogRules, PartitionLog};
use super::partition_metadata;
use super::producer_state::{self, ProducerStates};
use super::records::COMPRESSION;
use super::segment::{self, Segment, unless_missing};
use super::transaction_index::{self, TransactionIndex};
use crate::collections::SortedSet;
use crate::config::TopicConfig;
use crate::disk::{Disk, DiskError, HEADER_LENGTH};
use crate::ids::{LeaderEpoch, Offset, TopicPartition};
use crate::rules::broker::index_entry::IndexEntry;
use crate::rules::broker::recovered_epochs::RecoveredEpochs;
use crate::rules::planted::Planted;
use crate::safety::LogCheck;
use crate::time::{Time, Timestamp};
use std::ops::Range;
use std::sync::Arc;

/// What a broker knows about a log before it opens the log: the checkpointed offsets, and whether the last shutdown was
/// clean.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct Known {
    /// Whether the broker's last shutdown was clean.
    pub clean: bool,
    /// The recovery point from `recovery-point-offset-checkpoint`.
    pub recovery_point: Offset,
    /// The log start offset from `log-start-offset-checkpoint`.
    pub start_offset: Offset,
}

/// A report of the recovery work that was done when a log was opened.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Recovery {
    /// The base offset of the first recovered segment, or `None` if no segment was recovered.
    pub from: Option<Offset>,
    /// The number of segments that were recovered.
    pub segments: usize,
    /// The number of bytes that recovery removed from the log, including the bytes of deleted segments.
    pub cut_bytes: u64,
    /// The number of segments that were deleted because an earlier segment was truncated.
    pub deleted_segments: usize,
    /// The log end offset after recovery.
    pub end: Offset,
}

/// What a broker did with the files of an interrupted compaction when it opened a log.
#[derive(Clone, Debug, Default)]
pub(crate) struct InterruptedCompaction {
    /// The base offsets of the cleaned segments whose `.swap` files replaced the old segments.
    pub completed: SortedSet<Offset>,
    /// The base offsets of the segments that the log cleaner had not finished writing. Their files were deleted when
    /// the log was opened.
    pub discarded: SortedSet<Offset>,
}

/// The result of scanning a segment.
struct Scan {
    batches: Vec<(BatchInfo, u32)>,
    /// The length of the valid part of the segment file: the bytes up to the end of the last valid batch.
    valid: u64,
    /// Whether the scanned segment contains a batch from an idempotent producer.
    has_producers: bool,
    /// Whether the scan of the segment stopped because it reached a valid batch whose offsets belong to the next
    /// segment. Such a batch reappears if a truncation was not flushed before a power failure.
    overlaps: bool,
}

impl PartitionLog {
    /// Opens the log in `directory/topic-n`.
    ///
    /// # Errors
    /// `Corrupt` if the leader epoch checkpoint or another metadata file is malformed. `Disk` if the disk fails.
    pub fn open(
        directory: &str,
        partition: TopicPartition,
        config: &TopicConfig,
        rules: LogRules,
        known: Known,
        now: Time,
        disk: &mut dyn Disk,
    ) -> Result<(PartitionLog, Recovery), LogError> {
        PartitionLog::open_at(
            format!("{directory}/{partition}").into(),
            partition,
            config,
            rules,
            known,
            now,
            disk,
        )
    }

    /// Returns what the broker did with the files of an interrupted compaction when it opened this log: which cleaned
    /// segments it swapped in, and which it deleted. Returns `None` if there were no such files.
    pub(crate) fn interrupted_compaction(&self) -> Option<&InterruptedCompaction> {
        self.lifecycle.interrupted.as_deref()
    }

    /// Opens a partition's log. `directory` is the path of the partition's directory, not of the log directory above
    /// it.
    pub(super) fn open_at(
        directory: Arc<str>,
        partition: TopicPartition,
        config: &TopicConfig,
        rules: LogRules,
        known: Known,
        now: Time,
        disk: &mut dyn Disk,
    ) -> Result<(PartitionLog, Recovery), LogError> {
        let Files { bases, snapshots, aborts, interrupted } = clear_leftovers(&directory, disk)?;
        let lines = match rules.epoch_cache {
            true => {
                checkpoint::read_epochs(&format!("{directory}/{}", super::leader_epochs::FILE_NAME), disk)
            }
            false => Ok(Vec::new()),
        };
        let lines = lines.map_err(to_log_error)?;
        let topic_id = partition_metadata::read(&directory, disk).map_err(to_log_error)?;
        let epochs = LeaderEpochs::read(rules.epoch_entries, &lines);
        let mut opening = Opening {
            directory: &directory,
            config,
            index_entry: rules.index_entry,
            recovered_epochs: rules.recovered_epochs,
            planted: rules.planted,
            epochs,
            segments: Vec::new(),
            batches: BatchIndex::default(),
            indexed_aborts: aborts,
            aborts: TransactionIndex::default(),
            has_producers: !snapshots.is_empty(),
            recovered_bytes: 0,
            report: Recovery::default(),
        };
        let held = bases.partition_point(|base| *base <= known.recovery_point).saturating_sub(1);
        for (number, base) in bases.iter().enumerate() {
            let recover = LogCheck::RecoveryAfterUncleanShutdown.decides(!known.clean && number >= held);
            let next = bases.get(number + 1).copied().unwrap_or(Offset(i64::MAX));
            let (cut, overlaps) = opening.load(*base..next, recover, now, disk)?;
            opening.report.cut_bytes += cut;
            let has_later = number + 1 < bases.len();
            if LogCheck::SegmentsAfterInvalidBatch.decides(recover && cut > 0 && !overlaps && has_later) {
                for later in &bases[number + 1..] {
                    opening.delete(*later, disk)?;
                }
                break;
            }
        }
        let Opening { has_producers, recovered_bytes, .. } = opening;
        let (mut log, report) = opening.finish(partition, rules, known, now, disk)?;
        log.topic_id = topic_id;
        log.lifecycle.recovered_bytes = recovered_bytes;
        // An earlier segment may have been recovered alone, for the lack of an index.
        let first_unflushed = bases.get(held).copied().filter(|_| !known.clean).unwrap_or(log.active.base);
        let first_recovered = report.from.unwrap_or(log.active.base);
        log.lifecycle.first_loaded = Some(first_recovered.max(first_unflushed.min(log.active.base)));
        log.lifecycle.interrupted = interrupted.map(Box::new);
        log.producers = ProducerStates::with_snapshots(snapshots);
        if has_producers {
            // Rebuild the producer state from the recovered segments, and write a new snapshot at once.
            let recovered = report.from;
            if let Some(from) = recovered {
                let is_suspect = |offset| LogCheck::SnapshotOfRecoveredSegment.decides(offset > from);
                log.producers.delete_snapshots(&directory, is_suspect, disk)?;
            }
            log.learn_producers(true, disk)?;
            if recovered.is_some() {
                log.producers.take_snapshot(&directory, log.end, &rules, disk)?;
            }
        }
        if rules.epoch_cache && log.epochs() != lines {
            log.write_epochs(disk)?;
        }
        Ok((log, report))
    }
}

fn to_log_error(error: CheckpointError) -> LogError {
    match error {
        CheckpointError::Malformed => LogError::Corrupt,
        CheckpointError::Disk(error) => LogError::Disk(error),
    }
}

/// The segment, snapshot and transaction index files found in a partition's directory. Each list has the offsets from
/// the file names, in ascending order.
struct Files {
    /// The base offsets of the segments.
    bases: Vec<Offset>,
    /// The offsets of the producer snapshots.
    snapshots: Vec<Offset>,
    /// The base offsets of the segments that have a transaction index.
    aborts: Vec<Offset>,
    interrupted: Option<InterruptedCompaction>,
}

/// Deletes the temporary and orphaned files that a crash may have left, and lists the remaining files.
fn clear_leftovers(directory: &str, disk: &mut dyn Disk) -> Result<Files, DiskError> {
    let mut names = disk.list(directory)?;
    let interrupted = swap::recover(directory, &names, disk)?;
    if interrupted.as_ref().is_some_and(|found| !found.completed.is_empty()) {
        names = disk.list(directory)?;
    }
    let with = |suffix| names.iter().filter_map(move |name| segment::base_offset(name, suffix));
    let bases: Vec<Offset> = with(".log").collect();
    for name in &names {
        let leftover = [".deleted", ".cleaned", ".swap", ".tmp"].iter().any(|suffix| name.ends_with(suffix));
        let index = INDEXES.iter().find_map(|suffix| segment::base_offset(name, suffix));
        if leftover || index.is_some_and(|base| !bases.contains(&base)) {
            disk.delete(&format!("{directory}/{name}"))?;
        }
    }
    let snapshots = with(producer_state::SUFFIX).collect();
    let aborts = with(transaction_index::SUFFIX).filter(|base| bases.contains(base)).collect();
    Ok(Files { bases, snapshots, aborts, interrupted })
}

/// The suffixes of the index files, which are deleted if their `.log` file is missing.
const INDEXES: [&str; 3] = [".index", ".timeindex", transaction_index::SUFFIX];

/// The intermediate state of a log while its segments are loaded and recovered.
struct Opening<'a> {
    directory: &'a Arc<str>,
    config: &'a TopicConfig,
    index_entry: IndexEntry,
    recovered_epochs: RecoveredEpochs,
    planted: Planted,
    epochs: LeaderEpochs,
    segments: Vec<Segment>,
    batches: BatchIndex,
    /// The base offsets of the segments that have a transaction index file.
    indexed_aborts: Vec<Offset>,
    aborts: TransactionIndex,
    /// Whether a snapshot or a scanned batch shows that an idempotent producer has written to the log.
    has_producers: bool,
    recovered_bytes: u64,
    report: Recovery,
}

impl Opening<'_> {
    /// Opens one log segment, and recovers it if necessary. `offsets` is the range from its base offset to the next
    /// segment's base offset.
    ///
    /// Returns `(truncated_bytes, overlaps)`. `overlaps` is true if recovery truncated the segment only because it
    /// ended with batches whose offsets belong to the next segment.
    fn load(
        &mut self,
        offsets: Range<Offset>,
        recover: bool,
        now: Time,
        disk: &mut dyn Disk,
    ) -> Result<(u64, bool), LogError> {
        let base = offsets.start;
        let log = disk.open(&segment::path(self.directory, base, ".log"), false)?;
        let size = disk.length(log);
        let newly_made = !disk.exists(&segment::path(self.directory, base, ".timeindex"));
        let no_index = !disk.exists(&segment::path(self.directory, base, ".index"));
        let offset_file = disk.open(&segment::path(self.directory, base, ".index"), true)?;
        let time_file = disk.open(&segment::path(self.directory, base, ".timeindex"), true)?;
        let offset_index = OffsetIndex::load(offset_file, disk)?;
        let time_index = TimeIndex::load(time_file, base, disk)?;
        let has_aborts = self.indexed_aborts.contains(&base);
        let aborts_are_sound = !has_aborts || self.aborts.load(self.directory, base, disk)?;
        let sound = !no_index
            && (!newly_made || size == 0)
            && offset_index.is_ok()
            && time_index.is_ok()
            && aborts_are_sound;
        let rebuilds = recover || LogCheck::CorruptIndex.decides(!sound);
        let offset_index = offset_index.unwrap_or(OffsetIndex::empty(offset_file));
        let time_index = time_index.unwrap_or(TimeIndex::empty(time_file, base));
        let mut segment = Segment {
            base,
            log,
            size,
            offset_index,
            time_index,
            largest_timestamp: time_index.last,
            bytes_since_entry: 0,
            first_timestamp: None,
            created: now,
        };
        let lowest = self.batches.infos().last().map_or(base, |info| info.last_offset + 1).max(base);
        let allowed = lowest..offsets.end;
        let mut scan = scan(&segment, allowed.clone(), rebuilds, disk)?;
        if rebuilds || scan.valid < size {
            if !rebuilds {
                scan = self::scan(&segment, allowed, true, disk)?;
            }
            if self.planted.recovers_one_short()
                && let Some((_, position)) = scan.batches.pop()
            {
                scan.valid = u64::from(position);
            }
            if has_aborts {
                // Empty the segment's transaction index. Its aborted transactions are added again when the producer
                // state is rebuilt.
                self.aborts.reset(self.directory, base, disk)?;
            }
            self.recover(&mut segment, &scan, disk)?;
        }
        let overlaps = scan.overlaps;
        self.has_producers |= scan.has_producers;
        segment.first_timestamp = scan.batches.first().map(|(info, _)| info.max_timestamp);
        for (info, position) in scan.batches {
            self.batches.push(info, position);
        }
        self.segments.push(segment);
        Ok((size - segment.size, overlaps))
    }

    /// Truncates a segment to the valid batches that the scan found, and rebuilds its indexes.
    fn recover(&mut self, segment: &mut Segment, scan: &Scan, disk: &mut dyn Disk) -> Result<(), LogError> {
        self.report.segments += 1;
        self.recovered_bytes += segment.size;
        self.report.from.get_or_insert(segment.base);
        disk.truncate(segment.offset_index.file, 0)?;
        disk.truncate(segment.time_index.file, 0)?;
        segment.offset_index = OffsetIndex::empty(segment.offset_index.file);
        segment.time_index = TimeIndex::empty(segment.time_index.file, segment.base);
        segment.largest_timestamp = TimestampOffset { timestamp: Timestamp::NONE, offset: segment.base };
        let mut last_entry = 0;
        for (info, position) in &scan.batches {
            let position = u64::from(*position);
            segment.see(info.max_timestamp, info.last_offset);
            if position - last_entry > self.config.index_interval_bytes {
                let offset = self.index_entry.offset(info.base_offset, info.last_offset);
                segment.add_entries(offset, position, disk)?;
                last_entry = position;
            }
            let enters = self.recovered_epochs.enters(info.epoch, self.epochs.latest());
            if LogCheck::EpochOfRecoveredBatch.decides(enters) {
                self.epochs.assign(info.epoch, info.base_offset);
            }
        }
        if LogCheck::InvalidSegmentEnd.decides(scan.valid < segment.size) {
            disk.truncate(segment.log, scan.valid)?;
            segment.size = scan.valid;
        }
        Ok(segment.finish_time_index(disk)?)
    }

    /// Deletes a segment during log recovery, because recovery has truncated an earlier segment.
    fn delete(&mut self, base: Offset, disk: &mut dyn Disk) -> Result<(), LogError> {
        let log = disk.open(&segment::path(self.directory, base, ".log"), false)?;
        self.report.cut_bytes += disk.length(log);
        self.report.deleted_segments += 1;
        disk.close(log);
        let aborts = self.indexed_aborts.contains(&base).then_some(transaction_index::SUFFIX);
        for suffix in segment::SUFFIXES.into_iter().chain(aborts) {
            unless_missing(disk.delete(&segment::path(self.directory, base, suffix)))?;
        }
        Ok(())
    }

    fn finish(
        mut self,
        partition: TopicPartition,
        rules: LogRules,
        known: Known,
        now: Time,
        disk: &mut dyn Disk,
    ) -> Result<(PartitionLog, Recovery), LogError> {
        let end = self.batches.infos().last().map(|info| info.last_offset + 1);
        let last_base = self.segments.last().map(|segment| segment.base);
        let at_start = rules.lost_segments.begins_at_start();
        let first = if at_start { known.start_offset } else { Offset::ZERO };
        let mut end = end.max(last_base).unwrap_or(first);
        if LogCheck::LogEndBelowStart.decides(end < known.start_offset && at_start) {
            for segment in &self.segments {
                self.report.cut_bytes += segment.size;
                segment.delete(self.directory, disk)?;
            }
            self.aborts.delete_files(self.directory, |_| true, disk)?;
            self.segments.clear();
            self.batches.truncate(0);
            self.epochs.clear();
            end = known.start_offset;
        }
        let active = match self.segments.pop() {
            Some(active) => active,
            None => Segment::create(self.directory, end, now, disk)?,
        };
        assert!(active.base <= end, "the active segment of {partition} starts past the log end offset {end}");
        let first_base = self.segments.first().map_or(active.base, |first| first.base);
        let start = known.start_offset.max(first_base);
        if LogCheck::EpochsAfterRecovery.decides(self.epochs.has_start_from(end)) {
            self.epochs.truncate_from_end(end);
        }
        self.epochs.truncate_from_start(start);
        if !rules.epoch_cache {
            self.epochs.clear();
        }
        self.report.end = end;
        let log = PartitionLog {
            partition,
            directory: self.directory.clone(),
            config: Arc::new(self.config.clone()),
            rules,
            closed: Arc::new(self.segments),
            active,
            batches: self.batches,
            epochs: self.epochs,
            producers: ProducerStates::default(),
            aborts: self.aborts,
            start,
            end,
            recovery_point: rules.recovered_point.after_loading(known.clean, known.recovery_point, end),
            last_flush: now,
            topic_id: None,
            lifecycle: Default::default(),
        };
        Ok((log, self.report))
    }
}

/// Reads the batches of a segment in order, and stops at the first invalid batch. A batch is invalid if it is
/// incomplete, is out of order, or has offsets outside the range `allowed`. If `check` is true, a wrong CRC also makes
/// it invalid.
fn scan(
    segment: &Segment,
    allowed: Range<Offset>,
    check: bool,
    disk: &mut dyn Disk,
) -> Result<Scan, LogError> {
    let mut scan = Scan { batches: Vec::new(), valid: 0, has_producers: false, overlaps: false };
    let mut lowest = allowed.start;
    while let Some(batch) = batch_at(segment, scan.valid, check, disk)? {
        let header = &batch.header;
        let ordered = header.base_offset >= lowest
            && header.last_offset_delta >= 0
            && header.base_offset.0.checked_add(i64::from(header.last_offset_delta)).is_some()
            && header.last_offset() < allowed.end
            && segment.fits(header.last_offset());
        if !ordered || LogCheck::ChecksumInRecovery.decides(check && !batch.is_valid()) {
            scan.overlaps = header.base_offset >= allowed.end && batch.is_valid();
            break;
        }
        let Ok(position) = u32::try_from(scan.valid) else { break };
        scan.batches.push((BatchInfo::of(header), position));
        scan.valid += header.size();
        scan.has_producers |= header.producer_id >= 0;
        lowest = header.next_offset();
    }
    Ok(scan)
}

/// Reads the batch at byte `position` of a segment, or returns `None` if no complete batch is stored there. If
/// `with_records` is false, the result may contain only the batch header.
fn batch_at(
    segment: &Segment,
    position: u64,
    with_records: bool,
    disk: &mut dyn Disk,
) -> Result<Option<RecordBatch>, LogError> {
    if let Some(extent) = disk.extent(segment.log, position)?
        && extent.header_length > 0
    {
        let header = BatchHeader::decode(&extent.header).filter(|header| is_whole(header, segment, position));
        // The simulated disk still has the buffers of the append at this position. Reuse them only if their size
        // matches the batch length in the header. Otherwise the header is corrupt: the code below then reads as many
        // bytes as the header says, and the batch fails its CRC check.
        let as_appended = |header: &BatchHeader| {
            header.length() == usize::from(extent.header_length) && header.size() == extent.length()
        };
        if let Some(header) = header.filter(as_appended) {
            return Ok(Some(RecordBatch::of_extent(header, extent)));
        }
    }
    let bytes = disk.read(segment.log, position, HEADER_LENGTH)?;
    let header = BatchHeader::decode(&bytes).filter(|header| is_whole(header, segment, position));
    let Some(header) = header else { return Ok(None) };
    // Always read the records of a compressed message of format v0 or v1. They must be counted, because these formats
    // have no record count in the header.
    let must_open = header.magic < 2 && header.attributes & COMPRESSION != 0;
    let records = match with_records || must_open {
        true => disk.read(
            segment.log,
            position + header.length() as u64,
            header.size() as usize - header.length(),
        )?,
        false => bytes::Bytes::new(),
    };
    Ok(Some(RecordBatch::new(header, records)))
}

fn is_whole(header: &BatchHeader, segment: &Segment, position: u64) -> bool {
    matches!(header.magic, 0..=2)
        && header.size() >= header.length() as u64
        && header.size() <= segment.size - position
        && header.partition_leader_epoch >= LeaderEpoch::NONE
}
