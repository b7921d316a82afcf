//! `consistent-read`: a record that a consumer has read stays in the log.

use super::{Context, PropertyInfo, PropertyKind};
use crate::observers::checkers::memory::history::{Committed, CommittedLog, History};
use kafka::command::Delivery;
use kafka::era::Release;

pub(in crate::observers::checkers) const INFO: PropertyInfo = PropertyInfo {
    number: super::PropertyIndex::consistent_read as usize,
    name: "consistent-read",
    claim: "a record that a consumer has read stays in the current leader's log",
    broken: "a record that a consumer has read disappears from the log",
    also_called: "ConsistentRead",
    kind: PropertyKind::Promise,
    since: Release::FIRST,
    source: "",
    excused: "this property does not apply to data losses that the settings allow, such as an unclean leader \
         election",
};

/// Reports a violation if a consumer receives records that were lost from the partition while the fetch response was in
/// flight.
#[inline]
pub(in crate::observers::checkers) fn on_delivery(
    delivery: &Delivery,
    history: &History,
    context: &mut Context<'_>,
) {
    let Delivery::Polled { partition, from, batches, .. } = delivery else { return };
    let Some(ghost) = history.get(*partition) else { return };
    if ghost.lost.is_empty() {
        return;
    }
    for batch in batches.iter().filter(|batch| batch.header.last_offset() >= *from) {
        let gone = ghost.lost.iter().find(|(old, declared)| {
            declared.is_none()
                && old.batch.base_offset == batch.header.base_offset
                && old.batch.crc == batch.header.crc
        });
        if let Some((old, _)) = gone {
            report(old, ghost, context);
        }
    }
}

/// Reports a violation for each record in `missing` that a consumer has already read. `missing` lists the committed
/// records that the current leader lacks.
#[inline]
pub(in crate::observers::checkers) fn on_leader_without(
    missing: &[Committed],
    ghost: &CommittedLog,
    context: &mut Context<'_>,
) {
    for lost in missing.iter().filter(|lost| ghost.was_read(&lost.batch)) {
        report(lost, ghost, context);
    }
}

fn report(lost: &Committed, ghost: &CommittedLog, context: &mut Context<'_>) {
    let name = match context.ledger.send_of(ghost.partition, &lost.batch) {
        Some(_) => context.ledger.name(ghost.partition, &lost.batch),
        None => "the record".to_owned(),
    };
    let (partition, offset) = (ghost.partition, lost.batch.base_offset);
    context.find(&INFO, ghost, offset, || {
        vec![format!(
            "{partition}: a consumer has read {name} at offset {offset}, but the current leader does \
             not have that record."
        )]
    });
}
