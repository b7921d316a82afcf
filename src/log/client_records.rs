//! Parses and validates the record bytes that a real client sends for one partition (`ProduceRequest.validateRecords`,
//! `UnifiedLog.analyzeAndValidateRecords`, `LogValidator`).
//!
//! These are the checks that do not depend on the topic. The leader adds the others (`validation.rs`). A simulated
//! producer builds valid batches, so its records are not decoded again.
//!
//! | defect                                                                   | error                        |
//! |--------------------------------------------------------------------------|------------------------------|
//! | a wrong CRC, size or magic byte                                          | CORRUPT_MESSAGE              |
//! | no batch, several batches, or an old format from Produce version 3 on    | INVALID_RECORD               |
//! | a base offset other than 0, a wrong count, records that cannot be parsed | INVALID_RECORD               |
//! | a control batch, or a producer id without a sequence number              | INVALID_RECORD               |
//! | the timestamp type `LogAppendTime` in a format before v2                 | INVALID_TIMESTAMP            |
//! | zstd before Produce version 7                                            | UNSUPPORTED_COMPRESSION_TYPE |
//! | an unknown codec, or bytes that the codec cannot decompress              | UNKNOWN_SERVER_ERROR         |
//! | more than the limits of [`ClientRecords`], which Kafka does not have     | MESSAGE_TOO_LARGE            |
//!
//! Releases before 2.4 return CORRUPT_MESSAGE instead of INVALID_RECORD (rule `compacted-topic`).
//!
//! Two defects are corrected: the largest timestamp in the header, and offsets of records that are not consecutive. The
//! leader may still reject a compressed batch for such offsets. In an uncompressed batch, Kafka stores them unchanged.

use super::batch::{BatchHeader, LOG_OVERHEAD, MessageFormat, RecordBatch, RecordSet, RejectedBy};
use super::compression::{CompressionType, DecompressError};
use super::records::{self, COMPRESSION, CONTROL, LOG_APPEND_TIME, Record, TRANSACTIONAL, seal};
use super::{message_set, varint};
use crate::command::ProducerRecord;
use crate::era::Release;
use crate::error::ErrorCode;
use crate::ids::{Offset, ProducerIdAndEpoch};
use crate::messages::ApiKey;
use crate::messages::produce::{CARRIES_V2, CARRIES_ZSTD};
use crate::rules::Rule;
use crate::rules::client::compacted_topic::CompactedTopic;
use crate::time::Timestamp;
use bytes::Bytes;

/// The size of the smallest entry of any format: magic 0, with a null key and a null value.
const SMALLEST_ENTRY: u64 = 26;

/// The batches that a real client has sent for one partition, before their contents are validated.
#[derive(Clone, Debug)]
pub struct ClientRecords {
    /// The record batches, or the entries of a v0 or v1 message set. Never empty. They share the request's buffer.
    entries: Vec<RecordBatch>,
    rule: CompactedTopic,
}

impl ClientRecords {
    /// The limit on the decompressed size of a client's records for one partition: 64 MiB.
    pub const MOST_BYTES: usize = 64 << 20;
    /// The limit on the bytes that are decompressed for all partitions of one request: 512 MiB. It bounds the time that
    /// one request takes.
    pub const MOST_REQUEST_BYTES: usize = 512 << 20;
    /// The limit on the number of a client's records and record headers for one partition. Each needs far more memory
    /// when it is decoded than on the wire.
    pub const MOST_RECORDS: usize = 1_000_000;

    /// Splits the records of a Produce request of this version into batches. As in Kafka, an incomplete batch at the
    /// end is ignored.
    ///
    /// # Errors
    /// If a size or magic byte is invalid, or if the version does not allow the number, format or codec of the batches.
    pub fn parse(bytes: &Bytes, version: i16, release: Release) -> Result<ClientRecords, ErrorCode> {
        let (entries, rule) = (split(bytes)?.0, CompactedTopic::of(release));
        let Some(first) = entries.first().map(|first| first.header) else { return Err(invalid_record(rule)) };
        if first.magic == 2 && ApiKey::Produce.newest_version(release) < Some(CARRIES_V2) {
            return Err(ErrorCode::CORRUPT_MESSAGE);
        }
        let is_v2 = entries.iter().any(|entry| entry.header.magic == 2);
        if is_v2 && entries.len() > 1 || !is_v2 && version >= CARRIES_V2 {
            return Err(invalid_record(rule));
        }
        if version < CARRIES_ZSTD && CompressionType::of(first.attributes) == Some(CompressionType::Zstd) {
            return Err(ErrorCode::UNSUPPORTED_COMPRESSION_TYPE);
        }
        Ok(ClientRecords { entries, rule })
    }

