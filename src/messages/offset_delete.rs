//! OffsetDelete (API key 47, KIP-496): an admin client deletes some of a group's committed offsets.

use crate::era::Release;
use crate::error::ErrorCode;
use crate::ids::TopicPartition;
use std::sync::Arc;

/// Pairs of a Kafka release and the newest OffsetDelete version that it supports. That version also applies to
/// later releases, until the next listed release.
pub const VERSIONS: &[(Release, i16)] = &[(Release::new(2, 4, 0), 0)];

/// An OffsetDelete request.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct OffsetDeleteRequest {
    /// The group id.
    pub group: Arc<str>,
    /// The partitions whose committed offsets are deleted.
    pub partitions: Vec<TopicPartition>,
}

/// An OffsetDelete response.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct OffsetDeleteResponse {
    /// The error, if the whole request was rejected. The response then has no partitions.
    pub error: Option<ErrorCode>,
    /// The error of each partition, if any.
    pub partitions: Vec<(TopicPartition, Option<ErrorCode>)>,
}

impl super::Message for OffsetDeleteRequest {
    fn wire_size(&self) -> u64 {
        20 + self.group.len() as u64 + 16 * self.partitions.len() as u64
    }
}

impl super::Message for OffsetDeleteResponse {
    fn wire_size(&self) -> u64 {
        16 + 16 * self.partitions.len() as u64
    }
}
