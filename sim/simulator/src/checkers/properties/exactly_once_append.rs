//! `exactly-once-append`: a batch that a producer sends is committed at most once, even if it is retried.
//!
//! A batch that is retried after a lost response has the same records, timestamps and CRC as the first attempt. So two
//! committed batches with equal content are one batch that was appended twice. (A record that the *application* sends
//! again is a new record with a new timestamp, and Kafka does not deduplicate it.)
//!
//! An idempotent producer may give a batch a new sequence number, and so a new CRC, before a retry. The checker
//! looks for the batch's earlier CRCs too.
//!
//! The property is checked only for idempotent producers, unless a scenario explicitly enables it for all producers.

use crate::checkers::findings::{Context, Property, PropertyClass, PropertyIndex, report};
use crate::history::accounts::ledger::Ledger;
use crate::history::observation::committed_log::CommittedLog;
use crate::history::observation::history::Change;
use kafka::era::Release;
use kafka::ids::{Offset, TopicPartition};
use kafka::log::partition_log::BatchInfo;

pub(crate) const INFO: Property = Property {
    name: "exactly-once-append",
    claim: "each batch of a producer is committed at most once, even if it is retried",
    broken: "a batch is committed twice",
    also_called: "ExactlyOnceAppend; Jepsen's `duplicate` anomaly",
    class: PropertyClass::Writes,
    source: "KIP-98; idempotence is enabled by default from 3.0.1 on",
    scope: "A producer without idempotence is checked only if the scenario enables this property, and not with \
         LogAppendTime. A real producer is not checked in a topic that has LogAppendTime or changes the \
         compression.",
    ..Property::mechanism(PropertyIndex::exactly_once_append, Release::NEXT)
};

#[inline]
pub fn on_change(change: &Change, committed_log: &mut CommittedLog, context: &mut Context<'_>) {
    if !context.in_force(&INFO) {
        return;
    }
    for index in change.committed_from..committed_log.committed.len() {
        let Some((first, offset)) = problem(committed_log, index, context.ledger) else { continue };
        report!(context, &INFO, { partition: committed_log.partition, offset },
            "{partition}: the batch at offset {first} is committed a second time at offset {offset}.");
    }
}

/// Returns the offsets of the original and the duplicate, if the committed batch at `index` repeats an earlier batch.
fn problem(committed_log: &mut CommittedLog, index: usize, ledger: &Ledger) -> Option<(Offset, Offset)> {
    let partition = committed_log.partition;
    let again = ledger.rewritten.as_sent(partition, &committed_log.committed.get(index)?.batch);
    let other_attempts = ledger.retried.other_attempts(partition, again.crc);
    // An external idempotent producer keeps the sequence number of a batch, and so its CRC, when it retries.
    let is_retried = !other_attempts.is_empty()
        || ledger
            .attempts(partition, &again)
            .is_some_and(|attempts| attempts.is_idempotent && attempts.sent > 1);
    if !is_retried && !ledger.once_for_all {
        return None;
    }
    let first = committed_log.first_copy(index, &other_attempts, ledger)?;
    Some((first, again.base_offset))
}

/// Returns whether two stored batches were sent with the same size and maximum timestamp, as a batch and its retry are.
pub(crate) fn were_sent_alike(
    partition: TopicPartition,
    old: &BatchInfo,
    again: &BatchInfo,
    ledger: &Ledger,
) -> bool {
    let old = ledger.rewritten.as_sent(partition, old);
    let again = ledger.rewritten.as_sent(partition, again);
    old.size == again.size && old.max_timestamp == again.max_timestamp
}

impl CommittedLog {
    /// Returns the offset of the first earlier copy of the committed batch at `index`. A copy was sent with the same
    /// CRC, or with one of `other_crcs`.
    fn first_copy(&mut self, index: usize, other_crcs: &[u32], ledger: &Ledger) -> Option<Offset> {
        let partition = self.partition;
        let sent_crc = |batch: &BatchInfo| ledger.rewritten.as_sent(partition, batch).crc;
        while let Some(next) = self.committed.get(self.by_crc.next()) {
            self.by_crc.push(sent_crc(&next.batch));
        }
        let again = self.committed.get(index)?.batch;
        let crcs = [other_crcs, &[sent_crc(&again)]].concat();
        let places = crcs.iter().flat_map(|crc| self.by_crc.places(*crc)).filter(|place| *place < index);
        let earlier = places.filter_map(|place| self.committed.get(place)).map(|old| old.batch);
        let is_copy = |old: &BatchInfo| {
            crcs.contains(&sent_crc(old)) && were_sent_alike(partition, old, &again, ledger)
        };
        earlier.filter(is_copy).map(|old| old.base_offset).min()
    }
}
