//! Gives each record that `poll` returns a number, so that figures count records and not offsets.
//!
//! An offset does not identify a record. After a data loss or in a recreated topic, a new record gets the offset of an
//! earlier one. And a producer's retry can write one record at two offsets. So a stored batch is recognized by its
//! offset and its CRC, and a *copy* that a retry has written gets the numbers of the batch that it repeats.
//!
//! Two `send()` calls can produce batches with equal bytes. Such a batch counts as a copy only if the ledger has no
//! second call that can account for it.

use super::ledger::{Ledger, Send};
use super::spans::Spans;
use crate::base::record_name::RecordName;
use crate::history::observation::shared_index::SharedIndex;
use crate::history::observation::shared_list::SharedList;
use kafka::collections::SortedMap;
use kafka::ids::{Offset, TopicPartition};
use kafka::log::batch::RecordBatch;
use kafka::log::partition_log::BatchInfo;
use kafka::log::records::LOG_APPEND_TIME;
use std::ops::Range;
use xxhash_rust::xxh3::xxh3_64_with_seed;

/// The number of a record within its partition. It stays valid when the topic is deleted and created again.
pub(crate) type Number = i64;

/// The most batches with equal bytes that a new batch is compared with. A workload may send nothing but equal batches.
const MOST_COMPARED: usize = 8;

/// The size from which a generated value is unique: a zero byte, and four bytes of a counter.
const UNIQUE_SIZE: usize = 5;

/// A batch at its place in a log, as the leader appended it.
#[derive(Clone, Debug)]
pub struct StoredBatch {
    pub offsets: Range<Offset>,
    crc: u32,
    /// How many topics with this name had been deleted before the one that has the batch.
    pub incarnation: u32,
    fingerprint: u64,
    pub first_number: Number,
    /// The offsets from the lowest to the highest that `poll` has returned.
    pub returned: Range<Offset>,
    /// The offsets within `returned` that no `poll` has returned, for example because compaction had removed them.
    gaps: Spans,
}

impl StoredBatch {
    pub fn has_returned(&self, offset: Offset) -> bool {
        self.returned.contains(&offset) && !self.gaps.contains(offset)
    }

    pub fn number_at(&self, offset: Offset) -> Number {
        self.first_number + (offset - self.offsets.start)
    }

    pub fn offset_of(&self, number: Number) -> Offset {
        self.offsets.start + (number - self.first_number)
    }
}

/// The numbered batches of one partition.
#[derive(Clone, Default, Debug)]
pub struct Numbering {
    batches: SharedList<StoredBatch>,
    by_place: SharedIndex,
    by_fingerprint: SharedIndex,
    next: Number,
    /// How many topics with this name have been deleted.
    pub incarnation: u32,
    /// For each batch that has copies, by its first number: the positions of the batch and its copies in `batches`.
    copies: SortedMap<Number, Vec<usize>>,
    /// The names of the records that have copies.
    names: SortedMap<Number, RecordName>,
}

/// A batch that a consumer has received.
pub struct Received<'a> {
    pub partition: TopicPartition,
    pub batch: &'a RecordBatch,
    /// The batch as it was before compaction.
    pub original: BatchInfo,
    pub is_of_deleted_topic: bool,
}

fn place_key(base_offset: Offset, crc: u32) -> u32 {
    crc ^ base_offset.0 as u32
}

/// Returns a hash that is equal for all copies of a batch.
fn fingerprint(batch: &RecordBatch, original: &BatchInfo) -> u64 {
    let header = &batch.header;
    if header.attributes & LOG_APPEND_TIME != 0 {
        // Each copy has its own timestamp.
        xxh3_64_with_seed(&batch.records, 0)
    } else if header.producer_id >= 0 {
        // A retry can have another producer epoch and other sequence numbers.
        xxh3_64_with_seed(&batch.records, header.base_timestamp.0 as u64)
    } else {
        xxh3_64_with_seed(&original.crc.to_le_bytes(), original.max_timestamp.0 as u64)
    }
}

