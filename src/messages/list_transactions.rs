//! ListTransactions (API key 66, KIP-664): lists the transactional ids that a broker coordinates. An admin client sends
//! it to every broker.
//!
//! The request with filters is in [`super::complete_list_transactions`].

use crate::common::TransactionState;
use crate::era::Release;
use crate::error::KafkaError;
use std::sync::Arc;

/// Pairs of a Kafka release and the newest ListTransactions version that it supports. That version also applies to
/// later releases, until the next listed release.
pub const VERSIONS: &[(Release, i16)] =
    &[(Release::new(3, 0, 0), 0), (Release::new(3, 8, 0), 1), (Release::new(4, 1, 0), 2)];

/// A ListTransactions request.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ListTransactionsRequest;

/// A transactional id in a ListTransactions response.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct TransactionListing {
    /// The transactional id.
    pub transactional_id: Arc<str>,
    /// The current producer id of the transactional id.
    pub producer_id: i64,
    /// The state of the transaction.
    pub state: TransactionState,
}

/// A ListTransactions response.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ListTransactionsResponse {
    /// The transactional ids, or an error if the coordinator is still loading a partition of `__transaction_state`.
    pub transactions: Result<Vec<TransactionListing>, KafkaError>,
}

impl ListTransactionsRequest {
    /// Returns the approximate size of the message on the wire, in bytes.
    pub fn wire_size(&self) -> u64 {
        16
    }
}

impl ListTransactionsResponse {
    /// Returns the approximate size of the message on the wire, in bytes.
    pub fn wire_size(&self) -> u64 {
        16 + 40 * self.transactions.as_ref().map_or(0, Vec::len) as u64
    }
}

same_in_all_versions!(ListTransactionsRequest);
