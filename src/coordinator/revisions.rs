//! A coordinator's map of transactional ids, which knows which entries have changed. The simulator's timeline uses that
//! to examine only those entries after an event.

use crate::collections::SortedMap;
use crate::collections::map::Entry;
use std::ops::{Bound, Deref};
use std::sync::Arc;

/// The order in which the entries of a coordinator were last changed. Each change has a higher revision number than
/// the one before, and the first has the number 1.
#[derive(Clone, Default, Debug)]
pub struct Revisions {
    /// The revision of the latest change to each entry, including entries that were removed.
    by_name: SortedMap<Arc<str>, u64>,
    /// The same pairs, by revision.
    by_revision: SortedMap<u64, Arc<str>>,
}

impl Revisions {
    /// Returns the revision of the latest change, or 0 if there was none.
    pub fn latest(&self) -> u64 {
        self.by_revision.last_key_value().map_or(0, |(revision, _)| *revision)
    }

    /// Returns the names of the entries that may have been added, changed or removed after `revision`.
    pub fn since(&self, revision: u64) -> impl Iterator<Item = &Arc<str>> {
        self.by_revision.range((Bound::Excluded(revision), Bound::Unbounded)).map(|(_, name)| name)
    }

    fn count(&mut self, name: &Arc<str>) {
        let revision = self.latest() + 1;
        if let Some(earlier) = self.by_name.insert(Arc::clone(name), revision) {
            self.by_revision.remove(&earlier);
        }
        self.by_revision.insert(revision, Arc::clone(name));
    }
}

/// A map by name that counts every mutable access to an entry as a change.
#[derive(Clone, Debug)]
pub(crate) struct RevisedMap<V> {
    entries: SortedMap<Arc<str>, V>,
    revisions: Revisions,
}

impl<V> Default for RevisedMap<V> {
    fn default() -> Self {
        RevisedMap { entries: SortedMap::new(), revisions: Revisions::default() }
    }
}

impl<V> Deref for RevisedMap<V> {
    type Target = SortedMap<Arc<str>, V>;

    fn deref(&self) -> &Self::Target {
        &self.entries
    }
}

impl<V> RevisedMap<V> {
    pub fn revisions(&self) -> &Revisions {
        &self.revisions
    }

    pub fn get_mut(&mut self, name: &str) -> Option<&mut V> {
        self.revisions.count(self.entries.get_key_value(name)?.0);
        self.entries.get_mut(name)
    }

    pub fn entry(&mut self, name: Arc<str>) -> Entry<'_, Arc<str>, V> {
        self.revisions.count(&name);
        self.entries.entry(name)
    }

    pub fn insert(&mut self, name: Arc<str>, value: V) {
        self.revisions.count(&name);
        self.entries.insert(name, value);
    }

    pub fn remove(&mut self, name: &str) {
        if let Some((name, _)) = self.entries.remove_entry(name) {
            self.revisions.count(&name);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_changed_entry_is_listed_once() {
        let mut map = RevisedMap::default();
        ["a", "b", "c"].into_iter().for_each(|name| map.insert(name.into(), 0));
        let before = map.revisions().latest();
        *map.get_mut("b").unwrap() += 1;
        map.remove("a");
        *map.entry("b".into()).or_default() += 1;
        assert_eq!((map.get_mut("none").is_none(), map["c"]), (true, 0));
        let since = |revision| map.revisions().since(revision).map(|name| &**name).collect::<Vec<_>>();
        assert_eq!((since(before), since(0)), (vec!["a", "b"], vec!["c", "a", "b"]));
        assert!(since(map.revisions().latest()).is_empty());
    }
}
