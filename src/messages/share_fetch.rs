//! ShareFetch (API key 78): a member of a share group acquires records. It can acknowledge others in the same request.
//!
//! The broker fetches all partitions of the member's share session. A request names only the changes to that session.

use super::share_acknowledge::{HAS_RENEWALS, ShareAcknowledgeRequest, ShareAcknowledgeResponse};
use crate::common::share::TopicIdPartition;
use crate::error::ErrorCode;
use crate::log::batch::RecordBatch;
use crate::time::Micros;
use std::collections::BTreeMap;
use std::ops::Range;

pub use super::share_acknowledge::VERSIONS;

/// A ShareFetch request.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ShareFetchRequest {
    /// The sender, its session and its acknowledgements.
    pub session: Box<ShareAcknowledgeRequest>,
    /// The partitions that are added to the session. They include those with acknowledgements.
    pub added: Vec<TopicIdPartition>,
    /// The partitions that are removed from the session.
    pub forgotten: Vec<TopicIdPartition>,
    /// How long the broker waits, and how much it returns.
    pub limits: FetchLimits,
}

/// The limits of a ShareFetch request.
#[derive(Copy, Clone, PartialEq, Eq, Default, Debug)]
pub struct FetchLimits {
    /// How long the broker waits for `min_bytes`.
    pub max_wait: Micros,
    /// The number of bytes for which the broker waits.
    pub min_bytes: u32,
    /// The size limit of the response.
    pub max_bytes: u32,
    /// The number of records that the member wants to acquire.
    pub max_records: i32,
    /// The preferred number of records that share a lock.
    pub batch_size: i32,
    /// Whether `max_records` also holds within a record batch (`share.acquire.mode=record_limit`).
    pub is_strict: bool,
}

/// Offsets that a member has acquired.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct AcquiredRecords {
    /// The offsets of the records.
    pub offsets: Range<i64>,
    /// The delivery count, which includes this delivery.
    pub count: i16,
}

/// The records of one partition in a ShareFetch response.
#[derive(Clone, PartialEq, Default, Debug)]
pub struct SharedRecords {
    /// The batches with the acquired offsets. They can have other records too.
    pub batches: Vec<RecordBatch>,
    /// The records that the member has acquired.
    pub acquired: Vec<AcquiredRecords>,
}

/// A ShareFetch response.
#[derive(Clone, PartialEq, Default, Debug)]
pub struct ShareFetchResponse {
    /// The error of the whole request, and the results of the acknowledgements.
    pub session: Box<ShareAcknowledgeResponse>,
    /// The records or the error of each partition.
    pub fetched: BTreeMap<TopicIdPartition, Result<SharedRecords, ErrorCode>>,
}

impl super::Message for ShareFetchRequest {
    fn for_version(mut self, version: i16) -> Self {
        self.limits.is_strict &= version >= HAS_RENEWALS;
        *self.session = self.session.for_version(version);
        self
    }

    fn wire_size(&self) -> u64 {
        24 + self.session.wire_size() + 8 * (self.added.len() + self.forgotten.len()) as u64
    }
}

impl super::Message for ShareFetchResponse {
    fn wire_size(&self) -> u64 {
        let size = |records: &SharedRecords| {
            19 * records.acquired.len() as u64 + records.batches.iter().map(|it| it.size()).sum::<u64>()
        };
        self.session.wire_size()
            + self.fetched.values().map(|it| 40 + it.as_ref().map_or(0, size)).sum::<u64>()
    }
}
