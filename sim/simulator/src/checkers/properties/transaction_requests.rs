//! `transaction-requests`: a transaction coordinator serves only the current producer of a transactional id, and never
//! changes the outcome of a transaction.

use super::demand::{Demand, Required, Verdict};
use super::produce_conditions;
use super::requests::transactional_id;
use crate::checkers::findings::{Part, Property, PropertyIndex};
use kafka::broker::Broker;
use kafka::error::ErrorCode;
use kafka::ids::ProducerIdAndEpoch;
use kafka::messages::Request;
use kafka::messages::add_partitions_to_txn::AddPartitionsToTxnRequest;
use kafka::messages::end_txn::{BUMPS_EPOCH, EndTxnRequest};
use kafka::transaction::metadata::{NO_EPOCH, TransactionMetadata};
use kafka::transaction::records::TransactionState::{
    CompleteAbort, CompleteCommit, Empty, Ongoing, PrepareAbort, PrepareCommit,
};

pub(crate) const INFO: Property = Property {
    name: "transaction-requests",
    claim: "a transaction coordinator refuses the requests of a fenced producer and serves those of the current one. \
         It confirms only the partitions of the open transaction, never reverses a commit or an abort, recognizes a \
         retried EndTxn request, and gives a new producer a higher epoch. For EndTxn and InitProducerId, this is the \
         contract of a producer id that has epochs left",
    broken: "a transaction coordinator serves a fenced producer, or refuses the current one",
    source: "KIP-98, KIP-360, KIP-890",
    exceptions: produce_conditions::INFO.exceptions.shared(),
    ..Property::contract(PropertyIndex::transaction_requests, Part::Transactions)
};

/// The errors that end a transaction or a producer.
const FATAL: Required = Required::NoneOf(&[
    ErrorCode::PRODUCER_FENCED,
    ErrorCode::INVALID_PRODUCER_EPOCH,
    ErrorCode::INVALID_PRODUCER_ID_MAPPING,
    ErrorCode::INVALID_TXN_STATE,
    ErrorCode::TRANSACTION_ABORTABLE,
]);

const FENCED: Verdict = (Required::Refusal, "the transactional id has another producer id or epoch");
const ENDING: Verdict = (Required::Refusal, "the previous transaction has not ended");
const CURRENT: Verdict = (FATAL, "the sender is the current producer of the transactional id");

pub(crate) fn on_request(broker: &Broker, (request, version): (&Request, i16), demands: &mut Vec<Demand>) {
    let (Some(id), Some(coordinator)) = (transactional_id(request), broker.transactions()) else { return };
    let partition = coordinator.partition_of(id);
    let verdict = match (request, coordinator.transaction(id)) {
        (Request::AddPartitionsToTxn(add), _) if add.partitions.is_empty() => None,
        _ if !coordinator.coordinates(partition.partition) => {
            Some((Required::RefusalWhileUnchanged, "it is not the coordinator of the transactional id"))
        }
        (Request::InitProducerId(it), known) => known.and_then(|known| init(known, it.producer)),
        (_, None) => Some((Required::Refusal, "it does not know the transactional id")),
        (Request::AddPartitionsToTxn(it), Some(known)) => Some(add_partitions(known, it)),
        (Request::AddOffsetsToTxn(it), Some(known)) => Some(add(known, it.producer)),
        (Request::EndTxn(it), Some(known)) => end(known, it, version >= BUMPS_EPOCH),
        _ => None,
    };
    demands.extend(verdict.map(|verdict| Demand::on_whole(&INFO, partition, verdict)));
}

/// Returns whether the producer id is about to be replaced, or is the one that has just been replaced.
fn is_rotating(known: &TransactionMetadata, (id, _): ProducerIdAndEpoch) -> bool {
    known.now.is_exhausted() || known.now.previous_id == Some(id)
}

fn add(known: &TransactionMetadata, producer: ProducerIdAndEpoch) -> Verdict {
    match known.now.state {
        _ if producer != known.now.producer => FENCED,
        PrepareCommit | PrepareAbort => ENDING,
        _ => CURRENT,
    }
}

fn add_partitions(known: &TransactionMetadata, request: &AddPartitionsToTxnRequest) -> Verdict {
    let is_in_transaction =
        || request.partitions.iter().all(|partition| known.now.partitions.contains(partition));
    if request.verify_only && !is_in_transaction() {
        return (Required::Refusal, "the partition is not in the open transaction");
    }
    add(known, request.producer)
}

fn init(known: &TransactionMetadata, sender: Option<ProducerIdAndEpoch>) -> Option<Verdict> {
    let (id, epoch) = known.now.producer;
    if matches!(known.now.state, Ongoing | PrepareCommit | PrepareAbort) {
        return Some(ENDING);
    }
    match sender {
        _ if epoch == NO_EPOCH => None,
        None => Some((Required::Successor((id, epoch)), "a new producer must fence the previous one")),
        Some(sender) if is_rotating(known, sender) => None,
        Some(sender) if sender == (id, epoch) || sender == (id, known.now.last_epoch) => Some(CURRENT),
        Some(_) => Some(FENCED),
    }
}

/// Judges an EndTxn request. `bumps` says whether the end of each transaction raises the epoch (KIP-890).
fn end(known: &TransactionMetadata, request: &EndTxnRequest, bumps: bool) -> Option<Verdict> {
    if is_rotating(known, request.producer) {
        return None;
    }
    let (id, epoch) = known.now.producer;
    let is_current = request.producer == (id, epoch);
    let is_retry = if bumps { request.producer == (id, epoch - 1) } else { is_current };
    Some(match (known.now.state, request.committed) {
        _ if !is_current && !is_retry => FENCED,
        (Ongoing, _) if is_current => CURRENT,
        (Ongoing, _) => FENCED,
        (CompleteCommit, true) | (CompleteAbort, false) if is_retry => CURRENT,
        (PrepareCommit | PrepareAbort, _) => ENDING,
        // With an epoch for each transaction, a producer may abort although it has no open transaction.
        (Empty | CompleteCommit | CompleteAbort, false) if bumps && is_current => CURRENT,
        _ => (Required::Refusal, "no transaction is open, and the last one did not end this way"),
    })
}
