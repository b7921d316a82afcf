//! A producer's batches, and how the records of a `send()` call are divided among them (`ProducerBatch`).
//!
//! A batch holds the records of all `send()` calls that are made while it is open ([`super::open_batch`]). If the
//! records of one call do not fit into `batch.size`, they are spread over several batches, each with at least one
//! record. All records of a call get the wall-clock time at which they are appended (`CreateTime`). A batch uses the
//! message format of the producer's release.
//!
//! A batch that a broker rejects as too large is split (`split.rs`).

use super::open_batch::OpenBatch;
use crate::command::{ProducerRecord, SendId};
use crate::disk::HEADER_LENGTH;
use crate::flaw;
use crate::ids::TopicPartition;
use crate::log::batch::{BatchHeader, MessageFormat, RecordSet};
use crate::log::message_set;
use crate::log::producer_state::sequence_after;
use crate::log::records::{TRANSACTIONAL, numbered, seal};
use crate::log::varint;
use crate::subject::Subject;
use crate::time::Time;

/// The records in a producer batch that came from one `send()` call. In the simulator, one call can carry several
/// records.
#[derive(Copy, Clone, Debug)]
pub struct Part {
    /// The id of the application's `send()` call that the records came from.
    pub send: SendId,
    /// The position of this batch among the batches that hold the records of one `send()` call, as `(index, number of
    /// batches)`. In the simulator, one call can carry more records than fit into one batch.
    pub piece: (u32, u32),
    /// The index, within the batch, of the first record that came from this `send()` call.
    pub first: u32,
}

/// A batch that is queued or in flight.
#[derive(Clone, Debug)]
pub struct ProducerBatch {
    /// The first `send()` call that appended to the batch.
    pub part: Part,
    /// Every `send()` call that appended records to this batch, except the first call.
    pub others: Vec<Part>,
    /// The records appended to the batch so far. `None` once the batch is closed for appends.
    pub open: Option<Box<OpenBatch>>,
    /// The partition that the batch is sent to.
    pub partition: TopicPartition,
    /// The encoded records, empty while the batch is open. Producer id, epoch and sequence are -1 until an idempotent
    /// producer assigns them (`sequences.rs`).
    pub records: RecordSet,
    /// The time at which the batch was created. A batch is created only once the metadata of its topic is available.
    pub created: Time,
    /// The number of failed attempts to send the batch.
    pub attempts: u32,
    /// The time of the last failed attempt, or `created` if none has failed.
    pub last_attempt: Time,
    /// The end of the retry back-off. The batch is not sent earlier.
    pub not_before: Time,
    /// Whether an attempt to send the batch had an unknown outcome, so that the batch may be in the log.
    pub may_have_been_appended: bool,
    /// Whether the batch has been given a new sequence number since it was last sent.
    pub is_renumbered: bool,
    /// How many times the records of this batch were in a batch that a broker rejected as too large, and that the
    /// producer then split. A batch created by a split starts with `attempts` set to 1, but that attempt does not count
    /// against the `retries` setting.
    pub splits: u16,
    /// Whether the producer has wrongly stopped tracking this in-flight batch, because it mistook the batch for an
    /// expired batch with the same sequence number. Only some Kafka releases have this bug (rule `same-sequence`).
    pub is_forgotten: bool,
    /// The batch's previous CRCs. The CRC changes whenever the producer gives the batch a new sequence number, and a
    /// broker's log may still contain a copy of the batch with a previous CRC.
    pub earlier_crcs: Vec<u32>,
}

impl ProducerBatch {
    /// Creates a batch that is open for appends. `part` identifies the first `send()` call that appends to the batch.
    pub fn begin(part: Part, partition: TopicPartition, open: OpenBatch, now: Time) -> ProducerBatch {
        let records = RecordSet::Messages(Vec::new());
        ProducerBatch { open: Some(Box::new(open)), ..ProducerBatch::new(part, partition, records, now) }
    }

