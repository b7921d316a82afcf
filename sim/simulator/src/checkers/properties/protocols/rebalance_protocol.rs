//! `rebalance-protocol`: a group coordinator lets no member skip a step of a rebalance.

use super::broker_step::{BrokerStep, Objection};
use super::report::Report;
use crate::checkers::findings::{Breach, Part, Property, PropertyIndex, breach, exceptions};
use crate::checkers::properties::requests::{Sender, partition_of_group};
use kafka::collections::SortedSet;
use kafka::era::Release;
use kafka::error::ErrorCode;
use kafka::group::consumer_group::MemberState;
use kafka::group::coordinator::GroupCoordinator;
use kafka::group::metadata::{Group, GroupState};
use kafka::messages::consumer_group_heartbeat::{ConsumerGroupHeartbeatRequest, JOIN};
use kafka::messages::share_state::{self, StateCall};
use kafka::messages::{Request, Response};
use kafka::node::Effect;
use kafka::share::{SharePartitionKey, TopicIdPartition};
use kafka::time::Time;
use std::sync::Arc;

pub(crate) const INFO: Property = Property {
    name: "rebalance-protocol",
    claim: "a rebalance of a classic group waits for each member until a timeout, and the group accepts no \
         SyncGroup request before it ends and no commit before the assignment. A consumer group keeps a \
         partition for its owner until the owner has revoked it, and tells classic members when to rejoin. A \
         share group assigns only initialized partitions, and from 4.4 on starts an added one at offset 0. No \
         group serves a member of another type or protocol, or with an outdated epoch. A replaced static member \
         is told that it is fenced, and a removed member that it is unknown. Outside a rebalance, a member stays \
         until its session ends, unless it leaves, is replaced, or is evicted by a step",
    broken: "a group coordinator does not follow the rebalance protocol",
    source: "KIP-345, KIP-848, KIP-932",
    scope: "Brokers before 3.9 and requests that a quota delays are not checked. Only the sessions are checked in \
         3.9.",
    exceptions: Exception::ALL,
    ..Property::protocol(PropertyIndex::rebalance_protocol, Part::Coordinators)
};

exceptions! {
    /// A member that has missed a response may send an outdated epoch. In a share group that must be its previous
    /// epoch, and in a consumer group it must list no partition outside its assignment.
    MissedResponse,
    /// A failed append reverts the earlier changes in its batch. The coordinator must then send an error in that step.
    RevertedBatch,
}

fn classic<'a>(groups: &'a GroupCoordinator, name: &str) -> Option<&'a Group> {
    groups.group(name).filter(|_| groups.consumer_group(name).is_none() && groups.share_group(name).is_none())
}

/// Returns the partitions that a heartbeat lists as owned, or `None` if they have not changed since the previous one.
fn listed(request: &ConsumerGroupHeartbeatRequest) -> Option<Vec<TopicIdPartition>> {
    let topics = request.owned.as_ref()?.iter();
    Some(topics.flat_map(|(id, numbers)| numbers.iter().map(|number| (*id, *number))).collect())
}

/// Returns why a request must fail, if it must.
pub(super) fn objection(request: &Request, groups: &GroupCoordinator) -> Option<Objection> {
    let because = reason_to_refuse(request, groups)?;
    let exception = may_have_missed_response(request, groups).then(|| Exception::MissedResponse.into());
    Some(Objection { property: &INFO, because, exception })
}

/// Returns whether a heartbeat is within the bounds of [`Exception::MissedResponse`].
fn may_have_missed_response(request: &Request, groups: &GroupCoordinator) -> bool {
    match request {
        Request::ConsumerGroupHeartbeat(heartbeat) => {
            let member = groups
                .consumer_group(&heartbeat.group)
                .and_then(|group| group.members.get(&heartbeat.member));
            member.zip(listed(heartbeat)).is_some_and(|(member, owned)| {
                owned.iter().all(|partition| member.assignment.assigned.contains_key(partition))
            })
        }
        Request::ShareGroupHeartbeat(heartbeat) => {
            let member =
                groups.share_group(&heartbeat.group).and_then(|group| group.members.get(&heartbeat.member));
            member.is_some_and(|member| member.previous_epoch == heartbeat.epoch)
        }
        _ => false,
    }
}

