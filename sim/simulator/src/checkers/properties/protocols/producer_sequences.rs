//! `producer-sequences`: a producer numbers and retries its batches so that a leader can detect duplicates and gaps.

use super::in_flight::Call;
use super::report::Report;
use crate::checkers::findings::{Breach, Part, Property, PropertyIndex, breach, exceptions};
use kafka::collections::SortedMap;
use kafka::error::ErrorCode;
use kafka::ids::{CallId, ProducerIdAndEpoch, TopicPartition};
use kafka::log::batch::RecordBatch;
use kafka::messages::produce::ProduceRequest;
use kafka::messages::{Request, Response};
use kafka::producer::Producer;

pub(crate) const INFO: Property = Property {
    name: "producer-sequences",
    claim: "an idempotent producer numbers the batches of a partition without gaps, from 0 in each epoch, and \
         retries them in order, before later batches and with the same numbers. It bumps its epoch after it has \
         given up a batch, and otherwise only if a leader has lost its state. With \
         max.in.flight.requests.per.connection=1, a partition has one batch in flight",
    broken: "a producer sends a batch with a wrong sequence number or epoch, or too early",
    source: "KIP-98, KIP-360",
    scope: "Producers before 3.9 are not checked.",
    exceptions: Exception::ALL,
    ..Property::protocol(PropertyIndex::producer_sequences, Part::Producing)
};

exceptions! {
    /// A producer may renumber the batches of a partition after it has given up or split one of them, or after their
    /// leader has lost its state. A retry may not have a lower epoch than the attempt before it.
    Renumbering,
    /// A producer goes on in the same epoch after it has given up a batch that has expired in its first attempt, or has
    /// used up its retries. `acked-durable` judges whether a later batch is then taken for a duplicate.
    KeptEpoch,
}

/// A batch that has been sent, and is not acknowledged.
#[derive(Clone)]
struct Sent {
    /// The batch of the latest attempt.
    batch: RecordBatch,
    call: CallId,
    attempts: u32,
    /// The error in the response to the latest attempt.
    error: Option<ErrorCode>,
    /// Whether a batch with a higher sequence number is acknowledged, which shows that this one was appended.
    is_overtaken: bool,
}

/// The batches of one partition.
#[derive(Clone, Default)]
struct Numbering {
    unacknowledged: Vec<Sent>,
    /// The epoch of the latest new batch, and the sequence number that follows that batch.
    next: Option<(ProducerIdAndEpoch, i32)>,
    /// Whether the producer has had a reason to renumber batches.
    may_renumber: bool,
    /// The epoch in which the producer has given up a batch that no later acknowledgement accounts for.
    gap_in: Option<ProducerIdAndEpoch>,
    /// Whether Kafka bumps the epoch after that batch.
    gap_needs_epoch: bool,
    /// The epoch and the sequence number of a batch that was too large, until its first part is sent.
    split_at: Option<(ProducerIdAndEpoch, i32)>,
    has_split: bool,
}

/// The batches that a producer has sent.
#[derive(Clone, Default)]
pub(super) struct Sequences {
    partitions: SortedMap<TopicPartition, Numbering>,
}

/// Reports what a producer has done, with its transactional id.
pub(super) fn add(property: &Property, mut deed: Breach, producer: &Producer, report: &mut Report<'_>) {
    deed.subject.transactional_id = producer.config().transactional_id.clone();
    report.add(property, deed);
}

pub(super) fn sender_of(batch: &RecordBatch) -> ProducerIdAndEpoch {
    (batch.header.producer_id, batch.header.producer_epoch)
}

/// Returns whether two batches are attempts of the same one. Different batches can have equal records, but a retry
/// shares the buffer of the first attempt.
fn is_same(batch: &RecordBatch, other: &RecordBatch) -> bool {
    std::ptr::eq(batch.records.as_ptr(), other.records.as_ptr())
}

/// Returns whether a batch precedes another of the same epoch. Numbers on both sides of the wrap are not compared.
fn precedes(batch: &RecordBatch, other: &RecordBatch) -> bool {
    sender_of(batch) == sender_of(other) && is_below(batch.header.base_sequence, other.header.base_sequence)
}

