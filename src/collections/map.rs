//! A sorted map with the methods, the order and the `Debug` text of `BTreeMap`.

use super::entries::{clone_iterators, iterators};
use super::runs::{self, Position, Runs};
use std::borrow::Borrow;
use std::cmp::Ordering;
use std::fmt;
use std::ops::{Bound, Index, RangeBounds};

/// A map whose entries are sorted by key. Each method has the meaning that it has in `BTreeMap`.
pub struct SortedMap<K, V>(pub(super) Runs<(K, V)>);

impl<K, V> SortedMap<K, V> {
    #[inline]
    pub const fn new() -> SortedMap<K, V> {
        SortedMap(Runs::new())
    }

    #[inline]
    pub fn len(&self) -> usize {
        self.0.len()
    }

    #[inline]
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub fn clear(&mut self) {
        self.0.clear();
    }

    #[inline]
    pub fn first_key_value(&self) -> Option<(&K, &V)> {
        let (key, value) = self.0.first()?;
        Some((key, value))
    }

    #[inline]
    pub fn last_key_value(&self) -> Option<(&K, &V)> {
        let (key, value) = self.0.last()?;
        Some((key, value))
    }

    pub fn first_entry(&mut self) -> Option<OccupiedEntry<'_, K, V>> {
        if self.is_empty() {
            return None;
        }
        Some(OccupiedEntry { runs: &mut self.0, position: Position::START })
    }

    pub fn pop_first(&mut self) -> Option<(K, V)> {
        if self.is_empty() {
            return None;
        }
        Some(self.0.remove(Position::START))
    }

    pub fn pop_last(&mut self) -> Option<(K, V)> {
        self.0.pop_last()
    }

    #[inline]
    pub fn retain(&mut self, mut keeps: impl FnMut(&K, &mut V) -> bool) {
        if !self.is_empty() {
            self.0.retain(&mut |(key, value)| keeps(key, value));
        }
    }

    #[inline]
    pub fn iter(&self) -> Iter<'_, K, V> {
        Iter(self.0.iter())
    }

    #[inline]
    pub fn iter_mut(&mut self) -> IterMut<'_, K, V> {
        IterMut(self.0.iter_mut())
    }

    #[inline]
    pub fn keys(&self) -> Keys<'_, K, V> {
        Keys(self.0.iter())
    }

    #[inline]
    pub fn values(&self) -> Values<'_, K, V> {
        Values(self.0.iter())
    }

    #[inline]
    pub fn values_mut(&mut self) -> ValuesMut<'_, K, V> {
        ValuesMut(self.0.iter_mut())
    }

    pub fn into_keys(self) -> IntoKeys<K, V> {
        IntoKeys(self.0.into_iter())
    }

    pub fn into_values(self) -> IntoValues<K, V> {
        IntoValues(self.0.into_iter())
    }
}

impl<K: Ord, V> SortedMap<K, V> {
    #[inline(never)]
    fn search<Q: Ord + ?Sized>(&self, wanted: &Q) -> Result<Position, Position>
    where
        K: Borrow<Q>,
    {
        self.0.search(|(key, _)| key.borrow().cmp(wanted))
    }

    #[inline(never)]
    fn find<Q: Ord + ?Sized>(&self, key: &Q) -> Option<&(K, V)>
    where
        K: Borrow<Q>,
    {
        let position = self.search(key).ok()?;
        Some(self.0.at(position))
    }

    #[inline]
    pub fn get<Q: Ord + ?Sized>(&self, key: &Q) -> Option<&V>
    where
        K: Borrow<Q>,
    {
        Some(&self.find(key)?.1)
    }

    #[inline]
    pub fn get_key_value<Q: Ord + ?Sized>(&self, key: &Q) -> Option<(&K, &V)>
    where
        K: Borrow<Q>,
    {
        let (key, value) = self.find(key)?;
        Some((key, value))
    }

    #[inline(never)]
    pub fn get_mut<Q: Ord + ?Sized>(&mut self, key: &Q) -> Option<&mut V>
    where
        K: Borrow<Q>,
    {
        let position = self.search(key).ok()?;
        Some(&mut self.0.at_mut(position).1)
    }

    #[inline]
    pub fn contains_key<Q: Ord + ?Sized>(&self, key: &Q) -> bool
    where
        K: Borrow<Q>,
    {
        self.search(key).is_ok()
    }

    #[inline(never)]
    pub fn insert(&mut self, key: K, value: V) -> Option<V> {
        match self.search(&key) {
            Ok(position) => Some(std::mem::replace(&mut self.0.at_mut(position).1, value)),
            Err(position) => {
                self.0.insert(position, (key, value));
                None
            }
        }
    }

    #[inline(never)]
    pub fn remove<Q: Ord + ?Sized>(&mut self, key: &Q) -> Option<V>
    where
        K: Borrow<Q>,
    {
        Some(self.remove_entry(key)?.1)
    }

