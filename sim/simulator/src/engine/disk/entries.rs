//! The entries of one directory of a simulated disk, stored for fast lookup by name.
//!
//! Lookups are frequent: even an idle broker does about a dozen each time it replaces its checkpoint files. Comparing
//! the names is slow because they share long prefixes. Entries are therefore grouped by name length, which rules out
//! most names without comparing bytes.

use kafka::collections::SortedMap;
use std::sync::Arc;

/// An entry in a directory of the simulated disk: a file or a subdirectory.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum Entry {
    /// A file, by its index in the disk's file table.
    File(u32),
    /// A directory, by its index in the disk's list of directories.
    Directory(u32),
}

/// Directory entries, grouped by name length (there are few distinct lengths) and then keyed by name.
#[derive(Clone, Debug, Default)]
pub(super) struct Entries(Vec<(usize, SortedMap<Arc<str>, Entry>)>);

impl Entries {
    /// Returns the index of the group of directory entries whose names are as long as `name`, if there is one. Entries
    /// are grouped by name length for fast lookup.
    fn group_index(&self, name: &str) -> Option<usize> {
        self.0.iter().position(|(length, _)| *length == name.len())
    }

    pub fn get(&self, name: &str) -> Option<Entry> {
        self.0[self.group_index(name)?].1.get(name).copied()
    }

    pub fn insert(&mut self, name: &Arc<str>, entry: Entry) {
        let place = self.group_index(name).unwrap_or_else(|| {
            self.0.push((name.len(), SortedMap::new()));
            self.0.len() - 1
        });
        self.0[place].1.insert(Arc::clone(name), entry);
    }

    pub fn remove(&mut self, name: &str) -> Option<Entry> {
        let place = self.group_index(name)?;
        self.0[place].1.remove(name)
    }

    /// Returns the files and subdirectories of this directory with their names, in no meaningful order.
    pub fn iter(&self) -> impl Iterator<Item = (&str, Entry)> {
        self.0.iter().flat_map(|(_, names)| names).map(|(name, entry)| (&**name, *entry))
    }
}
