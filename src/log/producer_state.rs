//! The state of the idempotent producers of a log (`ProducerStateManager`, KIP-98): each producer's epoch and the
//! sequence numbers of its last batches.
//!
//! 1. Every batch of an idempotent producer carries the producer id, the producer epoch and the sequence number of its
//!    first record. In each partition, the next batch continues the sequence.
//! 2. The leader validates a batch before it appends it (`ProducerStates::check`). A batch that matches a retained one
//!    is a duplicate, and the response has the original offsets. The next batch in sequence is appended. Any other is
//!    rejected. The Kafka release determines how many batches are retained (rule `remembered-batches`), and how an
//!    unknown producer is handled (rule `first-sequence`).
//! 3. A follower updates its producer state without validating the batch, because the leader has done so. Only Kafka
//!    0.11.0.0 and 0.11.0.1 check sequence numbers on followers too (rule `follower-sequences`).
//! 4. When a log is truncated or opened, the state is rebuilt from the newest snapshot within the log and the batches
//!    after it. When the log start offset advances, some releases remove the producers whose records are all below it
//!    (rule `producer-memory`).
//! 5. A snapshot is written when a segment is rolled, when the log is closed, and after recovery. It is named after the
//!    offset at which it was taken: `00000000000000000038.snapshot`. It stores only the last batch of each producer, so
//!    a broker retains fewer batches after a clean shutdown than after a crash.
//! 6. A transaction starts with its producer's first transactional batch. `open_transactions.rs` also tracks the open
//!    transactions. A marker ends the producer's open transaction, and fences older producer and coordinator epochs. A
//!    producer's state may come from a marker alone, without any batch (rule `marker-memory`).
//! 7. A producer expires if it has no open transaction and has not written for `producer.id.expiration.ms`, by default
//!    one day. Up to 3.3, the setting is `transactional.id.expiration.ms`, by default one week.
//!
//! Some releases do not flush snapshots (rule `producer-snapshot`). A partly written snapshot fails its CRC check, and
//! the state is then rebuilt from an older snapshot or from the log.
//!
//! Left out: expired producers in a snapshot are loaded, and stay until the next expiration check. Kafka also writes a
//! ten-byte snapshot for a log without idempotent producers, but Trial does not.

use super::batch::{BatchHeader, RecordBatch, crc32c};
use super::open_transactions::{Ended, OpenTransactions};
use super::partition_log::{LogError, LogRules};
use super::records::{CONTROL, ControlRecord, TRANSACTIONAL};
use super::segment::{self, unless_missing};
use crate::collections::Collect;
use crate::disk::{Disk, DiskError, Extent};
use crate::error::ErrorCode;
use crate::ids::Offset;
use crate::rules::leader::marker_memory::MarkerMemory;
use crate::safety::LogCheck;
use crate::time::Timestamp;
use bytes::Bytes;
use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

/// The file name suffix of a producer snapshot.
pub const SUFFIX: &str = ".snapshot";

/// The epoch of an unknown producer. Kafka treats a producer whose batches have this epoch as unknown too.
const NO_EPOCH: i16 = -1;

/// The metadata of one of a producer's recent batches, which is retained to detect duplicates.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct Remembered {
    /// The sequence number of the last record in the batch.
    pub last_sequence: i32,
    /// The offset of the last record in the batch.
    pub last_offset: Offset,
    /// The difference between the offsets of the last and the first record.
    pub offset_delta: i32,
    /// The largest timestamp in the batch.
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

/// The state of one producer in one log.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ProducerEntry {
    /// The producer's current epoch.
    pub epoch: i16,
    /// The producer's most recent batches, oldest first. Empty if the log has only a transaction marker for the
    /// producer's current epoch.
    pub batches: VecDeque<Remembered>,
    /// The coordinator epoch in the producer's last transaction marker, or -1.
    pub coordinator_epoch: i32,
    /// The first offset of the producer's open transaction, if it has one.
    pub transaction: Option<Offset>,
    /// The time of the producer's last activity: the largest timestamp of its last batch, or the timestamp of a marker.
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

    /// Returns whether the broker may expire this producer's state. That is the case if the producer has no open
    /// transaction and has not written after the time `since`.
    pub(crate) fn is_expired(&self, since: Timestamp) -> bool {
        self.transaction.is_none() && self.last_timestamp <= since
    }

    /// Returns whether the expiration check removes this producer. Unlike `is_expired`, this is not for observers.
    fn expires(&self, since: Timestamp) -> bool {
        self.last_timestamp <= since
            && !LogCheck::OpenTransactionKeepsProducer.decides(self.transaction.is_some())
    }

    /// Returns the retained batch of which this batch is a duplicate (`findDuplicateBatch`).
    pub fn original_of(&self, header: &BatchHeader) -> Option<&Remembered> {
        let batch = Remembered::of(header);
        let same = |old: &&Remembered| {
            (old.last_sequence, old.offset_delta) == (batch.last_sequence, batch.offset_delta)
        };
        self.batches.iter().find(same).filter(|_| self.epoch == header.producer_epoch)
    }

    fn enter_epoch(&mut self, epoch: i16) {
        if self.epoch != epoch {
            self.epoch = epoch;
            self.batches.clear();
        }
    }

    /// Applies a transaction marker to the producer's state. Returns the first offset of the transaction that it ends.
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