    pub fn remove_entry<Q: Ord + ?Sized>(&mut self, key: &Q) -> Option<(K, V)>
    where
        K: Borrow<Q>,
    {
        let position = self.search(key).ok()?;
        Some(self.0.remove(position))
    }

    #[inline]
    pub fn entry(&mut self, key: K) -> Entry<'_, K, V> {
        match self.search(&key) {
            Ok(position) => Entry::Occupied(OccupiedEntry { runs: &mut self.0, position }),
            Err(position) => Entry::Vacant(VacantEntry { runs: &mut self.0, position, key }),
        }
    }

    pub fn append(&mut self, other: &mut SortedMap<K, V>) {
        self.extend(std::mem::take(other));
    }

    pub fn split_off<Q: Ord + ?Sized>(&mut self, key: &Q) -> SortedMap<K, V>
    where
        K: Borrow<Q>,
    {
        let (Ok(position) | Err(position)) = self.search(key);
        SortedMap(self.0.split_off(position))
    }

    /// Returns the positions at which a range of keys starts and ends.
    #[inline(never)]
    pub(super) fn positions<Q: Ord + ?Sized>(&self, start: Bound<&Q>, end: Bound<&Q>) -> (Position, Position)
    where
        K: Borrow<Q>,
    {
        let before = |key: &Q| self.search(key).unwrap_or_else(|position| position);
        let after = |key: &Q| self.search(key).map_or_else(|position| position, Position::after);
        let start = match start {
            Bound::Included(key) => before(key),
            Bound::Excluded(key) => after(key),
            Bound::Unbounded => Position::START,
        };
        let end = match end {
            Bound::Included(key) => after(key),
            Bound::Excluded(key) => before(key),
            Bound::Unbounded => self.0.end(),
        };
        (start, end)
    }

    #[inline]
    pub fn range<Q: Ord + ?Sized>(&self, keys: impl RangeBounds<Q>) -> Iter<'_, K, V>
    where
        K: Borrow<Q>,
    {
        let (start, end) = self.positions(keys.start_bound(), keys.end_bound());
        Iter(self.0.between(start, end))
    }

    #[inline]
    pub fn range_mut<Q: Ord + ?Sized>(&mut self, keys: impl RangeBounds<Q>) -> IterMut<'_, K, V>
    where
        K: Borrow<Q>,
    {
        let (start, end) = self.positions(keys.start_bound(), keys.end_bound());
        IterMut(self.0.between_mut(start, end))
    }
}

/// The place of one key in a map.
pub enum Entry<'a, K, V> {
    Vacant(VacantEntry<'a, K, V>),
    Occupied(OccupiedEntry<'a, K, V>),
}

pub struct VacantEntry<'a, K, V> {
    runs: &'a mut Runs<(K, V)>,
    position: Position,
    key: K,
}

pub struct OccupiedEntry<'a, K, V> {
    runs: &'a mut Runs<(K, V)>,
    position: Position,
}

impl<'a, K, V> Entry<'a, K, V> {
    #[inline]
    pub fn or_insert_with(self, make: impl FnOnce() -> V) -> &'a mut V {
        match self {
            Entry::Occupied(entry) => entry.into_mut(),
            Entry::Vacant(entry) => entry.insert(make()),
        }
    }

    pub fn or_insert(self, value: V) -> &'a mut V {
        self.or_insert_with(|| value)
    }

    pub fn or_default(self) -> &'a mut V
    where
        V: Default,
    {
        self.or_insert_with(V::default)
    }

    #[inline]
    pub fn and_modify(mut self, change: impl FnOnce(&mut V)) -> Entry<'a, K, V> {
        if let Entry::Occupied(entry) = &mut self {
            change(entry.get_mut());
        }
        self
    }
}

impl<'a, K, V> VacantEntry<'a, K, V> {
    #[inline]
    pub fn insert(self, value: V) -> &'a mut V {
        &mut self.runs.insert(self.position, (self.key, value)).1
    }
}

impl<'a, K, V> OccupiedEntry<'a, K, V> {
    pub fn key(&self) -> &K {
        &self.runs.at(self.position).0
    }

    pub fn get(&self) -> &V {
        &self.runs.at(self.position).1
    }

    pub fn get_mut(&mut self) -> &mut V {
        &mut self.runs.at_mut(self.position).1
    }

    pub fn into_mut(self) -> &'a mut V {
        &mut self.runs.at_mut(self.position).1
    }

    pub fn remove(self) -> V {
        self.remove_entry().1
    }

    pub fn remove_entry(self) -> (K, V) {
        self.runs.remove(self.position)
    }
}

