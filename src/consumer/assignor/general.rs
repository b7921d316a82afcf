//! The sticky assignment for members with different subscriptions (`generalAssign`). Up to Kafka 2.5.0 it is used for
//! all groups.
//!
//! 1. Every member keeps its current partitions, except those that it can no longer own, for example because it has
//!    unsubscribed.
//! 2. Each unassigned partition goes to the subscriber of its topic that has the fewest partitions.
//! 3. Partitions move one at a time to members that have fewer partitions, until no move helps ([`Balancer`]).
//! 4. If the moves did not improve the balance, they are undone.
//!
//! Three details differ between Kafka releases (release-dependent rule `sticky-assignor`):
//!
//! - which of the partitions that members report as owned the assignor accepts;
//! - the order in which the assignor considers partitions;
//! - whether previously unassigned partitions move first.

use super::movements::PartitionMovements;
use super::racks::RackInfo;
use super::{Assigned, Group, Thrown, remove_first};
use crate::collections::{Collect, SharedSort, SortedMap, SortedSet};
use crate::ids::{Topic, TopicPartition};
use crate::java_map::{JavaMap, JavaSet};

/// The previous owner of each partition: a member id, and the group generation in which that member owned the
/// partition.
pub(super) type Previous<'a> = JavaMap<TopicPartition, (&'a str, i32)>;

/// Members sorted by their number of partitions, then by member id (`SubscriptionComparator`).
type ByLoad<'a> = SortedSet<(usize, &'a str)>;

/// Computes a sticky assignment with Kafka's general algorithm, which allows members to have different subscriptions.
/// `current` has the partitions that each member owns now. `previous` has the owners from older group generations.
pub(super) fn assign<'a>(
    group: &Group<'a>,
    racks: &RackInfo<'a>,
    current: Assigned<'a>,
    previous: Previous<'a>,
) -> Result<Assigned<'a>, Thrown> {
    let is_fresh = current.is_empty();
    if group.era.rules.sticky_assignor.needs_a_partition() && !is_fresh && group.total() == 0 {
        return Err(Thrown::NoSuchElement);
    }
    let mut balancer = Balancer::new(group, racks, current, previous);
    let sorted = if group.era.rules.sticky_assignor.sorts_by_load() && !is_fresh && balancer.all_alike() {
        balancer.sort_by_load()
    } else {
        balancer.sort_by_members()
    };
    let unassigned = balancer.keep_claims(&sorted);
    balancer.balance(sorted, unassigned)?;
    Ok(balancer.current)
}

struct Balancer<'g, 'a> {
    group: &'g Group<'a>,
    racks: &'g RackInfo<'a>,
    /// The members that subscribe to each topic.
    members: JavaMap<Topic, Vec<&'a str>>,
    /// The existing topics that each member subscribes to.
    topics: JavaMap<&'a str, Vec<Topic>>,
    current: Assigned<'a>,
    previous: Previous<'a>,
    /// The current owner of each partition.
    owner: SortedMap<TopicPartition, &'a str>,
    by_load: ByLoad<'a>,
    movements: PartitionMovements<'a>,
    /// Whether the sticky assignor has taken a partition away from its current owner. This happens if the owner has
    /// unsubscribed from the topic, or if the owner's rack has no replica of the partition.
    revocation: bool,
}

impl<'g, 'a> Balancer<'g, 'a> {
    fn new(
        group: &'g Group<'a>,
        racks: &'g RackInfo<'a>,
        mut current: Assigned<'a>,
        previous: Previous<'a>,
    ) -> Balancer<'g, 'a> {
        let mut members = JavaMap::with_capacity(group.partitions.len());
        for topic in group.partitions.keys() {
            members.put(*topic, Vec::new());
        }
        let mut topics = JavaMap::with_capacity(group.subscriptions.len());
        if group.era.rules.sticky_assignor.maps_partitions() {
            topics = JavaMap::default();
        }
        for (member, subscription) in group.subscriptions.iter() {
            let known: Vec<Topic> =
                subscription.topics.iter().copied().filter(|topic| group.count(*topic).is_some()).collect();
            for topic in &known {
                members.get_mut(*topic).expect("every existing subscribed topic is in the map").push(*member);
            }
            topics.put(*member, known);
            if !current.contains(member) {
                current.put(*member, Vec::new());
            }
        }
        let mut owner = SortedMap::new();
        for (member, partitions) in current.iter() {
            for partition in partitions {
                owner.insert(*partition, *member);
            }
        }
        Balancer {
            group,
            racks,
            members,
            topics,
            current,
            previous,
            owner,
            by_load: ByLoad::new(),
            movements: PartitionMovements::default(),
            revocation: false,
        }
    }

