//! `complete-target`: the target assignment of a consumer group fits what its members subscribe to.

use crate::base::groups::GroupView;
use crate::checkers::findings::{Breach, Context, Property, PropertyIndex, breach, exceptions};
use crate::history::observation::consumer_groups_seen::{MemberChange, member_changes};
use kafka::collections::{Collect, SortedMap};
use kafka::era::Release;
use kafka::group::consumer_group::{ConsumerGroup, MemberState};
use kafka::ids::TopicPartition;

pub(crate) const INFO: Property = Property {
    name: "complete-target",
    claim: "a target assignment for the current epoch of a consumer group gives each partition of the subscribed \
         topics to exactly one subscriber. No member that is revoking keeps a topic that it has unsubscribed from",
    broken: "the assignment of a consumer group does not fit its subscriptions",
    also_called: "CompleteTarget",
    source: "KIP-848",
    exceptions: Exception::ALL,
    ..Property::mechanism(PropertyIndex::complete_target, Release::new(4, 0, 0))
};

exceptions! {
    /// A target may be outdated after a change of the topics or of a pattern, but only until the coordinator has
    /// compared the group with its metadata, and has matched the group's patterns.
    ChangedTopics,
}

/// Returns what is wrong with the assignment of a consumer group. `previous` is a state that was checked with the same
/// topics.
pub(crate) fn check(
    view: GroupView<'_>,
    previous: Option<&ConsumerGroup>,
    group: &ConsumerGroup,
    context: &mut Context<'_>,
) -> Option<Breach> {
    unsubscribed(view, group).or_else(|| {
        if group.epoch != group.assignment_epoch
            || previous.is_some_and(|previous| has_same_target(previous, group))
        {
            return None;
        }
        let is_current = view.coordinator.has_compared_topics(view.name()) && group.has_matched_patterns();
        in_target(view, group).filter(|_| !context.excuses(Exception::ChangedTopics, !is_current))
    })
}

/// Returns whether two states of a group have the same target assignment for the same subscriptions.
fn has_same_target(before: &ConsumerGroup, now: &ConsumerGroup) -> bool {
    let keeps_subscription = |change: &MemberChange<'_>| {
        change.before.map(|member| &member.subscription) == change.now.map(|member| &member.subscription)
    };
    before.epoch == now.epoch
        && before.assignment_epoch == now.assignment_epoch
        && before.matches == now.matches
        && before.targets == now.targets
        && member_changes(&before.members, &now.members).iter().all(keeps_subscription)
}

fn unsubscribed(view: GroupView<'_>, group: &ConsumerGroup) -> Option<Breach> {
    // The topics that match a pattern change without a request of the member.
    let revoking =
        group.members.iter().filter(|(_, member)| member.assignment.state == MemberState::Unrevoked);
    revoking.filter(|(_, member)| member.subscription.pattern.is_none()).find_map(|(id, member)| {
        let assigned = view.coordinator.topics().named(member.assignment.assigned.keys());
        let kept = assigned.into_iter().find(|of| !member.subscription.topics.contains(of.topic.name()))?;
        let client = &member.subscription.client;
        Some(breach!({ partition: kept, member: id },
            "{client} has unsubscribed from {topic}, but is not told to revoke {partition}",
            topic = kept.topic))
    })
}

fn in_target(view: GroupView<'_>, group: &ConsumerGroup) -> Option<Breach> {
    let topics = view.coordinator.topics();
    let epoch = group.epoch;
    let mut owners = SortedMap::new();
    for (id, member) in &group.members {
        let client = &member.subscription.client;
        let subscribed = group.topics_of(&member.subscription);
        for partition in topics.named(group.target(id).iter()) {
            let recipient = if !subscribed.iter().any(|name| ***name == *partition.topic.name()) {
                format!("{client}, which does not subscribe to it")
            } else if let Some(other) = owners.insert(partition, client) {
                format!("both {other} and {client}")
            } else {
                continue;
            };
            return Some(breach!({ partition, member: id },
                "the target for epoch {epoch} gives {partition} to {recipient}"));
        }
    }
    let subscribed =
        group.members.values().flat_map(|member| group.topics_of(&member.subscription)).collect_set();
    let mut all = subscribed.into_iter().filter_map(|name| topics.get(name)).flat_map(|info| {
        (0..info.partitions).map(|partition| TopicPartition { topic: info.topic, partition })
    });
    let partition = all.find(|partition| !owners.contains_key(partition))?;
    Some(breach!(
        { partition },
        "the target for epoch {epoch} gives {partition} to no member, and no other target is due"
    ))
}
