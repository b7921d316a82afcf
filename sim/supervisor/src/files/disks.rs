//! Power failures: the data that a program has written to its disk, and has not synced, can be lost.
//!
//! A container's disk is one real directory, and the layers of its image if it has one. Before each write to a file in
//! it, the supervisor notes how to undo the write, and a sync of the file forgets those notes. New names, removals and
//! truncations always survive, and stores to a mapping are lost only with a write. So a power failure here is milder
//! than the worst real one.

use crate::files::layers::MountedLayer;
use crate::state::random::Seed;
use crate::state::{ContainerId, FileId};
use crate::{Supervisor, Time};
use std::collections::{BTreeMap, VecDeque};
use std::fs::{self, File, Permissions};
use std::io;
use std::os::unix::fs::{FileExt, PermissionsExt};
use std::path::{Path, PathBuf};

/// Which of the writes that were not synced survive a power failure.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum Survivors {
    /// No write survives.
    None,
    /// Each file keeps its earliest writes. The seed decides how many, and at least the last one is lost.
    Earliest,
    /// Each file loses only the second half of its last write.
    AllButTail,
}

#[derive(Default)]
pub struct Disks {
    all: BTreeMap<ContainerId, Disk>,
    /// The writes to each file that are not durable, the oldest first.
    unsynced: BTreeMap<FileId, VecDeque<Write>>,
}

/// What a command in an image can write to.
#[derive(Default)]
pub struct Writable {
    pub layers: Vec<MountedLayer>,
    /// The single files that are mounted.
    pub files: Vec<PathBuf>,
}

struct Disk {
    directory: PathBuf,
    id: FileId,
    of_image: Writable,
    /// The time after which the system makes a write durable by itself.
    write_back: Time,
}

struct Write {
    container: ContainerId,
    durable_at: Time,
    position: u64,
    length: u64,
    /// The length of the file before the write.
    old_length: u64,
    /// What the file had from `position` on, as far as the write has replaced it.
    overwritten: Vec<u8>,
}

impl Write {
    /// Undoes all but the first `kept` bytes. The file may have been truncated since, and then stays so.
    fn undo(&self, file: &File, kept: u64) -> io::Result<()> {
        let from = self.position + kept;
        let before = if kept == 0 { self.old_length } else { self.old_length.max(from) };
        let length = before.min(file.metadata()?.len());
        file.write_all_at(self.overwritten.get(kept as usize..).unwrap_or_default(), from)?;
        file.set_len(length)
    }
}

impl Disks {
    pub fn directory_of(&self, container: ContainerId) -> Option<FileId> {
        self.all.get(&container).map(|disk| disk.id)
    }

    /// Adds the files of an image to the disk of a container, if it has a disk.
    pub fn set_image(&mut self, container: ContainerId, writable: Writable) {
        if let Some(disk) = self.all.get_mut(&container) {
            disk.of_image = writable;
        }
    }

    /// Notes a write of `length` bytes at `position`, or else at the end, which is about to be executed.
    pub fn before_write(
        &mut self,
        container: ContainerId,
        path: &Path,
        position: Option<u64>,
        length: u64,
        now: Time,
    ) -> io::Result<()> {
        let metadata = path.metadata()?;
        let old_length = metadata.len();
        let position = position.unwrap_or(old_length);
        let mut overwritten = vec![0; old_length.saturating_sub(position).min(length) as usize];
        if !overwritten.is_empty() {
            File::open(path)?.read_exact_at(&mut overwritten, position)?;
        }
        // Containers can share a volume. Undoing the write of one would also undo the later ones of another.
        let writes = self.unsynced.entry(FileId::of(&metadata)).or_default();
        while writes.front().is_some_and(|write| write.durable_at <= now || write.container != container) {
            writes.pop_front();
        }
        let durable_at = now.saturating_add(self.all[&container].write_back);
        writes.push_back(Write { container, durable_at, position, length, old_length, overwritten });
        Ok(())
    }