    /// Returns the producer id and epoch, if the records belong to a transaction.
    pub fn transactional_producer(&self) -> Option<ProducerIdAndEpoch> {
        let header = &self.entries[0].header;
        let is_transactional = header.magic == 2 && header.attributes & TRANSACTIONAL != 0;
        is_transactional.then_some((header.producer_id, header.producer_epoch))
    }

    /// Validates the records, and returns them as a simulated producer would have built them. The result shares no
    /// memory with the request, so a stored batch does not keep the request alive.
    ///
    /// `decompressed` counts the bytes that were decompressed for the request. It starts at 0.
    ///
    /// # Errors
    /// The error with which the leader must reject the records.
    pub fn validate(self, decompressed: &mut usize) -> Result<RecordSet, ErrorCode> {
        let validated = match &self.entries[..] {
            _ if self.has_base_offset() => Err(ErrorCode::INVALID_RECORD),
            entries if !entries.iter().all(RecordBatch::is_valid) => Err(ErrorCode::CORRUPT_MESSAGE),
            [batch] if batch.header.magic == 2 => validate_batch(batch, decompressed).map(RecordSet::Batch),
            entries => validate_messages(entries, decompressed),
        };
        validated.map_err(
            |error| if error == ErrorCode::INVALID_RECORD { invalid_record(self.rule) } else { error },
        )
    }

    /// Like [`ClientRecords::validate`], but replaces invalid records with a placeholder that the leader rejects.
    pub fn into_record_set(self, decompressed: &mut usize) -> RecordSet {
        let largest = self.entries.iter().map(RecordBatch::size).max().unwrap_or(0);
        let by = match self.has_base_offset() {
            true => RejectedBy::Leader,
            false => RejectedBy::LeaderIfFitting(u32::try_from(largest).unwrap_or(u32::MAX)),
        };
        self.validate(decompressed).unwrap_or_else(|error| RecordSet::rejected(error, by))
    }

    /// Returns whether the client has set the base offset of a batch of format v2, which must be 0.
    fn has_base_offset(&self) -> bool {
        let header = &self.entries[0].header;
        header.magic == 2 && header.base_offset != Offset::ZERO
    }
}

/// Returns the error for an invalid record: INVALID_RECORD, or CORRUPT_MESSAGE in older releases. It does not depend on
/// the Produce version.
fn invalid_record(rule: CompactedTopic) -> ErrorCode {
    rule.refusal(i16::MAX)
}

/// Splits bytes into batches of any format (`ByteBufferLogInputStream`). Also returns whether no bytes are left over.
fn split(bytes: &Bytes) -> Result<(Vec<RecordBatch>, bool), ErrorCode> {
    let (mut entries, mut at) = (Vec::new(), 0);
    while let Some([.., a, b, c, d]) = bytes[at..].first_chunk::<LOG_OVERHEAD>() {
        let length =
            u64::try_from(i32::from_be_bytes([*a, *b, *c, *d])).map_err(|_| ErrorCode::CORRUPT_MESSAGE)?;
        let size = LOG_OVERHEAD as u64 + length;
        if size < SMALLEST_ENTRY || bytes.get(at + 16).is_some_and(|magic| *magic > 2) {
            return Err(ErrorCode::CORRUPT_MESSAGE);
        }
        if size > (bytes.len() - at) as u64 {
            break;
        }
        if entries.len() == ClientRecords::MOST_RECORDS {
            return Err(ErrorCode::MESSAGE_TOO_LARGE);
        }
        let end = at + size as usize;
        let header = BatchHeader::decode(&bytes[at..end]).ok_or(ErrorCode::CORRUPT_MESSAGE)?;
        entries.push(RecordBatch::with_known_range(header, bytes.slice(at + header.length()..end)));
        at = end;
    }
    Ok((entries, at == bytes.len()))
}

fn decompress(
    compression: CompressionType,
    bytes: &[u8],
    decompressed: &mut usize,
) -> Result<Bytes, ErrorCode> {
    let limit =
        ClientRecords::MOST_REQUEST_BYTES.saturating_sub(*decompressed).min(ClientRecords::MOST_BYTES);
    if limit == 0 {
        return Err(ErrorCode::MESSAGE_TOO_LARGE);
    }
    let result = compression.decompress_within(bytes, limit);
    // A failed decompression counts as `limit` bytes, because it may have produced that many.
    *decompressed += result.as_ref().map_or(limit, Vec::len);
    match result {
        Ok(plain) => Ok(plain.into()),
        Err(DecompressError::TooLarge) => Err(ErrorCode::MESSAGE_TOO_LARGE),
        Err(DecompressError::Corrupt) => Err(ErrorCode::UNKNOWN_SERVER_ERROR),
    }
}

