//! Encodes and decodes the records inside a batch (message format v2).
//!
//! A broker decodes records only for lookups by timestamp, control records, compaction, and when a coordinator loads
//! its state. Producers encode records, and consumers and the simulator's checks decode them.
//!
//! The layout of one record. Each number is a signed varint unless noted:
//!
//! | field           | notes                                                                                       |
//! |-----------------|---------------------------------------------------------------------------------------------|
//! | length          | of everything after it                                                                      |
//! | attributes      | one byte, unused: 0                                                                         |
//! | timestamp delta | to the batch's base timestamp; may be negative                                              |
//! | offset delta    | to the batch's base offset                                                                  |
//! | key             | length, -1 for none; bytes                                                                  |
//! | value           | length, -1 for none (a tombstone); bytes                                                    |
//! | headers         | count; for each: length and bytes of the name, length and bytes of the value (-1 for none)  |
//!
//! With `LogAppendTime`, every record has the batch's max timestamp, regardless of its delta. With a delete horizon
//! (KIP-534, attribute bit 6), the base timestamp field holds the horizon, and the deltas are relative to it.
//!
//! [`super::message_set`] encodes and decodes the entries of the formats before v2. A compressed batch has the same
//! header, followed by the records in compressed form ([`super::compression`]).

use super::batch::{BatchHeader, RecordBatch};
use super::compression::CompressionType;
use super::message_set;
use super::varint;
use crate::command::ProducerRecord;
use crate::ids::{Offset, ProducerIdAndEpoch};
use crate::time::Timestamp;
use bytes::Bytes;

/// The mask for the three low attribute bits, which hold the compression type (0 for none).
pub const COMPRESSION: i16 = 0x07;
/// The attribute bit of `LogAppendTime`.
pub const LOG_APPEND_TIME: i16 = 0x08;
/// The attribute bit of a transactional batch.
pub const TRANSACTIONAL: i16 = 0x10;
/// The attribute bit of a control batch.
pub const CONTROL: i16 = 0x20;
/// The attribute bit that says that the base timestamp field holds a delete horizon (KIP-534).
pub const DELETE_HORIZON: i16 = 0x40;

/// One record, decoded. Key, value and header values share the batch's bytes.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Record {
    /// The offset of the record.
    pub offset: Offset,
    /// The timestamp of the record, as a consumer sees it.
    pub timestamp: Timestamp,
    /// The sequence number of the record, or -1 if the producer is not idempotent.
    pub sequence: i32,
    /// The record's key, if it has one.
    pub key: Option<Bytes>,
    /// The record's value. `None` is a tombstone.
    pub value: Option<Bytes>,
    /// The record's headers, in order. Header names may repeat.
    pub headers: Vec<(String, Option<Bytes>)>,
}

/// Why records cannot be decoded.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum RecordsError {
    /// The records are malformed, do not match the batch header, or have an unknown compression type.
    Corrupt,
    /// The target format of a conversion does not support the compression type: v1 has no zstd (KIP-110).
    UnsupportedCompression,
}

/// Builds a batch as a producer does: uncompressed, `CreateTime`, offsets from 0, without leader epoch or producer id.
///
/// # Panics
/// Panics if `records` is empty. A producer never sends an empty batch.
pub fn build(records: &[(Timestamp, ProducerRecord)]) -> RecordBatch {
    build_from(records.iter().map(|(timestamp, record)| (*timestamp, record)))
}

/// Builds a producer's record batch, like [`build`], in which all records have the same timestamp.
pub fn build_at(timestamp: Timestamp, records: &[ProducerRecord]) -> RecordBatch {
    build_from(records.iter().map(|record| (timestamp, record)))
}