fn reason_to_refuse(request: &Request, groups: &GroupCoordinator) -> Option<&'static str> {
    const OTHER_TYPE: &str = "the group has another type";
    const OTHER_EPOCH: &str = "the group has no such member with that epoch";
    match request {
        Request::JoinGroup(it) if groups.share_group(&it.group).is_some() => Some(OTHER_TYPE),
        Request::JoinGroup(it) => {
            let members = &classic(groups, &it.group)?.members;
            let is_shared =
                |name: &Arc<str>| members.iter().all(|it| it.protocols.iter().any(|(own, _)| own == name));
            (!it.protocols.iter().any(|(name, _)| is_shared(name)))
                .then_some("the members have no common assignor")
        }
        Request::SyncGroup(it) => (classic(groups, &it.group)?.state == GroupState::PreparingRebalance)
            .then_some("the next rebalance has begun"),
        Request::OffsetCommit(it) => (classic(groups, &it.group)?.state == GroupState::CompletingRebalance)
            .then_some("the generation has no assignment yet"),
        Request::Heartbeat(it) => {
            let group = groups.consumer_group(&it.group)?;
            let own = &group.members.get(&it.member)?.assignment;
            (own.epoch < group.assignment_epoch || own.state == MemberState::Unrevoked)
                .then_some("the member must rejoin to get its new assignment")
        }
        Request::OffsetFetch(it) if it.require_stable => {
            let sender = it.member.as_ref()?;
            let member = groups.consumer_group(&it.group)?.members.get(&sender.id);
            member.is_none_or(|member| member.assignment.epoch != sender.epoch).then_some(OTHER_EPOCH)
        }
        Request::ConsumerGroupHeartbeat(it) if groups.share_group(&it.group).is_some() => Some(OTHER_TYPE),
        Request::ConsumerGroupHeartbeat(it) if it.epoch > JOIN => {
            let own = &groups.consumer_group(&it.group)?.members.get(&it.member)?.assignment;
            (it.epoch != own.epoch)
                .then_some("the member has an outdated epoch, and may own partitions outside its assignment")
        }
        Request::ShareGroupHeartbeat(it) if it.epoch > JOIN => {
            let member = groups.share_group(&it.group)?.members.get(&it.member)?;
            (it.epoch != member.epoch).then_some(OTHER_EPOCH)
        }
        Request::ShareGroupHeartbeat(it) => {
            let is_classic = classic(groups, &it.group).is_some_and(|group| !group.members.is_empty());
            (is_classic || groups.consumer_group(&it.group).is_some()).then_some(OTHER_TYPE)
        }
        _ => None,
    }
}

/// Returns an error that would make the sender of a request rejoin in the wrong way, and why it does not apply.
pub(super) fn misleading_error(
    request: &Request,
    groups: &GroupCoordinator,
) -> Option<(ErrorCode, &'static str)> {
    let Sender { group: name, member, instance, generation } = Sender::of(request)?;
    match request {
        Request::Heartbeat(_) | Request::SyncGroup(_) => {}
        Request::OffsetCommit(_) if classic(groups, name).is_some() => {}
        Request::ConsumerGroupHeartbeat(_) if generation > Some(JOIN) => {}
        _ => return None,
    }
    let (is_known, has_instance) = match groups.consumer_group(name) {
        Some(group) => (
            group.members.contains_key(member),
            group.members.values().any(|it| it.subscription.instance.as_ref() == instance),
        ),
        None => {
            let group = classic(groups, name).filter(|group| !group.members.is_empty())?;
            (group.has(member), group.members.iter().any(|it| it.instance.as_ref() == instance))
        }
    };
    if is_known {
        None
    } else if instance.is_some() && has_instance {
        Some((ErrorCode::UNKNOWN_MEMBER_ID, "another member has taken the sender's group.instance.id"))
    } else {
        Some((ErrorCode::ILLEGAL_GENERATION, "the sender is not a member"))
    }
}

/// What a group must still have after it has handled a request.
#[derive(Clone)]
pub(super) enum Kept {
    /// The dynamic members of a classic group for which no timeout is due.
    Members { group: Arc<str>, members: Vec<Arc<str>> },
    /// The member ids of a generation whose leader is computing the assignment for them.
    Generation { group: Arc<str>, generation: i32, members: Vec<Arc<str>> },
    /// The partitions that a member of a consumer group has not revoked.
    Partitions { group: Arc<str>, member: Arc<str>, partitions: Vec<TopicIdPartition> },
}

