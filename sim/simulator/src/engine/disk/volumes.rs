//! Faults of a whole disk or of one of its volumes, and the checks that make disk operations fail because of them.
//!
//! A volume is the device that is mounted at one log directory. A fault can make a volume broken or full. A fault can
//! also limit its capacity, so that ordinary writes fill it up. Only the contents of files use space, and a write that
//! does not fit writes nothing.
//!
//! As a simplification, all volumes of a machine share one file system journal and have the same speed.

use super::SimDisk;
use kafka::disk::{DiskError, FileId};
use kafka::log::log_manager::{LOG_DIRECTORY, META_PROPERTIES};
use std::sync::Arc;

/// A fault or repair of a volume (the device that holds one log directory).
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum VolumeFault {
    /// Every operation fails with EIO.
    Broken,
    /// Writes fail with ENOSPC.
    Full,
    /// The volume works again: the faults `Broken` and `Full` end, and any capacity limit is removed.
    Repaired,
    /// The volume is replaced by an empty one that is neither broken nor full.
    Wipe,
    /// A write fails with ENOSPC if the files would then have more than this many bytes.
    Capacity(u64),
}

/// The fault state of a volume (the device of one log directory). It exists only after the volume's first fault.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub(super) struct Volume {
    path: Arc<str>,
    broken: bool,
    full: bool,
    capacity: Option<u64>,
}

/// The faults that currently affect a volume, including those of the whole disk.
pub struct VolumeState {
    /// Whether every operation on the volume fails with EIO.
    pub broken: bool,
    /// Whether a fault makes every write to the volume fail with ENOSPC.
    pub full: bool,
    /// The capacity of the volume in bytes, if it has a limit.
    pub capacity: Option<u64>,
}

impl Volume {
    /// Returns whether the volume has neither of the injected faults `Broken` and `Full`.
    pub(super) fn is_sound(&self) -> bool {
        !self.broken && !self.full
    }

    /// Returns whether the files of the volume can be read.
    pub(super) fn is_readable(&self) -> bool {
        !self.broken
    }

    fn after(&self, fault: VolumeFault) -> Volume {
        let same = self.clone();
        match fault {
            VolumeFault::Broken => Volume { broken: true, ..same },
            VolumeFault::Full => Volume { full: true, ..same },
            VolumeFault::Repaired => Volume { path: same.path, ..Volume::default() },
            VolumeFault::Wipe => Volume { broken: false, full: false, ..same },
            VolumeFault::Capacity(bytes) => Volume { capacity: Some(bytes), ..same },
        }
    }
}

impl SimDisk {
    /// Injects a fault into the volume that is mounted at the log directory `path`.
    ///
    /// # Panics
    /// If `path` is not absolute, or if the disk would have more than 65,535 volumes.
    pub fn volume_fault(&mut self, path: &str, fault: VolumeFault) {
        assert!(path.starts_with('/'), "the log directory `{path}` must be an absolute path");
        let number = self.volume_at(path).unwrap_or_else(|| {
            self.volumes.push(Volume { path: path.into(), ..Volume::default() });
            u16::try_from(self.volumes.len() - 1).expect("a disk has few volumes")
        });
        let volume = &mut self.volumes[usize::from(number)];
        assert!(path.starts_with(&*volume.path), "`{path}` must be on the volume `{}`", volume.path);
        *volume = volume.after(fault);
        for slot in self.tree.files_below(path) {
            self.slot_mut(slot).volume = Some(number);
            if fault == VolumeFault::Wipe {
                *self.slot_mut(slot) = super::Slot::default();
                self.truncations.retain(|truncation| truncation.slot != slot);
            }
        }
        if fault == VolumeFault::Wipe {
            Arc::make_mut(&mut self.tree).lose_entry(path);
            assert!(self.tree.files_below(path).is_empty(), "the wiped volume `{path}` must have no files");
        }
    }

    /// Returns whether injecting `fault` into the volume at `path` would have no effect, for example because the volume
    /// already has that fault.
    pub(crate) fn volume_ignores(&self, path: &str, fault: VolumeFault) -> bool {
        assert!(path.starts_with('/'), "the log directory `{path}` must be an absolute path");
        let volume = self.volume(path);
        fault != VolumeFault::Wipe && volume.after(fault) == volume
    }

