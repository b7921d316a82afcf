//! The part of the [`Ledger`] that holds the batches of external clients (real programs that connect to `trial serve`).
//!
//! Their `send()` calls are invisible. Each batch whose acknowledgement has reached the client is stored as one
//! [`Send`]. A request that fails is not stored, because the client may retry it.

use super::attempts::Attempts;
use super::calls::Ledger;
use super::send::{Order, Outcome, Send};
use crate::base::record_name::RecordName;
use crate::history::accounts::FIRST_EXTERNAL;
use crate::history::observation::shared_list::SharedList;
use kafka::collections::Collect;
use kafka::command::SendId;
use kafka::ids::{NodeId, Offset, TopicPartition};
use kafka::log::partition_log::BatchInfo;
use kafka::messages::produce::Acks;
use kafka::time::{Micros, Time};
use std::sync::Arc;

/// How long the attempts to write a batch are remembered after the last one has failed.
const RETRY_WINDOW: Micros = Micros::from_millis(600_000);

/// The limit on remembered write attempts. Above it, only recent attempts that still await a response are kept.
const MOST_ATTEMPTS: usize = 1 << 16;

/// A batch whose acknowledgement has reached an external client.
#[derive(Copy, Clone, Debug)]
pub(crate) struct Acknowledged {
    pub producer: NodeId,
    pub partition: TopicPartition,
    pub acks: Acks,
    /// The time of the Produce request.
    pub sent_at: Time,
    /// The offset of the first record, according to the Produce response.
    pub offset: Offset,
    /// The number of records.
    pub count: usize,
    /// The batch in the broker's log, if the checkers have found it.
    pub batch: Option<BatchInfo>,
}

impl Ledger {
    /// Counts a request that contains the batch with this CRC. Returns whether the batch is sent for the first time.
    pub(crate) fn on_attempt(
        &mut self,
        (partition, crc): (TopicPartition, u32),
        is_idempotent: bool,
        log_end: Offset,
        at: Time,
    ) -> bool {
        let first = Attempts { sent: 0, answered: 0, from: log_end, is_idempotent, latest: at };
        let attempts = self.external.attempts.entry((crc, partition)).or_insert(first);
        (attempts.sent, attempts.latest) = (attempts.sent + 1, at);
        attempts.sent == 1
    }

    /// Counts a response for the batch with this CRC. `is_final` is true if the client has no reason to retry.
    pub(crate) fn on_answer(&mut self, (partition, crc): (TopicPartition, u32), is_final: bool) {
        let Some(attempts) = self.external.attempts.get_mut(&(crc, partition)) else { return };
        attempts.answered += 1;
        if is_final && attempts.answered >= attempts.sent {
            self.external.attempts.remove(&(crc, partition));
        }
    }

    /// Returns the requests in which external clients have sent this batch, if the batch is not finally answered yet.
    #[inline]
    pub(crate) fn attempts(&self, partition: TopicPartition, batch: &BatchInfo) -> Option<&Attempts> {
        self.external.attempts.get(&(batch.crc, partition))
    }

    /// Stores a batch whose acknowledgement has reached an external client at time `at`, and returns its id.
    pub(crate) fn enter_external(&mut self, number: u64, acked: Acknowledged, at: Time) -> SendId {
        let Acknowledged { producer, partition, acks, sent_at, offset, count, batch } = acked;
        let id = SendId(FIRST_EXTERNAL.0 + number);
        let record = RecordName::Bytes(batch.map_or(0, |batch| batch.size as usize));
        let order = Order { producer, record, count, sends: 1, acks };
        let alike = self.external.sends.last().filter(|last| *last.order == order);
        let order = alike.map_or_else(|| Arc::new(order), |last| Arc::clone(&last.order));
        self.external.sends.push(Send { batch, ..Send::new(id, partition, sent_at, order) });
        self.record_outcome(id, partition, Outcome::Acked(at, Some(offset)));
        if let Some(batch) = &batch {
            self.became(partition, batch, id);
        }
        id
    }

    /// Returns the acknowledged batches of external clients that are still stored.
    pub(crate) fn external_sends(&self) -> &SharedList<Send> {
        &self.external.sends
    }

    /// Removes the acknowledged batches of external clients for which `is_gone` returns true, and returns them. Also
    /// removes the attempts that are too old to be retried.
    pub(crate) fn forget_external(&mut self, now: Time, is_gone: impl Fn(&Send) -> bool) -> Vec<Send> {
        let attempts = &mut self.external.attempts;
        let is_full = attempts.len() > MOST_ATTEMPTS;
        attempts.retain(|_, of| {
            let (is_recent, is_unanswered) = (now.since(of.latest) < RETRY_WINDOW, of.answered < of.sent);
            if is_full { is_recent && is_unanswered } else { is_recent || is_unanswered }
        });
        let gone: Vec<Send> = self.external.sends.iter().filter(|send| is_gone(send)).cloned().collect();
        if gone.is_empty() {
            return gone;
        }
        let is_kept = |id: SendId| gone.binary_search_by_key(&id, |send| send.id).is_err();
        self.external.sends = self.external.sends.iter().filter(|send| is_kept(send.id)).cloned().collect();
        for partition in gone.iter().map(|send| send.partition).collect_set() {
            if let Some(known) = self.by_batch.get_mut(partition) {
                *known = known.iter().filter(|(.., id)| is_kept(*id)).copied().collect();
            }
        }
        gone
    }
}
