//! DeleteShareGroupOffsets (API key 92): deletes what a share group without members has stored about some topics. Only
//! real clients send it.
//!
//! Internal: not covered by the compatibility promise.

use crate::era::Release;
use crate::error::ErrorCode;
use crate::ids::TopicId;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

pub const VERSIONS: &[(Release, i16)] = &[(Release::new(4, 1, 0), 0)];

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct DeleteShareGroupOffsetsRequest {
    pub group: Arc<str>,
    pub topics: BTreeSet<Arc<str>>,
}

/// The id of each topic whose offsets were deleted, or its error.
pub type DeletedOffsets = BTreeMap<Arc<str>, Result<TopicId, ErrorCode>>;

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct DeleteShareGroupOffsetsResponse {
    pub topics: Result<DeletedOffsets, ErrorCode>,
}

small!(DeleteShareGroupOffsetsRequest DeleteShareGroupOffsetsResponse);
same_in_all_versions!(DeleteShareGroupOffsetsRequest);
