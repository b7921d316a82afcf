//! The directory tree of a disk: directories, their entries, and which entries would survive a power failure.
//!
//! Each directory has *live* entries, *durable* entries, and the ordered pending operations that turn the durable
//! entries into the live ones. A rename within a directory is one operation, so it is atomic across a power failure. A
//! rename between directories is two operations, but no node does that. A flush makes the live entries durable.

use super::entries::{Entries, Entry};
use kafka::collections::{SharedSort, SortedSet};
use kafka::disk::DiskError;
use kafka::time::Time;
use std::sync::Arc;

#[derive(Clone, Debug)]
enum Operation {
    Link(Arc<str>, Entry),
    Unlink(Arc<str>),
    Rename(Arc<str>, Arc<str>),
}

#[derive(Clone, Debug, Default)]
struct Directory {
    live: Arc<Entries>,
    durable: Arc<Entries>,
    /// The directory's operations that are not durable yet, each with its time and its sequence number in the file
    /// system journal.
    pending: Vec<(u64, Time, Operation)>,
    /// Whether an injected disk fault removed a file from this directory. Such a removal is missing from the list of
    /// unflushed operations (`pending`). If this is true, a flush therefore copies the current entries instead of
    /// replaying that list.
    has_lost: bool,
}

/// All directories of a disk. The directory with index 0 is `/`.
#[derive(Clone, Debug)]
pub struct Tree {
    directories: Vec<Arc<Directory>>,
    /// The directories in which a creation, deletion or rename has not reached the disk yet.
    changed: SortedSet<u32>,
    /// The number of operations in the file system journal so far, including file truncations.
    operations: u64,
}

impl Default for Tree {
    fn default() -> Self {
        Tree { directories: vec![Arc::default()], changed: SortedSet::new(), operations: 0 }
    }
}

impl Operation {
    #[inline]
    fn apply(&self, entries: &mut Entries) {
        match self {
            Operation::Link(name, entry) => entries.insert(name, *entry),
            Operation::Unlink(name) => {
                entries.remove(name);
            }
            Operation::Rename(from, to) => {
                if let Some(entry) = entries.remove(from) {
                    entries.insert(to, entry);
                }
            }
        }
    }
}

/// Splits a path into its parent and its last component.
fn split(path: &str) -> Option<(&str, &str)> {
    let path = &path[..=path.as_bytes().iter().rposition(|byte| *byte != b'/')?];
    let slash = path.as_bytes().iter().rposition(|byte| *byte == b'/')?;
    Some((&path[..slash], &path[slash + 1..]))
}

impl Tree {
    /// Returns the file or directory that a path refers to.
    pub fn resolve(&self, path: &str) -> Option<Entry> {
        let (mut entry, mut rest) = (Entry::Directory(0), path);
        while !rest.is_empty() {
            // Path components are short, so this hand-written loop is faster than `str::split`.
            let length = rest.bytes().position(|byte| byte == b'/').unwrap_or(rest.len());
            if length > 0 {
                let Entry::Directory(number) = entry else { return None };
                entry = self.directories[number as usize].live.get(&rest[..length])?;
            }
            rest = rest.get(length + 1..).unwrap_or_default();
        }
        Some(entry)
    }

    fn directory(&self, path: &str) -> Result<u32, DiskError> {
        match self.resolve(path) {
            Some(Entry::Directory(number)) => Ok(number),
            _ => Err(DiskError::NotFound),
        }
    }

    /// Returns the number of operations in the file system journal so far.
    pub fn operations(&self) -> u64 {
        self.operations
    }

    /// Returns the next sequence number of the file system journal. Each file creation, deletion, rename and truncation
    /// gets such a number.
    pub fn count_operation(&mut self) -> u64 {
        self.operations += 1;
        self.operations
    }

    fn change(&mut self, directory: u32, operation: Operation, now: Time) {
        let number = self.count_operation();
        let changed = Arc::make_mut(&mut self.directories[directory as usize]);
        operation.apply(Arc::make_mut(&mut changed.live));
        changed.pending.push((number, now, operation));
        self.changed.insert(directory);
    }

