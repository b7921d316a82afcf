//! `producer-order`: a partition stores the records of one producer in the order in which they were sent.
//!
//! The checker uses the acknowledgements: of two acknowledged records, the one that was sent first must have the lower
//! offset.

use crate::checkers::findings::{Context, Property, PropertyClass, PropertyIndex, report};
use crate::history::accounts::ledger::Ledger;
use crate::history::observation::committed_log::{CommittedLog, Log, find};
use crate::history::observation::history::History;
use kafka::collections::{Collect, SortedMap};
use kafka::command::{Delivery, SendId};
use kafka::ids::{NodeId, Offset};
use kafka::log::partition_log::BatchInfo;
use std::collections::BTreeSet;

pub(crate) const INFO: Property = Property {
    name: "producer-order",
    claim: "a partition stores the acknowledged records of one producer in the order in which they were sent",
    broken: "acknowledged records are stored in a different order than they were sent",
    also_called: "the property is also called PerProducerOrder; Jepsen calls a violation `nonmonotonic-send`",
    class: PropertyClass::Writes,
    scope: "A producer without idempotence that retries and has several requests in flight is checked only if the \
         scenario enables this property.",
    ..Property::promise(PropertyIndex::producer_order)
};

pub fn on_delivery(node: NodeId, delivery: &Delivery, history: &mut History, context: &mut Context<'_>) {
    let Delivery::Acked { send, partition, base_offset: Some(offset), .. } = delivery else { return };
    if !context.ledger.keeps_order(node) {
        return;
    }
    let committed_log = history.committed_log_mut(*partition);
    // Find the record's position in the list of acknowledged records. The list is in `send()` order across all
    // producers, so the position is usually at or near the end.
    let place = committed_log.sent.partition_point(|(_, known, _)| known < send);
    let same = |(producer, _, _): &(NodeId, SendId, Offset)| *producer == node;
    let before = (0..place).rev().filter_map(|index| committed_log.sent.get(index).copied()).find(same);
    let after = committed_log.sent.iter_from(place).copied().find(same);
    committed_log.sent.insert(place, (node, *send, *offset));
    if committed_log.sent.len().is_multiple_of(PRUNE_EVERY) {
        prune_sent(committed_log, context.ledger);
    }
    let committed_log = &*committed_log;
    for (neighbour, is_earlier) in [(before, true), (after, false)] {
        let Some((_, other, at)) = neighbour else { continue };
        let in_order = if is_earlier { at < *offset } else { at > *offset };
        // Check the order of two records only if some replica's log contains both. A deposed leader may have
        // acknowledged a record and then lost it, and a lost record has no order relative to later records.
        if in_order || !are_in_one_log(other, *send, committed_log, context) {
            continue;
        }
        let name = |send, offset| {
            context.ledger.get(send).map_or("a record".into(), |entry| entry.called_at(offset))
        };
        let own = name(*send, *offset);
        let other = name(other, at);
        let (earlier, later) = if is_earlier { (&other, &own) } else { (&own, &other) };
        report!(context, &INFO, { partition: *partition, offset: *offset, record: &own, node },
            "{partition}: {node} sent {earlier} before {later}, but the log has them in reverse order.");
    }
}

/// Checks two acknowledged batches of an external client, which are given in the order in which they were sent.
pub(crate) fn on_external_batches(
    node: NodeId,
    [earlier, later]: [BatchInfo; 2],
    committed_log: &CommittedLog,
    context: &mut Context<'_>,
) {
    if earlier.base_offset <= later.base_offset || !has_both(committed_log, &earlier, &later) {
        return;
    }
    let earlier = earlier.base_offset;
    let later = later.base_offset;
    report!(context, &INFO, { partition: committed_log.partition, offsets: later..=earlier, node },
        "{partition}: {node} sent the batch at offset {earlier} before the batch at offset {later}.");
}

/// Limits the memory that the `producer-order` check uses. The list of acknowledged records, `CommittedLog::sent`, is
/// pruned whenever its length reaches a multiple of this number.
const PRUNE_EVERY: usize = 128;

/// Removes the acknowledged records that the `producer-order` check no longer needs from `CommittedLog::sent`.
///
/// The check compares a record only with its two neighbours in the producer's `send()` order. It therefore needs only
/// one acknowledged record from before the producer's oldest pending `send()`: the last one.
pub fn prune_sent(committed_log: &mut CommittedLog, ledger: &Ledger) {
    let producers: BTreeSet<NodeId> =
        committed_log.sent.iter().map(|(producer, ..)| *producer).collect_btree_set();
    let mut first_open: SortedMap<NodeId, SendId> = SortedMap::new();
    for send in ledger.open().filter(|send| !send.is_orphan && producers.contains(&send.producer)) {
        first_open.entry(send.producer).or_insert(send.id);
        // Stop as soon as the oldest pending `send()` call of every producer has been found. Later calls are not
        // needed, and the list of pending calls can be very long.
        if first_open.len() == producers.len() {
            break;
        }
    }
    let mut last_completed: SortedMap<NodeId, SendId> = SortedMap::new();
    for (producer, send, _) in committed_log.sent.iter() {
        if first_open.get(producer).is_none_or(|open| send < open) {
            last_completed.insert(*producer, *send);
        }
    }
    let is_of_use = |(producer, send, _): &&(NodeId, SendId, Offset)| {
        last_completed.get(producer).is_none_or(|completed| send >= completed)
    };
    committed_log.sent = committed_log.sent.iter().filter(is_of_use).copied().collect();
}

/// Returns whether the records of the two `send()` calls `one` and `two` are both in the log of a single replica.
fn are_in_one_log(one: SendId, two: SendId, committed_log: &CommittedLog, context: &Context<'_>) -> bool {
    let batch = |send| context.ledger.get(send).and_then(|entry| entry.batch);
    let (Some(one), Some(two)) = (batch(one), batch(two)) else { return false };
    has_both(committed_log, &one, &two)
}

/// Returns whether two batches are both in the log of a single replica.
fn has_both(committed_log: &CommittedLog, one: &BatchInfo, two: &BatchInfo) -> bool {
    let holds = |log: &Log, batch: &BatchInfo| find(log, batch.base_offset) == Some(batch);
    committed_log.replicas.iter().any(|seen| holds(&seen.batches, one) && holds(&seen.batches, two))
}
