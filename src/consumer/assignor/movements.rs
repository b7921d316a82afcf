//! The partitions that a sticky assignor has moved between members so far (`PartitionMovements`). The assignor uses
//! them to avoid swapping two partitions of one topic. Suppose that partition 0 has moved from member A to member B. If
//! partition 1 is about to move from B to A, the assignor moves partition 0 back instead.

use super::Thrown;
use crate::collections::SortedMap;
use crate::ids::{Topic, TopicPartition};
use crate::java_map::{JavaHash, JavaMap, JavaSet};

/// The source and the destination member of a partition move (`ConsumerPair`).
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
struct Pair<'a> {
    from: &'a str,
    to: &'a str,
}

impl JavaHash for Pair<'_> {
    fn java_hash(&self) -> i32 {
        let with_from = 31i32.wrapping_add(self.from.java_hash());
        with_from.wrapping_mul(31).wrapping_add(self.to.java_hash())
    }
}

/// The partition moves made while computing one assignment.
#[derive(Default)]
pub(super) struct PartitionMovements<'a> {
    by_topic: SortedMap<Topic, JavaMap<Pair<'a>, JavaSet<TopicPartition>>>,
    moved: SortedMap<TopicPartition, Pair<'a>>,
}

impl<'a> PartitionMovements<'a> {
    fn forget(&mut self, partition: TopicPartition) -> Option<Pair<'a>> {
        let pair = self.moved.remove(&partition)?;
        let of_topic = self.by_topic.get_mut(&partition.topic)?;
        let of_pair = of_topic.get_mut(pair)?;
        of_pair.remove(partition);
        if of_pair.is_empty() {
            of_topic.remove(pair);
        }
        if of_topic.is_empty() {
            self.by_topic.remove(&partition.topic);
        }
        Some(pair)
    }

    fn add(&mut self, partition: TopicPartition, pair: Pair<'a>) {
        self.moved.insert(partition, pair);
        let of_topic = self.by_topic.entry(partition.topic).or_default();
        if !of_topic.contains(pair) {
            of_topic.put(pair, JavaSet::default());
        }
        of_topic.get_mut(pair).expect("the pair was inserted above").add(partition);
    }

    /// Remembers that the assignor has moved a partition between two group members. Successive moves of one partition
    /// are merged into a single move from its original owner.
    pub(super) fn moves(&mut self, partition: TopicPartition, from: &'a str, to: &'a str) {
        match self.forget(partition) {
            None => self.add(partition, Pair { from, to }),
            Some(before) if before.from != to => self.add(partition, Pair { from: before.from, to }),
            Some(_) => {}
        }
    }

    /// Returns the partition that the sticky assignor should move from one member to another, which is normally
    /// `partition`. However, a partition of the same topic may already have moved in the opposite direction. That
    /// partition is then returned, so that the earlier move is undone.
    pub(super) fn actual(
        &self,
        partition: TopicPartition,
        from: &'a str,
        to: &'a str,
    ) -> Result<TopicPartition, Thrown> {
        let Some(of_topic) = self.by_topic.get(&partition.topic) else { return Ok(partition) };
        let from = self.moved.get(&partition).map_or(from, |pair| pair.from);
        let Some(back) = of_topic.get(Pair { from: to, to: from }) else { return Ok(partition) };
        back.keys().next().copied().ok_or(Thrown::NullPointer)
    }
}
