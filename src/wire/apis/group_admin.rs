//! DescribeGroups, ListGroups and DeleteGroups. Each group that a request names becomes one
//! request to the broker.

use super::{Translation, distinct, limit_repeats};
use crate::era::Release;
use crate::error::ErrorCode;
use crate::messages::delete_groups::{DeleteGroupsRequest, DeleteGroupsResponse};
use crate::messages::describe_groups::{DescribeGroupsRequest, DescribeGroupsResponse};
use crate::messages::list_groups::{ListGroupsRequest, ListGroupsResponse};
use crate::wire::Refusal;
use crate::wire::context::Context;
use crate::wire::value::Struct;

/// The operations that a client without restrictions may perform on a group, from each release on. Each
/// bit is the code of an `AclOperation`: READ, DELETE and DESCRIBE, and later DESCRIBE_CONFIGS and ALTER_CONFIGS.
const GROUP_OPERATIONS: &[(Release, i32)] = &[
    (Release::FIRST, 1 << 3 | 1 << 6 | 1 << 8),
    (Release::new(4, 0, 0), 1 << 3 | 1 << 6 | 1 << 8 | 1 << 10 | 1 << 11),
];

/// Returns the operations that the client may perform on a group, if the request asks for them.
pub(super) fn operations(request: &Struct, context: &Context<'_>) -> Option<i32> {
    context.release.look_up(GROUP_OPERATIONS).copied().filter(|_| request.bool("IncludeAuthorizedOperations"))
}

pub(super) fn describe(request: &Struct, context: &mut Context<'_>) -> Result<Translation, Refusal> {
    let groups = limit_repeats(request.strs("Groups"), Clone::clone);
    let operations = operations(request, context);
    let requests = groups.iter().map(|group| DescribeGroupsRequest { group: group.clone() }.into()).collect();
    Ok(Translation::many(requests, move |responses: Vec<DescribeGroupsResponse>, _| {
        let described = groups.into_iter().zip(responses).map(|(group, response)| {
            let members = response.members.into_iter().map(|member| {
                fields! {
                    MemberId: member.member,
                    GroupInstanceId: member.instance,
                    ClientId: member.client,
                    ClientHost: member.host,
                    MemberMetadata: member.subscription,
                    MemberAssignment: member.assignment,
                }
            });
            fields! {
                ErrorCode: response.error,
                ErrorMessage: response.error.and_then(|error| error_message(error, &group, "not found")),
                GroupId: group,
                GroupState: response.state,
                ProtocolType: response.protocol_type,
                ProtocolData: response.protocol,
                Members: members.collect::<Vec<_>>(),
                AuthorizedOperations: operations.filter(|_| response.error.is_none()).map(|all| all & !response.denied_operations),
            }
        });
        fields! { Groups: described.collect::<Vec<_>>() }
    }))
}

/// Returns Kafka's error message for GROUP_ID_NOT_FOUND, unless the group id makes it too long for a string field.
pub(super) fn error_message(error: ErrorCode, group: &str, reason: &str) -> Option<String> {
    let message = (error == ErrorCode::GROUP_ID_NOT_FOUND).then(|| format!("Group {group} {reason}."));
    message.filter(|message| i16::try_from(message.len()).is_ok())
}

pub(super) fn list(request: &Struct, _: &mut Context<'_>) -> Result<Translation, Refusal> {
    let mut list = ListGroupsRequest::default();
    (list.states, list.types) = (request.strs("StatesFilter"), request.strs("TypesFilter"));
    Ok(Translation::one(list, |response: ListGroupsResponse, _| {
        let groups = response.groups.into_iter().map(|listed| {
            fields! {
                GroupId: listed.group,
                ProtocolType: listed.protocol_type,
                GroupState: listed.state,
                GroupType: listed.group_type,
            }
        });
        fields! { ErrorCode: response.error, Groups: groups.collect::<Vec<_>>() }
    }))
}

pub(super) fn delete(request: &Struct, _: &mut Context<'_>) -> Result<Translation, Refusal> {
    let groups = distinct(request.strs("GroupsNames"));
    let requests = groups.iter().map(|group| DeleteGroupsRequest { group: group.clone() }.into()).collect();
    Ok(Translation::many(requests, |responses: Vec<DeleteGroupsResponse>, _| {
        let results = groups.into_iter().zip(responses);
        let results = results.map(|(group, response)| fields! { GroupId: group, ErrorCode: response.error });
        fields! { Results: results.collect::<Vec<_>>() }
    }))
}
