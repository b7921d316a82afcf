//! `producer-transactions`: the requests and results of a transactional producer follow the transaction protocol.

use super::producer_sequences::{Sequences, add, sender_of};
use super::report::Report;
use crate::checkers::findings::{Part, Property, PropertyIndex, breach, exceptions};
use kafka::collections::SortedSet;
use kafka::command::{ClientError, Delivery, NodeCommand, TransactionCall, TransactionCommand};
use kafka::error::ErrorCode;
use kafka::ids::{ProducerIdAndEpoch, TopicPartition};
use kafka::messages::produce::{ADDS_PARTITIONS, ProduceRequest};
use kafka::messages::{ApiKey, Request, Response};
use kafka::producer::Producer;

pub(crate) const INFO: Property = Property {
    name: "producer-transactions",
    claim: "a transactional producer writes only to partitions that are added to its transaction, and sends EndTxn \
         only when all its batches are complete. After a failed send, it sends no new batch, does not commit, \
         and goes on in a new epoch. It begins no transaction before the previous one has ended. A fenced \
         producer does nothing more",
    broken: "a producer does not follow the transaction protocol",
    source: "KIP-98, KIP-360, KIP-890",
    scope: "Producers before 4.0 are not checked. With transaction.version 2, leaders add the partitions.",
    exceptions: Exception::ALL,
    ..Property::protocol(PropertyIndex::producer_transactions, Part::Transactions)
};

exceptions! {
    /// Below transaction.version 2, a producer may keep its epoch if the first failure of a send came when the
    /// transaction was already ending, or when a coordinator had refused its latest request.
    FailureWhileEnding,
    /// A failed send cancels the request for the epoch of an upgrade to transaction.version 2. The producer may then
    /// keep its epoch for the next transaction, if that has version 2.
    CancelledEpochRequest,
}

/// The transaction that the application has begun.
#[derive(Clone, Default)]
struct Open {
    /// The partitions that the coordinator has confirmed.
    added: SortedSet<TopicPartition>,
    written: SortedSet<TopicPartition>,
    /// The producer id and epoch of the transaction's batches.
    sender: Option<ProducerIdAndEpoch>,
    has_failed_send: bool,
    /// Whether a coordinator has refused the latest request. That can fail the unsent batches, which need no new epoch.
    was_refused: bool,
    /// Whether a send has failed before the application began to end the transaction.
    needs_new_epoch: bool,
    /// Whether the producer has sent InitProducerId to end the transaction.
    has_asked_for_epoch: bool,
    /// Whether a commit or abort has failed after that request, which a failed send cancels.
    has_cancelled_request: bool,
    /// The commit or abort that has timed out, and whose outcome the application does not know.
    timed_out: Option<TransactionCall>,
}

/// What a producer and its application know about their transactions.
#[derive(Clone, Default)]
pub(super) struct Transactions {
    open: Option<Open>,
    previous: Option<Open>,
    /// The number of commit and abort calls that have not returned.
    ending_calls: u32,
    is_fenced: bool,
}

/// Returns whether a producer sends this API to its transaction coordinator.
fn is_for_coordinator(api: ApiKey) -> bool {
    matches!(
        api,
        ApiKey::InitProducerId | ApiKey::AddPartitionsToTxn | ApiKey::AddOffsetsToTxn | ApiKey::EndTxn
    )
}

impl Transactions {
    pub fn on_command(&mut self, command: &NodeCommand) {
        if matches!(command, NodeCommand::Transaction(TransactionCommand::Commit | TransactionCommand::Abort))
        {
            self.ending_calls += 1;
        }
    }

    pub fn on_response(&mut self, response: &Response) {
        if let Some(open) = &mut self.open
            && response.api().is_some_and(|api| is_for_coordinator(api) || api == ApiKey::TxnOffsetCommit)
        {
            open.was_refused = response.first_error(None).is_some();
        }
        if !response.api().is_some_and(is_for_coordinator) {
            return;
        }
        let error = response.first_error(None);
        self.is_fenced |= error == Some(ErrorCode::PRODUCER_FENCED);
        if let (Response::AddPartitionsToTxn(added), Some(open), None) = (response, &mut self.open, error) {
            open.added.extend(added.partitions.iter().map(|(partition, _)| *partition));
        }
    }

