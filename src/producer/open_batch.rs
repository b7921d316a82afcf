//! A batch that still takes records (`MemoryRecordsBuilder`), of a producer whose sends share batches: with `linger.ms` or
//! `compression.type`.
//!
//! 1. Every send of a partition goes into its last batch, if there is room: up to `batch.size` bytes, and always for the
//!    first record.
//! 2. It is closed when the next record does not fit, or when it is sent. Then its records are compressed, if
//!    `compression.type` says so.
//! 3. How small they will get is guessed from the batches of the same topic before ([`CompressionRatios`]), so that about
//!    `batch.size` compressed bytes go into one.
//!
//! Left out: before 0.11 Kafka guesses for all topics together, by another mean (KAFKA-3995); up to 2.4 its guess may fall
//! below what it has seen (KAFKA-9700).

use super::batches::{record_size, record_size_at_most};
use crate::command::ProducerRecord;
use crate::disk::HEADER_LENGTH;
use crate::ids::Topic;
use crate::log::batch::{MessageFormat, RecordSet};
use crate::log::compression::CompressionType;
use crate::log::message_set;
use crate::time::Timestamp;
use std::collections::BTreeMap;

/// What batches of a producer are like.
#[derive(Copy, Clone, Debug)]
pub struct Shape {
    /// The message format.
    pub format: MessageFormat,
    /// `batch.size`.
    pub batch_size: u64,
    /// `compression.type`.
    pub compression: CompressionType,
}

/// How small compression makes the records of each topic, as far as it was seen: compressed by uncompressed bytes
/// (`CompressionRatioEstimator`).
#[derive(Clone, Default, Debug)]
pub struct CompressionRatios(BTreeMap<Topic, f32>);

impl CompressionRatios {
    /// What to expect of the next batch.
    pub fn expected(&self, topic: Topic) -> f32 {
        self.0.get(&topic).copied().unwrap_or(1.0)
    }

    /// A batch was too large: the next ones of its topic do not count on compression.
    pub fn forget(&mut self, topic: Topic) {
        self.0.remove(&topic);
    }

    /// A batch was compressed. The guess gets better slowly and worse at once: too large a batch is refused.
    pub fn observe(&mut self, topic: Topic, observed: Option<f32>) {
        let Some(observed) = observed else { return };
        let expected = self.0.entry(topic).or_insert(1.0);
        if observed > *expected {
            *expected = observed.max(*expected + 0.05);
        } else if observed < *expected {
            *expected = observed.max(*expected - 0.005);
        }
    }
}

/// Records, and how many bytes they will take.
#[derive(Clone, Debug)]
pub struct OpenBatch {
    shape: Shape,
    /// What compression is expected to leave of its records.
    ratio: f32,
    records: Vec<(Timestamp, ProducerRecord)>,
    /// Header and records, uncompressed.
    uncompressed: u64,
}

impl OpenBatch {
    /// No records yet.
    pub fn new(shape: Shape, ratio: f32) -> OpenBatch {
        OpenBatch { shape, ratio, records: Vec::new(), uncompressed: header_length(shape) }
    }

    /// What a record would add to it now.
    fn added_by(&self, record: &ProducerRecord, wall: Timestamp) -> u64 {
        match self.shape.format {
            MessageFormat::V1 => message_set::entry_size(record),
            MessageFormat::V2 => {
                let base = self.records.first().map_or(wall, |(timestamp, _)| *timestamp);
                record_size(record, wall.0 - base.0, self.records.len() as i64)
            }
        }
    }

    /// Whether it has no room for any record.
    pub fn is_full(&self) -> bool {
        !self.records.is_empty() && self.size() >= self.shape.batch_size
    }

    /// Whether it takes this record.
    #[inline]
    pub fn has_room(&self, record: &ProducerRecord, wall: Timestamp) -> bool {
        let room = self.shape.batch_size.saturating_sub(self.size());
        self.records.is_empty() || record_size_at_most(record) <= room || self.added_by(record, wall) <= room
    }

