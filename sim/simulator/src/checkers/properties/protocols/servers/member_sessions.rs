//! The part of `rebalance-protocol` that compares the sessions of members with the heartbeats that were accepted.
//!
//! A coordinator that ends a session too early rightly refuses the later requests, so no response shows the mistake.

use super::step::{Received, ServerStep};
use crate::base::groups::GroupView;
use crate::checkers::findings::breach;
use crate::checkers::properties::protocols::rebalance_protocol::INFO;
use crate::checkers::properties::protocols::report::Report;
use crate::checkers::properties::requests::{Sender, led, partition_of_group};
use kafka::broker::Broker;
use kafka::collections::SortedMap;
use kafka::group::metadata::GroupState;
use kafka::ids::LeaderEpoch;
use kafka::messages::Request;
use kafka::messages::consumer_group_heartbeat::JOIN;
use kafka::time::{Micros, Time};
use std::sync::Arc;

/// The members that only the end of their session can remove, by group and member id.
#[derive(Clone, Default)]
pub(super) struct MemberSessions(SortedMap<(Arc<str>, Arc<str>), Session>);

#[derive(Clone)]
struct Session {
    /// The leader epoch in which the coordinator has accepted the heartbeat.
    coordinator_epoch: LeaderEpoch,
    ends: Time,
}

impl MemberSessions {
    pub fn on_step(&mut self, step: &ServerStep<'_>, broker: &Broker, report: &mut Report<'_>) {
        if matches!(step.received, Received::Command) {
            self.0.clear();
        }
        if let Some(group) = step.request().and_then(group_that_may_lose_member) {
            self.0.retain(|(of, _), _| of != group);
        }
        self.0.retain(|(name, member), session| {
            if step.now >= session.ends || coordinator_epoch(broker, name) != Some(session.coordinator_epoch)
            {
                return false;
            }
            if let Some(group) = GroupView::of(broker.groups(), name).filter(|group| group.has(member)) {
                return session_timeout(group, member).is_some();
            }
            let millis = session.ends.millis();
            let deed = breach!({ group: name, member },
                "removes {member} from group {group}, although its session lasts until {millis} ms");
            report.add(&INFO, deed);
            false
        });
        if let Some(request @ (Request::Heartbeat(_) | Request::ConsumerGroupHeartbeat(_))) = step.request()
            && group_that_may_lose_member(request).is_none()
            && step.immediate_response().is_some_and(|response| response.first_error(None).is_none())
            && let Some(Sender { group, member, .. }) = Sender::of(request)
            && let Some(coordinator_epoch) = coordinator_epoch(broker, group)
            && let Some(timeout) =
                GroupView::of(broker.groups(), group).and_then(|view| session_timeout(view, member))
        {
            self.0.insert(
                (group.clone(), member.clone()),
                Session { coordinator_epoch, ends: step.now + timeout },
            );
        }
    }
}

/// Returns the group of a request that can remove or replace a member.
fn group_that_may_lose_member(request: &Request) -> Option<&Arc<str>> {
    match request {
        Request::LeaveGroup(leave) => Some(&leave.group),
        Request::JoinGroup(join) => Some(&join.group),
        Request::ConsumerGroupHeartbeat(heartbeat) if heartbeat.epoch <= JOIN => Some(&heartbeat.group),
        _ => None,
    }
}

/// Returns the leader epoch in which a broker coordinates a group.
fn coordinator_epoch(broker: &Broker, group: &str) -> Option<LeaderEpoch> {
    let groups = broker.groups();
    let partition = partition_of_group(groups, group);
    let view = led(broker, partition)?;
    groups.coordinates(partition.partition).then_some(view.leader_epoch)
}

/// Returns the session timeout of a member, unless a rebalance may remove the member sooner.
fn session_timeout(group: GroupView<'_>, id: &str) -> Option<Micros> {
    let Some(consumer) = group.consumer else {
        let is_settled = group.state() == GroupState::Stable && group.stored.pending_sync.is_empty();
        let member = group.stored.members.iter().find(|member| *member.id == *id)?;
        return is_settled.then_some(member.session_timeout);
    };
    let member = consumer.members.get(id)?;
    // A write that fails takes back a member that is not committed.
    let is_committed = group.coordinator.committed_consumer_group(group.name())?.members.contains_key(id);
    let is_settled = is_committed && !member.is_classic() && member.assignment.revoking.is_empty();
    is_settled.then(|| group.coordinator.session_of(group.name(), member))
}
