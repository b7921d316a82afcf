//! `RoundRobinAssignor`: assigns the sorted partitions of all topics to the members in turn, skipping members that do
//! not subscribe to the topic.

use super::{Assigned, Group};
use crate::collections::{Collect, SortedSet};

/// Assigns partitions to members round-robin.
pub(super) fn assign<'a>(group: &Group<'a>) -> Assigned<'a> {
    let mut assigned = group.empty_assignment();
    let mut members: Vec<&str> = group.subscriptions.keys().copied().collect();
    group.era.rules.member_order.sort(&mut members, |member| group.subscription(member).instance.clone());
    let topics: SortedSet<_> = group
        .subscriptions
        .values()
        .flat_map(|subscription| subscription.topics.iter().copied())
        .collect_set();
    let mut next = 0;
    for topic in topics {
        for partition in group.partitions(topic) {
            while !group.subscription(members[next]).topics.contains(&topic) {
                next = (next + 1) % members.len();
            }
            assigned.get_mut(members[next]).expect("every member is in the map").push(partition);
            next = (next + 1) % members.len();
        }
    }
    assigned
}
