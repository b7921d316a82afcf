//! The metadata log on disk, `__cluster_metadata-0` (`KafkaMetadataLog`, `ReplicatedLog`).
//!
//! This is an ordinary Kafka log, in the same log directory as a broker's partitions. As for any partition, a
//! follower's divergent records are found by the epoch of its last record and truncated. A follower whose log ends
//! before the leader's log start offset needs a snapshot ([`super::snapshot`]).

use super::OffsetAndEpoch;
use crate::collections::SortedSet;
use crate::config::TopicConfig;
use crate::disk::Disk;
use crate::ids::{LeaderEpoch, Offset, TopicId, TopicPartition};
use crate::log::batch::RecordBatch;
use crate::log::log_manager::{METADATA_TOPIC, create_directories};
use crate::log::partition_log::{LogError, LogRules, PartitionLog};
use crate::log::recovery::Known;
use crate::rules::quorum::empty_follower::EmptyFollower;
use crate::safety::RaftCheck;
use crate::time::{Time, Timestamp};
use std::sync::LazyLock;

/// `metadata.log.segment.bytes`.
const SEGMENT_BYTES: u64 = 1 << 30;
/// The maximum size of a batch (`KafkaRaftClient.MAX_BATCH_SIZE_BYTES`), and of the result of one read.
pub const MAX_BATCH_SIZE: u32 = 8 << 20;

/// The topic id of `__cluster_metadata` (`Uuid.METADATA_TOPIC_ID`).
const METADATA_TOPIC_ID: TopicId = TopicId(1);

/// The metadata log of one node.
#[derive(Clone, Debug)]
pub struct MetadataLog {
    log: PartitionLog,
    /// The ids of the snapshots on disk, oldest first.
    pub(super) snapshots: SortedSet<OffsetAndEpoch>,
}

/// The result of validating a fetcher's offset and epoch against this log (`ValidOffsetAndEpoch`).
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum Reader {
    /// The fetching replica's log is a prefix of the leader's log, so the replica can continue to fetch.
    GoesOn,
    /// The fetching replica's log diverges from the leader's log. The value is the diverging epoch and its end offset
    /// in the leader's log. The diverging epoch is the leader's newest epoch that is at most the replica's last fetched
    /// epoch.
    Diverges(OffsetAndEpoch),
    /// The fetching replica must download this snapshot before it can fetch more of the metadata log.
    NeedsSnapshot(OffsetAndEpoch),
}

impl MetadataLog {
    /// Returns the metadata partition, `__cluster_metadata-0`.
    pub fn partition() -> TopicPartition {
        // Create the `TopicPartition` only once. Creating one takes a lock on the global table of topic names, which
        // simulations on other threads also use.
        static PARTITION: LazyLock<TopicPartition> = LazyLock::new(|| TopicPartition::new(METADATA_TOPIC, 0));
        *PARTITION
    }

    /// Opens the log in `directory`, the `metadata.log.dir`, or creates it if it does not exist. Runs log recovery, as
    /// after an unclean shutdown.
    ///
    /// # Errors
    /// If the log cannot be read, or the disk fails.
    pub(super) fn open(
        directory: &str,
        rules: LogRules,
        defaults: &TopicConfig,
        now: Time,
        disk: &mut dyn Disk,
    ) -> Result<MetadataLog, LogError> {
        let config = TopicConfig {
            segment_bytes: SEGMENT_BYTES,
            max_message_bytes: u64::from(MAX_BATCH_SIZE),
            flush_messages: u64::MAX,
            flush_ms: None,
            timestamp_after_max: None,
            timestamp_difference_max: None,
            compression: None,
            max_compaction_lag: None,
            log_append_time: false,
            ..defaults.clone()
        };
        let partition = MetadataLog::partition();
        create_directories(directory, disk)?;
        let log = match disk.exists(&format!("{directory}/{partition}")) {
            true => {
                let known = Known { clean: false, recovery_point: Offset::ZERO, start_offset: Offset::ZERO };
                PartitionLog::open(directory, partition, &config, rules, known, now, disk)?.0
            }
            false => PartitionLog::create(directory, partition, &config, rules, now, disk)?,
        };
        let mut log = MetadataLog { log, snapshots: SortedSet::new() };
        log.log.assign_topic_id(METADATA_TOPIC_ID, disk)?;
        log.find_snapshots(disk)?;
        Ok(log)
    }

    /// Returns the path of the metadata partition's directory.
    pub fn directory(&self) -> &str {
        self.log.directory()
    }

    /// Returns the underlying partition log.
    pub fn log(&self) -> &PartitionLog {
        &self.log
    }

    /// Returns the log end offset and the leader epoch of the last record. If the log is empty, returns the epoch of
    /// the latest snapshot, provided that the snapshot ends at the log end offset.
    pub fn end(&self) -> OffsetAndEpoch {
        let offset = self.log.end_offset();
        let of_snapshot = || self.latest_snapshot().filter(|id| id.offset == offset).map(|id| id.epoch);
        let epoch = self.log.latest_epoch().or_else(of_snapshot).unwrap_or(LeaderEpoch(0));
        OffsetAndEpoch { epoch, offset }
    }

