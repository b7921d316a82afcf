//! Chooses the partition of a record (`DefaultPartitioner`; from 3.3 on `BuiltInPartitioner`).
//!
//! 1. If the application specifies the record's partition in `send()`, the partitioner is not used.
//! 2. A record with a key goes to the murmur2 hash of the key modulo the number of partitions. A key therefore always
//!    goes to the same partition, until partitions are added.
//! 3. Records without a key are spread over the partitions that have a leader. The Kafka release determines when the
//!    partitioner switches to another partition (see `rules::keyless_records`).
//! 4. From 3.3 on, once every partition has had a batch, partitions with short queues are more likely to be chosen
//!    (`partitioner.adaptive.partitioning.enable`).
//! 5. With a `partitioner.class`, the other `partitioner.*` settings do not apply. `DefaultPartitioner` behaves as it
//!    did up to 3.2. `UniformStickyPartitioner` does too, but ignores keys. `RoundRobinPartitioner` ignores keys, and
//!    takes the partitions that have a leader in turn (see `rules::round_robin_batch`).
//!
//! Left out: `partitioner.availability.timeout.ms`, which is off by default. Partitions are listed in the order of
//! their numbers, whereas Kafka's order comes from a hash map.

use crate::collections::SortedMap;
use crate::config::{PartitionerClass, ProducerConfig};
use crate::era::Era;
use crate::ids::{Topic, TopicPartition};
use crate::node::{Entropy, Purpose};
use crate::rules::client::keyless_records::{KeylessRecords, SoFar};
use crate::rules::client::round_robin_batch::RoundRobinBatch;

/// Chooses the partition for records for which the application has not specified one.
#[derive(Clone, Debug)]
pub struct Partitioner {
    rule: KeylessRecords,
    /// `partitioner.ignore.keys`, or a class that ignores keys.
    ignores_keys: bool,
    /// `partitioner.adaptive.partitioning.enable`.
    adapts: bool,
    batch_size: u64,
    topics: SortedMap<Topic, KeylessState>,
    round_robin: Option<RoundRobin>,
}

/// `RoundRobinPartitioner`.
#[derive(Clone, Debug)]
struct RoundRobin {
    rule: RoundRobinBatch,
    /// The number of turns that each topic has had.
    turns: SortedMap<Topic, i32>,
}

impl RoundRobin {
    fn choose(
        &mut self,
        (topic, count): (Topic, i32),
        queues: &Queues,
        last_batch: impl FnOnce(i32) -> LastBatch,
    ) -> i32 {
        let available = Vec::from_iter(queues.iter().map(|(partition, _)| *partition));
        let turns = self.turns.entry(topic).or_default();
        let mut next = || {
            let turn = *turns;
            *turns = turn.wrapping_add(1);
            next_partition(&available, count, None, turn)
        };
        let partition = next();
        if self.rule.skips(last_batch(partition).has_room) { next() } else { partition }
    }
}

/// The partitioner's state for the records of one topic that have no key.
#[derive(Copy, Clone, Debug)]
struct KeylessState {
    /// The current partition for records without a key.
    partition: i32,
    /// The bytes of keyless records that were appended to the sticky partition since the partitioner chose it.
    bytes: u64,
    /// With round-robin partitioning, the counter that selects the next partition. With sticky partitioning, the random
    /// number that selected the current partition.
    turn: u32,
    /// Whether a record with a key or an explicit partition has started a new batch in the current sticky partition.
    is_left: bool,
}

/// The partitions of a topic that have a leader, each with its number of queued batches (`None` if it never had a
/// batch). Listing them visits every partition, which a record with a key does not need.
pub type Queues = Vec<(i32, Option<u32>)>;

/// The state of the last queued batch of a partition.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct LastBatch {
    /// Whether the partition has an open batch that is not full.
    pub is_open: bool,
    /// Whether the next record fits into the last batch.
    pub has_room: bool,
}

impl Partitioner {
    /// Creates the partitioner for a producer with these settings and this release.
    pub fn new(config: &ProducerConfig, era: &Era) -> Partitioner {
        let (class, rule) = (config.partitioner, era.rules.keyless_records);
        Partitioner {
            rule: if class.is_some() { rule.of_partitioner_class() } else { rule },
            ignores_keys: class.map_or(config.ignores_keys, |class| class != PartitionerClass::Default),
            adapts: config.adapts_partitions && class.is_none(),
            batch_size: u64::from(config.batch_size),
            topics: SortedMap::new(),
            round_robin: (class == Some(PartitionerClass::RoundRobin))
                .then(|| RoundRobin { rule: era.rules.round_robin_batch, turns: SortedMap::new() }),
        }
    }