/// The state of all idempotent producers of one log.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct ProducerStates {
    producers: Arc<BTreeMap<i64, ProducerEntry>>,
    /// The ids of the log's idempotent producers, in the order in which they were added to the producer state.
    arrivals: Arc<Vec<i64>>,
    transactions: OpenTransactions,
    /// The offsets of the snapshot files in the log's directory, oldest first.
    snapshots: Vec<Offset>,
}

/// Returns the sequence number that is `count` after `sequence`. Sequence numbers wrap from `i32::MAX` to 0.
pub fn sequence_after(sequence: i32, count: i32) -> i32 {
    if sequence > i32::MAX - count { count - (i32::MAX - sequence) - 1 } else { sequence + count }
}

impl ProducerStates {
    /// Creates an empty producer state for a log. `snapshots` has the offsets of the producer snapshot files that
    /// already exist in the log's directory.
    pub(super) fn with_snapshots(snapshots: Vec<Offset>) -> ProducerStates {
        ProducerStates { snapshots, ..ProducerStates::default() }
    }

    /// Returns the state of each producer, by producer id.
    pub fn known(&self) -> &BTreeMap<i64, ProducerEntry> {
        &self.producers
    }

    /// Returns the offsets of the snapshot files, oldest first.
    pub(super) fn snapshots(&self) -> &[Offset] {
        &self.snapshots
    }

    /// Returns whether the log has no producer state, no producer snapshot and no transaction.
    pub(super) fn is_blank(&self) -> bool {
        self.producers.is_empty() && self.snapshots.is_empty() && self.transactions.is_blank()
    }

