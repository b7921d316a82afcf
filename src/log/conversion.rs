//! Conversion between message formats v1 and v2 (KIP-98), for when only one of client and broker is older than 0.11.
//!
//! - Up-conversion: a leader that writes v2 receives a message set (Produce up to version 2). All its records become
//!   one batch, which gets its offset and epoch like any other (`LogValidator.convertAndAssignOffsetsNonCompressed`).
//! - Down-conversion: a consumer uses a Fetch version that cannot carry v2 (up to version 3). Every record from the
//!   fetch offset on becomes an entry. Headers and leader epochs are lost (`RecordsUtil.downConvert`). A producer of
//!   0.11 or later also down-converts the records that it sends to a 0.10.2 leader (`Sender.sendProduceRequest`).
//!
//! A consumer with Fetch version 0 or 1 gets magic 0, which has no timestamps.
//!
//! The CRC is checked before up-conversion. As in Kafka, it is not checked before down-conversion, and the result gets
//! a new, valid CRC. An old consumer therefore does not detect corruption on the broker's disk.
//!
//! Compressed records stay compressed. Format v1 does not support zstd, so an old consumer gets an error (KIP-110).
//!
//! Left out: `message.format.version` and `message.downconversion.enable`; clusters whose brokers write different
//! formats (their logs would not be identical byte for byte).

use super::batch::RecordBatch;
use super::compression::CompressionType;
use super::message_set::{compressed, entry, to_magic_0};
use super::records::{self, LOG_APPEND_TIME, Record, RecordsError, build};
use crate::command::ProducerRecord;
use crate::ids::Offset;
use crate::time::Timestamp;

/// Up-converts a message set to one batch of format v2.
///
/// # Errors
/// Returns an error if the records cannot be decoded, or if there are none.
pub fn up(entries: &[RecordBatch]) -> Result<RecordBatch, RecordsError> {
    let given = |record: Record| {
        let Record { timestamp, key, value, headers, .. } = record;
        (timestamp, ProducerRecord { key, value, headers })
    };
    let records: Result<Vec<(Timestamp, ProducerRecord)>, RecordsError> =
        entries.iter().flat_map(RecordBatch::records).map(|record| record.map(given)).collect();
    let records = records?;
    let first = entries.first().filter(|_| !records.is_empty()).ok_or(RecordsError::Corrupt)?;
    let compression = CompressionType::of(first.header.attributes).ok_or(RecordsError::Corrupt)?;
    Ok(match compression {
        CompressionType::None => build(&records),
        _ => records::compressed(&build(&records), compression),
    })
}

/// Down-converts the records of a batch, starting at offset `from`, to entries of format v1. A compressed batch becomes
/// a single entry with all its records (`RecordsUtil.convertRecordBatch`).
///
/// # Errors
/// Returns an error if the records cannot be decoded, or if format v1 does not support their compression.
pub fn down(batch: &RecordBatch, from: Offset) -> Result<Vec<RecordBatch>, RecordsError> {
    let attributes = batch.header.attributes & LOG_APPEND_TIME;
    let compression = CompressionType::of(batch.header.attributes).ok_or(RecordsError::Corrupt)?;
    if compression == CompressionType::Zstd {
        return Err(RecordsError::UnsupportedCompression);
    }
    let from = if compression == CompressionType::None { from } else { Offset::ZERO };
    let mut entries = Vec::new();
    for record in batch.records() {
        let record = record?;
        if record.offset >= from {
            let (key, value) = (record.key.as_deref(), record.value.as_deref());
            entries.push(entry(record.offset, attributes, record.timestamp, key, value));
        }
    }
    if compression != CompressionType::None && !entries.is_empty() {
        return Ok(vec![compressed(&entries, compression)]);
    }
    Ok(entries)
}

/// Down-converts fetched batches for a client that supports only message format v1. `from` is the client's fetch
/// offset. Entries that are already in an old format stay unchanged.
///
/// # Errors
/// Returns an error if a batch cannot be decoded, or if format v1 does not support the first batch's compression.
pub fn down_for_reader(batches: Vec<RecordBatch>, from: Offset) -> Result<Vec<RecordBatch>, RecordsError> {
    let mut converted = Vec::with_capacity(batches.len());
    for batch in batches {
        if batch.header.magic < 2 {
            converted.push(batch);
            continue;
        }
        let entries = match down(&batch, from) {
            // Stop the down-conversion at a zstd batch, because message format v1 does not support zstd. The client
            // gets the earlier batches. Its next fetch starts at the zstd batch and fails.
            Err(RecordsError::UnsupportedCompression) if !converted.is_empty() => break,
            entries => entries?,
        };
        converted.extend(entries.into_iter().map(|entry| entry.converted_from(&batch)));
    }
    Ok(converted)
}

/// Down-converts entries of format v1 to magic 0, for a client that uses Fetch version 0 or 1.
///
/// # Errors
/// Returns an error if a compressed entry cannot be decoded.
pub(crate) fn down_to_magic_0(entries: Vec<RecordBatch>) -> Result<Vec<RecordBatch>, RecordsError> {
    let convert = |entry: &RecordBatch| {
        let converted = to_magic_0(entry).ok_or(RecordsError::Corrupt)?;
        Ok(converted.converted_from(entry.stands_for().unwrap_or(entry)))
    };
    entries.iter().map(convert).collect()
}

