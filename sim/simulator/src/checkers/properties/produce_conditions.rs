//! `produce-conditions`: a broker appends or deletes records only if it may, and refuses only for a reason that holds.

use super::demand::{Demand, NOT_LEADER, Required, Verdict};
use super::requests::led;
use crate::checkers::findings::{Part, Property, PropertyIndex, exceptions};
use kafka::broker::Broker;
use kafka::broker::replica::view::ReplicaView;
use kafka::coordinator::is_internal;
use kafka::error::ErrorCode;
use kafka::ids::Offset;
use kafka::log::batch::BatchHeader;
use kafka::log::producer_state::sequence_after;
use kafka::messages::delete_records::{DeleteRecordsRequest, HIGH_WATERMARK};
use kafka::messages::produce::{Acks, ProduceRequest};

pub(crate) const INFO: Property = Property {
    name: "produce-conditions",
    claim: "only a leader accepts a batch. It refuses one with acks=all while the ISR is smaller than \
         min.insync.replicas, and one with another topic id. If it has state for the producer (KIP-360), it refuses \
         an old producer epoch, and a sequence number that is neither the next nor that of a recent batch. It does \
         not refuse the next batch for its sequence number. It serves DeleteRecords exactly if the offset is \
         committed and cleanup.policy includes delete, and reports success only with a low watermark at or above that \
         offset",
    broken: "a broker accepts a batch or a deletion that it must refuse, or refuses a valid one",
    source: "KIP-98, KIP-107",
    exceptions: Exception::ALL,
    ..Property::contract(PropertyIndex::produce_conditions, Part::Producing)
};

exceptions! {
    /// A server may decide a request that waits at any time until it responds, for example after it has become the
    /// coordinator. Its state must have ceased to rule out the response by then.
    ChangedState,
}

const SEQUENCE_ERRORS: Required = Required::NoneOf(&[
    ErrorCode::OUT_OF_ORDER_SEQUENCE_NUMBER,
    ErrorCode::DUPLICATE_SEQUENCE_NUMBER,
    ErrorCode::UNKNOWN_PRODUCER_ID,
]);

const INVALID_DELETION: Required =
    Required::NoneOf(&[ErrorCode::OFFSET_OUT_OF_RANGE, ErrorCode::POLICY_VIOLATION]);

#[inline]
pub(crate) fn on_request(broker: &Broker, request: &ProduceRequest, demands: &mut Vec<Demand>) {
    for (partition, records) in &request.partitions {
        let verdict = match led(broker, *partition) {
            None => Some(NOT_LEADER),
            Some(view) if is_for_other_topic(request, &view) => {
                Some((Required::Refusal, "the request has the id of another topic"))
            }
            Some(view) if request.acks == Acks::All && view.isr.len() < view.min_insync_replicas => {
                Some((Required::Refusal, "the ISR is smaller than min.insync.replicas"))
            }
            Some(view) => records.entries().first().and_then(|batch| sequence(&view, &batch.header)),
        };
        let Some((mut required, because)) = verdict else { continue };
        // A leader verifies a transaction with its coordinator before it looks at the batch.
        if request.transactional_id.is_some() && required == Required::Refusal {
            required = Required::RefusalWhileUnchanged;
        }
        demands.push(Demand::on_entry(&INFO, *partition, (required, because)));
    }
}

fn is_for_other_topic(request: &ProduceRequest, leader: &ReplicaView<'_>) -> bool {
    let named = request.topic_ids.iter().find(|(topic, _)| *topic == leader.log.partition().topic);
    named.zip(leader.log.topic_id()).is_some_and(|((_, named), own)| *named != own)
}

fn sequence(leader: &ReplicaView<'_>, header: &BatchHeader) -> Option<Verdict> {
    let known = leader.log.producers().known().get(&header.producer_id)?;
    if header.producer_epoch < known.epoch {
        return Some((Required::Refusal, "the producer has a newer epoch"));
    }
    let mut recent = known.batches.iter().filter(|_| header.producer_epoch == known.epoch);
    let next = recent.clone().next_back().map_or(0, |last| sequence_after(last.last_sequence, 1));
    let last = (sequence_after(header.base_sequence, header.last_offset_delta), header.last_offset_delta);
    Some(if header.base_sequence == next {
        (SEQUENCE_ERRORS, "the batch has the next sequence number")
    } else if recent.any(|batch| (batch.last_sequence, batch.offset_delta) == last) {
        (SEQUENCE_ERRORS, "the batch is the retry of a recent one")
    } else {
        (Required::Refusal, "the batch is out of sequence")
    })
}

pub(crate) fn on_deletion(broker: &Broker, request: &DeleteRecordsRequest, demands: &mut Vec<Demand>) {
    for &(partition, before) in &request.partitions {
        let mut add = |verdict| demands.push(Demand::on_entry(&INFO, partition, verdict));
        let Some(leader) = led(broker, partition) else {
            add(NOT_LEADER);
            continue;
        };
        let offset = if before == HIGH_WATERMARK { leader.high_watermark } else { before };
        if is_internal(partition.topic.name()) || !leader.log.config().cleanup.delete {
            add((Required::Refusal, "the topic does not allow deletions"));
        } else if offset < Offset::ZERO || offset > leader.high_watermark {
            add((Required::Refusal, "the offset is not committed"));
        } else {
            add((INVALID_DELETION, "the offset is committed, and the topic allows deletions"));
            add((Required::DeletedBelow(offset), "the request has a higher offset"));
        }
    }
}
