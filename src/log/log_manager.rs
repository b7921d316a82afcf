//! One log directory of a broker (`LogManager`, with `BrokerMetadataCheckpoint`).
//!
//! | file                               | content                                               | since |
//! |------------------------------------|-------------------------------------------------------|-------|
//! | `meta.properties`                  | the id of the broker that owns the directory          |       |
//! | `.kafka_cleanshutdown`             | marks that the last shutdown was clean                |       |
//! | `recovery-point-offset-checkpoint` | the offset up to which each log is flushed            |       |
//! | `replication-offset-checkpoint`    | high watermarks                                       |       |
//! | `log-start-offset-checkpoint`      | log start offsets above the first segment's base      | 0.11  |
//! | `cleaner-offset-checkpoint`        | the offset up to which each log is compacted          |       |
//! | `orders-0/`                        | a partition's log                                     |       |
//! | `orders-0.<32 digits>-delete/`     | a deleted log, which is removed after a minute        |       |
//! | `orders-0.<32 digits>-future/`     | the copy of a log that moves to this directory        | 1.1   |
//!
//! The broker owns the logs, and the manager owns the directory. A broker uses the manager as follows:
//!
//! 1. At startup, [`LogManager::open`] returns every log, recovered if necessary, and the high watermarks.
//! 2. The broker calls [`LogManager::create`] and [`LogManager::delete`] as the controller requests, and
//!    [`LogManager::delete_due`] at the time given by [`LogManager::next_deletion`].
//! 3. Periodically, the broker calls:
//!    - [`LogManager::checkpoint_high_watermarks`], every `replica.high.watermark.checkpoint.interval.ms`;
//!    - [`LogManager::checkpoint_recovery_points`], every `log.flush.offset.checkpoint.interval.ms` and, as in Kafka,
//!      after every truncation;
//!    - [`LogManager::checkpoint_log_start_offsets`], every `log.flush.start.offset.checkpoint.interval.ms`;
//!    - [`PartitionLog::flush`] if [`PartitionLog::flush_is_due`], every `log.flush.scheduler.interval.ms`.
//! 4. At the end of a clean shutdown, the broker calls [`PartitionLog::close`] on each log, writes all three
//!    checkpoints, and then calls [`LogManager::mark_clean_shutdown`].
//!
//! Any error except `InconsistentBrokerId` means that the log directory has failed. A broker without another log
//! directory halts.
//!
//! Left out: the digits in the name of a deleted or future log are random in Kafka, and a counter in Trial.

use super::checkpoint::{self, CheckpointError, Written};
use super::log_rules::LifecycleRules;
use super::meta_properties;
use super::partition_log::{LogError, LogRules, PartitionLog};
use super::recovery::{Known, Recovery};
use super::segment::unless_missing;
use crate::collections::SharedSort;
use crate::config::TopicConfig;
use crate::disk::{Disk, DiskError};
use crate::era::{Era, Release};
use crate::ids::{BrokerId, Offset, TopicPartition};
use crate::metadata::version::MetadataVersion;
use crate::rules::broker::clean_marker::CleanMarker;
use crate::rules::broker::deleted_directory::DeletedDirectory;
use crate::rules::broker::long_topic_name::LongTopicName;
use crate::safety::LogCheck;
use crate::time::{Micros, Time};
use std::collections::BTreeMap;
use std::sync::Arc;

/// The path of the log directory of a broker that has only one.
pub const LOG_DIRECTORY: &str = crate::config::ONLY_DIRECTORY;
/// The name of the checkpoint file for high watermarks.
pub const HIGH_WATERMARKS: &str = "replication-offset-checkpoint";
/// The name of the checkpoint file for recovery points.
pub const RECOVERY_POINTS: &str = "recovery-point-offset-checkpoint";
/// The name of the checkpoint file for log start offsets.
pub const LOG_START_OFFSETS: &str = "log-start-offset-checkpoint";
/// The name of the checkpoint file for the offsets up to which logs are compacted.
pub const CLEANER_OFFSETS: &str = "cleaner-offset-checkpoint";
/// The name of the marker file that a clean shutdown writes.
pub const CLEAN_SHUTDOWN: &str = ".kafka_cleanshutdown";
/// The name of the file that identifies the node that owns a log directory.
pub const META_PROPERTIES: &str = "meta.properties";

/// The topic of the KRaft metadata log. The broker does not manage it as one of its replicas.
pub const METADATA_TOPIC: &str = "__cluster_metadata";

/// The suffix of a future log's directory name (KIP-113).
pub(super) const FUTURE: &str = "-future";