/// Validates a batch of format v2 whose CRC is correct, and returns a corrected copy.
fn validate_batch(batch: &RecordBatch, decompressed: &mut usize) -> Result<RecordBatch, ErrorCode> {
    let header = &batch.header;
    let compression = CompressionType::of(header.attributes).ok_or(ErrorCode::UNKNOWN_SERVER_ERROR)?;
    let has_count = header.records_count > 0 && header.last_offset_delta == header.records_count - 1;
    let lacks_sequence = header.producer_id >= 0 && header.base_sequence < 0;
    if !has_count || lacks_sequence || header.attributes & CONTROL != 0 {
        return Err(ErrorCode::INVALID_RECORD);
    }
    let plain = match compression {
        CompressionType::None => batch.records.clone(),
        _ => decompress(compression, &batch.records, decompressed)?,
    };
    let summary = summarize(header, &plain).ok_or(ErrorCode::INVALID_RECORD)?;
    if summary.records_and_headers > ClientRecords::MOST_RECORDS {
        return Err(ErrorCode::MESSAGE_TOO_LARGE);
    }
    // With the timestamp type `LogAppendTime`, every record has the timestamp of the header.
    let max_timestamp =
        if header.attributes & LOG_APPEND_TIME == 0 { summary.max_timestamp } else { header.max_timestamp };
    let corrected = BatchHeader { max_timestamp, ..*header };
    if !summary.has_consecutive_offsets {
        let uncompressed = BatchHeader { attributes: header.attributes & !COMPRESSION, ..*header };
        let mut bytes = Vec::with_capacity(plain.len());
        for (index, record) in (0..).zip(RecordBatch::with_known_range(uncompressed, plain).records()) {
            let Record { timestamp, key, value, headers, .. } =
                record.map_err(|_| ErrorCode::INVALID_RECORD)?;
            let delta = timestamp.0.wrapping_sub(header.base_timestamp.0);
            records::encode(&mut bytes, delta, index, key.as_deref(), value.as_deref(), &headers);
        }
        let batch = seal(corrected, compression.compress(&bytes).into());
        return Ok(if compression == CompressionType::None { batch } else { batch.renumbered() });
    }
    let copy = Bytes::copy_from_slice(&batch.records);
    Ok(if corrected == *header { RecordBatch::sealed(corrected, copy) } else { seal(corrected, copy) })
}

/// What validation needs to know about the records of a batch.
struct Summary {
    max_timestamp: Timestamp,
    has_consecutive_offsets: bool,
    records_and_headers: usize,
}

/// Reads the uncompressed records of a batch without allocating. Returns `None` if they are malformed, or if their
/// number differs from the header's.
fn summarize(header: &BatchHeader, mut input: &[u8]) -> Option<Summary> {
    let mut summary =
        Summary { max_timestamp: Timestamp::NONE, has_consecutive_offsets: true, records_and_headers: 0 };
    for index in 0..header.records_count {
        let mut record = take_sized(&mut input)??.get(1..)?;
        let timestamp = Timestamp(header.base_timestamp.0.wrapping_add(varint::read_long(&mut record)?));
        summary.max_timestamp = summary.max_timestamp.max(timestamp);
        summary.has_consecutive_offsets &= varint::read(&mut record)? == index;
        let (_key, _value) = (take_sized(&mut record)?, take_sized(&mut record)?);
        let headers = usize::try_from(varint::read(&mut record)?).ok()?;
        for _ in 0..headers {
            let (_name, _value) = (take_sized(&mut record)??, take_sized(&mut record)?);
        }
        summary.records_and_headers += 1 + headers;
        if !record.is_empty() {
            return None;
        }
    }
    input.is_empty().then_some(summary)
}

/// Takes a length-prefixed byte string from `input`. Returns `None` if it is malformed, and `Some(None)` if it is null.
#[inline]
fn take_sized<'a>(input: &mut &'a [u8]) -> Option<Option<&'a [u8]>> {
    let length = varint::read(input)?;
    if length == -1 {
        return Some(None);
    }
    let (bytes, rest) = input.split_at_checked(usize::try_from(length).ok()?)?;
    *input = rest;
    Some(Some(bytes))
}

