//! The Produce requests of external clients: finds each acknowledged batch in the broker's log, and stores it in the
//! ledger.

use super::calls::{Answer, Exchange, Received, unambiguous};
use super::producers::{Part, Produce};
use super::reused_sequences::DroppedBatch;
use super::traffic::Traffic;
use crate::history::accounts::ledger::{Acknowledged, recover_batch};
use kafka::command::Delivery;
use kafka::ids::{NodeId, Offset, ProducerIdAndEpoch};
use kafka::log::partition_log::BatchInfo;
use kafka::log::records::TRANSACTIONAL;
use kafka::messages::Response;
use kafka::messages::produce::{Acks, ProduceOutcome, ProduceRequest};
use std::sync::Arc;

impl Traffic<'_> {
    pub(super) fn on_produce_request(&mut self, exchange: Exchange<'_>, request: &ProduceRequest) -> Produce {
        let at = exchange.nodes.now;
        let owner =
            request.transactional_id.as_ref().and_then(|id| self.external.writes.owners.get(id)).copied();
        let mut parts = Vec::with_capacity(request.partitions.len());
        for (partition, set) in &request.partitions {
            let Some(first) = set.entries().first() else { continue };
            let mut part = Part {
                partition: *partition,
                header: first.header,
                set: set.clone(),
                transaction: None,
                successor: None,
            };
            let replicas =
                self.history.get(*partition).into_iter().flat_map(|committed_log| &committed_log.replicas);
            let log_end = replicas.map(|seen| seen.end).max().unwrap_or(Offset::ZERO);
            // Before message format v2, each record is an entry, and two entries of one request can be equal.
            let mut is_new = false;
            for entry in set.entries() {
                let batch = (*partition, entry.header.crc);
                is_new |= self.ledger.on_attempt(batch, part.is_idempotent(), log_end, at);
            }
            if part.is_idempotent() && first.header.attributes & TRANSACTIONAL != 0 {
                let (id, epoch) = part.producer();
                part.transaction = Some(self.ledger.transactions.open_external(exchange.node, (id, epoch)));
                let successor = owner.filter(|(owner, _)| is_new && owner.0 == id && owner.1 > epoch);
                part.successor = successor.map(|(_, node)| node);
            }
            if request.acks == Acks::None {
                self.external.counts.unacknowledged += set.count();
            }
            parts.push(part);
        }
        Produce { acks: request.acks, at, parts }
    }

    /// Stores that a new producer has acquired a `transactional.id`.
    pub(super) fn on_new_owner(&mut self, id: Arc<str>, producer: ProducerIdAndEpoch, node: NodeId) {
        let previous = self.external.writes.owners.insert(id, (producer, node));
        self.external.counts.takeovers += u64::from(previous.is_some());
    }

    pub(super) fn on_produce_response(
        &mut self,
        answer: &mut Answer<'_>,
        produce: Produce,
        response: &Response,
    ) {
        let outcomes = match response {
            Response::Produce(response) if produce.acks != Acks::None => response.partitions.as_slice(),
            _ => &[],
        };
        let outcomes = unambiguous(outcomes.iter().map(|outcome| (outcome.partition, outcome)));
        for part in &produce.parts {
            let outcome = outcomes.get(&part.partition).copied().flatten();
            let acked = outcome.and_then(|outcome| Some((outcome, outcome.result.ok()?)));
            let is_final = acked.is_some() || produce.acks == Acks::None;
            for entry in part.set.entries() {
                self.ledger.on_answer((part.partition, entry.header.crc), is_final);
            }
            if let Some((outcome, offset)) = acked.filter(|(_, offset)| *offset >= Offset::ZERO) {
                self.on_ack(answer, &produce, part, (outcome, offset));
            }
        }
    }

    /// Returns the records of `part` that are lost because the broker has acknowledged `stored` in their place.
    fn dropped_as_duplicate(
        &self,
        answer: &Answer<'_>,
        part: &Part,
        stored: &BatchInfo,
    ) -> Option<DroppedBatch> {
        if !part.is_idempotent() || stored.crc == part.header.crc {
            return None;
        }
        let stored = (answer.read_batch)(self.history.get(part.partition)?, stored)?;
        let record_id = self.external.application.record_id.as_ref();
        let sent = part.set.entries().first()?;
        let aborted = self.external.transactional_batches.aborted_before(part.partition, sent);
        DroppedBatch::find(part.partition, sent, &stored, aborted, record_id)
    }

    /// Handles the acknowledgement of the records of one partition. The log has them in one batch, or in one batch per
    /// record if its message format is older than v2.
    fn on_ack(
        &mut self,
        answer: &mut Answer<'_>,
        produce: &Produce,
        part: &Part,
        (outcome, first): (&ProduceOutcome, Offset),
    ) {
        let (partition, node, broker) = (part.partition, answer.exchange.node, answer.broker);
        let is_own = |batch: &BatchInfo| {
            batch.crc == part.header.crc || outcome.log_append_time == Some(batch.max_timestamp)
        };
        let all_ids = self
            .external
            .application
            .record_id
            .as_ref()
            .map(|id| id.read_all(partition.topic, part.set.entries()));
        let records = match part.header.magic {
            // A compressed message set of a format before v2 has no record count in its header.
            ..2 => part.set.entries().iter().map(|entry| entry.records().count() as u64).sum(),
            _ => part.set.count(),
        };
        let mut done = 0;
        while done < records {
            let offset = first + done as i64;
            let batch = recover_batch(self.history, (partition, offset), broker, produce.at, is_own);
            let in_batch = batch.map_or(u64::MAX, |batch| (batch.last_offset.0 - offset.0) as u64 + 1);
            let count = in_batch.min(records - done);
            let ids = all_ids
                .as_ref()
                .map(|ids| ids.iter().skip(done as usize).take(count as usize).cloned().collect());
            done += count;
            if self.may_be_of_deleted_topic(answer, partition) {
                self.external.counts.forgotten += count;
                self.external.application.keep_deleted(None, ids);
                continue;
            }
            if let Some(dropped) = batch.and_then(|batch| self.dropped_as_duplicate(answer, part, &batch)) {
                // The client may repeat the request.
                if !self.external.dropped.contains(&dropped) {
                    Arc::make_mut(&mut self.external.dropped).push(dropped);
                }
                continue;
            }
            let is_known = batch.is_some_and(|batch| {
                self.ledger.send_of(partition, &batch).is_some_and(|earlier| earlier.became(&batch))
            });
            if is_known && part.is_idempotent() {
                // The broker has recognized a retry, and has repeated its acknowledgement.
                continue;
            }
            let counts = &mut self.external.counts;
            let is_recognized = batch.is_some_and(|batch| batch.crc == part.header.crc);
            counts.acknowledged += 1;
            counts.acknowledged_by_all += u64::from(produce.acks == Acks::All);
            counts.recognized += u64::from(is_recognized);
            counts.idempotent += u64::from(is_recognized && part.is_idempotent());
            let (acks, sent_at, count) = (produce.acks, produce.at, count as usize);
            let acked = Acknowledged { producer: node, partition, acks, sent_at, offset, count, batch };
            let send = self.ledger.enter_external(counts.acknowledged, acked, answer.exchange.nodes.now);
            self.external.application.keep_ids(send, ids);
            if let Some(transaction) = part.transaction {
                self.ledger.transactions.add_external_batch(transaction, send);
            }
            if let Some(successor) = part.successor {
                self.ledger.transactions.add_send_after_takeover(send, successor);
            }
            let connection = answer.exchange.connection;
            let pair = batch.and_then(|batch| self.external.writes.in_sent_order(connection, part, batch));
            let delivery = Delivery::Acked { send, partition, base_offset: Some(offset), broker };
            self.external.counts.ordered += u64::from(pair.is_some());
            let in_sent_order = pair.map(|pair| (partition, pair));
            answer.received.push(Received::Acknowledgement {
                delivery,
                is_repeated: is_known,
                in_sent_order,
            });
        }
    }
}