    /// Returns the newest leader epoch that is less than or equal to `asked`, and its end offset (`endOffsetForEpoch`).
    fn end_of(&self, asked: LeaderEpoch) -> OffsetAndEpoch {
        let Some((epoch, offset)) = self.log.end_offset_for(asked) else { return self.end() };
        // If the requested epoch is older than every epoch in the log, return the epoch of the oldest snapshot.
        let is_oldest = |id: &OffsetAndEpoch| id.offset == offset && epoch == asked;
        self.earliest_snapshot().filter(is_oldest).unwrap_or(OffsetAndEpoch { epoch, offset })
    }

    /// Decides whether a fetching replica can continue to fetch, must truncate its log, or needs a snapshot. `reader`
    /// is the end of that replica's log.
    pub fn validate(&self, reader: OffsetAndEpoch, rule: EmptyFollower) -> Reader {
        if let (Some(earliest), Some(latest)) = (self.earliest_snapshot(), self.latest_snapshot()) {
            let start = self.log.start_offset();
            let is_empty = reader.offset == Offset::ZERO && rule.takes_a_snapshot();
            // After a restart, the log starts at its first segment again, but its older leader epochs stay deleted.
            let has_deleted_epoch =
                reader.offset > Offset::ZERO && self.end_of(reader.epoch).epoch > reader.epoch;
            let is_behind = (start > Offset::ZERO || has_deleted_epoch)
                && (reader.offset < start
                    || reader.epoch < earliest.epoch
                    || (reader.offset == start && reader.epoch != earliest.epoch));
            if is_empty || RaftCheck::FetchBeforeLogStart.decides(is_behind) {
                return Reader::NeedsSnapshot(latest);
            }
        }
        if reader == OffsetAndEpoch::default() {
            return Reader::GoesOn;
        }
        let end = self.end_of(reader.epoch);
        let is_here = end.epoch == reader.epoch && reader.offset <= end.offset;
        if RaftCheck::DivergentFetch.decides(!is_here) { Reader::Diverges(end) } else { Reader::GoesOn }
    }

    /// Deletes all records and restarts the log at `offset`.
    pub(super) fn truncate_fully_and_start_at(
        &mut self,
        offset: Offset,
        disk: &mut dyn Disk,
    ) -> Result<(), LogError> {
        self.log.truncate_fully_and_start_at(offset, disk)
    }

    /// Advances the log start offset to `offset` and deletes the segments below it.
    pub(super) fn delete_before(&mut self, offset: Offset, disk: &mut dyn Disk) -> Result<(), LogError> {
        self.log.advance_start_offset(offset, disk)?;
        self.log.delete_old_segments(disk).map(|_| ())
    }

    /// Reads whole batches from offset `from` up to offset `limit`.
    ///
    /// # Errors
    /// If the offset is outside the log, or the disk fails.
    pub fn read(
        &self,
        from: Offset,
        limit: Offset,
        disk: &mut dyn Disk,
    ) -> Result<Vec<RecordBatch>, LogError> {
        self.log.read(from, limit, MAX_BATCH_SIZE, true, disk)
    }

    /// Appends a batch as the leader, without flushing.
    ///
    /// # Errors
    /// As [`PartitionLog::append_as_leader`].
    pub fn append_as_leader(
        &mut self,
        batch: RecordBatch,
        epoch: LeaderEpoch,
        (now, wall): (Time, Timestamp),
        disk: &mut dyn Disk,
    ) -> Result<(), LogError> {
        self.log.append_as_leader(batch, epoch, now, wall, disk).map(|_| ())
    }

    /// Appends batches fetched from the leader.
    ///
    /// # Errors
    /// As [`PartitionLog::append_as_follower`].
    pub fn append_as_follower(
        &mut self,
        batches: &[RecordBatch],
        now: Time,
        disk: &mut dyn Disk,
    ) -> Result<(), LogError> {
        batches.iter().try_for_each(|batch| self.log.append_as_follower(batch, now, disk))
    }

    /// Flushes the log to disk.
    ///
    /// # Errors
    /// If the disk fails.
    pub fn flush(&mut self, now: Time, disk: &mut dyn Disk) -> Result<(), LogError> {
        self.log.flush(now, disk)
    }

    /// Returns the offset to truncate to, given the diverging epoch and end offset in the leader's fetch response.
    pub fn truncation_point(&self, diverging: OffsetAndEpoch) -> Offset {
        if diverging.epoch == LeaderEpoch(0) {
            return self.log.end_offset().min(diverging.offset);
        }
        let own = self.end_of(diverging.epoch);
        match own.epoch == diverging.epoch {
            true => own.offset.min(diverging.offset),
            false => own.offset,
        }
    }

    /// Truncates the log to `offset`.
    ///
    /// # Errors
    /// If the disk fails.
    pub fn truncate_to(&mut self, offset: Offset, disk: &mut dyn Disk) -> Result<(), LogError> {
        self.log.truncate_to(offset, true, disk).map(|_| ())
    }
}
