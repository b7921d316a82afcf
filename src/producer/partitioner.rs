//! Which partition a record goes to (`DefaultPartitioner`; from 3.3 on `BuiltInPartitioner`).
//!
//! 1. A send may name its partition. Nobody is asked then.
//! 2. A record with a key goes where murmur2 of the key's bytes points, modulo the number of partitions: the same key
//!    always to the same partition, until somebody adds partitions.
//! 3. Records without a key are spread over the partitions that have a leader: rule `keyless-records` says when they go on
//!    to another one.
//! 4. From 3.3 on the next one is drawn rather among short queues than among long ones, as soon as every partition has had
//!    a batch (`partitioner.adaptive.partitioning.enable`).
//!
//! Left out: partitioners of one's own and the others that Kafka has (`partitioner.class`), and
//! `partitioner.availability.timeout.ms`, which is off by default. Partitions are counted through in the order of their
//! numbers, where Kafka's lists follow a hash map.

use crate::config::ProducerConfig;
use crate::era::Era;
use crate::ids::{Topic, TopicPartition};
use crate::node::{Entropy, Purpose};
use crate::rules::keyless_records::{KeylessRecords, SoFar};
use std::collections::BTreeMap;

/// Chooses partitions.
#[derive(Clone, Debug)]
pub struct Partitioner {
    rule: KeylessRecords,
    /// `partitioner.ignore.keys`.
    ignores_keys: bool,
    /// `partitioner.adaptive.partitioning.enable`.
    adapts: bool,
    batch_size: u64,
    topics: BTreeMap<Topic, Spread>,
}

/// Where records of a topic go that have no key.
#[derive(Copy, Clone, Debug)]
struct Spread {
    /// The partition that has its turn.
    partition: i32,
    /// Bytes that it has got since.
    bytes: u64,
    /// Counts turns.
    turn: u32,
    /// Whether a record that had to go there has begun another batch.
    is_left: bool,
}

/// What is known of a topic when a partition is chosen.
#[derive(Clone, Debug)]
pub struct Choice {
    /// How many partitions it has.
    pub count: i32,
    /// Those that have a leader, each with how many batches wait for it; `None` if it never had one.
    pub queues: Vec<(i32, Option<u32>)>,
}

/// The last batch of a partition that waits.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct LastBatch {
    /// Whether there is one that is not full.
    pub is_open: bool,
    /// Whether the next record fits into it.
    pub has_room: bool,
}

impl Partitioner {
    /// As a producer with these settings chooses.
    pub fn new(config: &ProducerConfig, era: &Era) -> Partitioner {
        Partitioner {
            rule: era.rules.keyless_records,
            ignores_keys: config.ignores_keys,
            adapts: config.adapts_partitions,
            batch_size: u64::from(config.batch_size),
            topics: BTreeMap::new(),
        }
    }

    /// The partition of a record. `last_batch` looks at that of a partition.
    pub fn choose(
        &mut self,
        topic: Topic,
        key: Option<&[u8]>,
        choice: impl FnOnce() -> Choice,
        last_batch: impl FnOnce(i32) -> LastBatch,
        entropy: &mut dyn Entropy,
    ) -> i32 {
        if let Some(key) = key.filter(|_| !self.ignores_keys) {
            return partition_for_key(key, choice().count);
        }
        let former = self.topics.get(&topic).copied();
        if let Some(Spread { partition, bytes, is_left, .. }) = former {
            let LastBatch { is_open, has_room } = last_batch(partition);
            let so_far = SoFar { bytes, needs_a_batch: !has_room || is_left, is_open };
            if !self.rule.goes_on(so_far, self.batch_size) {
                return partition;
            }
        }
        // Turns begin anywhere.
        let turn = match former {
            Some(spread) if self.rule.takes_turns() => spread.turn.wrapping_add(1),
            _ => entropy.draw(Purpose::Partitioner) as u32,
        };
        let Choice { count, queues } = choice();
        let load = if self.adapts { Load::of(&queues, count) } else { None };
        let mut available: Vec<i32> = queues.iter().map(|(partition, _)| *partition).collect();
        if !self.rule.takes_turns() && !self.rule.may_stay() && available.len() > 1 {
            available.retain(|partition| former.is_none_or(|former| former.partition != *partition));
        }
        let partition = next_partition(&available, count, load.as_ref(), turn as i32);
        self.topics.insert(topic, Spread { partition, bytes: 0, turn, is_left: false });
        partition
    }

    /// Whether the partition that has its turn keeps it after so many bytes more, for a record that fits into its last batch.
    pub(super) fn stays_after(&self, topic: Topic) -> impl Fn(u64) -> bool + use<> {
        let (spread, rule, batch_size) = (self.topics.get(&topic).copied(), self.rule, self.batch_size);
        move |more| {
            spread.is_some_and(|Spread { bytes, is_left, .. }| {
                !rule
                    .goes_on(SoFar { bytes: bytes + more, needs_a_batch: is_left, is_open: true }, batch_size)
            })
        }
    }

    /// Counts what was appended: to a partition that was chosen for want of a key, or where it had to go.
    pub fn appended(&mut self, to: TopicPartition, had_to: bool, bytes: u64, begins_a_batch: bool) {
        let spread = self.topics.get_mut(&to.topic).filter(|spread| spread.partition == to.partition);
        let Some(spread) = spread else { return };
        match had_to {
            true => spread.is_left |= begins_a_batch,
            false => spread.bytes += bytes,
        }
    }

    /// Whether this record goes wherever the producer likes.
    pub fn is_free(&self, to: TopicPartition, key: Option<&[u8]>) -> bool {
        !to.is_known() && (key.is_none() || self.ignores_keys)
    }
}

/// The partition of a key (`BuiltInPartitioner.partitionForKey`).
pub fn partition_for_key(key: &[u8], partitions: i32) -> i32 {
    (murmur2(key) & i32::MAX) % partitions
}

/// The next partition for records without a key (`BuiltInPartitioner.nextPartition`): one of those that have a leader, or
/// of all if none has.
pub fn next_partition(available: &[i32], count: i32, load: Option<&Load>, random: i32) -> i32 {
    let random = random & i32::MAX;
    if let Some(load) = load {
        let weighed = random as u32 % load.0.last().expect("it has partitions").1;
        let next = load.0.partition_point(|(_, sum)| *sum <= weighed);
        return load.0[next].0;
    }
    match available.len() {
        0 => random % count,
        many => available[random as usize % many],
    }
}

/// How likely each partition is drawn (`PartitionLoadStats`): its number, and the sum of all weights up to its own.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Load(pub Vec<(i32, u32)>);

impl Load {
    /// From how many batches wait for each partition that has a leader. `None`: all are as likely, because all queues are
    /// equally long, or one is not known yet.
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
    let mut words = bytes.chunks_exact(4);
    for word in &mut words {
        let mut word = u32::from_le_bytes(word.try_into().expect("four bytes")).wrapping_mul(M);
        word ^= word >> 24;
        hash = hash.wrapping_mul(M) ^ word.wrapping_mul(M);
    }
    let rest = words.remainder();
    if !rest.is_empty() {
        let last = rest.iter().rev().fold(0, |all, byte| all << 8 | u32::from(*byte));
        hash = (hash ^ last).wrapping_mul(M);
    }
    hash ^= hash >> 13;
    hash = hash.wrapping_mul(M);
    (hash ^ hash >> 15) as i32
}
