//! One transaction, as its application sees it.

use kafka::ids::{NodeId, Offset, TopicPartition};
use kafka::time::Time;
use std::collections::BTreeMap;
use std::sync::Arc;

/// How a transaction ended, as far as its application knows.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum End {
    /// The transaction is still open: its application has not called `commitTransaction()`, and no `abortTransaction()`
    /// call has completed.
    Open,
    /// The application has called `commitTransaction()`, which has not returned yet.
    Committing,
    /// `commitTransaction()` has returned successfully.
    Committed,
    /// `abortTransaction()` has returned successfully.
    Aborted,
    /// `commitTransaction()` threw, so the transaction may or may not be committed.
    Unknown,
}

/// Whether `beginTransaction()` has returned.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(super) enum Begun {
    NotYet,
    Yes,
    /// `beginTransaction()` threw an exception.
    Never,
}

/// A logical timestamp that orders transaction calls, such as `commitTransaction()`, and their results. The counter
/// increases at each call and at each result.
pub(super) type LogicalTime = u64;

/// One transaction, as its application sees it.
#[derive(Clone, Debug)]
pub struct Transaction {
    /// The producer that runs the transaction.
    pub producer: NodeId,
    /// How the transaction ended, as far as the application knows.
    pub end: End,
    /// The last consumer offset that was added to the transaction (`sendOffsetsToTransaction`) for each group and
    /// partition.
    pub offsets: BTreeMap<(Arc<str>, TopicPartition), Offset>,
    /// Whether a fault was injected while the transaction was open.
    pub was_struck: bool,
    /// When the application first called `commitTransaction()` or `abortTransaction()`.
    pub(crate) end_called_at: Option<Time>,
    pub(super) begun: LogicalTime,
    pub(super) ended: Option<LogicalTime>,
    /// The index of the producer's previous transaction. It is needed if `beginTransaction()` threw, because the
    /// records that were sent after the failed call belong to the previous transaction.
    pub(super) before: Option<usize>,
    pub(super) state: Begun,
    /// Whether the transaction is abandoned: its application has stopped running, or the application's attempt to abort
    /// it failed.
    pub(super) is_abandoned: bool,
}

impl Transaction {
    pub(super) fn new(producer: NodeId, begun: LogicalTime) -> Transaction {
        Transaction {
            producer,
            end: End::Open,
            offsets: BTreeMap::new(),
            was_struck: false,
            end_called_at: None,
            begun,
            ended: None,
            before: None,
            state: Begun::NotYet,
            is_abandoned: false,
        }
    }

    /// Returns whether `read_committed` consumers are allowed to see the transaction's records. They are if
    /// `commitTransaction()` has succeeded, is still in progress, or threw and left the outcome unknown.
    pub fn may_count(&self) -> bool {
        matches!(self.end, End::Committing | End::Committed | End::Unknown)
    }

    /// Returns whether the application was told that the transaction is committed.
    pub(crate) fn is_committed(&self) -> bool {
        self.end == End::Committed
    }

    /// Returns whether this transaction ended before `other` started.
    pub fn is_before(&self, other: &Transaction) -> bool {
        self.ended.is_some_and(|ended| ended < other.begun)
    }

    /// Returns a phrase that says what the application knows about the transaction's outcome. The phrase is used in
    /// violation reports.
    pub fn told(&self) -> &'static str {
        match self.end {
            End::Open => "the producer has not tried to commit the record's transaction",
            End::Committing => "the record's transaction is still being committed",
            End::Committed => "the record's transaction is committed",
            End::Aborted => "the record's transaction is aborted",
            End::Unknown => "the outcome of the record's transaction is unknown",
        }
    }
}
