//! The entries of one directory.
//!
//! A quiet broker does little but replace its checkpoints, and each time names are looked up a dozen times. They begin alike, so
//! they are kept apart by their length: most are told apart without being read.

use std::collections::BTreeMap;
use std::sync::Arc;

/// What a name stands for.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum Entry {
    /// A file, by its slot.
    File(u32),
    /// A directory, by its number.
    Directory(u32),
}

/// Entries by the length of their names, of which there are few, and by name.
#[derive(Clone, Debug, Default)]
pub(super) struct Entries(Vec<(usize, BTreeMap<Arc<str>, Entry>)>);

impl Entries {
    /// Where the names stand that are as long as this one.
    fn as_long_as(&self, name: &str) -> Option<usize> {
        self.0.iter().position(|(length, _)| *length == name.len())
    }

    pub fn get(&self, name: &str) -> Option<Entry> {
        self.0[self.as_long_as(name)?].1.get(name).copied()
    }

    pub fn insert(&mut self, name: &Arc<str>, entry: Entry) {
        let place = self.as_long_as(name).unwrap_or_else(|| {
            self.0.push((name.len(), BTreeMap::new()));
            self.0.len() - 1
        });
        self.0[place].1.insert(Arc::clone(name), entry);
    }

    pub fn remove(&mut self, name: &str) -> Option<Entry> {
        let place = self.as_long_as(name)?;
        self.0[place].1.remove(name)
    }

    /// All of them, in no order that means anything.
    pub fn iter(&self) -> impl Iterator<Item = (&str, Entry)> {
        self.0.iter().flat_map(|(_, names)| names).map(|(name, entry)| (&**name, *entry))
    }
}
