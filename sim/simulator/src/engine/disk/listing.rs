//! Read-only information about the files of a disk: their sizes, how much of each is durable, and modification times.
//!
//! Nothing here costs virtual time or is affected by a disk fault.

use super::SimDisk;
use super::entries::Entry;
use bytes::Bytes;
use kafka::time::{Time, Timestamp};

/// The size, flush state and modification time of a file at one point in time.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct FileState {
    /// The length of the file in bytes.
    pub size: u64,
    /// The number of bytes at the start of the file that are on the disk. The others are only in the page cache.
    pub flushed: u64,
    /// The time at which the operating system writes the unflushed bytes to the disk, which may be in the past. `None`
    /// if a flush has written all bytes, or if write-back is disabled.
    pub written_back_at: Option<Time>,
    /// The modification time of the file.
    pub modified: Timestamp,
}

impl SimDisk {
    /// Returns the state of a file at the virtual time `now`, or `None` if the file does not exist.
    pub fn file_state(&self, path: &str, now: Time) -> Option<FileState> {
        let Some(Entry::File(slot)) = self.tree.resolve(path) else { return None };
        let slot = &self.slots[slot as usize];
        let size = slot.file.length();
        let written_back_at = self.write_back.time_for(slot.dirty_since).filter(|_| !slot.file.is_flushed());
        let is_written_back = written_back_at.is_some_and(|at| at <= now);
        let flushed = if is_written_back { size } else { slot.file.flushed_length() };
        Some(FileState { size, flushed, written_back_at, modified: slot.modified })
    }

    /// Returns up to `length` bytes of a file from `position` on, or `None` if the file does not exist.
    pub fn read_range(&self, path: &str, position: u64, length: usize) -> Option<Bytes> {
        let Some(Entry::File(slot)) = self.tree.resolve(path) else { return None };
        Some(self.slots[slot as usize].file.read(position, length))
    }

    /// Returns a value that changes when a process creates, deletes or renames a file.
    pub(crate) fn version_of_names(&self) -> (u64, u64) {
        (self.tree.operations(), self.files())
    }

    /// Returns the sorted names in a directory. The root directory is `""`. A missing directory has no names.
    pub fn names_in(&self, directory: &str) -> Vec<String> {
        self.tree.list(directory).unwrap_or_default()
    }
}
