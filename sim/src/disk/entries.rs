//! The entries of one directory.
//!
//! A quiet broker does little but replace its checkpoints, and each time names are looked up a dozen times. They begin alike, so
//! they stand in order of their length first: most are told apart without being read.

use std::cmp::Ordering;
use std::sync::Arc;

/// What a name stands for.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum Entry {
    /// A file, by its slot.
    File(u32),
    /// A directory, by its number.
    Directory(u32),
}

/// Entries by name.
#[derive(Clone, Debug, Default)]
pub(super) struct Entries(Vec<(Arc<str>, Entry)>);

impl Entries {
    /// Where a name stands, or would.
    fn find(&self, name: &str) -> Result<usize, usize> {
        let (mut from, mut to) = (0, self.0.len());
        while from < to {
            let middle = from.midpoint(to);
            let known = &*self.0[middle].0;
            match known.len().cmp(&name.len()).then_with(|| known.cmp(name)) {
                Ordering::Less => from = middle + 1,
                Ordering::Equal => return Ok(middle),
                Ordering::Greater => to = middle,
            }
        }
        Err(from)
    }

    pub fn get(&self, name: &str) -> Option<Entry> {
        self.find(name).ok().map(|place| self.0[place].1)
    }

    pub fn insert(&mut self, name: &Arc<str>, entry: Entry) {
        match self.find(name) {
            Ok(place) => self.0[place].1 = entry,
            Err(place) => self.0.insert(place, (Arc::clone(name), entry)),
        }
    }

    pub fn remove(&mut self, name: &str) -> Option<Entry> {
        self.find(name).ok().map(|place| self.0.remove(place).1)
    }

    /// All of them, shorter names first.
    pub fn iter(&self) -> impl Iterator<Item = (&str, Entry)> {
        self.0.iter().map(|(name, entry)| (&**name, *entry))
    }
}
