//! A map with the iteration order of `java.util.HashMap`.
//!
//! Kafka's assignors iterate over hash maps, so an assignment can depend on the Java hash codes of names. To produce
//! the same assignment as Kafka, the simulation needs the same order. This map models only what determines the order: a
//! table of bucket chains that doubles when it is three quarters full. `put` adds an entry at the end of a chain, and
//! `computeIfAbsent` adds it at the front.
//!
//! Left out: the conversion of a chain into a tree, which needs nine keys in one chain and at least 64 buckets.

use crate::era::Era;
use crate::ids::{Topic, TopicPartition};

/// A key that has a Java `hashCode()`.
pub trait JavaHash: Eq {
    /// Returns the value that Java's `hashCode()` returns for this key.
    fn java_hash(&self) -> i32;
}

impl JavaHash for &str {
    fn java_hash(&self) -> i32 {
        self.encode_utf16().fold(0i32, |hash, unit| hash.wrapping_mul(31).wrapping_add(i32::from(unit)))
    }
}

impl JavaHash for i64 {
    fn java_hash(&self) -> i32 {
        (self ^ self >> 32) as i32
    }
}

impl JavaHash for crate::ids::TopicId {
    fn java_hash(&self) -> i32 {
        ((self.0 >> 64) as i64 ^ self.0 as i64).java_hash()
    }
}

impl JavaHash for Topic {
    fn java_hash(&self) -> i32 {
        self.name().java_hash()
    }
}

impl JavaHash for TopicPartition {
    fn java_hash(&self) -> i32 {
        let with_partition = 31i32.wrapping_add(self.partition);
        with_partition.wrapping_mul(31).wrapping_add(self.topic.java_hash())
    }
}

/// The number of buckets that a new Java `HashMap` has by default.
const INITIAL: usize = 16;
/// The maximum number of entries per bucket in a small Java `HashMap` (fewer than [`TREES_FROM`] buckets). If a bucket
/// exceeds it, the map doubles its number of buckets.
const LONG_CHAIN: usize = 8;
const TREES_FROM: usize = 64;

/// A map that iterates in the same order as `java.util.HashMap`.
#[derive(Clone, Debug)]
pub struct JavaMap<K, V> {
    table: Vec<Vec<(K, V)>>,
    len: usize,
}

/// A set that iterates in the same order as `java.util.HashSet`.
pub type JavaSet<K> = JavaMap<K, ()>;

impl<K, V> Default for JavaMap<K, V> {
    fn default() -> Self {
        JavaMap::with_table(INITIAL)
    }
}

impl<K, V> JavaMap<K, V> {
    /// Like `new HashMap<>(capacity)`: the number of buckets is `capacity` rounded up to a power of two.
    pub fn with_capacity(capacity: usize) -> Self {
        JavaMap::with_table(capacity.max(1).next_power_of_two())
    }

    fn with_table(size: usize) -> Self {
        JavaMap { table: std::iter::repeat_with(Vec::new).take(size).collect(), len: 0 }
    }

    /// Returns the number of entries.
    pub fn len(&self) -> usize {
        self.len
    }

    /// Returns whether the map has no entries.
    pub fn is_empty(&self) -> bool {
        self.len == 0
    }

    /// Returns the entries in Java's iteration order.
    pub fn iter(&self) -> impl Iterator<Item = (&K, &V)> {
        self.table.iter().flatten().map(|(key, value)| (key, value))
    }

    /// Returns the entries in Java's iteration order, with mutable values.
    pub fn iter_mut(&mut self) -> impl Iterator<Item = (&K, &mut V)> {
        self.table.iter_mut().flatten().map(|(key, value)| (&*key, value))
    }

    /// Returns the keys in Java's iteration order.
    pub fn keys(&self) -> impl Iterator<Item = &K> {
        self.iter().map(|(key, _)| key)
    }

    /// Returns the values in Java's iteration order.
    pub fn values(&self) -> impl Iterator<Item = &V> {
        self.iter().map(|(_, value)| value)
    }

    /// Removes all entries. The hash table keeps its number of buckets.
    pub fn clear(&mut self) {
        self.table.iter_mut().for_each(Vec::clear);
        self.len = 0;
    }

    fn is_over_threshold(&self) -> bool {
        self.len > self.table.len() * 3 / 4
    }
}

impl<K: JavaHash + Copy, V> JavaMap<K, V> {
    fn chain(&self, key: K) -> usize {
        let hash = key.java_hash() as u32;
        (hash ^ (hash >> 16)) as usize & (self.table.len() - 1)
    }

    /// Returns the value that the map holds for `key`, if any.
    pub fn get(&self, key: K) -> Option<&V> {
        self.table[self.chain(key)].iter().find(|(known, _)| *known == key).map(|(_, value)| value)
    }

    /// Returns a mutable reference to the value of a key.
    pub fn get_mut(&mut self, key: K) -> Option<&mut V> {
        let chain = self.chain(key);
        self.table[chain].iter_mut().find(|(known, _)| *known == key).map(|(_, value)| value)
    }

    /// Returns whether the map contains the key.
    pub fn contains(&self, key: K) -> bool {
        self.get(key).is_some()
    }