fn build_from<'a>(
    records: impl ExactSizeIterator<Item = (Timestamp, &'a ProducerRecord)> + Clone,
) -> RecordBatch {
    let count = records.len();
    let base_timestamp = records.clone().next().expect("a batch must contain at least one record").0;
    let max_timestamp = records.clone().map(|(timestamp, _)| timestamp).max().unwrap_or(base_timestamp);
    let mut bytes = Vec::with_capacity(records.clone().map(|(_, record)| estimated_size(record)).sum());
    for (index, (timestamp, record)) in records.enumerate() {
        let delta = timestamp.0.wrapping_sub(base_timestamp.0);
        encode(
            &mut bytes,
            delta,
            index as i32,
            record.key.as_deref(),
            record.value.as_deref(),
            &record.headers,
        );
    }
    let header = BatchHeader {
        last_offset_delta: count as i32 - 1,
        base_timestamp,
        max_timestamp,
        records_count: count as i32,
        ..BatchHeader::PLAIN
    };
    seal(header, bytes.into())
}

/// Builds a record batch from a header and encoded records, and fills in the header's length and CRC. Also works for an
/// entry of the message formats before v2.
pub fn seal(mut header: BatchHeader, records: Bytes) -> RecordBatch {
    header.batch_length = (header.length() - super::batch::LOG_OVERHEAD + records.len()) as i32;
    header.crc = header.compute_crc(&records);
    RecordBatch::sealed(header, records)
}

/// Returns a copy of the batch with its records compressed.
pub fn compressed(batch: &RecordBatch, compression: CompressionType) -> RecordBatch {
    let attributes = batch.header.attributes | compression.attributes();
    seal(BatchHeader { attributes, ..batch.header }, compression.compress(&batch.records).into())
}

/// Returns the compressed and the decompressed bytes of a batch's records. Returns `None` if the batch is not
/// compressed or cannot be decompressed.
pub fn unpacked(batch: &RecordBatch) -> Option<(Bytes, Bytes)> {
    let compression = CompressionType::of(batch.header.attributes)?;
    let packed = match batch.header.magic {
        _ if compression == CompressionType::None => return None,
        ..2 => message_set::packed(batch)?,
        _ => batch.records.clone(),
    };
    let before = compression.decompress(&packed)?;
    Some((packed, before.into()))
}

/// Returns a copy of the batch with the given producer id, producer epoch and base sequence number.
pub fn numbered(
    batch: &RecordBatch,
    (producer_id, producer_epoch): (i64, i16),
    base_sequence: i32,
) -> RecordBatch {
    seal(BatchHeader { producer_id, producer_epoch, base_sequence, ..batch.header }, batch.records.clone())
}

/// Returns a copy of the batch that is marked as part of a producer's transaction. The base sequence is 0, as in the
/// transactional batches that the group coordinator writes.
pub fn transactional(batch: &RecordBatch, (producer_id, producer_epoch): ProducerIdAndEpoch) -> RecordBatch {
    let attributes = batch.header.attributes | TRANSACTIONAL;
    let header = BatchHeader { attributes, producer_id, producer_epoch, base_sequence: 0, ..batch.header };
    seal(header, batch.records.clone())
}

/// Returns the offset of the first record that has the batch's largest timestamp. Returns the batch's last offset
/// instead if the batch is compressed or uses `LogAppendTime`, as in Kafka's `ValidationAndOffsetAssignResult`.
pub(super) fn offset_of_max_timestamp(batch: &RecordBatch) -> Offset {
    let header = &batch.header;
    let wanted = header.max_timestamp.0.wrapping_sub(header.base_timestamp.0);
    let find = || {
        let mut rest: &[u8] = &batch.records;
        for offset_delta in 0.. {
            let length = usize::try_from(varint::read(&mut rest)?).ok()?;
            if varint::read_long(&mut rest.get(1..)?)? == wanted {
                return Some(header.base_offset + offset_delta);
            }
            rest = rest.get(length..)?;
        }
        None
    };
    match header.attributes & (COMPRESSION | LOG_APPEND_TIME) {
        0 if wanted == 0 => header.base_offset,
        0 => find().unwrap_or(header.last_offset()),
        _ => header.last_offset(),
    }
}

