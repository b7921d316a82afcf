//! What happens when a file of an open log is deleted from outside, for example by a cleaner of `/tmp`.
//!
//! The broker has the file open, so reads and appends continue. It notices only when it uses the file's name:
//!
//! | missing file           | a roll or a truncation of its segment | the deletion of its segment             |
//! |------------------------|---------------------------------------|-----------------------------------------|
//! | `.log`                 | succeeds                              | fails the log directory                 |
//! | `.index`, `.timeindex` | creates the file again                | fails it, if the index was loaded       |
//! | `.txnindex`            | succeeds                              | succeeds                                |
//!
//! Retention, compaction and truncation all delete a segment by renaming its files (`LogSegment.changeFileSuffixes`).
//! The deletion of a topic renames only the directory. A missing checkpoint file is written again.
//!
//! Left out: from 2.3 on, the first read of a segment that was closed before the broker started loads its indexes. Here
//! they never count as loaded.

use super::partition_log::PartitionLog;
use super::segment::{self, SUFFIXES, Segment};
use crate::disk::{Disk, DiskError};

impl PartitionLog {
    /// Checks that the files of these segments can be renamed. `temporary` is their extra suffix, such as `.cleaned`.
    ///
    /// # Errors
    /// `NotFound` if Kafka would throw a NoSuchFileException.
    pub(super) fn require_files<'a>(
        &self,
        segments: impl IntoIterator<Item = &'a Segment>,
        temporary: &str,
        disk: &dyn Disk,
    ) -> Result<(), DiskError> {
        let has_files = |segment: &Segment| {
            let is_lazy =
                self.lifecycle.rules.loads_indexes_lazily && Some(segment.base) < self.lifecycle.first_loaded;
            let required = if is_lazy { &SUFFIXES[..1] } else { &SUFFIXES[..] };
            let path = |suffix| segment::path(&self.directory, segment.base, suffix) + temporary;
            required.iter().all(|suffix| disk.exists(&path(suffix)))
        };
        if segments.into_iter().all(has_files) { Ok(()) } else { Err(DiskError::NotFound) }
    }

    /// Creates the missing index files of the active segment, without their entries. Kafka does so when it resizes an
    /// index, because it opens the file by name (`AbstractIndex.resize`).
    pub(super) fn recreate_index_files(&self, disk: &mut dyn Disk) -> Result<(), DiskError> {
        for suffix in &SUFFIXES[1..] {
            let path = segment::path(&self.directory, self.active.base, suffix);
            if !disk.exists(&path) {
                let file = disk.open(&path, true)?;
                disk.close(file);
            }
        }
        Ok(())
    }
}
