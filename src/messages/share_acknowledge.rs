//! ShareAcknowledge (API key 79): a member of a share group acknowledges records, or closes its share session.
//!
//! Version 2 adds the acknowledgement that renews a lock (KIP-1222).

use super::fetch::CurrentLeader;
use crate::common::share::{AcknowledgeType, TopicIdPartition};
use crate::era::Release;
use crate::error::ErrorCode;
use crate::time::Micros;
use std::collections::BTreeMap;
use std::sync::Arc;

/// Pairs of a Kafka release and the newest version of this API that it supports.
pub const VERSIONS: &[(Release, i16)] = &[(Release::new(4, 1, 0), 1), (Release::new(4, 2, 0), HAS_RENEWALS)];

/// The first version of ShareFetch and ShareAcknowledge with renewals and the acquire mode.
pub const HAS_RENEWALS: i16 = 2;

/// The session epoch that opens a share session.
pub const OPEN: i32 = 0;
/// The session epoch that closes a share session.
pub const CLOSE: i32 = -1;

/// The acknowledgement of the offsets from `first` to `last`, as the client sent it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct AcknowledgementBatch {
    /// The offset of the first record.
    pub first: i64,
    /// The offset of the last record.
    pub last: i64,
    /// The number of one `AcknowledgeType` for all offsets, or of one for each.
    pub types: Vec<i8>,
}

/// The acknowledgements of a request, by partition.
pub type Acknowledgements = BTreeMap<TopicIdPartition, Vec<AcknowledgementBatch>>;

/// A ShareAcknowledge request.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ShareAcknowledgeRequest {
    /// The id of the share group.
    pub group: Arc<str>,
    /// The member id.
    pub member: Arc<str>,
    /// The epoch of the share session.
    pub session_epoch: i32,
    /// Whether the acknowledgements may renew locks.
    pub is_renewal: bool,
    /// The records that the member acknowledges.
    pub acknowledgements: Acknowledgements,
}

/// A ShareAcknowledge response.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct ShareAcknowledgeResponse {
    /// The error of the whole request.
    pub error: Option<ErrorCode>,
    /// The duration of the group's locks.
    pub lock_duration: Micros,
    /// The result of each partition's acknowledgements.
    pub results: BTreeMap<TopicIdPartition, Result<(), ErrorCode>>,
    /// The leaders of the partitions that were refused because of their leader or its epoch.
    pub leaders: BTreeMap<TopicIdPartition, CurrentLeader>,
}

impl AcknowledgementBatch {
    /// Returns how an offset is acknowledged, if the batch has a valid type for it.
    pub fn type_of(&self, offset: i64) -> Option<AcknowledgeType> {
        let index =
            if self.types.len() == 1 { 0 } else { usize::try_from(offset.checked_sub(self.first)?).ok()? };
        AcknowledgeType::of(*self.types.get(index).filter(|_| (self.first..=self.last).contains(&offset))?)
    }
}

impl super::Message for ShareAcknowledgeRequest {
    fn for_version(mut self, version: i16) -> Self {
        self.is_renewal &= version >= HAS_RENEWALS;
        self
    }

    fn wire_size(&self) -> u64 {
        let batches = self.acknowledgements.values().flatten().map(|batch| 18 + batch.types.len());
        (48 + self.group.len() + 24 * self.acknowledgements.len() + batches.sum::<usize>()) as u64
    }
}

impl super::Message for ShareAcknowledgeResponse {
    fn wire_size(&self) -> u64 {
        24 + 36 * self.results.len() as u64
    }
}
