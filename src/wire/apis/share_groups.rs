//! The APIs of share groups that go to the group coordinator. Each group that a request names becomes one request to
//! the broker.

use super::consumer_groups::{heartbeat_response, named_assignment};
use super::group_admin::{error_message, operations};
use super::{COORDINATOR_IS_FULL, Translation, default_message, limit_repeats};
use crate::collections::Collect;
use crate::error::ErrorCode;
use crate::ids::TopicId;
use crate::messages::alter_share_group_offsets::{
    AlterShareGroupOffsetsRequest, AlterShareGroupOffsetsResponse,
};
use crate::messages::consumer_group_heartbeat::JOIN;
use crate::messages::delete_share_group_offsets::{
    DeleteShareGroupOffsetsRequest, DeleteShareGroupOffsetsResponse,
};
use crate::messages::describe_share_group_offsets::{
    DescribeShareGroupOffsetsRequest, DescribeShareGroupOffsetsResponse,
};
use crate::messages::share_group_describe::{ShareGroupDescribeRequest, ShareGroupDescribeResponse};
use crate::messages::share_group_heartbeat::{ShareGroupHeartbeatRequest, ShareGroupHeartbeatResponse};
use crate::wire::Refusal;
use crate::wire::context::Context;
use crate::wire::value::Struct;
use std::sync::Arc;

/// Returns the fields `ErrorCode` and `ErrorMessage`.
fn error_fields(error: Option<ErrorCode>) -> Struct {
    fields! { ErrorCode: error, ErrorMessage: error.and_then(default_message) }
}

/// Groups the entries of partitions by their topic.
fn by_topic(partitions: impl Iterator<Item = ((Arc<str>, Option<TopicId>), Struct)>) -> Vec<Struct> {
    let partitions = Vec::from_iter(partitions);
    let topics = partitions.chunk_by(|one, next| one.0 == next.0).map(|own| {
        let ((name, id), entries) =
            (own[0].0.clone(), Vec::from_iter(own.iter().map(|(_, entry)| entry.clone())));
        fields! { TopicName: name, TopicId: id.unwrap_or(TopicId(0)), Partitions: entries }
    });
    topics.collect()
}

pub(super) fn heartbeat(request: &Struct, context: &mut Context<'_>) -> Result<Translation, Refusal> {
    let heartbeat = ShareGroupHeartbeatRequest {
        group: request.str("GroupId"),
        member: request.str("MemberId"),
        epoch: request.i32("MemberEpoch"),
        client: context.client_id.clone(),
        rack: request.nullable_str("RackId"),
        topics: (!request.is_null("SubscribedTopicNames")).then(|| request.strs("SubscribedTopicNames")),
    };
    if heartbeat.epoch == JOIN && context.is_memory_full() {
        return Ok(Translation::immediate(fields! { ErrorCode: COORDINATOR_IS_FULL }));
    }
    Ok(Translation::one(heartbeat, |response: ShareGroupHeartbeatResponse, _| heartbeat_response(response.0)))
}

pub(super) fn describe(request: &Struct, context: &mut Context<'_>) -> Result<Translation, Refusal> {
    let (groups, operations) =
        (limit_repeats(request.strs("GroupIds"), Clone::clone), operations(request, context));
    let requests =
        groups.iter().map(|group| ShareGroupDescribeRequest { group: group.clone() }.into()).collect();
    Ok(Translation::many(requests, move |responses: Vec<ShareGroupDescribeResponse>, _| {
        let described = groups.into_iter().zip(responses).map(|(id, response)| match response.group {
            Err(error) => fields! { ErrorCode: error, ErrorMessage: error_message(error, &id, "not found"), GroupId: id },
            Ok(group) => {
                let members = group.members.into_iter().map(|member| {
                    fields! {
                        MemberId: member.member,
                        RackId: member.rack,
                        MemberEpoch: member.epoch,
                        ClientId: member.client,
                        ClientHost: member.host,
                        SubscribedTopicNames: member.topics,
                        Assignment: named_assignment(member.assignment),
                    }
                });
                fields! {
                    GroupId: id,
                    GroupState: group.state,
                    GroupEpoch: group.epoch,
                    AssignmentEpoch: group.assignment_epoch,
                    AssignorName: "simple",
                    Members: members.collect::<Vec<_>>(),
                    AuthorizedOperations: operations.map(|all| all & !group.denied_operations),
                }
            }
        });
        fields! { Groups: described.collect::<Vec<_>>() }
    }))
}

