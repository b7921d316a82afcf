//! Which transactions of a partition were aborted, and what committed readers are told of them (`TransactionIndex`).
//!
//! A segment that has an abort's marker has a `.txnindex` beside it, made with the first. An entry is 34 bytes:
//!
//! | bytes | field                                                                                              |
//! |-------|----------------------------------------------------------------------------------------------------|
//! | 0-1   | version 0                                                                                          |
//! | 2-9   | producer id                                                                                        |
//! | 10-17 | first offset of the transaction                                                                    |
//! | 18-25 | offset of its marker                                                                               |
//! | 26-33 | last stable offset to come: where the earliest transaction begins that is still open, or behind the marker |
//!
//! The entries of all segments are in memory as well. Kafka looks through the files, from the reader's segment on until an
//! entry's last stable offset is beyond what is read, and finds the same.

use super::open_transactions::Ended;
use super::partition_log::{LogError, PartitionLog};
use super::segment;
use crate::disk::{Disk, DiskError, Extent};
use crate::ids::Offset;
use crate::messages::fetch::AbortedTransaction;
use bytes::Bytes;
use std::sync::Arc;

/// The end of such a file's name.
pub const SUFFIX: &str = ".txnindex";

/// Bytes of an entry.
const ENTRY: usize = 34;

/// A transaction that was aborted.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct IndexedAbort {
    /// Whose.
    pub producer_id: i64,
    /// Its first offset.
    pub first: Offset,
    /// The offset of its marker.
    pub marker: Offset,
    /// The last stable offset once the marker is committed.
    pub last_stable: Offset,
}

impl IndexedAbort {
    /// As it stands in the file.
    pub fn encode(&self) -> [u8; ENTRY] {
        let mut bytes = [0; ENTRY];
        let numbers = [self.producer_id, self.first.0, self.marker.0, self.last_stable.0];
        for (number, place) in numbers.iter().zip(bytes[2..].chunks_exact_mut(8)) {
            place.copy_from_slice(&number.to_be_bytes());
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

/// What a file of a segment says that begins at `base`; `None` if that cannot be.
pub fn decode(bytes: &[u8], base: Offset) -> Option<Vec<IndexedAbort>> {
    let entries: Vec<IndexedAbort> = bytes.chunks(ENTRY).map(IndexedAbort::decode).collect::<Option<_>>()?;
    let ascends = entries.is_sorted_by(|one, next| one.marker < next.marker);
    let is_here = entries.first().is_none_or(|first| first.marker >= base);
    (ascends && is_here).then_some(entries)
}

/// The aborted transactions of a log. Most logs never have one.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub(super) struct TransactionIndex(Option<Arc<Aborts>>);

#[derive(Clone, PartialEq, Eq, Default, Debug)]
struct Aborts {
    /// In the order of their markers.
    entries: Vec<IndexedAbort>,
    /// The base offsets of the segments that have a file, empty or not, ascending.
    files: Vec<Offset>,
}

impl TransactionIndex {
    fn entries(&self) -> &[IndexedAbort] {
        self.0.as_ref().map_or(&[], |aborts| &aborts.entries)
    }

    fn change(&mut self) -> &mut Aborts {
        Arc::make_mut(self.0.get_or_insert_default())
    }

    /// Takes in the file of the segment that begins at `base`, behind all that are known. Says whether it can be right.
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

    /// Empties the file of the last segment that was loaded, which begins at `base`.
    pub fn reset(&mut self, directory: &str, base: Offset, disk: &mut dyn Disk) -> Result<(), DiskError> {
        self.change().entries.retain(|entry| entry.marker < base);
        let file = disk.open(&segment::path(directory, base, SUFFIX), false)?;
        disk.truncate(file, 0)?;
        disk.close(file);
        Ok(())
    }

    /// Enters an abort into the segment that begins at `base`, unless it is known.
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
        let aborts = self.change();
        aborts.entries.insert(place, abort);
        if let Err(place) = aborts.files.binary_search(&base) {
            aborts.files.insert(place, base);
        }
        let file = disk.open(&segment::path(directory, base, SUFFIX), true)?;
        disk.append(file, Extent::plain(Bytes::copy_from_slice(&abort.encode())))?;
        disk.close(file);
        Ok(())
    }

    /// Forgets the aborts with a marker at or above `offset`, which lies in the last segment that is left.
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
        let Some(base) = aborts.files.last().copied().filter(|_| left < aborts.entries.len()) else {
            return Ok(());
        };
        aborts.entries.truncate(left);
        let here = left - aborts.entries.partition_point(|entry| entry.marker < base);
        let file = disk.open(&segment::path(directory, base, SUFFIX), false)?;
        disk.truncate(file, (here * ENTRY) as u64)?;
        disk.close(file);
        Ok(())
    }

    /// Deletes the files of segments, with what they say.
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
            match disk.delete(&segment::path(directory, base, SUFFIX)) {
                Ok(()) | Err(DiskError::NotFound) => {}
                Err(error) => return Err(error),
            }
        }
        Ok(())
    }

    /// Flushes the file of the segment that begins at `base`, if it has one.
    pub fn flush(&self, directory: &str, base: Offset, disk: &mut dyn Disk) -> Result<(), DiskError> {
        if self.0.as_ref().is_some_and(|aborts| aborts.files.binary_search(&base).is_ok()) {
            let file = disk.open(&segment::path(directory, base, SUFFIX), false)?;
            disk.flush(file)?;
            disk.close(file);
        }
        Ok(())
    }
}

impl PartitionLog {
    /// Up to where committed readers are served: nothing below can be aborted any more.
    #[inline]
    pub fn last_stable_offset(&self, high_watermark: Offset) -> Offset {
        match self.producers.first_unstable(high_watermark) {
            // What was deleted from the front holds nobody back.
            Some(first) => first.max(self.start).min(high_watermark),
            None => high_watermark,
        }
    }

    /// The aborted transactions that have a record at or above `from` and begin below `to`, in the order of their markers.
    pub fn aborted_transactions(&self, from: Offset, to: Offset) -> Vec<AbortedTransaction> {
        let entries = self.aborts.entries();
        let ended_before = entries.partition_point(|entry| entry.marker < from);
        let overlap = entries[ended_before..].iter().filter(|entry| entry.first < to);
        let told = |entry: &IndexedAbort| AbortedTransaction {
            first_offset: entry.first,
            producer_id: entry.producer_id,
        };
        overlap.map(told).collect()
    }

    /// Where the transaction began that a producer has open.
    pub fn open_transaction(&self, producer_id: i64) -> Option<Offset> {
        self.producers.known().get(&producer_id)?.transaction
    }

    /// The epoch of the transaction that a producer has open.
    pub fn open_epoch(&self, producer_id: i64) -> Option<i16> {
        let entry = self.producers.known().get(&producer_id)?;
        entry.transaction.map(|_| entry.epoch)
    }

    /// The transactions that are open: producer id, epoch, first offset.
    pub fn open_transactions(&self) -> impl Iterator<Item = (i64, i16, Offset)> {
        let producers = self.producers.known().iter();
        producers.filter_map(|(id, entry)| Some((*id, entry.epoch, entry.transaction?)))
    }

    /// A marker in the log has ended a transaction.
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
    fn no_bytes_make_the_decoder_panic() {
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
