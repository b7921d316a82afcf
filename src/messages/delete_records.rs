//! DeleteRecords (API key 21, since 0.11, KIP-107): deletes the records of a partition below an offset.
//!
//! An admin client sends the request to the leader of each partition. The response has the *low watermark*: the
//! smallest log start offset of the live replicas. It is sent when the low watermark reaches the requested offset, or
//! when the request times out.
//!
//! Versions 1 (2.0) and 2 (2.6) have the same fields as version 0.

use crate::era::Release;
use crate::error::ErrorCode;
use crate::ids::{Offset, TopicPartition};
use crate::time::Micros;

/// Pairs of a Kafka release and the newest DeleteRecords version that it supports. That version also applies to later
/// releases, until the next listed release.
pub const VERSIONS: &[(Release, i16)] =
    &[(Release::new_0(11, 0, 0), 0), (Release::new(2, 0, 0), 1), (Release::new(2, 6, 0), 2)];

/// The special offset in a DeleteRecords request that means "delete all records below the high watermark".
pub const HIGH_WATERMARK: Offset = Offset(-1);

/// A DeleteRecords request.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct DeleteRecordsRequest {
    /// How long the leader may wait for the followers to delete the records too, before the request times out.
    pub timeout: Micros,
    /// The partitions, each with the offset below which its records are deleted. The special offset [`HIGH_WATERMARK`]
    /// stands for the partition's high watermark.
    pub partitions: Vec<(TopicPartition, Offset)>,
}

/// A DeleteRecords response.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct DeleteRecordsResponse {
    /// For each partition, the low watermark (the smallest log start offset of the live replicas), or an error.
    pub partitions: Vec<(TopicPartition, Result<Offset, ErrorCode>)>,
}

impl super::Message for DeleteRecordsRequest {
    fn wire_size(&self) -> u64 {
        24 + 24 * self.partitions.len() as u64
    }
}

impl super::Message for DeleteRecordsResponse {
    fn wire_size(&self) -> u64 {
        16 + 24 * self.partitions.len() as u64
    }
}
