//! AlterShareGroupOffsets (API key 91): sets start offsets of a share group without members, and discards the states of
//! their records. Only real clients send it.

use crate::era::Release;
use crate::error::ErrorCode;
use crate::ids::TopicId;
use std::collections::BTreeMap;
use std::sync::Arc;

/// Pairs of a Kafka release and the newest version of this API that it supports.
pub const VERSIONS: &[(Release, i16)] = &[(Release::new(4, 1, 0), 0)];

/// An AlterShareGroupOffsets request.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct AlterShareGroupOffsetsRequest {
    /// The id of the share group.
    pub group: Arc<str>,
    /// The start offset of each partition, by the name of its topic and its number.
    pub starts: BTreeMap<(Arc<str>, i32), i64>,
}

/// An AlterShareGroupOffsets response.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct AlterShareGroupOffsetsResponse {
    /// The result for each partition, or the error of the whole request.
    pub partitions: Result<Vec<ChangedOffset>, ErrorCode>,
}

/// The result of altering the offset of one partition.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ChangedOffset {
    /// The name of the topic.
    pub topic: Arc<str>,
    /// The id of the topic, if it exists.
    pub id: Option<TopicId>,
    /// The number of the partition.
    pub partition: i32,
    /// The error, if the start offset was not set.
    pub error: Option<ErrorCode>,
}

small!(AlterShareGroupOffsetsRequest AlterShareGroupOffsetsResponse);