    fn load(&self, member: &str) -> Result<usize, Thrown> {
        self.current.get(member).map(Vec::len).ok_or(Thrown::NullPointer)
    }

    fn members_of(&self, topic: Topic) -> &[&'a str] {
        self.members.get(topic).map_or(&[], Vec::as_slice)
    }

    /// Returns all partitions in the iteration order of a Java `HashMap`, which is the order that Kafka uses up to 2.8.
    fn in_map_order(&self) -> Vec<TopicPartition> {
        let mut all = JavaSet::default();
        for topic in self.group.partitions.keys() {
            for partition in self.group.partitions(*topic) {
                all.add(partition);
            }
        }
        all.keys().copied().collect()
    }

    /// Whether all group members subscribe to the same topics, and all of those topics have the same subscribers.
    fn all_alike(&self) -> bool {
        let mut members = self.members.values().map(|members| members.iter().copied().collect_set());
        let mut topics = self.topics.values().map(|topics| topics.iter().copied().collect_set());
        let (first_members, first_topics) = (members.next(), topics.next());
        members.all(|members| Some(members) == first_members)
            && topics.all(|topics| Some(topics) == first_topics)
    }

    /// Returns the partitions in the order in which the sticky assignor considers moving them. The list is built by
    /// repeatedly taking a partition from the group member that has the most partitions left. Unassigned partitions
    /// come last.
    fn sort_by_load(&self) -> Vec<TopicPartition> {
        let mut left = self.current.clone();
        for (_, partitions) in left.iter_mut() {
            partitions.retain(|partition| self.exists(*partition));
        }
        let mut by_load: ByLoad<'a> = left.iter().map(|(member, left)| (left.len(), *member)).collect_set();
        let mut sorted = Vec::new();
        while let Some((_, member)) = by_load.pop_last() {
            let left = left.get_mut(member).expect("every member in `by_load` is in the assignment");
            let moved_before = self.previous.keys().copied().find(|partition| left.contains(partition));
            let Some(partition) = moved_before.or(left.first().copied()) else { continue };
            remove_first(left, partition);
            sorted.push(partition);
            by_load.insert((left.len(), member));
        }
        for partition in self.in_map_order() {
            if !sorted.contains(&partition) {
                sorted.push(partition);
            }
        }
        sorted
    }

    /// Orders partitions by their number of subscribers, fewest first.
    fn sort_by_members(&self) -> Vec<TopicPartition> {
        let topics = self.group.partitions.keys().copied();
        let mut all: Vec<TopicPartition> = topics.flat_map(|topic| self.group.partitions(topic)).collect();
        all.shared_sort_by_key(|partition| (self.members_of(partition.topic).len(), *partition));
        all
    }

    fn exists(&self, partition: TopicPartition) -> bool {
        self.group.count(partition.topic).is_some_and(|count| partition.partition < count)
    }

    /// Removes from each member the partitions that it can no longer own, for example because it has unsubscribed from
    /// their topic. Returns the unassigned partitions, in the order of `sorted`.
    fn keep_claims(&mut self, sorted: &[TopicPartition]) -> Vec<TopicPartition> {
        let rule = self.group.era.rules.sticky_assignor;
        let by_partition = rule.maps_partitions();
        let claimants: Vec<&str> = self.current.keys().copied().collect();
        let mut kept = Vec::new();
        for member in claimants {
            let partitions =
                self.current.get_mut(member).expect("the member is a key of the current assignment");
            let Some(subscription) = self.group.subscriptions.get(member) else {
                for partition in partitions.iter() {
                    self.owner.remove(partition);
                }
                self.current.remove(member);
                continue;
            };
            for partition in std::mem::take(partitions) {
                let count = self.group.count(partition.topic);
                if count.is_none_or(|count| by_partition && partition.partition >= count) {
                    self.owner.remove(&partition);
                } else if !subscription.topics.contains(&partition.topic)
                    || self.racks.mismatch(member, partition)
                {
                    self.revocation = true;
                } else {
                    partitions.push(partition);
                    kept.push(partition);
                }
            }
        }
        if by_partition {
            let mut unassigned = sorted.to_vec();
            for partition in kept {
                remove_first(&mut unassigned, partition);
            }
            return unassigned;
        }
        kept.shared_sort_by_key(|partition| (self.members_of(partition.topic).len(), *partition));
        without(sorted, &kept)
    }

