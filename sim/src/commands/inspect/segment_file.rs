//! Decodes the names and the batches of segment files on a simulated disk.

use kafka::disk::HEADER_LENGTH;
use kafka::ids::{Offset, TopicPartition};
use kafka::log::batch::{BatchHeader, RecordBatch};
use kafka::log::records::Record;
use simulator::base::record_name::RecordName;
use simulator::engine::disk::SimDisk;
use simulator::story::names::marker;

/// The name of a file that belongs to a segment, such as `00000000000000000007.log.deleted`.
pub(crate) struct SegmentName<'a> {
    /// The base offset of the segment.
    pub base: Offset,
    /// The type of the file, such as `log` or `timeindex`.
    pub extension: &'a str,
    /// The suffix that Kafka appends to a segment file's name during deletion or compaction: `deleted`, `cleaned` or
    /// `swap`. Empty for a file of a live segment.
    pub suffix: &'a str,
}

impl SegmentName<'_> {
    /// Parses a file name. Returns `None` if the name does not start with a base offset.
    pub fn parse(name: &str) -> Option<SegmentName<'_>> {
        let (digits, rest) = name.split_once('.').filter(|(digits, _)| digits.len() == 20)?;
        let (extension, suffix) = rest.split_once('.').unwrap_or((rest, ""));
        Some(SegmentName { base: Offset(digits.parse().ok()?), extension, suffix })
    }
}

/// Parses the path of a partition's log directory. Returns the topic partition and the suffix of the directory name:
/// `delete`, `future`, `stray` or an empty string.
pub(crate) fn partition_of(directory: &str) -> Option<(TopicPartition, &str)> {
    let name = directory.rsplit('/').next()?;
    match name.rsplit_once('-')? {
        (front, suffix @ ("delete" | "future" | "stray")) => {
            Some((TopicPartition::parse(front.rsplit_once('.')?.0)?, suffix))
        }
        _ => Some((TopicPartition::parse(name)?, "")),
    }
}

/// Reads the batch at a byte position. Returns `None` unless a complete batch with a plausible header starts there.
pub(crate) fn batch_at(disk: &SimDisk, path: &str, position: u64) -> Option<RecordBatch> {
    let header = BatchHeader::decode(&disk.read_range(path, position, HEADER_LENGTH)?)?;
    let is_plausible = matches!(header.magic, 0..=2)
        && header.size() >= header.length() as u64
        && (0..i64::MAX / 2).contains(&header.base_offset.0);
    let bytes = disk.read_range(path, position, header.size() as usize).filter(|_| is_plausible)?;
    (bytes.len() as u64 == header.size()).then(|| RecordBatch::new(header, bytes.slice(header.length()..)))
}

/// Returns the batches of a `.log` file from a byte position on, each with its position.
pub(crate) fn batches<'a>(
    disk: &'a SimDisk,
    path: &'a str,
    mut position: u64,
) -> impl Iterator<Item = (u64, RecordBatch)> + 'a {
    std::iter::from_fn(move || {
        let batch = batch_at(disk, path, position)?;
        let start = position;
        position += batch.size();
        Some((start, batch))
    })
}

/// Returns the records of a batch, up to the first one that cannot be decoded.
pub(crate) fn records(batch: &RecordBatch) -> impl Iterator<Item = Record> + '_ {
    batch.records().map_while(Result::ok)
}

/// Describes a record by its key and value, or as a transaction marker.
pub(crate) fn describe(batch: &RecordBatch, record: &Record) -> String {
    if let Some(commit_or_abort) = marker(batch) {
        let producer_id = batch.header.producer_id;
        return format!("{commit_or_abort} marker of producer id {producer_id}");
    }
    let record_key = match &record.key {
        Some(key) => format!("key {record_key}", record_key = RecordName::of(Some(key))),
        None => "no key".to_owned(),
    };
    match &record.value {
        Some(value) => {
            let record_value = RecordName::of(Some(value));
            format!("{record_key}, value {record_value}")
        }
        None => format!("{record_key}, tombstone"),
    }
}
