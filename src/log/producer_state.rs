//! What a log knows of idempotent producers (`ProducerStateManager`, KIP-98): who wrote last, in which epoch, and with
//! which sequence numbers.
//!
//! 1. Every batch of such a producer carries its id, its epoch, and the sequence number of its first record; the next one
//!    goes on where it ends, partition by partition.
//! 2. A leader compares before it appends (`ProducerStates::check`): a batch that it remembers is *the same once more*,
//!    and is answered with the offsets that it has; one that is next is appended; any other is refused. How much it
//!    remembers is rule `remembered-batches`, what it makes of a producer that it does not know `first-sequence`.
//! 3. A follower only learns: its leader has compared (but see rule `follower-sequences`).
//! 4. When a log is cut, opened, or its start moves up, this follows: from the newest snapshot that still is within the log, and
//!    the batches after it. Rule `producer-memory` says whether a producer outlives its records.
//! 5. A snapshot is written when a segment is rolled, when the log is closed and when it was recovered, named by the
//!    offset it stands for: `00000000000000000038.snapshot`. It has one batch of each producer, so that a broker that was shut down in order
//!    remembers less than one that was killed.
//! 6. A transaction begins with its producer's first transactional batch; what is open stands in `open_transactions.rs`,
//!    too. A marker ends whatever its producer has open, and fences older epochs of producer and coordinator. It may be all
//!    that is known of a producer (rule `marker-memory`).
//! 7. A producer that has been silent for `producer.id.expiration.ms` (a day; up to 3.3 `transactional.id.expiration.ms`, a
//!    week) is forgotten, unless it has a transaction open.
//!
//! Left out: what a snapshot says of producers that were silent for too long counts until somebody looks for them. Kafka writes snapshots
//! also where no producer has an id, ten bytes long; here there is none. A torn one fails its CRC, and an older one, or the log,
//! takes its place (rule `producer-snapshot`).

use super::batch::{BatchHeader, RecordBatch, crc32c};
use super::open_transactions::{Ended, OpenTransactions};
use super::partition_log::{LogError, LogRules};
use super::records::{CONTROL, ControlRecord, TRANSACTIONAL};
use super::segment;
use crate::disk::{Disk, DiskError, Extent};
use crate::error::KafkaError;
use crate::ids::Offset;
use crate::rules::marker_memory::MarkerMemory;
use crate::time::Timestamp;
use bytes::Bytes;
use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

/// The end of a snapshot's name.
pub const SUFFIX: &str = ".snapshot";

/// A batch that is remembered.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct Remembered {
    /// The sequence number of its last record.
    pub last_sequence: i32,
    /// The offset of its last record.
    pub last_offset: Offset,
    /// How far that is from its first.
    pub offset_delta: i32,
    /// Its largest timestamp.
    pub timestamp: Timestamp,
}

impl Remembered {
    fn of(header: &BatchHeader) -> Remembered {
        Remembered {
            last_sequence: sequence_after(header.base_sequence, header.last_offset_delta),
            last_offset: header.last_offset(),
            offset_delta: header.last_offset_delta,
            timestamp: header.max_timestamp,
        }
    }
}

/// One producer, as a log knows it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ProducerEntry {
    /// Its epoch.
    pub epoch: i16,
    /// Its last batches, oldest first; none if only a marker is known of this epoch.
    pub batches: VecDeque<Remembered>,
    /// The coordinator's epoch in its last marker, or -1.
    pub coordinator_epoch: i32,
    /// The first offset of the transaction that it has open.
    pub transaction: Option<Offset>,
    /// When it was last heard of: the largest timestamp of its last batch, or that of a marker.
    pub last_timestamp: Timestamp,
}

impl ProducerEntry {
    fn new(epoch: i16) -> ProducerEntry {
        ProducerEntry {
            epoch,
            batches: VecDeque::new(),
            coordinator_epoch: -1,
            transaction: None,
            last_timestamp: Timestamp::NONE,
        }
    }

    /// Whether it may be forgotten: nothing was heard of it since then, and it has no transaction open.
    fn is_silent(&self, since: Timestamp) -> bool {
        self.transaction.is_none() && self.last_timestamp <= since
    }

    fn enter_epoch(&mut self, epoch: i16) {
        if self.epoch != epoch {
            self.epoch = epoch;
            self.batches.clear();
        }
    }

