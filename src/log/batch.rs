//! A record batch (message format v2, KIP-98) as the broker sees it: a header that it reads and updates, and opaque
//! records.
//!
//! | bytes  | field                  | notes                                                              |
//! |--------|------------------------|--------------------------------------------------------------------|
//! | 0-7    | base offset            | set by the leader on append; outside the CRC                       |
//! | 8-11   | batch length           | of everything after this field                                     |
//! | 12-15  | partition leader epoch | set by the leader on append; outside the CRC                       |
//! | 16     | magic                  | 2                                                                  |
//! | 17-20  | CRC32C                 | of everything after this field                                     |
//! | 21-22  | attributes             | compression 0-2, timestamp type 3, transactional 4, control 5      |
//! | 23-26  | last offset delta      | may exceed the last record's after compaction                      |
//! | 27-34  | base timestamp         | the first record's, not the smallest                               |
//! | 35-42  | max timestamp          |                                                                    |
//! | 43-50  | producer id            | -1 without idempotence                                             |
//! | 51-52  | producer epoch         |                                                                    |
//! | 53-56  | base sequence          | -1 without idempotence                                             |
//! | 57-60  | records count          |                                                                    |
//!
//! [`super::records`] encodes and decodes the records themselves.
//!
//! Releases before 0.11 write message format v1 ([`super::message_set`]). It has no batches, but one *entry* for each
//! record, or one wrapper entry around several compressed records. All formats have the offset, length and magic byte
//! in the same positions. An entry is therefore represented as a batch of one record without a leader epoch or producer
//! id, and a log may contain both formats.

use super::compression::CompressionType;
use super::records::{build, build_at, compressed, seal};
use super::{conversion, message_set};
use crate::command::ProducerRecord;
use crate::disk::{Extent, HEADER_LENGTH};
use crate::era::Era;
use crate::error::ErrorCode;
use crate::ids::{LeaderEpoch, Offset};
use crate::rules::replica::truncation;
use crate::time::Timestamp;
use bytes::Bytes;
use std::sync::Arc;

/// A message format that a supported release writes.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum MessageFormat {
    /// Message format v1, with magic byte 1 (KIP-32).
    V1,
    /// Message format v2, with magic byte 2 (KIP-98).
    V2,
}

impl MessageFormat {
    /// Returns the message format that a Kafka release writes: v1 before 0.11, and v2 from 0.11 on.
    ///
    /// A simulation can make an older release truncate by leader epoch (simulator rule `truncation`). That release then
    /// writes v2 too, because only v2 stores leader epochs.
    pub fn of(era: &Era) -> MessageFormat {
        if truncation::batches_carry_epochs(era) { MessageFormat::V2 } else { MessageFormat::V1 }
    }
}

/// A batch header, field by field.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct BatchHeader {
    /// Offset of the first record.
    pub base_offset: Offset,
    /// The length of the batch in bytes, counted from after this field.
    pub batch_length: i32,
    /// The epoch of the leader that appended the batch. -1 before the batch is appended.
    pub partition_leader_epoch: LeaderEpoch,
    /// The message format version: 2 for a batch, 0 or 1 for an entry in an older format.
    pub magic: i8,
    /// CRC32C of everything from `attributes` on; before v2 CRC32 of everything from `magic` on.
    pub crc: u32,
    /// The attribute bits: compression, timestamp type, transactional, control, delete horizon.
    pub attributes: i16,
    /// Offset of the last record, relative to `base_offset`.
    pub last_offset_delta: i32,
    /// Timestamp of the first record.
    pub base_timestamp: Timestamp,
    /// Largest timestamp in the batch, or the append time with `LogAppendTime`.
    pub max_timestamp: Timestamp,
    /// Producer id, or -1.
    pub producer_id: i64,
    /// Producer epoch, or -1.
    pub producer_epoch: i16,
    /// Sequence number of the first record, or -1.
    pub base_sequence: i32,
    /// Number of records.
    pub records_count: i32,
}

impl BatchHeader {
    /// A default header, which callers copy and modify. It describes a batch with one record and no producer id, before
    /// the batch is appended to a log.
    pub const PLAIN: BatchHeader = BatchHeader {
        base_offset: Offset::ZERO,
        batch_length: 0,
        partition_leader_epoch: LeaderEpoch::NONE,
        magic: 2,
        crc: 0,
        attributes: 0,
        last_offset_delta: 0,
        base_timestamp: Timestamp(0),
        max_timestamp: Timestamp(0),
        producer_id: -1,
        producer_epoch: -1,
        base_sequence: -1,
        records_count: 1,
    };
}

/// Caches the CRC of a batch once it is known to be correct, so that it need not be computed again. `==` on this type
/// is always true, so that two identical batches are equal whether or not their CRC is cached.
#[derive(Copy, Clone, Default, Debug)]
pub struct KnownCrc(Validity);

