//! The metadata log on disk, `__cluster_metadata-0` (`KafkaMetadataLog`, `ReplicatedLog`).
//!
//! An ordinary log of Kafka's, in the directory of a broker's other logs. What a follower has beyond the leader is found with
//! the epoch of its last record, as for any partition, and cut off. Whoever ends before the log begins needs a snapshot
//! ([`super::snapshot`]).

use super::OffsetAndEpoch;
use crate::config::TopicConfig;
use crate::disk::Disk;
use crate::ids::{LeaderEpoch, Offset, TopicId, TopicPartition};
use crate::log::batch::RecordBatch;
use crate::log::log_manager::{LOG_DIRECTORY, METADATA_TOPIC};
use crate::log::partition_log::{LogError, LogRules, PartitionLog};
use crate::log::recovery::Known;
use crate::rules::quorum::empty_follower::EmptyFollower;
use crate::time::{Time, Timestamp};
use std::collections::BTreeSet;
use std::sync::LazyLock;

/// `metadata.log.segment.bytes`.
const SEGMENT_BYTES: u64 = 1 << 30;
/// The largest batch (`KafkaRaftClient.MAX_BATCH_SIZE_BYTES`), and the most that one read returns.
pub const MAX_BATCH_SIZE: u32 = 8 << 20;

/// The id of the topic (`Uuid.METADATA_TOPIC_ID`).
const METADATA_TOPIC_ID: TopicId = TopicId(1);

/// The metadata log of one node.
#[derive(Clone, Debug)]
pub struct MetadataLog {
    log: PartitionLog,
    /// Its snapshots, oldest first.
    pub(super) snapshots: BTreeSet<OffsetAndEpoch>,
}

/// Where somebody else's log stands, seen from this one (`ValidOffsetAndEpoch`).
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum Reader {
    /// It has nothing that is not here, and can read on.
    GoesOn,
    /// The newest epoch of both, and where it ends here.
    Diverges(OffsetAndEpoch),
    /// It needs this snapshot.
    NeedsSnapshot(OffsetAndEpoch),
}

impl MetadataLog {
    /// The partition that it is.
    pub fn partition() -> TopicPartition {
        // Looking a name up takes a lock, which trials on other threads want, too.
        static PARTITION: LazyLock<TopicPartition> = LazyLock::new(|| TopicPartition::new(METADATA_TOPIC, 0));
        *PARTITION
    }

    /// Opens the log, making it if there is none. What was not flushed when the last life ended is looked through.
    ///
    /// # Errors
    /// If it cannot be read, or the disk fails.
    pub fn open(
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
            log_append_time: false,
            ..defaults.clone()
        };
        let partition = MetadataLog::partition();
        disk.create_directory(LOG_DIRECTORY)?;
        let log = match disk.exists(&format!("{LOG_DIRECTORY}/{partition}")) {
            true => {
                let known = Known { clean: false, recovery_point: Offset::ZERO, start_offset: Offset::ZERO };
                PartitionLog::open(LOG_DIRECTORY, partition, &config, rules, known, now, disk)?.0
            }
            false => PartitionLog::create_with(LOG_DIRECTORY, partition, &config, rules, now, disk)?,
        };
        let mut log = MetadataLog { log, snapshots: BTreeSet::new() };
        log.log.assign_topic_id(METADATA_TOPIC_ID, disk)?;
        log.find_snapshots(disk)?;
        Ok(log)
    }

    /// The directory of the log itself.
    pub fn directory(&self) -> &str {
        self.log.directory()
    }

    /// The log as any other.
    pub fn log(&self) -> &PartitionLog {
        &self.log
    }

    /// Where it ends. An empty log goes on where its snapshot ends.
    pub fn end(&self) -> OffsetAndEpoch {
        let offset = self.log.end_offset();
        let of_snapshot = || self.latest_snapshot().filter(|id| id.offset == offset).map(|id| id.epoch);
        let epoch = self.log.latest_epoch().or_else(of_snapshot).unwrap_or(LeaderEpoch(0));
        OffsetAndEpoch { epoch, offset }
    }

    /// Where the newest epoch ends that is not above the one asked for (`endOffsetForEpoch`).
    fn end_of(&self, asked: LeaderEpoch) -> OffsetAndEpoch {
        let Some((epoch, offset)) = self.log.end_offset_for(asked) else { return self.end() };
        // Below the oldest epoch of the log, that of the oldest snapshot counts.
        let is_oldest = |id: &OffsetAndEpoch| id.offset == offset && epoch == asked;
        self.earliest_snapshot().filter(is_oldest).unwrap_or(OffsetAndEpoch { epoch, offset })
    }

    /// What somebody whose log ends there can be given.
    pub fn validate(&self, reader: OffsetAndEpoch, rule: EmptyFollower) -> Reader {
        if let (Some(earliest), Some(latest)) = (self.earliest_snapshot(), self.latest_snapshot()) {
            let start = self.log.start_offset();
            let is_empty = reader.offset == Offset::ZERO && rule.takes_a_snapshot();
            let is_behind = start > Offset::ZERO
                && (reader.offset < start
                    || reader.epoch < earliest.epoch
                    || (reader.offset == start && reader.epoch != earliest.epoch));
            if is_empty || is_behind {
                return Reader::NeedsSnapshot(latest);
            }
        }
        if reader == OffsetAndEpoch::default() {
            return Reader::GoesOn;
        }
        let end = self.end_of(reader.epoch);
        let is_here = end.epoch == reader.epoch && reader.offset <= end.offset;
        if is_here { Reader::GoesOn } else { Reader::Diverges(end) }
    }

    /// Empties the log, and starts it there.
    pub(super) fn start_anew(&mut self, offset: Offset, disk: &mut dyn Disk) -> Result<(), LogError> {
        self.log.truncate_fully_and_start_at(offset, disk)
    }

    /// Forgets what is below an offset.
    pub(super) fn begin_at(&mut self, offset: Offset, disk: &mut dyn Disk) -> Result<(), LogError> {
        self.log.advance_start_offset(offset, disk)?;
        self.log.delete_old_segments(disk).map(|_| ())
    }

    /// Whole batches from an offset on, up to a limit.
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

    /// The leader appends. Nothing is flushed.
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

    /// A follower appends what the leader sent.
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

    /// Makes everything durable.
    ///
    /// # Errors
    /// If the disk fails.
    pub fn flush(&mut self, now: Time, disk: &mut dyn Disk) -> Result<(), LogError> {
        self.log.flush(now, disk)
    }

    /// Where the log is to be cut if the leader's epoch ends there.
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

    /// Cuts the log.
    ///
    /// # Errors
    /// If the disk fails.
    pub fn truncate_to(&mut self, offset: Offset, disk: &mut dyn Disk) -> Result<(), LogError> {
        self.log.truncate_to(offset, true, disk).map(|_| ())
    }
}
