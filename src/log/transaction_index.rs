//! The index of a partition's aborted transactions, which are sent to `read_committed` consumers (`TransactionIndex`).
//!
//! A segment gets a `.txnindex` file when its first abort marker is appended. Each entry is 34 bytes:
//!
//! | bytes | field                                                                                              |
//! |-------|----------------------------------------------------------------------------------------------------|
//! | 0-1   | version 0                                                                                          |
//! | 2-9   | producer id                                                                                        |
//! | 10-17 | first offset of the transaction                                                                    |
//! | 18-25 | offset of the abort marker                                                                          |
//! | 26-33 | last stable offset: the start of the oldest open transaction, or else the offset after the marker  |
//!
//! The entries of all segments are also kept in memory. Kafka gets the same result by scanning the files. Its scan
//! starts at the segment being read, and stops at an entry whose last stable offset is past the fetched range.

use super::open_transactions::Ended;
use super::partition_log::{LogError, PartitionLog};
use super::segment::{self, unless_missing};
use crate::disk::{Disk, DiskError, Extent, FileId};
use crate::ids::Offset;
use crate::messages::fetch::AbortedTransaction;
use crate::safety::LogCheck;
use bytes::Bytes;
use std::sync::Arc;

/// The file name suffix of a transaction index.
pub const SUFFIX: &str = ".txnindex";

/// The size of a transaction index entry, in bytes.
const ENTRY: usize = 34;

/// An aborted transaction, as stored in the transaction index.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct IndexedAbort {
    /// The id of the producer that ran the transaction.
    pub producer_id: i64,
    /// The first offset of the transaction.
    pub first: Offset,
    /// The offset of the abort marker.
    pub marker: Offset,
    /// The partition's last stable offset after this transaction was aborted. It takes effect when the high watermark
    /// passes the abort marker.
    pub last_stable: Offset,
}

impl IndexedAbort {
    /// Encodes the entry as it is stored in a `.txnindex` file.
    pub fn encode(&self) -> [u8; ENTRY] {
        let mut bytes = [0; ENTRY];
        let numbers = [self.producer_id, self.first.0, self.marker.0, self.last_stable.0];
        for (number, place) in numbers.iter().zip(bytes[2..].as_chunks_mut::<8>().0) {
            *place = number.to_be_bytes();
        }
        bytes
    }

    fn decode(bytes: &[u8]) -> Option<IndexedAbort> {
        let number = |at: usize| Some(i64::from_be_bytes(bytes.get(at..at + 8)?.try_into().ok()?));
        let entry = IndexedAbort {
            producer_id: number(2)?,
            first: Offset(number(10)?),
            marker: Offset(number(18)?),
            last_stable: Offset(number(26)?),
        };
        (bytes[..2] == [0, 0]).then_some(entry)
    }
}

/// Decodes the `.txnindex` file of the segment with base offset `base`. Returns `None` if the file is corrupt.
pub fn decode(bytes: &[u8], base: Offset) -> Option<Vec<IndexedAbort>> {
    let entries: Vec<IndexedAbort> = bytes.chunks(ENTRY).map(IndexedAbort::decode).collect::<Option<_>>()?;
    let ascends = entries.is_sorted_by(|one, next| one.marker < next.marker);
    let is_here = entries.first().is_none_or(|first| first.marker >= base);
    (ascends && is_here).then_some(entries)
}

/// Writes and flushes a transaction index file. Writes no file if there are no entries.
pub(super) fn write_flushed(
    path: &str,
    entries: &[IndexedAbort],
    disk: &mut dyn Disk,
) -> Result<(), DiskError> {
    if !entries.is_empty() {
        let file = disk.open(path, true)?;
        disk.truncate(file, 0)?;
        disk.append(file, Extent::plain(entries.iter().flat_map(IndexedAbort::encode).collect()))?;
        disk.flush(file)?;
        disk.close(file);
    }
    Ok(())
}

/// Opens the `.txnindex` file of a segment. Returns `None` if the file was deleted from outside, which Kafka does not
/// notice because it keeps the file open.
fn open_unless_deleted(
    directory: &str,
    base: Offset,
    disk: &mut dyn Disk,
) -> Result<Option<FileId>, DiskError> {
    match disk.open(&segment::path(directory, base, SUFFIX), false) {
        Err(DiskError::NotFound) => Ok(None),
        opened => opened.map(Some),
    }
}

/// The aborted transactions of a log. Allocated on first use, because most logs have none.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub(super) struct TransactionIndex(Option<Arc<Aborts>>);

#[derive(Clone, PartialEq, Eq, Default, Debug)]
struct Aborts {
    /// The aborted transactions, sorted by marker offset.
    entries: Vec<IndexedAbort>,
    /// The base offsets of the segments that have a `.txnindex` file, even an empty one, in ascending order.
    files: Vec<Offset>,
}

impl TransactionIndex {
    pub fn entries(&self) -> &[IndexedAbort] {
        self.0.as_ref().map_or(&[], |aborts| &aborts.entries)
    }