/// Undoes the down-conversion of fetched records: replaces them with the original batches from the broker's log. The
/// simulator's correctness checks and other observers need the original batches.
pub fn as_in_the_log(batches: &mut Vec<RecordBatch>) {
    if batches.iter().all(|batch| batch.stands_for().is_none()) {
        return;
    }
    let mut originals: Vec<RecordBatch> = Vec::new();
    for batch in batches.drain(..) {
        let batch = batch.stands_for().cloned().unwrap_or(batch);
        if originals.last().is_none_or(|last| last.header != batch.header) {
            originals.push(batch);
        }
    }
    *batches = originals;
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ids::LeaderEpoch;
    use crate::log::message_set;
    use crate::log::records::seal;
    use bytes::Bytes;

    fn given() -> Vec<(Timestamp, ProducerRecord)> {
        let record = |key: Option<&'static str>, value: Option<&'static str>| ProducerRecord {
            key: key.map(Bytes::from),
            value: value.map(Bytes::from),
            headers: Vec::new(),
        };
        vec![
            (Timestamp(1000), record(Some("a"), Some("one"))),
            (Timestamp(990), record(None, None)),
            (Timestamp(1010), record(Some(""), Some("three"))),
        ]
    }

    /// Builds a batch with an offset and a leader epoch, as it is stored in a log.
    fn in_log(log_append_time: Option<Timestamp>) -> RecordBatch {
        let RecordBatch { mut header, records, .. } = build(&given());
        header.base_offset = Offset(7);
        header.partition_leader_epoch = LeaderEpoch(3);
        if let Some(wall) = log_append_time {
            header.attributes |= LOG_APPEND_TIME;
            header.max_timestamp = wall;
        }
        seal(header, records)
    }

    #[test]
    fn up_and_down_conversion_round_trips() {
        let set = message_set::build(&given());
        let batch = up(&set).expect("decodable");
        assert_eq!(batch, build(&given()));
        assert_eq!(down(&batch, Offset::ZERO), Ok(set));
        assert_eq!(up(&[]), Err(RecordsError::Corrupt));
    }

    #[test]
    fn entries_keep_offsets_and_times_of_the_batch() {
        for wall in [None, Some(Timestamp(5000))] {
            let batch = in_log(wall);
            let entries = down(&batch, Offset(8)).expect("decodable");
            let from_the_batch = batch.records().skip(1).map(Result::unwrap);
            let from_entries: Vec<Record> =
                entries.iter().flat_map(RecordBatch::records).map(Result::unwrap).collect();
            assert_eq!(from_entries, from_the_batch.collect::<Vec<_>>());
            assert_eq!(from_entries[0].offset, Offset(8), "what lies before is not sent");
            for entry in entries {
                assert!(entry.is_valid());
                assert_eq!(entry.header.partition_leader_epoch, LeaderEpoch::NONE);
                assert_eq!(entry.header.attributes & LOG_APPEND_TIME != 0, wall.is_some());
            }
        }
    }

    #[test]
    fn down_conversion_gives_corrupt_data_a_valid_crc() {
        let good = in_log(None);
        let mut bytes = good.records.to_vec();
        let last = bytes.len() - 2;
        bytes[last] ^= 1;
        let rotten = RecordBatch::new(good.header, bytes.into());
        assert!(!rotten.is_valid());
        let entries = down(&rotten, Offset(9)).expect("decodable");
        assert!(entries[0].is_valid());
        assert_ne!(Ok(entries), down(&good, Offset(9)));
    }

    #[test]
    fn converted_entries_map_back_to_the_batch_in_the_log() {
        let batch = in_log(None);
        let mut read = down_for_reader(vec![batch.clone()], Offset(8)).expect("decodable");
        assert_eq!(read.len(), 2);
        as_in_the_log(&mut read);
        assert_eq!(read, [batch]);
        let set = message_set::build(&given());
        let mut read = down_for_reader(set.clone(), Offset(0)).expect("decodable");
        as_in_the_log(&mut read);
        assert_eq!(read, set);
    }

    #[test]
    fn magic_0_keeps_offsets_and_values_with_every_codec() {
        for compression in &CompressionType::ALL[..4] {
            let batch = records::compressed(&in_log(None), *compression);
            let mut read = down_for_reader(vec![batch.clone()], Offset(7)).and_then(down_to_magic_0).unwrap();
            let bytes = |entry: &RecordBatch| [&entry.header.encode()[..18], &entry.records].concat();
            let sent = message_set::read_all(&read.iter().flat_map(bytes).collect());
            let got = sent.iter().flat_map(RecordBatch::records).map(Result::unwrap);
            let expected = batch.records().map(|it| Record { timestamp: Timestamp::NONE, ..it.unwrap() });
            assert!(got.eq(expected), "{compression:?}");
            as_in_the_log(&mut read);
            assert_eq!(read, [batch]);
        }
    }

    #[test]
    fn conversion_keeps_the_compression() {
        let batch = records::compressed(&in_log(None), CompressionType::Gzip);
        let entries = down(&batch, Offset(9)).expect("decodable");
        assert_eq!((entries.len(), entries[0].header.attributes), (1, CompressionType::Gzip.attributes()));
        assert!(entries[0].is_valid());
        let without_headers =
            |record: Result<Record, RecordsError>| record.map(|record| (record.offset, record.value));
        assert!(entries[0].records().map(without_headers).eq(batch.records().map(without_headers)));
        let again = up(&entries).expect("decodable");
        assert_eq!(again.header.attributes, CompressionType::Gzip.attributes());
        assert_eq!(again.header.records_count, 3);
        let newer = records::compressed(&in_log(None), CompressionType::Zstd);
        assert_eq!(down(&newer, Offset::ZERO), Err(RecordsError::UnsupportedCompression));
    }
}
