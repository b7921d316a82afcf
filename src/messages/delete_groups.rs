//! DeleteGroups (API key 42, KIP-229): an admin client deletes a group without members, and its committed offsets.
//!
//! Left out: several groups in one request.

use crate::era::Release;
use crate::error::ErrorCode;
use std::sync::Arc;

/// Pairs of a Kafka release and the newest DeleteGroups version that it supports. That version also applies to
/// later releases, until the next listed release.
pub const VERSIONS: &[(Release, i16)] = &[
    (Release::new(1, 1, 0), 0),
    (Release::new(2, 0, 0), 1),
    (Release::new(2, 4, 0), 2),
    (Release::new(4, 4, 0), 3),
];

/// A DeleteGroups request.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct DeleteGroupsRequest {
    /// The id of the group to delete.
    pub group: Arc<str>,
}

/// A DeleteGroups response.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct DeleteGroupsResponse {
    /// The error, if the deletion was rejected or its tombstones could not be written.
    pub error: Option<ErrorCode>,
}

impl super::Message for DeleteGroupsRequest {
    fn wire_size(&self) -> u64 {
        16 + self.group.len() as u64
    }
}

impl super::Message for DeleteGroupsResponse {
    fn wire_size(&self) -> u64 {
        32
    }
}