/// Whether a release writes `log-start-offset-checkpoint`.
const LOG_START_CHECKPOINT: &[(Release, bool)] = &[(Release::FIRST, false), (Release::new_0(11, 0, 0), true)];
/// Whether a release has topic ids, and writes `partition.metadata`.
const TOPIC_IDS: &[(Release, bool)] = &[(Release::FIRST, false), (Release::new(2, 8, 0), true)];

/// Returns whether a release has topic ids.
pub fn has_topic_ids(release: Release) -> bool {
    release.look_up(TOPIC_IDS) == Some(&true)
}

/// Why a log directory cannot be opened.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum OpenError {
    /// `meta.properties` contains the id of another broker, or no readable id.
    InconsistentBrokerId {
        /// The broker id in `meta.properties`, if one could be read.
        found: Option<BrokerId>,
    },
    /// The high watermark checkpoint, the directory of a deleted log, or a file of a partition is malformed.
    Malformed {
        /// The partition with the malformed file, if the file belongs to one.
        partition: Option<TopicPartition>,
    },
    /// The disk failed.
    Disk(DiskError),
}

impl From<DiskError> for OpenError {
    fn from(error: DiskError) -> Self {
        OpenError::Disk(error)
    }
}

/// The result of opening a log directory.
#[derive(Clone, Debug)]
pub struct Opened {
    /// The manager of the log directory.
    pub manager: LogManager,
    /// Whether the broker's last shutdown was clean. A new directory counts as clean.
    pub clean: bool,
    /// The logs, sorted by partition, each with the report of its recovery.
    pub logs: Vec<(TopicPartition, PartitionLog, Recovery)>,
    /// The high watermarks from the checkpoint file. They may include partitions that have no log.
    pub high_watermarks: BTreeMap<TopicPartition, Offset>,
}

/// A broker's log directory.
#[derive(Clone, Debug)]
pub struct LogManager {
    pub(super) directory: Arc<str>,
    rules: LogRules,
    lifecycle_rules: LifecycleRules,
    log_start_checkpoint: bool,
    long_topic_name: LongTopicName,
    deleted_directory: DeletedDirectory,
    /// The directories of deleted logs, each with the time at which it will be removed.
    pub(super) deletions: Vec<(Time, String)>,
    /// The delay before a deleted log's directory is removed (`log.segment.delete.delay.ms`).
    delete_delay: Micros,
    /// The future logs (KIP-113) that were found in this log directory at startup. The broker moves them out of this
    /// list when it loads its replicas.
    pub(crate) future_logs: Vec<PartitionLog>,
}

impl LogManager {
    /// Creates the manager of a log directory without reading the directory.
    pub(crate) fn new(directory: &str, era: &Era, defaults: &TopicConfig) -> LogManager {
        let look_up = |table: &[(Release, bool)]| era.release.look_up(table).copied().unwrap_or(false);
        LogManager {
            directory: directory.into(),
            rules: LogRules::of(era),
            lifecycle_rules: LifecycleRules::of(era),
            log_start_checkpoint: look_up(LOG_START_CHECKPOINT),
            long_topic_name: era.rules.long_topic_name,
            deleted_directory: era.rules.deleted_directory,
            deletions: Vec::new(),
            delete_delay: defaults.file_delete_delay,
            future_logs: Vec::new(),
        }
    }

    /// Opens a log directory, creating it if necessary, and opens every log in it with the settings `defaults`. The
    /// broker applies each topic's own settings afterwards with [`PartitionLog::set_config`].
    ///
    /// # Errors
    /// Returns an [`OpenError`] if the directory belongs to another broker, a file is malformed, or the disk fails.
    pub fn open(
        directory: &str,
        broker: BrokerId,
        era: &Era,
        defaults: &TopicConfig,
        disk: &mut dyn Disk,
        now: Time,
    ) -> Result<Opened, OpenError> {
        let mut manager = LogManager::new(directory, era, defaults);
        let is_new = manager.make_directory(disk)?;
        manager.check_owner(broker, MetadataVersion::supported_by(era.release).is_some(), disk)?;
        let marker = manager.path(CLEAN_SHUTDOWN);
        let marked = disk.exists(&marker);
        let goes_first = CleanMarker::goes_first(era.rules.clean_marker);
        if LogCheck::CleanShutdownFileRemoved.decides(marked && goes_first) {
            disk.delete(&marker)?;
        }
        let clean = marked || is_new;
        let logs = manager.load(clean, defaults, disk, now);
        let is_full = matches!(&logs, Err(OpenError::Disk(DiskError::Full)));
        if is_full && era.rules.failed_recovery.leaves_mark() {
            let file = disk.open(&marker, true)?;
            disk.close(file);
        }
        let logs = logs?;
        if marked && !goes_first {
            disk.delete(&marker)?;
        }
        let high_watermarks = checkpoint::read_offsets(&manager.path(HIGH_WATERMARKS), disk)
            .map_err(|error| to_open_error(error, None))?;
        Ok(Opened { manager, clean, logs, high_watermarks })
    }

