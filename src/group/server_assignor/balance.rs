//! The assignor `uniform` for members with different subscriptions (`UniformHeterogeneousAssignmentBuilder`).
//!
//! 1. Each member keeps its partitions of the topics to which it still subscribes.
//! 2. Each partition without an owner goes to a subscriber with the fewest partitions.
//! 3. Topic by topic, partitions move from the subscribers with the most to those with the fewest, until they differ by
//!    at most one. This is repeated while it moves anything.

use super::{Subscriber, subscribers_by_topic};
use crate::collections::{Collect, SharedSort, SortedMap};
use crate::group::consumer_group::Partitions;
use crate::ids::TopicId;
use std::cmp::Ordering;

/// The most passes over all topics.
const MOST_PASSES: usize = 16;

struct Topic {
    id: TopicId,
    /// The positions of the subscribers among the members.
    subscribers: Vec<usize>,
    /// The position of each partition's owner.
    owners: Vec<Option<usize>>,
}

impl Topic {
    /// Orders topics by their partitions per subscriber, descending; then by their subscribers; then by their id, as
    /// two signed numbers.
    fn compare(&self, other: &Topic) -> Ordering {
        let rest = |topic: &Topic| (topic.subscribers.len(), (topic.id.0 >> 64) as i64, topic.id.0 as i64);
        let [own, others] =
            [(self, other), (other, self)].map(|(one, two)| one.owners.len() * two.subscribers.len());
        others.cmp(&own).then(rest(self).cmp(&rest(other)))
    }
}

pub(super) fn assign(members: &[Subscriber<'_>]) -> Vec<Partitions> {
    let new =
        |(id, (count, subscribers))| (id, Topic { id, subscribers, owners: vec![None; count as usize] });
    let mut topics: SortedMap<TopicId, Topic> =
        subscribers_by_topic(members.iter().enumerate()).into_iter().map(new).collect_map();
    let mut loads = vec![0; members.len()];
    for (position, member) in members.iter().enumerate() {
        for (id, number) in member.target.iter().filter(|(id, _)| member.topics.contains_key(id)) {
            if let Some(owner) = topics.get_mut(id).and_then(|topic| topic.owners.get_mut(*number as usize)) {
                (*owner, loads[position]) = (Some(position), loads[position] + 1);
            }
        }
    }
    let mut topics: Vec<Topic> = topics.into_values().collect();
    topics.shared_sort_by(Topic::compare);
    for topic in &mut topics {
        let mut ranking = Ranking::new(&topic.subscribers, &loads);
        for owner in topic.owners.iter_mut().filter(|owner| owner.is_none()) {
            let member = ranking.next_lightest(&loads);
            (*owner, loads[member]) = (Some(member), loads[member] + 1);
        }
    }
    let mut shared: Vec<&mut Topic> = topics.iter_mut().filter(|topic| topic.subscribers.len() > 1).collect();
    let mut last_moved = None;
    for index in (0..MOST_PASSES).flat_map(|_| 0..shared.len()).collect::<Vec<_>>() {
        if last_moved == Some(index) {
            break;
        }
        if balance(shared[index], &mut loads) || last_moved.is_none() {
            last_moved = Some(index);
        }
    }
    let mut targets = vec![Partitions::new(); members.len()];
    for topic in topics {
        (0..).zip(topic.owners).for_each(|(number, owner)| {
            owner.into_iter().for_each(|owner| _ = targets[owner].insert((topic.id, number)))
        });
    }
    targets
}

/// Moves partitions of a topic between its subscribers. Each gives up its highest first. Returns whether any moved.
fn balance(topic: &mut Topic, loads: &mut [i64]) -> bool {
    let mut ranking = Ranking::new(&topic.subscribers, loads);
    if loads[ranking.members[ranking.members.len() - 1]] - loads[ranking.members[0]] <= 1 {
        return false;
    }
    let mut owned = SortedMap::<Option<usize>, Vec<usize>>::new();
    topic.owners.iter().enumerate().for_each(|(number, owner)| owned.entry(*owner).or_default().push(number));
    let mut has_moved = false;
    while let Some(giver) = ranking.next_heaviest(loads) {
        let Some(number) = owned.get_mut(&Some(giver)).and_then(Vec::pop) else {
            ranking.exclude_heaviest();
            continue;
        };
        let taker = ranking.next_lightest(loads);
        if ranking.heavy_load - ranking.light_load <= 1 {
            break;
        }
        (topic.owners[number], has_moved) = (Some(taker), true);
        loads[giver] -= 1;
        loads[taker] += 1;
    }
    has_moved
}

/// The subscribers of a topic, ordered by their number of partitions. The members with the fewest take turns at getting
/// one, and members join those turns as the others reach their load. The same holds for the members with the most.
struct Ranking {
    members: Vec<usize>,
    /// The members before this position take turns at getting a partition.
    light_end: usize,
    /// The load of those members at the start of their current round, and the position of the next one.
    light_load: i64,
    next_light: usize,
    /// The members that take turns at giving up a partition. Those after them have none left of this topic.
    heavy: std::ops::Range<usize>,
    /// The load of those members at the start of their current round, and the position of the latest one.
    heavy_load: i64,
    last_heavy: usize,
}

impl Ranking {
    fn new(subscribers: &[usize], loads: &[i64]) -> Ranking {
        let mut members = subscribers.to_vec();
        members.shared_sort_by_key(|member| (loads[*member], *member));
        let end = members.len();
        let (light_load, heavy_load) = (loads[members[0]] - 1, loads[members[end - 1]] + 1);
        Ranking {
            members,
            light_end: 0,
            light_load,
            next_light: 0,
            heavy: end..end,
            heavy_load,
            last_heavy: end,
        }
    }

    fn next_lightest(&mut self, loads: &[i64]) -> usize {
        if self.next_light >= self.light_end {
            (self.light_load, self.next_light) = (self.light_load + 1, 0);
            let rest = self.members[self.light_end..].iter();
            self.light_end += rest.take_while(|member| loads[**member] == self.light_load).count();
        }
        self.next_light += 1;
        self.members[self.next_light - 1]
    }

    fn next_heaviest(&mut self, loads: &[i64]) -> Option<usize> {
        if self.last_heavy <= self.heavy.start {
            let rest = &self.members[..self.heavy.start];
            self.heavy_load = match rest.last() {
                Some(next) if self.heavy.is_empty() => loads[*next],
                _ => self.heavy_load - 1,
            };
            self.heavy.start -=
                rest.iter().rev().take_while(|member| loads[**member] == self.heavy_load).count();
            self.last_heavy = self.heavy.end;
        }
        self.last_heavy = self.last_heavy.checked_sub(1)?;
        Some(self.members[self.last_heavy])
    }

    /// Removes the latest of the heaviest members from their turns.
    fn exclude_heaviest(&mut self) {
        self.heavy.end -= 1;
        self.members.swap(self.last_heavy, self.heavy.end);
    }
}
