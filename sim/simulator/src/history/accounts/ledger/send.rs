//! One `send()` call, and the result that its application has received.

use crate::base::record_name::RecordName;
use crate::history::accounts::FIRST_EXTERNAL;
use kafka::command::{ClientError, SendId};
use kafka::ids::{NodeId, Offset, TopicPartition};
use kafka::log::partition_log::BatchInfo;
use kafka::messages::produce::Acks;
use kafka::time::{Micros, Time};
use std::ops::Deref;
use std::sync::Arc;

/// The result that an application received for a call of the producer's `send()`.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Outcome {
    /// The `send()` call has neither been acknowledged nor failed yet.
    Open,
    /// The `send()` call was acknowledged. The values are the time of the acknowledgement and the record's offset. The
    /// offset is `None` with `acks=0`.
    Acked(Time, Option<Offset>),
    /// The `send()` call failed. The values are the time of the failure, the error, and whether the record may have
    /// been written to the log despite the error.
    Failed(Time, ClientError, bool),
}

impl Outcome {
    /// Returns whether `send()` has thrown after it had buffered its record, as it can outside a transaction.
    pub(crate) fn is_thrown_after_buffering(&self) -> bool {
        matches!(self, Outcome::Failed(_, ClientError::IllegalState, true))
    }
}

/// One `send()` call: the record or records that an application has passed to its producer.
///
/// A run may have very many calls. To save memory, calls with the same parameters (such as the producer and `acks`)
/// share one [`Order`] that holds those parameters. `Send` dereferences to its `Order`.
#[derive(Clone, Debug)]
pub struct Send {
    /// The id by which the application refers to this `send()` call.
    pub id: SendId,
    /// The target partition. Its number is unknown until the producer reports which partition it chose.
    pub partition: TopicPartition,
    /// The time at which the application sent the records.
    pub at: Time,
    /// The result that the producer returned to the application: an acknowledgement, an error, or none yet.
    pub outcome: Outcome,
    /// The batch in the partition's log that contains the records of this `send()` call, or `None` while that batch is
    /// unknown. In message formats before v2, each record is a separate log entry, and this is the entry of the first
    /// record.
    pub batch: Option<BatchInfo>,
    #[expect(clippy::box_collection, reason = "nearly always `None`, which then takes only one word")]
    pub(super) rest: Option<Box<Vec<BatchInfo>>>,
    /// Whether the records were acknowledged by a topic that has been deleted.
    pub is_deleted: bool,
    /// Whether the producer's process ended before this `send()` call was acknowledged or failed.
    pub is_orphan: bool,
    /// When the producer's process ended, if `is_orphan`. Otherwise `Time::NEVER`.
    pub(super) orphaned_at: Time,
    pub(super) order: Arc<Order>,
}

/// The parameters of a `send()` call. All calls that one workload makes have the same parameters, and share one
/// instance of this struct.
#[derive(PartialEq, Debug)]
pub struct Order {
    /// The producer that sends the records.
    pub producer: NodeId,
    /// The label by which reports refer to the first record: its value if that is short text, and otherwise its size.
    pub record: RecordName,
    /// The number of records in the `send()` call. A simulated application can send several records in one call.
    pub count: usize,
    /// The number of `send()` calls that one [`Send`] stands for. It is 1, unless the simulated producer handles
    /// several calls of one record each as a group that succeeds or fails together.
    pub(super) sends: usize,
    /// The producer's `acks` setting.
    pub acks: Acks,
}

impl Deref for Send {
    type Target = Order;

    fn deref(&self) -> &Order {
        &self.order
    }
}

impl Send {
    pub(super) fn new(id: SendId, partition: TopicPartition, at: Time, order: Arc<Order>) -> Send {
        Send {
            id,
            partition,
            at,
            outcome: Outcome::Open,
            batch: None,
            rest: None,
            is_deleted: false,
            is_orphan: false,
            orphaned_at: Time::NEVER,
            order,
        }
    }

    /// Returns the label by which reports refer to the first sent record: its value if that is short text, and
    /// otherwise its size.
    pub fn name(&self) -> Arc<str> {
        match self.outcome {
            Outcome::Acked(_, Some(offset)) if self.is_external() => format!("#{offset}").into(),
            _ => self.record.text(),
        }
    }

    /// Returns the number of `send()` calls that this `Send` stands for. It is 1, unless the simulated producer handles
    /// several calls of one record each as a group that succeeds or fails together.
    pub fn sends(&self) -> u64 {
        self.order.sends as u64
    }

    /// Returns the log entries of all sent records except the first record. There are such entries in message
    /// formats before v2, where each record is a separate log entry, and if the producer has split a batch.
    pub fn rest(&self) -> &[BatchInfo] {
        self.rest.as_deref().map_or(&[], Vec::as_slice)
    }

    /// Returns the batch that contains the sent records. In message formats before v2, each record is a separate log
    /// entry. The last entry is then returned, because a log that has it has all the records.
    #[inline]
    pub fn last_batch(&self) -> Option<BatchInfo> {
        self.rest().last().copied().or(self.batch)
    }

    /// Returns whether the records of this `send()` call were stored in `batch`. In message formats before v2, `batch`
    /// may be the log entry of any one of the records.
    pub fn became(&self, batch: &BatchInfo) -> bool {
        self.batch.iter().chain(self.rest()).any(|own| own == batch)
    }

    /// Returns a label for the first sent record: its value if that is short text, and otherwise `#offset`.
    pub fn called_at(&self, offset: Offset) -> String {
        if self.is_named() { self.name().to_string() } else { format!("#{offset}") }
    }

    /// Returns whether reports identify the first record of the `send()` call by its value, rather than by its size.
    pub fn is_named(&self) -> bool {
        self.record.is_named()
    }

    /// Returns how long the application waited for the result of `send()`, or has waited until `now` if there is none
    /// yet. The wait ends with the producer's process.
    pub fn waited(&self, now: Time) -> Micros {
        match self.outcome {
            Outcome::Open => now.min(self.orphaned_at).since(self.at),
            Outcome::Acked(at, _) | Outcome::Failed(at, ..) => at.since(self.at),
        }
    }

    /// Returns whether an external client sent the records.
    #[inline]
    pub(crate) fn is_external(&self) -> bool {
        self.id >= FIRST_EXTERNAL
    }
}

/// What a broker had at an offset when it acknowledged records of a `send()` call with that offset.
#[derive(Clone, Debug)]
pub(super) enum Stored {
    Own(BatchInfo),
    /// A batch with other records. The call's own batch has had these CRCs.
    Other {
        sent_crcs: Vec<u32>,
    },
}
