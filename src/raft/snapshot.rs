//! Snapshots of the metadata log on disk (KIP-630; `FileRawSnapshotWriter`, `KafkaMetadataLog`).
//!
//! ```text
//! __cluster_metadata-0/00000000000000000042-0000000003.checkpoint
//! ```
//!
//! This snapshot covers all records below offset 42, the last of which has epoch 3. It starts with a SnapshotHeader
//! record and ends with a SnapshotFooter record. While it is being written or fetched, its name ends in `.part`.
//!
//! Retention deletes the oldest snapshot, together with the log records that precede the next snapshot. This happens
//! when the log and snapshots together exceed `metadata.max.retention.bytes`, or when the oldest snapshot is older than
//! `metadata.max.retention.ms`. The latest snapshot is always kept.
//!
//! Left out: the delay of one minute before Kafka removes the file of a deleted snapshot.

use super::control_record::{ControlRecord, SnapshotFooterRecord, SnapshotHeaderRecord};
use super::metadata_log::MetadataLog;
use super::{OffsetAndEpoch, voters};
use crate::command::ProducerRecord;
use crate::disk::{Disk, DiskError, Extent};
use crate::ids::{LeaderEpoch, Offset};
use crate::log::batch::{BatchHeader, RecordBatch};
use crate::log::checkpoint;
use crate::log::partition_log::LogError;
use crate::log::records;
use crate::rules::quorum::snapshot_flush::SnapshotFlush;
use crate::safety::RaftCheck;
use crate::time::{Micros, Timestamp};
use bytes::Bytes;

/// The maximum number of records in one batch of a snapshot (`RaftSnapshotWriter`).
const BATCH: usize = 1024;
/// The file name suffix of a complete snapshot.
const SUFFIX: &str = ".checkpoint";
const PART: &str = ".checkpoint.part";

fn name(id: OffsetAndEpoch, suffix: &str) -> String {
    format!("{:020}-{:010}{suffix}", id.offset.0, id.epoch.0)
}

/// Returns the file name of a complete snapshot.
pub(super) fn file_name(id: OffsetAndEpoch) -> String {
    name(id, SUFFIX)
}

/// Parses the snapshot id from a file name. Returns `None` unless it is the name of a complete snapshot.
pub(super) fn parse(name: &str) -> Option<OffsetAndEpoch> {
    let (offset, epoch) = name.strip_suffix(SUFFIX)?.split_once('-')?;
    let is_written_so = offset.len() == 20 && epoch.len() == 10;
    let id = OffsetAndEpoch { offset: Offset(offset.parse().ok()?), epoch: LeaderEpoch(epoch.parse().ok()?) };
    is_written_so.then_some(id)
}

/// Builds the batches of a snapshot. `timestamp` is that of the last log record that the snapshot covers.
pub(super) fn build(
    id: OffsetAndEpoch,
    quorum: Vec<ControlRecord>,
    values: &[Bytes],
    timestamp: Timestamp,
    wall: Timestamp,
) -> Vec<RecordBatch> {
    let header = SnapshotHeaderRecord { last_contained_log_timestamp: timestamp };
    let header: Vec<ControlRecord> =
        [ControlRecord::SnapshotHeader(header)].into_iter().chain(quorum).collect();
    let plain = |value: &Bytes| ProducerRecord { key: None, value: Some(value.clone()), headers: Vec::new() };
    let batch = |values: &[Bytes]| records::build_at(wall, &values.iter().map(plain).collect::<Vec<_>>());
    let mut batches = vec![ControlRecord::build(wall, &header)];
    batches.extend(values.chunks(BATCH).map(batch));
    batches.push(ControlRecord::build(wall, &[ControlRecord::SnapshotFooter(SnapshotFooterRecord {})]));
    let mut next = Offset::ZERO;
    for batch in &mut batches {
        (batch.header.base_offset, batch.header.partition_leader_epoch) = (next, id.epoch);
        next = batch.header.next_offset();
    }
    batches
}

/// Returns the timestamp of the last log record that a snapshot covers, from the snapshot's header.
fn last_contained_timestamp(batches: &[RecordBatch]) -> Option<Timestamp> {
    match ControlRecord::of(batches.first()?).ok()?.first()? {
        ControlRecord::SnapshotHeader(header) => Some(header.last_contained_log_timestamp),
        _ => None,
    }
}