    pub(crate) fn new(part: Part, partition: TopicPartition, records: RecordSet, now: Time) -> ProducerBatch {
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

    /// Returns a `Part` for each `send()` call that appended records to this batch, oldest call first. A `Part`
    /// identifies the call and the position of its records in the batch.
    pub fn parts(&self) -> impl Iterator<Item = &Part> {
        std::iter::once(&self.part).chain(&self.others)
    }

    /// Closes the batch for appends. Returns the compression ratio, if this call compressed the batch.
    pub fn close(&mut self) -> Option<f32> {
        let (records, ratio) = self.open.take()?.build();
        self.records = records;
        ratio
    }

    /// Returns the size of the batch in bytes.
    pub fn size(&self) -> u64 {
        self.open.as_ref().map_or_else(|| self.records.size(), |open| open.size())
    }

    /// Returns the producer id and epoch of the batch, if they have been assigned.
    pub fn identity(&self) -> Option<(i64, i16)> {
        let header = self.records.entries().first()?.header;
        (header.producer_id >= 0).then_some((header.producer_id, header.producer_epoch))
    }

    /// Returns the sequence number of the batch's first record, or -1 if it has none.
    pub fn sequence(&self) -> i32 {
        self.records.entries().first().map_or(-1, |batch| batch.header.base_sequence)
    }

    /// Returns the sequence number that follows the batch's last record.
    pub fn sequence_after(&self) -> i32 {
        sequence_after(self.sequence(), self.records.count() as i32)
    }

    /// Sets the transactional flag of the batch.
    pub fn make_transactional(&mut self) {
        if let RecordSet::Batch(batch) = &self.records {
            let attributes = batch.header.attributes | TRANSACTIONAL;
            self.records =
                RecordSet::Batch(seal(BatchHeader { attributes, ..batch.header }, batch.records.clone()));
        }
    }

    /// Sets the producer id, epoch and base sequence of the batch.
    pub fn renumber(&mut self, identity: (i64, i16), sequence: i32) {
        if let RecordSet::Batch(batch) = &self.records {
            if batch.header.producer_id >= 0 {
                self.is_renumbered = true;
                self.earlier_crcs.push(batch.header.crc);
                if identity != (batch.header.producer_id, batch.header.producer_epoch) {
                    flaw::mark("new-epoch", Subject::of(self.partition).with_producer(identity.0));
                }
            }
            self.records = RecordSet::Batch(numbered(batch, identity, sequence));
        }
    }
}

/// Returns whether a batch that contains only `record` would exceed the size limit `most`, in bytes.
#[inline(always)]
pub fn is_larger_than(most: u64, record: &ProducerRecord, format: MessageFormat) -> bool {
    let header = HEADER_LENGTH as u64;
    match format {
        MessageFormat::V1 => message_set::entry_size(record) > most,
        // Compute the record's exact size only if a cheap upper bound of that size exceeds the limit. Nearly every
        // record is far below the limit.
        MessageFormat::V2 => {
            header + record_size_at_most(record) > most && header + record_size(record, 0, 0) > most
        }
    }
}

/// Returns an upper bound of a record's size in bytes, at any position in a batch.
#[inline]
pub(super) fn record_size_at_most(record: &ProducerRecord) -> u64 {
    let length = |bytes: &Option<bytes::Bytes>| bytes.as_ref().map_or(0, |bytes| bytes.len() as u64);
    let headers = record.headers.iter().map(|(name, value)| 10 + name.len() as u64 + length(value));
    40 + length(&record.key) + length(&record.value) + headers.sum::<u64>()
}

/// Returns the size in bytes of a record with these offset and timestamp deltas from the start of its batch
/// (`DefaultRecord.sizeInBytes`).
#[inline]
pub(crate) fn record_size(record: &ProducerRecord, timestamp_delta: i64, offset_delta: i64) -> u64 {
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

/// Returns the number of bytes that a number takes as a zigzag varint.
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
    fn computed_sizes_match_the_encoded_sizes() {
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
