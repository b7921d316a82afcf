//! One segment of a log: `.log`, `.index` and `.timeindex`, named by base offset (`LogSegment`).
//!
//! An append writes a batch, or all messages of a message set, and updates the segment's largest timestamp. If more
//! than `index.interval.bytes` were written since the last index entry, the append also updates the indexes:
//!
//! - The offset index gets the file position of the append, with its first or last offset. Which offset depends on the
//!   Kafka release (rule `index-entry`).
//! - The time index gets the segment's largest timestamp, if that has increased.
//!
//! A segment is rolled before an append if any of the following is true:
//!
//! - The append would make the segment larger than `segment.bytes`.
//! - The largest timestamp of the append is more than `segment.ms` after that of the segment's first batch. If the
//!   first batch has no timestamp, the time since the segment was created is used instead. `max.compaction.lag.ms`
//!   and `segment.jitter.ms` shorten that limit.
//! - An index is full (`segment.index.bytes`).
//! - The last offset of the append does not fit into the 32 bits of an index entry.
//!
//! When a segment is rolled or closed, its largest timestamp is added to the time index regardless of the interval.
//!
//! [`super::transaction_index`] and [`super::producer_state`] describe the other files of a segment.
//!
//! Left out: preallocation. A Kafka follower adds at most one index entry for a whole fetch response (up to 4.0). In
//! Trial, a follower decides that for each batch.

use super::batch::RecordBatch;
use super::batch_index::BatchIndex;
use super::index::{OffsetIndex, TimeIndex, TimestampOffset};
use super::partition_log::BatchInfo;
use crate::config::TopicConfig;
use crate::disk::{Disk, DiskError, FileId};
use crate::ids::Offset;
use crate::rules::broker::index_entry::IndexEntry;
use crate::safety::LogCheck;
use crate::time::{Micros, Time, Timestamp};

/// A segment of a log.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct Segment {
    /// The base offset, after which the files are named. No record in the segment has a lower offset.
    pub base: Offset,
    /// The `.log` file.
    pub log: FileId,
    /// The length of the `.log` file in bytes.
    pub size: u64,
    /// The `.index` file.
    pub offset_index: OffsetIndex,
    /// The `.timeindex` file.
    pub time_index: TimeIndex,
    /// The largest timestamp in the segment, and its offset.
    pub largest_timestamp: TimestampOffset,
    /// Bytes appended since the last index entry.
    pub bytes_since_entry: u64,
    /// The largest timestamp of the segment's first batch, from which the segment's age is measured.
    pub first_timestamp: Option<Timestamp>,
    /// When the segment was created or, if it existed before the broker started, when it was opened.
    pub created: Time,
}

/// A summary of the batches in one append.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct Added {
    /// The offset of the first appended record.
    pub first_offset: Offset,
    /// The offset of the last appended record.
    pub last_offset: Offset,
    /// The total size of the appended batches, in bytes.
    pub size: u64,
    /// The largest timestamp among the appended batches, and the last offset of the batch that contains it. If several
    /// batches contain that timestamp, the earliest batch is used.
    pub largest_timestamp: TimestampOffset,
}

impl Added {
    /// Computes the offsets, size and largest timestamp of one append to a segment. `first_offset` is a separate
    /// argument because, before format v2, the header of a compressed message set has only the last offset.
    pub fn of(first_offset: Offset, entries: &[RecordBatch]) -> Added {
        let time = |entry: &RecordBatch| TimestampOffset {
            timestamp: entry.header.max_timestamp,
            offset: entry.header.last_offset(),
        };
        let (first, last) = entries.first().zip(entries.last()).expect("an append has at least one batch");
        let mut added = Added {
            first_offset,
            last_offset: last.header.last_offset(),
            size: 0,
            largest_timestamp: time(first),
        };
        for entry in entries {
            added.size += entry.size();
            if entry.header.max_timestamp > added.largest_timestamp.timestamp {
                added.largest_timestamp = time(entry);
            }
        }
        added
    }
}