    pub(super) fn path(&self, name: &str) -> String {
        format!("{}/{name}", self.directory)
    }

    /// Creates the log directory if it does not exist. Returns whether it was created.
    fn make_directory(&self, disk: &mut dyn Disk) -> Result<bool, DiskError> {
        if disk.exists(&self.directory) {
            return Ok(false);
        }
        create_directories(&self.directory, disk)?;
        if self.rules.directory_flush.after_rename() {
            let parent = self.directory.rsplit_once('/').map_or("/", |(parent, _)| parent);
            disk.flush_directory(if parent.is_empty() { "/" } else { parent })?;
        }
        Ok(true)
    }

    /// Checks that `meta.properties` contains this broker's id, and writes the file if it is missing. `supports_kraft`
    /// is true if the release supports KRaft, and so can also read version 1 of the file.
    fn check_owner(
        &self,
        broker: BrokerId,
        supports_kraft: bool,
        disk: &mut dyn Disk,
    ) -> Result<(), OpenError> {
        let text = match checkpoint::read_text(&self.path(META_PROPERTIES), disk) {
            Err(CheckpointError::Malformed) => return Err(OpenError::InconsistentBrokerId { found: None }),
            text => text.map_err(|error| to_open_error(error, None))?,
        };
        let Some(text) = text else {
            let text = meta_properties::of_broker(broker);
            let flush = self.rules.directory_flush;
            return Ok(checkpoint::replace(&self.directory, META_PROPERTIES, text, flush, disk)?);
        };
        match meta_properties::owner(&text, supports_kraft) {
            found if LogCheck::ForeignLogDirectory.decides(found != Some(broker)) => {
                Err(OpenError::InconsistentBrokerId { found })
            }
            _ => Ok(()),
        }
    }

    fn load(
        &mut self,
        clean: bool,
        defaults: &TopicConfig,
        disk: &mut dyn Disk,
        now: Time,
    ) -> Result<Vec<(TopicPartition, PartitionLog, Recovery)>, OpenError> {
        let recovery_points = self.read_or_reset(RECOVERY_POINTS, disk)?;
        let start_offsets = match self.log_start_checkpoint {
            true => self.read_or_reset(LOG_START_OFFSETS, disk)?,
            false => BTreeMap::new(),
        };
        let first_dirty = match disk.exists(&self.path(CLEANER_OFFSETS)) {
            true => self.read_or_reset(CLEANER_OFFSETS, disk)?,
            false => BTreeMap::new(),
        };
        let mut logs = Vec::new();
        for name in disk.list(&self.directory)? {
            let Ok(files) = disk.list(&self.path(&name)) else { continue };
            if name.ends_with("-delete") {
                if !self.deleted_directory.loads(&name, &files) {
                    return Err(OpenError::Malformed { partition: None });
                }
                self.deletions.push((now + self.delete_delay, self.path(&name)));
                continue;
            }
            let future_of = name.strip_suffix(FUTURE).and_then(|name| name.rsplit_once('.'));
            let Some(partition) = TopicPartition::parse(future_of.map_or(&name, |(partition, _)| partition))
            else {
                continue;
            };
            // Skip the KRaft metadata log: the broker's Raft client manages it, not the log manager.
            if partition.topic.name() == METADATA_TOPIC {
                continue;
            }
            let offset = |of: &BTreeMap<TopicPartition, Offset>| of.get(&partition).copied();
            let known = Known {
                clean,
                recovery_point: offset(&recovery_points).unwrap_or(Offset::ZERO).max(Offset::ZERO),
                start_offset: offset(&start_offsets).unwrap_or(Offset::ZERO).max(Offset::ZERO),
            };
            let opened = PartitionLog::open_at(
                self.path(&name).into(),
                partition,
                defaults,
                self.rules,
                known,
                now,
                disk,
            );
            let (mut log, recovery) = opened.map_err(|error| match error {
                LogError::Disk(error) => OpenError::Disk(error),
                _ => OpenError::Malformed { partition: Some(partition) },
            })?;
            log.lifecycle.rules = self.lifecycle_rules;
            log.inherit_cleaner_checkpoint(offset(&first_dirty));
            match future_of {
                Some(_) => self.future_logs.push(log),
                None => logs.push((partition, log, recovery)),
            }
        }
        logs.shared_sort_by_key(|(partition, ..)| *partition);
        Ok(logs)
    }

