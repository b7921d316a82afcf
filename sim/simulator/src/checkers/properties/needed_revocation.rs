//! `needed-revocation`: a member of a consumer group never has to revoke a partition that stays in its target.

use crate::base::groups::GroupView;
use crate::checkers::findings::{Breach, Property, PropertyIndex, breach};
use crate::history::observation::consumer_groups_seen::{MemberChange, member_changes};
use kafka::era::Release;
use kafka::group::consumer_group::{ConsumerGroup, MemberState};

pub(crate) const INFO: Property = Property {
    name: "needed-revocation",
    claim: "the coordinator of a consumer group never revokes a partition that stays in its owner's target assignment, \
         and never makes a member wait for a partition that it has revoked itself",
    broken: "a member of a consumer group has to pause a partition that it keeps",
    also_called: "NoPause",
    source: "KIP-848",
    scope: "It does not apply to a classic member with an eager assignor, which revokes all its partitions by \
         itself.",
    ..Property::mechanism(PropertyIndex::needed_revocation, Release::new(4, 0, 0))
};

/// Returns the partition that a member has been told to revoke between two states of a group, although it was in the
/// member's target all the time, or that it has revoked and does not get back at once.
pub(crate) fn check(view: GroupView<'_>, before: &ConsumerGroup, now: &ConsumerGroup) -> Option<Breach> {
    // With more epochs between the two states, a target or a subscription may have changed and changed back.
    if now.epoch > before.epoch + 1 || now.assignment_epoch > before.assignment_epoch + 1 {
        return None;
    }
    member_changes(&before.members, &now.members).into_iter().find_map(|change| {
        let MemberChange { id, before: Some(former), now: Some(member) } = change else { return None };
        let client = &member.subscription.client;
        let is_free = |partition| {
            now.members.values().all(|other| other.assignment.taken().all(|taken| taken != partition))
        };
        let own = former.assignment.revoking.keys().filter(|partition| {
            member.assignment.state == MemberState::Unreleased
                && member.assignment.epoch == now.assignment_epoch
                && now.target(id).contains(partition)
                && is_free(*partition)
        });
        let is_subscribed =
            |topic: &str| now.topics_of(&member.subscription).iter().any(|name| ***name == *topic);
        if let Some(partition) =
            view.coordinator.topics().named(own).into_iter().find(|of| is_subscribed(of.topic.name()))
        {
            return Some(breach!({ partition, member: id },
                "{client} must wait for {partition}, which only it has owned"));
        }
        let stays = member.assignment.revoking.keys().filter(|partition| {
            former.assignment.assigned.contains_key(partition)
                && [before, now]
                    .iter()
                    .all(|group| group.targets.get(id).is_some_and(|target| target.contains(partition)))
        });
        let named = view.coordinator.topics().named(stays);
        let partition = named.into_iter().find(|of| is_subscribed(of.topic.name()))?;
        Some(breach!({ partition, member: id },
            "{client} must revoke {partition}, which stays in its target"))
    })
}
