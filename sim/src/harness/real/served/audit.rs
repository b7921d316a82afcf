//! Finds the records that real Kafka has lost, so that the checks can tell them from those that a service has lost.

use super::committed::has_only_records_of;
use super::state::RealState;
use crate::harness::run_history::audit::{LostRecord, Records};
use kafka::ids::{Offset, TopicPartition};
use kafka::log::batch::RecordBatch;
use kafka::log::records::CONTROL;
use kafka::messages::produce::Acks;
use kafka::messages::{Request, Response};
use simulator::history::accounts::external::{DroppedBatch, RecordId, TransactionalBatches};
use simulator::language::grammar::file::DeclaredLoss;

/// A batch of the user's programs, with the offset that its producer has got.
pub(super) struct Acknowledged {
    pub partition: TopicPartition,
    pub offset: Offset,
    pub batch: RecordBatch,
    pub acks: Acks,
    /// The CRCs of the batches that the producer had aborted before.
    pub aborted: Vec<u32>,
}

/// Counts only the lost records.
pub(super) fn losses(
    acknowledged: &[Acknowledged],
    state: &RealState<'_, '_>,
    record_id: Option<&RecordId>,
) -> Records {
    let mut lost = Vec::new();
    let mut add =
        |partition: TopicPartition, batch: &RecordBatch, first: Offset, loss: Option<DeclaredLoss>| {
            for (offset, record) in (first.0..).zip(batch.records().map_while(Result::ok)) {
                let id = record_id.and_then(|record_id| record_id.read(partition.topic, &record));
                let record =
                    lost_record(partition, Offset(offset), id, "a later leader lacks the record".to_owned());
                lost.push(LostRecord { allowed_by: loss.map(DeclaredLoss::name), ..record });
            }
        };
    for (partition, followed) in &state.logs {
        let allows_unclean = state.setting(partition.topic, "unclean.leader.election.enable");
        let loss = allows_unclean
            .filter(|it| it.eq_ignore_ascii_case("true"))
            .map(|_| DeclaredLoss::UncleanElection);
        for batch in followed.log.lost.iter().filter(|batch| batch.header.attributes & CONTROL == 0) {
            add(*partition, batch, batch.header.base_offset, loss);
        }
    }
    let mut dropped = Vec::new();
    for Acknowledged { partition, offset, batch, acks, aborted } in acknowledged {
        let Some(log) = state.logs.get(partition).map(|followed| &followed.log) else { continue };
        let Some(stored) = log.holding(*offset) else { continue };
        let is_it =
            |other: &RecordBatch| other.header.crc == batch.header.crc || has_only_records_of(other, batch);
        if is_it(stored) && !aborted.contains(&stored.header.crc) || log.lost.iter().any(is_it) {
            continue;
        }
        match DroppedBatch::find(*partition, batch, stored, aborted, record_id)
            .filter(|_| batch.header.producer_id >= 0)
        {
            Some(duplicate) => dropped.push(duplicate),
            None => {
                add(*partition, batch, *offset, (*acks == Acks::Leader).then_some(DeclaredLoss::AcksLeader))
            }
        }
    }
    for DroppedBatch { partition, offset, sequence, ids, .. } in dropped {
        for id in ids {
            let cause = format!(
                "the client reused the sequence number {sequence}, so the broker dropped its batch as a retry"
            );
            lost.push(LostRecord { has_reused_sequence: true, ..lost_record(partition, offset, id, cause) });
        }
    }
    Records {
        lost_count: lost.len() as u64,
        dropped_as_duplicates: lost.iter().filter(|record| record.has_reused_sequence).count() as u64,
        lost,
        ..Records::default()
    }
}

fn lost_record(partition: TopicPartition, offset: Offset, id: Option<Box<str>>, cause: String) -> LostRecord {
    LostRecord {
        topic: partition.topic.to_string(),
        partition: partition.partition,
        offset: Some(offset.0),
        id,
        cause,
        allowed_by: None,
        has_reused_sequence: false,
    }
}

pub(super) fn acknowledged_in(
    request: &Request,
    response: &Response,
    sent: &TransactionalBatches,
) -> Vec<Acknowledged> {
    let (Request::Produce(request), Response::Produce(response)) = (request, response) else {
        return Vec::new();
    };
    let mut all = Vec::new();
    for (partition, records) in &request.partitions {
        let outcome = response.partitions.iter().find(|one| one.partition == *partition);
        let Some(mut offset) = outcome.and_then(|one| one.result.ok()) else { continue };
        for batch in records.entries() {
            all.push(Acknowledged {
                partition: *partition,
                offset,
                batch: batch.clone(),
                acks: request.acks,
                aborted: sent.aborted_before(*partition, batch).to_vec(),
            });
            offset = Offset(offset.0 + batch.records().count() as i64);
        }
    }
    all
}
