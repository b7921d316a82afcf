//! The transactions that the requests of external clients have shown.

use super::transaction::Transaction;
use kafka::collections::{SortedMap, SortedSet};
use kafka::command::SendId;
use kafka::ids::{ProducerIdAndEpoch, TopicPartition};
use std::collections::BTreeSet;
use std::sync::Arc;

/// Identifies a transaction of an external client: the logical timestamp at which it began.
pub(crate) type TransactionKey = u64;

/// The transactions of external clients that the checkers still need.
#[derive(Clone, Default, Debug)]
pub(super) struct ExternalTransactions {
    pub all: SortedMap<TransactionKey, Observed>,
    /// The latest transaction of each producer, until its outcome is known.
    pub current: SortedMap<ProducerIdAndEpoch, TransactionKey>,
    pub of_send: SortedMap<SendId, TransactionKey>,
    /// For each group and partition, the transactions with an offset that no later transaction has replaced.
    pub with_offset: SortedMap<(Arc<str>, TopicPartition), SortedSet<TransactionKey>>,
    /// The producer ids that have been used in a transaction.
    pub producer_ids: SortedSet<i64>,
    /// The groups whose committed offsets may come from something else than the known transactions.
    pub unjudged_groups: BTreeSet<Arc<str>>,
}

/// One transaction of an external client.
#[derive(Clone, Debug)]
pub(super) struct Observed {
    pub transaction: Transaction,
    /// Whether the producer has sent an EndTxn request to abort, and whether it has sent one to commit.
    pub asked: [bool; 2],
    /// The offsets that the producer has sent, and that the group coordinator has not accepted yet.
    pub unconfirmed: SortedSet<(Arc<str>, TopicPartition)>,
}

impl ExternalTransactions {
    pub fn is_used(&self) -> bool {
        !self.producer_ids.is_empty()
    }

    /// Returns the transaction that contains an acknowledged batch.
    pub fn of(&self, send: SendId) -> Option<&Transaction> {
        Some(&self.all.get(self.of_send.get(&send)?)?.transaction)
    }
}
