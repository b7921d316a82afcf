//! The two sparse indexes of a segment (`OffsetIndex`, `TimeIndex`), byte for byte as Kafka writes them.
//!
//! | file         | entry, big endian                                                             | bytes |
//! |--------------|-------------------------------------------------------------------------------|-------|
//! | `.index`     | last offset of a batch relative to the segment's base; position of that batch | 4 + 4 |
//! | `.timeindex` | largest timestamp so far; relative offset of its batch's last record          | 8 + 4 |
//!
//! Trial only writes these indexes, and finds batches through an in-memory index ([`super::batch_index`]). Entries are
//! read back only when a log is opened or truncated.
//!
//! Left out: memory mapping and preallocation. In a running Kafka broker, index files are `segment.index.bytes` long
//! and padded with zeros, and are trimmed when the segment is rolled or closed. Trial's index files contain only their
//! entries. Up to 3.7, a leader's time index names the exact record with the largest timestamp. Followers and all later
//! releases name the last record of that batch.

use crate::disk::{Disk, DiskError, Extent, FileId};
use crate::ids::Offset;
use crate::time::Timestamp;
use bytes::Bytes;

/// The size of an offset index entry, in bytes.
pub const OFFSET_ENTRY: u64 = 8;
/// The size of a time index entry, in bytes.
pub const TIME_ENTRY: u64 = 12;

/// A timestamp and the offset that it belongs to.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct TimestampOffset {
    /// The timestamp of this time index entry.
    pub timestamp: Timestamp,
    /// The log offset that this time index entry maps its timestamp to.
    pub offset: Offset,
}

/// The in-memory state of a segment's offset index.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct OffsetIndex {
    /// The `.index` file.
    pub file: FileId,
    /// The number of entries in the index.
    pub entries: u64,
}

/// The in-memory state of a segment's time index.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct TimeIndex {
    /// The `.timeindex` file.
    pub file: FileId,
    /// The number of entries in the index.
    pub entries: u64,
    /// The last entry of the time index. If the index is empty, this is a placeholder with no timestamp and the
    /// segment's base offset.
    pub last: TimestampOffset,
}

/// The error for an index file that fails its sanity check.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct CorruptIndex;

impl OffsetIndex {
    /// Creates the state of an empty offset index.
    pub fn empty(file: FileId) -> OffsetIndex {
        OffsetIndex { file, entries: 0 }
    }

    /// Loads the offset index from its file. The inner `Err` means that the index is corrupt and must be rebuilt.
    ///
    /// # Errors
    /// Returns an error if the disk fails.
    pub fn load(file: FileId, disk: &mut dyn Disk) -> Result<Result<OffsetIndex, CorruptIndex>, DiskError> {
        let length = disk.length(file);
        if !length.is_multiple_of(OFFSET_ENTRY) {
            return Ok(Err(CorruptIndex));
        }
        let entries = length / OFFSET_ENTRY;
        if entries > 0 && int(&entry(file, entries - 1, OFFSET_ENTRY, disk)?, 0).is_none_or(|last| last < 0) {
            return Ok(Err(CorruptIndex));
        }
        Ok(Ok(OffsetIndex { file, entries }))
    }

    /// Returns whether the index is full. `bytes` is `segment.index.bytes`, which is rounded down to whole entries.
    pub fn is_full(&self, bytes: u64) -> bool {
        self.entries >= bytes / OFFSET_ENTRY
    }

    /// Appends an entry to the offset index. The entry maps a relative offset to a byte position in the segment.
    ///
    /// # Errors
    /// Returns an error if the disk fails.
    pub fn append(&mut self, relative: i32, position: u32, disk: &mut dyn Disk) -> Result<(), DiskError> {
        let mut bytes = [0; OFFSET_ENTRY as usize];
        bytes[..4].copy_from_slice(&relative.to_be_bytes());
        bytes[4..].copy_from_slice(&position.to_be_bytes());
        disk.append(self.file, Extent::plain(Bytes::copy_from_slice(&bytes)))?;
        self.entries += 1;
        Ok(())
    }

    /// Looks up the relative offset `relative` in the offset index. Returns the byte position stored in the last entry
    /// at or below that offset, or 0 if there is no such entry.
    pub(super) fn position_of(&self, relative: i64, disk: &mut dyn Disk) -> Result<u32, DiskError> {
        if relative <= 0 {
            return Ok(0);
        }
        let bytes = disk.read(self.file, 0, (self.entries * OFFSET_ENTRY) as usize)?;
        let entries =
            bytes.chunks(OFFSET_ENTRY as usize).filter_map(|entry| int(entry, 0).zip(int(entry, 4)));
        let at_or_below = entries.take_while(|(offset, _)| i64::from(*offset) <= relative);
        Ok(at_or_below.last().map_or(0, |(_, position)| position as u32))
    }