    fn change(&mut self) -> &mut Aborts {
        Arc::make_mut(self.0.get_or_insert_default())
    }

    /// Returns the aborted transactions that end at or above `from` and start below `to`, sorted by marker offset.
    pub fn overlapping(&self, from: Offset, to: Offset) -> impl Iterator<Item = &IndexedAbort> {
        let entries = self.entries();
        let later = &entries[entries.partition_point(|entry| entry.marker < from)..];
        // Stop at the first index entry whose last stable offset is at least `to`. All transactions that start below
        // `to` had ended by then, so no later entry can match.
        let end = later.iter().position(|entry| entry.last_stable >= to).map_or(later.len(), |last| last + 1);
        later[..end].iter().filter(move |entry| entry.first < to)
    }

    /// Updates the transaction index after log compaction: replaces the entries of the old segments in the range
    /// `offsets` with the entries of the cleaned segment. The index stops tracking the `.txnindex` files of the old
    /// segments, but does not delete them.
    pub fn replace(&mut self, offsets: std::ops::Range<Offset>, entries: &[IndexedAbort]) {
        if self.0.is_some() {
            let aborts = self.change();
            let below = |offset| aborts.entries.partition_point(|entry| entry.marker < offset);
            let old = below(offsets.start)..below(offsets.end);
            aborts.entries.splice(old, entries.iter().copied());
            aborts.files.retain(|base| !offsets.contains(base));
        }
    }

    /// Adds the base offset `base` to the in-memory list of segments that have a `.txnindex` file.
    pub fn add_file(&mut self, base: Offset) {
        let files = &mut self.change().files;
        if let Err(place) = files.binary_search(&base) {
            files.insert(place, base);
        }
    }

    /// Loads the `.txnindex` file of the segment with base offset `base`, and returns whether the file is valid.
    /// Segments must be loaded in ascending order of base offset.
    pub fn load(&mut self, directory: &str, base: Offset, disk: &mut dyn Disk) -> Result<bool, DiskError> {
        let file = disk.open(&segment::path(directory, base, SUFFIX), false)?;
        let length = disk.length(file) as usize;
        let bytes = disk.read(file, 0, length);
        disk.close(file);
        let entries = decode(&bytes?, base);
        let aborts = self.change();
        aborts.files.push(base);
        let is_sound = entries.is_some();
        aborts.entries.extend(entries.unwrap_or_default());
        Ok(is_sound)
    }

    /// Empties the transaction index of the most recently loaded segment, in memory and in its `.txnindex` file. `base`
    /// is the segment's base offset.
    pub fn reset(&mut self, directory: &str, base: Offset, disk: &mut dyn Disk) -> Result<(), DiskError> {
        self.change().entries.retain(|entry| entry.marker < base);
        let file = disk.open(&segment::path(directory, base, SUFFIX), false)?;
        disk.truncate(file, 0)?;
        disk.close(file);
        Ok(())
    }

    /// Adds an aborted transaction to the index of the segment at `base`, unless it is already there.
    fn add(
        &mut self,
        directory: &str,
        base: Offset,
        abort: IndexedAbort,
        disk: &mut dyn Disk,
    ) -> Result<(), DiskError> {
        let place = self.entries().partition_point(|known| known.marker < abort.marker);
        if self.entries().get(place).is_some_and(|known| known.marker == abort.marker) {
            return Ok(());
        }
        self.change().entries.insert(place, abort);
        self.add_file(base);
        let file = disk.open(&segment::path(directory, base, SUFFIX), true)?;
        disk.append(file, Extent::plain(Bytes::copy_from_slice(&abort.encode())))?;
        disk.close(file);
        Ok(())
    }

    /// Truncates the transaction index: removes the transactions whose abort marker is at or above `offset`. The caller
    /// must already have deleted the segments after the one that contains `offset`.
    pub fn truncate(
        &mut self,
        directory: &str,
        offset: Offset,
        disk: &mut dyn Disk,
    ) -> Result<(), DiskError> {
        if self.0.is_none() {
            return Ok(());
        }
        self.delete_files(directory, |base| base > offset, disk)?;
        let aborts = self.change();
        let left = aborts.entries.partition_point(|entry| entry.marker < offset);
        let Some(base) = aborts
            .files
            .last()
            .copied()
            .filter(|_| LogCheck::AbortsAfterTruncation.decides(left < aborts.entries.len()))
        else {
            return Ok(());
        };
        aborts.entries.truncate(left);
        let here = left - aborts.entries.partition_point(|entry| entry.marker < base);
        let Some(file) = open_unless_deleted(directory, base, disk)? else { return Ok(()) };
        disk.truncate(file, (here * ENTRY) as u64)?;
        disk.close(file);
        Ok(())
    }

