//! The Fetch and ListOffsets responses that external clients receive.

use super::calls::{Answer, Received, unambiguous};
use super::consumers::{EndOffset, EndOffsetQuery};
use super::traffic::Traffic;
use kafka::collections::{SharedSort, SortedSet};
use kafka::command::Delivery;
use kafka::ids::{BrokerId, NodeId, Offset, TopicPartition};
use kafka::log::batch::RecordBatch;
use kafka::log::conversion::as_in_the_log;
use kafka::log::records::{CONTROL, ControlRecord, TRANSACTIONAL};
use kafka::messages::fetch::{AbortedTransaction, FetchedPartition, IsolationLevel};
use kafka::messages::list_offsets::ListOffsetsResponse;

impl Traffic<'_> {
    /// Enters what a Fetch response returns for one partition.
    pub(super) fn on_fetched(
        &mut self,
        answer: &mut Answer<'_>,
        isolation: IsolationLevel,
        fetched: &FetchedPartition,
    ) {
        let (partition, node) = (fetched.partition, answer.exchange.node);
        if fetched.error.is_some() || fetched.records.is_empty() || self.history.get(partition).is_none() {
            return;
        }
        if self.may_be_of_deleted_topic(answer, partition) {
            return;
        }
        let mut batches = fetched.records.clone();
        as_in_the_log(&mut batches);
        let cleanup = self.history.cleanups.get(partition).filter(|cleanup| cleanup.is_compacted());
        let is_compacted = cleanup.is_some();
        if let Some(cleanup) = cleanup {
            batches.iter_mut().for_each(|batch| cleanup.restore_identity(batch));
        }
        let (Some(first), Some(last)) = (batches.first(), batches.last()) else { return };
        let (from, position) = (first.header.base_offset, last.header.next_offset());
        let (broker, high_watermark) = (answer.broker, fetched.high_watermark);
        self.external.counts.fetched += batches.len() as u64;
        if !is_compacted {
            self.external.fetches.on_fetched(node, partition, from.0..position.0);
        }
        let not_aborted = (isolation == IsolationLevel::ReadCommitted).then(|| {
            let transactional = batches.iter().filter(|batch| batch.header.attributes & TRANSACTIONAL != 0);
            self.external.counts.fetched_in_transactions += transactional.clone().count() as u64;
            not_aborted(transactional, &fetched.aborted).cloned().collect()
        });
        let delivery = Delivery::Polled { partition, from, position, batches, broker, high_watermark };
        answer.received.push(Received::Records { delivery, partition, not_aborted });
    }

    /// Returns what the response to a request for a partition's end offset is compared with: the end offset that the
    /// client had received before the request. A former leader that the client asks by mistake may return a lower one.
    pub(super) fn end_offset_query(
        &self,
        node: NodeId,
        broker: BrokerId,
        partition: TopicPartition,
        isolation: IsolationLevel,
    ) -> EndOffsetQuery {
        let earlier =
            self.external.end_offsets.get(&(node, partition, isolation == IsolationLevel::ReadCommitted));
        let asked = self.history.get(partition).and_then(|committed_log| committed_log.replica_of(broker));
        let earlier =
            earlier.filter(|earlier| asked.is_some_and(|seen| seen.leader_epoch >= earlier.leader_epoch));
        EndOffsetQuery { partition, earlier: earlier.map(|earlier| (earlier.offset, earlier.broker)) }
    }

    /// Enters the end offsets in a ListOffsets response.
    pub(super) fn on_end_offsets(
        &mut self,
        answer: &mut Answer<'_>,
        isolation: IsolationLevel,
        queries: &[EndOffsetQuery],
        response: &ListOffsetsResponse,
    ) {
        let listed = unambiguous(response.partitions.iter().map(|(partition, listed)| (*partition, listed)));
        let (node, broker) = (answer.exchange.node, answer.broker);
        for &EndOffsetQuery { partition, earlier } in queries {
            let Some(Ok(listed)) = listed.get(&partition).copied().flatten() else { continue };
            let Some(offset) = Some(listed.offset).filter(|offset| *offset >= Offset::ZERO) else { continue };
            let Some(state) =
                self.history.get(partition).and_then(|committed_log| committed_log.state.as_ref())
            else {
                continue;
            };
            if self.may_be_of_deleted_topic(answer, partition) {
                continue;
            }
            let key = (node, partition, isolation == IsolationLevel::ReadCommitted);
            self.external
                .end_offsets
                .insert(key, EndOffset { offset, broker, leader_epoch: state.leader_epoch });
            self.external.fetches.on_end_offset(node, partition, offset);
            self.external.counts.end_offsets += 1;
            answer.received.push(Received::EndOffset { partition, listed: (offset, broker), earlier });
        }
    }
}

/// Returns the transactional batches that a `read_committed` consumer passes to its application, given the aborted
/// transactions that the Fetch response lists.
pub(super) fn not_aborted<'a>(
    batches: impl Iterator<Item = &'a RecordBatch>,
    aborted: &[AbortedTransaction],
) -> impl Iterator<Item = &'a RecordBatch> {
    let mut later = aborted.to_vec();
    later.shared_sort_by_key(|transaction| std::cmp::Reverse(transaction.first_offset));
    let mut aborting = SortedSet::new();
    batches.filter(move |batch| {
        while let Some(next) = later.pop_if(|next| next.first_offset <= batch.header.last_offset()) {
            aborting.insert(next.producer_id);
        }
        let (producer, is_control) = (batch.header.producer_id, batch.header.attributes & CONTROL != 0);
        let is_aborted = aborting.contains(&producer);
        if is_control && is_aborted && matches!(ControlRecord::of(batch), Some(ControlRecord::Abort { .. })) {
            aborting.remove(&producer);
        }
        !is_control && !is_aborted
    })
}
