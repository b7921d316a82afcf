//! EndTxn (API key 26): a producer commits or aborts its transaction.
//!
//! From version 5 on (KIP-890, `transaction.version` 2) the response has the producer id and epoch for the next
//! transaction.

use crate::era::Release;
use crate::error::ErrorCode;
use crate::ids::ProducerIdAndEpoch;
use std::sync::Arc;

/// Pairs of a Kafka release and the newest EndTxn version that it supports. That version also applies to later
/// releases, until the next listed release.
pub const VERSIONS: &[(Release, i16)] = &[
    (Release::new_0(11, 0, 0), 0),
    (Release::new(2, 0, 0), 1),
    (Release::new(2, 7, 0), 2),
    (Release::new(2, 8, 0), 3),
    (Release::new(3, 8, 0), 4),
    (Release::new(4, 0, 0), 5),
];

/// The first version of EndTxn that bumps the producer epoch after every transaction.
pub const BUMPS_EPOCH: i16 = 5;

/// An EndTxn request.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct EndTxnRequest {
    /// The producer's `transactional.id`.
    pub transactional_id: Arc<str>,
    /// The producer id and epoch of the sender.
    pub producer: ProducerIdAndEpoch,
    /// True to commit, false to abort.
    pub committed: bool,
}

/// An EndTxn response.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct EndTxnResponse {
    /// The producer id and epoch for the next transaction (from version 5 on), or an error.
    pub result: Result<Option<ProducerIdAndEpoch>, ErrorCode>,
}

impl super::Message for EndTxnRequest {
    fn wire_size(&self) -> u64 {
        24 + self.transactional_id.len() as u64
    }
}

impl super::Message for EndTxnResponse {
    fn wire_size(&self) -> u64 {
        24
    }
}
