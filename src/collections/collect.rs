//! Collects an iterator into a map or a set.

use super::{SortedMap, SortedSet};
use std::collections::{BTreeMap, BTreeSet};

/// Replaces `collect` for maps and sets. Of several values for one key, the last remains.
pub trait Collect: Iterator + Sized {
    fn collect_map<K: Ord, V>(self) -> SortedMap<K, V>
    where
        Self: Iterator<Item = (K, V)>,
    {
        self.collect()
    }

    fn collect_set(self) -> SortedSet<Self::Item>
    where
        Self::Item: Ord,
    {
        self.collect()
    }

    /// Collects a `BTreeMap`. `collect` would compile a sort for each call.
    fn collect_btree_map<K: Ord, V>(self) -> BTreeMap<K, V>
    where
        Self: Iterator<Item = (K, V)>,
    {
        let mut map = BTreeMap::new();
        for (key, value) in self {
            map.insert(key, value);
        }
        map
    }

    /// Collects a `BTreeSet`. `collect` would compile a sort for each call.
    fn collect_btree_set(self) -> BTreeSet<Self::Item>
    where
        Self::Item: Ord,
    {
        let mut set = BTreeSet::new();
        for value in self {
            set.insert(value);
        }
        set
    }
}

impl<I: Iterator> Collect for I {}
