//! A producer batch that is still open for appends (`MemoryRecordsBuilder`).
//!
//! 1. The records of every `send()` call are appended to the last batch of their partition, if that batch has room. A
//!    batch holds up to `batch.size` bytes, and its first record always fits.
//! 2. A batch is closed when the next record does not fit, or when the batch is sent. Its records are then compressed
//!    according to `compression.type`.
//! 3. The compressed size is estimated from earlier batches of the same topic ([`CompressionRatios`]), so that a batch
//!    holds about `batch.size` compressed bytes.
//!
//! Left out:
//! - Before 0.11, Kafka keeps one estimate for all topics, and averages it differently (KAFKA-3995).
//! - Up to 2.4, Kafka's estimate can fall below the observed ratio (KAFKA-9700).

use super::batches::{record_size, record_size_at_most};
use crate::collections::SortedMap;
use crate::command::ProducerRecord;
use crate::disk::HEADER_LENGTH;
use crate::ids::Topic;
use crate::log::batch::{MessageFormat, RecordSet};
use crate::log::compression::CompressionType;
use crate::log::message_set;
use crate::time::Timestamp;

/// The settings that determine the format and size of a producer's batches.
#[derive(Copy, Clone, Debug)]
pub struct Shape {
    /// The message format.
    pub format: MessageFormat,
    /// `batch.size`.
    pub batch_size: u64,
    /// `compression.type`.
    pub compression: CompressionType,
}

/// The estimated compression ratio of each topic: compressed bytes divided by uncompressed bytes
/// (`CompressionRatioEstimator`).
#[derive(Clone, Default, Debug)]
pub struct CompressionRatios(SortedMap<Topic, f32>);

impl CompressionRatios {
    /// Returns the estimated compression ratio for the next batch of a topic.
    pub fn expected(&self, topic: Topic) -> f32 {
        self.0.get(&topic).copied().unwrap_or(1.0)
    }

    /// Resets a topic's estimated compression ratio to 1 (no compression). Called after a batch was rejected as too
    /// large.
    pub fn forget(&mut self, topic: Topic) {
        self.0.remove(&topic);
    }

    /// Updates a topic's estimated compression ratio from a compressed batch. The estimate falls slowly but rises at
    /// once, because an estimate that is too low produces batches that the broker rejects.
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

/// The records of a batch that is still open for appends, and their size.
#[derive(Clone, Debug)]
pub struct OpenBatch {
    shape: Shape,
    /// The estimated compression ratio of the records.
    ratio: f32,
    records: Vec<(Timestamp, ProducerRecord)>,
    /// The uncompressed size of the header and the records, in bytes.
    uncompressed: u64,
}

impl OpenBatch {
    /// Creates an empty batch with the estimated compression ratio `ratio`.
    pub fn new(shape: Shape, ratio: f32) -> OpenBatch {
        OpenBatch { shape, ratio, records: Vec::new(), uncompressed: header_length(shape) }
    }

    /// Returns the number of bytes that appending `record` would add to the batch.
    fn added_by(&self, record: &ProducerRecord, wall: Timestamp) -> u64 {
        match self.shape.format {
            MessageFormat::V1 => message_set::entry_size(record),
            MessageFormat::V2 => {
                let base = self.records.first().map_or(wall, |(timestamp, _)| *timestamp);
                record_size(record, wall.0 - base.0, self.records.len() as i64)
            }
        }
    }

    /// Whether the batch has reached `batch.size`.
    pub fn is_full(&self) -> bool {
        !self.records.is_empty() && self.size() >= self.shape.batch_size
    }

    /// Whether `record` fits into the batch.
    #[inline]
    pub fn has_room(&self, record: &ProducerRecord, wall: Timestamp) -> bool {
        let room = self.shape.batch_size.saturating_sub(self.size());
        self.records.is_empty() || record_size_at_most(record) <= room || self.added_by(record, wall) <= room
    }

    /// Reserves capacity for up to `records` more records.
    #[inline]
    pub(super) fn reserve(&mut self, records: usize) {
        /// The maximum number of records to preallocate space for at once. More would probably not fit into one batch.
        const LIKELY: usize = 128;
        if self.records.len() == self.records.capacity() {
            self.records.reserve(records.min(LIKELY));
        }
    }

    /// Appends a record to the batch.
    #[inline]
    pub fn push(&mut self, record: ProducerRecord, wall: Timestamp) {
        self.uncompressed += self.added_by(&record, wall);
        self.records.push((wall, record));
    }

    /// Returns the number of records in the batch.
    pub fn count(&self) -> u32 {
        self.records.len() as u32
    }

    /// Returns the size in bytes that the batch would have if it were closed now. With compression this is an estimate
    /// with a margin of 5% (`MemoryRecordsBuilder.estimatedBytesWritten`).
    pub fn size(&self) -> u64 {
        if self.shape.compression == CompressionType::None {
            return self.uncompressed;
        }
        let header = header_length(self.shape);
        header + ((self.uncompressed - header) as f32 * self.ratio * 1.05) as u64
    }

    /// Encodes the records. Also returns the compression ratio, if they are compressed.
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

/// Returns the size of the batch header. In message format v1, returns the size of the wrapper message around
/// compressed records instead.
fn header_length(shape: Shape) -> u64 {
    match (shape.format, shape.compression) {
        (MessageFormat::V2, _) => HEADER_LENGTH as u64,
        (MessageFormat::V1, CompressionType::None) => 0,
        // In message format v1, the header of the wrapper message is followed by two 4-byte lengths: one for the null
        // key and one for the value.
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
    fn the_size_of_an_open_batch_matches_its_encoded_size() {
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
