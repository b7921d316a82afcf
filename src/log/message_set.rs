//! The message formats before v2: magic 0 (no timestamp) and magic 1 (KIP-32).
//!
//! | bytes | field      | notes                                                                        |
//! |-------|------------|------------------------------------------------------------------------------|
//! | 0-7   | offset     | of a compressed entry: that of its last inner message                        |
//! | 8-11  | size       | of everything after this field                                               |
//! | 12-15 | CRC32      | (not CRC32C) of everything after this field                                  |
//! | 16    | magic      | 0 or 1                                                                       |
//! | 17    | attributes | compression 0-2, timestamp type 3                                            |
//! | 18-25 | timestamp  | magic 1 only                                                                 |
//! | then  | key, value | each with a length of four bytes, -1 for none                                |
//!
//! These formats have no batches, leader epochs, producer ids or headers. Every record is a separate *entry*, and a
//! message set is a sequence of entries. Releases before 0.11 write magic 1, and may find magic 0 in older logs.
//! Kafka's classes: `Record` and `LogEntry` up to 0.10.2, `LegacyRecord` and `AbstractLegacyRecordBatch` after that.
//!
//! In memory, an entry is a [`RecordBatch`] with one record. The leader sets the offset of each entry in place, because
//! the CRC does not cover it. A compressed entry has as many records as the inner message set in its value. The inner
//! offsets are relative to the first record (magic 1, KIP-31) or are absolute (magic 0). The header does not store the
//! number of inner records, so reading a compressed entry from disk requires decompressing it (`with_range`).
//!
//! Magic 0 is written only for consumers that use Fetch version 0 or 1. Conversion to and from v2 is in
//! [`super::conversion`].

use super::batch::{BatchHeader, RecordBatch};
use super::compression::{CompressionType, Lz4Checksum};
use super::records::{COMPRESSION, LOG_APPEND_TIME, Record, seal, unpacked};
use crate::command::ProducerRecord;
use crate::disk::HEADER_LENGTH;
use crate::ids::Offset;
use crate::time::Timestamp;
use bytes::Bytes;

/// The length of an entry's header (the bytes before the key and value) with magic 1.
pub const V1_HEADER_LENGTH: usize = 26;

/// Returns the length of an entry's header with magic 0 or 1, and `None` for any other magic.
pub(super) const fn header_length(magic: i8) -> Option<usize> {
    match magic {
        0 => Some(18),
        1 => Some(V1_HEADER_LENGTH),
        _ => None,
    }
}

/// Returns the number of bytes that a record takes in the log in message format v1 (Kafka's `Records.LOG_OVERHEAD +
/// Record.recordSize`).
pub fn entry_size(record: &ProducerRecord) -> u64 {
    let field = |bytes: &Option<Bytes>| 4 + bytes.as_ref().map_or(0, |bytes| bytes.len() as u64);
    V1_HEADER_LENGTH as u64 + field(&record.key) + field(&record.value)
}

/// Builds a message set as a producer does: uncompressed, `CreateTime`, offsets from 0. The format has no record
/// headers, and applications of these releases cannot set any (KIP-82).
///
/// # Panics
/// Panics if `records` is empty. A producer never sends an empty message set.
pub fn build(records: &[(Timestamp, ProducerRecord)]) -> Vec<RecordBatch> {
    build_from(records.iter().map(|(timestamp, record)| (*timestamp, record)))
}

/// Builds a producer's message set, like [`build`], in which all records have the same timestamp.
pub fn build_at(timestamp: Timestamp, records: &[ProducerRecord]) -> Vec<RecordBatch> {
    build_from(records.iter().map(|record| (timestamp, record)))
}

fn build_from<'a>(
    records: impl ExactSizeIterator<Item = (Timestamp, &'a ProducerRecord)>,
) -> Vec<RecordBatch> {
    assert!(records.len() > 0, "a message set must contain at least one record");
    let entry = |(offset, (timestamp, record)): (i64, (Timestamp, &ProducerRecord))| {
        entry(Offset(offset), 0, timestamp, record.key.as_deref(), record.value.as_deref())
    };
    (0..).zip(records).map(entry).collect()
}