    /// What a marker leaves behind. Returns the first offset of the transaction that it ends.
    fn take_marker(
        &mut self,
        header: &BatchHeader,
        coordinator_epoch: i32,
        rule: MarkerMemory,
    ) -> Option<Offset> {
        self.enter_epoch(header.producer_epoch);
        self.coordinator_epoch = coordinator_epoch;
        if rule.counts_as_use() {
            self.last_timestamp = header.max_timestamp;
        } else if self.batches.is_empty() {
            self.last_timestamp = Timestamp::NONE;
        }
        if rule.is_like_a_batch() {
            let (offset, timestamp) = (header.base_offset, header.max_timestamp);
            let last = self.batches.pop_back();
            let last = last.map(|last| Remembered { last_offset: offset, timestamp, ..last });
            let alone = Remembered { last_sequence: -1, last_offset: offset, offset_delta: 0, timestamp };
            self.batches.push_back(last.unwrap_or(alone));
        }
        self.transaction.take()
    }
}

/// The producers that a log knows.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct ProducerStates {
    producers: Arc<BTreeMap<i64, ProducerEntry>>,
    /// Their ids, in the order in which they became known.
    arrivals: Arc<Vec<i64>>,
    transactions: OpenTransactions,
    /// The snapshots in its directory, oldest first.
    snapshots: Vec<Offset>,
}

/// The sequence number so many after another: after the largest comes 0.
pub fn sequence_after(sequence: i32, count: i32) -> i32 {
    if sequence > i32::MAX - count { count - (i32::MAX - sequence) - 1 } else { sequence + count }
}

impl ProducerStates {
    /// Nobody yet, and these snapshots.
    pub(super) fn with_snapshots(snapshots: Vec<Offset>) -> ProducerStates {
        ProducerStates { snapshots, ..ProducerStates::default() }
    }

    /// Those it knows, by id.
    pub fn known(&self) -> &BTreeMap<i64, ProducerEntry> {
        &self.producers
    }

    /// Whether there never was a producer with an id, as far as anybody here knows.
    pub(super) fn is_blank(&self) -> bool {
        self.producers.is_empty() && self.snapshots.is_empty() && self.transactions.is_blank()
    }

    /// Whether a leader may append this batch. What a group's coordinator writes for a producer (`of_coordinator`) has no
    /// sequence of its own.
    ///
    /// # Errors
    /// `Duplicate` if it did already; `Sequence` if the batch does not follow the last one, or is out of date.
    pub(super) fn check(
        &self,
        batch: &RecordBatch,
        of_coordinator: bool,
        rules: &LogRules,
    ) -> Result<(), LogError> {
        let header = &batch.header;
        if header.producer_id < 0 {
            return Ok(());
        }
        let refuse = |error| Err(LogError::Sequence(error));
        let known = self.producers.get(&header.producer_id);
        if header.attributes & CONTROL != 0 {
            return known.map_or(Ok(()), |known| check_marker(batch, known)).or_else(refuse);
        }
        let Some(known) = known else {
            let first =
                if of_coordinator { Ok(()) } else { rules.first_sequence.check(header.base_sequence) };
            return first.or_else(refuse);
        };
        let batch = Remembered::of(header);
        if known.epoch == header.producer_epoch && !of_coordinator {
            let same = |old: &&Remembered| {
                (old.last_sequence, old.offset_delta) == (batch.last_sequence, batch.offset_delta)
            };
            if let Some(old) = known.batches.iter().find(same) {
                let first = old.last_offset + -i64::from(old.offset_delta);
                return Err(LogError::Duplicate { first, last: old.last_offset, timestamp: old.timestamp });
            }
        }
        if header.producer_epoch < known.epoch {
            return refuse(KafkaError::InvalidProducerEpoch);
        }
        let last = known.batches.back().filter(|_| header.producer_epoch == known.epoch);
        let expected = last.map_or(0, |last| sequence_after(last.last_sequence, 1));
        if !of_coordinator && header.base_sequence != expected {
            let oldest = last.and(known.batches.front()).map(|old| old.last_sequence - old.offset_delta);
            if oldest.is_some_and(|oldest| rules.forgotten_batch.is_duplicate(batch.last_sequence, oldest)) {
                return refuse(KafkaError::DuplicateSequenceNumber);
            }
            let only_fenced = header.producer_epoch == known.epoch && last.is_none();
            return refuse(match only_fenced {
                true => rules.marker_only.error(),
                false => KafkaError::OutOfOrderSequenceNumber,
            });
        }
        if known.transaction.is_some() && header.attributes & TRANSACTIONAL == 0 {
            return refuse(KafkaError::InvalidTxnState);
        }
        Ok(())
    }

