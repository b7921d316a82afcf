//! JoinGroup (API key 11): a member joins the next generation of its group.
//!
//! The coordinator responds when all members have joined, or at the rebalance timeout. Only the leader's response has
//! the subscriptions of all members, so that it can assign the partitions. A subscription is opaque bytes in this
//! request.
//!
//! The table lists notable fields, the first API version that has each, and its purpose.
//!
//! | field                    | since       | purpose                                                        |
//! |--------------------------|-------------|----------------------------------------------------------------|
//! | rebalance_timeout        | 1 (KIP-62)  | how long a member may process records between two polls        |
//! | instance                 | 5 (KIP-345) | a static member keeps its membership across a restart          |
//! | reason                   | 8 (KIP-800) | the reason for joining, for the coordinator's log              |
//! | response.protocol_type   | 7 (KIP-559) | the member checks it against its own protocol type             |
//! | response.skip_assignment | 9 (KIP-814) | a rejoining static leader must keep the current assignment     |
//!
//! From version 4 on (KIP-394) a new member first receives its id with MEMBER_ID_REQUIRED, and joins again with that
//! id.
//!
//! Kafka sends the `client.id` in the header of every request. The simulator sends it in this request's field `client`,
//! because only the group coordinator uses it, to generate member ids.
//!
//! Left out: version 0, which has no rebalance timeout.

use crate::era::Release;
use crate::error::ErrorCode;
use crate::time::Micros;
use bytes::Bytes;
use std::sync::Arc;

/// Pairs of a Kafka release and the newest JoinGroup version that it supports. That version also applies to later
/// releases, until the next listed release.
pub const VERSIONS: &[(Release, i16)] = &[
    (Release::new_0(10, 2, 0), 1),
    (Release::new_0(11, 0, 0), 2),
    (Release::new(2, 0, 0), 3),
    (Release::new(2, 2, 0), 4),
    (Release::new(2, 3, 0), 5),
    (Release::new(2, 4, 0), 6),
    (Release::new(2, 5, 0), 7),
    (Release::new(3, 2, 0), 9),
];

/// The first version of JoinGroup in which the coordinator may return MEMBER_ID_REQUIRED, which tells a new member to
/// join again with its assigned member id (KIP-394).
pub const ID_FIRST: i16 = 4;
/// The first version of JoinGroup whose response can tell the group leader to keep the current partition assignment
/// (`skip_assignment`, KIP-814).
pub const SKIPS_ASSIGNMENT: i16 = 9;
/// The first version of JoinGroup whose response has the field `protocol_type` (KIP-559). From this version on, the
/// protocol name in the response may also be null.
const NAMES_PROTOCOL_TYPE: i16 = 7;

/// The value that means "no group generation". It is used in error responses, and in offset commits from a consumer
/// that is not a group member.
pub const NO_GENERATION: i32 = -1;

/// A JoinGroup request.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct JoinGroupRequest {
    /// The `group.id` of the consumer group.
    pub group: Arc<str>,
    /// The consumer's `client.id`.
    pub client: Arc<str>,
    /// The member's session timeout (`session.timeout.ms`).
    pub session_timeout: Micros,
    /// The rebalance timeout, which is the consumer's `max.poll.interval.ms`.
    pub rebalance_timeout: Micros,
    /// The member id, or an empty string for a new member.
    pub member: Arc<str>,
    /// The `group.instance.id` of a static member.
    pub instance: Option<Arc<str>>,
    /// The protocol type, which is `consumer` for consumers.
    pub protocol_type: Arc<str>,
    /// The assignors that the member supports, in order of preference, each with its subscription.
    pub protocols: Vec<(Arc<str>, Bytes)>,
    /// The reason for joining (from version 8 on).
    pub reason: Option<Arc<str>>,
}

/// A JoinGroup response.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct JoinGroupResponse {
    /// The error, if the join was rejected.
    pub error: Option<ErrorCode>,
    /// The id of the new generation.
    pub generation: i32,
    /// The group's protocol type, such as `consumer` (from version 7 on).
    pub protocol_type: Option<Arc<str>>,
    /// The name of the partition assignor that the coordinator selected. All members support it.
    pub protocol: Option<Arc<str>>,
    /// The member id of the group leader, which assigns the partitions.
    pub leader: Arc<str>,
    /// Whether the group leader must skip the assignor and keep the current partition assignment (from version 9 on).
    pub skip_assignment: bool,
    /// The member's id.
    pub member: Arc<str>,
    /// All group members with their subscriptions. Only the group leader receives them; for other members the list is
    /// empty.
    pub members: Vec<JoinedMember>,
}

/// A group member, as listed in the JoinGroup response that the group leader receives.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct JoinedMember {
    /// The member id.
    pub member: Arc<str>,
    /// The `group.instance.id` of a static member (from version 5 on).
    pub instance: Option<Arc<str>>,
    /// The member's serialized subscription.
    pub subscription: Bytes,
}

impl super::Message for JoinGroupRequest {
    /// Drops the fields that the given version of JoinGroup does not have.
    ///
    /// Versions below 5 have no `group.instance.id`, so a static member joins as a dynamic member. This differs from
    /// real Kafka, where the consumer fails with UnsupportedVersionException.
    fn for_version(mut self, version: i16) -> JoinGroupRequest {
        if version < 5 {
            self.instance = None;
        }
        if version < 8 {
            self.reason = None;
        }
        self
    }

    fn wire_size(&self) -> u64 {
        let protocols = self.protocols.iter().map(|(name, bytes)| 6 + name.len() + bytes.len());
        (48 + self.group.len() + self.member.len() + protocols.sum::<usize>()) as u64
    }
}

impl JoinGroupResponse {
    /// Creates an error response.
    pub fn refused(member: Arc<str>, error: ErrorCode) -> JoinGroupResponse {
        JoinGroupResponse {
            error: Some(error),
            generation: NO_GENERATION,
            protocol_type: None,
            protocol: None,
            leader: "".into(),
            skip_assignment: false,
            member,
            members: Vec::new(),
        }
    }
}

impl super::Message for JoinGroupResponse {
    fn for_version(mut self, version: i16) -> JoinGroupResponse {
        if version < 5 {
            self.members.iter_mut().for_each(|member| member.instance = None);
        }
        if version < NAMES_PROTOCOL_TYPE {
            self.protocol_type = None;
            self.protocol.get_or_insert("".into());
        }
        if version < SKIPS_ASSIGNMENT {
            self.skip_assignment = false;
        }
        self
    }

    fn wire_size(&self) -> u64 {
        let members = self.members.iter().map(|member| 8 + member.member.len() + member.subscription.len());
        (32 + self.leader.len() + self.member.len() + members.sum::<usize>()) as u64
    }
}
