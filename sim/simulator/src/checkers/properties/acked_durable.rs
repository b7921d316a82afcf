//! `acked-durable`: a record acknowledged with `acks=all` is never lost.
//!
//! The property is violated in three cases.
//!
//! - A producer receives an acknowledgement for a record that is not committed.
//! - The last copy of an acknowledged record is dropped.
//! - The partition lacks an acknowledged record at the end of the run.
//!
//! A duplicate from a producer retry counts as a copy ([`crate::history::accounts::audit`]).
//!
//! `leader-completeness` is usually violated earlier, at the election that causes the loss. `acked-durable` marks the
//! moment after which the record cannot be recovered.

use crate::checkers::findings::{Context, Property, PropertyIndex, exceptions, report};
use crate::history::accounts::audit::{Audit, RecordFate};
use crate::history::accounts::ledger::Outcome;
use crate::history::observation::committed_log::{CommittedLog, duplicate};
use crate::history::observation::history::{Change, History};
use kafka::command::{Delivery, SendId};
use kafka::ids::{BrokerId, Offset, TopicPartition};
use kafka::messages::produce::Acks;

pub(crate) const INFO: Property = Property {
    name: "acked-durable",
    claim: "a record that was acknowledged with acks=all stays in its partition until retention, compaction or an \
         operator removes it",
    broken: "an acknowledged record is lost",
    also_called: "AckedDurable; Jepsen's `lost-write` anomaly",
    scope: "In Kafka 1.0.0 and 1.0.1, the acknowledgement of an idempotent retry may lack its offset.",
    exceptions: Exception::ALL,
    ..Property::promise(PropertyIndex::acked_durable)
};

exceptions! {
    /// The settings allow the loss of this very batch, by an unclean leader election, or a loss of data on at least
    /// `min.insync.replicas` machines.
    PermittedLoss,
    /// An unclean election has replaced the leader that acknowledged the record. That broker must have dropped a batch
    /// of an older epoch at this offset.
    DeposedLeader,
}

pub fn on_delivery(delivery: &Delivery, history: &History, context: &mut Context<'_>) {
    let Delivery::Acked { send, partition, base_offset, broker } = delivery else { return };
    let Some(offset) = base_offset else {
        return check_ack_without_offset(*send, *partition, *broker, history, context);
    };
    let (Some(committed_log), Some(entry)) = (history.get(*partition), context.ledger.get(*send)) else {
        return;
    };
    if entry.acks != Acks::All
        || committed_log.committed_with(*offset).is_some()
        || committed_log.lost.iter().any(|(old, _)| old.batch.base_offset == *offset)
        || committed_log.deleted > *offset
        // An `acks=all` acknowledgement is also valid if the acknowledging broker's high watermark is above the
        // record's offset. This case is needed after an unclean leader election, when the checkers' own list of
        // committed records may be incomplete.
        || committed_log.replica_of(*broker).is_some_and(|seen| seen.high_watermark > *offset)
    {
        return;
    }
    let leader = committed_log
        .replica_of(*broker)
        .map(|seen| seen.node)
        .or_else(|| context.nodes.broker_node(*broker));
    let has_dropped = leader.is_some_and(|node| committed_log.has_dropped_as_deposed_leader(node, *offset));
    if context.excuses(Exception::DeposedLeader, has_dropped) {
        return;
    }
    report!(context, &INFO,
        { partition: *partition, offset: *offset, record: &entry.name(), node: entry.producer },
        "{partition}: {node} got an ack for {record} at offset {offset}, but no leader's high watermark has \
         passed that offset.");
}

