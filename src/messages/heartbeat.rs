//! Heartbeat (API key 12): a group member reports that it is alive, and learns whether its generation is still current.
//!
//! REBALANCE_IN_PROGRESS means that the member must rejoin. Version 3 (KIP-345) adds `instance`.

use crate::era::Release;
use crate::error::ErrorCode;
use std::sync::Arc;

/// Pairs of a Kafka release and the newest Heartbeat version that it supports. That version also applies to later
/// releases, until the next listed release.
pub const VERSIONS: &[(Release, i16)] = &[
    (Release::new_0(10, 2, 0), 0),
    (Release::new_0(11, 0, 0), 1),
    (Release::new(2, 0, 0), 2),
    (Release::new(2, 3, 0), 3),
    (Release::new(2, 4, 0), 4),
];

/// A Heartbeat request.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct HeartbeatRequest {
    /// The `group.id` of the consumer group.
    pub group: Arc<str>,
    /// The generation that the member is in.
    pub generation: i32,
    /// The member id.
    pub member: Arc<str>,
    /// The `group.instance.id` of a static member (from version 3 on).
    pub instance: Option<Arc<str>>,
}

/// A Heartbeat response.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct HeartbeatResponse {
    /// The error, if the heartbeat was rejected or the member must rejoin.
    pub error: Option<ErrorCode>,
}

impl super::Message for HeartbeatRequest {
    fn for_version(mut self, version: i16) -> HeartbeatRequest {
        if version < 3 {
            self.instance = None;
        }
        self
    }

    fn wire_size(&self) -> u64 {
        (24 + self.group.len() + self.member.len()) as u64
    }
}

impl super::Message for HeartbeatResponse {
    fn wire_size(&self) -> u64 {
        14
    }
}
