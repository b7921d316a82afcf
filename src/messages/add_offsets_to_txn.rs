//! AddOffsetsToTxn (API key 25): a transaction will commit offsets of this group. The coordinator adds the partition of
//! `__consumer_offsets` that the group belongs to.
//!
//! With `transaction.version` 2 nobody asks: the coordinator of the group adds its partition itself.

use crate::era::Release;
use crate::error::KafkaError;
use crate::ids::ProducerIdAndEpoch;
use std::sync::Arc;

/// First release and newest version, ascending.
pub const VERSIONS: &[(Release, i16)] = &[
    (Release::new_0(11, 0, 0), 0),
    (Release::new(2, 0, 0), 1),
    (Release::new(2, 7, 0), 2),
    (Release::new(2, 8, 0), 3),
    (Release::new(3, 8, 0), 4),
];

/// An AddOffsetsToTxn request.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct AddOffsetsToTxnRequest {
    /// `transactional.id`.
    pub transactional_id: Arc<str>,
    /// Who asks.
    pub producer: ProducerIdAndEpoch,
    /// `group.id`.
    pub group: Arc<str>,
}

/// An AddOffsetsToTxn response.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct AddOffsetsToTxnResponse {
    /// Why not.
    pub error: Option<KafkaError>,
}

impl AddOffsetsToTxnRequest {
    /// About how many bytes.
    pub fn wire_size(&self) -> u64 {
        24 + (self.transactional_id.len() + self.group.len()) as u64
    }
}

impl AddOffsetsToTxnResponse {
    /// About how many bytes.
    pub fn wire_size(&self) -> u64 {
        16
    }
}

same_in_all_versions!(AddOffsetsToTxnRequest);
