//! ListTransactions (API key 66): which transactional ids does a broker coordinate (KIP-664)? An operator asks every broker.
//!
//! Left out: the filters by state, producer id, duration and pattern.

use crate::common::TransactionState;
use crate::era::Release;
use crate::error::KafkaError;
use std::sync::Arc;

/// First release and newest version, ascending.
pub const VERSIONS: &[(Release, i16)] =
    &[(Release::new(3, 0, 0), 0), (Release::new(3, 8, 0), 1), (Release::new(4, 1, 0), 2)];

/// A ListTransactions request.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ListTransactionsRequest;

/// A transactional id in the list.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct TransactionListing {
    /// Its name.
    pub transactional_id: Arc<str>,
    /// By which id partitions know its producer.
    pub producer_id: i64,
    /// How far it is.
    pub state: TransactionState,
}

/// A ListTransactions response.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ListTransactionsResponse {
    /// The ids, unless the broker is loading some.
    pub transactions: Result<Vec<TransactionListing>, KafkaError>,
}

impl ListTransactionsRequest {
    /// About how many bytes.
    pub fn wire_size(&self) -> u64 {
        16
    }
}

impl ListTransactionsResponse {
    /// About how many bytes.
    pub fn wire_size(&self) -> u64 {
        16 + 40 * self.transactions.as_ref().map_or(0, Vec::len) as u64
    }
}

same_in_all_versions!(ListTransactionsRequest);
