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

use super::{Context, PropertyClass, PropertyInfo, PropertyKind};
use crate::observers::checkers::memory::committed_log::CommittedLog;
use crate::observers::checkers::memory::history::Change;
use kafka::era::Release;
use kafka::ids::Offset;
use kafka::log::partition_log::BatchInfo;

pub(in crate::observers::checkers) const INFO: PropertyInfo = PropertyInfo {
    number: super::PropertyIndex::exactly_once_append as usize,
    name: "exactly-once-append",
    claim: "each batch of a producer is committed at most once, even if it is retried",
    broken: "a batch is committed twice",
    also_called: "ExactlyOnceAppend; Jepsen's `duplicate` anomaly",
    kind: PropertyKind::Mechanism,
    since: Release::NEXT,
    source: "KIP-98; idempotence is enabled by default from 3.0.1 on",
    excused: "a producer without idempotence may write a batch twice when it retries. Such a producer is \
         checked only if the scenario explicitly enables this property",
};

pub(in crate::observers::checkers) const CLASS: PropertyClass = PropertyClass::Writes;

#[inline]
pub fn on_change(change: &Change, committed_log: &mut CommittedLog, context: &mut Context<'_>) {
    if !context.in_force(&INFO) {
        return;
    }
    for index in change.committed_from..committed_log.committed.len() {
        let found = if context.ledger.once_for_all { problem(committed_log, index) } else { None };
        let found = found.or_else(|| sent_again(committed_log, index, context));
        let found = found.or_else(|| retried_by_external_client(committed_log, index, context));
        let Some((first, second)) = found else { continue };
        let partition = committed_log.partition;
        context.find(&INFO, committed_log, second, || {
            vec![format!(
                "{partition}: the batch at offset {first} is committed a second time at offset {second}."
            )]
        });
    }
}

/// Returns the offsets of the original and the duplicate, if the committed batch at `index` repeats an earlier batch.
fn problem(committed_log: &mut CommittedLog, index: usize) -> Option<(Offset, Offset)> {
    let again = committed_log.committed.get(index)?.batch;
    let first =
        committed_log.first_committed(index, &[again.crc], |old| has_size_and_time_of(old, &again))?;
    Some((first.base_offset, again.base_offset))
}

/// Like [`problem`], for a batch that an external idempotent producer has sent several times with the same sequence
/// number. A broker need not recognize the retry of a batch that it has deleted.
fn retried_by_external_client(
    committed_log: &mut CommittedLog,
    index: usize,
    context: &Context<'_>,
) -> Option<(Offset, Offset)> {
    let attempts =
        context.ledger.attempts(committed_log.partition, &committed_log.committed.get(index)?.batch);
    attempts.filter(|attempts| attempts.is_idempotent && attempts.sent > 1)?;
    problem(committed_log, index).filter(|(first, _)| *first >= committed_log.deleted)
}

/// Returns whether two batches have the same size and the same maximum timestamp, as a batch and its retry do.
pub(crate) fn has_size_and_time_of(old: &BatchInfo, again: &BatchInfo) -> bool {
    (old.size, old.max_timestamp) == (again.size, again.max_timestamp)
}

/// Checks whether a batch that an idempotent producer has retried was committed twice. If so, returns the offsets
/// of the original and the duplicate. The producer may have given the batch new sequence numbers, which changes its
/// CRC, so the batch's earlier CRCs are compared too.
fn sent_again(
    committed_log: &mut CommittedLog,
    index: usize,
    context: &Context<'_>,
) -> Option<(Offset, Offset)> {
    let again = committed_log.committed.get(index)?.batch;
    let retry = context.ledger.retried.get(committed_log.partition, again.crc)?;
    let crcs = [&retry.earlier_crcs[..], &[again.crc]].concat();
    let first = committed_log.first_committed(index, &crcs, |old| has_size_and_time_of(old, &again))?;
    Some((first.base_offset, again.base_offset))
}

impl CommittedLog {
    /// Looks for an earlier copy of the committed batch at `index`. Returns the first earlier committed batch whose CRC
    /// is in `crcs` and for which the predicate `same` returns true.
    fn first_committed(
        &mut self,
        index: usize,
        crcs: &[u32],
        same: impl Fn(&BatchInfo) -> bool,
    ) -> Option<&BatchInfo> {
        while let Some(next) = self.committed.get(self.by_crc.next()) {
            self.by_crc.push(next.batch.crc);
        }
        let places = crcs.iter().flat_map(|crc| self.by_crc.places(*crc)).filter(|place| *place < index);
        let is_it = |place: &usize| {
            let old = self.committed.get(*place);
            old.is_some_and(|old| crcs.contains(&old.batch.crc) && same(&old.batch))
        };
        let first = places.filter(is_it).min()?;
        self.committed.get(first).map(|old| &old.batch)
    }
}
