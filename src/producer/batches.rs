//! Batches of a producer: what one is, and how the records of one send become some (`ProducerBatch`).
//!
//! A batch holds the records of all sends that came while it waited ([`super::open_batch`]). A send that does not fit into
//! `batch.size` becomes several, of which each has at least one record. All records of a send have the wall clock's time when
//! they were handed over (`CreateTime`). A batch is a message set in the format of the producer's release.
//!
//! A batch that a broker finds too large is split (`split.rs`).

use super::open_batch::OpenBatch;
use crate::command::{ProducerRecord, SendId};
use crate::disk::HEADER_LENGTH;
use crate::ids::TopicPartition;
use crate::log::batch::{BatchHeader, MessageFormat, RecordSet};
use crate::log::message_set;
use crate::log::producer_state::sequence_after;
use crate::log::records::{TRANSACTIONAL, numbered, seal};
use crate::log::varint;
use crate::time::{Time, Timestamp};

/// What a batch has of one send.
#[derive(Copy, Clone, Debug)]
pub struct Part {
    /// The send.
    pub send: SendId,
    /// Which of that send's batches this is, and how many there are.
    pub piece: (u32, u32),
    /// Its first record: how many stand before it in the batch.
    pub first: u32,
}

/// One batch on its way.
#[derive(Clone, Debug)]
pub struct ProducerBatch {
    /// The send whose records it begins with.
    pub part: Part,
    /// The sends whose records follow.
    pub others: Vec<Part>,
    /// Its records, as long as it takes more.
    pub open: Option<Box<OpenBatch>>,
    /// Where it goes.
    pub partition: TopicPartition,
    /// Its bytes; none while it is open. Producer id, epoch and sequence are -1 unless an idempotent producer has numbered it
    /// (`sequences.rs`).
    pub records: RecordSet,
    /// When its records were handed over and their topic was known.
    pub created: Time,
    /// Failed attempts so far.
    pub attempts: u32,
    /// When the last attempt failed; `created` before.
    pub last_attempt: Time,
    /// Not sent before this time: the back-off of a retry.
    pub not_before: Time,
    /// Whether an attempt was made whose outcome is open.
    pub may_have_been_appended: bool,
    /// Whether it was given another sequence number since it was last sent.
    pub is_renumbered: bool,
    /// How often its records were in a batch that was split. A part begins with one attempt, which uses up no retry.
    pub splits: u16,
    /// Whether its producer has lost track of its number (rule `same-sequence`).
    pub is_forgotten: bool,
    /// The CRCs that it had before it was renumbered: a log may know it by them.
    pub earlier_crcs: Vec<u32>,
}

impl ProducerBatch {
    /// A batch that takes records, for the first of a send.
    pub fn begin(part: Part, partition: TopicPartition, open: OpenBatch, now: Time) -> ProducerBatch {
        let records = RecordSet::Messages(Vec::new());
        ProducerBatch { open: Some(Box::new(open)), ..ProducerBatch::new(part, partition, records, now) }
    }

    fn new(part: Part, partition: TopicPartition, records: RecordSet, now: Time) -> ProducerBatch {
        ProducerBatch {
            part,
            others: Vec::new(),
            open: None,
            partition,
            records,
            created: now,
            attempts: 0,
            last_attempt: now,
            not_before: now,
            may_have_been_appended: false,
            is_renumbered: false,
            splits: 0,
            is_forgotten: false,
            earlier_crcs: Vec::new(),
        }
    }

    /// What it has of each send, in order.
    pub fn parts(&self) -> impl Iterator<Item = &Part> {
        std::iter::once(&self.part).chain(&self.others)
    }

    /// It takes no more records. Returns how small compression has made them.
    pub fn close(&mut self) -> Option<f32> {
        let (records, ratio) = self.open.take()?.build();
        self.records = records;
        ratio
    }

    /// Length in bytes.
    pub fn size(&self) -> u64 {
        self.open.as_ref().map_or_else(|| self.records.size(), |open| open.size())
    }

    /// The producer's id and epoch under which it is numbered, if it is.
    pub fn identity(&self) -> Option<(i64, i16)> {
        let header = self.records.entries().first()?.header;
        (header.producer_id >= 0).then_some((header.producer_id, header.producer_epoch))
    }

    /// The sequence number of its first record, or -1.
    pub fn sequence(&self) -> i32 {
        self.records.entries().first().map_or(-1, |batch| batch.header.base_sequence)
    }

    /// The sequence number after its last.
    pub fn sequence_after(&self) -> i32 {
        sequence_after(self.sequence(), self.records.count() as i32)
    }

    /// Its records belong to a transaction.
    pub fn make_transactional(&mut self) {
        if let RecordSet::Batch(batch) = &self.records {
            let attributes = batch.header.attributes | TRANSACTIONAL;
            self.records =
                RecordSet::Batch(seal(BatchHeader { attributes, ..batch.header }, batch.records.clone()));
        }
    }