    /// Like Java's `put`: inserts the entry and returns the previous value, if any.
    pub fn put(&mut self, key: K, value: V) -> Option<V> {
        if let Some(known) = self.get_mut(key) {
            return Some(std::mem::replace(known, value));
        }
        let chain = self.chain(key);
        self.table[chain].push((key, value));
        self.len += 1;
        if self.table[chain].len() > LONG_CHAIN && self.table.len() < TREES_FROM {
            self.double();
        }
        if self.is_over_threshold() {
            self.double();
        }
        None
    }

    /// Returns the value of the key, and first inserts a new value if the key is missing, like Java's
    /// `computeIfAbsent`. This method grows a full hash table before it inserts the key, whereas `put` grows it
    /// afterwards.
    pub fn compute_if_absent(&mut self, key: K, value: impl FnOnce() -> V) -> &mut V {
        if self.is_over_threshold() {
            self.double();
        }
        if !self.contains(key) {
            let chain = self.chain(key);
            self.table[chain].insert(0, (key, value()));
            self.len += 1;
            if self.table[chain].len() >= LONG_CHAIN && self.table.len() < TREES_FROM {
                self.double();
            }
        }
        self.get_mut(key).expect("the key was just inserted")
    }

    /// Returns the value of a key, and first inserts a new value if the key is missing. `by` selects which Java method
    /// the insertion imitates: `put` or `computeIfAbsent`.
    pub fn group(&mut self, by: Grouping, key: K, value: impl FnOnce() -> V) -> &mut V {
        match by {
            Grouping::InFront => self.compute_if_absent(key, value),
            Grouping::Behind => {
                if !self.contains(key) {
                    self.put(key, value());
                }
                self.get_mut(key).expect("the key was just inserted")
            }
        }
    }

    /// Like Java's `remove`: removes the entry and returns its value.
    pub fn remove(&mut self, key: K) -> Option<V> {
        let chain = self.chain(key);
        let at = self.table[chain].iter().position(|(known, _)| *known == key)?;
        self.len -= 1;
        Some(self.table[chain].remove(at).1)
    }

    /// Doubles the number of buckets of the hash table. Each bucket's chain of entries is split in two, and both halves
    /// keep their order.
    fn double(&mut self) {
        let size = self.table.len() * 2;
        let old = std::mem::replace(&mut self.table, std::iter::repeat_with(Vec::new).take(size).collect());
        for (key, value) in old.into_iter().flatten() {
            let chain = self.chain(key);
            self.table[chain].push((key, value));
        }
    }
}

impl<K: JavaHash + Copy> JavaMap<K, ()> {
    /// Adds a key to the set, like Java's `Set.add`. Returns whether the key was new.
    pub fn add(&mut self, key: K) -> bool {
        self.put(key, ()).is_none()
    }
}

/// The `HashMap` method with which Kafka's consumer inserts a new key, for example when it groups partitions by topic.
/// The method affects the map's iteration order.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum Grouping {
    /// Keys are inserted with Java's `HashMap.put`, which adds a new key at the end of its bucket.
    Behind,
    /// Keys are inserted with Java's `HashMap.computeIfAbsent`, which adds a new key at the front of its bucket.
    InFront,
}

impl Grouping {
    /// Returns whether this release's consumer inserts new keys with `HashMap.put` or with `HashMap.computeIfAbsent`,
    /// for example when it groups partitions by topic.
    pub fn of(era: &Era) -> Grouping {
        era.rules.topic_grouping.grouping()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_hash_as_in_java() {
        assert_eq!("".java_hash(), 0);
        assert_eq!("a".java_hash(), 97);
        assert_eq!("consumer-1".java_hash(), -166239206);
        assert_eq!(TopicPartition::new("a", 0).java_hash(), 31 * 31 + 97);
    }

    #[test]
    fn keys_iterate_by_bucket_and_then_by_position_in_the_chain() {
        let mut map = JavaMap::default();
        for key in ["d", "b", "t", "a"] {
            map.put(key, ());
        }
        // The Java hash codes of "d" and "t" are 100 and 116. With 16 buckets, both keys fall into the same bucket.
        assert_eq!(map.keys().copied().collect::<Vec<_>>(), ["a", "b", "d", "t"]);
        let mut grouped = JavaMap::default();
        for key in ["d", "b", "t", "a"] {
            grouped.compute_if_absent(key, || ());
        }
        assert_eq!(grouped.keys().copied().collect::<Vec<_>>(), ["a", "b", "t", "d"]);
        assert_eq!(grouped.remove("d"), Some(()));
        assert_eq!((grouped.len(), grouped.contains("d")), (3, false));
    }

    #[test]
    fn a_table_three_quarters_full_doubles() {
        let mut map = JavaMap::default();
        for partition in 0..13 {
            map.put(TopicPartition::new("t", partition), partition);
        }
        assert_eq!((map.table.len(), map.len()), (32, 13));
        let mut grouped = JavaMap::default();
        for partition in 0..13 {
            grouped.compute_if_absent(TopicPartition::new("t", partition), || partition);
        }
        assert_eq!(grouped.table.len(), 16, "it looks before it inserts");
        grouped.compute_if_absent(TopicPartition::new("t", 13), || 13);
        assert_eq!(grouped.table.len(), 32);
    }
}
