//! EndTxn (API key 26): a producer commits or aborts its transaction.
//!
//! From version 5 on (KIP-890, `transaction.version` 2) the answer names the id and epoch of the next transaction.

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
    (Release::new(4, 0, 0), 5),
];

/// The first version in which every transaction has an epoch of its own.
pub const BUMPS_EPOCH: i16 = 5;

/// An EndTxn request.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct EndTxnRequest {
    /// `transactional.id`.
    pub transactional_id: Arc<str>,
    /// Who asks.
    pub producer: ProducerIdAndEpoch,
    /// Whether it commits; else it aborts.
    pub committed: bool,
}

/// An EndTxn response.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct EndTxnResponse {
    /// What the producer is from now on, if that has changed (version 5 on); or why not.
    pub result: Result<Option<ProducerIdAndEpoch>, KafkaError>,
}

impl EndTxnRequest {
    /// About how many bytes.
    pub fn wire_size(&self) -> u64 {
        24 + self.transactional_id.len() as u64
    }
}

impl EndTxnResponse {
    /// About how many bytes.
    pub fn wire_size(&self) -> u64 {
        24
    }
}

same_in_all_versions!(EndTxnRequest);
