//! `RangeAssignor`: divides the partitions of each topic into consecutive ranges, one per member in order. The first
//! members get the remainder. From 3.5 on, members prefer partitions with a replica in their rack (KIP-881).

use super::racks::is_rack_aware;
use super::{Assigned, Group};
use crate::collections::{Collect, SortedMap, SortedSet};
use crate::ids::{Topic, TopicPartition};
use crate::java_map::{Grouping, JavaMap};

/// Assigns ranges of partitions, topic by topic.
pub(super) fn assign<'a>(group: &Group<'a>) -> Assigned<'a> {
    let mut by_topic = members_by_topic(group);
    for (_, members) in by_topic.iter_mut() {
        group.era.rules.member_order.sort(members, |member| group.subscription(member).instance.clone());
    }
    let mut assigned = group.empty_assignment();
    if !group.era.rules.range_assignor.knows_racks() {
        let topics: Vec<Topic> = by_topic.keys().copied().collect();
        for topic in topics {
            let members = by_topic.get(topic).expect("the topic is a key of the map");
            let Some(count) = group.count(topic) else { continue };
            TopicState::new(group, topic, count, members).assign_ranges(|_, _| true, &mut assigned);
        }
        return assigned;
    }
    let mut states: Vec<TopicState<'a>> = Vec::new();
    for (topic, count) in group.partitions.iter() {
        let members = by_topic.get(*topic).expect("every topic in `group.partitions` has a subscriber");
        states.push(TopicState::new(group, *topic, *count, members));
    }
    let use_racks = states.iter().any(|state| state.needs_racks);
    if use_racks {
        assign_with_racks(&mut states, &mut assigned);
    }
    for state in &mut states {
        state.assign_ranges(|_, _| true, &mut assigned);
    }
    if use_racks {
        for (_, partitions) in assigned.iter_mut() {
            partitions.sort_unstable();
        }
    }
    assigned
}

/// Returns the subscribers of each topic, in the iteration order of a Java `HashMap`.
fn members_by_topic<'a>(group: &Group<'a>) -> JavaMap<Topic, Vec<&'a str>> {
    let by = Grouping::of(group.era);
    let mut by_topic = JavaMap::default();
    for (member, subscription) in group.subscriptions.iter() {
        for topic in &subscription.topics {
            by_topic.group(by, *topic, Vec::new).push(*member);
        }
    }
    by_topic
}

/// Assigns partitions to members by rack (KAFKA-14891). Topics with the same subscribers and partition count stay
/// co-partitioned: one member gets partition N of all these topics. That member's rack must have a replica of each of
/// these partitions.
fn assign_with_racks<'a>(states: &mut [TopicState<'a>], assigned: &mut Assigned<'a>) {
    let mut alike: SortedMap<(Vec<&str>, usize), Vec<usize>> = SortedMap::new();
    for (index, state) in states.iter().enumerate() {
        let members = state.members.iter().map(|(member, _)| *member).collect();
        alike.entry((members, state.racks.len())).or_default().push(index);
    }
    for ((members, count), indexes) in alike {
        if let [index] = indexes[..] {
            let state = &mut states[index];
            if state.needs_racks {
                let racks = state.racks.clone();
                let of_member = state.members.clone();
                state.assign_ranges(
                    |member, partition| matches(&of_member, &racks, member, partition),
                    assigned,
                );
            }
            continue;
        }
        let mut remaining = members;
        for partition in 0..count as i32 {
            let fits = |state: &TopicState<'_>, member: &str| {
                let partition = TopicPartition { topic: state.topic, partition };
                matches(&state.members, &state.racks, member, partition) && state.may_take(member) > 0
            };
            let found = remaining
                .iter()
                .copied()
                .find(|member| indexes.iter().all(|index| fits(&states[*index], member)));
            let Some(member) = found else { continue };
            for index in &indexes {
                let partition = TopicPartition { topic: states[*index].topic, partition };
                states[*index].take(member, &[partition], assigned);
            }
            if indexes.iter().all(|index| states[*index].may_take(member) == 0) {
                remaining.retain(|known| *known != member);
                if remaining.is_empty() {
                    break;
                }
            }
        }
    }
}