    /// Up to so many records are about to come.
    #[inline]
    pub(super) fn expect(&mut self, records: usize) {
        /// More may well go into other batches.
        const LIKELY: usize = 128;
        if self.records.len() == self.records.capacity() {
            self.records.reserve(records.min(LIKELY));
        }
    }

    /// Takes a record.
    #[inline]
    pub fn push(&mut self, record: ProducerRecord, wall: Timestamp) {
        self.uncompressed += self.added_by(&record, wall);
        self.records.push((wall, record));
    }

    /// How many records it has.
    pub fn count(&self) -> u32 {
        self.records.len() as u32
    }

    /// Its bytes, if it were closed now; of a compressed one a guess, five per cent too large
    /// (`MemoryRecordsBuilder.estimatedBytesWritten`).
    pub fn size(&self) -> u64 {
        if self.shape.compression == CompressionType::None {
            return self.uncompressed;
        }
        let header = header_length(self.shape);
        header + ((self.uncompressed - header) as f32 * self.ratio * 1.05) as u64
    }

    /// Closes it. Also returns how small compression has made its records.
    pub fn build(&self) -> (RecordSet, Option<f32>) {
        let records = RecordSet::build(self.shape.format, &self.records);
        if self.shape.compression == CompressionType::None {
            return (records, None);
        }
        let header = header_length(self.shape);
        let compressed = records.compressed(self.shape.compression);
        let ratio = (compressed.size() - header) as f32 / (self.uncompressed - header) as f32;
        (compressed, Some(ratio))
    }
}

/// The bytes of a batch, or of the entry around compressed ones, that hold no record.
fn header_length(shape: Shape) -> u64 {
    match (shape.format, shape.compression) {
        (MessageFormat::V2, _) => HEADER_LENGTH as u64,
        (MessageFormat::V1, CompressionType::None) => 0,
        // Behind its header stand the lengths of no key and of its value.
        (MessageFormat::V1, _) => message_set::V1_HEADER_LENGTH as u64 + 8,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use bytes::Bytes;

    fn record(length: usize) -> ProducerRecord {
        ProducerRecord { key: None, value: Some(Bytes::from(vec![7; length])), headers: Vec::new() }
    }

    #[test]
    fn it_counts_the_bytes_that_it_will_have() {
        for format in [MessageFormat::V1, MessageFormat::V2] {
            let shape = Shape { format, batch_size: 1000, compression: CompressionType::None };
            let mut open = OpenBatch::new(shape, 1.0);
            let mut at = 5;
            while open.has_room(&record(90), Timestamp(at)) {
                open.push(record(90), Timestamp(at));
                at += 70;
                assert_eq!(open.build().0.size(), open.size());
            }
            assert!(open.count() > 6 && open.size() <= 1000 && !open.is_full());
            let mut large = OpenBatch::new(shape, 1.0);
            assert!(large.has_room(&record(5000), Timestamp(5)), "the first record always fits");
            large.push(record(5000), Timestamp(5));
            assert!(large.is_full() && !large.has_room(&record(0), Timestamp(5)));
        }
    }

    #[test]
    fn the_better_records_compress_the_more_go_into_a_batch() {
        let topic = Topic::new("orders");
        for format in [MessageFormat::V1, MessageFormat::V2] {
            let shape = Shape { format, batch_size: 1000, compression: CompressionType::Gzip };
            let mut ratios = CompressionRatios::default();
            let mut counts = Vec::new();
            for _ in 0..150 {
                let mut open = OpenBatch::new(shape, ratios.expected(topic));
                while open.has_room(&record(90), Timestamp(5)) {
                    open.push(record(90), Timestamp(5));
                }
                let (records, ratio) = open.build();
                assert_eq!(records.count(), u64::from(open.count()));
                assert!(records.entries().iter().all(|entry| entry.is_valid()) && records.size() <= 1000);
                ratios.observe(topic, ratio);
                counts.push(open.count());
            }
            assert!(counts.is_sorted() && counts[149] > 2 * counts[0], "{counts:?}");
            ratios.observe(topic, Some(0.9));
            assert_eq!(ratios.expected(topic), 0.9, "worse at once");
        }
    }
}