pub(super) fn describe_offsets(request: &Struct, _: &mut Context<'_>) -> Result<Translation, Refusal> {
    let groups = limit_repeats(request.structs("Groups"), |group| group.str("GroupId"));
    let requests = groups.iter().map(|group| {
        let topics =
            group.structs("Topics").iter().map(|topic| (topic.str("TopicName"), topic.i32s("Partitions")));
        DescribeShareGroupOffsetsRequest {
            group: group.str("GroupId"),
            topics: (!group.is_null("Topics")).then(|| topics.collect()),
        }
        .into()
    });
    let ids = Vec::from_iter(groups.iter().map(|group| group.str("GroupId")));
    Ok(Translation::many(requests.collect(), |responses: Vec<DescribeShareGroupOffsetsResponse>, _| {
        let described = ids.into_iter().zip(responses).map(|(id, response)| {
            let error = error_fields(response.partitions.as_ref().err().copied());
            let partitions = response.partitions.into_iter().flatten().map(|it| {
                let offsets = fields! {
                    PartitionIndex: it.partition,
                    StartOffset: it.start.unwrap_or(-1),
                    LeaderEpoch: it.leader_epoch,
                    Lag: it.lag.unwrap_or(-1),
                };
                ((it.topic, it.id), offsets.and(error_fields(it.error)))
            });
            fields! { GroupId: id, Topics: by_topic(partitions) }.and(error)
        });
        fields! { Groups: described.collect::<Vec<_>>() }
    }))
}

pub(super) fn alter_offsets(request: &Struct, context: &mut Context<'_>) -> Result<Translation, Refusal> {
    if context.is_memory_full() {
        return Ok(Translation::immediate(fields! { ErrorCode: COORDINATOR_IS_FULL }));
    }
    let starts = request.structs("Topics").iter().flat_map(|topic| {
        topic
            .structs("Partitions")
            .iter()
            .map(|it| ((topic.str("TopicName"), it.i32("PartitionIndex")), it.i64("StartOffset")))
    });
    let alter =
        AlterShareGroupOffsetsRequest { group: request.str("GroupId"), starts: starts.collect_btree_map() };
    Ok(Translation::one(alter, |response: AlterShareGroupOffsetsResponse, _| {
        let error = error_fields(response.partitions.as_ref().err().copied());
        let partitions = response.partitions.into_iter().flatten();
        let partitions = partitions.map(|it| {
            ((it.topic, it.id), fields! { PartitionIndex: it.partition }.and(error_fields(it.error)))
        });
        fields! { Responses: by_topic(partitions) }.and(error)
    }))
}

pub(super) fn delete_offsets(request: &Struct, _: &mut Context<'_>) -> Result<Translation, Refusal> {
    let topics = request.structs("Topics").iter().map(|topic| topic.str("TopicName")).collect_btree_set();
    let delete = DeleteShareGroupOffsetsRequest { group: request.str("GroupId"), topics };
    Ok(Translation::one(delete, |response: DeleteShareGroupOffsetsResponse, _| {
        let error = error_fields(response.topics.as_ref().err().copied());
        let topics = response.topics.into_iter().flatten();
        let topics = topics.map(|(name, id)| {
            fields! { TopicName: name, TopicId: id.unwrap_or(TopicId(0)) }.and(error_fields(id.err()))
        });
        fields! { Responses: topics.collect::<Vec<_>>() }.and(error)
    }))
}