/// Returns whether the producer has an earlier batch that is not in flight. The current attempt of a batch counts only
/// while it is.
fn overtakes_retry(batch: &RecordBatch, partition: TopicPartition, producer: &Producer) -> bool {
    let waiting = producer.unfinished(partition).filter(|(other, attempts)| *attempts == other.attempts);
    waiting.flat_map(|(other, _)| other.records.entries()).any(|other| precedes(other, batch))
}

fn is_below(sequence: i32, other: i32) -> bool {
    (1..i32::MAX / 2).contains(&other.wrapping_sub(sequence))
}

impl Sequences {
    /// Returns whether the records of a batch are certainly being sent for the first time.
    pub fn is_new(&self, partition: TopicPartition, batch: &RecordBatch) -> bool {
        self.partitions.get(&partition).is_none_or(|it| !it.has_split && it.position_of(batch).is_none())
    }

    pub fn on_response(&mut self, call: CallId, response: &Response, producer: &Producer) {
        let Response::Produce(response) = response else { return };
        for outcome in &response.partitions {
            if let Some(numbering) = self.partitions.get_mut(&outcome.partition) {
                numbering.remove_given_up(outcome.partition, producer);
                numbering.on_result(call, outcome.result.err());
            }
        }
    }

    pub fn on_request(
        &mut self,
        call: CallId,
        request: &ProduceRequest,
        in_flight: &[Call],
        producer: &Producer,
        report: &mut Report<'_>,
    ) {
        for (partition, numbering) in self.partitions.iter_mut() {
            numbering.remove_given_up(*partition, producer);
        }
        let may_bump =
            request.transactional_id.is_some() || self.partitions.values().any(|it| it.may_renumber);
        for (partition, records) in &request.partitions {
            let has_partition = |call: &Call| {
                matches!(&call.request, Request::Produce(it)
                    if it.partitions.iter().any(|(of, _)| of == partition))
            };
            if producer.config().max_in_flight == 1 && in_flight.iter().any(has_partition) {
                let deed = breach!({ partition: *partition },
                    "has two batches for {partition} in flight, although it may have only one");
                add(&INFO, deed, producer, report);
            }
            let Some(batch) = records.entries().first().filter(|it| it.header.producer_id >= 0) else {
                continue;
            };
            let numbering = self.partitions.entry(*partition).or_default();
            let is_bumped = numbering.next.is_some_and(|(sender, _)| sender != sender_of(batch));
            let objection = match numbering.position_of(batch) {
                _ if batch.header.producer_epoch < 0 => Some("an epoch cannot be negative"),
                _ if is_bumped && !may_bump => Some("no response has given it a reason for a new epoch"),
                _ if overtakes_retry(batch, *partition, producer) => {
                    Some("an earlier batch waits for its retry")
                }
                Some(index) => {
                    let before = &numbering.unacknowledged[index].batch;
                    let is_older = before.header.producer_id == batch.header.producer_id
                        && batch.header.producer_epoch < before.header.producer_epoch;
                    let objection = numbering.objection_to_retry(before, batch);
                    objection.filter(|_| {
                        !report.excuses(Exception::Renumbering, numbering.may_renumber && !is_older)
                    })
                }
                None => numbering.objection_to_gap(batch, producer, report).or_else(|| {
                    let objection = numbering.objection_to_new(batch, producer);
                    objection.filter(|_| !report.excuses(Exception::Renumbering, numbering.may_renumber))
                }),
            };
            if let Some(objection) = objection {
                let deed = breach!({ partition: *partition, producer: batch.header.producer_id },
                    "sends a batch to {partition} with epoch {epoch} and sequence number {sequence}, although \
                     {objection}",
                    epoch = batch.header.producer_epoch, sequence = batch.header.base_sequence);
                add(&INFO, deed, producer, report);
            }
            numbering.add(call, batch);
        }
    }
}

impl Numbering {
    fn position_of(&self, batch: &RecordBatch) -> Option<usize> {
        self.unacknowledged.iter().position(|sent| is_same(&sent.batch, batch))
    }

    fn has_earlier(&self, batch: &RecordBatch) -> bool {
        self.unacknowledged.iter().any(|sent| precedes(&sent.batch, batch))
    }

