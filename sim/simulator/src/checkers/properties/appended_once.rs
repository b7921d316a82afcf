//! `appended-once`: a leader's log does not contain a batch more often than the producer has sent it.
//!
//! Without idempotence, a batch that is retried may be appended twice. A batch that is sent once must be appended at
//! most once.
//!
//! The checker knows the batches that producers have in flight or are waiting to retry. It finds them in the log by
//! their bytes. A batch is no longer checked after its producer has received the acknowledgement or given up.
//!
//! Each batch that a leader appends is compared only with the few batches before it in the log. That is cheap, and a
//! bug that appends a batch twice puts the two copies next to each other.

use crate::base::nodes::{Process, Status};
use crate::checkers::findings::{Context, Property, PropertyClass, PropertyIndex, report};
use crate::history::observation::committed_log::{CommittedLog, Log};
use crate::history::observation::history::Change;
use kafka::broker::replica::view::Role;
use kafka::ids::Offset;
use kafka::log::partition_log::BatchInfo;

pub(crate) const INFO: Property = Property {
    name: "appended-once",
    claim: "if a producer has sent a pending batch n times, including retries, the leader's log contains at most n \
         copies of that batch. A batch is pending until it is acknowledged or fails",
    broken: "a batch was appended more often than it was sent",
    class: PropertyClass::Writes,
    ..Property::promise(PropertyIndex::appended_once)
};

/// The number of preceding batches that are searched for a duplicate when a leader appends a batch.
const LOOKBACK: usize = 8;

pub fn on_change(change: &Change, committed_log: &CommittedLog, context: &mut Context<'_>) {
    let seen = &committed_log.replicas[change.index];
    if change.cut || seen.role != Role::Leader {
        return;
    }
    for index in change.kept..seen.batches.len() {
        let Some(batch) = seen.batches.get(index) else { continue };
        let near = (index.saturating_sub(LOOKBACK)..index).rev().filter_map(|other| seen.batches.get(other));
        let Some(first) = near.into_iter().find(|other| is_same(other, batch)) else { continue };
        let Some((appended, sent)) = problem(batch, &seen.batches, committed_log, context) else { continue };
        report!(context, &INFO,
            { partition: committed_log.partition, offset: batch.base_offset, node: change.node },
            "{partition}, {node}: the log has the same batch at offsets {first_offset} and {offset}. The batch \
             was appended {appended} times, but the producer sent it only {sent} times.",
            first_offset = first.base_offset);
    }
}

/// Returns whether two batches have the same bytes, ignoring offset and leader epoch.
fn is_same(one: &BatchInfo, other: &BatchInfo) -> bool {
    let bytes = |batch: &BatchInfo| (batch.crc, batch.size, batch.max_timestamp);
    bytes(one) == bytes(other)
}

/// Returns how often a batch was appended and how often it was sent. Returns `None` unless it was appended more often.
pub(crate) fn problem(
    batch: &BatchInfo,
    log: &Log,
    committed_log: &CommittedLog,
    context: &Context<'_>,
) -> Option<(usize, usize)> {
    if let Some(attempts) = context.ledger.attempts(committed_log.partition, batch) {
        let recent =
            log.iter().rev().take(LOOKBACK * LOOKBACK).take_while(|other| other.base_offset >= attempts.from);
        let appended = recent.filter(|other| is_same(other, batch)).count();
        return (appended > attempts.sent).then_some((appended, attempts.sent));
    }
    let sent = times_sent(batch, committed_log, context)?;
    let appended = log.iter().filter(|other| is_same(other, batch)).count();
    (appended > sent).then_some((appended, sent))
}

/// Returns how many times a producer has sent a batch, including retries. A producer knows that number only while it is
/// still waiting for the batch to be acknowledged or to fail. Returns `None` if the number cannot be determined.
fn times_sent(batch: &BatchInfo, committed_log: &CommittedLog, context: &Context<'_>) -> Option<usize> {
    let running = context.nodes.slots.iter().filter(|slot| slot.status != Status::Down);
    let producers = running.filter_map(|slot| match &*slot.process {
        Process::Producer(producer) => Some(producer),
        _ => None,
    });
    let mut sent = None;
    for (waits, times) in producers.flat_map(|producer| producer.unfinished(committed_log.partition)) {
        let is_it = |entry: &BatchInfo| is_same(entry, batch);
        let alike =
            waits.records.entries().iter().map(|entry| BatchInfo::of(&entry.header)).filter(is_it).count();
        if alike == 0 {
            continue;
        }
        if waits.parts().any(|part| context.ledger.is_sent_alike(part.send)) {
            return None;
        }
        *sent.get_or_insert(0) += alike * times as usize;
    }
    sent.filter(|_| batch.base_offset >= Offset::ZERO)
}
