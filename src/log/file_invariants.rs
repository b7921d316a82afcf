//! Compares the files in a log's directory, and the directories in a log directory, with what the broker knows of them.
//! A file that the broker has forgotten is never deleted, and can come back to life at the next start.

use super::deleted_files::DELETED;
use super::log_manager::{FUTURE, LogManager, METADATA_TOPIC};
use super::partition_log::PartitionLog;
use super::{producer_state, segment, transaction_index};
use crate::collections::SharedSort;
use crate::disk::Disk;
use crate::ids::{Offset, TopicPartition};
use crate::invariant::{Checked, require, require_equal};

fn list(directory: &str, disk: &mut dyn Disk) -> Result<Vec<String>, String> {
    disk.list(directory).map_err(|error| format!("the directory {directory} cannot be listed: {error:?}"))
}

/// Returns the base offset in the name of a segment's log file or of one of its indexes.
fn segment_of(name: &str) -> Option<Offset> {
    let mut suffixes = segment::SUFFIXES.into_iter().chain([transaction_index::SUFFIX]);
    suffixes.find_map(|suffix| segment::base_offset(name, suffix))
}

impl PartitionLog {
    pub(super) fn check_files(&self, disk: &mut dyn Disk) -> Checked {
        // The files of a compaction in progress change their names at each of its steps.
        if self.lifecycle.round.is_some() {
            return Ok(());
        }
        let mut logs = Vec::new();
        let mut snapshots = Vec::new();
        for name in list(&self.directory, disk)? {
            if let Some(base) = name.strip_suffix(DELETED).and_then(segment_of) {
                let is_scheduled = self.lifecycle.deleted.iter().any(|(_, deleted)| *deleted == base);
                require!(is_scheduled, "the removal of {name} is not scheduled");
            } else if let Some(base) = segment_of(&name) {
                require!(self.segments().any(|it| it.base == base), "{name} belongs to no segment");
                logs.extend(segment::base_offset(&name, ".log"));
            } else {
                let is_of_cleaner = name.ends_with(".cleaned") || name.ends_with(".swap");
                require!(!is_of_cleaner, "{name} exists, although no compaction is in progress");
                snapshots.extend(segment::base_offset(&name, producer_state::SUFFIX));
            }
        }
        logs.shared_sort();
        snapshots.shared_sort();
        require_equal!(Vec::from_iter(self.segments().map(|it| it.base)), logs, "the list of segments");
        require_equal!(self.producers.snapshots(), &snapshots[..], "the list of producer snapshots");
        Ok(())
    }
}

impl LogManager {
    /// Checks that each partition directory belongs to one of `logs`, or is scheduled for removal.
    pub(crate) fn check_directories(&self, logs: &[&PartitionLog], disk: &mut dyn Disk) -> Checked {
        for name in list(&self.directory, disk)? {
            let path = self.path(&name);
            if name.ends_with("-delete") {
                let is_scheduled = self.deletions.iter().any(|(_, deleted)| *deleted == path);
                require!(is_scheduled, "the removal of {path} is not scheduled");
            } else if name.ends_with(FUTURE)
                || TopicPartition::parse(&name).is_some_and(|it| it.topic.name() != METADATA_TOPIC)
            {
                require!(logs.iter().any(|log| log.directory() == path), "{path} belongs to no replica");
            }
        }
        Ok(())
    }
}