/// What is known about the validity of a batch.
#[derive(Copy, Clone, PartialEq, Eq, Default, Debug)]
enum Validity {
    #[default]
    Unknown,
    /// This CRC is known to be correct for the batch.
    Crc(u32),
    /// The batch replaces records that the broker must reject with this error ([`RecordSet::refused`]).
    Refused(ErrorCode, RejectedBy),
    /// The batch replaces a compressed batch whose records did not have consecutive offsets.
    Renumbered,
}

/// The check that rejects the records of a real client. A broker reports the error of its first check that fails.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(crate) enum RejectedBy {
    /// The request handler, on any broker that knows the partition.
    #[cfg_attr(not(feature = "wire"), expect(dead_code, reason = "only real clients send such records"))]
    Handler,
    /// The leader, before it checks the size of the records.
    Leader,
    /// The leader, unless this size of the largest batch exceeds `max.message.bytes`.
    LeaderIfFitting(u32),
}

impl PartialEq for KnownCrc {
    fn eq(&self, _: &KnownCrc) -> bool {
        true
    }
}

impl Eq for KnownCrc {}

/// Links a batch that was down-converted for an old client to the original batch in the log. `==` on this type is
/// always true, so that the link is ignored when two batches are compared.
#[derive(Clone, Default, Debug)]
struct StandsFor(Option<Arc<RecordBatch>>);

impl PartialEq for StandsFor {
    fn eq(&self, _: &StandsFor) -> bool {
        true
    }
}

impl Eq for StandsFor {}

/// A record batch: a parsed header, and the bytes of the records. The bytes are not decoded, and clones share them.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct RecordBatch {
    /// The parsed header.
    pub header: BatchHeader,
    /// The records as they are stored on disk (compressed or not).
    pub records: Bytes,
    /// The CRC that is known to match the batch, cached to avoid computing it again.
    fits: KnownCrc,
    /// The batch in the log that this batch was converted from, if any.
    stands_for: StandsFor,
}

/// The size in bytes of the first two fields of a batch: base offset and batch length. The value of `batch_length` does
/// not include them.
pub const LOG_OVERHEAD: usize = 12;

impl BatchHeader {
    /// Offset of the last record.
    pub fn last_offset(&self) -> Offset {
        self.base_offset + i64::from(self.last_offset_delta)
    }

    /// Offset after the last record.
    pub fn next_offset(&self) -> Offset {
        self.last_offset() + 1
    }

    /// Length of header and records, in bytes.
    pub fn size(&self) -> u64 {
        (LOG_OVERHEAD as i64 + i64::from(self.batch_length)).max(0) as u64
    }

    /// Returns the length of the header on disk: 61 bytes in format v2, 26 in v1.
    pub fn length(&self) -> usize {
        message_set::header_length(self.magic).unwrap_or(HEADER_LENGTH)
    }

    /// Encodes the header as it is stored on disk. Only the first [`BatchHeader::length`] bytes are valid.
    pub fn encode(&self) -> [u8; HEADER_LENGTH] {
        if self.magic < 2 {
            return message_set::encode_header(self);
        }
        #[inline(always)]
        fn put<const N: usize>(bytes: &mut [u8; HEADER_LENGTH], at: usize, field: [u8; N]) {
            *bytes[at..].first_chunk_mut().expect("the field is inside the header") = field;
        }
        let mut bytes = [0u8; HEADER_LENGTH];
        put(&mut bytes, 0, self.base_offset.0.to_be_bytes());
        put(&mut bytes, 8, self.batch_length.to_be_bytes());
        put(&mut bytes, 12, self.partition_leader_epoch.0.to_be_bytes());
        bytes[16] = self.magic as u8;
        put(&mut bytes, 17, self.crc.to_be_bytes());
        put(&mut bytes, 21, self.attributes.to_be_bytes());
        put(&mut bytes, 23, self.last_offset_delta.to_be_bytes());
        put(&mut bytes, 27, self.base_timestamp.0.to_be_bytes());
        put(&mut bytes, 35, self.max_timestamp.0.to_be_bytes());
        put(&mut bytes, 43, self.producer_id.to_be_bytes());
        put(&mut bytes, 51, self.producer_epoch.to_be_bytes());
        put(&mut bytes, 53, self.base_sequence.to_be_bytes());
        put(&mut bytes, 57, self.records_count.to_be_bytes());
        bytes
    }

