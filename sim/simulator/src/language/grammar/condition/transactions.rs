//! The arguments of the conditions on transactions and on the results of transactional calls.

use crate::language::grammar::words::Partition;
use crate::language::syntax::strict::{objects, words};
use kafka::transaction::records::TransactionState;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The expected result of a transactional producer's last call.
#[derive(Clone, PartialEq, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, remote = "Self")]
pub struct CallResultIs {
    /// The name of the producer.
    pub by: String,
    /// The kind of call whose last result is checked. Default: the last call of any kind.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub call: Option<CallWord>,
    /// The class name of the exception that the call must have thrown. If omitted, the call must have succeeded.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub error: Option<String>,
}

/// A transaction method of `KafkaProducer`. Each value has the name of the scenario step that calls the method.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(rename_all = "snake_case", remote = "Self")]
pub enum CallWord {
    /// `initTransactions()`.
    Init,
    /// `beginTransaction()`.
    Begin,
    /// `sendOffsetsToTransaction()`.
    SendOffsets,
    /// `commitTransaction()`.
    Commit,
    /// `abortTransaction()`.
    Abort,
}

/// The expected state of a transactional id.
#[derive(Clone, PartialEq, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, remote = "Self")]
pub struct TransactionIs {
    /// The `transactional.id`.
    pub id: String,
    /// The state of the transaction.
    pub is: TransactionStateWord,
}

/// A transaction state, by its Kafka name.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(remote = "Self")]
pub enum TransactionStateWord {
    /// The transactional id has a producer, but no transaction yet.
    Empty,
    /// Partitions have been added to the transaction.
    Ongoing,
    /// The transaction is being committed: the coordinator is writing the markers.
    PrepareCommit,
    /// The transaction is being aborted: the coordinator is writing the markers.
    PrepareAbort,
    /// All partitions have the commit marker.
    CompleteCommit,
    /// All partitions have the abort marker.
    CompleteAbort,
}

/// The expected last stable offset of a partition, up to which `read_committed` consumers can read.
#[derive(Clone, PartialEq, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, remote = "Self")]
pub struct LastStableOffsetIs {
    /// The partition to check.
    pub of: Partition,
    /// The exact last stable offset.
    pub is: i64,
}

/// The expected number of transactions that have records but no marker yet in a partition.
#[derive(Clone, PartialEq, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, remote = "Self")]
pub struct OpenTransactionsAre {
    /// The partition to check.
    pub of: Partition,
    /// The exact number of open transactions.
    pub count: u32,
}

objects!(CallResultIs, TransactionIs, LastStableOffsetIs, OpenTransactionsAre);
words!(CallWord, TransactionStateWord);

impl TransactionStateWord {
    /// Returns the state of the coordinator.
    pub fn value(self) -> TransactionState {
        match self {
            TransactionStateWord::Empty => TransactionState::Empty,
            TransactionStateWord::Ongoing => TransactionState::Ongoing,
            TransactionStateWord::PrepareCommit => TransactionState::PrepareCommit,
            TransactionStateWord::PrepareAbort => TransactionState::PrepareAbort,
            TransactionStateWord::CompleteCommit => TransactionState::CompleteCommit,
            TransactionStateWord::CompleteAbort => TransactionState::CompleteAbort,
        }
    }
}