/// Builds one uncompressed entry with magic 1.
pub(super) fn entry(
    offset: Offset,
    attributes: i16,
    timestamp: Timestamp,
    key: Option<&[u8]>,
    value: Option<&[u8]>,
) -> RecordBatch {
    let length = |field: Option<&[u8]>| field.map_or(0, <[u8]>::len);
    let mut bytes = Vec::with_capacity(8 + length(key) + length(value));
    for field in [key, value] {
        let length = field.map_or(-1, |bytes| bytes.len() as i32);
        bytes.extend_from_slice(&length.to_be_bytes());
        bytes.extend_from_slice(field.unwrap_or_default());
    }
    seal(header(offset, 0, 0, 1, attributes, timestamp), bytes.into())
}

/// Encodes records in message format v1, keeping their offsets. The result is one message for each record or, with
/// compression, one wrapper message that contains all of them.
pub(super) fn of_records(
    records: &[Record],
    attributes: i16,
    compression: CompressionType,
) -> Vec<RecordBatch> {
    let entry = |Record { offset, timestamp, key, value, .. }: &Record| {
        entry(*offset, attributes, *timestamp, key.as_deref(), value.as_deref())
    };
    let entries: Vec<RecordBatch> = records.iter().map(entry).collect();
    if compression == CompressionType::None { entries } else { vec![compressed(&entries, compression)] }
}

/// Builds a wrapper entry that contains all the given entries, compressed.
pub(super) fn compressed(entries: &[RecordBatch], compression: CompressionType) -> RecordBatch {
    let first = entries.first().map_or(Offset::ZERO, |entry| entry.header.base_offset);
    let mut bytes = Vec::new();
    let (mut newest, mut last_offset_delta) = (Timestamp::NONE, 0);
    for RecordBatch { header, records, .. } in entries {
        last_offset_delta = (header.last_offset() - first) as i32;
        newest = newest.max(header.max_timestamp);
        let inner = BatchHeader { base_offset: Offset(i64::from(last_offset_delta)), ..*header };
        bytes.extend_from_slice(&inner.encode()[..inner.length()]);
        bytes.extend_from_slice(records);
    }
    let appended_at = entries.first().map_or(0, |entry| entry.header.attributes & LOG_APPEND_TIME);
    let attributes = compression.attributes() | appended_at;
    let mut wrapper = entry(first, attributes, newest, None, Some(&compression.compress(&bytes)));
    wrapper.header.last_offset_delta = last_offset_delta;
    wrapper.header.records_count = entries.len() as i32;
    wrapper
}

/// Converts an entry to magic 0, which has no timestamp (`RecordsUtil.downConvert`). Returns `None` if the entry is
/// malformed.
pub(super) fn to_magic_0(wrapper: &RecordBatch) -> Option<RecordBatch> {
    let converted = |entry: &RecordBatch| {
        let (attributes, none) = (entry.header.attributes & COMPRESSION, Timestamp::NONE);
        let header =
            BatchHeader { magic: 0, attributes, base_timestamp: none, max_timestamp: none, ..entry.header };
        seal(header, entry.records.clone())
    };
    let compression = CompressionType::of(wrapper.header.attributes)?;
    if compression == CompressionType::None {
        return Some(converted(wrapper));
    }
    let mut bytes = Vec::new();
    for inner in of_records(&open(wrapper)?, 0, CompressionType::None).iter().map(converted) {
        bytes.extend_from_slice(&inner.header.encode()[..inner.header.length()]);
        bytes.extend_from_slice(&inner.records);
    }
    let mut packed = compression.compress(&bytes);
    if compression == CompressionType::Lz4 {
        Lz4Checksum::OfMagic0.write(&mut packed)?;
    }
    let body = entry(Offset::ZERO, 0, Timestamp::NONE, None, Some(&packed)).records;
    Some(converted(&RecordBatch::with_known_range(wrapper.header, body)))
}

/// Returns the compressed bytes in a wrapper entry, in the standard format of their codec.
pub(super) fn packed(wrapper: &RecordBatch) -> Option<Bytes> {
    let packed = decode_record(wrapper)?.value?;
    if wrapper.header.magic > 0
        || CompressionType::of(wrapper.header.attributes) != Some(CompressionType::Lz4)
    {
        return Some(packed);
    }
    let mut frame = packed.to_vec();
    Lz4Checksum::Standard.write(&mut frame)?;
    Some(frame.into())
}