    /// Decodes a header in the format that its magic byte gives. Only the number of bytes is validated.
    pub fn decode(bytes: &[u8]) -> Option<BatchHeader> {
        if matches!(bytes.get(16), Some(0 | 1)) {
            return message_set::decode_header(bytes);
        }
        let bytes: &[u8; HEADER_LENGTH] = bytes.get(..HEADER_LENGTH)?.try_into().ok()?;
        #[inline(always)]
        fn field<const N: usize>(bytes: &[u8; HEADER_LENGTH], at: usize) -> [u8; N] {
            *bytes[at..].first_chunk().expect("the field is inside the header")
        }
        Some(BatchHeader {
            base_offset: Offset(i64::from_be_bytes(field(bytes, 0))),
            batch_length: i32::from_be_bytes(field(bytes, 8)),
            partition_leader_epoch: LeaderEpoch(i32::from_be_bytes(field(bytes, 12))),
            magic: bytes[16] as i8,
            crc: u32::from_be_bytes(field(bytes, 17)),
            attributes: i16::from_be_bytes(field(bytes, 21)),
            last_offset_delta: i32::from_be_bytes(field(bytes, 23)),
            base_timestamp: Timestamp(i64::from_be_bytes(field(bytes, 27))),
            max_timestamp: Timestamp(i64::from_be_bytes(field(bytes, 35))),
            producer_id: i64::from_be_bytes(field(bytes, 43)),
            producer_epoch: i16::from_be_bytes(field(bytes, 51)),
            base_sequence: i32::from_be_bytes(field(bytes, 53)),
            records_count: i32::from_be_bytes(field(bytes, 57)),
        })
    }

    /// Builds a placeholder header for a corrupt log entry that is too short for the format that its magic byte
    /// indicates. The placeholder has message format v1, and always fails validation.
    pub(super) fn damaged(bytes: &[u8]) -> Option<BatchHeader> {
        let mut head: [u8; message_set::V1_HEADER_LENGTH] = bytes.get(..26)?.try_into().ok()?;
        head[16] = 1;
        let header = message_set::decode_header(&head)?;
        Some(BatchHeader { batch_length: -1, ..header })
    }

    /// Computes the CRC of this header and the given records.
    pub fn compute_crc(&self, records: &[u8]) -> u32 {
        if self.magic < 2 {
            return message_set::crc32([&self.encode()[16..self.length()], records]);
        }
        ::crc32c::crc32c_append(crc32c(&self.encode()[21..]), records)
    }
}

/// The checksum of a batch: CRC32C (Castagnoli), Kafka's `Crc32C`.
pub fn crc32c(bytes: &[u8]) -> u32 {
    ::crc32c::crc32c(bytes)
}

impl RecordBatch {
    /// Creates a batch whose CRC has not been checked.
    pub fn new(header: BatchHeader, records: Bytes) -> RecordBatch {
        let header = message_set::with_range(header, &records);
        RecordBatch::with_known_range(header, records)
    }

    /// Creates a batch, and trusts the base offset and record count in `header`. In contrast, `new` computes those two
    /// values for a compressed message of format v0 or v1 by decompressing it.
    pub(super) fn with_known_range(header: BatchHeader, records: Bytes) -> RecordBatch {
        RecordBatch { header, records, fits: KnownCrc::default(), stands_for: StandsFor::default() }
    }

    /// Creates a batch that is known to be valid, because the caller has just computed the CRC in `header`.
    pub(super) fn sealed(header: BatchHeader, records: Bytes) -> RecordBatch {
        RecordBatch {
            fits: KnownCrc(Validity::Crc(header.crc)),
            ..RecordBatch::with_known_range(header, records)
        }
    }

    /// Creates a record batch from bytes that are stored in a simulated file ([`Extent`]). If the CRC of those bytes
    /// has already been checked, the batch reuses the result.
    pub(super) fn of_extent(header: BatchHeader, extent: Extent) -> RecordBatch {
        RecordBatch { fits: extent.fits, ..RecordBatch::new(header, extent.body) }
    }

    /// Attaches the original batch from the log (`batch`) to this down-converted copy of it.
    pub(super) fn converted_from(self, batch: &RecordBatch) -> RecordBatch {
        RecordBatch { stands_for: StandsFor(Some(Arc::new(batch.clone()))), ..self }
    }

    /// If this batch was converted to an older format for a fetch response, returns the original batch in the log.
    pub(super) fn stands_for(&self) -> Option<&RecordBatch> {
        self.stands_for.0.as_deref()
    }

    /// Returns the batch's bytes as an [`Extent`], which can be appended to a simulated file.
    pub(super) fn to_extent(&self) -> Extent {
        Extent {
            header: self.header.encode(),
            header_length: self.header.length() as u8,
            body: self.records.clone(),
            fits: self.fits,
        }
    }

    /// Returns whether the batch's length, magic byte and CRC are valid. Every simulated broker that handles the batch
    /// repeats this check, so the CRC computation is skipped if the CRC is already known to be correct.
    pub fn is_valid(&self) -> bool {
        matches!(self.header.magic, 0..=2)
            && self.header.size() == self.size()
            && (self.fits.0 == Validity::Crc(self.header.crc)
                || self.header.crc == self.header.compute_crc(&self.records))
    }

