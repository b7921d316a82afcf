//! Builds the lines about transactions in the story. These lines describe requests, responses, tool output and the
//! events that the transaction coordinator reports.

use super::Zoom;
use super::wording::{Wording, joined, outcome, plain, results};
use kafka::command::{ClientError, TransactionCall};
use kafka::era::Era;
use kafka::ids::{ProducerIdAndEpoch, TopicPartition};
use kafka::messages::add_partitions_to_txn::AddPartitionsToTxnRequest;
use kafka::messages::describe_producers::{DescribeProducersResponse, ProducerState};
use kafka::messages::describe_transactions::TransactionDescription;
use kafka::messages::end_txn::EndTxnResponse;
use kafka::messages::init_producer_id::InitProducerIdRequest;
use kafka::messages::list_transactions::TransactionListing;
use kafka::messages::txn_offset_commit::TxnOffsetCommitRequest;
use kafka::messages::write_txn_markers::{WriteTxnMarkersRequest, WriteTxnMarkersResponse};
use kafka::note::TransactionNote;
use kafka::transaction::records::TransactionState;

/// Formats a producer id and producer epoch for printing.
pub(super) fn producer((id, epoch): ProducerIdAndEpoch) -> String {
    format!("producer id {id}, epoch {epoch}")
}

pub(super) fn decision(committed: bool) -> &'static str {
    if committed { "commit" } else { "abort" }
}

pub(super) fn init(request: &InitProducerIdRequest) -> String {
    match (&request.transactional_id, request.producer) {
        (None, _) => "for a producer without a transactional id".to_owned(),
        (Some(id), None) => format!("for {id}"),
        (Some(id), Some(has)) => {
            let producer_id_and_epoch = producer(has);
            format!("transactional id {id} requests an epoch bump for {producer_id_and_epoch}")
        }
    }
}

pub(super) fn add_partitions(request: &AddPartitionsToTxnRequest) -> String {
    let partitions = joined(request.partitions.iter().map(ToString::to_string));
    let transactional_id = &request.transactional_id;
    match request.verify_only {
        true => format!("verify that the transaction of {transactional_id} includes {partitions}"),
        false => format!("add {partitions} to the transaction of {transactional_id}"),
    }
}

pub(super) fn markers(request: &WriteTxnMarkersRequest) -> String {
    joined(request.markers.iter().map(|marker| {
        let partitions = joined(marker.partitions.iter().map(ToString::to_string));
        let (commit_or_abort, producer_id_and_epoch) =
            (decision(marker.committed), producer(marker.producer));
        format!("{commit_or_abort} marker for {producer_id_and_epoch} to partitions {partitions}")
    }))
}

pub(super) fn markers_response(answer: &WriteTxnMarkersResponse, era: &Era) -> String {
    let all: Vec<_> = answer.markers.iter().flat_map(|(_, partitions)| partitions.iter().copied()).collect();
    outcome(None, &all, era)
}

pub(super) fn commit_offsets(request: &TxnOffsetCommitRequest) -> String {
    let offsets = request.partitions.iter();
    let offsets = joined(offsets.map(|committed| format!("{} {}", committed.partition, committed.offset)));
    let (id, group) = (&request.transactional_id, &request.group.group);
    format!("transactional id {id} commits offsets for group {group}: {offsets}")
}

pub(super) fn end_response(answer: &EndTxnResponse, era: &Era) -> String {
    match answer.result {
        Ok(None) => "ok".to_owned(),
        Ok(Some(next)) => {
            let next_producer_id_and_epoch = producer(next);
            format!("ok, the producer continues with {next_producer_id_and_epoch}")
        }
        Err(error) => error.name(era).to_owned(),
    }
}

pub(super) fn described(answer: &DescribeProducersResponse, era: &Era) -> String {
    results(&answer.partitions, era, |partition, producers| {
        let open_count = producers.iter().filter(|(producer, _)| producer.transaction.is_some()).count();
        let producer_count = producers.len();
        format!("{partition} has {producer_count} producers, {open_count} open transactions")
    })
}

/// Describes transactions as `kafka-transactions.sh list` does.
pub(super) fn listed(all: &[TransactionListing]) -> String {
    let one = |one: &TransactionListing| {
        let (id, transaction_state, producer_id) =
            (&one.transactional_id, one.state.name(), &one.producer_id);
        format!("transactional id {id} is {transaction_state} (producer id {producer_id})")
    };
    if all.is_empty() {
        "no transactional id".to_owned()
    } else {
        all.iter().map(one).collect::<Vec<_>>().join("; ")
    }
}