/// Validates a message set of magic 0 or 1 whose outer CRCs are correct, and encodes it again with magic 1.
fn validate_messages(entries: &[RecordBatch], decompressed: &mut usize) -> Result<RecordSet, ErrorCode> {
    let outer = entries[0].header;
    let compression = CompressionType::of(outer.attributes).ok_or(ErrorCode::UNKNOWN_SERVER_ERROR)?;
    let inner;
    let messages = match entries {
        _ if compression == CompressionType::None => entries,
        [wrapper] => {
            let plain = decompress(
                compression,
                &message_set::packed(wrapper).ok_or(ErrorCode::INVALID_RECORD)?,
                decompressed,
            )?;
            inner = split(&plain)?;
            if !inner.1 || !inner.0.iter().all(RecordBatch::is_valid) {
                return Err(ErrorCode::CORRUPT_MESSAGE);
            }
            &inner.0[..]
        }
        _ => return Err(ErrorCode::INVALID_RECORD),
    };
    if entries.iter().any(|entry| entry.header.magic == 1 && entry.header.attributes & LOG_APPEND_TIME != 0) {
        return Err(ErrorCode::INVALID_TIMESTAMP);
    }
    let record = |message: &RecordBatch| {
        let is_plain = message.header.magic == outer.magic && message.header.attributes & COMPRESSION == 0;
        let Record { timestamp, key, value, headers, .. } =
            is_plain.then(|| message_set::decode_record(message))??;
        Some((timestamp, ProducerRecord { key, value, headers }))
    };
    let records: Option<Vec<_>> = messages.iter().map(record).collect();
    let records = records.filter(|records| !records.is_empty()).ok_or(ErrorCode::INVALID_RECORD)?;
    Ok(RecordSet::build(MessageFormat::V1, &records).compressed(compression))
}

#[cfg(test)]
mod tests {
    use super::*;

    const NEWEST: Release = Release::new(4, 4, 0);

    fn given() -> Vec<(Timestamp, ProducerRecord)> {
        let record =
            |key: &'static str| ProducerRecord { key: Some(key.into()), value: None, headers: Vec::new() };
        vec![(Timestamp(1000), record("a")), (Timestamp(1020), record("b")), (Timestamp(990), record("c"))]
    }

    fn bytes_of(entries: &[RecordBatch]) -> Bytes {
        let bytes = |it: &RecordBatch| [&it.header.encode()[..it.header.length()], &it.records].concat();
        entries.iter().flat_map(bytes).collect()
    }

    fn validated(bytes: &Bytes, version: i16, release: Release) -> Result<RecordSet, ErrorCode> {
        ClientRecords::parse(bytes, version, release)?.validate(&mut 0)
    }

    fn changed(compression: CompressionType, change: fn(&mut BatchHeader)) -> RecordBatch {
        let mut batch = records::compressed(&records::build(&given()), compression);
        change(&mut batch.header);
        seal(batch.header, batch.records)
    }

    #[test]
    fn a_valid_batch_is_copied_and_gets_the_largest_timestamp_of_its_records() {
        for compression in CompressionType::ALL {
            let good = changed(compression, |_| ());
            for sent in [good.clone(), changed(compression, |it| it.max_timestamp = Timestamp::NONE)] {
                let frame = bytes_of(&[sent]);
                let set = validated(&frame, 9, NEWEST).unwrap();
                assert_eq!(set, good.clone().into());
                assert!(frame.is_unique(), "the batch must not keep the frame alive");
            }
        }
    }

    #[test]
    fn invalid_headers_get_the_error_of_the_release() {
        type Change = fn(&mut BatchHeader);
        let cases: [(Change, ErrorCode); 9] = [
            (|it| it.base_offset = Offset(i64::MAX), ErrorCode::INVALID_RECORD),
            (|it| it.records_count = i32::MIN, ErrorCode::INVALID_RECORD),
            (|it| it.last_offset_delta = i32::MAX, ErrorCode::INVALID_RECORD),
            (|it| (it.records_count, it.last_offset_delta) = (2, 1), ErrorCode::INVALID_RECORD),
            (
                |it| (it.records_count, it.last_offset_delta) = (i32::MAX, i32::MAX - 1),
                ErrorCode::INVALID_RECORD,
            ),
            (|it| it.producer_id = 5, ErrorCode::INVALID_RECORD),
            (|it| it.attributes |= CONTROL, ErrorCode::INVALID_RECORD),
            (|it| it.attributes |= 5, ErrorCode::UNKNOWN_SERVER_ERROR),
            (|it| it.attributes |= 1, ErrorCode::UNKNOWN_SERVER_ERROR),
        ];
        for (number, (change, error)) in cases.into_iter().enumerate() {
            let bytes = bytes_of(&[changed(CompressionType::None, change)]);
            assert_eq!(validated(&bytes, 7, NEWEST), Err(error), "case {number}");
            let old = if error == ErrorCode::INVALID_RECORD { ErrorCode::CORRUPT_MESSAGE } else { error };
            assert_eq!(validated(&bytes, 7, Release::new(2, 3, 1)), Err(old), "case {number}");
        }
    }