    /// Makes the present content of a file durable.
    pub fn sync(&mut self, file: FileId) {
        self.unsynced.remove(&file);
    }

    /// Returns the regular files of a container's disk, in an order that is the same in every run.
    fn files_of(&self, container: ContainerId) -> Vec<(PathBuf, FileId)> {
        let Some(disk) = self.all.get(&container) else { return Vec::new() };
        let mut paths =
            Vec::from_iter(files_below(&disk.directory).iter().map(|file| disk.directory.join(file)));
        paths.extend(disk.of_image.files.iter().cloned());
        for layer in &disk.of_image.layers {
            // The programs know a file by the inode that it has in the mounted layer.
            paths.extend(files_below(&layer.changes).iter().map(|file| layer.reached.join(file)));
        }
        let with_id = |path: PathBuf| Some((path.clone(), FileId::of(&path.symlink_metadata().ok()?)));
        paths.into_iter().filter_map(with_id).collect()
    }
}

/// Returns the regular files below a directory, relative to it.
fn files_below(top: &Path) -> Vec<PathBuf> {
    let mut files = Vec::new();
    let mut directories = vec![PathBuf::new()];
    while let Some(directory) = directories.pop() {
        for entry in fs::read_dir(top.join(&directory)).into_iter().flatten().flatten() {
            // This follows no symbolic link, which could lead out of the disk.
            let Ok(kind) = entry.file_type() else { continue };
            if kind.is_dir() {
                directories.push(directory.join(entry.file_name()));
            } else if kind.is_file() {
                files.push(directory.join(entry.file_name()));
            }
        }
    }
    files.sort();
    files
}

/// Opens a file of this user for writing, even if a program has made it read-only.
fn open_for_writing(path: &Path) -> io::Result<File> {
    let rights = path.metadata()?.permissions();
    fs::set_permissions(path, Permissions::from_mode(0o600))?;
    let file = File::options().write(true).open(path);
    fs::set_permissions(path, rights)?;
    file
}

impl Supervisor {
    /// Makes a directory the disk of a container. A write to it becomes durable when its file is synced, or after the
    /// time `write_back`.
    ///
    /// # Errors
    /// If the directory does not exist.
    pub fn set_disk(&mut self, container: ContainerId, directory: &Path, write_back: Time) -> io::Result<()> {
        let id = FileId::of(&directory.metadata()?);
        let disk = Disk { directory: directory.to_owned(), id, of_image: Writable::default(), write_back };
        self.disks.all.insert(container, disk);
        Ok(())
    }

    /// Makes all writes to the disk of a container durable.
    pub fn sync_disk(&mut self, container: ContainerId) {
        for (_, file) in self.disks.files_of(container) {
            self.disks.sync(file);
        }
    }

    /// Loses writes to the disk of a container that are not durable. No group may be running in it.
    ///
    /// # Errors
    /// If a file cannot be changed.
    pub fn lose_unsynced(&mut self, container: ContainerId, survivors: Survivors) -> io::Result<()> {
        assert!(self.groups.values().all(|group| group.container != container), "the programs have ended");
        let mut random = Seed::of_group(self.config.seed ^ self.now, container, 0).timing();
        for (path, id) in self.disks.files_of(container) {
            let last_writer =
                self.disks.unsynced.get(&id).and_then(VecDeque::back).map(|last| last.container);
            if last_writer != Some(container) {
                continue;
            }
            let mut writes = self.disks.unsynced.remove(&id).unwrap_or_default();
            writes.retain(|write| write.durable_at > self.now);
            let Some(last) = writes.back() else { continue };
            let file = open_for_writing(&path)?;
            let kept = match survivors {
                Survivors::None => 0,
                Survivors::Earliest => random.below(writes.len() as u64) as usize,
                Survivors::AllButTail => {
                    last.undo(&file, last.length / 2)?;
                    continue;
                }
            };
            for write in writes.range(kept..).rev() {
                write.undo(&file, 0)?;
            }
        }
        Ok(())
    }
}
