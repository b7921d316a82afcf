//! ConsumerGroupHeartbeat and ConsumerGroupDescribe. Each group that a request to describe names becomes one request to
//! the broker.

use super::group_admin::{error_message, operations};
use super::{COORDINATOR_IS_FULL, Translation, limit_repeats};
use crate::ids::{Topic, TopicId};
use crate::messages::consumer_group_describe::{
    ConsumerGroupDescribeRequest, ConsumerGroupDescribeResponse, DescribedConsumer, NamedPartitions,
};
use crate::messages::consumer_group_heartbeat::{
    ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse, JOIN,
};
use crate::wire::Refusal;
use crate::wire::context::Context;
use crate::wire::value::Struct;

pub(super) fn heartbeat(request: &Struct, context: &mut Context<'_>) -> Result<Translation, Refusal> {
    let partitions = |topic: &Struct| (TopicId(topic.uuid("TopicId")), topic.i32s("Partitions"));
    let heartbeat = ConsumerGroupHeartbeatRequest {
        group: request.str("GroupId"),
        member: request.str("MemberId"),
        epoch: request.i32("MemberEpoch"),
        client: context.client_id.clone(),
        instance: request.nullable_str("InstanceId"),
        rack: request.nullable_str("RackId"),
        rebalance_timeout: Some(request.i32("RebalanceTimeoutMs")).filter(|millis| *millis != -1),
        topics: (!request.is_null("SubscribedTopicNames")).then(|| request.strs("SubscribedTopicNames")),
        pattern: request.nullable_str("SubscribedTopicRegex"),
        assignor: request.nullable_str("ServerAssignor"),
        owned: (!request.is_null("TopicPartitions"))
            .then(|| request.structs("TopicPartitions").iter().map(partitions).collect()),
    };
    if heartbeat.epoch == JOIN && context.is_memory_full() {
        return Ok(Translation::immediate(fields! { ErrorCode: COORDINATOR_IS_FULL }));
    }
    Ok(Translation::one(heartbeat, |response, _| heartbeat_response(response)))
}

pub(super) fn heartbeat_response(response: ConsumerGroupHeartbeatResponse) -> Struct {
    let assignment = response.assignment.map(|assignment| {
        let topics = assignment.into_iter().map(|(id, numbers)| fields! { TopicId: id, Partitions: numbers });
        fields! { TopicPartitions: topics.collect::<Vec<_>>() }
    });
    fields! {
        ErrorCode: response.error,
        ErrorMessage: response.message,
        MemberId: response.member,
        MemberEpoch: response.epoch,
        HeartbeatIntervalMs: response.interval.millis() as i32,
        Assignment: assignment,
    }
}

pub(super) fn describe(request: &Struct, context: &mut Context<'_>) -> Result<Translation, Refusal> {
    let (groups, operations) =
        (limit_repeats(request.strs("GroupIds"), Clone::clone), operations(request, context));
    let requests =
        groups.iter().map(|group| ConsumerGroupDescribeRequest { group: group.clone() }.into()).collect();
    Ok(Translation::many(requests, move |responses: Vec<ConsumerGroupDescribeResponse>, _| {
        let described = groups.into_iter().zip(responses).map(|(id, response)| {
            let Some(group) = response.group else {
                let reason = if response.is_classic { "is not a consumer group" } else { "not found" };
                return fields! { ErrorCode: response.error, ErrorMessage: error_message(response.error, &id, reason), GroupId: id };
            };
            fields! {
                GroupId: id,
                GroupState: group.state,
                GroupEpoch: group.epoch,
                AssignmentEpoch: group.assignment_epoch,
                AssignorName: group.assignor,
                Members: group.members.into_iter().map(member).collect::<Vec<_>>(),
                AuthorizedOperations: operations.map(|all| all & !group.denied_operations),
            }
        });
        fields! { Groups: described.collect::<Vec<_>>() }
    }))
}

pub(super) fn named_assignment(partitions: NamedPartitions) -> Struct {
    let topic = |(id, topic, numbers): (TopicId, Topic, Vec<i32>)| fields! { TopicId: id, TopicName: topic.name(), Partitions: numbers };
    fields! { TopicPartitions: partitions.into_iter().map(topic).collect::<Vec<_>>() }
}

fn member(member: DescribedConsumer) -> Struct {
    fields! {
        MemberId: member.member,
        InstanceId: member.instance,
        RackId: member.rack,
        MemberEpoch: member.epoch,
        ClientId: member.client,
        ClientHost: member.host,
        SubscribedTopicNames: member.topics,
        SubscribedTopicRegex: member.pattern.unwrap_or_default(),
        Assignment: named_assignment(member.assignment),
        TargetAssignment: named_assignment(member.target),
        MemberType: i8::from(!member.is_classic),
    }
}
