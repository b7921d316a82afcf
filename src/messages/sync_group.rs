//! SyncGroup (API key 14): a group member requests its assignment. The group leader's request contains the assignment
//! of every member.
//!
//! The coordinator responds to all members once the assignments are committed to `__consumer_offsets`. Assignments are
//! opaque bytes in a format that the clients define.
//!
//! Version 3 (KIP-345) adds `instance`, the `group.instance.id` of a static member. Version 5 (KIP-559) adds the
//! protocol type and name to the request and the response.

use crate::era::Release;
use crate::error::ErrorCode;
use bytes::Bytes;
use std::sync::Arc;

/// Pairs of a Kafka release and the newest SyncGroup version that it supports. That version also applies to later
/// releases, until the next listed release.
pub const VERSIONS: &[(Release, i16)] = &[
    (Release::new_0(10, 2, 0), 0),
    (Release::new_0(11, 0, 0), 1),
    (Release::new(2, 0, 0), 2),
    (Release::new(2, 3, 0), 3),
    (Release::new(2, 4, 0), 4),
    (Release::new(2, 5, 0), 5),
];

/// A SyncGroup request.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct SyncGroupRequest {
    /// The `group.id` of the consumer group.
    pub group: Arc<str>,
    /// The generation id from the JoinGroup response.
    pub generation: i32,
    /// The member id.
    pub member: Arc<str>,
    /// The `group.instance.id` of a static member (from version 3 on).
    pub instance: Option<Arc<str>>,
    /// The protocol type, such as `consumer` (from version 5 on).
    pub protocol_type: Option<Arc<str>>,
    /// The name of the assignor (from version 5 on).
    pub protocol: Option<Arc<str>>,
    /// The assignment of each member. Only the group leader's SyncGroup request has assignments; for other members the
    /// list is empty.
    pub assignments: Vec<(Arc<str>, Bytes)>,
}

/// A SyncGroup response.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct SyncGroupResponse {
    /// The error, if the request was rejected.
    pub error: Option<ErrorCode>,
    /// The protocol type, such as `consumer` (from version 5 on).
    pub protocol_type: Option<Arc<str>>,
    /// The name of the assignor (from version 5 on).
    pub protocol: Option<Arc<str>>,
    /// The member's serialized assignment.
    pub assignment: Bytes,
}

impl super::Message for SyncGroupRequest {
    fn for_version(mut self, version: i16) -> SyncGroupRequest {
        if version < 3 {
            self.instance = None;
        }
        if version < 5 {
            (self.protocol_type, self.protocol) = (None, None);
        }
        self
    }

    fn wire_size(&self) -> u64 {
        let assignments = self.assignments.iter().map(|(member, bytes)| 6 + member.len() + bytes.len());
        (32 + self.group.len() + self.member.len() + assignments.sum::<usize>()) as u64
    }
}

impl SyncGroupResponse {
    /// Creates an error response.
    pub fn refused(error: ErrorCode) -> SyncGroupResponse {
        SyncGroupResponse {
            error: Some(error),
            protocol_type: None,
            protocol: None,
            assignment: Bytes::new(),
        }
    }
}

impl super::Message for SyncGroupResponse {
    fn for_version(mut self, version: i16) -> SyncGroupResponse {
        if version < 5 {
            (self.protocol_type, self.protocol) = (None, None);
        }
        self
    }

    fn wire_size(&self) -> u64 {
        16 + self.assignment.len() as u64
    }
}
