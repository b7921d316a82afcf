//! `member-fencing`: a group coordinator serves the current members of a group, and nobody else.

use super::demand::{Demand, NOT_GROUP_COORDINATOR, Required, Verdict};
use super::produce_conditions;
use super::requests::{Sender, group_of, partition_of_group};
use crate::checkers::findings::{Part, Property, PropertyIndex};
use kafka::error::ErrorCode;
use kafka::group::consumer_group::ConsumerMember;
use kafka::group::coordinator::GroupCoordinator;
use kafka::group::metadata::GroupState;
use kafka::ids::TopicPartition;
use kafka::messages::Request;
use kafka::messages::consumer_group_heartbeat::{ConsumerGroupHeartbeatRequest, JOIN, LEAVE_TEMPORARILY};
use kafka::messages::offset_commit::OffsetCommitPartition;
use std::cmp::Ordering;

pub(crate) const INFO: Property = Property {
    name: "member-fencing",
    claim: "a group coordinator refuses the heartbeats, SyncGroup requests and offset commits of an unknown member or \
         of another generation or epoch, and does not fence a current member. A broker that is not the coordinator \
         refuses them all. From 4.0 on, a heartbeat, LeaveGroup, OffsetCommit or OffsetFetch request is answered once \
         the coordinator has no uncommitted writes. A member's previous epoch is valid in a heartbeat, and an older \
         one in a commit if the member has owned its partitions since then (KIP-1251)",
    broken: "a group coordinator serves a fenced member, or fences or ignores a current one",
    source: "KIP-345, KIP-447, KIP-848, KIP-932",
    exceptions: produce_conditions::INFO.exceptions.shared(),
    ..Property::contract(PropertyIndex::member_fencing, Part::Coordinators)
};

/// The errors that tell a client that it is not a member, or that it has asked the wrong broker.
const FENCING: Required = Required::NoneOf(&[
    ErrorCode::UNKNOWN_MEMBER_ID,
    ErrorCode::ILLEGAL_GENERATION,
    ErrorCode::STALE_MEMBER_EPOCH,
    ErrorCode::FENCED_MEMBER_EPOCH,
    ErrorCode::FENCED_INSTANCE_ID,
    ErrorCode::GROUP_ID_NOT_FOUND,
    ErrorCode::COORDINATOR_LOAD_IN_PROGRESS,
]);

const UNKNOWN: Verdict = (Required::Refusal, "the group has no such member");
const OTHER_EPOCH: Verdict = (Required::Refusal, "the member has another generation or epoch");
const CURRENT: Verdict = (FENCING, "the sender is a member in the current generation or epoch");

pub(crate) fn on_request(groups: &GroupCoordinator, request: &Request, demands: &mut Vec<Demand>) {
    let Some(name) = group_of(request) else { return };
    let partition = partition_of_group(groups, name);
    let verdict = match (request, Sender::of(request)) {
        // `stable-offsets` judges this request.
        (Request::OffsetFetch(_), _) => None,
        (Request::OffsetCommit(commit), _) if commit.partitions.is_empty() => None,
        (Request::TxnOffsetCommit(commit), _)
            if commit.partitions.is_empty() || commit.group.generation < 0 =>
        {
            None
        }
        // A coordinator that is loading answers Heartbeat without an error, so that the member keeps its partitions.
        (Request::Heartbeat(_), _) if !groups.coordinates(partition.partition) => None,
        _ if !groups.coordinates(partition.partition) => Some(NOT_GROUP_COORDINATOR),
        (_, Some(Sender { member, generation: Some(generation), .. })) => match request {
            Request::Heartbeat(_) => heartbeat(groups, name, member, generation),
            Request::OffsetCommit(request) => commit(groups, name, (member, generation), &request.partitions),
            // The broker first verifies the transaction with its coordinator, and passes on that one's errors.
            Request::TxnOffsetCommit(request) => {
                commit(groups, name, (member, generation), &request.partitions)
                    .filter(|verdict| *verdict != CURRENT)
                    .map(|(_, because)| (Required::RefusalWhileUnchanged, because))
            }
            Request::ConsumerGroupHeartbeat(request) => consumer_heartbeat(groups, request),
            Request::ShareGroupHeartbeat(_) => share_heartbeat(groups, name, member, generation),
            _ => Some(standing(groups, name, member, generation)),
        },
        _ => None,
    };
    demands.extend(verdict.map(|verdict| Demand::on_whole(&INFO, partition, verdict)));
}

