//! `one-member-per-instance`: a `group.instance.id` belongs to one process at a time, the one that joined last
//! (KIP-345).
//!
//! A process that joins with the instance id of another replaces it, and the older process is fenced. It is a violation
//! if the newest process is fenced in favour of an earlier one.

use crate::base::nodes::Process;
use crate::checkers::findings::{Context, Property, PropertyIndex, exceptions, report};
use crate::history::observation::groups_seen::{current, members, offsets_partition};
use crate::history::observation::history::History;
use kafka::collections::SortedMap;
use kafka::command::Delivery;
use kafka::consumer::membership::{Phase, RebalanceEvent};
use kafka::error::ErrorCode;
use kafka::ids::{NodeId, Offset};
use std::sync::Arc;

pub(crate) const INFO: Property = Property {
    name: "one-member-per-instance",
    claim: "of all processes with the same group.instance.id, the coordinator has only the one that joined last as a \
         member",
    broken: "the coordinator accepts the wrong process as a static member",
    also_called: "FenceExactlyOne",
    exceptions: Exception::ALL,
    ..Property::promise(PropertyIndex::one_member_per_instance)
};

exceptions! {
    /// The group's partition of `__consumer_offsets` has had a permitted loss, which may have included the latest
    /// member id.
    PermittedLoss,
}

pub type Name = Arc<str>;

/// The member ids that each static member has had, oldest first, by group and instance id.
#[derive(Clone, Default, Debug)]
pub(crate) struct OneMemberPerInstance(Arc<SortedMap<(Name, Name), Vec<Name>>>);

impl OneMemberPerInstance {
    /// Called when a static member receives its assignment or is fenced. After an assignment, this function checks that
    /// no other process is a current member with the same `group.instance.id`. After fencing, it checks that the
    /// coordinator did not fence the member in favour of an older member id.
    pub fn on_delivery(
        &mut self,
        node: NodeId,
        delivery: &Delivery,
        history: &History,
        context: &mut Context<'_>,
    ) {
        let Delivery::Rebalanced(event) = delivery else { return };
        let nodes = context.nodes;
        let Process::Consumer(consumer) = &*nodes.slot(node).process else { return };
        let Some(own) = consumer.member().map(|member| &member.membership) else { return };
        let (Some(instance), (id, _)) = (own.instance(), own.generation()) else { return };
        let Some(group) = current(nodes, own.group()) else { return };
        // A consumer group refuses the newer process instead, and has one entry for each instance id.
        let (group, None) = (group.stored, group.consumer) else { return };
        let key = (own.group().clone(), instance.clone());
        let wrong = match event {
            // A SyncGroup response can arrive after a newer process has replaced the member.
            RebalanceEvent::Assigned(_) if !group.has(id) => None,
            RebalanceEvent::Assigned(_) => {
                let ids = Arc::make_mut(&mut self.0).entry(key).or_default();
                if ids.last() != Some(id) {
                    ids.push(id.clone());
                }
                let mut others = members(nodes, &group.name).into_iter().filter(|(other, _)| *other != node);
                others.find(|(_, other)| {
                    let other = &other.membership;
                    let (id, generation) = other.generation();
                    let is_in = generation == group.generation && group.has(id);
                    other.instance() == Some(instance) && other.phase() == Phase::Stable && is_in
                })
            }
            RebalanceEvent::Refused(ErrorCode::FENCED_INSTANCE_ID) => {
                let counted = group.static_member(Some(instance));
                let ids = self.0.get(&key).map_or(&[][..], Vec::as_slice);
                let is_outdated = |counted: Option<Name>| is_older(ids, counted.as_ref(), own.latest_id());
                // If the current coordinator has the member's id, the response came from a former coordinator.
                let is_wrong = if counted.as_ref() == Some(own.latest_id()) {
                    let mut copies =
                        nodes.brokers().filter_map(|(_, broker)| broker.groups().group(&group.name));
                    copies.any(|copy| is_outdated(copy.static_member(Some(instance))))
                } else {
                    is_outdated(counted)
                };
                is_wrong.then(|| (node, consumer.member().expect("the consumer is a group member")))
            }
            _ => None,
        };
        let Some((other, _)) = wrong else { return };
        let Some(committed_log) = offsets_partition(history, nodes, &group.name) else {
            return;
        };
        if context.excuses(
            Exception::PermittedLoss,
            committed_log.lost.iter().any(|(_, declared)| declared.is_some()),
        ) {
            return;
        }
        let partition = committed_log.partition;
        let place = (partition, Offset(i64::from(node.0)));
        let member = own.latest_id();
        if other == node {
            report!(context, &INFO, { partition, group: &group.name, member, node, place },
                "{node} is fenced as static member {instance} of group {group}, although no newer process has \
                 joined with that group.instance.id. The coordinator still has an outdated member id.");
        } else {
            report!(context, &INFO, { partition, group: &group.name, member, node, peer: other, place },
                "{node} and {peer} are both members of group {group} with group.instance.id {instance}.");
        }
    }
}

/// Returns whether the coordinator has an older member id for a `group.instance.id` than this consumer process has.
///
/// `counted` is the coordinator's member id, and `own` is the consumer's. `ids` lists all known member ids of the
/// instance, oldest first. Returns false if `counted` is not in that list.
pub fn is_older(ids: &[Name], counted: Option<&Name>, own: &Name) -> bool {
    let place = |id: &Name| ids.iter().rposition(|known| known == id);
    counted.and_then(place) < place(own) && counted.is_some_and(|counted| place(counted).is_some())
}