    /// Reads a checkpoint file that the broker can start without. As in Kafka, a malformed file counts as empty. Each
    /// partition's checkpointed recovery point or log start offset is then 0.
    fn read_or_reset(
        &self,
        name: &str,
        disk: &mut dyn Disk,
    ) -> Result<BTreeMap<TopicPartition, Offset>, OpenError> {
        match checkpoint::read_offsets(&self.path(name), disk) {
            Err(CheckpointError::Malformed) => Ok(BTreeMap::new()),
            offsets => offsets.map_err(|error| to_open_error(error, None)),
        }
    }

    /// Whether the release keeps log start offsets in a checkpoint.
    pub fn has_start_offset_checkpoint(&self) -> bool {
        self.log_start_checkpoint
    }

    /// Creates a partition's log.
    ///
    /// # Errors
    /// Returns an error if the disk fails.
    pub fn create(
        &mut self,
        partition: TopicPartition,
        config: &TopicConfig,
        now: Time,
        disk: &mut dyn Disk,
    ) -> Result<PartitionLog, LogError> {
        let mut log = PartitionLog::create(&self.directory, partition, config, self.rules, now, disk)?;
        log.lifecycle.rules = self.lifecycle_rules;
        Ok(log)
    }

    /// Creates the empty future log of a replica that moves to this log directory. Returns `None` if the name of the
    /// future log's directory would be too long for a file system.
    pub(crate) fn create_future(
        &self,
        current: &PartitionLog,
        now: Time,
        disk: &mut dyn Disk,
    ) -> Result<Option<PartitionLog>, LogError> {
        let partition = current.partition();
        let path = self.unused_path(partition, FUTURE, disk);
        if path.len() - self.path("").len() > 255 {
            return Ok(None);
        }
        let mut log =
            PartitionLog::create_at(path.into(), partition, current.config(), self.rules, now, disk)?;
        log.lifecycle.rules = self.lifecycle_rules;
        if let Some(id) = current.topic_id() {
            log.assign_topic_id(id, disk)?;
        }
        Ok(Some(log))
    }

    /// Renames the directory of a future log, so that it becomes the partition's log.
    pub(crate) fn promote(&self, future: &mut PartitionLog, disk: &mut dyn Disk) -> Result<(), LogError> {
        let path = self.path(&future.partition().to_string());
        self.rename(future.directory(), &path, disk)?;
        future.directory = path.into();
        Ok(())
    }

    /// Returns an unused path of the form `<topic>-<partition>.<32 hex digits><suffix>`, for the directory of a deleted
    /// or future log.
    fn unused_path(&self, partition: TopicPartition, suffix: &str, disk: &dyn Disk) -> String {
        let name = |number: u64| self.path(&format!("{partition}.{number:032x}{suffix}"));
        (0..).map(name).find(|name| !disk.exists(name)).expect("an unused name exists for the directory")
    }

    fn rename(&self, from: &str, to: &str, disk: &mut dyn Disk) -> Result<(), DiskError> {
        disk.rename(from, to)?;
        if self.rules.directory_flush.after_rename() {
            disk.flush_directory(&self.directory)?;
        }
        Ok(())
    }

    /// Deletes a log or a future log: renames its directory at once, and schedules its removal for a minute later. The
    /// caller must then drop the log.
    ///
    /// # Errors
    /// Returns an error if the disk fails.
    pub fn delete(&mut self, log: &PartitionLog, now: Time, disk: &mut dyn Disk) -> Result<(), LogError> {
        let renamed = self.unused_path(log.partition(), "-delete", disk);
        let letters = renamed.len() - self.path("").len();
        if !self.long_topic_name.fits(letters) {
            return Err(DiskError::Io.into());
        }
        self.rename(log.directory(), &renamed, disk)?;
        self.deletions.push((now + self.delete_delay, renamed));
        Ok(())
    }

    /// Returns when the next directory of a deleted log is due for removal.
    pub fn next_deletion(&self) -> Option<Time> {
        self.deletions.iter().map(|(at, _)| *at).min()
    }