    /// Adds a file or directory at a path that is not in use. The parent directory must exist.
    pub fn link(&mut self, path: &str, entry: Entry, now: Time) -> Result<(), DiskError> {
        let (parent, name) = split(path).ok_or(DiskError::NotFound)?;
        let parent = self.directory(parent)?;
        self.change(parent, Operation::Link(name.into(), entry), now);
        Ok(())
    }

    /// Creates a directory under an unused name.
    pub fn create_directory(&mut self, path: &str, now: Time) -> Result<(), DiskError> {
        let number = self.directories.len() as u32;
        self.link(path, Entry::Directory(number), now)?;
        self.directories.push(Arc::default());
        Ok(())
    }

    /// Unlinks a path, and returns the file or directory that it referred to.
    pub fn unlink(&mut self, path: &str, now: Time) -> Result<Entry, DiskError> {
        let entry = self.resolve(path).ok_or(DiskError::NotFound)?;
        let (parent, name) = split(path).ok_or(DiskError::NotFound)?;
        let parent = self.directory(parent)?;
        self.change(parent, Operation::Unlink(name.into()), now);
        Ok(entry)
    }

    /// Renames a file or directory, replacing any file with the new name.
    pub fn rename(&mut self, from: &str, to: &str, now: Time) -> Result<(), DiskError> {
        let (old_parent, old_name) = split(from).ok_or(DiskError::NotFound)?;
        let (new_parent, new_name) = split(to).ok_or(DiskError::NotFound)?;
        let stays = old_parent == new_parent;
        let old_parent = self.directory(old_parent)?;
        let new_parent = if stays { old_parent } else { self.directory(new_parent)? };
        let entry = self.directories[old_parent as usize].live.get(old_name).ok_or(DiskError::NotFound)?;
        if old_parent == new_parent {
            self.change(old_parent, Operation::Rename(old_name.into(), new_name.into()), now);
        } else {
            self.change(new_parent, Operation::Link(new_name.into(), entry), now);
            self.change(old_parent, Operation::Unlink(old_name.into()), now);
        }
        Ok(())
    }

    /// Returns the names in a directory, sorted.
    pub fn list(&self, path: &str) -> Result<Vec<String>, DiskError> {
        let number = self.directory(path)?;
        let entries = self.directories[number as usize].live.iter();
        let mut names: Vec<String> = entries.map(|(name, _)| name.to_owned()).collect();
        names.sort_unstable();
        Ok(names)
    }

    /// Makes a directory's entries durable.
    pub fn flush(&mut self, path: &str) -> Result<(), DiskError> {
        let number = self.directory(path)?;
        self.commit(number);
        Ok(())
    }

    /// Returns whether any creation, deletion or rename of a file or directory has not reached the disk yet.
    pub fn has_pending(&self) -> bool {
        !self.changed.is_empty()
    }

    /// Makes the entries of every directory durable.
    pub fn flush_all(&mut self) {
        while let Some(number) = self.changed.first().copied() {
            self.commit(number);
        }
    }

    /// Commits the file system journal up to, but not including, sequence number `operation`. The creations, deletions
    /// and renames before that point then survive a power failure.
    pub fn flush_before(&mut self, operation: u64) {
        for number in self.changed.clone() {
            let directory = Arc::make_mut(&mut self.directories[number as usize]);
            let left = directory.pending.partition_point(|(number, ..)| *number < operation);
            if left == directory.pending.len() {
                self.commit(number);
                continue;
            }
            let durable = Arc::make_mut(&mut directory.durable);
            directory.pending.drain(..left).for_each(|(.., operation)| operation.apply(durable));
        }
    }

    fn commit(&mut self, number: u32) {
        if self.changed.remove(&number) {
            let directory = Arc::make_mut(&mut self.directories[number as usize]);
            if directory.has_lost {
                directory.durable = directory.live.clone();
                directory.pending.clear();
                return;
            }
            let durable = Arc::make_mut(&mut directory.durable);
            directory.pending.drain(..).for_each(|(.., operation)| operation.apply(durable));
        }
    }

    /// Simulates the loss of a file: removes it from its directory at once, so that a power failure cannot bring it
    /// back. Returns false if there is no such file.
    pub fn lose(&mut self, path: &str) -> bool {
        matches!(self.resolve(path), Some(Entry::File(_))) && self.lose_entry(path)
    }

