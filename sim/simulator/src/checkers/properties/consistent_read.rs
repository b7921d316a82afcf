//! `consistent-read`: a record that a consumer has read stays in the log.

use crate::checkers::findings::{Context, Property, PropertyClass, PropertyIndex, exceptions, report};
use crate::history::observation::committed_log::{Committed, CommittedLog};
use crate::history::observation::history::History;
use kafka::command::Delivery;

pub(crate) const INFO: Property = Property {
    name: "consistent-read",
    claim: "a record that a consumer has read stays in the current leader's log",
    broken: "a record that a consumer has read disappears from the log",
    also_called: "ConsistentRead",
    class: PropertyClass::Reads,
    exceptions: Exception::ALL,
    ..Property::promise(PropertyIndex::consistent_read)
};

exceptions! {
    /// The settings allow the loss of the batch that was read, by an unclean leader election, or a loss of data on at
    /// least `min.insync.replicas` machines.
    PermittedLoss,
}

/// Reports a violation if a consumer receives records that were lost from the partition while the fetch response was in
/// flight.
#[inline]
pub fn on_delivery(delivery: &Delivery, history: &History, context: &mut Context<'_>) {
    let Delivery::Polled { partition, from, batches, .. } = delivery else { return };
    let Some(committed_log) = history.get(*partition) else { return };
    if committed_log.lost.is_empty() {
        return;
    }
    for batch in batches.iter().filter(|batch| batch.header.last_offset() >= *from) {
        let is_read = |old: &Committed| {
            (old.batch.base_offset, old.batch.crc) == (batch.header.base_offset, batch.header.crc)
        };
        for (old, declared) in committed_log.lost.iter().filter(|(old, _)| is_read(old)) {
            if !context.excuses(Exception::PermittedLoss, declared.is_some()) {
                report(old, committed_log, context);
            }
        }
    }
}

/// Reports a violation for each record in `missing` that a consumer has already read. `missing` lists the committed
/// records that the current leader lacks.
#[inline]
pub fn on_leader_without(missing: &[Committed], committed_log: &CommittedLog, context: &mut Context<'_>) {
    for lost in missing.iter().filter(|lost| committed_log.was_read(&lost.batch)) {
        report(lost, committed_log, context);
    }
}

/// Counts the permitted losses of batches that were read. The observation of an election has already decided them.
pub(crate) fn finish(history: &History, context: &mut Context<'_>) {
    for log in history.committed_logs() {
        for _ in log.lost.iter().filter(|(old, declared)| declared.is_some() && log.was_read(&old.batch)) {
            context.count(Exception::PermittedLoss);
        }
    }
}

fn report(lost: &Committed, committed_log: &CommittedLog, context: &mut Context<'_>) {
    let partition = committed_log.partition;
    let record = &context.ledger.name(partition, &lost.batch);
    report!(context, &INFO, { partition, offset: lost.batch.base_offset, record },
        "{partition}: a consumer has read {record} at offset {offset}, but the current leader does not have that \
         record.");
}