/// Encodes one record and appends it to `out`.
pub fn encode(
    out: &mut Vec<u8>,
    timestamp_delta: i64,
    offset_delta: i32,
    key: Option<&[u8]>,
    value: Option<&[u8]>,
    headers: &[(String, Option<Bytes>)],
) {
    let sized = |bytes: Option<&[u8]>| match bytes {
        Some(bytes) => varint::size(bytes.len() as i64) + bytes.len(),
        None => varint::size(-1),
    };
    let headers_size: usize =
        headers.iter().map(|(name, value)| sized(Some(name.as_bytes())) + sized(value.as_deref())).sum();
    let length = 1
        + varint::size(timestamp_delta)
        + varint::size(i64::from(offset_delta))
        + sized(key)
        + sized(value)
        + varint::size(headers.len() as i64)
        + headers_size;
    varint::write(out, length as i64);
    out.push(0);
    varint::write(out, timestamp_delta);
    varint::write(out, i64::from(offset_delta));
    write_sized(out, key);
    write_sized(out, value);
    varint::write(out, headers.len() as i64);
    for (name, value) in headers {
        write_sized(out, Some(name.as_bytes()));
        write_sized(out, value.as_deref());
    }
}

/// Writes a length-prefixed byte string. `None` is written as length -1.
#[inline(always)]
fn write_sized(out: &mut Vec<u8>, bytes: Option<&[u8]>) {
    match bytes {
        Some(bytes) => {
            varint::write(out, bytes.len() as i64);
            out.extend_from_slice(bytes);
        }
        None => varint::write(out, -1),
    }
}

#[inline]
fn estimated_size(record: &ProducerRecord) -> usize {
    let of = |bytes: &Option<Bytes>| bytes.as_ref().map_or(0, Bytes::len);
    let headers: usize = record.headers.iter().map(|(name, value)| name.len() + of(value) + 4).sum();
    16 + of(&record.key) + of(&record.value) + headers
}

impl RecordBatch {
    /// Returns an iterator that decodes the batch's records lazily. The iterator ends after the first error.
    pub fn records(&self) -> Records<'_> {
        let left = self.header.records_count;
        Records { batch: self, opened: Opened::No, position: 0, left, failed: false }
    }
}

/// Decodes a batch's records lazily.
#[derive(Clone, Debug)]
pub struct Records<'a> {
    batch: &'a RecordBatch,
    opened: Opened,
    position: usize,
    left: i32,
    failed: bool,
}

/// The decompressed content of a batch, cached while its records are decoded.
#[derive(Clone, Debug)]
enum Opened {
    /// Nothing is cached: the batch is not compressed, or has not been decompressed yet.
    No,
    /// The decompressed record bytes of a v2 batch.
    Bytes(Bytes),
    /// The decompressed records of a compressed message set (format v0 or v1) that the iterator has not returned yet.
    Messages(std::vec::IntoIter<Record>),
}

impl Iterator for Records<'_> {
    type Item = Result<Record, RecordsError>;

    fn next(&mut self) -> Option<Self::Item> {
        if self.failed {
            return None;
        }
        let item = self.advance().transpose();
        self.failed = matches!(item, Some(Err(_)));
        item
    }
}

impl Records<'_> {
    fn advance(&mut self) -> Result<Option<Record>, RecordsError> {
        let header = &self.batch.header;
        if header.attributes & COMPRESSION != 0 && matches!(self.opened, Opened::No) {
            self.opened = open(self.batch).ok_or(RecordsError::Corrupt)?;
        }
        let bytes = match &mut self.opened {
            Opened::No => &self.batch.records,
            Opened::Bytes(bytes) => &*bytes,
            Opened::Messages(messages) => return Ok(messages.next()),
        };
        if header.magic < 2 {
            self.left -= 1;
            let read = || message_set::decode_record(self.batch).ok_or(RecordsError::Corrupt);
            return if self.left == 0 { read().map(Some) } else { Ok(None) };
        }
        if self.left <= 0 {
            let nothing_left = self.left == 0 && self.position == bytes.len();
            return if nothing_left { Ok(None) } else { Err(RecordsError::Corrupt) };
        }
        let mut input = bytes.get(self.position..).ok_or(RecordsError::Corrupt)?;
        let length = varint::read(&mut input).ok_or(RecordsError::Corrupt)?;
        let start = bytes.len() - input.len();
        let end = usize::try_from(length).ok().and_then(|length| start.checked_add(length));
        let end = end.filter(|end| *end <= bytes.len()).ok_or(RecordsError::Corrupt)?;
        let body = bytes.slice(start..end);
        let record = decode(header, &body).ok_or(RecordsError::Corrupt)?;
        self.position = end;
        self.left -= 1;
        Ok(Some(record))
    }
}