/// Decompresses and decodes the records of a compressed entry. Returns `None` if the entry is malformed.
pub(super) fn open(entry: &RecordBatch) -> Option<Vec<Record>> {
    let header = &entry.header;
    let (_, bytes) = unpacked(entry)?;
    let inner = read_all(&bytes);
    let last = inner.last()?.header.last_offset();
    let is_whole = inner.iter().map(RecordBatch::size).sum::<u64>() == bytes.len() as u64;
    let record = |message: &RecordBatch| {
        let is_plain = message.header.attributes & COMPRESSION == 0;
        let mut record = decode_record(message).filter(|_| is_plain)?;
        record.offset = Offset(header.last_offset().0.checked_add(record.offset.0.checked_sub(last.0)?)?);
        if header.attributes & LOG_APPEND_TIME != 0 {
            record.timestamp = header.max_timestamp;
        }
        Some(record)
    };
    inner.iter().map(record).collect::<Option<Vec<Record>>>().filter(|_| is_whole)
}

/// Fills in the base offset and record count of a compressed v0 or v1 message read from disk, whose header stores only
/// the last offset. Returns the header unchanged if the message is of another kind or cannot be decompressed.
pub(super) fn with_range(header: BatchHeader, records: &Bytes) -> BatchHeader {
    if header.magic > 1 || header.attributes & COMPRESSION == 0 || header.last_offset_delta > 0 {
        return header;
    }
    let opened = open(&RecordBatch::with_known_range(header, records.clone()));
    let Some((first, count)) = opened.and_then(|records| Some((records.first()?.offset, records.len())))
    else {
        return header;
    };
    let last_offset_delta = (header.base_offset - first) as i32;
    BatchHeader { base_offset: first, last_offset_delta, records_count: count as i32, ..header }
}

/// Decodes the entries of a message set, up to the first entry that is incomplete or invalid.
pub fn read_all(bytes: &Bytes) -> Vec<RecordBatch> {
    let mut entries = Vec::new();
    let mut rest = bytes.clone();
    while let Some(header) = decode_header(&rest) {
        let range = header.length()..header.size() as usize;
        if range.is_empty() || range.end > rest.len() {
            break;
        }
        let entry = RecordBatch::new(header, rest.slice(range.clone()));
        if !entry.is_valid() {
            break;
        }
        rest = rest.slice(range.end..);
        entries.push(entry);
    }
    entries
}

fn header(
    offset: Offset,
    size: i32,
    crc: u32,
    magic: i8,
    attributes: i16,
    timestamp: Timestamp,
) -> BatchHeader {
    BatchHeader {
        base_offset: offset,
        batch_length: size,
        magic,
        crc,
        attributes,
        base_timestamp: timestamp,
        max_timestamp: timestamp,
        ..BatchHeader::PLAIN
    }
}

/// Encodes the header of a v0 or v1 message (the bytes before the key and value). The result is padded with zeros to
/// the length of a v2 batch header.
pub(super) fn encode_header(header: &BatchHeader) -> [u8; HEADER_LENGTH] {
    let mut bytes = [0; HEADER_LENGTH];
    bytes[0..8].copy_from_slice(&header.last_offset().0.to_be_bytes());
    bytes[8..12].copy_from_slice(&header.batch_length.to_be_bytes());
    bytes[12..16].copy_from_slice(&header.crc.to_be_bytes());
    bytes[16] = header.magic as u8;
    bytes[17] = header.attributes as u8;
    if header.magic == 1 {
        bytes[18..26].copy_from_slice(&header.max_timestamp.0.to_be_bytes());
    }
    bytes
}

/// Decodes the header of an entry. Returns `None` if there are too few bytes, or if the magic is not 0 or 1.
pub(super) fn decode_header(bytes: &[u8]) -> Option<BatchHeader> {
    let magic = *bytes.get(16)? as i8;
    let length = header_length(magic)?;
    let timestamp = if magic == 0 { Timestamp::NONE } else { Timestamp(long(bytes, 18)?) };
    let attributes = i16::from(*bytes.get(17)?);
    let header =
        header(Offset(long(bytes, 0)?), int(bytes, 8)?, int(bytes, 12)? as u32, magic, attributes, timestamp);
    (bytes.len() >= length).then_some(header)
}