    /// Returns the relative offset in the first entry whose byte position is at or above `position`.
    pub(super) fn first_from(&self, position: u64, disk: &mut dyn Disk) -> Result<Option<i32>, DiskError> {
        let (mut low, mut high, mut found) = (0, self.entries, None);
        while low < high {
            let middle = low.midpoint(high);
            let entry = disk.read(self.file, middle * OFFSET_ENTRY, OFFSET_ENTRY as usize)?;
            let (relative, at) = int(&entry, 0).zip(int(&entry, 4)).ok_or(DiskError::Io)?;
            if u64::from(at as u32) < position {
                low = middle + 1;
            } else {
                (high, found) = (middle, Some(relative));
            }
        }
        Ok(found)
    }

    /// Truncates the offset index: removes the entries for offsets at or above `relative`, which is an offset relative
    /// to the segment's base offset.
    ///
    /// # Errors
    /// Returns an error if the disk fails.
    pub fn truncate(&mut self, relative: i64, disk: &mut dyn Disk) -> Result<(), DiskError> {
        while self.entries > 0 {
            let last = entry(self.file, self.entries - 1, OFFSET_ENTRY, disk)?;
            if int(&last, 0).is_some_and(|last| i64::from(last) < relative) {
                break;
            }
            self.entries -= 1;
        }
        disk.truncate(self.file, self.entries * OFFSET_ENTRY)
    }
}

impl TimeIndex {
    /// Creates the state of an empty time index, for the segment with base offset `base`.
    pub fn empty(file: FileId, base: Offset) -> TimeIndex {
        TimeIndex { file, entries: 0, last: TimestampOffset { timestamp: Timestamp::NONE, offset: base } }
    }

    /// Loads the time index from its file. The inner `Err` means that the index is corrupt and must be rebuilt.
    ///
    /// # Errors
    /// Returns an error if the disk fails.
    pub fn load(
        file: FileId,
        base: Offset,
        disk: &mut dyn Disk,
    ) -> Result<Result<TimeIndex, CorruptIndex>, DiskError> {
        let length = disk.length(file);
        if !length.is_multiple_of(TIME_ENTRY) {
            return Ok(Err(CorruptIndex));
        }
        let mut index = TimeIndex::empty(file, base);
        index.entries = length / TIME_ENTRY;
        index.find_last(base, disk)?;
        let first = match index.entries {
            0 => Timestamp::NONE,
            _ => long(&entry(file, 0, TIME_ENTRY, disk)?, 0).unwrap_or(Timestamp::NONE),
        };
        let sound = index.entries == 0 || (index.last.timestamp >= first && index.last.offset >= base);
        Ok(if sound { Ok(index) } else { Err(CorruptIndex) })
    }

    /// Returns whether the time index is full. Room is reserved for the one entry that is written when the segment
    /// rolls.
    pub fn is_full(&self, bytes: u64) -> bool {
        self.entries + 1 >= bytes / TIME_ENTRY
    }

    /// Appends an entry to the time index, but only if its timestamp is later than that of the last entry
    /// (`TimeIndex.maybeAppend`).
    ///
    /// # Errors
    /// Returns an error if the disk fails.
    pub fn append_if_later(
        &mut self,
        entry: TimestampOffset,
        base: Offset,
        disk: &mut dyn Disk,
    ) -> Result<(), DiskError> {
        if entry.timestamp <= self.last.timestamp {
            return Ok(());
        }
        let mut bytes = [0; TIME_ENTRY as usize];
        bytes[..8].copy_from_slice(&entry.timestamp.0.to_be_bytes());
        bytes[8..].copy_from_slice(&((entry.offset - base) as i32).to_be_bytes());
        disk.append(self.file, Extent::plain(Bytes::copy_from_slice(&bytes)))?;
        self.entries += 1;
        self.last = entry;
        Ok(())
    }

    /// Drops the entries whose offset is at or above `offset`.
    ///
    /// # Errors
    /// Returns an error if the disk fails.
    pub fn truncate(&mut self, offset: Offset, base: Offset, disk: &mut dyn Disk) -> Result<(), DiskError> {
        while self.entries > 0 && self.last.offset >= offset {
            self.entries -= 1;
            self.find_last(base, disk)?;
        }
        disk.truncate(self.file, self.entries * TIME_ENTRY)
    }

    fn find_last(&mut self, base: Offset, disk: &mut dyn Disk) -> Result<(), DiskError> {
        self.last = TimestampOffset { timestamp: Timestamp::NONE, offset: base };
        if self.entries > 0 {
            let bytes = entry(self.file, self.entries - 1, TIME_ENTRY, disk)?;
            if let (Some(timestamp), Some(relative)) = (long(&bytes, 0), int(&bytes, 8)) {
                self.last = TimestampOffset { timestamp, offset: base + i64::from(relative) };
            }
        }
        Ok(())
    }
}

fn entry(file: FileId, number: u64, size: u64, disk: &mut dyn Disk) -> Result<Bytes, DiskError> {
    disk.read(file, number * size, size as usize)
}

fn int(bytes: &[u8], at: usize) -> Option<i32> {
    Some(i32::from_be_bytes(bytes.get(at..at + 4)?.try_into().ok()?))
}

fn long(bytes: &[u8], at: usize) -> Option<Timestamp> {
    Some(Timestamp(i64::from_be_bytes(bytes.get(at..at + 8)?.try_into().ok()?)))
}
