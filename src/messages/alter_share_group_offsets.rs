//! AlterShareGroupOffsets (API key 91): sets start offsets of a share group without members, and discards the states of
//! their records. Only real clients send it.
//!
//! Internal: not covered by the compatibility promise.

use crate::era::Release;
use crate::error::ErrorCode;
use crate::ids::TopicId;
use std::collections::BTreeMap;
use std::sync::Arc;

pub const VERSIONS: &[(Release, i16)] = &[(Release::new(4, 1, 0), 0)];

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct AlterShareGroupOffsetsRequest {
    pub group: Arc<str>,
    /// The start offset of each partition, by the name of its topic and its number.
    pub starts: BTreeMap<(Arc<str>, i32), i64>,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct AlterShareGroupOffsetsResponse {
    pub partitions: Result<Vec<ChangedOffset>, ErrorCode>,
}

/// The result of altering the offset of one partition.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ChangedOffset {
    pub topic: Arc<str>,
    /// The id of the topic, if it exists.
    pub id: Option<TopicId>,
    pub partition: i32,
    pub error: Option<ErrorCode>,
}

small!(AlterShareGroupOffsetsRequest AlterShareGroupOffsetsResponse);
same_in_all_versions!(AlterShareGroupOffsetsRequest);
