//! Describes every directory and file of a broker's disk.

use super::segment_file::{SegmentName, batches, partition_of, records};
use kafka::ids::{NodeId, Offset, TopicPartition};
use kafka::log::checkpoint::read_offsets;
use kafka::log::index::{OFFSET_ENTRY, TIME_ENTRY};
use kafka::log::log_manager::{CLEANER_OFFSETS, LOG_START_OFFSETS};
use kafka::log::records::DELETE_HORIZON;
use kafka::time::{Time, Timestamp};
use serde::Serialize;
use simulator::base::layout::{counted, offset_range};
use simulator::engine::disk::SimDisk;
use simulator::engine::disk::listing::FileState;
use simulator::simulation::World;
use simulator::story::names::marker;

/// The size in bytes of one or more files. `size` is the sum of the bytes on the disk (`flushed`) and the bytes that
/// are only in the `page_cache`.
#[derive(Copy, Clone, Default, Serialize)]
pub(crate) struct Sizes {
    pub size: u64,
    /// The number of bytes that have reached the disk, through a flush or the operating system's background write-back.
    pub flushed: u64,
    /// The bytes that are only in the page cache.
    pub page_cache: u64,
    /// The bytes of deleted data that still take up space: `.deleted` files, `-delete` directories, and batches below
    /// the log start offset.
    pub deleted: u64,
}

impl Sizes {
    /// Adds up the sizes of all files in the directories.
    pub fn total<'a>(directories: impl IntoIterator<Item = &'a Directory>) -> Sizes {
        let files = directories.into_iter().flat_map(|directory| &directory.files);
        files.fold(Sizes::default(), |sum, File { sizes, .. }| Sizes {
            size: sum.size + sizes.size,
            flushed: sum.flushed + sizes.flushed,
            page_cache: sum.page_cache + sizes.page_cache,
            deleted: sum.deleted + sizes.deleted,
        })
    }
}

/// The contents of a `.log` file.
#[derive(Default, Serialize)]
pub(crate) struct Contents {
    pub base_offset: i64,
    /// The offset of the segment's first record. After compaction, it can be larger than the segment's base offset.
    pub first_offset: Option<i64>,
    pub last_offset: Option<i64>,
    pub batches: u64,
    /// The number of records, without transaction markers.
    pub records: u64,
    pub tombstones: u64,
    pub markers: u64,
    pub largest_timestamp: Option<i64>,
    /// The earliest time from which the log cleaner may remove a tombstone or marker of this segment (KIP-534).
    pub delete_horizon: Option<i64>,
    /// The total size in bytes of the segment's batches whose last offset is below the log start offset.
    pub bytes_below_log_start: u64,
    /// The number of batches that fail their CRC check.
    pub corrupt_batches: u64,
    /// The number of bytes at the end of the file that are not a complete batch.
    pub invalid_bytes: u64,
}

/// A file on a node's simulated disk, with its size and a summary of its contents.
#[derive(Serialize)]
pub(crate) struct File {
    pub name: String,
    #[serde(flatten)]
    pub sizes: Sizes,
    /// The modification time, in milliseconds since the Unix epoch.
    pub modified: i64,
    /// `deleted`, `cleaned` or `swap`, if the file's name ends with that suffix.
    pub suffix: Option<String>,
    pub segment: Option<Contents>,
    pub index_entries: Option<u64>,
}

/// A directory on a node's simulated disk, with its files. Subdirectories are listed separately.
#[derive(Serialize)]
pub(crate) struct Directory {
    pub path: String,
    #[serde(serialize_with = "as_text")]
    pub partition: Option<TopicPartition>,
    /// `delete`, `future` or `stray`, if the directory's name ends with that suffix.
    pub suffix: Option<String>,
    /// The log start offset of the replica. If the broker has not loaded the log, this is the larger of the first
    /// segment's base offset and the offset in `log-start-offset-checkpoint`.
    pub log_start_offset: Option<i64>,
    /// The high watermark of the replica, if the broker has loaded the log.
    pub high_watermark: Option<i64>,
    /// The log end offset of the replica, if the broker has loaded the log.
    pub log_end_offset: Option<i64>,
    /// The offset below which the log is compacted, according to `cleaner-offset-checkpoint`.
    pub first_dirty_offset: Option<i64>,
    /// What the log cleaner would find in the log, if the topic is compacted and the broker has loaded the log.
    pub compaction: Option<Compaction>,
    pub files: Vec<File>,
}