    /// Deletes the transaction indexes of selected segments: both their `.txnindex` files and their entries in memory.
    /// The predicate `which` selects the segments by base offset.
    pub fn delete_files(
        &mut self,
        directory: &str,
        which: impl Fn(Offset) -> bool,
        disk: &mut dyn Disk,
    ) -> Result<(), DiskError> {
        let Some(aborts) = &self.0 else { return Ok(()) };
        let gone: Vec<usize> = (0..aborts.files.len()).filter(|place| which(aborts.files[*place])).collect();
        for place in gone.into_iter().rev() {
            let aborts = self.change();
            let base = aborts.files.remove(place);
            let next = aborts.files.get(place).copied().unwrap_or(Offset(i64::MAX));
            aborts.entries.retain(|entry| entry.marker < base || entry.marker >= next);
            unless_missing(disk.delete(&segment::path(directory, base, SUFFIX)))?;
        }
        Ok(())
    }

    /// Flushes the `.txnindex` file of the segment at `base`, if it has one.
    pub fn flush(&self, directory: &str, base: Offset, disk: &mut dyn Disk) -> Result<(), DiskError> {
        if self.0.as_ref().is_some_and(|aborts| aborts.files.binary_search(&base).is_ok())
            && let Some(file) = open_unless_deleted(directory, base, disk)?
        {
            disk.flush(file)?;
            disk.close(file);
        }
        Ok(())
    }
}

impl PartitionLog {
    /// Returns the last stable offset, up to which `read_committed` consumers read. Every transaction below it is
    /// committed or aborted.
    #[inline]
    pub fn last_stable_offset(&self, high_watermark: Offset) -> Offset {
        match self.producers.first_unstable(high_watermark) {
            // The last stable offset is never below the log start offset, even if an open transaction started below the
            // log start offset.
            Some(first) => first.max(self.start).min(high_watermark),
            None => high_watermark,
        }
    }

    /// Returns the last stable offset for a `read_committed` fetch. Unlike `last_stable_offset`, this is not for
    /// observers.
    pub(crate) fn read_committed_limit(&self, high_watermark: Offset) -> Offset {
        let stable = self.last_stable_offset(high_watermark);
        let first_open = self.producers.first_open().map(|first| first.max(self.start));
        let open = first_open.map_or(high_watermark, |first| first.min(high_watermark));
        if LogCheck::UnreplicatedMarker.decides(stable < open) { stable } else { open }
    }

    /// Returns the aborted transactions that end at or above `from` and start below `to`, sorted by marker offset.
    pub fn aborted_transactions(&self, from: Offset, to: Offset) -> Vec<AbortedTransaction> {
        let to_aborted = |entry: &IndexedAbort| AbortedTransaction {
            first_offset: entry.first,
            producer_id: entry.producer_id,
        };
        self.aborts.overlapping(from, to).map(to_aborted).collect()
    }

    /// Returns the first offset of a producer's open transaction.
    pub fn open_transaction(&self, producer_id: i64) -> Option<Offset> {
        self.producers.known().get(&producer_id)?.transaction
    }

    /// Returns a producer's epoch, if the producer has an open transaction.
    pub fn open_epoch(&self, producer_id: i64) -> Option<i16> {
        let entry = self.producers.known().get(&producer_id)?;
        entry.transaction.map(|_| entry.epoch)
    }

    /// Returns the open transactions, as (producer id, producer epoch, first offset).
    pub fn open_transactions(&self) -> impl Iterator<Item = (i64, i16, Offset)> {
        let producers = self.producers.known().iter();
        producers.filter_map(|(id, entry)| Some((*id, entry.epoch, entry.transaction?)))
    }

    /// Handles the end of a transaction: if it was aborted, adds it to the transaction index.
    pub(super) fn end_transaction(&mut self, ended: Ended, disk: &mut dyn Disk) -> Result<(), LogError> {
        if ended.is_aborted {
            let Ended { producer_id, first, marker, .. } = ended;
            let last_stable = self.producers.first_open().unwrap_or(marker + 1);
            let abort = IndexedAbort { producer_id, first, marker, last_stable };
            let base = self.segment_of(marker).0.base;
            self.aborts.add(&self.directory, base, abort, disk)?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn malformed_index_files_are_rejected() {
        let abort = |marker| IndexedAbort {
            producer_id: 7,
            first: Offset(marker - 2),
            marker: Offset(marker),
            last_stable: Offset(marker + 1),
        };
        let bytes = [abort(12).encode(), abort(15).encode()].concat();
        assert_eq!(decode(&bytes, Offset(10)), Some(vec![abort(12), abort(15)]));
        assert_eq!(decode(&bytes, Offset(13)), None, "of another segment");
        for length in 1..bytes.len() {
            assert_eq!(decode(&bytes[..length], Offset(10)).is_some(), length == ENTRY, "{length}");
        }
        let newer = [&[0, 1], &bytes[2..]].concat();
        assert_eq!(decode(&newer, Offset(10)), None);
        let twice = [abort(12).encode(), abort(12).encode()].concat();
        assert_eq!(decode(&twice, Offset(10)), None);
    }
}