    /// Chooses the partition for a record. The callback `last_batch` describes the newest queued batch of a partition,
    /// for example whether the record fits into that batch. `count` is the topic's number of partitions.
    pub fn choose(
        &mut self,
        (topic, count): (Topic, i32),
        key: Option<&[u8]>,
        queues: impl FnOnce() -> Queues,
        last_batch: impl FnOnce(i32) -> LastBatch,
        entropy: &mut dyn Entropy,
    ) -> i32 {
        if let Some(key) = key.filter(|_| !self.ignores_keys) {
            return partition_for_key(key, count);
        }
        if let Some(round_robin) = &mut self.round_robin {
            return round_robin.choose((topic, count), &queues(), last_batch);
        }
        let former = self.topics.get(&topic).copied();
        if let Some(KeylessState { partition, bytes, is_left, .. }) = former {
            let LastBatch { is_open, has_room } = last_batch(partition);
            let so_far = SoFar { bytes, needs_a_batch: !has_room || is_left, is_open };
            if !self.rule.goes_on(so_far, self.batch_size) {
                return partition;
            }
        }
        // Round-robin partitioning starts at a random partition and then counts up. Sticky partitioning picks a random
        // partition each time.
        let turn = match former {
            Some(spread) if self.rule.takes_turns() => spread.turn.wrapping_add(1),
            _ => entropy.draw(Purpose::Partitioner) as u32,
        };
        let queues = queues();
        let load = if self.adapts { Load::of(&queues, count) } else { None };
        let mut available: Vec<i32> = queues.iter().map(|(partition, _)| *partition).collect();
        if !self.rule.takes_turns() && !self.rule.may_stay() && available.len() > 1 {
            available.retain(|partition| former.is_none_or(|former| former.partition != *partition));
        }
        let partition = next_partition(&available, count, load.as_ref(), turn as i32);
        self.topics.insert(topic, KeylessState { partition, bytes: 0, turn, is_left: false });
        partition
    }

    /// Returns a function that tells whether the topic's sticky partition stays the same if a given number of bytes is
    /// appended to that partition's open batch.
    pub(super) fn stays_after(&self, topic: Topic) -> impl Fn(u64) -> bool + use<> {
        let (spread, rule, batch_size) = (self.topics.get(&topic).copied(), self.rule, self.batch_size);
        move |more| {
            spread.is_some_and(|KeylessState { bytes, is_left, .. }| {
                !rule
                    .goes_on(SoFar { bytes: bytes + more, needs_a_batch: is_left, is_open: true }, batch_size)
            })
        }
    }

    /// Tells the sticky partitioner that `bytes` were appended to a batch of the partition `to`. `had_to` is true if
    /// the record's partition was determined by its key, or was specified by the application.
    pub fn appended(&mut self, to: TopicPartition, had_to: bool, bytes: u64, begins_a_batch: bool) {
        let spread = self.topics.get_mut(&to.topic).filter(|spread| spread.partition == to.partition);
        let Some(spread) = spread else { return };
        match had_to {
            true => spread.is_left |= begins_a_batch,
            false => spread.bytes += bytes,
        }
    }

    /// Whether the producer may choose any partition for a record: the application has specified none, and there is no
    /// key or keys are ignored.
    pub fn is_free(&self, to: TopicPartition, key: Option<&[u8]>) -> bool {
        !to.is_known() && (key.is_none() || self.ignores_keys)
    }
}

/// The partition of a key (`BuiltInPartitioner.partitionForKey`).
pub fn partition_for_key(key: &[u8], partitions: i32) -> i32 {
    (murmur2(key) & i32::MAX) % partitions
}

/// Returns the next partition for records without a key (`BuiltInPartitioner.nextPartition`). The choice is among the
/// partitions that have a leader, or among all partitions if none has a leader.
pub fn next_partition(available: &[i32], count: i32, load: Option<&Load>, random: i32) -> i32 {
    let random = random & i32::MAX;
    if let Some(load) = load {
        let weighed = random as u32 % load.0.last().expect("load statistics cover at least one partition").1;
        let next = load.0.partition_point(|(_, sum)| *sum <= weighed);
        return load.0[next].0;
    }
    match available.len() {
        0 => random % count,
        many => available[random as usize % many],
    }
}

