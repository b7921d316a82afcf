//! Looks up an offset or a timestamp in a partition's segment and index files, and describes each step. The steps are
//! those of Kafka's `LogSegment.read` and `LogSegment.findOffsetByTimestamp`.

use super::listing::{Directory, File};
use super::segment_file::{batches, describe, records};
use kafka::ids::Offset;
use kafka::log::index::{OFFSET_ENTRY, TIME_ENTRY};
use kafka::log::records::Record;
use kafka::log::{inspect, segment};
use serde::Serialize;
use simulator::base::layout::{counted, offset_range};
use simulator::engine::disk::SimDisk;

/// One step of looking up an offset or a timestamp in a partition's files.
#[derive(Serialize)]
pub(crate) struct Step {
    /// The kind of lookup step: `segment`, `time index`, `offset index`, `scan` or `result`.
    pub step: &'static str,
    pub text: String,
}

/// The record that a lookup found.
#[derive(Serialize)]
pub(crate) struct Found {
    pub offset: i64,
    pub timestamp: i64,
    pub file: String,
    /// The byte position of the record's batch in the file.
    pub position: u64,
}

/// The steps and the result of looking up an offset or a timestamp in a partition's files.
#[derive(Default, Serialize)]
pub(crate) struct Lookup {
    pub steps: Vec<Step>,
    pub batches_scanned: u64,
    pub found: Option<Found>,
}

/// A segment that belongs to the partition's log and has not been deleted.
struct Segment<'a> {
    base: i64,
    file: &'a File,
    path: String,
}

/// The state of a lookup of an offset or a timestamp in a partition's files, while the lookup is in progress.
struct LookupState<'a> {
    disk: &'a SimDisk,
    directory: &'a Directory,
    lookup: Lookup,
}

/// Returns the segments that a broker reads. A `.swap` file takes the place of the segments that it has replaced.
/// If the broker has not loaded the log, returns the segments that it will load when it starts.
fn segments<'a>(disk: &SimDisk, directory: &'a Directory) -> Vec<Segment<'a>> {
    let is_loaded = directory.log_end_offset.is_some();
    let at_start = inspect::segment_files(&directory.path, &mut disk.to_look_at()).unwrap_or_default();
    let mut found: Vec<Segment<'_>> = Vec::new();
    for file in directory.files.iter().filter(|file| matches!(file.suffix.as_deref(), None | Some("swap"))) {
        if let Some(contents) = &file.segment
            && (is_loaded || at_start.contains(&file.name))
            && found.last().is_none_or(|last| last.base != contents.base_offset)
        {
            let path = format!("{}/{}", directory.path, file.name);
            found.push(Segment { base: contents.base_offset, file, path });
        }
    }
    found
}

/// Looks up an offset, as a broker does for a Fetch request.
pub(crate) fn of_offset(disk: &SimDisk, directory: &Directory, offset: i64) -> Lookup {
    let mut search = LookupState { disk, directory, lookup: Lookup::default() };
    let segments = segments(disk, directory);
    let start = directory.log_start_offset.unwrap_or(0);
    let end = directory.log_end_offset.unwrap_or_else(|| {
        let Some(active) = segments.last() else { return start };
        batches(disk, &active.path, 0).last().map_or(active.base, |(_, batch)| batch.header.next_offset().0)
    });
    if offset < start {
        return search.end(format!("OFFSET_OUT_OF_RANGE: the offset is below the log start offset {start}"));
    } else if offset > end {
        return search.end(format!("OFFSET_OUT_OF_RANGE: the offset is above the log end offset {end}"));
    } else if offset == end {
        return search.end("no records yet: the offset is the log end offset".to_owned());
    }
    let first = segments.partition_point(|segment| segment.base <= offset).saturating_sub(1);
    for (number, segment) in segments.iter().enumerate().skip(first) {
        let segment_file = label(&segments, number);
        let why_chosen = match number == first && segment.base <= offset {
            true => format!("{segment_file} is the last segment with a base offset of at most {offset}"),
            false => format!("{segment_file} is the next segment"),
        };
        search.step("segment", why_chosen);
        let position = search.position_of(segment, offset);
        let wanted = format!("a record at or after offset {offset}");
        if let Some((found, key_and_value)) =
            search.scan(segment, position, &wanted, |record| record.offset.0 >= offset)
        {
            let text = match found.offset == offset {
                true => format!("offset {offset}: {key_and_value}"),
                false => format!(
                    "no record has offset {offset}; a consumer continues at offset {next_offset}: \
                     {key_and_value}",
                    next_offset = found.offset
                ),
            };
            return search.end_with(found, text);
        }
    }
    search.end(format!("no record has offset {offset} or a later one"))
}