    /// Checks whether a leader may append this batch. Sequence numbers are not checked for a batch that the group
    /// coordinator writes on behalf of a producer (`of_coordinator`).
    ///
    /// # Errors
    /// `Duplicate` if the batch is already in the log. `Sequence` if it is out of order or has a stale epoch.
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
        let check_first = || match of_coordinator {
            _ if header.producer_epoch < NO_EPOCH => refuse(ErrorCode::INVALID_PRODUCER_EPOCH),
            true => Ok(()),
            false => rules.first_sequence.check(header.base_sequence).or_else(refuse),
        };
        let Some(known) = known else { return check_first() };
        let batch = Remembered::of(header);
        if let Some(old) =
            known.original_of(header).filter(|_| LogCheck::DuplicateBatch.decides(!of_coordinator))
        {
            let first = old.last_offset + -i64::from(old.offset_delta);
            return Err(LogError::Duplicate { first, last: old.last_offset, timestamp: old.timestamp });
        }
        if known.epoch == NO_EPOCH && known.transaction.is_none() {
            return check_first();
        }
        if LogCheck::StaleProducerEpoch.decides(header.producer_epoch < known.epoch) {
            return refuse(ErrorCode::INVALID_PRODUCER_EPOCH);
        }
        let last = known.batches.back().filter(|_| header.producer_epoch == known.epoch);
        let expected = last.map_or(0, |last| sequence_after(last.last_sequence, 1));
        let check =
            if last.is_some() { LogCheck::OutOfOrderSequence } else { LogCheck::FirstSequenceOfEpoch };
        if check.decides(!of_coordinator && header.base_sequence != expected) {
            let oldest = last.and(known.batches.front()).map(|old| old.last_sequence - old.offset_delta);
            if oldest.is_some_and(|oldest| rules.forgotten_batch.is_duplicate(batch.last_sequence, oldest)) {
                return refuse(ErrorCode::DUPLICATE_SEQUENCE_NUMBER);
            }
            let only_fenced = header.producer_epoch == known.epoch && last.is_none();
            return refuse(match only_fenced {
                true => rules.marker_only.error(),
                false => ErrorCode::OUT_OF_ORDER_SEQUENCE_NUMBER,
            });
        }
        let is_plain = header.attributes & TRANSACTIONAL == 0;
        if LogCheck::PlainBatchInTransaction.decides(known.transaction.is_some() && is_plain) {
            return refuse(ErrorCode::INVALID_TXN_STATE);
        }
        Ok(())
    }

    /// Updates the producer state for a batch in the log. If the batch is a marker, returns the transaction that it
    /// ends.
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

    /// Returns the state of the batch's producer, and creates it if the producer is new.
    fn entry(&mut self, header: &BatchHeader) -> &mut ProducerEntry {
        Arc::make_mut(&mut self.producers).entry(header.producer_id).or_insert_with(|| {
            Arc::make_mut(&mut self.arrivals).push(header.producer_id);
            ProducerEntry::new(header.producer_epoch)
        })
    }

    fn forget_producers(&mut self, should_remove: impl Fn(&ProducerEntry) -> bool) {
        Arc::make_mut(&mut self.producers).retain(|_, entry| !should_remove(entry));
        Arc::make_mut(&mut self.arrivals).retain(|id| self.producers.contains_key(id));
    }

    fn learn_marker(&mut self, batch: &RecordBatch, rules: &LogRules) -> Option<Ended> {
        let (is_aborted, coordinator_epoch) = marker(batch)?;
        let header = &batch.header;
        let entry = self.entry(header);
        let began = entry.take_marker(header, coordinator_epoch, rules.marker_memory);
        let alone = rules.empty_transaction.counts().then_some(header.base_offset);
        let (producer_id, marker) = (header.producer_id, header.base_offset);
        let ended = Ended { producer_id, first: began.or(alone)?, marker, is_aborted };
        self.transactions.end(&ended);
        Some(ended)
    }

    /// Returns the first unstable offset: the start of the oldest transaction that is open or has an unreplicated
    /// marker.
    #[inline]
    pub(super) fn first_unstable(&self, high_watermark: Offset) -> Option<Offset> {
        self.transactions.first_unstable(high_watermark)
    }

    /// Returns the first offset of the oldest open transaction.
    pub(super) fn first_open(&self) -> Option<Offset> {
        self.transactions.first_open()
    }

    /// Returns whether there are completed transactions or expired producers for [`ProducerStates::forget`] to remove.
    #[inline]
    pub(super) fn has_forgettable(&self, high_watermark: Offset, silent_since: Option<Timestamp>) -> bool {
        self.transactions.has_ended(high_watermark)
            || silent_since.is_some_and(|since| self.producers.values().any(|entry| entry.expires(since)))
    }

    /// Cleans up the producer state. Stops tracking the transactions whose commit or abort marker is below the high
    /// watermark. Also expires each producer that has no open transaction and has not written after the time
    /// `silent_since`.
    pub(super) fn forget(&mut self, high_watermark: Offset, silent_since: Option<Timestamp>) {
        self.transactions.forget_ended(high_watermark);
        if let Some(since) = silent_since
            && self.producers.values().any(|entry| entry.expires(since))
        {
            self.forget_producers(|entry| entry.expires(since));
        }
    }

    /// Updates the producer state after the log start offset has increased to `start`. Some Kafka releases then remove
    /// each producer whose records are all below that offset (rule `producer-memory`).
    pub(super) fn log_starts_at(&mut self, start: Offset, rules: &LogRules) {
        let is_deleted =
            |entry: &ProducerEntry| entry.batches.back().is_none_or(|last| last.last_offset < start);
        let outlives = !rules.producer_memory.ends_with_the_records();
        if self.producers.values().any(is_deleted) && !LogCheck::ProducerOutlivesRecords.decides(outlives) {
            let gone = self.producers.values().filter(|entry| is_deleted(entry));
            for first in gone.filter_map(|entry| entry.transaction) {
                self.transactions.forget_open(first);
            }
            self.forget_producers(is_deleted);
        }
    }

    /// Loads the producer state from the newest valid snapshot between the log's start and end offsets. Deletes the
    /// snapshots outside that range. To complete the state, the log's batches must then be applied from the returned
    /// offset on.
    pub(super) fn reload(
        &mut self,
        directory: &str,
        (start, end): (Offset, Offset),
        rules: &LogRules,
        disk: &mut dyn Disk,
    ) -> Result<Offset, LogError> {
        let is_outside = |offset| LogCheck::SnapshotBeyondLogEnd.decides(offset > end) || offset <= start;
        self.delete_snapshots(directory, is_outside, disk)?;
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
            let listed = decode_in_order(&bytes);
            if !LogCheck::CorruptSnapshot.decides(listed.is_none()) {
                let listed = listed.unwrap_or_default();
                self.arrivals = Arc::new(listed.iter().map(|(id, _)| *id).collect());
                let producers = listed.into_iter().collect_btree_map();
                self.transactions = OpenTransactions::of(&producers);
                self.producers = Arc::new(producers);
                self.log_starts_at(start, rules);
                return Ok(newest);
            }
            self.delete_snapshots(directory, |offset| offset == newest, disk)?;
        }
        Ok(start)
    }

    /// Writes a producer state snapshot for offset `end`. Does nothing if the log has neither producers nor snapshots,
    /// or if it already has a snapshot at or above `end`.
    pub(super) fn take_snapshot(
        &mut self,
        directory: &str,
        end: Offset,
        rules: &LogRules,
        disk: &mut dyn Disk,
    ) -> Result<(), DiskError> {
        // If all producers have expired but an older snapshot exists, still write an empty snapshot. Otherwise the
        // older snapshot would restore those producers the next time that the log is loaded.
        let is_unused = self.producers.is_empty() && self.snapshots.is_empty();
        if is_unused || self.snapshots.last().is_some_and(|newest| *newest >= end) {
            return Ok(());
        }
        let file = disk.open(&segment::path(directory, end, SUFFIX), true)?;
        disk.truncate(file, 0)?;
        let ids = rules.snapshot_order.keys(self.arrivals.iter().copied());
        disk.append(file, Extent::plain(encode(ids.iter().map(|id| (id, &self.producers[id])))))?;
        if rules.producer_snapshot.is_flushed() {
            disk.flush(file)?;
        }
        disk.close(file);
        self.snapshots.push(end);
        Ok(())
    }

    /// Writes the producer state snapshot for a segment roll. `next` is the batch whose append caused the roll. Whether
    /// the snapshot already includes that batch depends on the release (rule `rolled-producers`).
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

    /// Deletes each producer state snapshot file for whose offset the predicate `which` returns true.
    pub(super) fn delete_snapshots(
        &mut self,
        directory: &str,
        which: impl Fn(Offset) -> bool,
        disk: &mut dyn Disk,
    ) -> Result<(), DiskError> {
        for offset in self.snapshots.iter().filter(|offset| which(**offset)) {
            unless_missing(disk.delete(&segment::path(directory, *offset, SUFFIX)))?;
        }
        self.snapshots.retain(|offset| !which(*offset));
        Ok(())
    }

    /// Removes all producer state and deletes all snapshots, for a log that is fully truncated.
    pub(super) fn clear(&mut self, directory: &str, disk: &mut dyn Disk) -> Result<(), DiskError> {
        self.delete_snapshots(directory, |_| true, disk)?;
        (self.producers, self.arrivals) = Default::default();
        self.transactions = OpenTransactions::default();
        Ok(())
    }
}

