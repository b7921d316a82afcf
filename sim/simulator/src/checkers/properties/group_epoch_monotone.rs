//! `group-epoch-monotone`: the three epochs of a consumer group are in order, and none that is committed falls.

use crate::checkers::findings::{Breach, Property, PropertyIndex, breach, exceptions};
use crate::history::observation::consumer_groups_seen::member_changes;
use kafka::era::Release;
use kafka::group::consumer_group::ConsumerGroup;

pub(crate) const INFO: Property = Property {
    name: "group-epoch-monotone",
    claim: "in a consumer group, no member epoch is above the assignment epoch, which is not above the group epoch. \
         None of them falls once it is committed, as long as a member stays in the group",
    broken: "an epoch of a consumer group falls or is out of order",
    also_called: "GroupEpochMonotone",
    source: "KIP-848",
    scope: "A static member's own epoch may fall, as it does when the member leaves or is replaced.",
    exceptions: Exception::ALL,
    ..Property::mechanism(PropertyIndex::group_epoch_monotone, Release::new(4, 0, 0))
};

exceptions! {
    /// The group's partition of `__consumer_offsets` has lost committed records.
    LostRecords,
}

/// Returns how the epochs of a group are out of order.
pub(crate) fn out_of_order(group: &ConsumerGroup) -> Option<Breach> {
    let epoch = group.epoch;
    let assigned = group.assignment_epoch;
    if assigned > epoch {
        return Some(breach!("the assignment epoch is {assigned}, but the group epoch only {epoch}"));
    }
    let (id, member) = group.members.iter().find(|(_, member)| member.assignment.epoch > assigned)?;
    let client = &member.subscription.client;
    let own = member.assignment.epoch;
    Some(breach!({ member: id }, "{client} is in epoch {own}, but the assignment epoch is only {assigned}"))
}

/// Returns which epoch has fallen between two committed states of a group.
pub(crate) fn fallen(before: &ConsumerGroup, now: &ConsumerGroup) -> Option<Breach> {
    // Unless a member has stayed, the group may have been deleted or replaced in between.
    if !before.members.keys().any(|id| now.members.contains_key(id)) {
        return None;
    }
    let of_group = [
        ("the group epoch", before.epoch, now.epoch),
        ("the assignment epoch", before.assignment_epoch, now.assignment_epoch),
    ];
    if let Some((what, was, is)) = of_group.into_iter().find(|(_, was, is)| is < was) {
        return Some(breach!("{what} falls from {was} to {is}"));
    }
    member_changes(&before.members, &now.members).into_iter().find_map(|change| {
        let member = change.now.filter(|member| member.subscription.instance.is_none())?;
        let was = change.before?.assignment.epoch;
        let is = member.assignment.epoch;
        let client = &member.subscription.client;
        (is < was).then(|| breach!({ member: change.id }, "the epoch of {client} falls from {was} to {is}"))
    })
}
