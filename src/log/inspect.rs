//! Read-only inspection of a log directory whose broker is down.
//!
//! Batches are listed up to the first one whose header is invalid or that is incomplete. Batches that fail their CRC
//! check are also listed separately. Log recovery would truncate the log at the first such batch that it scans.

use super::batch::{BatchHeader, RecordBatch};
use super::cleaner::swap::Completion;
use super::leader_epochs::{self, EpochEntry};
use super::partition_log::BatchInfo;
use super::{checkpoint, segment};
use crate::disk::{Disk, DiskError, HEADER_LENGTH};
use crate::ids::{Offset, TopicPartition};
use std::collections::BTreeMap;

/// The contents of a partition's directory.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Inspection {
    /// The batches in the segment files, oldest first.
    pub batches: Vec<BatchInfo>,
    /// Base offsets of the batches that fail their CRC.
    pub damaged: Vec<Offset>,
    /// The entries of `leader-epoch-checkpoint`. Empty if the file is missing or malformed.
    pub epochs: Vec<EpochEntry>,
}

/// Inspects the directory of one partition, such as `/kafka-logs/orders-0`.
///
/// # Errors
/// Returns an error if the directory does not exist or the disk fails.
pub fn partition(directory: &str, disk: &mut dyn Disk) -> Result<Inspection, DiskError> {
    let mut found = Inspection::default();
    for name in segment_files(directory, disk)? {
        segment(&format!("{directory}/{name}"), &mut found, disk)?;
    }
    let path = format!("{directory}/{}", leader_epochs::FILE_NAME);
    found.epochs = checkpoint::read_epochs(&path, disk).unwrap_or_default();
    Ok(found)
}

/// Returns the names of the files from which a starting broker loads a partition's batches, oldest first. A finished
/// `.log.swap` file of the log cleaner takes the place of the `.log` files that it covers.
///
/// # Errors
/// Returns an error if the directory does not exist or the disk fails.
pub fn segment_files(directory: &str, disk: &mut dyn Disk) -> Result<Vec<String>, DiskError> {
    let names = disk.list(directory)?;
    let Completion { swaps, replaced } = Completion::plan(directory, &names, disk)?;
    let is_loaded = |name: &&String| match segment::base_offset(name, ".log") {
        Some(base) => !replaced.contains(&base),
        None => name.ends_with(".log.swap") && swaps.contains(&name.as_str()),
    };
    Ok(names.iter().filter(is_loaded).cloned().collect())
}

/// Inspects every partition in a log directory, such as `/kafka-logs`. Returns an empty map if the directory is
/// missing.
///
/// # Errors
/// Returns an error if the disk fails.
pub fn log_directory(
    directory: &str,
    disk: &mut dyn Disk,
) -> Result<BTreeMap<TopicPartition, Inspection>, DiskError> {
    let names = match disk.list(directory) {
        Err(DiskError::NotFound) => Vec::new(),
        names => names?,
    };
    let mut found = BTreeMap::new();
    for name in names {
        let path = format!("{directory}/{name}");
        let Some(topic_partition) = TopicPartition::parse(&name) else { continue };
        if disk.list(&path).is_ok() {
            found.insert(topic_partition, partition(&path, disk)?);
        }
    }
    Ok(found)
}

fn segment(path: &str, found: &mut Inspection, disk: &mut dyn Disk) -> Result<(), DiskError> {
    let file = disk.open(path, false)?;
    let size = disk.length(file);
    let mut position = 0;
    while position < size {
        let bytes = disk.read(file, position, HEADER_LENGTH)?;
        let whole = |header: &BatchHeader| {
            matches!(header.magic, 0..=2)
                && (header.length() as u64..=size - position).contains(&header.size())
                && header.base_offset.0.checked_add(i64::from(header.last_offset_delta)).is_some()
        };
        let Some(header) = BatchHeader::decode(&bytes).filter(whole) else { break };
        let start = position + header.length() as u64;
        let records = disk.read(file, start, header.size() as usize - header.length())?;
        let batch = RecordBatch::new(header, records);
        found.batches.push(BatchInfo::of(&batch.header));
        position += header.size();
        if !batch.is_valid() {
            found.damaged.push(batch.header.base_offset);
        }
    }
    disk.close(file);
    Ok(())
}