/// The figures from which the log cleaner decides whether to compact a log.
#[derive(Serialize)]
pub(crate) struct Compaction {
    /// The size of the part of the log that is already compacted.
    pub clean_bytes: u64,
    /// The size of the segments that are not compacted yet, and that the log cleaner may compact.
    pub dirty_bytes: u64,
    /// The first offset that must not be compacted yet, for example because it is in the active segment.
    pub first_uncleanable_offset: i64,
    /// Whether the log exceeds `min.cleanable.dirty.ratio` or `max.compaction.lag.ms`.
    pub is_due: bool,
}

impl Compaction {
    /// Says whether the log cleaner has a reason to compact the log.
    pub fn line(&self) -> String {
        let Compaction { clean_bytes, dirty_bytes, first_uncleanable_offset, is_due } = *self;
        let decision = if is_due { "compaction is due" } else { "not above min.cleanable.dirty.ratio" };
        format!(
            "{dirty_bytes} of {cleanable_bytes} bytes are dirty: {decision}; offsets from {first_uncleanable_offset} on \
             cannot be compacted yet",
            cleanable_bytes = clean_bytes + dirty_bytes
        )
    }
}

/// Returns the reading of a node's wall clock at the time `now`, which is shortly after the last event of `world`.
pub(crate) fn wall_clock(world: &World, node: NodeId, now: Time) -> Timestamp {
    Timestamp(world.wall_clock(node).0 + now.since(world.now().min(now)).millis() as i64)
}

fn as_text<S: serde::Serializer>(partition: &Option<TopicPartition>, to: S) -> Result<S::Ok, S::Error> {
    partition.map(|partition| partition.to_string()).serialize(to)
}

/// Lists all directories of a node's disk at the time `now`. A directory comes before its subdirectories.
pub(crate) fn directories(world: &World, node: NodeId, now: Time) -> Vec<Directory> {
    let disk = world.disk(node);
    let (mut found, mut waiting) = (Vec::new(), vec![String::new()]);
    while let Some(path) = waiting.pop() {
        let (mut files, mut inner) = (Vec::new(), Vec::new());
        for name in disk.names_in(&path) {
            let child = format!("{path}/{name}");
            match disk.file_state(&child, now) {
                Some(state) => files.push((name, state)),
                None => inner.push(child),
            }
        }
        let is_only_a_parent = files.is_empty() && (path.is_empty() || !inner.is_empty());
        waiting.extend(inner.into_iter().rev());
        if !is_only_a_parent {
            found.push(directory(world, node, now, path, files));
        }
    }
    found
}

