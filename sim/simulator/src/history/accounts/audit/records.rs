//! The result of the audit for each `send()` call.
//!
//! A run may send a million records, so the `send()` calls are stored only once, in the ledger. Consecutive calls to a
//! partition share one stored result if they ended the same way. [`Records`] combines a call and its result into an
//! [`AuditedRecord`] on demand.

use super::fate::RecordFate;
use super::removed::Removed;
use crate::base::nodes::Nodes;
use crate::history::accounts::ledger::{Outcome, Send, acks_name};
use crate::history::observation::shared_list::SharedList;
use kafka::collections::SortedMap;
use kafka::command::{ClientError, SendId};
use kafka::ids::{NodeId, Offset, TopicPartition};
use kafka::log::partition_log::BatchInfo;
use kafka::messages::produce::Acks;
use kafka::time::Time;
use std::fmt;
use std::ops::Range;
use std::sync::Arc;

/// The final state of every produced record, oldest first.
#[derive(Clone, Default, Debug)]
pub struct Records {
    sends: SharedList<Send>,
    /// What happened to the records of each `send()` call, in the same order as `sends`.
    accounts: Vec<Arc<AuditResult>>,
}

/// The state of a produced record at the end of the run, such as which nodes have a copy.
#[derive(PartialEq, Debug)]
pub(super) struct AuditResult {
    pub name: Arc<str>,
    pub is_named: bool,
    /// The name of the Kafka error with which `send()` failed, as it is called in the producer's Kafka release. Empty
    /// if `send()` did not fail.
    pub error: &'static str,
    /// The batch that contains the record, found by searching the logs, if the producer received no offset.
    pub found: Option<BatchInfo>,
    pub copies: Arc<[Arc<str>]>,
    pub fate: RecordFate,
    pub removed: Option<Removed>,
}

/// An acknowledged `send()` call whose offsets are known.
pub(crate) struct AcknowledgedSend<'a> {
    pub send: &'a Send,
    /// The time of the acknowledgement.
    pub at: Time,
    pub offsets: Range<Offset>,
    pub fate: &'a RecordFate,
    pub removed: Option<&'a Removed>,
}

impl Records {
    pub(super) fn new(sends: SharedList<Send>, accounts: Vec<Arc<AuditResult>>) -> Records {
        assert_eq!(sends.len(), accounts.len(), "each send() call has one result");
        Records { sends, accounts }
    }

    fn pairs(&self) -> impl Iterator<Item = (&Send, &AuditResult)> {
        self.sends.iter().zip(self.accounts.iter().map(|account| &**account))
    }

    /// Returns the final state of each produced record.
    pub fn all(&self) -> impl Iterator<Item = AuditedRecord> {
        self.pairs().map(|(send, account)| AuditedRecord::of(send, account))
    }

    /// Returns the id of each `send()` call, in the order of [`Records::all`].
    pub(crate) fn ids(&self) -> impl Iterator<Item = SendId> {
        self.sends.iter().map(|send| send.id)
    }

    pub(super) fn find_lost(&self) -> Vec<AuditedRecord> {
        let lost = self.pairs().filter(|(_, account)| matches!(account.fate, RecordFate::Lost { .. }));
        lost.map(|(send, account)| AuditedRecord::of(send, account)).collect()
    }

    pub(crate) fn acknowledged(&self) -> impl Iterator<Item = AcknowledgedSend<'_>> {
        // With `acks=0` only the batch is known. Its calls follow each other, so this has the next offset in each
        // batch.
        let mut next_in = SortedMap::new();
        self.pairs().filter_map(move |(send, account)| {
            let Outcome::Acked(at, offset) = send.outcome else { return None };
            let first = offset.or_else(|| {
                let batch = send.batch.or(account.found)?;
                let next = next_in
                    .entry((send.partition, batch.base_offset, batch.crc))
                    .or_insert(batch.base_offset);
                Some(std::mem::replace(next, *next + send.count as i64))
            })?;
            let (offsets, removed) = (first..first + send.count as i64, account.removed.as_ref());
            Some(AcknowledgedSend { send, at, offsets, fate: &account.fate, removed })
        })
    }
}

