//! `single-owner`: no partition has two owners in a consumer group.
//!
//! Two members of the coordinator's latest generation must never own the same partition. A consumer may not know yet
//! that it was removed from its group or missed a generation. Such a consumer may still act as an owner, but its
//! commits are rejected.

use crate::base::groups::GroupView;
use crate::checkers::findings::{Breach, Context, Property, PropertyIndex, breach, exceptions, report};
use crate::history::observation::consumer_groups_seen::{Members, member_changes};
use crate::history::observation::groups_seen::{current, members, offsets_partition};
use crate::history::observation::history::History;
use crate::history::observation::late_heartbeats::LateHeartbeats;
use kafka::collections::{Collect, SortedMap, SortedSet};
use kafka::command::Delivery;
use kafka::consumer::member::Member;
use kafka::consumer::membership::{Phase, RebalanceEvent};
use kafka::group::consumer_group::ConsumerGroup;
use kafka::ids::{NodeId, Offset};

pub(crate) const INFO: Property = Property {
    name: "single-owner",
    claim: "no partition is assigned to two members that are in a group's latest generation, or in their current \
         epochs of a consumer group",
    broken: "two consumers of one group own the same partition",
    also_called: "SingleOwner",
    exceptions: Exception::ALL,
    ..Property::promise(PropertyIndex::single_owner)
};

exceptions! {
    /// After `__consumer_offsets` has lost records, a consumer group uses epochs again with other assignments, and has
    /// no rebalance that ends them. This does not apply to a classic group.
    LostRecords,
    /// A consumer group owns partitions by topic id, so one member may still have a deleted topic with the same name.
    /// This does not apply to a classic group.
    DeletedTopic,
    /// A late request of one of the two members to join or to leave has told the coordinator that it owns nothing. That
    /// member must have held this partition ever since.
    LateRequest,
}

/// Checks that no other member owns any partition of a member that has just received its assignment.
#[inline]
pub(crate) fn on_delivery(
    node: NodeId,
    delivery: &Delivery,
    late_heartbeats: &LateHeartbeats,
    history: &History,
    context: &mut Context<'_>,
) {
    if !matches!(delivery, Delivery::Rebalanced(RebalanceEvent::Assigned(_))) {
        return;
    }
    let nodes = context.nodes;
    let Some(own) = nodes.member(node).map(|member| &member.membership) else { return };
    let Some(group) = current(nodes, own.group()) else { return };
    let unfenced = members(nodes, group.name()).into_iter().filter(|(_, member)| is_unfenced(member, group));
    let unfenced: Vec<(NodeId, &Member)> = unfenced.collect();
    if unfenced.iter().all(|(other, _)| *other != node) {
        return;
    }
    for partition in own.assigned() {
        let owns = |member: &Member| member.membership.assigned().contains(partition);
        let Some((other, _)) = unfenced.iter().find(|(other, member)| *other != node && owns(member)) else {
            continue;
        };
        let has_lost_records =
            offsets_partition(history, nodes, group.name()).is_none_or(|log| !log.lost.is_empty());
        let was_deleted = history.deleted.get(*partition).is_some();
        let is_released = [node, *other].iter().any(|owner| late_heartbeats.has_released(*owner, *partition));
        if history.get(*partition).is_none()
            || has_lost_records && context.excuses(Exception::LostRecords, group.consumer.is_some())
            || was_deleted && context.excuses(Exception::DeletedTopic, group.consumer.is_some())
            || context.excuses(Exception::LateRequest, is_released)
        {
            continue;
        }
        let generation = group.generation_in_words();
        let place = (*partition, Offset(i64::from(group.generation())));
        report!(context, &INFO, {
                partition: *partition,
                group: group.name(),
                member: own.generation().0,
                node,
                peer: *other,
                place,
            },
            "{partition}: both {node} and {peer} own the partition in {generation} of group {group}.");
    }
}

/// Returns whether a member has finished joining the group's current generation, so that the coordinator accepts its
/// offset commits.
fn is_unfenced(member: &Member, group: GroupView<'_>) -> bool {
    let (id, generation) = member.membership.generation();
    let is_current = match group.consumer {
        Some(group) => group.members.get(id).is_some_and(|known| known.assignment.epoch == generation),
        None => generation == group.generation() && group.has(id),
    };
    member.membership.phase() == Phase::Stable && is_current
}

/// Returns the partition that the coordinator of a consumer group lets two members own. Only the partitions of members
/// that have changed since the state `previous` are examined.
pub(crate) fn at_coordinator(
    view: GroupView<'_>,
    previous: Option<&ConsumerGroup>,
    group: &ConsumerGroup,
) -> Option<Breach> {
    let nobody = Members::new();
    let changes = member_changes(previous.map_or(&nobody, |previous| &previous.members), &group.members);
    let changed = changes.iter().filter_map(|change| change.now);
    let examined: SortedSet<_> = changed.flat_map(|member| member.assignment.taken()).collect_set();
    let mut owners = SortedMap::new();
    for (id, member) in &group.members {
        let client = &member.subscription.client;
        for partition in member.assignment.taken().filter(|partition| examined.contains(partition)) {
            if let Some(other) = owners.insert(partition, client)
                && let Some(named) = view.coordinator.topics().named([partition]).pop()
            {
                return Some(breach!({ partition: named, member: id },
                    "the coordinator lets both {other} and {client} own {partition}"));
            }
        }
    }
    None
}
