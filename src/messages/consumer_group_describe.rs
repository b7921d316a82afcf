//! ConsumerGroupDescribe (API key 69): an admin client requests the description of a group that uses the consumer
//! rebalance protocol of KIP-848.
//!
//! That protocol is not simulated, so the response is always an error. After UNSUPPORTED_VERSION or GROUP_ID_NOT_FOUND,
//! an admin client sends DescribeGroups instead.
//!
//! Left out: several groups in one request.

use crate::era::Release;
use crate::error::ErrorCode;
use std::sync::Arc;

/// Pairs of a Kafka release and the newest ConsumerGroupDescribe version that it supports. That version also applies to
/// later releases, until the next listed release.
pub const VERSIONS: &[(Release, i16)] = &[(Release::new(3, 8, 0), 0), (Release::new(4, 0, 0), 1)];

/// A ConsumerGroupDescribe request.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct ConsumerGroupDescribeRequest {
    /// The id of the group to describe.
    pub group: Arc<str>,
}

/// A ConsumerGroupDescribe response.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct ConsumerGroupDescribeResponse {
    /// The reason why the group is not described.
    pub error: ErrorCode,
    /// Whether the group exists as a classic group. Kafka's error message tells such a group from an unknown one.
    pub is_classic: bool,
}

impl ConsumerGroupDescribeRequest {
    /// Creates the request for one group.
    pub fn new(group: Arc<str>) -> ConsumerGroupDescribeRequest {
        ConsumerGroupDescribeRequest { group }
    }

    /// Returns the approximate size of the message on the wire, in bytes.
    pub fn wire_size(&self) -> u64 {
        16 + self.group.len() as u64
    }
}

impl ConsumerGroupDescribeResponse {
    /// Creates a response.
    pub fn new(error: ErrorCode, is_classic: bool) -> ConsumerGroupDescribeResponse {
        ConsumerGroupDescribeResponse { error, is_classic }
    }

    /// Returns the approximate size of the message on the wire, in bytes.
    pub fn wire_size(&self) -> u64 {
        64
    }
}

same_in_all_versions!(ConsumerGroupDescribeRequest);