/// The replica racks of each partition of a topic. Empty if no subscriber has a rack.
type Racks<'a> = SortedMap<TopicPartition, SortedSet<&'a str>>;

/// Returns whether rack-aware assignment may give this partition to this member. It may if the member has no
/// `client.rack`, or if the partition has a replica in the member's rack.
fn matches(
    members: &[(&str, Option<&str>)],
    racks: &Racks<'_>,
    member: &str,
    partition: TopicPartition,
) -> bool {
    let rack = members.iter().find(|(known, _)| *known == member).and_then(|(_, rack)| *rack);
    rack.is_none_or(|rack| racks.get(&partition).is_some_and(|racks| racks.contains(rack)))
}

/// The state of one topic during range assignment (`TopicAssignmentState`).
struct TopicState<'a> {
    topic: Topic,
    /// The group members that subscribe to the topic, in assignment order, each with its rack.
    members: Vec<(&'a str, Option<&'a str>)>,
    racks: Racks<'a>,
    needs_racks: bool,
    unassigned: Vec<TopicPartition>,
    taken: Vec<i32>,
    /// The minimum number of partitions per member.
    each: i32,
    /// The number of members that can still get one partition more than the minimum. Such members exist when the
    /// topic's partitions do not divide evenly among the members.
    extra: i32,
}

impl<'a> TopicState<'a> {
    fn new(group: &Group<'a>, topic: Topic, count: i32, members: &[&'a str]) -> TopicState<'a> {
        let rack = |member: &str| group.subscription(member).rack.as_deref().filter(|rack| !rack.is_empty());
        let mut named: Vec<(&str, Option<&str>)> = Vec::new();
        for member in members {
            if named.iter().all(|(known, _)| known != member) {
                named.push((member, rack(member)));
            }
        }
        let consumer_racks: SortedSet<&str> = named.iter().filter_map(|(_, rack)| *rack).collect_set();
        let racks: Racks<'a> = if consumer_racks.is_empty() {
            SortedMap::new()
        } else {
            let of = |partition| (partition, group.racks(partition).into_iter().collect_set());
            group.partitions(topic).map(of).collect_map()
        };
        let number = named.len() as i32;
        TopicState {
            topic,
            needs_racks: is_rack_aware(&consumer_racks, racks.values()),
            racks,
            unassigned: group.partitions(topic).collect(),
            taken: vec![0; named.len()],
            members: named,
            each: count / number,
            extra: count % number,
        }
    }

    fn index(&self, member: &str) -> usize {
        self.members
            .iter()
            .position(|(known, _)| *known == member)
            .expect("the member subscribes to this topic")
    }

    /// Returns how many more partitions of the topic a member may get.
    fn may_take(&self, member: &str) -> i32 {
        (self.each + i32::from(self.extra > 0) - self.taken[self.index(member)]).max(0)
    }

    fn take(&mut self, member: &'a str, partitions: &[TopicPartition], assigned: &mut Assigned<'a>) {
        assigned.get_mut(member).expect("every member is in the map").extend(partitions);
        let index = self.index(member);
        self.taken[index] += partitions.len() as i32;
        if self.taken[index] > self.each {
            self.extra -= 1;
        }
        self.unassigned.retain(|partition| !partitions.contains(partition));
    }

    /// Gives each group member in turn its share of the topic's unassigned partitions. A member gets a partition only
    /// if `may(member, partition)` returns true.
    fn assign_ranges(&mut self, may: impl Fn(&str, TopicPartition) -> bool, assigned: &mut Assigned<'a>) {
        for index in 0..self.members.len() {
            let member = self.members[index].0;
            let at_most = self.may_take(member) as usize;
            let fitting = self.unassigned.iter().copied().filter(|partition| may(member, *partition));
            let partitions: Vec<TopicPartition> = fitting.take(at_most).collect();
            if !partitions.is_empty() {
                self.take(member, &partitions, assigned);
            }
        }
    }
}