/// Returns the path of the segment file with the given suffix, such as `.log`.
pub fn path(directory: &str, base: Offset, suffix: &str) -> String {
    // `{:020}` would write each zero separately, and the cleaner names thousands of files in a run.
    const ZEROS: &str = "00000000000000000000";
    let digits = base.0.unsigned_abs().to_string();
    let sign = if base.0 < 0 { "-" } else { "" };
    [directory, "/", sign, &ZEROS[sign.len() + digits.len()..], &digits, suffix].concat()
}

/// Parses the base offset from a file name, if the name is that of a segment file with this suffix.
pub fn base_offset(name: &str, suffix: &str) -> Option<Offset> {
    let digits = name.strip_suffix(suffix)?;
    let all_digits = !digits.is_empty() && digits.bytes().all(|byte| byte.is_ascii_digit());
    digits.parse().ok().filter(|_| all_digits).map(Offset)
}

/// The reason why a log rolled its active segment.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum RollReason {
    /// The log was rolled because the append would have made the segment larger than `segment.bytes`. Holds the value
    /// of that setting.
    Size(u64),
    /// The log was rolled because the active segment was older than its maximum age (`limit`) minus a random `jitter`.
    Age {
        /// The setting that limits the age: `segment.ms` or `max.compaction.lag.ms`.
        setting: &'static str,
        /// The maximum age of a segment: the value of `segment.ms` or `max.compaction.lag.ms`.
        limit: Micros,
        /// The random amount, bounded by `segment.jitter.ms`, by which this segment's maximum age was reduced.
        jitter: Micros,
    },
    /// The log was rolled because the offset index or the time index was full. Holds the value of
    /// `segment.index.bytes`.
    FullIndex(u64),
    /// The log was rolled because the last offset to append was too far from the segment's base offset. An index entry
    /// has only 32 bits for the difference.
    OffsetOverflow,
    /// The log was rolled so that retention could delete the active segment.
    Retention,
}

/// The suffixes of the files every segment has.
pub const SUFFIXES: [&str; 3] = [".log", ".index", ".timeindex"];

/// Returns the paths of all files that the segment at `base` can have, without a temporary suffix.
fn all_paths(directory: &str, base: Offset) -> impl Iterator<Item = String> {
    let suffixes = SUFFIXES.into_iter().chain([super::transaction_index::SUFFIX]);
    suffixes.map(move |suffix| path(directory, base, suffix))
}

/// Renames the files of a segment by replacing the extra suffix `from`, such as `.cleaned`, with `to`. An empty suffix
/// stands for the regular file names. Skips missing files: see [`super::missing_files`].
pub(super) fn change_suffix(
    directory: &str,
    base: Offset,
    from: &str,
    to: &str,
    disk: &mut dyn Disk,
) -> Result<(), DiskError> {
    all_paths(directory, base)
        .try_for_each(|path| unless_missing(disk.rename(&[&path, from].concat(), &(path + to))))
}

/// Deletes the files of the segment at `base` whose names end in the extra `suffix`, such as `.deleted`. With an empty
/// `suffix`, deletes the segment's regular files.
pub(super) fn delete_with_suffix(
    directory: &str,
    base: Offset,
    suffix: &str,
    disk: &mut dyn Disk,
) -> Result<(), DiskError> {
    all_paths(directory, base).try_for_each(|path| unless_missing(disk.delete(&(path + suffix))))
}

/// Converts a "file not found" error into success, and returns any other result unchanged.
pub(super) fn unless_missing(result: Result<(), DiskError>) -> Result<(), DiskError> {
    match result {
        Err(DiskError::NotFound) => Ok(()),
        other => other,
    }
}

impl Segment {
    /// Creates an empty segment. Existing files with the same names are emptied.
    ///
    /// # Errors
    /// Returns an error if the disk fails.
    pub fn create(
        directory: &str,
        base: Offset,
        now: Time,
        disk: &mut dyn Disk,
    ) -> Result<Segment, DiskError> {
        Segment::create_with_suffix(directory, base, "", now, disk)
    }