impl Numbering {
    pub fn batches(&self) -> impl Iterator<Item = &StoredBatch> {
        self.batches.iter()
    }

    fn at(&self, position: usize) -> &StoredBatch {
        self.batches.get(position).expect("no batch is ever removed")
    }

    fn position_of(&self, batch: &BatchInfo) -> Option<usize> {
        self.by_place.places(place_key(batch.base_offset, batch.crc)).find(|position| {
            let known = self.at(*position);
            known.crc == batch.crc && known.offsets == (batch.base_offset..batch.last_offset + 1)
        })
    }

    /// Returns a batch with its numbers, if a consumer has received the batch or a copy of it.
    pub fn get(&self, batch: &BatchInfo) -> Option<&StoredBatch> {
        self.position_of(batch).map(|position| self.at(position))
    }

    /// Notes that `poll` has returned the records at `offsets` of a batch. Returns the number of the first.
    pub fn on_returned(
        &mut self,
        received: &Received<'_>,
        offsets: Range<Offset>,
        ledger: &Ledger,
    ) -> Number {
        let position =
            self.position_of(&received.original).unwrap_or_else(|| self.add_received(received, ledger));
        let known = self.batches.get_mut(position).expect("no batch is ever removed");
        known.returned = if known.returned.is_empty() {
            offsets.clone()
        } else {
            known.gaps.add(known.returned.end, offsets.start);
            known.gaps.add(offsets.end, known.returned.start);
            known.gaps.remove(offsets.start, offsets.end);
            known.returned.start.min(offsets.start)..known.returned.end.max(offsets.end)
        };
        known.number_at(offsets.start)
    }

    fn add_received(&mut self, received: &Received<'_>, ledger: &Ledger) -> usize {
        let original = &received.original;
        let fingerprint = fingerprint(received.batch, original);
        let is_repeated = |position: &usize| {
            let earlier = self.at(*position);
            earlier.fingerprint == fingerprint
                && earlier.offsets.end - earlier.offsets.start
                    == original.last_offset + 1 - original.base_offset
                && is_copy(received, earlier, ledger)
        };
        let repeated = self.by_fingerprint.places(fingerprint as u32).take(MOST_COMPARED).find(is_repeated);
        let incarnation = self.incarnation.saturating_sub(u32::from(received.is_of_deleted_topic));
        let position = self.add(original, fingerprint, incarnation, repeated);
        if repeated.is_some() {
            for record in received.batch.records().map_while(Result::ok) {
                let name = RecordName::of(record.value.as_deref());
                if name.is_named() {
                    self.names.insert(self.at(position).number_at(record.offset), name);
                }
            }
        }
        position
    }

    /// Adds a batch, and returns its position. `repeated` is the position of the batch that it is a copy of.
    fn add(
        &mut self,
        batch: &BatchInfo,
        fingerprint: u64,
        incarnation: u32,
        repeated: Option<usize>,
    ) -> usize {
        let position = self.batches.len();
        let offsets = batch.base_offset..batch.last_offset + 1;
        let first_number = repeated.map_or(self.next, |repeated| self.at(repeated).first_number);
        match repeated {
            Some(repeated) => {
                self.copies.entry(first_number).or_insert_with(|| vec![repeated]).push(position)
            }
            None => self.next += offsets.end - offsets.start,
        }
        self.by_place.push(place_key(batch.base_offset, batch.crc));
        self.by_fingerprint.push(fingerprint as u32);
        let returned = offsets.start..offsets.start;
        self.batches.push(StoredBatch {
            offsets,
            crc: batch.crc,
            incarnation,
            fingerprint,
            first_number,
            returned,
            gaps: Spans::default(),
        });
        position
    }

