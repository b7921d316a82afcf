//! `whole-transaction`: if an application is told that its transaction is committed, all of the transaction is
//! committed.
//!
//! The property is checked against the leaders' logs at the end of the run. If a record is followed by an abort marker,
//! `read_committed` consumers never receive it, even though it is in the log. A missing marker is not a violation,
//! because it may still arrive: `stable-offset-arrives` checks that it does.
//!
//! The offsets that a consumer group commits in transactions are checked too. The group's committed offset must come
//! from a transaction that may have been committed. No later committed transaction may have sent another offset for
//! that partition. Offsets may be missing if their topic was deleted or `offsets.retention.minutes` has passed, because
//! the group coordinator then removes them.

use crate::checkers::findings::{Context, Property, PropertyClass, PropertyIndex, exceptions, report};
use crate::history::accounts::audit::{Audit, RecordFate};
use crate::history::accounts::transactions::{CoordinatorLogs, End, Transaction};
use crate::history::observation::clocks::Clocks;
use crate::history::observation::groups_seen::led_offsets_partition;
use crate::history::observation::history::History;
use kafka::collections::SortedMap;
use kafka::group::metadata::Group;
use kafka::ids::{Offset, TopicPartition};

pub(crate) const INFO: Property = Property {
    name: "whole-transaction",
    claim: "if an application is told that its transaction is committed, no record of that transaction is aborted, \
         and its offsets are committed; no offset of an aborted transaction is committed",
    broken: "part of a committed transaction is lost",
    also_called: "the property is also called atomicity; Jepsen calls a violation `lost-write` or a torn \
         transaction",
    class: PropertyClass::Writes,
    source: "KIP-98",
    exceptions: Exception::ALL,
    ..Property::promise(PropertyIndex::whole_transaction)
};

exceptions! {
    /// A commit outside a transaction may have replaced the offset. It must be for this group and partition.
    PlainCommit,
    /// A coordinator has lost or deleted records. They must be in this group's partition of `__consumer_offsets`, or
    /// lost before its last marker in the partition of `__transaction_state` of one of its producers.
    LostCoordinatorState,
    /// The coordinator has removed the offset. Its topic must have been deleted since the transaction began, or the
    /// offset must be absent after `offsets.retention.minutes`.
    RemovedOffset,
}

pub fn finish(audit: &Audit, history: &History, clocks: &Clocks, context: &mut Context<'_>) {
    if !context.ledger.transactions.are_possible() {
        return;
    }
    for record in audit.records.all() {
        let RecordFate::Torn(marker) = record.fate else { continue };
        let Some(batch) = record.batch.filter(|_| history.get(record.partition).is_some()) else { continue };
        report!(context, &INFO,
            { partition: record.partition, offset: batch.base_offset, record: &record.name },
            "the record {record} (offset {offset} of {partition}) was reported to the application as committed, \
             but its transaction has an abort marker at offset {marker}.");
    }
    offsets(history, clocks, context);
}

fn offsets(history: &History, clocks: &Clocks, context: &mut Context<'_>) {
    let transactions = &context.ledger.transactions;
    let nodes = context.nodes;
    let mut sent = SortedMap::<_, Vec<(&Transaction, Offset)>>::new();
    for transaction in transactions.with_offsets() {
        for (key, offset) in &transaction.offsets {
            sent.entry(key).or_default().push((transaction, *offset));
        }
    }
    for (key, own) in sent.into_iter().filter(|((group, _), _)| transactions.explains_offsets_of(group)) {
        let (name, partition) = key;
        let Some(offsets_partition) = led_offsets_partition(history, nodes, name) else { continue };
        let leader = offsets_partition.leader().map(|leader| leader.node);
        let Some(coordinator) = leader.and_then(|node| nodes.broker(node)).map(|broker| broker.groups())
        else {
            continue;
        };
        let group = coordinator.group(name);
        if !coordinator.has_committed_its_load(offsets_partition.partition.partition)
            || group.is_some_and(|group| waits(group, *partition))
        {
            continue;
        }
        let stored = group.and_then(|group| group.offsets.get(partition)).map(|known| known.committed.offset);
        let is_for_current_topic = |(of, _): &(&Transaction, Offset)| {
            of.end == End::Committed && !transactions.began_before_recreation(of, *partition)
        };
        let may_have_expired = stored.is_none()
            && clocks.most_elapsed(context.at) >= coordinator.offsets_retention().millis() as i64;
        let is_required = own.iter().any(is_for_current_topic)
            && !may_have_expired
            && !history.is_being_deleted(partition.topic, nodes);
        let wanted =
            missing(&own, stored).filter(|_| !context.excuses(Exception::RemovedOffset, !is_required));
        let Some(offset) = wanted.or(stored.filter(|stored| is_unwanted(&own, *stored))) else { continue };
        let loss = CoordinatorLogs::of(name, transactions, history, nodes).loss_behind_offsets();
        if context.excuses(Exception::PlainCommit, transactions.has_plain_commit(key))
            || context.excuses(Exception::LostCoordinatorState, loss.is_some())
        {
            continue;
        }
        let place = (offsets_partition.partition, offset);
        if wanted.is_some() {
            let stored = stored.map_or("none".to_owned(), |stored| stored.to_string());
            report!(context, &INFO, { partition: *partition, offset, group: name, place },
                "group {group}: a transaction that was reported as committed set the offset of {partition} to \
                 {offset}, but the group's committed offset is {stored}.");
        } else {
            report!(context, &INFO, { partition: *partition, offset, group: name, place },
                "group {group}: the committed offset of {partition} is {offset}, but the transaction that sent \
                 this offset was never committed.");
        }
    }
}

/// Returns whether the group has an offset for the partition in a transaction that has not ended.
fn waits(group: &Group, partition: TopicPartition) -> bool {
    group.pending_txn_offsets.values().any(|pending| pending.contains_key(&partition))
}

/// Checks whether a consumer group has lost an offset that it committed in a transaction. `stored` is the group's
/// current committed offset.
///
/// Returns the lost offset, which the last committed transaction passed to `sendOffsetsToTransaction`. Returns `None`
/// in two cases:
///
/// - No transaction is known to have committed.
/// - `stored` comes from a transaction that may have been the last to commit.
pub fn missing(all: &[(&Transaction, Offset)], stored: Option<Offset>) -> Option<Offset> {
    let committed = || all.iter().filter(|(transaction, _)| transaction.end == End::Committed);
    let is_over = |(transaction, _): &(&Transaction, Offset)| {
        committed().any(|(later, _)| transaction.is_before(later))
    };
    let (_, last) = committed().find(|one| !is_over(one))?;
    let mut may_be_stored = all.iter().filter(|one| one.0.may_count() && !is_over(one));
    (!may_be_stored.any(|(_, offset)| Some(*offset) == stored)).then_some(*last)
}

/// Returns whether a group's committed offset (`stored`) comes from a transaction that was not committed. That is the
/// case if at least one transaction passed the offset to `sendOffsetsToTransaction`, and none of those transactions can
/// have committed.
pub fn is_unwanted(all: &[(&Transaction, Offset)], stored: Offset) -> bool {
    let mut own = all.iter().filter(|(_, offset)| *offset == stored).peekable();
    own.peek().is_some() && own.all(|(transaction, _)| !transaction.may_count())
}