/// A record or batch that an application sent. Includes the result of the `send()` call and the state of the records at
/// the end of the run.
#[derive(Clone, Debug)]
pub struct AuditedRecord {
    /// The label by which reports refer to the first sent record: its value if that is short text, and otherwise its
    /// size.
    pub name: Arc<str>,
    /// Whether `name` is the record's value. If false, `name` is the record's size, because the value is too long or is
    /// not text.
    pub is_named: bool,
    /// The number of records that were sent together.
    pub count: u64,
    /// The number of `send()` calls that sent these records. To save time, the simulator merges consecutive calls
    /// whose records go into the same batch.
    pub sends: u64,
    /// The partition that the records were sent to.
    pub partition: TopicPartition,
    /// The producer that sent the records.
    pub producer: NodeId,
    /// The producer's `acks` setting.
    pub acks: Acks,
    /// The result that the producer returned to the application: an acknowledgement, an error, or none yet.
    pub result: SendResult,
    /// The batch in the log that contains the sent records, if known.
    pub batch: Option<BatchInfo>,
    /// The names of the nodes that have a copy of the record. Consecutive records on the same nodes share one list.
    pub copies: Arc<[Arc<str>]>,
    /// The state of the record at the end of the run, such as kept, deleted or lost.
    pub fate: RecordFate,
    /// How retention or compaction removed some or all of the records, if it did.
    pub removed: Option<Removed>,
}

impl AuditedRecord {
    fn of(send: &Send, account: &AuditResult) -> AuditedRecord {
        AuditedRecord {
            name: Arc::clone(&account.name),
            is_named: account.is_named,
            count: send.count as u64,
            sends: send.sends(),
            partition: send.partition,
            producer: send.producer,
            acks: send.acks,
            result: SendResult { outcome: send.outcome.clone(), acks: send.acks, error: account.error },
            batch: send.batch.or(account.found),
            copies: Arc::clone(&account.copies),
            fate: account.fate.clone(),
            removed: account.removed.clone(),
        }
    }
}

/// The result that an application received for a record: an acknowledgement, an error, or none yet. It is converted to
/// text only on demand, because most results are never printed.
#[derive(Clone, Debug)]
pub struct SendResult {
    outcome: Outcome,
    acks: Acks,
    /// The name of the Kafka error with which `send()` failed, as it is called in the producer's Kafka release. Empty
    /// if `send()` did not fail.
    error: &'static str,
}

impl AuditedRecord {
    /// Returns the offsets of the records if they were acknowledged, and otherwise those of their batch.
    pub fn offsets(&self) -> Option<std::ops::Range<i64>> {
        match self.result.outcome {
            Outcome::Acked(_, Some(Offset(first))) => Some(first..first + self.count as i64),
            _ => self.batch.map(|batch| batch.base_offset.0..batch.last_offset.0 + 1),
        }
    }
}

/// Returns the name of the Kafka error with which `send()` failed, as it is called in the producer's Kafka release.
/// Empty if `send()` did not fail.
pub(super) fn error_of(send: &Send, nodes: &Nodes) -> &'static str {
    match send.outcome {
        Outcome::Open | Outcome::Acked(..) => "",
        Outcome::Failed(_, ClientError::Disconnected, _) => "NetworkException",
        Outcome::Failed(_, error, _) => error.name(&nodes.slot(send.producer).era),
    }
}

impl SendResult {
    /// Returns the name of the Kafka error with which `send()` failed, as it is called in the producer's Kafka release.
    /// Empty if `send()` did not fail.
    pub fn error_name(&self) -> &'static str {
        self.error
    }

    /// Returns whether the application's `send()` was acknowledged, failed, or has no result yet.
    pub fn outcome(&self) -> &Outcome {
        &self.outcome
    }
}

impl fmt::Display for SendResult {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let acks = acks_name(self.acks);
        match self.outcome {
            Outcome::Open => write!(f, "no acknowledgement or error yet, acks={acks}"),
            // A request with `acks=0` has no response: it counts as complete once it is sent.
            Outcome::Acked(at, _) if self.acks == Acks::None => {
                write!(f, "sent at {time} ms, acks={acks}", time = at.millis())
            }
            Outcome::Acked(at, _) => write!(f, "acked at {time} ms, acks={acks}", time = at.millis()),
            Outcome::Failed(at, _, open) => {
                let whether_written = if open { "may have been written" } else { "not written" };
                let (send_error, time) = (self.error, at.millis());
                write!(f, "{send_error} at {time} ms ({whether_written})")
            }
        }
    }
}
