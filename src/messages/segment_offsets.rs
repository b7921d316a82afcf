//! Version 0 of ListOffsets, which lists the offsets at which a partition's segments start. Only real clients send it.

use super::list_offsets::OffsetQuery;
use crate::error::ErrorCode;
use crate::ids::{Offset, TopicPartition};

/// A client's ListOffsets request of version 0.
#[derive(Clone, PartialEq, Debug, Default)]
pub struct SegmentOffsetsRequest {
    /// The partitions to query, each with the first offset to list and the most offsets to list. A timestamp selects
    /// the newest segment that was last modified at or before that time.
    pub partitions: Vec<(TopicPartition, OffsetQuery, usize)>,
}

/// A ListOffsets response of version 0.
#[derive(Clone, PartialEq, Debug, Default)]
pub struct SegmentOffsetsResponse {
    /// For each partition, the offsets in descending order, or an error.
    pub partitions: Vec<(TopicPartition, Result<Vec<Offset>, ErrorCode>)>,
}

impl super::Message for SegmentOffsetsRequest {
    fn wire_size(&self) -> u64 {
        24 + 32 * self.partitions.len() as u64
    }
}

impl super::Message for SegmentOffsetsResponse {
    fn wire_size(&self) -> u64 {
        24 + 40 * self.partitions.len() as u64
    }
}