/// Parses a snapshot file into batches. Returns `None` if the file is incomplete or corrupt.
fn read_batches(bytes: &Bytes) -> Option<Vec<RecordBatch>> {
    let (mut batches, mut position) = (Vec::new(), 0);
    while position < bytes.len() {
        let header = BatchHeader::decode(&bytes[position..])?;
        let (begin, end) = (position + header.length(), position + header.size() as usize);
        // Reject a batch that is shorter than its own header or extends past the end of the file. A power failure can
        // leave zeros in the file, which parse as a batch that is too short.
        if begin > end || end > bytes.len() {
            return None;
        }
        let records = bytes.slice(begin..end);
        let batch = RecordBatch::new(header, records);
        if RaftCheck::CorruptSnapshot.decides(!batch.is_valid()) {
            return None;
        }
        batches.push(batch);
        position = end;
    }
    let last = ControlRecord::of(batches.last()?).ok()?;
    let ends = matches!(last.last(), Some(ControlRecord::SnapshotFooter(_)));
    (!RaftCheck::SnapshotWithoutFooter.decides(!ends) && last_contained_timestamp(&batches).is_some())
        .then_some(batches)
}

impl MetadataLog {
    fn path(&self, id: OffsetAndEpoch, suffix: &str) -> String {
        format!("{}/{}", self.directory(), name(id, suffix))
    }

    /// Finds the metadata snapshots on disk at startup. Deletes those that are incomplete or end below the log start
    /// offset.
    pub(super) fn find_snapshots(&mut self, disk: &mut dyn Disk) -> Result<(), LogError> {
        let first = voters::bootstrap_snapshot_name();
        for file in disk.list(self.directory())?.into_iter().filter(|file| *file != first) {
            let id = parse(&file).filter(|id| id.offset >= self.log().start_offset());
            if let Some(id) = id {
                self.snapshots.insert(id);
            } else if file.ends_with(PART) || file.ends_with(SUFFIX) {
                disk.delete(&format!("{}/{file}", self.directory()))?;
            }
        }
        self.truncate_to_latest_snapshot(disk)
    }

    /// Returns the id of the newest snapshot of the metadata log.
    pub fn latest_snapshot(&self) -> Option<OffsetAndEpoch> {
        self.snapshots.last().copied()
    }

    /// Returns the id of the oldest snapshot of the metadata log.
    pub fn earliest_snapshot(&self) -> Option<OffsetAndEpoch> {
        self.snapshots.first().copied()
    }

    /// Writes a snapshot, unless one with this id exists.
    ///
    /// # Errors
    /// If the disk fails.
    pub(super) fn write_snapshot(
        &mut self,
        id: OffsetAndEpoch,
        batches: Vec<RecordBatch>,
        rule: SnapshotFlush,
        disk: &mut dyn Disk,
    ) -> Result<(), DiskError> {
        if self.snapshots.contains(&id) {
            return Ok(());
        }
        let file = disk.open(&self.path(id, PART), true)?;
        disk.truncate(file, 0)?;
        for batch in batches {
            disk.append(file, Extent::batch(batch.header.encode(), batch.records))?;
        }
        disk.close(file);
        self.finish_snapshot(id, rule, disk)
    }

    /// Writes a chunk fetched from the leader at `position` of a partial snapshot. Returns the file's new length.
    pub(super) fn add_to_snapshot(
        &mut self,
        id: OffsetAndEpoch,
        position: u64,
        piece: Bytes,
        disk: &mut dyn Disk,
    ) -> Result<u64, DiskError> {
        let file = disk.open(&self.path(id, PART), true)?;
        disk.truncate(file, position)?;
        disk.append(file, Extent::plain(piece))?;
        let length = disk.length(file);
        disk.close(file);
        Ok(length)
    }

    /// Completes a partial snapshot by renaming its file to the final name.
    pub(super) fn finish_snapshot(
        &mut self,
        id: OffsetAndEpoch,
        rule: SnapshotFlush,
        disk: &mut dyn Disk,
    ) -> Result<(), DiskError> {
        let part = self.path(id, PART);
        if RaftCheck::SnapshotFlush.decides(rule.flushes_first()) {
            let file = disk.open(&part, false)?;
            disk.flush(file)?;
            disk.close(file);
        }
        disk.rename(&part, &self.path(id, SUFFIX))?;
        disk.flush_directory(self.directory())?;
        self.snapshots.insert(id);
        Ok(())
    }