    /// Returns the state of the volume at the log directory `path`. A fault of the whole disk counts for each of its
    /// volumes.
    pub fn volume_state(&self, path: &str) -> VolumeState {
        let Volume { broken, full, capacity, .. } = self.volume(path);
        VolumeState { broken: broken || self.broken, full: full || self.full, capacity }
    }

    /// Returns a copy of the volume that contains `path`, or a working volume if that volume has never had a fault.
    fn volume(&self, path: &str) -> Volume {
        self.volume_at(path).map(|number| self.volumes[usize::from(number)].clone()).unwrap_or_default()
    }

    /// Returns the total size in bytes of the files below a directory.
    pub fn bytes_in(&self, directory: &str) -> u64 {
        self.tree.files_below(directory).iter().map(|slot| self.slots[*slot as usize].file.length()).sum()
    }

    /// Returns the paths of the log directories on this disk. If it has several, they are found by their file
    /// `meta.properties`.
    pub fn log_directories(&self) -> Vec<String> {
        if self.tree.list("/").is_ok_and(|names| names.iter().all(|name| *name == LOG_DIRECTORY[1..])) {
            return vec![LOG_DIRECTORY.to_owned()];
        }
        let parent = |path: &String| Some(path.strip_suffix(META_PROPERTIES)?.strip_suffix('/')?.to_owned());
        self.paths().iter().filter_map(parent).collect()
    }

    /// Resolves the file name in a disk fault to a full path. An absolute name is returned unchanged. A relative name
    /// is looked up in each log directory, and the first match is returned.
    pub(super) fn in_log_directory(&self, file: &str) -> String {
        let mut paths = self.log_directories().into_iter().map(|directory| format!("{directory}/{file}"));
        let found = paths.find(|path| self.tree.resolve(path).is_some());
        found.unwrap_or_else(|| if file.starts_with('/') { file.to_owned() } else { String::new() })
    }

    /// Returns the index in `volumes` of the volume that contains `path`. Only volumes that have had a fault are in
    /// that list, so the result is `None` for any other volume.
    pub(super) fn volume_at(&self, path: &str) -> Option<u16> {
        let contains = |volume: &Volume| {
            path.strip_prefix(&*volume.path).is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
        };
        self.volumes.iter().position(contains).map(|number| number as u16)
    }

    /// Returns an error if a disk or volume fault makes an operation on `path` fail. `creates` is true if the operation
    /// creates a file or directory.
    pub(super) fn check_path(&mut self, path: &str, creates: bool) -> Result<(), DiskError> {
        self.check_disk(creates)?;
        self.volume_at(path).map_or(Ok(()), |volume| self.check_volume(volume, creates.then_some(0)))
    }

    /// Returns an error if a disk or volume fault makes an operation on an open file fail. `growth` is the number of
    /// bytes that a write adds to the file, and `None` if the operation does not write.
    #[inline]
    pub(super) fn check_file(&mut self, file: FileId, growth: Option<u64>) -> Result<(), DiskError> {
        self.check_disk(growth.is_some())?;
        if self.volumes.is_empty() {
            return Ok(());
        }
        let volume = self.slot(file).and_then(|slot| self.slots[slot as usize].volume);
        volume.map_or(Ok(()), |volume| self.check_volume(volume, growth))
    }

    #[inline]
    fn check_disk(&mut self, writes: bool) -> Result<(), DiskError> {
        self.fail_if(self.broken, writes && self.full)
    }

    #[cold]
    fn check_volume(&mut self, number: u16, growth: Option<u64>) -> Result<(), DiskError> {
        let Volume { path, broken, full, capacity } = &self.volumes[usize::from(number)];
        let exceeds =
            |bytes: u64| bytes > 0 && capacity.is_some_and(|limit| self.bytes_in(path) + bytes > limit);
        self.fail_if(*broken, growth.is_some_and(|bytes| *full || exceeds(bytes)))
    }

    #[inline]
    fn fail_if(&mut self, is_broken: bool, is_full: bool) -> Result<(), DiskError> {
        if !is_broken && !is_full {
            return Ok(());
        }
        self.felt += 1;
        Err(if is_broken { DiskError::Io } else { DiskError::Full })
    }
}