    fn on_result(&mut self, call: CallId, error: Option<ErrorCode>) {
        let Some(index) = self.unacknowledged.iter().position(|sent| sent.call == call) else { return };
        let batch = self.unacknowledged[index].batch.clone();
        self.unacknowledged[index].error = error;
        match error {
            None | Some(ErrorCode::DUPLICATE_SEQUENCE_NUMBER) => {
                self.unacknowledged.remove(index);
                self.gap_in = None;
                self.gap_needs_epoch = false;
                for other in &mut self.unacknowledged {
                    other.is_overtaken |= !precedes(&batch, &other.batch);
                }
            }
            Some(ErrorCode::UNKNOWN_PRODUCER_ID) => self.may_renumber = true,
            Some(ErrorCode::OUT_OF_ORDER_SEQUENCE_NUMBER) => {
                let explains_gap = |sent: &Sent| precedes(&sent.batch, &batch) && !sent.is_overtaken;
                self.may_renumber |= !self.unacknowledged.iter().any(explains_gap);
            }
            Some(ErrorCode::MESSAGE_TOO_LARGE) if batch.header.records_count > 1 => {
                self.unacknowledged.remove(index);
                if !self.may_renumber {
                    self.split_at = Some((sender_of(&batch), batch.header.base_sequence));
                }
                self.has_split = true;
                self.may_renumber = true;
            }
            Some(_) => {}
        }
    }

    /// Removes the batches that have failed or expired. The application learns of those only with the last batch of
    /// its `send()` call, so the producer is asked.
    fn remove_given_up(&mut self, partition: TopicPartition, producer: &Producer) {
        self.unacknowledged.retain(|sent| {
            let mut kept = producer.unfinished(partition).flat_map(|(batch, _)| batch.records.entries());
            if kept.any(|batch| is_same(batch, &sent.batch)) {
                return true;
            }
            self.may_renumber = true;
            let has_failed_before = sent.attempts > 1 || sent.error.is_some();
            let needs_epoch = has_failed_before && sent.attempts <= producer.config().retries;
            if !sent.is_overtaken && (needs_epoch || !self.gap_needs_epoch) {
                self.gap_in = Some(sender_of(&sent.batch));
                self.gap_needs_epoch = needs_epoch;
            }
            false
        });
    }

    fn objection_to_retry(&self, before: &RecordBatch, batch: &RecordBatch) -> Option<&'static str> {
        if before.header.base_sequence != batch.header.base_sequence || sender_of(before) != sender_of(batch)
        {
            return Some("the previous attempt of that batch had other numbers");
        }
        self.has_earlier(batch).then_some("it is a retry, and an earlier batch is not acknowledged")
    }

    /// Returns why a new batch of a producer without transactions would leave a gap in the sequence numbers.
    fn objection_to_gap(
        &self,
        batch: &RecordBatch,
        producer: &Producer,
        report: &mut Report<'_>,
    ) -> Option<&'static str> {
        let sender = sender_of(batch);
        if producer.config().transactional_id.is_some() {
            None
        } else if self
            .split_at
            .is_some_and(|(of, first)| of == sender && is_below(first, batch.header.base_sequence))
        {
            Some("the parts of a split batch must keep its sequence numbers")
        } else {
            let is_wrong = self.gap_in == Some(sender)
                && !report.excuses(Exception::KeptEpoch, !self.gap_needs_epoch)
                && !report.excuses(Exception::Renumbering, self.has_split);
            is_wrong.then_some("it has given up an earlier batch of that epoch")
        }
    }

    fn objection_to_new(&self, batch: &RecordBatch, producer: &Producer) -> Option<&'static str> {
        let sender = sender_of(batch);
        let sequence = batch.header.base_sequence;
        match self.next {
            Some((of, next)) if of == sender => {
                (sequence != next).then_some("that does not follow the previous batch")
            }
            _ if !self.unacknowledged.is_empty() => Some("a batch of an earlier epoch is not acknowledged"),
            _ => (sequence != 0 && sequence != producer.config().first_sequence)
                .then_some("it is the first of that epoch"),
        }
    }

    fn add(&mut self, call: CallId, batch: &RecordBatch) {
        let sent = Sent { batch: batch.clone(), call, attempts: 1, error: None, is_overtaken: false };
        if let Some(index) = self.position_of(batch) {
            let before = &mut self.unacknowledged[index];
            *before = Sent { attempts: before.attempts + 1, is_overtaken: before.is_overtaken, ..sent };
            return;
        }
        let next = batch.header.base_sequence.wrapping_add(batch.header.records_count) & i32::MAX;
        self.next = Some((sender_of(batch), next));
        self.split_at = None;
        self.unacknowledged.push(sent);
    }
}