    #[test]
    fn the_produce_version_limits_the_number_format_and_codec_of_batches() {
        let (batch, zstd) = (changed(CompressionType::None, |_| ()), changed(CompressionType::Zstd, |_| ()));
        for (entries, version, error) in [
            (vec![], 9, ErrorCode::INVALID_RECORD),
            (vec![batch.clone(), batch.clone()], 9, ErrorCode::INVALID_RECORD),
            (message_set::build(&given()), 3, ErrorCode::INVALID_RECORD),
            (vec![zstd], 6, ErrorCode::UNSUPPORTED_COMPRESSION_TYPE),
        ] {
            assert_eq!(validated(&bytes_of(&entries), version, NEWEST), Err(error));
        }
        assert_eq!(
            validated(&bytes_of(&[batch]), 2, Release::new_0(10, 2, 2)),
            Err(ErrorCode::CORRUPT_MESSAGE)
        );
    }

    #[test]
    fn wrong_offsets_of_records_are_corrected() {
        let mut plain = Vec::new();
        for (timestamp, record) in given() {
            records::encode(&mut plain, timestamp.0 - 1000, i32::MIN, record.key.as_deref(), None, &[]);
        }
        for compression in CompressionType::ALL {
            let good = changed(compression, |_| ());
            let sent = seal(good.header, compression.compress(&plain).into());
            assert_eq!(validated(&bytes_of(&[sent]), 9, NEWEST), Ok(good.into()));
        }
    }

    #[test]
    fn message_sets_of_both_magics_are_accepted() {
        for compression in &CompressionType::ALL[..4] {
            let set = RecordSet::build(MessageFormat::V1, &given()).compressed(*compression);
            assert_eq!(validated(&bytes_of(set.entries()), 2, NEWEST).as_ref(), Ok(&set));
            let old: Vec<RecordBatch> = set.entries().iter().filter_map(message_set::to_magic_0).collect();
            let untimed: Vec<_> = given().into_iter().map(|(_, record)| (Timestamp::NONE, record)).collect();
            let expected = RecordSet::build(MessageFormat::V1, &untimed).compressed(*compression);
            assert_eq!(validated(&bytes_of(&old), 0, NEWEST), Ok(expected));
        }
    }

    #[test]
    fn records_with_any_changed_byte_are_rejected_or_can_be_decoded() {
        let mut accepted = 0;
        for good in [changed(CompressionType::None, |_| ()), message_set::build(&given()).remove(0)] {
            for (position, flip) in (0..good.records.len()).flat_map(|at| [(at, 1), (at, 2), (at, 0x80)]) {
                let mut bytes = good.records.to_vec();
                bytes[position] ^= flip;
                let stale_crc = RecordBatch::new(good.header, bytes.clone().into());
                assert_eq!(validated(&bytes_of(&[stale_crc]), 2, NEWEST), Err(ErrorCode::CORRUPT_MESSAGE));
                if let Ok(set) = validated(&bytes_of(&[seal(good.header, bytes.into())]), 2, NEWEST) {
                    let offsets = set.entries()[0].records().map(|record| record.unwrap().offset.0);
                    assert!(offsets.eq(0..i64::from(good.header.records_count)));
                    accepted += 1;
                }
            }
        }
        assert!(accepted > 0);
    }

    #[test]
    fn the_partitions_of_a_request_share_a_size_limit() {
        let bytes = bytes_of(&[changed(CompressionType::Gzip, |_| ())]);
        let mut decompressed = ClientRecords::MOST_REQUEST_BYTES - records::build(&given()).records.len();
        let mut validate =
            || ClientRecords::parse(&bytes, 9, NEWEST).unwrap().validate(&mut decompressed).err();
        assert_eq!([validate(), validate()], [None, Some(ErrorCode::MESSAGE_TOO_LARGE)]);
    }

    #[test]
    fn records_beyond_the_size_limit_are_too_large() {
        let megabyte = CompressionType::Zstd.compress(&vec![0; 1 << 20]);
        let sent = seal(changed(CompressionType::Zstd, |_| ()).header, megabyte.repeat(65).into());
        assert_eq!(validated(&bytes_of(&[sent]), 9, NEWEST), Err(ErrorCode::MESSAGE_TOO_LARGE));
    }
}