    /// If the batch is a placeholder for rejected records ([`RecordSet::refused`]), returns the error.
    pub fn refusal(&self) -> Option<ErrorCode> {
        self.rejection().map(|(error, _)| error)
    }

    /// If the batch is a placeholder for rejected records, returns the error and the check that finds it.
    #[inline]
    pub(crate) fn rejection(&self) -> Option<(ErrorCode, RejectedBy)> {
        if let Validity::Refused(error, by) = self.fits.0 { Some((error, by)) } else { None }
    }

    /// Marks the batch as the replacement for a compressed batch whose records did not have consecutive offsets.
    pub(super) fn renumbered(self) -> RecordBatch {
        RecordBatch { fits: KnownCrc(Validity::Renumbered), ..self }
    }

    #[inline]
    pub(super) fn is_renumbered(&self) -> bool {
        self.fits.0 == Validity::Renumbered
    }

    /// Returns the size of the batch in bytes.
    pub fn size(&self) -> u64 {
        (self.header.length() + self.records.len()) as u64
    }
}

/// The records that one request appends to one partition (`MemoryRecords`).
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum RecordSet {
    /// The records in message format v2, as a single batch.
    Batch(RecordBatch),
    /// The records in message format v1, as a message set: one message per record, or one wrapper message if
    /// compressed.
    Messages(Vec<RecordBatch>),
}

impl From<RecordBatch> for RecordSet {
    fn from(batch: RecordBatch) -> Self {
        RecordSet::Batch(batch)
    }
}

impl RecordSet {
    /// Encodes records as a producer sends them in the given format.
    ///
    /// # Panics
    /// Panics if `records` is empty. A producer never sends an empty record set.
    pub fn build(format: MessageFormat, records: &[(Timestamp, ProducerRecord)]) -> RecordSet {
        match format {
            MessageFormat::V1 => RecordSet::Messages(message_set::build(records)),
            MessageFormat::V2 => RecordSet::Batch(build(records)),
        }
    }

    /// Returns a batch without records that the partition's leader rejects with `error`. It replaces the invalid
    /// records of a real client, so that no other code has to handle malformed batches. A broker that does not lead the
    /// partition returns its usual error.
    pub fn refused(error: ErrorCode) -> RecordSet {
        RecordSet::rejected(error, RejectedBy::Leader)
    }

    /// Like [`RecordSet::refused`], for an error that the check `by` finds.
    pub(crate) fn rejected(error: ErrorCode, by: RejectedBy) -> RecordSet {
        let empty = seal(BatchHeader { records_count: 0, ..BatchHeader::PLAIN }, Bytes::new());
        RecordSet::Batch(RecordBatch { fits: KnownCrc(Validity::Refused(error, by)), ..empty })
    }

    /// Returns this record set, compressed with `compression`.
    pub fn compressed(self, compression: CompressionType) -> RecordSet {
        match self {
            _ if compression == CompressionType::None => self,
            RecordSet::Messages(entries) => {
                RecordSet::Messages(vec![message_set::compressed(&entries, compression)])
            }
            RecordSet::Batch(batch) => RecordSet::Batch(compressed(&batch, compression)),
        }
    }

    /// Converts the records to message format v1, for a broker that supports no newer format. If format v1 cannot
    /// represent a batch, the batch stays unchanged.
    pub fn converted_down(&self) -> RecordSet {
        match self {
            RecordSet::Messages(_) => self.clone(),
            RecordSet::Batch(batch) => {
                conversion::down(batch, Offset::ZERO).map_or_else(|_| self.clone(), RecordSet::Messages)
            }
        }
    }

    /// Like [`RecordSet::build`], for records that all have the same timestamp.
    pub fn build_at(format: MessageFormat, timestamp: Timestamp, records: &[ProducerRecord]) -> RecordSet {
        match format {
            MessageFormat::V1 => RecordSet::Messages(message_set::build_at(timestamp, records)),
            MessageFormat::V2 => RecordSet::Batch(build_at(timestamp, records)),
        }
    }

    /// Returns the batches (v2) or entries (v1) of the record set, in order.
    pub fn entries(&self) -> &[RecordBatch] {
        match self {
            RecordSet::Batch(batch) => std::slice::from_ref(batch),
            RecordSet::Messages(entries) => entries,
        }
    }

    /// Returns the size of the record set in bytes.
    pub fn size(&self) -> u64 {
        self.entries().iter().map(RecordBatch::size).sum()
    }

    /// Returns the number of records.
    #[inline]
    pub fn count(&self) -> u64 {
        self.entries().iter().map(|entry| u64::from(entry.header.records_count.unsigned_abs())).sum()
    }
}
