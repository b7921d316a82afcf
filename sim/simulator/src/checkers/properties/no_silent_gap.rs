//! `no-silent-gap`: a consumer never skips a committed record without being notified.
//!
//! An exception, a position reset, and the application's own `assign` or `seek` all count as notifications. A reset may
//! come from `auto.offset.reset` or follow a truncation.
//!
//! The checker detects three ways to skip records:
//!
//! 1. A poll starts beyond the end of the previous poll, or has a gap between its batches. Moving back is allowed,
//!    because a consumer does that when it detects log truncation (KIP-320).
//! 2. Records that a consumer has read are replaced by others at the same offsets. That happens if committed records
//!    are lost, or if the consumer reads from a deposed leader. Up to Kafka 2.2, consumers do not validate leader
//!    epochs. The consumer therefore keeps its position and skips the new records below it (KAFKA-7440). So does
//!    any consumer if a leader reuses the offsets of lost records within one leader epoch (known flaw `page-cache`).
//! 3. A topic is deleted and created again. In every release the consumer keeps its position. If the new log reaches
//!    that position before the next fetch, the consumer skips the records below it.
//!
//! The checker looks for case 2 when committed batches are lost, and when the leader epoch of polled records changes.
//! It reports the skip only once the consumer receives a record of the new log. Until then, the consumer may still
//! detect the change.
//!
//! A consumer may skip transaction markers, records below the leader's log start offset, and records that compaction
//! has removed. No gaps are reported for `read_committed` consumers, which skip aborted records on purpose. The
//! `whole-transaction` property checks that no aborted record belongs to a committed transaction.

use super::committed_read::reads_committed;
use crate::checkers::findings::{Context, Property, PropertyIndex, Subject, report};
use crate::history::accounts::positions::Advance;
use crate::history::observation::cleanup::CleanupHistory;
use crate::history::observation::committed_log::CommittedLog;
use crate::history::observation::history::History;
use kafka::command::Delivery;
use kafka::ids::{NodeId, Offset};
use kafka::log::batch::RecordBatch;
use std::sync::Arc;

pub(crate) const INFO: Property = Property {
    name: "no-silent-gap",
    claim: "a consumer receives every committed record at or after its position that was neither deleted nor \
         compacted, unless it seeks or gets an error or a position reset",
    broken: "a consumer skips a record without an error or a reset",
    also_called: "the property is also called NoSilentGap; Jepsen calls a violation `poll-skip`",
    source: "KIP-320",
    scope: "It does not apply to a consumer with isolation.level=read_committed.",
    ..Property::promise(PropertyIndex::no_silent_gap)
};

pub fn on_poll(
    node: NodeId,
    delivery: &Delivery,
    advance: &Advance<'_>,
    history: &History,
    context: &mut Context<'_>,
) {
    let Delivery::Polled { partition, from, ref batches, .. } = *delivery else { return };
    let Some(log) = history.get(partition).filter(|_| !reads_committed(node, context.nodes)) else { return };
    let cleanup = history.cleanups.get(partition);
    if advance.has_kept_position
        && let Some(first) = first_record(log, cleanup).filter(|first| *first < from)
    {
        return report(node, from, first, true, log, context);
    }
    let gap = first_gap(advance.expected, from, batches, cleanup).filter(|gap| *gap >= log.deleted);
    if let Some(gap) = gap.or_else(|| first_replaced(advance, from, log, cleanup)) {
        report(node, from, gap, false, log, context);
    }
}

/// Returns the first offset that a `poll` has passed over, if it starts at `from` and was to start at `expected`.
fn first_gap(
    expected: Offset,
    from: Offset,
    batches: &[RecordBatch],
    cleanup: Option<&CleanupHistory>,
) -> Option<Offset> {
    if from > expected {
        return Some(expected);
    }
    let mut next = from;
    for header in batches.iter().map(|batch| &batch.header).filter(|header| header.last_offset() >= from) {
        if header.base_offset > next {
            let gap =
                cleanup.map_or(Some(next), |cleanup| cleanup.first_not_cleaned(next, header.base_offset));
            if gap.is_some() {
                return gap;
            }
        }
        next = header.next_offset();
    }
    None
}

/// Returns the offset of the first committed batch below `from` in whose place the consumer has read another.
fn first_replaced(
    advance: &Advance<'_>,
    from: Offset,
    log: &CommittedLog,
    cleanup: Option<&CleanupHistory>,
) -> Option<Offset> {
    if !advance.is_in_new_history {
        return None;
    }
    let begin = advance.reading.offsets.start.max(log.deleted);
    // A position inside a batch skips the first records of that batch, unless an earlier poll returned them.
    let behind = log.committed.partition_point(|old| old.batch.base_offset < from);
    // The search runs backwards to a batch that the consumer has received. After a loss, it continues at least to the
    // lowest offset that a new batch can have reused.
    let reused_from = if advance.follows_loss { log.rewritten_from } else { Offset(i64::MAX) };
    let mut skipped = None;
    for index in (0..behind).rev() {
        let batch = &log.committed.get(index).expect("the index is below the length").batch;
        if batch.base_offset < begin {
            break;
        }
        if batch.is_control || cleanup.is_some_and(|cleanup| cleanup.cleaned.contains_key(batch)) {
            continue;
        }
        if !advance.reading.has(batch) {
            skipped = Some(batch.base_offset);
        } else if batch.base_offset < reused_from && batch.last_offset < from {
            break;
        }
    }
    skipped
}

/// Returns the offset of the first committed record that neither DeleteRecords nor retention has deleted. Transaction
/// markers and the batches that compaction has changed are ignored.
fn first_record(committed_log: &CommittedLog, cleanup: Option<&CleanupHistory>) -> Option<Offset> {
    let batches = committed_log.committed.iter().map(|committed| &committed.batch);
    let mut batches =
        batches.filter(|batch| cleanup.is_none_or(|cleanup| !cleanup.cleaned.contains_key(batch)));
    let first = batches.find(|batch| !batch.is_control && batch.last_offset >= committed_log.deleted)?;
    Some(first.base_offset.max(committed_log.deleted))
}

fn report(
    node: NodeId,
    from: Offset,
    skipped_offset: Offset,
    kept_position: bool,
    committed_log: &CommittedLog,
    context: &mut Context<'_>,
) {
    let partition = committed_log.partition;
    let committed = committed_log.committed_at(skipped_offset);
    let record = committed.map(|committed| context.ledger.name(partition, &committed.batch));
    let skipped_record = match &record {
        Some(record) => format!("{record} (offset {skipped_offset})"),
        None => format!("the record at offset {skipped_offset}"),
    };
    let subject = Subject { record: record.map(Arc::from), ..Subject::cluster() };
    let kept = "the consumer kept its position from a deleted topic with the same name";
    report!(context, &INFO, { partition, offset: skipped_offset, node, ..subject },
        "{partition}: {node} continues to read at offset {from} and skips {skipped_record}, without an error or a \
         position reset.";
        "{reason}", reason = if kept_position { format!("{node}: {kept}.") } else { String::new() });
}