fn directory(
    world: &World,
    node: NodeId,
    now: Time,
    path: String,
    files: Vec<(String, FileState)>,
) -> Directory {
    let disk = world.disk(node);
    let has_segments = files.iter().any(|(name, _)| SegmentName::parse(name).is_some());
    let (partition, suffix) = partition_of(&path).filter(|_| has_segments).unzip();
    let replica = partition.and_then(|partition| world.nodes.broker(node)?.replica(partition));
    let replica = replica.filter(|replica| replica.log.directory() == path);
    let start = match (replica, partition) {
        (Some(replica), _) => Some(replica.log.start_offset()),
        (None, Some(partition)) if suffix == Some("") => {
            let live = files.iter().filter_map(|(name, _)| SegmentName::parse(name));
            let first = live.filter(|name| name.extension == "log" && name.suffix != "deleted");
            first.map(|name| name.base).min().max(checkpointed(disk, &path, partition, LOG_START_OFFSETS))
        }
        _ => None,
    };
    let live = partition.filter(|_| suffix == Some(""));
    let first_dirty = live.and_then(|partition| checkpointed(disk, &path, partition, CLEANER_OFFSETS));
    let compaction = replica.as_ref().filter(|replica| replica.log.config().cleanup.compact).map(|replica| {
        let found =
            replica.log.cleanable(replica.high_watermark, wall_clock(world, node, now), &disk.to_look_at());
        Compaction {
            clean_bytes: found.clean_bytes,
            dirty_bytes: found.dirty_bytes,
            first_uncleanable_offset: found.first_uncleanable.0,
            is_due: found.needs_cleaning,
        }
    });
    let is_deleted = suffix == Some("delete");
    let file = |(name, state): (String, FileState)| {
        let parsed = SegmentName::parse(&name);
        let suffix = parsed.as_ref().map(|name| name.suffix.to_owned()).filter(|suffix| !suffix.is_empty());
        let log = parsed.as_ref().filter(|name| name.extension == "log");
        let start = start.filter(|_| suffix.is_none());
        let segment = log.map(|log| contents(disk, &format!("{path}/{name}"), log.base, state.size, start));
        let index_entries = match parsed.map(|name| name.extension) {
            Some("index") => Some(state.size / OFFSET_ENTRY),
            Some("timeindex") => Some(state.size / TIME_ENTRY),
            _ => None,
        };
        let deleted = match is_deleted || name.ends_with(".deleted") {
            true => state.size,
            false => segment.as_ref().map_or(0, |segment| segment.bytes_below_log_start),
        };
        let FileState { size, flushed, modified, .. } = state;
        let sizes = Sizes { size, flushed, page_cache: size - flushed, deleted };
        File { name, sizes, modified: modified.0, suffix, segment, index_entries }
    };
    Directory {
        partition,
        suffix: suffix.filter(|suffix| !suffix.is_empty()).map(str::to_owned),
        log_start_offset: start.map(|start| start.0),
        high_watermark: replica.map(|replica| replica.high_watermark.0),
        log_end_offset: replica.map(|replica| replica.log.end_offset().0),
        first_dirty_offset: first_dirty.map(|offset| offset.0),
        compaction,
        files: files.into_iter().map(file).collect(),
        path,
    }
}

/// Reads a partition's offset from a checkpoint file, such as `log-start-offset-checkpoint`. The file is in the parent
/// of `directory`, which holds the partition's segments.
pub(crate) fn checkpointed(
    disk: &SimDisk,
    directory: &str,
    partition: TopicPartition,
    file: &str,
) -> Option<Offset> {
    let (parent, _) = directory.rsplit_once('/')?;
    let offsets = read_offsets(&format!("{parent}/{file}"), &mut disk.to_look_at()).ok()?;
    offsets.get(&partition).copied()
}

fn contents(disk: &SimDisk, path: &str, base: Offset, size: u64, start: Option<Offset>) -> Contents {
    let mut found = Contents { base_offset: base.0, invalid_bytes: size, ..Contents::default() };
    for (_, batch) in batches(disk, path, 0) {
        found.batches += 1;
        found.invalid_bytes -= batch.size();
        if !batch.is_valid() {
            found.corrupt_batches += 1;
            continue;
        }
        if start.is_some_and(|start| batch.header.last_offset() < start) {
            found.bytes_below_log_start += batch.size();
        }
        let timestamp = Some(batch.header.max_timestamp.0).filter(|timestamp| *timestamp >= 0);
        found.largest_timestamp = found.largest_timestamp.max(timestamp);
        if batch.header.attributes & DELETE_HORIZON != 0 {
            let horizon = batch.header.base_timestamp.0;
            found.delete_horizon = Some(found.delete_horizon.map_or(horizon, |earlier| earlier.min(horizon)));
        }
        let is_marker = marker(&batch).is_some();
        for record in records(&batch) {
            found.first_offset.get_or_insert(record.offset.0);
            found.last_offset = Some(record.offset.0);
            found.markers += u64::from(is_marker);
            found.records += u64::from(!is_marker);
            found.tombstones += u64::from(record.value.is_none());
        }
    }
    found
}

impl Directory {
    /// Returns whether this directory holds a replica whose segments are all empty. Returns false for a deleted, future
    /// or stray replica.
    pub fn is_empty_partition(&self) -> bool {
        let is_empty =
            |file: &File| file.suffix.is_none() && (file.segment.is_none() || file.sizes.size == 0);
        self.partition.is_some() && self.suffix.is_none() && self.files.iter().all(is_empty)
    }