    /// Numbers the acknowledged batches that no consumer has received, if one has received a copy. `leader_log` reads
    /// the batches that the leader has, which is needed for copies with another CRC.
    pub fn add_unread_copies(
        &mut self,
        partition: TopicPartition,
        ledger: &Ledger,
        leader_log: impl FnOnce() -> Vec<RecordBatch>,
    ) {
        let mut by_crc = SortedMap::new();
        let mut by_fingerprint = SortedMap::new();
        for (position, known) in self.batches.iter().enumerate() {
            if known.incarnation == self.incarnation && send_of(known, partition, ledger).is_none() {
                by_crc.insert(known.crc, position);
                by_fingerprint.insert(known.fingerprint, position);
            }
        }
        if by_crc.is_empty() {
            return;
        }
        let sends = ledger.sends().filter(|send| send.partition == partition && !send.is_deleted);
        let acknowledged = sends.flat_map(|send| send.batch.iter().chain(send.rest()));
        let mut copies: Vec<_> =
            acknowledged.filter_map(|batch| Some((*batch, *by_crc.get(&batch.crc)?))).collect();
        for batch in leader_log() {
            let stored = BatchInfo::of(&batch.header);
            if ledger.send_of(partition, &stored).is_some() {
                copies.extend(
                    by_fingerprint.get(&fingerprint(&batch, &stored)).map(|position| (stored, *position)),
                );
            }
        }
        for (batch, repeated) in copies {
            let earlier = self.at(repeated);
            // One unacknowledged batch is a copy of at most one acknowledged batch.
            let mut others = self.copies.get(&earlier.first_number).into_iter().flatten();
            let is_taken = others.any(|other| send_of(self.at(*other), partition, ledger).is_some());
            if !is_taken && self.position_of(&batch).is_none() {
                self.add(&batch, earlier.fingerprint, self.incarnation, Some(repeated));
            }
        }
    }

    /// Returns each record that `poll` has returned at two offsets: its second offset, and its name if it has one.
    pub fn duplicates(&self) -> Vec<(Offset, Option<&RecordName>)> {
        let mut duplicates = Vec::new();
        for positions in self.copies.values() {
            let first = self.at(positions[0]);
            for number in first.first_number..first.number_at(first.offsets.end) {
                let mut offsets = positions.iter().filter_map(|position| {
                    let copy = self.at(*position);
                    Some(copy.offset_of(number)).filter(|offset| copy.has_returned(*offset))
                });
                let Some(one) = offsets.next() else { continue };
                if let Some(other) = offsets.find(|other| *other != one) {
                    duplicates.push((one.max(other), self.names.get(&number)));
                }
            }
        }
        duplicates
    }
}

fn send_of<'a>(batch: &StoredBatch, partition: TopicPartition, ledger: &'a Ledger) -> Option<&'a Send> {
    ledger.sent_as(partition, (batch.offsets.start, batch.crc))
}

/// Returns whether a received batch comes from the same `send()` calls as an earlier batch with equal records.
fn is_copy(received: &Received<'_>, earlier: &StoredBatch, ledger: &Ledger) -> bool {
    let partition = received.partition;
    let acknowledged = usize::from(send_of(earlier, partition, ledger).is_some())
        + usize::from(ledger.send_of(partition, &received.original).is_some());
    let records = received.batch.records().map_while(Result::ok);
    let names: Vec<RecordName> = records.map(|record| RecordName::of(record.value.as_deref())).collect();
    let Some(name) = names.first() else { return false };
    let is_sent_once = |name: &RecordName| match name {
        RecordName::Own(_) => ledger.times_sent(partition.topic, name) <= 1,
        RecordName::Bytes(size) => *size >= UNIQUE_SIZE,
        RecordName::Tombstone => false,
    };
    // The ledger counts only the first record of each call, so a later name proves nothing.
    let is_generated = |name: &&RecordName| !name.is_named();
    if is_sent_once(name) || names.iter().filter(is_generated).any(is_sent_once) {
        return acknowledged < 2;
    }
    // Before message format v2, each record of a call is a batch of its own.
    let is_old_format = received.batch.header.magic < 2;
    let pending = ledger.open().filter(|send| send.partition.topic == partition.topic);
    let batches = pending.map(|send| match send.count {
        count @ 2.. if is_old_format => count,
        _ => usize::from(send.record == *name),
    });
    acknowledged + batches.filter(|count| *count > 0).take(2).sum::<usize>() == 1
}
