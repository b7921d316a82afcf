//! DescribeShareGroupOffsets (API key 90): returns the start offsets of one share group, and from version 1 on its lag.
//! Only real clients send it.

use crate::era::Release;
use crate::error::ErrorCode;
use crate::ids::{LeaderEpoch, TopicId};
use std::sync::Arc;

/// Pairs of a Kafka release and the newest version of this API that it supports.
pub const VERSIONS: &[(Release, i16)] = &[(Release::new(4, 1, 0), 0), (Release::new(4, 2, 0), 1)];

/// A DescribeShareGroupOffsets request.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct DescribeShareGroupOffsetsRequest {
    /// The id of the share group.
    pub group: Arc<str>,
    /// The partition numbers, by the name of their topic. `None` stands for all that have a state.
    pub topics: Option<Vec<(Arc<str>, Vec<i32>)>>,
}

/// A DescribeShareGroupOffsets response.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct DescribeShareGroupOffsetsResponse {
    /// The offsets of each partition, or the error of the whole request.
    pub partitions: Result<Vec<ShareOffset>, ErrorCode>,
}

/// The start offset and the lag of a share group in one partition.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ShareOffset {
    /// The name of the topic.
    pub topic: Arc<str>,
    /// The id of the topic, if it exists.
    pub id: Option<TopicId>,
    /// The number of the partition.
    pub partition: i32,
    /// The start offset, if the share-partition has one.
    pub start: Option<i64>,
    /// The leader epoch in the stored state.
    pub leader_epoch: LeaderEpoch,
    /// The number of unfinished records, if it is known.
    pub lag: Option<i64>,
    /// The error of this partition.
    pub error: Option<ErrorCode>,
}

small!(DescribeShareGroupOffsetsRequest DescribeShareGroupOffsetsResponse);