    /// Returns a description of the replica in this directory: its offsets, or that it is a deleted, future or stray
    /// replica.
    pub fn remark(&self) -> String {
        let with_compaction = |description: String| match self.first_dirty_offset {
            Some(first_dirty_offset) => format!("{description}, compacted below offset {first_dirty_offset}"),
            None => description,
        };
        match (self.suffix.as_deref(), self.log_start_offset, self.high_watermark.zip(self.log_end_offset)) {
            (Some("delete"), ..) => "a deleted replica, waiting for removal".to_owned(),
            (Some("future"), ..) => "a future replica, being copied from another log directory".to_owned(),
            (Some(_), ..) => "a stray replica, which the broker does not use".to_owned(),
            (None, Some(start), Some((high_watermark, end))) => with_compaction(format!(
                "log start offset {start}, high watermark {high_watermark}, log end offset {end}"
            )),
            (None, Some(start), None) => {
                with_compaction(format!("log start offset {start} according to the files on disk"))
            }
            (None, None, _) => String::new(),
        }
    }
}

impl File {
    /// Describes the contents of the file for `trial disk`. Also explains a `.deleted`, `.cleaned` or `.swap` suffix.
    pub fn remark(&self) -> String {
        let mut parts = Vec::new();
        match self.suffix.as_deref() {
            Some("deleted") => parts.push("a deleted file, waiting for removal".to_owned()),
            Some("cleaned") => {
                parts.push("the log cleaner's unfinished output, which a restart discards".to_owned())
            }
            Some("swap") => {
                parts.push("the log cleaner's finished output, which replaces old segments".to_owned())
            }
            _ => {}
        }
        parts.extend(self.index_entries.map(|entries| counted(entries, "entry", "entries")));
        if let Some(segment) = &self.segment {
            let record_count = counted(segment.records, "record", "records");
            let batch_count = counted(segment.batches, "batch", "batches");
            let mut counts = vec![format!("{record_count} in {batch_count}")];
            for (number, one, several) in [
                (segment.tombstones, "record is a tombstone", "records are tombstones"),
                (segment.markers, "transaction marker", "transaction markers"),
                (
                    segment.bytes_below_log_start,
                    "byte below the log start offset",
                    "bytes below the log start offset",
                ),
                (segment.corrupt_batches, "CORRUPT batch", "CORRUPT batches"),
                (
                    segment.invalid_bytes,
                    "INVALID byte at the end of the file",
                    "INVALID bytes at the end of the file",
                ),
            ] {
                counts.extend((number > 0).then(|| counted(number, one, several)));
            }
            counts.extend(segment.largest_timestamp.map(|largest| format!("largest timestamp {largest}")));
            counts.extend(segment.delete_horizon.map(|timestamp| format!("delete horizon {timestamp}")));
            parts.push(match segment.first_offset.zip(segment.last_offset) {
                Some((first, last)) => format!("{}: {}", offset_range(first, last), counts.join(", ")),
                None if self.sizes.size == 0 => "empty".to_owned(),
                None => counts.join(", "),
            });
        }
        parts.join("; ")
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use bytes::Bytes;
    use kafka::command::ProducerRecord;
    use kafka::disk::{Disk, Extent};
    use kafka::log::records::build_at;

    #[test]
    fn a_partly_deleted_batch_does_not_count_as_deleted_bytes() {
        let record = ProducerRecord { key: None, value: Some(Bytes::from_static(b"m")), headers: Vec::new() };
        let mut batch = build_at(Timestamp(1), &[record.clone(), record.clone(), record]);
        let mut disk = SimDisk::new();
        disk.create_directory("/t-0").unwrap();
        let file = disk.open("/t-0/0.log", true).unwrap();
        for base in [0, 3] {
            batch.header.base_offset = Offset(base);
            let bytes = [&batch.header.encode()[..], &batch.records[..]].concat();
            disk.append(file, Extent::plain(bytes.into())).unwrap();
        }
        let size = batch.size();
        for (start, deleted) in [(0, 0), (2, 0), (3, size), (5, size), (6, 2 * size)] {
            let found = contents(&disk, "/t-0/0.log", Offset::ZERO, 2 * size, Some(Offset(start)));
            assert_eq!(
                (found.records, found.bytes_below_log_start),
                (6, deleted),
                "log start offset {start}"
            );
        }
    }
}