    /// A batch is in the log. Returns the transaction that it ends.
    pub(super) fn learn(&mut self, batch: &RecordBatch, rules: &LogRules) -> Option<Ended> {
        let header = &batch.header;
        if header.producer_id < 0 {
            return None;
        }
        if header.attributes & CONTROL != 0 {
            return self.learn_marker(batch, rules);
        }
        let entry = self.entry(header);
        entry.enter_epoch(header.producer_epoch);
        while entry.batches.len() >= rules.remembered_batches.count() {
            entry.batches.pop_front();
        }
        entry.batches.push_back(Remembered::of(header));
        entry.last_timestamp = header.max_timestamp;
        if header.attributes & TRANSACTIONAL != 0 && entry.transaction.is_none() {
            entry.transaction = Some(header.base_offset);
            self.transactions.begin(header.base_offset, header.producer_id);
        }
        None
    }

    /// The producer of a batch, who is known from now on.
    fn entry(&mut self, header: &BatchHeader) -> &mut ProducerEntry {
        Arc::make_mut(&mut self.producers).entry(header.producer_id).or_insert_with(|| {
            Arc::make_mut(&mut self.arrivals).push(header.producer_id);
            ProducerEntry::new(header.producer_epoch)
        })
    }

    fn forget_producers(&mut self, goes: impl Fn(&ProducerEntry) -> bool) {
        Arc::make_mut(&mut self.producers).retain(|_, entry| !goes(entry));
        Arc::make_mut(&mut self.arrivals).retain(|id| self.producers.contains_key(id));
    }

    fn learn_marker(&mut self, batch: &RecordBatch, rules: &LogRules) -> Option<Ended> {
        let (is_aborted, coordinator_epoch) = marker(batch)?;
        let header = &batch.header;
        let entry = self.entry(header);
        let began = entry.take_marker(header, coordinator_epoch, rules.marker_memory);
        let alone = Some(header.base_offset).filter(|_| rules.empty_transaction.counts());
        let (producer_id, marker) = (header.producer_id, header.base_offset);
        let ended = Ended { producer_id, first: began.or(alone)?, marker, is_aborted };
        self.transactions.end(&ended);
        Some(ended)
    }

    /// The first offset that committed readers have to wait for, whatever else is below the high watermark.
    #[inline]
    pub(super) fn first_unstable(&self, high_watermark: Offset) -> Option<Offset> {
        self.transactions.first_unstable(high_watermark)
    }

    /// The first offset of the transaction that began first and is open.
    pub(super) fn first_open(&self) -> Option<Offset> {
        self.transactions.first_open()
    }

    /// Whether [`ProducerStates::forget`] has something to do.
    #[inline]
    pub(super) fn has_forgettable(&self, high_watermark: Offset, silent_since: Option<Timestamp>) -> bool {
        self.transactions.has_ended(high_watermark)
            || silent_since.is_some_and(|since| self.producers.values().any(|entry| entry.is_silent(since)))
    }

    /// Forgets which transactions ended below the high watermark, and who has been silent since then.
    pub(super) fn forget(&mut self, high_watermark: Offset, silent_since: Option<Timestamp>) {
        self.transactions.forget_ended(high_watermark);
        if let Some(since) = silent_since
            && self.producers.values().any(|entry| entry.is_silent(since))
        {
            self.forget_producers(|entry| entry.is_silent(since));
        }
    }

    /// The log starts at `start` now.
    pub(super) fn log_starts_at(&mut self, start: Offset, rules: &LogRules) {
        let is_deleted =
            |entry: &ProducerEntry| entry.batches.back().is_none_or(|last| last.last_offset < start);
        if rules.producer_memory.ends_with_the_records() && self.producers.values().any(is_deleted) {
            let gone = self.producers.values().filter(|entry| is_deleted(entry));
            for first in gone.filter_map(|entry| entry.transaction) {
                self.transactions.forget_open(first);
            }
            self.forget_producers(is_deleted);
        }
    }