    /// Removes the directories of deleted logs whose deletion delay has expired.
    ///
    /// # Errors
    /// Returns an error if the disk fails.
    pub fn delete_due(&mut self, now: Time, disk: &mut dyn Disk) -> Result<(), LogError> {
        while let Some(due) = self.deletions.iter().position(|(at, _)| *at <= now) {
            let (_, directory) = self.deletions.remove(due);
            unless_missing(disk.remove_directory(&directory))?;
        }
        Ok(())
    }

    /// Writes the high watermark of every partition. `written` caches the file's text from the previous call. To save
    /// time, that text is reused if no high watermark has changed.
    ///
    /// # Errors
    /// Returns an error if the disk fails.
    pub fn checkpoint_high_watermarks(
        &self,
        offsets: impl IntoIterator<Item = (TopicPartition, Offset)>,
        written: &mut Written,
        disk: &mut dyn Disk,
    ) -> Result<(), LogError> {
        let flush = self.rules.directory_flush;
        let (directory, name) = (&self.directory, HIGH_WATERMARKS);
        Ok(checkpoint::write_offsets(directory, name, offsets, written, flush, disk)?)
    }

    /// Writes the recovery point of every log.
    ///
    /// # Errors
    /// Returns an error if the disk fails.
    pub fn checkpoint_recovery_points<'a>(
        &self,
        logs: impl IntoIterator<Item = &'a PartitionLog>,
        disk: &mut dyn Disk,
    ) -> Result<(), LogError> {
        let points = logs.into_iter().map(|log| (log.partition(), log.recovery_point()));
        self.write(RECOVERY_POINTS, points, disk)
    }

    /// Writes the log start offsets that are above the base offset of their log's first segment. Does nothing before
    /// 0.11.
    ///
    /// # Errors
    /// Returns an error if the disk fails.
    pub fn checkpoint_log_start_offsets<'a>(
        &self,
        logs: impl IntoIterator<Item = &'a PartitionLog>,
        disk: &mut dyn Disk,
    ) -> Result<(), LogError> {
        if !self.log_start_checkpoint {
            return Ok(());
        }
        let above =
            |log: &&PartitionLog| log.segments().next().is_some_and(|first| log.start_offset() > first.base);
        let starts = logs.into_iter().filter(above).map(|log| (log.partition(), log.start_offset()));
        self.write(LOG_START_OFFSETS, starts, disk)
    }

    /// Writes the offset up to which each log is compacted. Creates no file until the first log has been compacted.
    ///
    /// # Errors
    /// Returns an error if the disk fails.
    pub fn checkpoint_cleaner_offsets<'a>(
        &self,
        logs: impl IntoIterator<Item = &'a PartitionLog>,
        disk: &mut dyn Disk,
    ) -> Result<(), LogError> {
        let offsets = logs.into_iter().filter_map(|log| Some((log.partition(), log.cleaner_checkpoint()?)));
        let offsets: Vec<(TopicPartition, Offset)> = offsets.collect();
        if offsets.is_empty() && !disk.exists(&self.path(CLEANER_OFFSETS)) {
            return Ok(());
        }
        self.write(CLEANER_OFFSETS, offsets, disk)
    }

    fn write(
        &self,
        name: &str,
        offsets: impl IntoIterator<Item = (TopicPartition, Offset)>,
        disk: &mut dyn Disk,
    ) -> Result<(), LogError> {
        let flush = self.rules.directory_flush;
        Ok(checkpoint::write_offsets(&self.directory, name, offsets, &mut Written::default(), flush, disk)?)
    }

    /// Writes the clean shutdown marker. It is the last file that a broker writes before it exits.
    ///
    /// # Errors
    /// Returns an error if the disk fails.
    pub fn mark_clean_shutdown(&self, disk: &mut dyn Disk) -> Result<(), LogError> {
        let file = disk.open(&self.path(CLEAN_SHUTDOWN), true)?;
        disk.close(file);
        Ok(())
    }
}

/// Creates a directory and its missing parents. The parents are durable at once, like mount points that an operator
/// has prepared.
pub(crate) fn create_directories(path: &str, disk: &mut dyn Disk) -> Result<(), DiskError> {
    let mut outer = "/";
    for (end, _) in path.match_indices('/').skip(1) {
        let parent = &path[..end];
        if !disk.exists(parent) {
            disk.create_directory(parent)?;
            disk.flush_directory(outer)?;
        }
        outer = parent;
    }
    disk.create_directory(path)
}

fn to_open_error(error: CheckpointError, partition: Option<TopicPartition>) -> OpenError {
    match error {
        CheckpointError::Malformed => OpenError::Malformed { partition },
        CheckpointError::Disk(error) => OpenError::Disk(error),
    }
}
