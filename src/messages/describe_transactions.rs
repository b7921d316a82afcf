//! DescribeTransactions (API key 65, KIP-664): an operator requests the state and the partitions of a transaction from
//! its coordinator.
//!
//! Left out: several transactional ids in one request.

use crate::common::TransactionState;
use crate::era::Release;
use crate::error::ErrorCode;
use crate::ids::{ProducerIdAndEpoch, TopicPartition};
use crate::time::{Micros, Timestamp};
use std::sync::Arc;

/// Pairs of a Kafka release and the newest DescribeTransactions version that it supports. That version also applies to
/// later releases, until the next listed release.
pub const VERSIONS: &[(Release, i16)] = &[(Release::new(3, 0, 0), 0)];

/// A DescribeTransactions request.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct DescribeTransactionsRequest {
    /// The transactional id to describe.
    pub transactional_id: Arc<str>,
}

/// The state of a transactional id, according to its coordinator.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct TransactionDescription {
    /// The current producer id and epoch of the transactional id.
    pub producer: ProducerIdAndEpoch,
    /// The state of the transaction.
    pub state: TransactionState,
    /// The transaction timeout (`transaction.timeout.ms`).
    pub timeout: Micros,
    /// The start time of the last transaction, or -1.
    pub start: Timestamp,
    /// The transaction's partitions to which no commit or abort marker has been written yet.
    pub partitions: Vec<TopicPartition>,
}

/// A DescribeTransactions response.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct DescribeTransactionsResponse {
    /// The description of the transactional id, or an error.
    pub transaction: Result<Box<TransactionDescription>, ErrorCode>,
}

impl super::Message for DescribeTransactionsRequest {
    fn wire_size(&self) -> u64 {
        16 + self.transactional_id.len() as u64
    }
}

impl super::Message for DescribeTransactionsResponse {
    fn wire_size(&self) -> u64 {
        64 + 16 * self.transaction.as_ref().map_or(0, |description| description.partitions.len()) as u64
    }
}