    pub fn on_request(
        &mut self,
        request: &Request,
        version: i16,
        sequences: &Sequences,
        producer: &Producer,
        report: &mut Report<'_>,
    ) {
        if producer.config().transactional_id.is_none() {
            return;
        }
        let api = request.api();
        if self.is_fenced
            && (is_for_coordinator(api) || matches!(api, ApiKey::Produce | ApiKey::TxnOffsetCommit))
        {
            add(&INFO, breach!("sends {api:?}, although its coordinator has fenced it"), producer, report);
        }
        match (request, &mut self.open) {
            (Request::Produce(produce), _) => self.on_produce(produce, version, sequences, producer, report),
            (Request::InitProducerId(_), Some(open)) => open.has_asked_for_epoch = true,
            (Request::EndTxn(end), Some(open)) => {
                if end.committed && open.has_failed_send {
                    let deed = breach!("asks to commit a transaction in which a send has failed");
                    add(&INFO, deed, producer, report);
                }
                let is_incomplete =
                    |partition: &&TopicPartition| producer.unfinished(**partition).next().is_some();
                if let Some(&partition) = open.written.iter().find(is_incomplete) {
                    let deed = breach!(
                        { partition },
                        "sends EndTxn, although a batch for {partition} is not complete"
                    );
                    add(&INFO, deed, producer, report);
                }
            }
            _ => {}
        }
    }

    fn on_produce(
        &mut self,
        request: &ProduceRequest,
        version: i16,
        sequences: &Sequences,
        producer: &Producer,
        report: &mut Report<'_>,
    ) {
        let Some(open) = &mut self.open else { return };
        // A producer changes to `transaction.version` 2 when it begins to end a transaction of the former version.
        let has_own_epoch = version >= ADDS_PARTITIONS && self.ending_calls == 0 && open.timed_out.is_none();
        let previous = self.previous.as_ref().filter(|previous| previous.has_failed_send || has_own_epoch);
        for (partition, records) in &request.partitions {
            let Some(batch) = records.entries().first() else { continue };
            open.written.insert(*partition);
            open.sender = Some(sender_of(batch));
            let objection = if version < ADDS_PARTITIONS && !open.added.contains(partition) {
                "the coordinator has not added that partition to the transaction"
            } else if open.has_failed_send && sequences.is_new(*partition, batch) {
                "the batch is new and the transaction can only be aborted"
            } else if let Some(previous) = previous.filter(|previous| previous.sender == open.sender)
                && !report.excuses(
                    Exception::CancelledEpochRequest,
                    previous.has_cancelled_request && version >= ADDS_PARTITIONS,
                )
                && !report.excuses(Exception::FailureWhileEnding, !previous.needs_new_epoch && !has_own_epoch)
            {
                "it needs a new epoch to fence the batches of its previous transaction"
            } else {
                continue;
            };
            let deed = breach!({ partition: *partition, producer: batch.header.producer_id },
                "sends a batch to {partition}, although {objection}");
            add(&INFO, deed, producer, report);
        }
    }

    pub fn on_delivery(&mut self, delivery: &Delivery, producer: &Producer, report: &mut Report<'_>) {
        match *delivery {
            Delivery::Failed {
                error: ClientError::Kafka(_) | ClientError::TimedOut | ClientError::Disconnected,
                ..
            } => {
                // After a timeout, the send may have been made when the transaction had already ended.
                if let Some(open) = self.open.as_mut().filter(|open| open.timed_out.is_none()) {
                    open.needs_new_epoch |=
                        self.ending_calls == 0 && !open.has_failed_send && !open.was_refused;
                    open.has_failed_send = true;
                }
            }
            Delivery::Transaction { call, result } => self.on_result(call, result, producer, report),
            _ => {}
        }
    }

    fn on_result(
        &mut self,
        call: TransactionCall,
        result: Result<(), ClientError>,
        producer: &Producer,
        report: &mut Report<'_>,
    ) {
        let is_end = matches!(call, TransactionCall::Commit | TransactionCall::Abort);
        self.ending_calls = self.ending_calls.saturating_sub(is_end.into());
        if let Err(error) = result {
            if let Some(open) =
                self.open.as_mut().filter(|it| is_end && it.timed_out.is_none_or(|of| of == call))
            {
                open.timed_out = (error == ClientError::TimedOut).then_some(call);
                open.has_cancelled_request |= open.has_asked_for_epoch && open.timed_out.is_none();
            }
            return;
        }
        if let Some(objection) = self.objection_to_success(call) {
            let call = call.name();
            add(&INFO, breach!("lets {call} succeed, although {objection}"), producer, report);
        }
        if is_end {
            self.previous = self.open.take();
        } else if call == TransactionCall::Begin {
            self.open = Some(Open::default());
        }
    }

    fn objection_to_success(&self, call: TransactionCall) -> Option<&'static str> {
        match (call, &self.open) {
            // A call without offsets returns before any check.
            (TransactionCall::SendOffsets, _) => None,
            _ if self.is_fenced => Some("its coordinator has fenced it"),
            (TransactionCall::Begin, Some(_)) => {
                Some("no commit or abort of the previous transaction has succeeded")
            }
            (TransactionCall::Commit, Some(open)) if open.has_failed_send => {
                Some("a send of the transaction has failed")
            }
            _ => None,
        }
    }
}
