//! The iteration order of Kafka's hash maps. It decides a tie between a group's assignors. It also determines the order
//! of producers in a snapshot file, and of partitions in a transaction log record, so that the simulated files match
//! Kafka's byte for byte.
//!
//! The order depends on whether the Kafka class is written in Java or Scala. For Scala it also depends on the release's
//! default Scala version: 2.11 or 2.12 up to Kafka 2.5, and 2.13 after that.
//!
//! Left out:
//! - In Kafka, a hash table that has grown stays large when entries are removed.
//! - Scala uses a different order for a transaction with more than four topics or partitions. None of the data captured
//!   from real Kafka clusters shows that order.

use crate::collections::SharedSort;
use crate::era::Era;
use crate::ids::{Topic, TopicPartition};
use crate::java_map::{JavaHash, JavaMap, JavaSet};
use std::cmp::Reverse;
use std::collections::BTreeSet;

/// The hash map implementation that a Kafka class uses.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum HashOrder {
    /// The hash maps of Scala 2.11 and 2.12.
    Scala212,
    /// The iteration order of the hash maps in Scala 2.13.
    Scala213,
    /// The iteration order of `java.util.HashMap`.
    Java,
}

impl HashOrder {
    /// Returns which kind of hash map (Scala or Java) Kafka's class `ProducerStateManager` uses in this release.
    pub fn of_snapshots(era: &Era) -> HashOrder {
        era.rules.snapshot_order.hash_order()
    }

    /// Returns which kind of hash map (Scala or Java) Kafka's class `TransactionLog` uses in this release.
    pub fn of_transactions(era: &Era) -> HashOrder {
        era.rules.transaction_log_order.hash_order()
    }

    /// Returns which kind of hash map (Scala or Java) Kafka's group coordinator uses in this release.
    pub(crate) fn of_groups(era: &Era) -> HashOrder {
        era.rules.assignor_tie.hash_order()
    }

    /// Returns the keys in the iteration order of a mutable Scala or Java hash map. `self` selects the kind of map. The
    /// argument `put` yields the keys in the order in which they were inserted.
    pub fn keys<K: JavaHash + Copy>(self, put: impl Iterator<Item = K>) -> Vec<K> {
        let mut keys: Vec<K> = put.collect();
        // A hash table starts with 16 buckets, and doubles when it is three quarters full.
        let chains = |entries: usize| (4 * entries).div_ceil(3).next_power_of_two().max(16) as u32;
        match self {
            HashOrder::Scala212 => {
                // A Scala 2.12 hash map iterates over its buckets from last to first. Within a bucket, the most
                // recently inserted key comes first.
                let unused = 32 - chains(keys.len()).ilog2();
                keys.reverse();
                keys.shared_sort_by_key(|key| Reverse(swapped(key.java_hash()).rotate_right(4) >> unused));
            }
            HashOrder::Scala213 => {
                let chains = chains(keys.len() + 1);
                keys.shared_sort_by_key(|key| place_in_chains(key.java_hash(), chains));
            }
            HashOrder::Java => {
                let mut set = JavaSet::default();
                keys.drain(..).for_each(|key| _ = set.add(key));
                keys.extend(set.keys());
            }
        }
        keys
    }

    /// Returns the partitions in the iteration order of a mutable Scala set. `is_union` is true if Kafka builds the set
    /// as the union of two sets. That affects the order, because Scala gives a union the smallest hash table that fits
    /// its elements.
    fn members(self, partitions: &BTreeSet<TopicPartition>, is_union: bool) -> Vec<TopicPartition> {
        let mut all: Vec<TopicPartition> = partitions.iter().copied().collect();
        match self {
            // Reproduce the iteration order of a mutable Scala 2.12 set: sort the partitions by their slot in its hash
            // table, which has 32 slots and uses open addressing.
            HashOrder::Scala212 => all.shared_sort_by_key(|of| swapped(of.java_hash()).rotate_right(5) >> 27),
            HashOrder::Scala213 if is_union => {
                let chains = (4 * (all.len() + 1) / 3).next_power_of_two().max(8) as u32;
                all.shared_sort_by_key(|of| place_in_chains(of.java_hash(), chains));
            }
            HashOrder::Scala213 | HashOrder::Java => all = self.keys(all.into_iter()),
        }
        all
    }

