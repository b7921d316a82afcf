//! ListTransactions (API key 66, KIP-664): lists the transactional ids that a broker coordinates. An admin client sends
//! it to every broker. A transactional id is listed if it passes all filters.
//!
//! Version 1 (KIP-994) adds the filter by duration, and version 2 (KIP-1152) the filter by pattern.

use crate::common::TransactionState;
use crate::era::Release;
use crate::error::ErrorCode;
use crate::time::Micros;
use std::sync::Arc;

/// Pairs of a Kafka release and the newest ListTransactions version that it supports. That version also applies to
/// later releases, until the next listed release.
pub const VERSIONS: &[(Release, i16)] =
    &[(Release::new(3, 0, 0), 0), (Release::new(3, 8, 0), 1), (Release::new(4, 1, 0), 2)];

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

/// A ListTransactions request.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct ListTransactionsRequest {
    /// The names of the transaction states to list. An empty list means all states.
    pub states: Vec<Arc<str>>,
    /// The producer ids to list. An empty list means all producer ids.
    pub producer_ids: Vec<i64>,
    /// Lists only the transactions that started more than this long ago (from version 1 on).
    pub longer_than: Option<Micros>,
    /// A regular expression that the whole transactional id must match (from version 2 on).
    pub pattern: Option<Arc<str>>,
}

/// A ListTransactions response.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct ListTransactionsResponse {
    /// The error, if the coordinator is still loading, or if the pattern is not a valid regular expression.
    pub error: Option<ErrorCode>,
    /// The names in the state filter that are not the name of a transaction state.
    pub unknown_states: Vec<Arc<str>>,
    /// The transactional ids that pass the filters.
    pub transactions: Vec<TransactionListing>,
}

impl super::Message for ListTransactionsRequest {
    fn for_version(mut self, version: i16) -> ListTransactionsRequest {
        if version < 1 {
            self.longer_than = None;
        }
        if version < 2 {
            self.pattern = None;
        }
        self
    }

    fn wire_size(&self) -> u64 {
        16 + 16 * self.states.len() as u64 + 8 * self.producer_ids.len() as u64
    }
}

impl super::Message for ListTransactionsResponse {
    fn wire_size(&self) -> u64 {
        16 + 16 * self.unknown_states.len() as u64 + 40 * self.transactions.len() as u64
    }
}
