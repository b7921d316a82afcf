//! DescribeTransactions (API key 65): how far is the transaction of an id, and which partitions has it (KIP-664)? An operator asks its
//! coordinator.
//!
//! Left out: several ids at once.

use crate::common::TransactionState;
use crate::era::Release;
use crate::error::KafkaError;
use crate::ids::{ProducerIdAndEpoch, TopicPartition};
use crate::time::{Micros, Timestamp};
use std::sync::Arc;

/// First release and newest version, ascending.
pub const VERSIONS: &[(Release, i16)] = &[(Release::new(3, 0, 0), 0)];

/// A DescribeTransactions request.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct DescribeTransactionsRequest {
    /// Which id.
    pub transactional_id: Arc<str>,
}

/// A transactional id, as its coordinator has it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct TransactionDescription {
    /// Who may write.
    pub producer: ProducerIdAndEpoch,
    /// How far it is.
    pub state: TransactionState,
    /// How long a transaction may last.
    pub timeout: Micros,
    /// When its last transaction began, or -1.
    pub start: Timestamp,
    /// The partitions of its transaction that have no marker yet.
    pub partitions: Vec<TopicPartition>,
}

/// A DescribeTransactions response.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct DescribeTransactionsResponse {
    /// What the coordinator knows.
    pub transaction: Result<Box<TransactionDescription>, KafkaError>,
}

impl DescribeTransactionsRequest {
    /// About how many bytes.
    pub fn wire_size(&self) -> u64 {
        16 + self.transactional_id.len() as u64
    }
}

impl DescribeTransactionsResponse {
    /// About how many bytes.
    pub fn wire_size(&self) -> u64 {
        64 + 16 * self.transaction.as_ref().map_or(0, |told| told.partitions.len()) as u64
    }
}

same_in_all_versions!(DescribeTransactionsRequest);