    /// Creates an empty segment whose file names end in a temporary suffix, such as `.cleaned`.
    pub(super) fn create_with_suffix(
        directory: &str,
        base: Offset,
        temporary: &str,
        now: Time,
        disk: &mut dyn Disk,
    ) -> Result<Segment, DiskError> {
        let mut files = [FileId(0); 3];
        for (file, suffix) in files.iter_mut().zip(SUFFIXES) {
            *file = disk.open(&(path(directory, base, suffix) + temporary), true)?;
            disk.truncate(*file, 0)?;
        }
        let [log, offset_index, time_index] = files;
        let none = TimestampOffset { timestamp: Timestamp::NONE, offset: base };
        Ok(Segment {
            base,
            log,
            size: 0,
            offset_index: OffsetIndex::empty(offset_index),
            time_index: TimeIndex::empty(time_index, base),
            largest_timestamp: none,
            bytes_since_entry: 0,
            first_timestamp: None,
            created: now,
        })
    }

    /// Returns why the segment must be rolled before the append that `added` describes, if it must: the first reason
    /// that applies. Its maximum age is reduced by `jitter` milliseconds, and each index has room for `index_bytes`.
    #[inline]
    pub(super) fn roll_reason(
        &self,
        added: &Added,
        config: &TopicConfig,
        index_bytes: u64,
        jitter: u64,
        now: Time,
    ) -> Option<RollReason> {
        let limit = config.max_segment_age();
        let max_age = limit.millis() as i64 - jitter as i64;
        // Kafka's size check is `size > segment.bytes - messagesSize`. It is written as an addition here, because
        // subtracting unsigned numbers could underflow.
        if self.size + added.size > config.segment_bytes {
            Some(RollReason::Size(config.segment_bytes))
        } else if self.size > 0 && self.age(added.largest_timestamp.timestamp, now) > max_age {
            let setting = if limit < config.segment_ms { "max.compaction.lag.ms" } else { "segment.ms" };
            Some(RollReason::Age { setting, limit, jitter: Micros::from_millis(jitter as i64) })
        } else if self.offset_index.is_full(index_bytes) || self.time_index.is_full(index_bytes) {
            Some(RollReason::FullIndex(index_bytes))
        } else {
            let overflows = LogCheck::OffsetOverflow.decides(!self.fits(added.last_offset));
            overflows.then_some(RollReason::OffsetOverflow)
        }
    }

    /// Returns the age of the segment in milliseconds, for time-based rolling: `max_timestamp` (of the records to
    /// append) minus the timestamp of the segment's first batch. If that batch has no timestamp, returns the time since
    /// the segment was created.
    fn age(&self, max_timestamp: Timestamp, now: Time) -> i64 {
        match self.first_timestamp {
            Some(first) if first.0 >= 0 => max_timestamp.0.saturating_sub(first.0),
            _ => now.since(self.created).millis() as i64,
        }
    }

    /// Returns whether the difference between `offset` and the segment's base offset fits into the 32 bits of an index
    /// entry.
    pub fn fits(&self, offset: Offset) -> bool {
        (0..=i64::from(i32::MAX)).contains(&(offset.0.wrapping_sub(self.base.0)))
    }

    /// Appends record batches (format v2) or messages (format v0 or v1) to the segment, as one append.
    ///
    /// # Errors
    /// Returns an error if the disk fails. The segment must then not be used again.
    pub fn append(
        &mut self,
        entries: &[RecordBatch],
        added: &Added,
        interval: u64,
        rule: IndexEntry,
        disk: &mut dyn Disk,
    ) -> Result<(), DiskError> {
        assert!(
            self.fits(added.last_offset),
            "a segment must be rolled before an offset overflows its index entries"
        );
        for entry in entries {
            disk.append(self.log, entry.to_extent())?;
        }
        let position = self.size;
        let TimestampOffset { timestamp, offset } = added.largest_timestamp;
        if position == 0 {
            self.first_timestamp = Some(timestamp);
        }
        self.see(timestamp, offset);
        if self.bytes_since_entry > interval {
            self.add_entries(rule.offset(added.first_offset, added.last_offset), position, disk)?;
            self.bytes_since_entry = 0;
        }
        self.size += added.size;
        self.bytes_since_entry += added.size;
        Ok(())
    }