    /// Assigns a partition to the group member that has the fewest partitions, among those that subscribe to its topic.
    /// If `near` is true, the member must also be in a rack that has a replica of the partition. Returns whether such a
    /// member was found.
    fn assign_one(&mut self, partition: TopicPartition, near: bool) -> Result<bool, Thrown> {
        let fits = |(_, member): &&(usize, &'a str)| {
            self.topics.get(member).is_some_and(|topics| topics.contains(&partition.topic))
                && !(near && self.racks.mismatch(member, partition))
        };
        let Some((load, member)) = self.by_load.iter().find(fits).copied() else { return Ok(false) };
        self.by_load.remove(&(load, member));
        self.current.get_mut(member).ok_or(Thrown::NullPointer)?.push(partition);
        self.owner.insert(partition, member);
        self.by_load.insert((load + 1, member));
        Ok(true)
    }

    fn balance(
        &mut self,
        mut sorted: Vec<TopicPartition>,
        mut unassigned: Vec<TopicPartition>,
    ) -> Result<(), Thrown> {
        let rule = self.group.era.rules.sticky_assignor;
        self.by_load = self.current.iter().map(|(member, has)| (has.len(), *member)).collect_set();
        let initializing = self.by_load.last().is_none_or(|(most, _)| *most == 0);
        let mut left = unassigned.clone();
        if self.racks.is_used() {
            let mut far = Vec::new();
            for partition in left {
                if !self.assign_one(partition, true)? {
                    far.push(partition);
                }
            }
            left = far;
        }
        for partition in left {
            self.assign_one(partition, false)?;
        }
        // Exclude from balancing the partitions and members whose assignment cannot change. These are the partitions
        // whose topic has only one subscriber, and the members that can neither give up nor receive a partition.
        let movable = |partition: &TopicPartition| self.members_of(partition.topic).len() >= 2;
        sorted.retain(movable);
        unassigned.retain(movable);
        let mut fixed: JavaMap<&'a str, Vec<TopicPartition>> = JavaMap::default();
        for member in self.topics.keys().copied().collect::<Vec<_>>() {
            if !self.can_take_part(member)? {
                let load = self.load(member)?;
                self.by_load.remove(&(load, member));
                fixed.put(member, self.current.remove(member).ok_or(Thrown::NullPointer)?);
            }
        }
        let before = copy(&self.current);
        if rule.moves_unassigned_first() && !self.revocation {
            self.reassign_all(&unassigned)?;
        }
        let moved = self.reassign_all(&sorted)?;
        if !initializing && moved && score(&self.current) >= score(&before) {
            self.current.clear();
            for (member, partitions) in before.iter() {
                self.current.put(*member, partitions.clone());
            }
        }
        for (member, partitions) in fixed.iter() {
            self.current.put(*member, partitions.clone());
        }
        Ok(())
    }

    /// Returns the total number of partitions of the topics that a member subscribes to.
    fn most(&self, member: &str) -> usize {
        let topics = self.topics.get(member).map_or(&[][..], Vec::as_slice);
        topics.iter().map(|topic| self.group.count(*topic).unwrap_or(0) as usize).sum()
    }

    fn can_take_part(&self, member: &str) -> Result<bool, Thrown> {
        let has = self.current.get(member).ok_or(Thrown::NullPointer)?;
        let can_give = has.iter().any(|partition| self.members_of(partition.topic).len() >= 2);
        Ok(has.len() < self.most(member) || can_give)
    }

    fn is_balanced(&self) -> Result<bool, Thrown> {
        let (least, most) = match (self.by_load.first(), self.by_load.last()) {
            (Some((least, _)), Some((most, _))) => (*least, *most),
            _ => return Ok(true),
        };
        if least + 1 >= most {
            return Ok(true);
        }
        let mut owners: SortedMap<TopicPartition, &str> = SortedMap::new();
        for (member, partitions) in self.current.iter() {
            owners.extend(partitions.iter().map(|partition| (*partition, *member)));
        }
        let gap = self.group.era.rules.sticky_assignor.gap_to_move();
        for (load, member) in &self.by_load {
            let has = self.current.get(member).ok_or(Thrown::NullPointer)?;
            if *load == self.most(member) {
                continue;
            }
            for topic in self.topics.get(member).into_iter().flatten() {
                for partition in self.group.partitions(*topic) {
                    if has.contains(&partition) {
                        continue;
                    }
                    let other = owners.get(&partition).ok_or(Thrown::NullPointer)?;
                    if load + gap <= self.load(other)? {
                        return Ok(false);
                    }
                }
            }
        }
        Ok(true)
    }

