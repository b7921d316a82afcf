//! `complete-read`: a consumer has received every record that it has passed and that an application was promised.
//!
//! The other checkers compare a consumer with the logs, batch by batch. This one starts from what the producers were
//! told, and compares single records. It therefore also judges a `read_committed` consumer, and the records of a
//! batch that compaction has rewritten.

use crate::checkers::findings::{Context, Property, PropertyClass, PropertyIndex, exceptions, report};
use crate::history::accounts::ledger::{Ledger, Outcome, Send};
use crate::history::accounts::positions::{Positions, Reading};
use crate::history::observation::cleanup::CleanupHistory;
use crate::history::observation::committed_log::{CommittedLog, Deletion};
use crate::history::observation::contents::{Held, with_markers};
use crate::history::observation::history::History;
use bytes::Bytes;
use kafka::collections::SortedMap;
use kafka::era::Release;
use kafka::ids::Offset;
use kafka::messages::produce::Acks;

pub(crate) const INFO: Property = Property {
    name: "complete-read",
    claim: "at the end of the run, each consumer has received every record between its latest start position and its \
         position that was acknowledged with acks=all, outside a transaction or in a committed one, unless the record \
         was deleted or compaction may remove it",
    broken: "a consumer passes an acknowledged record without receiving it",
    class: PropertyClass::Reads,
    exceptions: Exception::ALL,
    ..Property::mechanism(PropertyIndex::complete_read, Release::NEXT)
};

exceptions! {
    /// The consumer may have passed the offset in another history of the partition. That very offset must have lost its
    /// record, or the settings must allow that. Any loss counts for a transactional record or a compacted partition,
    /// and so does the deletion of the topic for a transactional record or while it is under way.
    ReusedOffsets,
}

pub(crate) fn finish(positions: &Positions, history: &History, context: &mut Context<'_>) {
    if !context.in_force(&INFO) {
        return;
    }
    let ledger = context.ledger;
    for log in history.committed_logs().filter(|log| positions.readings(log.partition).next().is_some()) {
        let partition = log.partition;
        let compaction = history.cleanups.get(partition).filter(|cleanup| cleanup.is_compacted());
        let promised = promised(log, compaction, history.ever_deleted(log), ledger);
        for (node, Reading { offsets, received, .. }) in positions.readings(partition) {
            let lacked =
                promised.iter().find(|(offset, _)| offsets.contains(offset) && !received.contains(*offset));
            let Some(&(offset, send)) = lacked else { continue };
            let is_transactional = ledger.transactions.of(send.id).is_some();
            let is_in_other_history = has_other_history(log, offset)
                || (is_transactional || compaction.is_some()) && !log.lost.is_empty()
                || is_transactional && log.is_made_anew;
            if context.excuses(Exception::ReusedOffsets, is_in_other_history) {
                continue;
            }
            let start = offsets.start;
            let end = offsets.end;
            report!(context, &INFO, { partition, offset, record: &send.name(), node, peer: send.producer },
                "{partition}: {node} has read from offset {start} to offset {end}, but has not received offset \
                 {offset}, which was acknowledged for {record} of {peer}.");
        }
    }
}

/// Returns whether some leader may have served another record at this offset, or none.
fn has_other_history(log: &CommittedLog, offset: Offset) -> bool {
    log.lost.iter().any(|(old, _)| (old.batch.base_offset..=old.batch.last_offset).contains(&offset))
        || log.unclean.is_some()
        || log.declared().is_some()
        || log.deletion != Deletion::NotOrdered
}

/// Returns the offsets of a partition that every consumer must receive, each with its `send()` call.
fn promised<'a>(
    log: &CommittedLog,
    compaction: Option<&CleanupHistory>,
    start: Offset,
    ledger: &'a Ledger,
) -> Vec<(Offset, &'a Send)> {
    let kept = compaction.map(|cleanup| latest_values(log, cleanup));
    let mut promised = Vec::new();
    for send in ledger.sends().filter(|send| send.partition == log.partition && send.acks == Acks::All) {
        let Outcome::Acked(_, Some(first)) = send.outcome else { continue };
        if send.is_deleted || !ledger.is_committed(send) {
            continue;
        }
        // The acknowledgement has only the offset of the first batch, and further batches need not follow that one.
        let count = send.batch.map_or(1, |batch| batch.last_offset.0 + 1 - first.0).min(send.count as i64);
        for offset in (0..count).map(|number| first + number) {
            if offset >= start && kept.as_ref().is_none_or(|kept| kept.binary_search(&offset).is_ok()) {
                promised.push((offset, send));
            }
        }
    }
    promised
}

/// Returns the offsets that compaction must keep if they are committed, in ascending order: those of the values whose
/// key has no later committed record.
fn latest_values(log: &CommittedLog, cleanup: &CleanupHistory) -> Vec<Offset> {
    let batches = log.committed.iter().map(|committed| committed.batch);
    let known = with_markers(batches.filter_map(|batch| Some((batch, &**cleanup.contents.get(&batch)?))));
    let decided = known.iter().filter(|held| !held.is_in_transaction() || held.ended_by.is_some());
    let mut latest: SortedMap<&Bytes, Offset> = SortedMap::new();
    for (key, entry) in decided.flat_map(Held::keyed) {
        latest.insert(key, entry.offset);
    }
    let mut offsets = Vec::new();
    for entry in known.iter().flat_map(|held| &held.content.records) {
        let Some(key) = entry.key.as_ref().filter(|_| !entry.is_tombstone) else { continue };
        if latest.get(&key).is_none_or(|latest| *latest <= entry.offset) {
            offsets.push(entry.offset);
        }
    }
    offsets
}