    /// Forgets everybody and goes back to the newest snapshot between the start and the end of the log, deleting those that are
    /// not. Returns from where on the log has to be read again.
    pub(super) fn reload(
        &mut self,
        directory: &str,
        (start, end): (Offset, Offset),
        rules: &LogRules,
        disk: &mut dyn Disk,
    ) -> Result<Offset, LogError> {
        self.delete_snapshots(directory, |offset| offset > end || offset <= start, disk)?;
        (self.producers, self.arrivals) = Default::default();
        self.transactions = OpenTransactions::default();
        while let Some(newest) = self.snapshots.last().copied() {
            let file = disk.open(&segment::path(directory, newest, SUFFIX), false)?;
            let length = disk.length(file) as usize;
            let bytes = disk.read(file, 0, length);
            disk.close(file);
            let bytes = bytes?;
            if rules.short_snapshot.fails() && is_short(&bytes) {
                return Err(LogError::Corrupt);
            }
            if let Some(listed) = decode_in_order(&bytes) {
                self.arrivals = Arc::new(listed.iter().map(|(id, _)| *id).collect());
                let producers = listed.into_iter().collect();
                self.transactions = OpenTransactions::of(&producers);
                self.producers = Arc::new(producers);
                self.log_starts_at(start, rules);
                return Ok(newest);
            }
            self.delete_snapshots(directory, |offset| offset == newest, disk)?;
        }
        Ok(start)
    }

    /// Writes down what is known at the end of the log, unless nobody is, or that was done.
    pub(super) fn take_snapshot(
        &mut self,
        directory: &str,
        end: Offset,
        rules: &LogRules,
        disk: &mut dyn Disk,
    ) -> Result<(), DiskError> {
        if self.producers.is_empty() || self.snapshots.last().is_some_and(|newest| *newest >= end) {
            return Ok(());
        }
        let file = disk.open(&segment::path(directory, end, SUFFIX), true)?;
        disk.truncate(file, 0)?;
        let ids = rules.snapshot_order.keys(self.arrivals.iter().copied());
        disk.append(file, Extent::plain(encode_in_order(ids.iter().map(|id| (id, &self.producers[id])))))?;
        if rules.producer_snapshot.is_flushed() {
            disk.flush(file)?;
        }
        disk.close(file);
        self.snapshots.push(end);
        Ok(())
    }

    /// The same before `next` begins a new segment (rule `rolled-producers`).
    pub(super) fn take_snapshot_before(
        &mut self,
        next: &RecordBatch,
        directory: &str,
        end: Offset,
        rules: &LogRules,
        disk: &mut dyn Disk,
    ) -> Result<(), DiskError> {
        let known = Arc::clone(&self.producers);
        let is_plain = next.header.attributes & TRANSACTIONAL == 0;
        if rules.rolled_producers.is_ahead() && is_plain && known.contains_key(&next.header.producer_id) {
            self.learn(next, rules);
        }
        let taken = self.take_snapshot(directory, end, rules, disk);
        self.producers = known;
        taken
    }

    /// Deletes snapshots.
    pub(super) fn delete_snapshots(
        &mut self,
        directory: &str,
        which: impl Fn(Offset) -> bool,
        disk: &mut dyn Disk,
    ) -> Result<(), DiskError> {
        for offset in self.snapshots.iter().filter(|offset| which(**offset)) {
            match disk.delete(&segment::path(directory, *offset, SUFFIX)) {
                Ok(()) | Err(DiskError::NotFound) => {}
                Err(error) => return Err(error),
            }
        }
        self.snapshots.retain(|offset| !which(*offset));
        Ok(())
    }

    /// Forgets everybody, and deletes all snapshots: the log is emptied.
    pub(super) fn clear(&mut self, directory: &str, disk: &mut dyn Disk) -> Result<(), DiskError> {
        self.delete_snapshots(directory, |_| true, disk)?;
        (self.producers, self.arrivals) = Default::default();
        self.transactions = OpenTransactions::default();
        Ok(())
    }
}

/// Whether a marker is of the present (`checkProducerEpoch`, `checkCoordinatorEpoch`).
fn check_marker(batch: &RecordBatch, known: &ProducerEntry) -> Result<(), KafkaError> {
    if batch.header.producer_epoch < known.epoch {
        return Err(KafkaError::InvalidProducerEpoch);
    }
    match marker(batch) {
        Some((_, coordinator_epoch)) if coordinator_epoch < known.coordinator_epoch => {
            Err(KafkaError::TransactionCoordinatorFenced)
        }
        _ => Ok(()),
    }
}