/// Decompresses a batch.
fn open(batch: &RecordBatch) -> Option<Opened> {
    Some(match batch.header.magic {
        ..2 => Opened::Messages(message_set::open(batch)?.into_iter()),
        _ => Opened::Bytes(unpacked(batch)?.1),
    })
}

fn decode(header: &BatchHeader, body: &Bytes) -> Option<Record> {
    let mut input = body.get(1..)?;
    let timestamp_delta = varint::read_long(&mut input)?;
    let offset_delta = varint::read(&mut input)?;
    let key = read_sized(body, &mut input)?;
    let value = read_sized(body, &mut input)?;
    let count = usize::try_from(varint::read(&mut input)?).ok()?;
    let mut headers = Vec::with_capacity(count.min(input.len()));
    for _ in 0..count {
        let name = read_sized(body, &mut input)??;
        let value = read_sized(body, &mut input)?;
        headers.push((header_name(name.to_vec()), value));
    }
    if !input.is_empty() {
        return None;
    }
    let own = Timestamp(header.base_timestamp.0.wrapping_add(timestamp_delta));
    Some(Record {
        offset: Offset(header.base_offset.0.checked_add(i64::from(offset_delta))?),
        timestamp: if header.attributes & LOG_APPEND_TIME != 0 { header.max_timestamp } else { own },
        sequence: sequence(header.base_sequence, offset_delta),
        key,
        value,
        headers,
    })
}

/// Decodes the name of a record header. As in Kafka, bytes that are not UTF-8 become replacement characters.
fn header_name(bytes: Vec<u8>) -> String {
    String::from_utf8(bytes)
        .unwrap_or_else(|invalid| String::from_utf8_lossy(invalid.as_bytes()).into_owned())
}

/// Reads a length-prefixed byte string. Returns `None` if the input is malformed, and `Some(None)` if the string is
/// null (length -1).
fn read_sized(body: &Bytes, input: &mut &[u8]) -> Option<Option<Bytes>> {
    let length = varint::read(input)?;
    if length == -1 {
        return Some(None);
    }
    let length = usize::try_from(length).ok()?;
    let rest = input.get(length..)?;
    let start = body.len() - input.len();
    *input = rest;
    Some(Some(body.slice(start..start + length)))
}

/// Returns the sequence number of a record. Sequence numbers wrap from 2147483647 to 0.
fn sequence(base: i32, delta: i32) -> i32 {
    if base < 0 {
        return -1;
    }
    ((i64::from(base) + i64::from(delta)) & i64::from(i32::MAX)) as i32
}

/// The record in a control batch.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum ControlRecord {
    /// A transaction was aborted.
    Abort {
        /// The epoch of the transaction coordinator that wrote the marker.
        coordinator_epoch: i32,
    },
    /// A transaction was committed.
    Commit {
        /// The epoch of the transaction coordinator that wrote the marker.
        coordinator_epoch: i32,
    },
    /// A KRaft control record (leader change, snapshot header or footer, versions, voters). Only its type is decoded.
    Other(i16),
}

impl ControlRecord {
    /// Decodes the single record of a control batch. Returns `None` if the batch is not a valid control batch.
    pub fn of(batch: &RecordBatch) -> Option<ControlRecord> {
        if batch.header.attributes & CONTROL == 0 {
            return None;
        }
        let record = batch.records().next()?.ok()?;
        let key = record.key?;
        let kind = i16::from_be_bytes(key.get(2..4)?.try_into().ok()?);
        if kind > 1 {
            return Some(ControlRecord::Other(kind));
        }
        let coordinator_epoch = i32::from_be_bytes(record.value?.get(2..6)?.try_into().ok()?);
        Some(match kind {
            0 => ControlRecord::Abort { coordinator_epoch },
            _ => ControlRecord::Commit { coordinator_epoch },
        })
    }

