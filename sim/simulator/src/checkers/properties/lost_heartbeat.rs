//! `lost-heartbeat`: one heartbeat without a response does not fence a member of a consumer group.
//!
//! The lost response may have had a new epoch. So the coordinator also accepts the member's previous epoch.

use crate::checkers::findings::{Context, Part, Property, PropertyIndex, exceptions, report};
use crate::history::observation::groups_seen::{current, offsets_partition};
use crate::history::observation::history::History;
use crate::history::observation::late_heartbeats::LateHeartbeats;
use kafka::collections::SortedMap;
use kafka::command::Delivery;
use kafka::era::Release;
use kafka::ids::{NodeId, Offset};
use kafka::time::Time;

pub(crate) const INFO: Property = Property {
    name: "lost-heartbeat",
    claim: "a member of a consumer group does not get FENCED_MEMBER_EPOCH because one of its heartbeats got no \
         response",
    broken: "one lost heartbeat fences a member of a consumer group",
    also_called: "LostHeartbeat",
    source: "KIP-848",
    exceptions: Exception::ALL,
    judges: Some(Part::Coordinators),
    ..Property::mechanism(PropertyIndex::lost_heartbeat, Release::new(4, 0, 0))
};

exceptions! {
    /// The group's partition of `__consumer_offsets` has lost committed records or had an unclean election, so the
    /// member may have an epoch that the coordinator lacks.
    LostRecords,
    /// A late request of the member to join or to leave has fenced it. That request must have arrived in the fenced
    /// epoch, or the coordinator must show its effect: the member has left, has no previous epoch, or has a higher one.
    LateRequest,
}

/// The time of the last FENCED_MEMBER_EPOCH that has been judged, for each consumer.
#[derive(Clone, Default, Debug)]
pub(crate) struct LostHeartbeat(SortedMap<NodeId, Time>);

impl LostHeartbeat {
    /// Checks why a member was last fenced, when its application learns that it has lost or got partitions.
    #[inline]
    pub(crate) fn on_delivery(
        &mut self,
        node: NodeId,
        delivery: &Delivery,
        late_heartbeats: &LateHeartbeats,
        history: &History,
        context: &mut Context<'_>,
    ) {
        let Delivery::Rebalanced(_) = delivery else { return };
        let Some(own) = context.nodes.member(node).map(|member| &member.membership) else { return };
        let Some(fenced) = own.last_fenced_epoch().filter(|fenced| fenced.failed_heartbeats == 1) else {
            return;
        };
        // The coordinator's later states say nothing about the reason for the error.
        if self.0.insert(node, fenced.at) == Some(fenced.at) {
            return;
        }
        let Some(log) = offsets_partition(history, context.nodes, own.group()) else { return };
        let known = current(context.nodes, own.group())
            .and_then(|group| group.consumer?.members.get(own.generation().0));
        // One heartbeat advances a member only once. A new coordinator may have loaded an earlier join of the member.
        let shows_late_request = known.is_some_and(|member| {
            let previous = member.assignment.previous_epoch;
            member.assignment.epoch < 0 || fenced.epoch > 0 && (previous == 0 || previous > fenced.epoch)
        });
        if context.excuses(Exception::LostRecords, !log.lost.is_empty() || log.unclean.is_some())
            || context.excuses(
                Exception::LateRequest,
                late_heartbeats.has_arrived_in(node, fenced.epoch) || shows_late_request,
            )
        {
            return;
        }
        let epoch = fenced.epoch;
        let at = fenced.at.millis();
        let place = (log.partition, Offset(at as i64));
        report!(context, &INFO,
            { partition: log.partition, group: own.group(), member: own.generation().0, node, place },
            "group {group}: {node} got FENCED_MEMBER_EPOCH for epoch {epoch} at {at} ms, after a single \
             heartbeat had failed.");
    }
}