    /// Groups a transaction's partitions by topic, in the order in which Kafka writes them to the transaction log.
    /// `are_added` is true if partitions have just been added to the transaction, which can change that order.
    pub fn by_topic(self, partitions: &BTreeSet<TopicPartition>, are_added: bool) -> Vec<(Topic, Vec<i32>)> {
        let mut groups: JavaMap<Topic, Vec<i32>> = JavaMap::default();
        for of in self.members(partitions, are_added) {
            groups.compute_if_absent(of.topic, Vec::new).push(of.partition);
        }
        let topics = self.grouping_keys(groups.keys().copied().collect());
        topics.into_iter().filter_map(|topic| Some((topic, groups.remove(topic)?))).collect()
    }

    /// Returns distinct keys in the iteration order of the map that Scala's `groupBy` returns, or of a Java hash map.
    pub(crate) fn grouping_keys<K: JavaHash + Copy>(self, keys: Vec<K>) -> Vec<K> {
        match self {
            HashOrder::Scala212 | HashOrder::Java => self.keys(keys.into_iter()),
            HashOrder::Scala213 => in_trie(keys, 0),
        }
    }
}

/// Returns the sort key that gives an entry's position when Scala 2.13 iterates over a hash table with `chains`
/// buckets. Entries are ordered first by bucket, and then by their scrambled hash code.
fn place_in_chains(hash: i32, chains: u32) -> (u32, i32) {
    let spread = hash as u32 ^ hash as u32 >> 16;
    (spread & (chains - 1), spread as i32)
}

/// Scrambles a hash code as `scala.util.hashing.byteswap32` does.
fn swapped(hash: i32) -> u32 {
    const GOLDEN: u32 = 0x9e37_75cd;
    (hash as u32).wrapping_mul(GOLDEN).swap_bytes().wrapping_mul(GOLDEN)
}

/// Returns the keys in the order in which an immutable Scala 2.13 map would iterate over them. Such a map is
/// a hash trie, in which five bits of the hash select the branch at each level. At each level, Scala visits the
/// branches that hold one key before the branches that hold several.
fn in_trie<K: JavaHash>(keys: Vec<K>, shift: u32) -> Vec<K> {
    if shift >= u32::BITS {
        return keys;
    }
    let mut branches: [Vec<K>; 32] = Default::default();
    for key in keys {
        let hash = key.java_hash() as u32;
        let hash = hash.wrapping_add(!(hash << 9));
        let hash = (hash ^ hash >> 14).wrapping_mul(17);
        branches[((hash ^ hash >> 10) >> shift & 31) as usize].push(key);
    }
    let (alone, shared): (Vec<_>, Vec<_>) = branches.into_iter().partition(|branch| branch.len() < 2);
    alone
        .into_iter()
        .flatten()
        .chain(shared.into_iter().flat_map(|branch| in_trie(branch, shift + 5)))
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn producers_are_ordered_as_in_the_snapshots_of_real_brokers() {
        for (release, put, written) in [
            ("0.11.0.3", [4, 5], [5, 4]),
            ("0.11.0.3", [1000, 8], [8, 1000]),
            ("0.11.0.3", [3, 7], [7, 3]),
            ("2.8.2", [2008, 1000], [1000, 2008]),
            ("3.9.2", [8, 2000], [2000, 8]),
            ("4.4.0", [1000, 8], [1000, 8]),
        ] {
            let order = HashOrder::of_snapshots(&Era::parse(release).expect("a release"));
            assert_eq!(order.keys::<i64>(put.into_iter()), written, "{release}");
        }
    }

    #[test]
    fn assignors_are_ordered_as_by_group_by_of_scala_2_13() {
        for names in [["range", "sticky"], ["roundrobin", "range"], ["cooperative-sticky", "range"]] {
            assert_eq!(HashOrder::Scala213.grouping_keys(vec![names[1], names[0]]), names);
        }
    }

    #[test]
    fn no_partition_gets_lost_among_many() {
        let topic = |number: i32| format!("topic-{}", number % 70);
        let all: BTreeSet<_> = (0..200).map(|number| TopicPartition::new(&topic(number), number)).collect();
        for order in [HashOrder::Scala212, HashOrder::Scala213, HashOrder::Java] {
            let grouped = order.by_topic(&all, true);
            assert_eq!(grouped.len(), 70);
            let each = |(topic, numbers): (Topic, Vec<i32>)| {
                numbers.into_iter().map(move |partition| TopicPartition { topic, partition })
            };
            assert_eq!(grouped.into_iter().flat_map(each).collect::<BTreeSet<_>>(), all, "{order:?}");
        }
    }
}