/// The weights for choosing a partition (`PartitionLoadStats`): each partition with its cumulative weight.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Load(pub Vec<(i32, u32)>);

impl Load {
    /// Computes the weights with which the adaptive partitioner chooses a random partition. `queues` has the number of
    /// queued batches of each partition that has a leader.
    ///
    /// Returns `None` if all partitions are equally likely: either all queues have the same length, or the length of
    /// some queue is not known yet.
    pub fn of(queues: &[(i32, Option<u32>)], count: i32) -> Option<Load> {
        let lengths: Vec<(i32, u32)> =
            queues.iter().map(|(partition, length)| Some((*partition, (*length)?))).collect::<Option<_>>()?;
        let longest = lengths.iter().map(|(_, length)| *length).max()?;
        let all_equal = lengths.iter().all(|(_, length)| *length == longest);
        if count < 2 || all_equal && lengths.len() == count as usize {
            return None;
        }
        let mut sum = 0;
        let weigh = |(partition, length)| {
            sum += longest + 1 - length;
            (partition, sum)
        };
        Some(Load(lengths.into_iter().map(weigh).collect()))
    }
}

/// Kafka's hash of a key (`Utils.murmur2`).
pub fn murmur2(bytes: &[u8]) -> i32 {
    const SEED: u32 = 0x9747_b28c;
    const M: u32 = 0x5bd1_e995;
    let mut hash = SEED ^ bytes.len() as u32;
    let (words, rest) = bytes.as_chunks::<4>();
    for word in words {
        let mut word = u32::from_le_bytes(*word).wrapping_mul(M);
        word ^= word >> 24;
        hash = hash.wrapping_mul(M) ^ word.wrapping_mul(M);
    }
    if !rest.is_empty() {
        let last = rest.iter().rev().fold(0, |all, byte| all << 8 | u32::from(*byte));
        hash = (hash ^ last).wrapping_mul(M);
    }
    hash ^= hash >> 13;
    hash = hash.wrapping_mul(M);
    (hash ^ hash >> 15) as i32
}

#[cfg(test)]
mod tests {
    use super::*;

    struct Counting(u64);

    impl Entropy for Counting {
        fn draw(&mut self, _: Purpose) -> u64 {
            self.0 += 1;
            self.0
        }
    }

    /// Returns the partitions of six small records with one key, of which each needs a new batch.
    fn chosen(release: &str, class: &str, with_leader: &[i32]) -> Vec<i32> {
        let era = Era::parse(release).expect("a release");
        let class = [("partitioner.class".to_owned(), format!("org.apache.kafka.clients.producer.{class}"))];
        let mut partitioner = Partitioner::new(&ProducerConfig::new(&era, &class).expect("valid"), &era);
        let queues = || with_leader.iter().map(|it| (*it, None)).collect();
        let last_batch = |_| LastBatch { is_open: false, has_room: false };
        let entropy = &mut Counting(0);
        (0..6)
            .map(|_| partitioner.choose((Topic::new("t"), 4), Some(b"key"), queues, last_batch, entropy))
            .collect()
    }

    #[test]
    fn round_robin_takes_the_partitions_with_a_leader_in_turn() {
        assert_eq!(chosen("4.4", "RoundRobinPartitioner", &[0, 1, 2, 3]), [0, 1, 2, 3, 0, 1]);
        assert_eq!(chosen("4.4", "RoundRobinPartitioner", &[0, 3]), [0, 3, 0, 3, 0, 3]);
        assert_eq!(chosen("3.9.1", "RoundRobinPartitioner", &[0, 1, 2, 3]), [1, 3, 1, 3, 1, 3]);
    }

    #[test]
    fn of_the_sticky_classes_only_the_default_one_uses_keys() {
        assert_eq!(
            chosen("3.9", "internals.DefaultPartitioner", &[0, 1, 2, 3]),
            [partition_for_key(b"key", 4); 6]
        );
        let partitions = chosen("3.9", "UniformStickyPartitioner", &[0, 1, 2, 3]);
        assert!(partitions.windows(2).all(|pair| pair[0] != pair[1]), "{partitions:?}");
    }
}