/// Looks up the first record at or after a timestamp, as a broker does for a ListOffsets request.
pub(crate) fn of_timestamp(disk: &SimDisk, directory: &Directory, timestamp: i64) -> Lookup {
    let mut search = LookupState { disk, directory, lookup: Lookup::default() };
    let segments = segments(disk, directory);
    let start = directory.log_start_offset.unwrap_or(0);
    let largest = |segment: &Segment<'_>| segment.file.segment.as_ref()?.largest_timestamp;
    // Kafka uses the modification time of a segment that has no timestamp, such as one that compaction has emptied.
    let is_late_enough =
        |segment: &Segment<'_>| largest(segment).unwrap_or(segment.file.modified) >= timestamp;
    let first = segments.iter().position(is_late_enough);
    let Some(number) =
        first.filter(|first| segments[*first..].iter().any(|segment| largest(segment).is_some()))
    else {
        return search.end(match segments.iter().filter_map(largest).max() {
            Some(largest) => format!("no offset found: the largest timestamp in the log is {largest}"),
            None => "no offset found: the log has no record with a timestamp".to_owned(),
        });
    };
    let segment = &segments[number];
    let segment_file = label(&segments, number);
    if largest(segment).is_none() {
        return search.end(format!(
            "no offset found: Kafka searches only {segment_file}, chosen by modification time; it has no timestamps"
        ));
    }
    search.step(
        "segment",
        format!("{segment_file} is the first segment whose largest timestamp is at least {timestamp}"),
    );
    let entries = search.entries(segment, ".timeindex", TIME_ENTRY);
    let offset = match entries.iter().rposition(|(key, _)| *key <= timestamp) {
        Some(entry) => {
            let (entry_timestamp, offset) = (entries[entry].0, segment.base + entries[entry].1);
            let index_entry = entry_label(entry, entries.len());
            search.step(
                "time index",
                format!(
                    "{index_entry} is the last entry at or before timestamp {timestamp}: \
                     timestamp {entry_timestamp} → offset {offset}"
                ),
            );
            offset
        }
        None => {
            let (why_no_index_entry, base_offset) = (no_entry(entries.len(), timestamp), segment.base);
            let text = format!("{why_no_index_entry}: search from the base offset {base_offset}");
            search.step("time index", text);
            segment.base
        }
    };
    let position = search.position_of(segment, offset.max(start));
    let wanted = format!("a record with a timestamp of at least {timestamp}");
    let is_wanted = |record: &Record| record.timestamp.0 >= timestamp && record.offset.0 >= start;
    match search.scan(segment, position, &wanted, is_wanted) {
        Some((found, key_and_value)) => {
            let (offset, timestamp) = (found.offset, found.timestamp);
            let text = format!("offset {offset} with timestamp {timestamp}: {key_and_value}");
            search.end_with(found, text)
        }
        None => search.end(format!(
            "no offset found: from the log start offset {start} on, this segment has only records older than \
             the requested timestamp"
        )),
    }
}