    /// Builds the marker batch that ends a transaction. Returns `None` for [`ControlRecord::Other`].
    pub fn build(self, producer_id: i64, producer_epoch: i16, timestamp: Timestamp) -> Option<RecordBatch> {
        let (kind, coordinator_epoch) = match self {
            ControlRecord::Abort { coordinator_epoch } => (0u8, coordinator_epoch),
            ControlRecord::Commit { coordinator_epoch } => (1u8, coordinator_epoch),
            ControlRecord::Other(_) => return None,
        };
        let mut value = vec![0, 0];
        value.extend_from_slice(&coordinator_epoch.to_be_bytes());
        let mut bytes = Vec::new();
        encode(&mut bytes, 0, 0, Some(&[0, 0, 0, kind]), Some(&value), &[]);
        let header = BatchHeader {
            attributes: TRANSACTIONAL | CONTROL,
            base_timestamp: timestamp,
            max_timestamp: timestamp,
            producer_id,
            producer_epoch,
            ..BatchHeader::PLAIN
        };
        Some(seal(header, bytes.into()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn record(key: &'static str, value: &'static str) -> ProducerRecord {
        ProducerRecord { key: Some(key.into()), value: Some(value.into()), headers: vec![("h".into(), None)] }
    }

    #[test]
    fn a_batch_round_trips() {
        let batch = build(&[(Timestamp(1000), record("a", "one")), (Timestamp(990), record("b", "two"))]);
        assert!(batch.is_valid());
        assert_eq!(
            (batch.header.base_timestamp, batch.header.max_timestamp),
            (Timestamp(1000), Timestamp(1000))
        );
        let records: Vec<Record> = batch.records().map(|record| record.expect("built here")).collect();
        assert_eq!(records.len(), 2);
        assert_eq!((records[1].offset, records[1].timestamp), (Offset(1), Timestamp(990)));
        assert_eq!(records[1].value.as_deref(), Some(&b"two"[..]));
        assert_eq!(records[1].headers, vec![("h".to_owned(), None)]);
    }

    #[test]
    fn compressed_records_round_trip() {
        let batch = build(&[(Timestamp(1000), record("a", "one")), (Timestamp(990), record("b", "two"))]);
        for compression in CompressionType::ALL {
            let packed = compressed(&batch, compression);
            assert!(packed.is_valid());
            assert!(packed.records().eq(batch.records()), "{compression:?}");
            assert!(numbered(&packed, (7, 0), 3).is_valid());
        }
    }

    #[test]
    fn corrupt_records_do_not_panic_the_decoder() {
        let batch = build(&[(Timestamp(1000), record("a", "one")), (Timestamp(990), record("b", "two"))]);
        for position in 0..batch.records.len() {
            for flip in [0x01, 0x80, 0xff] {
                let mut bytes = batch.records.to_vec();
                bytes[position] ^= flip;
                let damaged = RecordBatch::new(batch.header, bytes.into());
                assert!(damaged.records().count() <= 3);
            }
            let cut = RecordBatch::new(batch.header, batch.records.slice(..position));
            assert!(cut.records().any(|record| record == Err(RecordsError::Corrupt)));
        }
    }

    #[test]
    fn sequences_wrap_to_zero() {
        assert_eq!(sequence(i32::MAX, 1), 0);
        assert_eq!(sequence(i32::MAX - 1, 3), 1);
        assert_eq!(sequence(-1, 3), -1);
    }

    #[test]
    fn markers_read_back() {
        let commit = ControlRecord::Commit { coordinator_epoch: 9 };
        let batch = commit.build(7, 1, Timestamp(5)).expect("a marker");
        assert_eq!(ControlRecord::of(&batch), Some(commit));
        assert_eq!(batch.header.producer_id, 7);
        assert!(batch.is_valid());
    }
}
