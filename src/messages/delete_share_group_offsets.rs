//! DeleteShareGroupOffsets (API key 92): deletes what a share group without members has stored about some topics. Only
//! real clients send it.

use crate::era::Release;
use crate::error::ErrorCode;
use crate::ids::TopicId;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// Pairs of a Kafka release and the newest version of this API that it supports.
pub const VERSIONS: &[(Release, i16)] = &[(Release::new(4, 1, 0), 0)];

/// A DeleteShareGroupOffsets request.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct DeleteShareGroupOffsetsRequest {
    /// The id of the share group.
    pub group: Arc<str>,
    /// The topics whose start offsets are deleted.
    pub topics: BTreeSet<Arc<str>>,
}

/// The id of each topic whose offsets were deleted, or its error.
pub type DeletedOffsets = BTreeMap<Arc<str>, Result<TopicId, ErrorCode>>;

/// A DeleteShareGroupOffsets response.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct DeleteShareGroupOffsetsResponse {
    /// The result for each topic, or the error of the whole request.
    pub topics: Result<DeletedOffsets, ErrorCode>,
}

small!(DeleteShareGroupOffsetsRequest DeleteShareGroupOffsetsResponse);
