//! Parses the operations in a recording of a real cluster that concern transactional producers and transaction markers.

use kafka::command::TransactionCall;
use kafka::ids::TopicPartition;

/// An operation recorded on a real cluster that runs transactions: a call to a producer, or holding back or releasing
/// the WriteTxnMarkers requests of coordinators.
#[derive(Clone, PartialEq, Debug)]
pub enum TransactionOperation {
    /// A new producer is created. Later operations refer to it by name.
    Producer {
        /// The name by which later operations in the recording refer to the new producer.
        name: String,
        /// The configuration with which the new producer is created.
        settings: Vec<(String, String)>,
    },
    /// The producer with the given name calls `initTransactions()`, `beginTransaction()`, `commitTransaction()` or
    /// `abortTransaction()`.
    Call(String, TransactionCall),
    /// The producer with the given name sends records one at a time, each after the previous send has completed.
    Send(String, Vec<(TopicPartition, String)>),
    /// A producer adds a consumer group's offsets to its transaction, so that they are committed with the transaction.
    SendOffsets {
        /// The name of the producer.
        by: String,
        /// The id of the consumer group.
        group: String,
        /// The offsets to commit: for each partition, the next offset that the group will read.
        offsets: Vec<(TopicPartition, i64)>,
    },
    /// A producer starts a call asynchronously: the next recorded operation begins without waiting for the call's
    /// result.
    NotAwaited(Box<TransactionOperation>),
    /// Waits for the results of the calls that the producer with the given name started asynchronously in the previous
    /// step.
    Answer(String),
    /// The network starts to hold back the WriteTxnMarkers requests that are sent to the listed brokers.
    HoldMarkers(Vec<i32>),
    /// The WriteTxnMarkers requests that were held back are released. A request is lost if the coordinator that sent it
    /// has died in the meantime.
    ReleaseMarkers(Vec<i32>),
}

/// The JSON keys that identify a transaction operation, such as `commit`, in a recording file. Each key is listed with
/// the other keys that the operation's JSON object may have.
pub(super) const VERBS: &[(&str, &[&str])] = &[
    ("producer", &["settings"]),
    ("init", &["not_awaited"]),
    ("begin", &["not_awaited"]),
    ("send", &["not_awaited"]),
    ("send_offsets", &["not_awaited"]),
    ("commit", &["not_awaited"]),
    ("abort", &["not_awaited"]),
    ("hold_markers", &[]),
    ("release_markers", &[]),
];

impl TransactionOperation {
    /// Returns the name of the producer that performs this operation, if any.
    pub(super) fn by(&self) -> Option<&str> {
        match self {
            TransactionOperation::Call(by, _)
            | TransactionOperation::Send(by, _)
            | TransactionOperation::SendOffsets { by, .. }
            | TransactionOperation::Answer(by) => Some(by),
            TransactionOperation::NotAwaited(asked) => asked.by(),
            _ => None,
        }
    }

    /// Returns whether the operation sends records, and therefore has one result per record.
    pub(super) fn sends(&self) -> bool {
        match self {
            TransactionOperation::Send(..) => true,
            TransactionOperation::NotAwaited(asked) => asked.sends(),
            _ => false,
        }
    }
}