/// Whether a control batch aborts, and its coordinator's epoch. `None` if it does not end a transaction.
fn marker(batch: &RecordBatch) -> Option<(bool, i32)> {
    match ControlRecord::of(batch)? {
        ControlRecord::Abort { coordinator_epoch } => Some((true, coordinator_epoch)),
        ControlRecord::Commit { coordinator_epoch } => Some((false, coordinator_epoch)),
        ControlRecord::Other(_) => None,
    }
}

/// Bytes before the entries: version, CRC, count.
const HEAD: usize = 10;
/// Bytes of an entry.
const ENTRY: usize = 46;

/// Whether a snapshot ends before its last entry does.
fn is_short(bytes: &[u8]) -> bool {
    let Some(([.., a, b, c, d], entries)) = bytes.split_first_chunk::<HEAD>() else { return true };
    entries.len() / ENTRY < u32::from_be_bytes([*a, *b, *c, *d]) as usize
}

/// A snapshot as Kafka writes it: version 1, the CRC32C of what follows it, and of each producer id, epoch, last
/// sequence, last offset, offset delta, timestamp, the coordinator's epoch and the first offset of what is open.
pub fn encode(producers: &BTreeMap<i64, ProducerEntry>) -> Bytes {
    encode_in_order(producers.iter())
}

fn encode_in_order<'a>(producers: impl ExactSizeIterator<Item = (&'a i64, &'a ProducerEntry)>) -> Bytes {
    let mut entries = Vec::with_capacity(HEAD + ENTRY * producers.len());
    entries.extend((producers.len() as i32).to_be_bytes());
    for (id, entry) in producers {
        let none = Remembered {
            last_sequence: -1,
            last_offset: Offset::NONE,
            offset_delta: 0,
            timestamp: Timestamp::NONE,
        };
        let last = entry.batches.back().unwrap_or(&none);
        entries.extend(id.to_be_bytes());
        entries.extend(entry.epoch.to_be_bytes());
        entries.extend(last.last_sequence.to_be_bytes());
        entries.extend(last.last_offset.0.to_be_bytes());
        entries.extend(last.offset_delta.to_be_bytes());
        entries.extend(entry.last_timestamp.0.to_be_bytes());
        entries.extend(entry.coordinator_epoch.to_be_bytes());
        entries.extend(entry.transaction.unwrap_or(Offset::NONE).0.to_be_bytes());
    }
    let head = [&1i16.to_be_bytes()[..], &crc32c(&entries).to_be_bytes()[..]].concat();
    Bytes::from([head, entries].concat())
}

/// Reads a snapshot; `None` if it is not whole.
pub fn decode(bytes: &[u8]) -> Option<BTreeMap<i64, ProducerEntry>> {
    decode_in_order(bytes).map(BTreeMap::from_iter)
}

fn decode_in_order(bytes: &[u8]) -> Option<Vec<(i64, ProducerEntry)>> {
    fn field<const N: usize>(bytes: &[u8], at: usize) -> Option<[u8; N]> {
        bytes.get(at..at + N)?.try_into().ok()
    }
    let version = i16::from_be_bytes(field(bytes, 0)?);
    let crc = u32::from_be_bytes(field(bytes, 2)?);
    let count = usize::try_from(i32::from_be_bytes(field(bytes, 6)?)).ok()?;
    if version != 1 || crc != crc32c(&bytes[6..]) || count.checked_mul(ENTRY)? != bytes.len() - HEAD {
        return None;
    }
    let entry = |bytes: &[u8]| {
        let last_timestamp = Timestamp(i64::from_be_bytes(field(bytes, 26)?));
        let batch = Remembered {
            last_sequence: i32::from_be_bytes(field(bytes, 10)?),
            last_offset: Offset(i64::from_be_bytes(field(bytes, 14)?)),
            offset_delta: i32::from_be_bytes(field(bytes, 22)?),
            timestamp: last_timestamp,
        };
        let transaction = Offset(i64::from_be_bytes(field(bytes, 38)?));
        let entry = ProducerEntry {
            epoch: i16::from_be_bytes(field(bytes, 8)?),
            batches: Some(batch).filter(|batch| batch.last_offset >= Offset::ZERO).into_iter().collect(),
            coordinator_epoch: i32::from_be_bytes(field(bytes, 34)?),
            transaction: Some(transaction).filter(|first| *first >= Offset::ZERO),
            last_timestamp,
        };
        Some((i64::from_be_bytes(field(bytes, 0)?), entry))
    };
    bytes[HEAD..].chunks(ENTRY).map(entry).collect()
}
