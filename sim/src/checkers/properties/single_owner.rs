//! `single-owner`: no partition has two owners in a group.
//!
//! Who was put out of its group, or has missed a generation, may take itself for an owner until it hears of it: whatever it
//! commits is refused. Two members that the coordinator counts among the newest generation must not.

use super::groups_seen::{current, members};
use super::history::History;
use super::{Context, PropertyInfo, PropertyKind};
use kafka::command::Delivery;
use kafka::consumer::member::Member;
use kafka::consumer::membership::{Phase, RebalanceEvent};
use kafka::era::Release;
use kafka::group::metadata::Group;
use kafka::ids::{NodeId, Offset};

pub(in crate::checkers) const INFO: PropertyInfo = PropertyInfo {
    number: super::Place::single_owner as usize,
    name: "single-owner",
    claim: "no partition belongs to two members of the newest generation of a group",
    broken: "two consumers of one group own the same partition",
    also_called: "SingleOwner",
    kind: PropertyKind::Promise,
    since: Release::FIRST,
    source: "",
    excused: "a member that was removed or left behind, and does not know it yet",
};

/// A member has its assignment: nobody else may have any of it, be it new to the member or not.
#[inline]
pub(in crate::checkers) fn on_delivery(
    node: NodeId,
    delivery: &Delivery,
    history: &History,
    context: &mut Context<'_>,
) {
    if !matches!(delivery, Delivery::Rebalanced(RebalanceEvent::Assigned(_))) {
        return;
    }
    let nodes = context.nodes;
    let crate::world::nodes::Process::Consumer(consumer) = &*nodes.slot(node).process else { return };
    let Some(own) = consumer.member().map(|member| &member.membership) else { return };
    let Some(group) = current(nodes, own.group()) else { return };
    let unfenced = members(nodes, &group.name).into_iter().filter(|(_, member)| is_unfenced(member, group));
    let unfenced: Vec<(NodeId, &Member)> = unfenced.collect();
    if unfenced.iter().all(|(other, _)| *other != node) {
        return;
    }
    for partition in own.assigned() {
        let owns = |member: &Member| member.membership.assigned().contains(partition);
        let Some((other, _)) = unfenced.iter().find(|(other, member)| *other != node && owns(member)) else {
            continue;
        };
        let Some(ghost) = history.get(*partition) else { continue };
        let (one, other) = (nodes.name(node), nodes.name(*other));
        let line = format!(
            "{partition}: {one} has it in generation {} of group {}, and so has {other}.",
            group.generation, group.name
        );
        context.find(&INFO, ghost, Offset(i64::from(group.generation)), || vec![line]);
    }
}

/// Whether its commits count.
fn is_unfenced(member: &Member, group: &Group) -> bool {
    let (id, generation) = member.membership.generation();
    member.membership.phase() == Phase::Stable && generation == group.generation && group.has(id)
}
