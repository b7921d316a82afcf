//! LeaveGroup (API key 13): a member leaves its group, so that its partitions can be reassigned at once.
//!
//! A consumer leaves when it is closed, when it unsubscribes, and when it has not polled for `max.poll.interval.ms`.
//! Static members do not leave. From version 3 on (KIP-345) one request can remove several members, and an operator can
//! send it. In earlier versions the response has a single error. Version 5 (KIP-800) adds the reason for leaving.

use crate::era::Release;
use crate::error::ErrorCode;
use std::sync::Arc;

/// Pairs of a Kafka release and the newest LeaveGroup version that it supports. That version also applies to later
/// releases, until the next listed release.
pub const VERSIONS: &[(Release, i16)] = &[
    (Release::new_0(10, 2, 0), 0),
    (Release::new_0(11, 0, 0), 1),
    (Release::new(2, 0, 0), 2),
    (Release::new(2, 4, 0), 4),
    (Release::new(3, 2, 0), 5),
];

/// The first version of LeaveGroup that can list several members.
const CARRIES_MEMBER_LIST: i16 = 3;

/// A LeaveGroup request.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct LeaveGroupRequest {
    /// The `group.id` of the consumer group.
    pub group: Arc<str>,
    /// The members that leave.
    pub members: Vec<LeavingMember>,
}

/// A group member that a LeaveGroup request removes.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct LeavingMember {
    /// The member id. It is empty for a static member that an operator removes.
    pub member: Arc<str>,
    /// The `group.instance.id` of a static member (from version 3 on).
    pub instance: Option<Arc<str>>,
    /// The reason for leaving (from version 5 on).
    pub reason: Option<Arc<str>>,
}

/// A LeaveGroup response.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct LeaveGroupResponse {
    /// The top-level error of the LeaveGroup response. Up to version 2, a request removes only one member, and this
    /// field also reports that member's error.
    pub error: Option<ErrorCode>,
    /// The result for each member (from version 3 on).
    pub members: Vec<LeftMember>,
}

/// The result for one member in a LeaveGroup response.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct LeftMember {
    /// The member id from the request.
    pub member: Arc<str>,
    /// The `group.instance.id` of a static member.
    pub instance: Option<Arc<str>>,
    /// The error, if the member could not be removed.
    pub error: Option<ErrorCode>,
}

impl super::Message for LeaveGroupRequest {
    fn for_version(mut self, version: i16) -> LeaveGroupRequest {
        if version < CARRIES_MEMBER_LIST {
            assert_eq!(
                self.members.len(),
                1,
                "a LeaveGroup request below version 3 must have exactly one member"
            );
            self.members[0].instance = None;
        }
        if version < 5 {
            self.members.iter_mut().for_each(|member| member.reason = None);
        }
        self
    }

    fn wire_size(&self) -> u64 {
        let members = self.members.iter().map(|member| 6 + member.member.len());
        (20 + self.group.len() + members.sum::<usize>()) as u64
    }
}

impl super::Message for LeaveGroupResponse {
    fn for_version(mut self, version: i16) -> LeaveGroupResponse {
        if version < CARRIES_MEMBER_LIST {
            let member_error = self.members.first().and_then(|member| member.error);
            self.error = self.error.or(member_error);
            self.members.clear();
        }
        self
    }

    fn wire_size(&self) -> u64 {
        14 + self.members.iter().map(|member| 8 + member.member.len() as u64).sum::<u64>()
    }
}