    /// Updates the segment's largest timestamp if `timestamp` is larger.
    pub fn see(&mut self, timestamp: Timestamp, offset: Offset) {
        if timestamp > self.largest_timestamp.timestamp {
            self.largest_timestamp = TimestampOffset { timestamp, offset };
        }
    }

    /// Adds an entry to the offset index, and one to the time index if the largest timestamp has increased.
    ///
    /// # Errors
    /// Returns an error if the disk fails.
    pub fn add_entries(
        &mut self,
        offset: Offset,
        position: u64,
        disk: &mut dyn Disk,
    ) -> Result<(), DiskError> {
        self.offset_index.append((offset - self.base) as i32, position as u32, disk)?;
        self.time_index.append_if_later(self.largest_timestamp, self.base, disk)
    }

    /// Adds the largest timestamp to the time index. Called when the segment is rolled, closed cleanly or recovered.
    ///
    /// # Errors
    /// Returns an error if the disk fails.
    pub fn finish_time_index(&mut self, disk: &mut dyn Disk) -> Result<(), DiskError> {
        self.time_index.append_if_later(self.largest_timestamp, self.base, disk)
    }

    /// Truncates the segment to `offset`. The `.log` file then ends at byte `position`, where the batch that contained
    /// `offset` started. `left` lists the batches that remain in the segment.
    ///
    /// # Errors
    /// Returns an error if the disk fails.
    pub fn truncate(
        &mut self,
        offset: Offset,
        position: u64,
        left: &[BatchInfo],
        now: Time,
        disk: &mut dyn Disk,
    ) -> Result<(), DiskError> {
        self.offset_index.truncate(offset - self.base, disk)?;
        self.time_index.truncate(offset, self.base, disk)?;
        disk.truncate(self.log, position)?;
        self.size = position;
        if position == 0 {
            self.created = now;
            self.first_timestamp = None;
        }
        self.bytes_since_entry = 0;
        self.largest_timestamp = self.time_index.last;
        for info in left {
            self.see(info.max_timestamp, info.last_offset);
        }
        Ok(())
    }

    /// Flushes the segment's log and index files.
    ///
    /// # Errors
    /// Returns an error if the disk fails.
    pub fn flush(&self, disk: &mut dyn Disk) -> Result<(), DiskError> {
        disk.flush(self.log)?;
        disk.flush(self.offset_index.file)?;
        disk.flush(self.time_index.file)
    }

    /// Deletes the segment's log and index files.
    ///
    /// # Errors
    /// Returns an error if the disk fails.
    pub fn delete(&self, directory: &str, disk: &mut dyn Disk) -> Result<(), DiskError> {
        self.close(disk);
        SUFFIXES
            .iter()
            .try_for_each(|suffix| unless_missing(disk.delete(&path(directory, self.base, suffix))))
    }

    /// Closes the segment's log and index files.
    pub(super) fn close(&self, disk: &mut dyn Disk) {
        for file in [self.log, self.offset_index.file, self.time_index.file] {
            disk.close(file);
        }
    }
}

/// Returns the range of entries in the log's in-memory batch index that belong to one segment. `base` is the segment's
/// base offset, and `next` is the base offset of the following segment, if there is one.
pub fn batches_of(batches: &BatchIndex, base: Offset, next: Option<Offset>) -> std::ops::Range<usize> {
    let infos = batches.infos();
    let start = infos.partition_point(|info| info.base_offset < base);
    let end = next.map_or(infos.len(), |next| infos.partition_point(|info| info.base_offset < next));
    start..end
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn segment_files_are_named_by_base_offset() {
        assert_eq!(
            path("/kafka-logs/orders-0", Offset(45), ".log"),
            "/kafka-logs/orders-0/00000000000000000045.log"
        );
        assert_eq!(base_offset("00000000000000000045.timeindex", ".timeindex"), Some(Offset(45)));
        for other in
            ["leader-epoch-checkpoint", ".log", "x.log", "+5.log", "-1.log", "99999999999999999999.log"]
        {
            assert_eq!(base_offset(other, ".log"), None, "{other}");
        }
    }
}
