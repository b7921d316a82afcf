//! Compares a simulated partition log with a log that was recorded from Kafka's own log classes. This module describes
//! the simulated log as JSON, and finds the first difference between the two. The log's offsets are read from memory.
//! Everything else is decoded from the files on the simulated disk.

use bytes::Bytes;
use kafka::disk::{Disk, DiskError, FileId};
use kafka::ids::Offset;
use kafka::log::batch::{BatchHeader, RecordBatch, crc32c};
use kafka::log::partition_log::{LogError, PartitionLog};
use kafka::log::records::DELETE_HORIZON;
use kafka::log::segment::{self, Segment};
use kafka::log::transaction_index;
use kafka::time::Timestamp;
use serde_json::{Value, json};

/// The wall-clock time at which every recorded test case starts.
pub(super) const T0: Timestamp = Timestamp(1_700_000_000_000);

/// Returns a log's offsets and segments as JSON, for comparison with the state that was recorded from Kafka.
pub(super) fn of(log: &PartitionLog, high_watermark: Offset, disk: &mut dyn Disk) -> Result<Value, LogError> {
    let segments: Result<Vec<Value>, _> =
        log.segments().map(|segment| of_segment(log, segment, disk)).collect();
    Ok(json!({
        "start": log.start_offset().0,
        "end": log.end_offset().0,
        "hw": high_watermark.0,
        "lso": log.last_stable_offset(high_watermark).0,
        "segments": segments?,
    }))
}

fn of_segment(log: &PartitionLog, segment: &Segment, disk: &mut dyn Disk) -> Result<Value, DiskError> {
    let bytes = read(segment.log, disk)?;
    let number = |bytes: &[u8]| bytes.iter().fold(0, |number: i64, byte| number << 8 | i64::from(*byte));
    let offset = |relative: &[u8]| segment.base.0 + number(relative);
    let index = read(segment.offset_index.file, disk)?;
    let index: Vec<_> = index.chunks(8).map(|entry| [offset(&entry[..4]), number(&entry[4..])]).collect();
    let times = read(segment.time_index.file, disk)?;
    let times: Vec<_> =
        times.chunks(12).map(|entry| [number(&entry[..8]) - T0.0, offset(&entry[8..])]).collect();
    let aborted =
        match disk.open(&segment::path(log.directory(), segment.base, transaction_index::SUFFIX), false) {
            Ok(file) => transaction_index::decode(&read(file, disk)?, segment.base).ok_or(DiskError::Io)?,
            Err(_) => Vec::new(),
        };
    let aborted =
        aborted.iter().map(|entry| [entry.producer_id, entry.first.0, entry.marker.0, entry.last_stable.0]);
    Ok(json!({
        "base": segment.base.0,
        "batches": batches(&bytes).iter().map(of_batch).collect::<Vec<_>>(),
        "size": bytes.len(),
        "crc": crc32c(&bytes),
        "modified": disk.modified(segment.log).0 - T0.0,
        "index": index,
        "timeindex": times,
        "aborted": aborted.collect::<Vec<_>>(),
    }))
}

fn of_batch(batch: &RecordBatch) -> Value {
    let header = &batch.header;
    let offsets: Vec<i64> = batch.records().flatten().map(|record| record.offset.0).collect();
    match header.attributes & DELETE_HORIZON {
        0 => json!([header.base_offset.0, header.last_offset().0, offsets]),
        _ => json!([header.base_offset.0, header.last_offset().0, offsets, header.base_timestamp.0 - T0.0]),
    }
}

/// Reads a whole file.
pub(super) fn read(file: FileId, disk: &mut dyn Disk) -> Result<Bytes, DiskError> {
    disk.read(file, 0, disk.length(file) as usize)
}

/// Splits the contents of a `.log` file into its batches.
pub(super) fn batches(bytes: &Bytes) -> Vec<RecordBatch> {
    let (mut batches, mut rest) = (Vec::new(), bytes.clone());
    while let Some(header) = BatchHeader::decode(&rest) {
        batches
            .push(RecordBatch::new(header, rest.split_to(header.size() as usize).slice(header.length()..)));
    }
    batches
}

/// Compares a JSON value that was recorded from Kafka with Trial's value, and describes the first difference. `path`
/// names the value in the description. A list that is missing from Kafka's value counts as empty. Floating-point
/// numbers are compared to four decimal places, the precision of the recording.
pub(super) fn first_difference(path: &str, in_kafka: &Value, in_trial: &Value) -> Option<String> {
    let is_equal = match (in_kafka, in_trial) {
        (Value::Object(in_kafka), Value::Object(in_trial)) => {
            return in_trial.iter().find_map(|(name, in_trial)| {
                let in_kafka = in_kafka.get(name).unwrap_or(&Value::Null);
                first_difference(&format!("{path}.{name}"), in_kafka, in_trial)
            });
        }
        (Value::Array(in_kafka), Value::Array(in_trial))
            if in_trial.first().is_some_and(Value::is_object) =>
        {
            let bases = |all: &[Value]| Value::from_iter(all.iter().map(|segment| segment["base"].clone()));
            let mut pairs = in_kafka.iter().zip(in_trial).enumerate();
            return first_difference(&format!("{path}[].base"), &bases(in_kafka), &bases(in_trial)).or_else(
                || {
                    pairs.find_map(|(index, (in_kafka, in_trial))| {
                        first_difference(&format!("{path}[{index}]"), in_kafka, in_trial)
                    })
                },
            );
        }
        (Value::Null, Value::Array(in_trial)) => in_trial.is_empty(),
        _ if in_trial.is_f64() => {
            in_kafka.as_f64().zip(in_trial.as_f64()).is_some_and(|(one, other)| (one - other).abs() < 5.01e-5)
        }
        _ => in_kafka == in_trial,
    };
    (!is_equal).then(|| format!("`{path}` is {in_kafka} in Kafka, and {in_trial} in Trial"))
}
