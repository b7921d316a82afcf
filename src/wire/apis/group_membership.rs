//! JoinGroup, SyncGroup, Heartbeat and LeaveGroup. Subscriptions and assignments are passed on unchanged, whatever the
//! group's protocol type.

use super::{COORDINATOR_IS_FULL, Translation};
use crate::consumer::protocol::{PROTOCOL_TYPE, read_topics};
use crate::error::ErrorCode;
use crate::messages::Message;
use crate::messages::heartbeat::{HeartbeatRequest, HeartbeatResponse};
use crate::messages::join_group::{JoinGroupRequest, JoinGroupResponse};
use crate::messages::leave_group::{LeaveGroupRequest, LeaveGroupResponse, LeavingMember};
use crate::messages::sync_group::{SyncGroupRequest, SyncGroupResponse};
use crate::time::Micros;
use crate::wire::Refusal;
use crate::wire::context::Context;
use crate::wire::value::Struct;
use bytes::Bytes;
use std::sync::Arc;

/// The first version of LeaveGroup with a list of members (KIP-345).
const HAS_MEMBER_LIST: i16 = 3;
/// The first version of SyncGroup in which the protocol type and name are mandatory (KIP-559).
const NAMES_PROTOCOL: i16 = 5;

pub(super) fn join(request: &Struct, context: &mut Context<'_>) -> Result<Translation, Refusal> {
    if context.is_memory_full() {
        let refused = JoinGroupResponse::refused(request.str("MemberId"), COORDINATOR_IS_FULL);
        return Ok(Translation::immediate(joined(refused.for_version(context.version))));
    }
    let session_timeout = request.i32("SessionTimeoutMs");
    // JoinGroup v0 has no rebalance timeout, so the session timeout applies. A negative rebalance timeout counts as
    // zero.
    let rebalance_timeout =
        if context.version == 0 { session_timeout } else { request.i32("RebalanceTimeoutMs") };
    let join = JoinGroupRequest {
        group: request.str("GroupId"),
        client: context.client_id.clone(),
        // The unsigned cast turns a negative session timeout into a very large one, which the coordinator rejects
        // whatever its configured limits are.
        session_timeout: Micros::from_millis(session_timeout.cast_unsigned().into()),
        rebalance_timeout: Micros::from_millis(rebalance_timeout.into()),
        member: request.str("MemberId"),
        instance: request.nullable_str("GroupInstanceId"),
        protocol_type: request.str("ProtocolType"),
        protocols: named_bytes(request.structs("Protocols"), "Name", "Metadata"),
        reason: request.nullable_str("Reason"),
    };
    if *join.protocol_type == *PROTOCOL_TYPE {
        // Intern the subscribed topic names (up to `MOST_TOPIC_NAMES`), because the coordinator ignores names that are
        // not interned. The subscription then also protects the offsets of a topic that is created later. As in Kafka,
        // a malformed subscription is still passed to the coordinator.
        for (_, subscription) in &join.protocols {
            let _ = read_topics(subscription, |name| context.topic(name).ok());
        }
    }
    Ok(Translation::one(join, |response, _| joined(response)))
}

fn joined(response: JoinGroupResponse) -> Struct {
    let members = response.members.into_iter().map(|member| {
        fields! { MemberId: member.member, GroupInstanceId: member.instance, Metadata: member.subscription }
    });
    fields! {
        ErrorCode: response.error,
        GenerationId: response.generation,
        ProtocolType: response.protocol_type,
        ProtocolName: response.protocol,
        Leader: response.leader,
        SkipAssignment: response.skip_assignment,
        MemberId: response.member,
        Members: members.collect::<Vec<_>>(),
    }
}

pub(super) fn sync(request: &Struct, context: &mut Context<'_>) -> Result<Translation, Refusal> {
    let sync = SyncGroupRequest {
        group: request.str("GroupId"),
        generation: request.i32("GenerationId"),
        member: request.str("MemberId"),
        instance: request.nullable_str("GroupInstanceId"),
        protocol_type: request.nullable_str("ProtocolType"),
        protocol: request.nullable_str("ProtocolName"),
        assignments: named_bytes(request.structs("Assignments"), "MemberId", "Assignment"),
    };
    if context.version >= NAMES_PROTOCOL && (sync.protocol_type.is_none() || sync.protocol.is_none()) {
        return Ok(Translation::immediate(fields! { ErrorCode: ErrorCode::INCONSISTENT_GROUP_PROTOCOL }));
    }
    if context.is_memory_full() && !sync.assignments.is_empty() {
        return Ok(Translation::immediate(fields! { ErrorCode: COORDINATOR_IS_FULL }));
    }
    Ok(Translation::one(sync, |response: SyncGroupResponse, _| {
        fields! {
            ErrorCode: response.error,
            ProtocolType: response.protocol_type,
            ProtocolName: response.protocol,
            Assignment: response.assignment,
        }
    }))
}

pub(super) fn heartbeat(request: &Struct, _: &mut Context<'_>) -> Result<Translation, Refusal> {
    let heartbeat = HeartbeatRequest {
        group: request.str("GroupId"),
        generation: request.i32("GenerationId"),
        member: request.str("MemberId"),
        instance: request.nullable_str("GroupInstanceId"),
    };
    Ok(Translation::one(heartbeat, |response: HeartbeatResponse, _| fields! { ErrorCode: response.error }))
}

pub(super) fn leave(request: &Struct, context: &mut Context<'_>) -> Result<Translation, Refusal> {
    let leaving = |member: &Struct| LeavingMember {
        member: member.str("MemberId"),
        instance: member.nullable_str("GroupInstanceId"),
        reason: member.nullable_str("Reason"),
    };
    let members = match context.version >= HAS_MEMBER_LIST {
        true => request.structs("Members").iter().map(leaving).collect(),
        false => vec![LeavingMember { member: request.str("MemberId"), instance: None, reason: None }],
    };
    let leave = LeaveGroupRequest { group: request.str("GroupId"), members };
    Ok(Translation::one(leave, |response: LeaveGroupResponse, _| {
        let members = response.members.into_iter().map(|left| {
            fields! { MemberId: left.member, GroupInstanceId: left.instance, ErrorCode: left.error }
        });
        fields! { ErrorCode: response.error, Members: members.collect::<Vec<_>>() }
    }))
}

/// Reads a string field and a bytes field of each entry. The bytes are copied, because the coordinator keeps them, and
/// a slice would keep the whole receive buffer in memory.
fn named_bytes(entries: &[Struct], name: &str, bytes: &str) -> Vec<(Arc<str>, Bytes)> {
    entries.iter().map(|entry| (entry.str(name), Bytes::copy_from_slice(&entry.bytes(bytes)))).collect()
}