/// Judges a request that needs exactly the generation of a classic group, or the epoch of a member.
fn standing(groups: &GroupCoordinator, name: &str, member: &str, generation: i32) -> Verdict {
    let current = match groups.consumer_group(name) {
        Some(group) => group.members.get(member).map(|member| member.assignment.epoch),
        None => groups.group(name).filter(|group| group.has(member)).map(|group| group.generation),
    };
    match current {
        None => UNKNOWN,
        Some(current) if current == generation => CURRENT,
        Some(_) => OTHER_EPOCH,
    }
}

fn heartbeat(groups: &GroupCoordinator, name: &str, member: &str, generation: i32) -> Option<Verdict> {
    let verdict = standing(groups, name, member, generation);
    if verdict != CURRENT || groups.consumer_group(name).is_some() {
        return Some(verdict);
    }
    Some(match groups.group(name)?.state {
        GroupState::PreparingRebalance => (Required::Refusal, "the member must learn that it has to rejoin"),
        _ => verdict,
    })
}

fn commit(
    groups: &GroupCoordinator,
    name: &str,
    (id, generation): (&str, i32),
    partitions: &[OffsetCommitPartition],
) -> Option<Verdict> {
    let consumer = groups.consumer_group(name);
    if generation < 0 {
        let has_members = match consumer {
            Some(group) => !group.members.is_empty(),
            None => groups.group(name).is_some_and(|group| !group.members.is_empty()),
        };
        return (has_members && id.is_empty()).then_some(UNKNOWN);
    }
    let Some(member) = consumer.and_then(|group| group.members.get(id)) else {
        return Some(standing(groups, name, id, generation));
    };
    let has_owned_all =
        || partitions.iter().all(|entry| has_owned_since(member, entry.partition, generation, groups));
    match generation.cmp(&member.assignment.epoch) {
        Ordering::Equal => Some(CURRENT),
        Ordering::Less if has_owned_all() => None,
        Ordering::Less | Ordering::Greater => Some(OTHER_EPOCH),
    }
}

fn has_owned_since(
    member: &ConsumerMember,
    partition: TopicPartition,
    epoch: i32,
    groups: &GroupCoordinator,
) -> bool {
    // The broker refuses a partition of an unknown topic by itself.
    let Some(topic) = groups.topics().get(partition.topic.name()) else { return true };
    let mut owned = member.assignment.assigned.iter().chain(&member.assignment.revoking);
    owned.any(|(own, since)| *own == (topic.id, partition.partition) && *since <= epoch)
}

fn consumer_heartbeat(groups: &GroupCoordinator, request: &ConsumerGroupHeartbeatRequest) -> Option<Verdict> {
    let group = groups.consumer_group(&request.group);
    if request.epoch == JOIN {
        let instance = Some(request.instance.as_ref()?);
        let (id, holder) =
            group?.members.iter().find(|(_, member)| member.subscription.instance.as_ref() == instance)?;
        let is_taken =
            *id != request.member && !holder.is_classic() && holder.assignment.epoch != LEAVE_TEMPORARILY;
        return is_taken
            .then_some((Required::Refusal, "another member has not released this group.instance.id"));
    }
    let Some(member) = group.and_then(|group| group.members.get(&request.member)) else {
        return Some(UNKNOWN);
    };
    if request.epoch < JOIN || request.epoch == member.assignment.epoch {
        return Some(CURRENT);
    }
    (request.epoch != member.assignment.previous_epoch).then_some(OTHER_EPOCH)
}

fn share_heartbeat(groups: &GroupCoordinator, name: &str, id: &str, epoch: i32) -> Option<Verdict> {
    if epoch == JOIN {
        return None;
    }
    let Some(member) = groups.share_group(name).and_then(|group| group.members.get(id)) else {
        return Some(UNKNOWN);
    };
    match epoch.cmp(&member.epoch) {
        Ordering::Equal => Some(CURRENT),
        Ordering::Less => None,
        Ordering::Greater => Some(OTHER_EPOCH),
    }
}