/// Checks a produce acknowledgement that has no offset. A missing offset is normal with `acks=0`. Kafka 1.0.0 and 1.0.1
/// may also omit the offset when the broker acknowledges a duplicate batch (the rule `forgotten-batch`).
fn check_ack_without_offset(
    send: SendId,
    partition: TopicPartition,
    broker: BrokerId,
    history: &History,
    context: &mut Context<'_>,
) {
    let Some(entry) = context.ledger.get(send).filter(|_| history.get(partition).is_some()) else { return };
    let omits = |node| context.nodes.slot(node).era.rules.forgotten_batch.omits_offsets();
    let may_be_duplicate = || {
        context.ledger.is_idempotent(entry.producer) && context.nodes.broker_node(broker).is_some_and(omits)
    };
    if entry.acks == Acks::All && !may_be_duplicate() {
        let place = (partition, Offset::NONE);
        report!(context, &INFO, { partition, record: &entry.name(), node: entry.producer, place },
            "{partition}: {node} reports {record} as written, but no broker has returned an offset for it.");
    }
}

#[inline]
pub fn on_change(change: &Change, committed_log: &mut CommittedLog, context: &mut Context<'_>) {
    if !change.cut {
        return;
    }
    let mine =
        committed_log.drops.iter().rev().take_while(|drop| drop.node == change.node && drop.at == context.at);
    // A replica may drop records that an operator has deleted, so those do not count as lost.
    let mine = mine.filter(|drop| drop.batch.last_offset >= committed_log.deleted);
    let dropped: Vec<_> = mine.map(|drop| drop.batch).collect();
    for batch in dropped.into_iter().rev() {
        let anywhere = || {
            committed_log
                .replicas
                .iter()
                .any(|seen| seen.has(&batch) || duplicate(&seen.batches, &batch).is_some())
        };
        let Some(send) = context.ledger.send_of(committed_log.partition, &batch) else { continue };
        // A replica has dropped this batch. Only the loss of the copy that was acknowledged to the producer is a
        // violation, so skip any other copy. A producer retry can create a copy with the same offset and bytes but a
        // different leader epoch.
        if !send.became(&batch) {
            continue;
        }
        let declared = committed_log
            .lost
            .iter()
            .rev()
            .find(|(old, _)| old.batch == batch)
            .and_then(|(_, declared)| *declared);
        let Outcome::Acked(at, _) = send.outcome else { continue };
        if send.acks != Acks::All || anywhere() {
            continue;
        }
        if context
            .excuses(Exception::PermittedLoss, declared.is_some() || committed_log.excuse(&batch).is_some())
        {
            continue;
        }
        let partition = committed_log.partition;
        let record = &context.ledger.name(partition, &batch);
        let drop = committed_log.last_drop(&batch).expect("the batch was just dropped");
        report!(context, &INFO,
            { partition, offsets: batch.base_offset..=batch.last_offset, record, node: drop.node },
            "{record} ({partition} offset {first}) was acked at {time} ms with acks=all, but {node} dropped the \
             record's last copy due to {cause}.",
            first = batch.base_offset, time = at.millis(), cause = drop.why);
    }
}

pub fn finish(audit: &Audit, history: &History, context: &mut Context<'_>) {
    for (record, _) in audit.losses() {
        let RecordFate::Lost { declared, how: cause } = &record.fate else { continue };
        let partition = record.partition;
        if history.get(partition).is_none() || context.excuses(Exception::PermittedLoss, declared.is_some()) {
            continue;
        }
        // A record that a leader has taken for a duplicate has an offset, but no batch.
        let (name, offset) = match (record.batch, record.offsets()) {
            (Some(batch), _) => (context.ledger.name(partition, &batch), batch.base_offset),
            (None, Some(offsets)) if record.is_named => (record.name.to_string(), Offset(offsets.start)),
            (None, Some(offsets)) => (format!("#{}", offsets.start), Offset(offsets.start)),
            (None, None) => continue,
        };
        let promise = match record.acks {
            Acks::All => "acked with acks=all",
            // With `acks=0` or `acks=1`, Kafka guarantees that a record is durable only after the high watermark has
            // passed the record.
            Acks::Leader | Acks::None => "committed",
        };
        report!(context, &INFO, { partition, offset, record: &name },
            "{record} ({partition} offset {offset}) was {promise}, but the record is lost: {cause}.");
    }
}