impl Kept {
    pub fn of(request: &Request, groups: &GroupCoordinator, now: Time) -> Option<Kept> {
        match request {
            Request::JoinGroup(it) => {
                let group =
                    classic(groups, &it.group).filter(|group| group.deadline().is_none_or(|at| at > now))?;
                if group.state == GroupState::CompletingRebalance && it.instance.is_some() {
                    let members = group.members.iter().map(|it| it.id.clone()).collect();
                    return Some(Kept::Generation {
                        group: it.group.clone(),
                        generation: group.generation,
                        members,
                    });
                }
                let members =
                    group.members.iter().filter(|it| it.instance.is_none()).map(|it| it.id.clone()).collect();
                Some(Kept::Members { group: it.group.clone(), members })
            }
            Request::ConsumerGroupHeartbeat(it) if it.epoch > JOIN => {
                let own = &groups.consumer_group(&it.group)?.members.get(&it.member)?.assignment;
                let listed = listed(it);
                let owned =
                    own.taken().filter(|partition| listed.as_ref().is_none_or(|all| all.contains(partition)));
                Some(Kept::Partitions {
                    group: it.group.clone(),
                    member: it.member.clone(),
                    partitions: owned.copied().collect(),
                })
            }
            _ => None,
        }
    }

    pub fn check(&self, step: &BrokerStep<'_>, report: &mut Report<'_>) {
        let groups = step.broker.groups();
        let Some(deed) = self.breach(groups) else { return };
        let is_error = |effect: &Effect| {
            matches!(effect, Effect::Reply { response, .. }
                if response.first_error(None).is_some())
        };
        if !report.excuses(Exception::RevertedBatch, step.finished.effects.iter().any(is_error)) {
            let group = deed.subject.group.as_ref().expect("each breach names its group");
            report.add_under(partition_of_group(groups, group), &INFO, deed);
        }
    }

    fn breach(&self, groups: &GroupCoordinator) -> Option<Breach> {
        match self {
            Kept::Members { group, members } => {
                let after = classic(groups, group)?;
                let member = members.iter().find(|id| !after.has(id))?;
                Some(breach!({ group, member },
                    "removes {member} from group {group} before any timeout of that member is over"))
            }
            Kept::Generation { group, generation, members } => {
                let after = classic(groups, group).filter(|it| {
                    it.generation == *generation && it.state != GroupState::PreparingRebalance
                })?;
                let member = members.iter().find(|id| !after.has(id))?;
                Some(breach!({ group, member },
                    "replaces {member} in group {group} without a rebalance, while the assignment is computed"))
            }
            Kept::Partitions { group, member, partitions } => {
                let after = &groups.consumer_group(group)?.members.get(member)?.assignment;
                let released = partitions.iter().filter(|partition| after.taken().all(|it| it != *partition));
                let partition = groups.topics().named(released).pop()?;
                Some(breach!({ partition, group, member },
                    "releases {partition} in group {group}, although member {member} has not revoked it"))
            }
        }
    }
}

pub(super) fn check_share_assignment(
    request: &Request,
    response: &Response,
    initialized: &SortedSet<SharePartitionKey>,
    report: &mut Report<'_>,
) {
    let (Request::ShareGroupHeartbeat(request), Response::ShareGroupHeartbeat(response)) =
        (request, response)
    else {
        return;
    };
    let group = &request.group;
    for (id, numbers) in response.0.assignment.iter().flatten() {
        let has_state = |number: &i32| {
            initialized.contains(&SharePartitionKey { group: group.clone(), partition: (*id, *number) })
        };
        if !numbers.iter().all(has_state) {
            let deed = breach!({ group, member: &request.member },
                "assigns a partition in share group {group} that no share coordinator has initialized");
            report.add(&INFO, deed);
        }
    }
}

/// Checks that a share group skips no record of a partition that is added to a topic which it reads (KAFKA-20742).
pub(super) fn check_share_initialization(
    request: &Request,
    initialized: &SortedSet<SharePartitionKey>,
    step: &BrokerStep<'_>,
    report: &mut Report<'_>,
) {
    for (key, call) in share_state::calls(request).into_iter().flatten() {
        // The first request for a topic may be retried after a partition that was added since has been assigned.
        let is_older =
            |(topic, number): &TopicIdPartition| *topic == key.partition.0 && *number < key.partition.1;
        if matches!(call, StateCall::Initialize { start: None, is_reset: false, .. })
            && step.finished.era.release.is_in(&[(Release::new(4, 4, 0), Release::NEXT)])
            && !initialized.contains(key)
            && let Some(group) = step.broker.groups().share_group(&key.group)
            && group.members.values().any(|it| it.assigned.iter().any(is_older))
        {
            let deed = breach!({ group: &key.group },
                "does not start share group {group} at offset 0 of an added partition");
            report.add(&INFO, deed);
        }
    }
}
