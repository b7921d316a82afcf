//! DescribeShareGroupOffsets (API key 90): returns the start offsets of one share group, and from version 1 on its lag.
//! Only real clients send it.
//!
//! Internal: not covered by the compatibility promise.

use crate::era::Release;
use crate::error::ErrorCode;
use crate::ids::{LeaderEpoch, TopicId};
use std::sync::Arc;

pub const VERSIONS: &[(Release, i16)] = &[(Release::new(4, 1, 0), 0), (Release::new(4, 2, 0), 1)];

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct DescribeShareGroupOffsetsRequest {
    pub group: Arc<str>,
    /// The partition numbers, by the name of their topic. `None` stands for all that have a state.
    pub topics: Option<Vec<(Arc<str>, Vec<i32>)>>,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct DescribeShareGroupOffsetsResponse {
    pub partitions: Result<Vec<ShareOffset>, ErrorCode>,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ShareOffset {
    pub topic: Arc<str>,
    /// The id of the topic, if it exists.
    pub id: Option<TopicId>,
    pub partition: i32,
    pub start: Option<i64>,
    pub leader_epoch: LeaderEpoch,
    pub lag: Option<i64>,
    pub error: Option<ErrorCode>,
}

small!(DescribeShareGroupOffsetsRequest DescribeShareGroupOffsetsResponse);
same_in_all_versions!(DescribeShareGroupOffsetsRequest);