    /// Gives it another sequence number.
    pub fn renumber(&mut self, identity: (i64, i16), sequence: i32) {
        if let RecordSet::Batch(batch) = &self.records {
            if batch.header.producer_id >= 0 {
                self.is_renumbered = true;
                self.earlier_crcs.push(batch.header.crc);
            }
            self.records = RecordSet::Batch(numbered(batch, identity, sequence));
        }
    }
}

/// Makes closed, uncompressed batches of the records of one send, oldest first. Each has at least one record.
#[deprecated(since = "0.1.1", note = "use `Accumulator::gather`, which lets sends share a batch")]
pub fn batches_of(
    send: SendId,
    partition: TopicPartition,
    given: &[ProducerRecord],
    (format, batch_size): (MessageFormat, u32),
    now: Time,
    wall: Timestamp,
) -> impl Iterator<Item = ProducerBatch> {
    let mut pieces = Vec::new();
    let mut rest = given;
    while !rest.is_empty() {
        let mut size = if format == MessageFormat::V1 { 0 } else { HEADER_LENGTH as u64 };
        let fits = |(record, offset_delta): &(&ProducerRecord, i64)| {
            size += match format {
                MessageFormat::V1 => message_set::entry_size(record),
                MessageFormat::V2 => record_size(record, 0, *offset_delta),
            };
            size <= u64::from(batch_size)
        };
        let (piece, others) = rest.split_at(rest.iter().zip(0..).take_while(fits).count().max(1));
        pieces.push(RecordSet::build_at(format, wall, piece));
        rest = others;
    }
    let count = pieces.len() as u32;
    pieces.into_iter().zip(0..).map(move |(records, index)| {
        ProducerBatch::new(Part { send, piece: (index, count), first: 0 }, partition, records, now)
    })
}

/// Whether a record makes a batch larger than `most` bytes all by itself.
#[inline]
pub fn is_larger_than(most: u64, record: &ProducerRecord, format: MessageFormat) -> bool {
    let header = HEADER_LENGTH as u64;
    match format {
        MessageFormat::V1 => message_set::entry_size(record) > most,
        // Nearly every record is far from it, and its exact size takes a while.
        MessageFormat::V2 => {
            header + record_size_at_most(record) > most && header + record_size(record, 0, 0) > most
        }
    }
}

/// No record takes more bytes than this, wherever it stands in its batch.
#[inline]
pub(super) fn record_size_at_most(record: &ProducerRecord) -> u64 {
    let length = |bytes: &Option<bytes::Bytes>| bytes.as_ref().map_or(0, |bytes| bytes.len() as u64);
    let headers = record.headers.iter().map(|(name, value)| 10 + name.len() as u64 + length(value));
    40 + length(&record.key) + length(&record.value) + headers.sum::<u64>()
}

/// A record's bytes in a batch: so many milliseconds and so many records after its first (`DefaultRecord.sizeInBytes`).
#[inline]
pub(super) fn record_size(record: &ProducerRecord, timestamp_delta: i64, offset_delta: i64) -> u64 {
    let bytes = |bytes: Option<usize>| match bytes {
        None => varint_size(-1),
        Some(length) => varint_size(length as i64) + length as u64,
    };
    let header = |(name, value): &(String, Option<bytes::Bytes>)| {
        bytes(Some(name.len())) + bytes(value.as_ref().map(|value| value.len()))
    };
    let body = 1
        + varint_size(timestamp_delta)
        + varint_size(offset_delta)
        + bytes(record.key.as_ref().map(|key| key.len()))
        + bytes(record.value.as_ref().map(|value| value.len()))
        + varint_size(record.headers.len() as i64)
        + record.headers.iter().map(header).sum::<u64>();
    varint_size(body as i64) + body
}

/// The length of a number as a zigzag varint.
#[inline]
fn varint_size(number: i64) -> u64 {
    varint::size(number) as u64
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::time::Timestamp;
    use bytes::Bytes;

    fn record(length: usize) -> ProducerRecord {
        ProducerRecord {
            key: Some(Bytes::from_static(b"k")),
            value: Some(Bytes::from(vec![0; length])),
            headers: vec![("h".to_owned(), None)],
        }
    }

    #[test]
    fn sizes_are_those_of_the_bytes() {
        for count in [1usize, 2, 70] {
            for length in [0usize, 1, 63, 64, 200, 9000] {
                let given: Vec<_> = (0..count).map(|_| (Timestamp(7), record(length))).collect();
                let sizes =
                    given.iter().enumerate().map(|(index, (_, record))| record_size(record, 0, index as i64));
                assert!(sizes.clone().all(|size| size <= record_size_at_most(&given[0].1)));
                let size: u64 = HEADER_LENGTH as u64 + sizes.sum::<u64>();
                assert_eq!(size, crate::log::records::build(&given).size(), "{count} of {length}");
                let sizes = given.iter().map(|(_, record)| message_set::entry_size(record));
                let set = RecordSet::build(MessageFormat::V1, &given);
                assert_eq!(sizes.sum::<u64>(), set.size(), "{count} of {length}");
            }
        }
    }
}