/// Names a segment by its file and its number, as in `00000000000000000007.log (segment 2 of 3)`.
fn label(segments: &[Segment<'_>], index: usize) -> String {
    let (file, number, total) = (&segments[index].file.name, index + 1, segments.len());
    format!("{file} (segment {number} of {total})")
}

/// Names an entry of an offset index or a time index by its number, as in `entry 2 of 3`.
fn entry_label(index: usize, index_entry_count: usize) -> String {
    let index_entry_number = index + 1;
    format!("entry {index_entry_number} of {index_entry_count}")
}

fn no_entry(entries: usize, wanted_offset_or_timestamp: i64) -> String {
    match entries {
        0 => "the index is empty".to_owned(),
        _ => format!(
            "the index has {entry_count}, but none at or below {wanted_offset_or_timestamp}",
            entry_count = counted(entries as u64, "entry", "entries")
        ),
    }
}

impl LookupState<'_> {
    fn step(&mut self, step: &'static str, text: String) {
        self.lookup.steps.push(Step { step, text });
    }

    fn end(mut self, text: String) -> Lookup {
        self.step("result", text);
        self.lookup
    }

    fn end_with(mut self, found: Found, mut text: String) -> Lookup {
        if let Some(high_watermark) = self.directory.high_watermark.filter(|mark| found.offset >= *mark) {
            text += &format!("; consumers do not get it yet, because the high watermark is {high_watermark}");
        }
        self.lookup.found = Some(found);
        self.end(text)
    }

    /// Decodes the entries of an offset index or a time index. Each entry is a key (relative offset or timestamp),
    /// followed by a four-byte value (position or relative offset). Both are big-endian.
    fn entries(&self, segment: &Segment<'_>, extension: &str, size: u64) -> Vec<(i64, i64)> {
        let suffix = segment.file.suffix.as_ref().map_or(String::new(), |suffix| format!(".{suffix}"));
        let path = segment::path(&self.directory.path, Offset(segment.base), extension) + &suffix;
        let number = |bytes: &[u8]| bytes.iter().fold(0, |number, byte| number << 8 | i64::from(*byte));
        let entry = |entry: &[u8]| {
            let (key, value) = entry.split_at(entry.len() - 4);
            (number(key), number(value))
        };
        self.disk.read_path(&path).unwrap_or_default().chunks_exact(size as usize).map(entry).collect()
    }

    /// Looks up an offset in a segment's offset index, and returns the byte position at which the scan starts.
    fn position_of(&mut self, segment: &Segment<'_>, offset: i64) -> u64 {
        let entries = self.entries(segment, ".index", OFFSET_ENTRY);
        let Some(entry) = entries.iter().rposition(|(relative, _)| segment.base + relative <= offset) else {
            let why_no_index_entry = no_entry(entries.len(), offset);
            self.step("offset index", format!("{why_no_index_entry}: scan the segment from position 0"));
            return 0;
        };
        let (entry_offset, position) = (segment.base + entries[entry].0, entries[entry].1);
        let index_entry = entry_label(entry, entries.len());
        self.step(
            "offset index",
            format!(
                "{index_entry} is the last entry at or below offset {offset}: \
                 offset {entry_offset} → position {position}"
            ),
        );
        position as u64
    }

    /// Scans a segment, starting at `byte_position`, for the first record that `is_wanted` accepts. Returns the
    /// location of that record and a description of it.
    fn scan(
        &mut self,
        segment: &Segment<'_>,
        byte_position: u64,
        wanted_record: &str,
        is_wanted: impl Fn(&Record) -> bool,
    ) -> Option<(Found, String)> {
        let (mut skipped, mut found) = (0, None);
        for (position, batch) in batches(self.disk, &segment.path, byte_position) {
            self.lookup.batches_scanned += 1;
            let wanted = records(&batch).find(&is_wanted);
            if let Some(record) = wanted {
                found = Some((position, batch, record));
                break;
            }
            skipped += 1;
        }
        let batch_count = counted(skipped, "batch", "batches");
        let scan_description = format!("read from position {byte_position} and skip {batch_count}");
        let Some((position, batch, record)) = found else {
            self.step("scan", format!("{scan_description}; the segment ends without {wanted_record}"));
            return None;
        };
        let offsets = offset_range(batch.header.base_offset.0, batch.header.last_offset().0);
        let damage = if batch.is_valid() { "" } else { ", but it FAILS its CRC check" };
        let place = format!("the batch at position {position} ({offsets})");
        self.step("scan", format!("{scan_description}; {place} has {wanted_record}{damage}"));
        let (offset, timestamp) = (record.offset.0, record.timestamp.0);
        Some((Found { offset, timestamp, file: segment.path.clone(), position }, describe(&batch, &record)))
    }
}