/// Checks that a marker's producer and coordinator epochs are not stale (`checkProducerEpoch`,
/// `checkCoordinatorEpoch`).
fn check_marker(batch: &RecordBatch, known: &ProducerEntry) -> Result<(), ErrorCode> {
    if LogCheck::StaleMarkerEpoch.decides(batch.header.producer_epoch < known.epoch) {
        return Err(ErrorCode::INVALID_PRODUCER_EPOCH);
    }
    match marker(batch) {
        Some((_, coordinator_epoch))
            if LogCheck::StaleCoordinatorEpoch.decides(coordinator_epoch < known.coordinator_epoch) =>
        {
            Err(ErrorCode::TRANSACTION_COORDINATOR_FENCED)
        }
        _ => Ok(()),
    }
}

/// Returns whether a control batch is an abort marker, and its coordinator epoch. `None` if it is not a transaction
/// marker.
fn marker(batch: &RecordBatch) -> Option<(bool, i32)> {
    match ControlRecord::of(batch)? {
        ControlRecord::Abort { coordinator_epoch } => Some((true, coordinator_epoch)),
        ControlRecord::Commit { coordinator_epoch } => Some((false, coordinator_epoch)),
        ControlRecord::Other(_) => None,
    }
}

/// The size of a snapshot file's header: version, CRC and entry count.
const HEAD: usize = 10;
/// The size of one producer's entry in a snapshot file.
const ENTRY: usize = 46;

/// Returns whether a snapshot file is too short for the number of entries in its header.
fn is_short(bytes: &[u8]) -> bool {
    let Some(([.., a, b, c, d], entries)) = bytes.split_first_chunk::<HEAD>() else { return true };
    entries.len() / ENTRY < u32::from_be_bytes([*a, *b, *c, *d]) as usize
}

/// Encodes a producer snapshot in Kafka's format, version 1. The version and a CRC32C of the rest come first, followed
/// by an entry for each producer, in the given order.
pub fn encode<'a>(producers: impl ExactSizeIterator<Item = (&'a i64, &'a ProducerEntry)>) -> Bytes {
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

/// Decodes a producer snapshot. Returns `None` if it is incomplete or corrupt.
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
