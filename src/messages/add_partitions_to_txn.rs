//! AddPartitionsToTxn (API key 24): adds partitions to a transaction, so that they receive its commit or abort marker.
//!
//! | sender             | versions            | purpose                                                           |
//! |--------------------|---------------------|-------------------------------------------------------------------|
//! | a producer         | 0 to 3              | adds a partition before its first write in a transaction          |
//! | a partition leader | from 4 on (KIP-890) | verifies a partition (`verify_only`); from 4.0 on it may add it   |
//!
//! Left out: several transactions in one request. Kafka's leaders batch them; here each has its own request.

use crate::era::Release;
use crate::error::ErrorCode;
use crate::ids::{ProducerIdAndEpoch, TopicPartition};
use std::sync::Arc;

/// Pairs of a Kafka release and the newest AddPartitionsToTxn version that it supports. That version also applies to
/// later releases, until the next listed release.
pub const VERSIONS: &[(Release, i16)] = &[
    (Release::new_0(11, 0, 0), 0),
    (Release::new(2, 0, 0), 1),
    (Release::new(2, 7, 0), 2),
    (Release::new(2, 8, 0), 3),
    (Release::new(3, 6, 0), 4),
    (Release::new(3, 8, 0), 5),
];

/// The newest version of AddPartitionsToTxn that producers use. Later versions are for brokers.
pub const LAST_OF_PRODUCERS: i16 = 3;

/// An AddPartitionsToTxn request.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct AddPartitionsToTxnRequest {
    /// The producer's `transactional.id`.
    pub transactional_id: Arc<str>,
    /// The id and epoch of the producer that writes to the partitions.
    pub producer: ProducerIdAndEpoch,
    /// Whether to only verify that the partitions are in the transaction, without adding them (from version 4 on).
    pub verify_only: bool,
    /// The partitions to add or verify.
    pub partitions: Vec<TopicPartition>,
}

/// An AddPartitionsToTxn response.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct AddPartitionsToTxnResponse {
    /// The error of each partition, if any.
    pub partitions: Vec<(TopicPartition, Option<ErrorCode>)>,
}

impl super::Message for AddPartitionsToTxnRequest {
    fn for_version(mut self, version: i16) -> AddPartitionsToTxnRequest {
        self.verify_only &= version > LAST_OF_PRODUCERS;
        self
    }

    fn wire_size(&self) -> u64 {
        24 + self.transactional_id.len() as u64 + 16 * self.partitions.len() as u64
    }
}

impl super::Message for AddPartitionsToTxnResponse {
    fn wire_size(&self) -> u64 {
        16 + 16 * self.partitions.len() as u64
    }
}