    /// Moves partitions between members until no further move improves the balance (`performReassignments`). Returns
    /// whether any partition moved.
    fn reassign_all(&mut self, partitions: &[TopicPartition]) -> Result<bool, Thrown> {
        let mut any = false;
        loop {
            let mut modified = false;
            for partition in partitions {
                if self.is_balanced()? {
                    break;
                }
                modified |= self.reassign(*partition)?;
            }
            any |= modified;
            if !modified {
                return Ok(any);
            }
        }
    }

    fn reassign(&mut self, partition: TopicPartition) -> Result<bool, Thrown> {
        let member = *self.owner.get(&partition).ok_or(Thrown::NullPointer)?;
        let load = self.load(member)?;
        if let Some((before, _)) = self.previous.get(partition).copied()
            && load > self.load(before)? + 1
        {
            self.reassign_to(partition, before)?;
            return Ok(true);
        }
        let near = |rack: Option<&str>| rack.is_some_and(|rack| self.racks.has_replica(rack, partition));
        let others = self.members_of(partition.topic);
        let mut may_move = false;
        if near(self.racks.rack(member)) {
            for other in others.iter().filter(|other| near(self.racks.rack(other))) {
                may_move |= load > self.load(other)? + 1;
                if may_move {
                    break;
                }
            }
        }
        if !may_move {
            for other in others {
                may_move |= load > self.load(other)? + 1;
                if may_move {
                    break;
                }
            }
        }
        if !may_move {
            return Ok(false);
        }
        // Move the partition, because another subscriber of its topic has at least two partitions fewer than its owner.
        // Give it to the subscriber with the fewest partitions, even if the search above found a different one.
        let takes = |(_, member): &&(usize, &'a str)| {
            self.topics.get(member).is_some_and(|topics| topics.contains(&partition.topic))
        };
        let (_, to) = self.by_load.iter().find(takes).copied().ok_or(Thrown::NullPointer)?;
        self.reassign_to(partition, to)?;
        Ok(true)
    }

    fn reassign_to(&mut self, partition: TopicPartition, to: &'a str) -> Result<(), Thrown> {
        let from = *self.owner.get(&partition).ok_or(Thrown::NullPointer)?;
        let partition = self.movements.actual(partition, from, to)?;
        let from = *self.owner.get(&partition).ok_or(Thrown::NullPointer)?;
        for member in [from, to] {
            let load = self.load(member)?;
            self.by_load.remove(&(load, member));
        }
        self.movements.moves(partition, from, to);
        remove_first(self.current.get_mut(from).ok_or(Thrown::NullPointer)?, partition);
        self.current.get_mut(to).ok_or(Thrown::NullPointer)?.push(partition);
        self.owner.insert(partition, to);
        for member in [to, from] {
            let load = self.load(member)?;
            self.by_load.insert((load, member));
        }
        Ok(())
    }
}

/// Copies an assignment into a new map, in the iteration order of the old map (`deepCopy`).
fn copy<'a>(assigned: &Assigned<'a>) -> Assigned<'a> {
    let mut copy = JavaMap::default();
    for (member, partitions) in assigned.iter() {
        copy.put(*member, partitions.clone());
    }
    copy
}

/// Returns the imbalance of an assignment. For each pair of members, take the difference between their numbers of
/// partitions. The imbalance is the sum of these differences.
fn score(assigned: &Assigned<'_>) -> usize {
    let loads: Vec<usize> = assigned.values().map(Vec::len).collect();
    let pairs = loads
        .iter()
        .enumerate()
        .flat_map(|(index, load)| loads[index + 1..].iter().map(move |other| load.abs_diff(*other)));
    pairs.sum()
}

/// Returns the unassigned partitions: those in `all` that are not in `assigned`.
///
/// As in Kafka, the two lists are compared in a single pass, so they must have the same sort order. The pass stops
/// advancing in `assigned` at an entry that is a duplicate or is not in `all`. The partitions after that entry then
/// count as unassigned.
pub(super) fn without(all: &[TopicPartition], assigned: &[TopicPartition]) -> Vec<TopicPartition> {
    let mut next = assigned.iter().peekable();
    let mut left = Vec::new();
    for partition in all {
        if next.peek().is_some_and(|next| *next == partition) {
            next.next();
        } else {
            left.push(*partition);
        }
    }
    left
}
