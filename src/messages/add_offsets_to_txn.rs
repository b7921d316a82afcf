//! AddOffsetsToTxn (API key 25): a producer declares that its transaction will commit offsets for a group. The
//! transaction coordinator adds the group's partition of `__consumer_offsets` to the transaction.
//!
//! With `transaction.version` 2 producers do not send this request: the group coordinator adds the partition itself.

use crate::era::Release;
use crate::error::ErrorCode;
use crate::ids::ProducerIdAndEpoch;
use std::sync::Arc;

/// Pairs of a Kafka release and the newest AddOffsetsToTxn version that it supports. That version also applies to later
/// releases, until the next listed release.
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
    /// The producer's `transactional.id`.
    pub transactional_id: Arc<str>,
    /// The producer id and epoch of the sender.
    pub producer: ProducerIdAndEpoch,
    /// The `group.id` of the group whose offsets the transaction commits.
    pub group: Arc<str>,
}

/// An AddOffsetsToTxn response.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct AddOffsetsToTxnResponse {
    /// The error, if the group's partition of `__consumer_offsets` could not be added to the transaction.
    pub error: Option<ErrorCode>,
}

impl super::Message for AddOffsetsToTxnRequest {
    fn wire_size(&self) -> u64 {
        24 + (self.transactional_id.len() + self.group.len()) as u64
    }
}

impl super::Message for AddOffsetsToTxnResponse {
    fn wire_size(&self) -> u64 {
        16
    }
}