    /// Reads the batch of initial voters from the bootstrap snapshot. Returns `None` if the disk was formatted without
    /// that snapshot.
    ///
    /// # Errors
    /// If the disk fails.
    pub(super) fn read_initial_voters(&self, disk: &mut dyn Disk) -> Result<Option<RecordBatch>, DiskError> {
        let path = format!("{}/{}", self.directory(), voters::bootstrap_snapshot_name());
        let Some(bytes) = checkpoint::read(&path, disk)? else { return Ok(None) };
        let header = BatchHeader::decode(&bytes).filter(|header| header.length() <= bytes.len());
        Ok(header.map(|header| RecordBatch::new(header, bytes.slice(header.length()..))))
    }

    /// Reads the batches of a snapshot. Returns `None` if the file is corrupt.
    ///
    /// # Errors
    /// If the disk fails.
    pub(super) fn read_snapshot(
        &self,
        id: OffsetAndEpoch,
        disk: &mut dyn Disk,
    ) -> Result<Option<Vec<RecordBatch>>, DiskError> {
        let bytes = self.read_snapshot_chunk(id, 0, u32::MAX, disk)?;
        Ok(bytes.and_then(|(bytes, _)| read_batches(&bytes)))
    }

    /// Reads a chunk of a snapshot and returns it with the file's size. Returns `None` if there is no such snapshot.
    ///
    /// # Errors
    /// If the disk fails.
    pub(super) fn read_snapshot_chunk(
        &self,
        id: OffsetAndEpoch,
        position: u64,
        most: u32,
        disk: &mut dyn Disk,
    ) -> Result<Option<(Bytes, u64)>, DiskError> {
        if !self.snapshots.contains(&id) {
            return Ok(None);
        }
        let file = disk.open(&self.path(id, SUFFIX), false)?;
        let size = disk.length(file);
        let length = u64::from(most).min(size.saturating_sub(position));
        let bytes = disk.read(file, position, length as usize)?;
        disk.close(file);
        Ok(Some((bytes, size)))
    }

    /// If the log ends before the latest snapshot, empties the log and restarts it at the snapshot's end offset.
    ///
    /// # Errors
    /// If the disk fails.
    pub(super) fn truncate_to_latest_snapshot(&mut self, disk: &mut dyn Disk) -> Result<(), LogError> {
        let Some(latest) = self.latest_snapshot() else { return Ok(()) };
        let epoch = self.log().latest_epoch().unwrap_or(LeaderEpoch(0));
        if RaftCheck::LogBehindSnapshot
            .decides(latest > (OffsetAndEpoch { epoch, offset: self.log().end_offset() }))
        {
            self.truncate_fully_and_start_at(latest.offset, disk)?;
            self.forget_snapshots_before(latest, disk)?;
        }
        Ok(())
    }

    fn forget_snapshots_before(&mut self, id: OffsetAndEpoch, disk: &mut dyn Disk) -> Result<(), LogError> {
        let kept = self.snapshots.split_off(&id);
        for old in std::mem::replace(&mut self.snapshots, kept) {
            disk.delete(&self.path(old, SUFFIX))?;
        }
        Ok(())
    }

    /// Deletes the oldest snapshots and the log prefix while a retention limit is exceeded. Returns whether a snapshot
    /// was deleted.
    ///
    /// # Errors
    /// If the disk fails.
    pub(super) fn clean(
        &mut self,
        (most_bytes, longest): (Option<u64>, Option<Micros>),
        wall: Timestamp,
        disk: &mut dyn Disk,
    ) -> Result<bool, LogError> {
        let before = self.snapshots.len();
        while let [oldest, next] = *self.snapshots.iter().take(2).copied().collect::<Vec<_>>() {
            let mut size = self.log().size();
            for id in self.snapshots.clone() {
                size += self.read_snapshot_chunk(id, 0, 0, disk)?.map_or(0, |(_, size)| size);
            }
            let last_contained_timestamp =
                self.read_snapshot(oldest, disk)?.and_then(|batches| last_contained_timestamp(&batches));
            let is_old = longest
                .zip(last_contained_timestamp)
                .is_some_and(|(longest, at)| wall.0 - at.0 > longest.millis() as i64);
            if !is_old && most_bytes.is_none_or(|most| size <= most) {
                break;
            }
            self.delete_before(next.offset, disk)?;
            self.forget_snapshots_before(next, disk)?;
        }
        Ok(self.snapshots.len() < before)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_of_zeros_is_not_a_snapshot() {
        for length in [0, 1, 17, 18, 61, 200] {
            assert_eq!(read_batches(&Bytes::from(vec![0; length])), None, "{length} zeros");
        }
    }
}