    /// Simulates the loss of a file or directory: removes it at once, so that a power failure cannot bring it back.
    /// Returns false if its parent directory does not exist.
    pub fn lose_entry(&mut self, path: &str) -> bool {
        let Some((parent, name)) = split(path) else { return false };
        let Ok(parent) = self.directory(parent) else { return false };
        let directory = Arc::make_mut(&mut self.directories[parent as usize]);
        directory.has_lost = true;
        Arc::make_mut(&mut directory.live).remove(name);
        Arc::make_mut(&mut directory.durable).remove(name);
        directory.pending.retain(|(.., operation)| match operation {
            Operation::Link(linked, _) => &**linked != name,
            Operation::Unlink(_) => true,
            Operation::Rename(_, to) => &**to != name,
        });
        true
    }

    /// Lists the creations, deletions and renames that have not reached the disk yet. For each one, returns its
    /// sequence number in the file system journal and the time at which it was made.
    pub fn pending(&self) -> impl Iterator<Item = (u64, Time)> {
        let directories = self.changed.iter().map(|number| &self.directories[*number as usize]);
        directories.flat_map(|directory| directory.pending.iter().map(|(number, at, _)| (*number, *at)))
    }

    /// Simulates a power failure for the directory tree. The closure `survives` decides whether each unflushed change
    /// (a creation, deletion or rename) reached the disk. Its arguments are:
    /// 1. the index of the change among the unflushed changes of its directory;
    /// 2. the number of unflushed changes in that directory;
    /// 3. the sequence number of the change in the file system journal.
    pub fn lose_power(&mut self, mut survives: impl FnMut(usize, usize, u64) -> bool) {
        while let Some(number) = self.changed.pop_first() {
            let directory = Arc::make_mut(&mut self.directories[number as usize]);
            let pending = std::mem::take(&mut directory.pending);
            let durable = Arc::make_mut(&mut directory.durable);
            for (index, (number, _, operation)) in pending.iter().enumerate() {
                if survives(index, pending.len(), *number) {
                    operation.apply(durable);
                }
            }
            directory.live = directory.durable.clone();
        }
    }

    /// Returns one flag for each of the disk's `slots` file slots: whether any directory still refers to the file in
    /// that slot. A reference may be a current directory entry, an entry on disk, or an unflushed change.
    pub fn named_files(&self, slots: usize) -> Vec<bool> {
        let mut files = vec![false; slots];
        let mut seen = vec![false; self.directories.len()];
        let mut to_see = vec![0];
        while let Some(number) = to_see.pop() {
            if std::mem::replace(&mut seen[number as usize], true) {
                continue;
            }
            let directory = &self.directories[number as usize];
            let linked = directory.pending.iter().filter_map(|(.., operation)| match operation {
                Operation::Link(_, entry) => Some(*entry),
                Operation::Unlink(_) | Operation::Rename(..) => None,
            });
            let named = directory.live.iter().chain(directory.durable.iter()).map(|(_, entry)| entry);
            for entry in named.chain(linked) {
                match entry {
                    Entry::File(slot) => files[slot as usize] = true,
                    Entry::Directory(number) => to_see.push(number),
                }
            }
        }
        files
    }

    /// Returns the path and the file table index of every file that currently exists, sorted by path.
    pub fn files(&self) -> Vec<(String, u32)> {
        let mut found = Vec::new();
        self.collect("", 0, &mut found);
        found.shared_sort();
        found
    }

    /// Returns the file table indexes of the files that currently exist below a directory.
    pub fn files_below(&self, path: &str) -> Vec<u32> {
        let mut found = Vec::new();
        if let Ok(number) = self.directory(path) {
            self.collect("", number, &mut found);
        }
        found.into_iter().map(|(_, slot)| slot).collect()
    }

    fn collect(&self, path: &str, number: u32, found: &mut Vec<(String, u32)>) {
        for (name, entry) in self.directories[number as usize].live.iter() {
            let path = format!("{path}/{name}");
            match entry {
                Entry::File(slot) => found.push((path, slot)),
                Entry::Directory(number) => self.collect(&path, number, found),
            }
        }
    }
}