/// Decodes the record of an uncompressed entry. Returns `None` if the entry is malformed.
pub(super) fn decode_record(entry: &RecordBatch) -> Option<Record> {
    let bytes = &entry.records;
    let mut at = 0;
    let mut field = || {
        let length = int(bytes, at)?;
        at += 4;
        if length == -1 {
            return Some(None);
        }
        let end = at.checked_add(usize::try_from(length).ok()?).filter(|end| *end <= bytes.len())?;
        let field = bytes.slice(at..end);
        at = end;
        Some(Some(field))
    };
    let (key, value) = (field()?, field()?);
    (at == bytes.len()).then(|| Record {
        offset: entry.header.base_offset,
        timestamp: entry.header.max_timestamp,
        sequence: -1,
        key,
        value,
        headers: Vec::new(),
    })
}

fn int(bytes: &[u8], at: usize) -> Option<i32> {
    Some(i32::from_be_bytes(bytes.get(at..at.checked_add(4)?)?.try_into().ok()?))
}

fn long(bytes: &[u8], at: usize) -> Option<i64> {
    Some(i64::from_be_bytes(bytes.get(at..at.checked_add(8)?)?.try_into().ok()?))
}

/// Computes the CRC-32 (as in zip and Ethernet) of two consecutive pieces.
pub(super) fn crc32(pieces: [&[u8]; 2]) -> u32 {
    let mut hasher = crc32fast::Hasher::new();
    pieces.into_iter().for_each(|piece| hasher.update(piece));
    hasher.finalize()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn set() -> Vec<RecordBatch> {
        let record = |key: Option<&'static str>, value: Option<&'static str>| ProducerRecord {
            key: key.map(Bytes::from),
            value: value.map(Bytes::from),
            headers: Vec::new(),
        };
        build(&[(Timestamp(1000), record(Some("a"), Some("one"))), (Timestamp(990), record(None, None))])
    }

    fn bytes_of(entries: &[RecordBatch]) -> Vec<u8> {
        let bytes =
            |entry: &RecordBatch| [&entry.header.encode()[..V1_HEADER_LENGTH], &entry.records].concat();
        entries.iter().flat_map(bytes).collect()
    }

    #[test]
    fn crc32_matches_the_standard_check_value() {
        assert_eq!(crc32([b"1234", b"56789"]), 0xcbf4_3926);
    }

    #[test]
    fn a_message_set_round_trips() {
        let set = set();
        assert!(set.iter().all(RecordBatch::is_valid));
        assert_eq!(set[0].size(), 38);
        assert_eq!(read_all(&bytes_of(&set).into()), set);
        let records: Vec<Record> = set.iter().flat_map(RecordBatch::records).map(Result::unwrap).collect();
        assert_eq!((records[0].key.as_deref(), records[1].key.as_deref()), (Some(&b"a"[..]), None));
        assert_eq!((records[0].offset, records[1].offset), (Offset(0), Offset(1)));
        assert_eq!((records[0].timestamp, records[1].timestamp), (Timestamp(1000), Timestamp(990)));
    }

    #[test]
    fn corrupt_bytes_are_not_decoded_as_entries() {
        for nonsense in [&[0; 40][..], &[0xff; 40], &[]] {
            assert_eq!(read_all(&Bytes::copy_from_slice(nonsense)), []);
        }
        let good = bytes_of(&set());
        // Test that corruption is detected at every byte position. Skip the entries' offset fields, which the CRC does
        // not cover.
        let offsets = [0..8, 38..46];
        for position in (0..good.len()).filter(|at| !offsets.iter().any(|offset| offset.contains(at))) {
            for flip in [0x01, 0x80, 0xff] {
                let mut bytes = good.clone();
                bytes[position] ^= flip;
                assert!(read_all(&bytes.into()).len() < 2, "byte {position}");
            }
            assert!(read_all(&Bytes::copy_from_slice(&good[..position])).len() < 2);
        }
    }
}
