//! DescribeGroups (API key 15): an admin client requests the state and the members of a group from its coordinator.
//!
//! An unknown group is described with the state `Dead`. From version 6 on (KIP-1043) it also has the error
//! GROUP_ID_NOT_FOUND.
//!
//! Left out: several groups in one request.

use crate::era::Release;
use crate::error::ErrorCode;
use bytes::Bytes;
use std::sync::Arc;

/// Pairs of a Kafka release and the newest DescribeGroups version that it supports. That version also applies to
/// later releases, until the next listed release.
pub const VERSIONS: &[(Release, i16)] = &[
    (Release::new_0(10, 2, 0), 0),
    (Release::new_0(11, 0, 0), 1),
    (Release::new(2, 0, 0), 2),
    (Release::new(2, 3, 0), 3),
    (Release::new(2, 4, 0), 5),
    (Release::new(4, 0, 0), 6),
];

/// The first version of DescribeGroups that returns GROUP_ID_NOT_FOUND for an unknown group.
pub(crate) const REPORTS_UNKNOWN_GROUP: i16 = 6;

/// A DescribeGroups request.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct DescribeGroupsRequest {
    /// The id of the group to describe.
    pub group: Arc<str>,
}

/// A DescribeGroups response.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct DescribeGroupsResponse {
    /// The error, if the group could not be described.
    pub error: Option<ErrorCode>,
    /// The name of the group's state. It is empty if this broker is not the group's coordinator, or is still loading.
    pub state: &'static str,
    /// The protocol type, such as `consumer`. It is empty for a group that only commits offsets.
    pub protocol_type: Arc<str>,
    /// The selected protocol, such as an assignor. It is empty unless the group is stable.
    pub protocol: Arc<str>,
    /// The members of the group.
    pub members: Vec<DescribedMember>,
    /// The operations that the client may not perform on the group, as one bit for the code of each.
    pub(crate) denied_operations: i32,
}

/// A group member in a DescribeGroups response.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct DescribedMember {
    /// The member id.
    pub member: Arc<str>,
    /// The `group.instance.id` of a static member.
    pub instance: Option<Arc<str>>,
    /// The member's `client.id`.
    pub client: Arc<str>,
    /// The member's host address.
    pub host: &'static str,
    /// The member's serialized subscription. It is empty unless the group is stable.
    pub subscription: Bytes,
    /// The member's serialized assignment. Up to Kafka 3.9, it is empty unless the group is stable.
    pub assignment: Bytes,
}

impl super::Message for DescribeGroupsRequest {
    fn wire_size(&self) -> u64 {
        16 + self.group.len() as u64
    }
}

impl super::Message for DescribeGroupsResponse {
    fn wire_size(&self) -> u64 {
        let size = |of: &DescribedMember| {
            32 + of.member.len() + of.client.len() + of.subscription.len() + of.assignment.len()
        };
        (48 + self.members.iter().map(size).sum::<usize>()) as u64
    }
}