iterators! {
    pub struct Iter<'a, K, V>(runs::Iter<'a, (K, V)>): (&'a K, &'a V) = |(key, value)| (key, value);
    pub struct IterMut<'a, K, V>(runs::IterMut<'a, (K, V)>): (&'a K, &'a mut V) = |(key, value)| (&*key, value);
    pub struct IntoIter<K, V>(runs::IntoIter<(K, V)>): (K, V) = |entry| entry;
    pub struct Keys<'a, K, V>(runs::Iter<'a, (K, V)>): &'a K = |(key, _)| key;
    pub struct IntoKeys<K, V>(runs::IntoIter<(K, V)>): K = |(key, _)| key;
    pub struct Values<'a, K, V>(runs::Iter<'a, (K, V)>): &'a V = |(_, value)| value;
    pub struct ValuesMut<'a, K, V>(runs::IterMut<'a, (K, V)>): &'a mut V = |(_, value)| value;
    pub struct IntoValues<K, V>(runs::IntoIter<(K, V)>): V = |(_, value)| value;
}

clone_iterators!(Iter<'a, K, V>, Keys<'a, K, V>, Values<'a, K, V>);

impl<K: Ord, V> SortedMap<K, V> {
    /// Returns the keys in a range, for `SortedSet::range`.
    #[inline]
    pub(super) fn keys_in<Q: Ord + ?Sized>(&self, keys: impl RangeBounds<Q>) -> Keys<'_, K, V>
    where
        K: Borrow<Q>,
    {
        Keys(self.range(keys).0)
    }
}

impl<'a, K, V> IntoIterator for &'a SortedMap<K, V> {
    type Item = (&'a K, &'a V);
    type IntoIter = Iter<'a, K, V>;

    #[inline]
    fn into_iter(self) -> Iter<'a, K, V> {
        self.iter()
    }
}

impl<'a, K, V> IntoIterator for &'a mut SortedMap<K, V> {
    type Item = (&'a K, &'a mut V);
    type IntoIter = IterMut<'a, K, V>;

    #[inline]
    fn into_iter(self) -> IterMut<'a, K, V> {
        self.iter_mut()
    }
}

impl<K, V> IntoIterator for SortedMap<K, V> {
    type Item = (K, V);
    type IntoIter = IntoIter<K, V>;

    #[inline]
    fn into_iter(self) -> IntoIter<K, V> {
        IntoIter(self.0.into_iter())
    }
}

impl<K: Ord, V> Extend<(K, V)> for SortedMap<K, V> {
    #[inline]
    fn extend<I: IntoIterator<Item = (K, V)>>(&mut self, entries: I) {
        for (key, value) in entries {
            self.insert(key, value);
        }
    }
}

impl<'a, K: Ord + Copy, V: Copy> Extend<(&'a K, &'a V)> for SortedMap<K, V> {
    #[inline]
    fn extend<I: IntoIterator<Item = (&'a K, &'a V)>>(&mut self, entries: I) {
        for (key, value) in entries {
            self.insert(*key, *value);
        }
    }
}

impl<K: Ord, V> FromIterator<(K, V)> for SortedMap<K, V> {
    #[inline]
    fn from_iter<I: IntoIterator<Item = (K, V)>>(entries: I) -> SortedMap<K, V> {
        let mut map = SortedMap::new();
        map.extend(entries);
        map
    }
}

impl<K: Ord, V, const N: usize> From<[(K, V); N]> for SortedMap<K, V> {
    fn from(entries: [(K, V); N]) -> SortedMap<K, V> {
        SortedMap::from_iter(entries)
    }
}

impl<K: Ord + Borrow<Q>, Q: Ord + ?Sized, V> Index<&Q> for SortedMap<K, V> {
    type Output = V;

    #[inline]
    #[track_caller]
    fn index(&self, key: &Q) -> &V {
        self.get(key).expect("the map has the key")
    }
}

impl<K, V> Default for SortedMap<K, V> {
    #[inline]
    fn default() -> SortedMap<K, V> {
        SortedMap::new()
    }
}

impl<K: Clone, V: Clone> Clone for SortedMap<K, V> {
    #[inline]
    fn clone(&self) -> SortedMap<K, V> {
        SortedMap(self.0.clone())
    }
}

// Two equal maps may be divided into different runs, so the comparisons are not derived.
impl<K: PartialEq, V: PartialEq> PartialEq for SortedMap<K, V> {
    fn eq(&self, other: &SortedMap<K, V>) -> bool {
        let mut others = other.iter();
        self.len() == other.len() && self.iter().all(|entry| others.next() == Some(entry))
    }
}

impl<K: Eq, V: Eq> Eq for SortedMap<K, V> {}

impl<K: PartialOrd, V: PartialOrd> PartialOrd for SortedMap<K, V> {
    fn partial_cmp(&self, other: &SortedMap<K, V>) -> Option<Ordering> {
        self.iter().partial_cmp(other)
    }
}

impl<K: Ord, V: Ord> Ord for SortedMap<K, V> {
    fn cmp(&self, other: &SortedMap<K, V>) -> Ordering {
        self.iter().cmp(other)
    }
}

// The hash of a run includes the `Debug` text of rare messages, so this text must stay that of `BTreeMap`.
impl<K: fmt::Debug, V: fmt::Debug> fmt::Debug for SortedMap<K, V> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_map().entries(self).finish()
    }
}