/// Describes a transaction as `kafka-transactions.sh describe` does.
pub(super) fn description(transaction: &TransactionDescription) -> String {
    let partitions: Vec<String> = transaction.partitions.iter().map(ToString::to_string).collect();
    let partitions = if partitions.is_empty() { "no partition".to_owned() } else { partitions.join(", ") };
    let (state, timeout) = (transaction.state.name(), transaction.timeout.millis());
    let producer_id_and_epoch = producer(transaction.producer);
    format!("transaction is {state} with {partitions}; {producer_id_and_epoch}; timeout {timeout} ms")
}

/// Describes the producers of a partition as `kafka-transactions.sh describe-producers` does.
pub(super) fn producers(partition: TopicPartition, all: &[ProducerState]) -> String {
    let one = |one: &ProducerState| {
        let producer = producer(one.producer);
        match one.transaction {
            Some(first_offset) => format!("{producer} has an OPEN transaction from offset {first_offset}"),
            None => format!("{producer} has no open transaction"),
        }
    };
    match all {
        [] => format!("partition {partition} has no known producers"),
        _ => format!("{partition}: {}", all.iter().map(one).collect::<Vec<_>>().join("; ")),
    }
}

/// Describes the result of an application's call to the transactional producer API.
pub(super) fn returned(call: TransactionCall, result: Result<(), ClientError>, era: &Era) -> String {
    let done = match (call, result) {
        (_, Err(error)) => {
            let (producer_method, exception) = (call.name(), thrown(error, era));
            return format!("`{producer_method}` FAILED: {exception}");
        }
        (TransactionCall::Init, _) => "is ready for transactions",
        (TransactionCall::Begin, _) => "begins a transaction",
        (TransactionCall::SendOffsets, _) => "has added its consumer offsets to the transaction",
        (TransactionCall::Commit, _) => "learns that its transaction is COMMITTED",
        (TransactionCall::Abort, _) => "learns that its transaction is ABORTED",
    };
    done.to_owned()
}

/// Formats the exception that a transactional producer call throws, with its cause if it has one.
fn thrown(error: ClientError, era: &Era) -> String {
    match error {
        ClientError::Because(cause) => {
            let (exception, underlying_exception) = (error.name(era), cause.name(era));
            format!("{exception}, caused by {underlying_exception}")
        }
        other => other.name(era).to_owned(),
    }
}

/// Returns the printed line for an event that a transaction coordinator reports about a transactional id.
pub(super) fn note(id: &str, note: &TransactionNote) -> Wording {
    let coordinator_event = match note {
        TransactionNote::StateChanged { state, producer, partitions } => {
            let is_empty = partitions.is_empty();
            let partitions = joined(partitions.iter().map(ToString::to_string));
            match state {
                TransactionState::Ongoing => format!("its transaction includes {partitions}"),
                TransactionState::PrepareCommit if is_empty => "COMMITS an empty transaction".to_owned(),
                TransactionState::PrepareCommit => format!("COMMITS, sends markers to {partitions}"),
                TransactionState::PrepareAbort if is_empty => "ABORTS an empty transaction".to_owned(),
                TransactionState::PrepareAbort => format!("ABORTS, sends markers to {partitions}"),
                TransactionState::CompleteCommit => "the commit is complete".to_owned(),
                TransactionState::CompleteAbort => "the abort is complete".to_owned(),
                _ => {
                    let producer_id_and_epoch = self::producer(*producer);
                    format!("is assigned {producer_id_and_epoch}")
                }
            }
        }
        TransactionNote::TakenOver => {
            "a new producer fences the old one, whose transaction is open".to_owned()
        }
        TransactionNote::TimedOut => "its transaction TIMES OUT".to_owned(),
        TransactionNote::Blocked => {
            "BLOCKED: the coordinator never completes a pending state transition".to_owned()
        }
        TransactionNote::Expired => {
            "expires after being unused for transactional.id.expiration.ms".to_owned()
        }
        TransactionNote::Loaded { state, .. } => {
            let transaction_state = state.name();
            format!("the coordinator loads the transaction in state {transaction_state}")
        }
        TransactionNote::StatePartitionRead { partition, bytes, records, took } => {
            super::wording::load_time(*partition, *bytes, *records, *took)
        }
        TransactionNote::Unloaded => {
            "this broker is no longer the coordinator, and unloads the transaction".to_owned()
        }
    };
    plain(Zoom::Story, format!("transactional id {id}: {coordinator_event}"))
}
