//! Forgets the batches of external clients after they were deleted on purpose, so that a server with retention runs in
//! bounded memory. Only their number is kept. A lost batch is never forgotten.

use super::traffic::Traffic;
use crate::history::accounts::ledger::{Outcome, Send};
use crate::history::observation::history::History;
use kafka::collections::{Collect, SortedSet};
use kafka::ids::{Offset, TopicPartition};
use kafka::time::Time;
use std::collections::BTreeMap;

/// The lowest number of requests between two searches for deleted batches.
const LEAST_REQUESTS: u64 = 4096;

impl Traffic<'_> {
    /// Forgets deleted batches at once if a topic was deleted.
    pub(crate) fn forget_batches_of_deleted_topics(&mut self, now: Time) {
        if std::mem::take(&mut self.external.has_deleted_topic) {
            self.forget_deleted_batches(now);
        }
    }

    /// Forgets deleted batches if enough requests have arrived. The interval grows with the ledger, so that the cost
    /// per request stays constant.
    pub(super) fn forget_if_due(&mut self, now: Time) {
        if self.external.requests >= self.external.forget_at.max(LEAST_REQUESTS) {
            self.forget_deleted_batches(now);
            let interval = LEAST_REQUESTS.max(self.ledger.external_sends().len() as u64 / 8);
            self.external.forget_at = self.external.requests + interval;
        }
    }

    /// Forgets the batches that retention, DeleteRecords or the deletion of their topic has removed.
    #[cold]
    pub fn forget_deleted_batches(&mut self, now: Time) {
        let Traffic { history, ledger, external } = self;
        // Every running replica has deleted the records below these offsets.
        let starts: BTreeMap<TopicPartition, Offset> = history
            .committed_logs()
            .filter_map(|committed_log| {
                let start =
                    committed_log.replicas.iter().filter(|seen| seen.alive).map(|seen| seen.start).min()?;
                Some((committed_log.partition, start.min(committed_log.deleted)))
                    .filter(|(_, start)| *start > Offset::ZERO)
            })
            .collect_btree_map();
        let start = |partition| starts.get(&partition).copied().unwrap_or(Offset::ZERO);
        let gone = ledger.forget_external(now, |send| is_deleted(send, start(send.partition), history));
        for send in &gone {
            let is_compacted = history.cleanups.is_compacted(send.partition);
            let is_committed = ledger.is_committed(send);
            let place = match send.outcome {
                Outcome::Acked(_, Some(offset)) if is_committed && !is_compacted && !send.is_deleted => {
                    Some((send.partition, offset))
                }
                _ => None,
            };
            external.counts.forgotten += send.count as u64;
            external.application.on_deleted(send.id, place);
        }
        ledger.transactions.forget_external(gone.iter().map(|send| send.id));
        external.writes.forget_below(start);
        external.fetches.forget_below(start);
        // The final check of simulated producers' records needs the history of all deleted batches and all reads.
        if ledger.count() > 0 {
            return;
        }
        // Keep the CRCs of lost batches: the final check uses them to find a retried copy among deleted batches.
        let below = |send: &Send| send.batch.filter(|batch| batch.last_offset < start(send.partition));
        let lost: SortedSet<u32> =
            ledger.external_sends().iter().filter_map(below).map(|batch| batch.crc).collect_set();
        for (&partition, &start) in &starts {
            let reads = &mut history.committed_log_mut(partition).reads;
            reads.drop_front(reads.partition_point(|read| read.last_offset < start));
            if history.cleanups.get(partition).is_some() {
                history.cleanups.get_mut(partition).forget_expired_below(start, &lost);
            }
        }
    }
}

/// Returns whether the topic of a batch was deleted, or retention or DeleteRecords has deleted the batch. All running
/// replicas have deleted the records below `start`.
fn is_deleted(send: &Send, start: Offset, history: &History) -> bool {
    match (send.batch, &send.outcome) {
        _ if send.is_deleted => true,
        (Some(batch), _) if batch.last_offset < start => {
            history.cleanups.get(send.partition).is_some_and(|cleanup| cleanup.expiry_of(&batch).is_some())
                || history
                    .get(send.partition)
                    .is_some_and(|committed_log| batch.last_offset < committed_log.ordered)
        }
        // Retention deleted the batch before its acknowledgement reached the client.
        (None, Outcome::Acked(_, Some(offset))) => *offset < start,
        _ => false,
    }
}
