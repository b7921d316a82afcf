//! The assignors that compute the target assignment of a consumer group (`ConsumerGroupPartitionAssignor`).
//!
//! Their input is the previous target assignment, not what the members own. Where Kafka iterates over a hash map, the
//! members and topics are taken in the same order, so that the results are equal.

mod balance;
mod range;
mod uniform;

use super::consumer_group::Partitions;
use crate::collections::SortedMap;
use crate::config::ServerAssignor;
use crate::ids::TopicId;
use crate::rules::group::uniform_quota::UniformQuota;
use std::sync::Arc;

/// A member, as an assignor sees it.
pub struct Subscriber<'a> {
    /// The member id.
    pub id: &'a str,
    /// The `group.instance.id`.
    pub instance: Option<&'a str>,
    /// The partition count of each subscribed topic that exists.
    pub topics: SortedMap<TopicId, i32>,
    /// The member's previous target assignment.
    pub target: Arc<Partitions>,
}

impl Subscriber<'_> {
    /// Returns whether the previous target has a partition beyond the last one of a subscribed topic.
    pub(super) fn has_missing_partition(&self) -> bool {
        self.target.iter().any(|(topic, number)| self.topics.get(topic).is_some_and(|count| number >= count))
    }
}

/// Returns the new target assignment of each member. `is_homogeneous` says whether Kafka treats their subscriptions as
/// equal.
pub fn assign(
    assignor: ServerAssignor,
    members: &[Subscriber<'_>],
    is_homogeneous: bool,
    quota: UniformQuota,
) -> Vec<Partitions> {
    let targets = match assignor {
        ServerAssignor::Range => range::assign(members),
        ServerAssignor::Uniform if is_homogeneous => uniform::assign(members, quota),
        ServerAssignor::Uniform => balance::assign(members),
    };
    assert_each_partition_has_one_subscriber(members, &targets);
    if assignor == ServerAssignor::Uniform && is_homogeneous {
        let sizes = || targets.iter().map(Partitions::len);
        assert!(
            sizes().max() <= sizes().min().map(|least| least + 1),
            "the uniform assignment is not balanced"
        );
    }
    targets
}

fn assert_each_partition_has_one_subscriber(members: &[Subscriber<'_>], targets: &[Partitions]) {
    assert_eq!(members.len(), targets.len(), "each member needs a target assignment");
    let mut assigned = Partitions::new();
    for (member, target) in members.iter().zip(targets) {
        for (topic, number) in target {
            let is_subscribed = member.topics.get(topic).is_some_and(|count| number < count);
            assert!(is_subscribed, "member {} gets a partition that it does not subscribe to", member.id);
            assert!(assigned.insert((*topic, *number)), "two members get the same partition");
        }
    }
    let topics = subscribers_by_topic(members.iter().enumerate());
    let subscribed: usize = topics.values().map(|(count, _)| *count as usize).sum();
    assert_eq!(assigned.len(), subscribed, "no member gets one of the partitions");
}

/// Returns the partition count and the positions of the subscribers of each topic.
fn subscribers_by_topic<'a>(
    members: impl Iterator<Item = (usize, &'a Subscriber<'a>)>,
) -> SortedMap<TopicId, (i32, Vec<usize>)> {
    let mut topics = SortedMap::new();
    for (position, member) in members {
        for (id, count) in &member.topics {
            topics.entry(*id).or_insert_with(|| (*count, Vec::new())).1.push(position);
        }
    }
    topics
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::group::uniform_quota::UniformQuota::{FirstMembers, Owners};

    #[test]
    fn each_partition_goes_to_one_subscriber_and_a_second_run_moves_nothing() {
        let ids = ["a", "b", "c", "d", "e"];
        for case in 0..600_u32 {
            let is_homogeneous = case % 3 == 0;
            let topics = |member: u32| {
                let is_subscribed =
                    move |topic: &u32| is_homogeneous || (case / 3 * 37 + member * 11) >> topic & 1 == 1;
                (0..3)
                    .filter(is_subscribed)
                    .map(|topic| (TopicId(topic.into()), 1 + (case * (topic + 2) % 7) as i32))
                    .collect()
            };
            let assignor = if case % 2 == 0 { ServerAssignor::Uniform } else { ServerAssignor::Range };
            let mut members: Vec<Subscriber<'_>> = Vec::new();
            for (number, id) in (0..).zip(ids) {
                members.push(Subscriber {
                    id,
                    instance: None,
                    topics: topics(number),
                    target: Arc::default(),
                });
                let targets = assign(assignor, &members, is_homogeneous, Owners);
                for (member, target) in members.iter_mut().zip(&targets) {
                    member.target = Arc::new(target.clone());
                }
                assert_eq!(assign(assignor, &members, is_homogeneous, Owners), targets, "{case}");
            }
        }
    }

    #[test]
    fn kafka_4_0_0_gives_the_extra_partition_to_the_first_member() {
        let member = |id, numbers: &[i32]| Subscriber {
            id,
            instance: None,
            topics: SortedMap::from([(TopicId(1), 3)]),
            target: Arc::new(numbers.iter().map(|number| (TopicId(1), *number)).collect()),
        };
        let members = [member("a", &[0]), member("b", &[1, 2])];
        let first = |quota| assign(ServerAssignor::Uniform, &members, true, quota)[0].len();
        assert_eq!([FirstMembers, Owners].map(first), [2, 1]);
    }
}
