//! `fenced-producer`: who has lost its `transactional.id` writes nothing more.
//!
//! A producer has its id from the moment at which `initTransactions()` returns, until another one, which called it later, is told the
//! same. What the first one sends after that must fail. Of what it sent before, the coordinator decides: that is aborted.

use super::history::History;
use super::{Context, PropertyInfo, PropertyKind};
use kafka::command::Delivery;
use kafka::era::Release;
use kafka::ids::Offset;

pub(in crate::checkers) const INFO: PropertyInfo = PropertyInfo {
    number: super::Place::fenced_producer as usize,
    name: "fenced-producer",
    claim: "once another producer has a transactional.id, nothing that its former owner sends is acknowledged",
    broken: "a producer writes on after another one has taken its transactional.id",
    also_called: "Fencing of zombies",
    kind: PropertyKind::Promise,
    since: Release::FIRST,
    source: "KIP-98",
    excused: "what it sent before",
};

#[inline]
pub(in crate::checkers) fn on_delivery(delivery: &Delivery, history: &History, context: &mut Context<'_>) {
    let Delivery::Acked { send, partition, base_offset, .. } = delivery else { return };
    let Some(successor) = context.ledger.transactions.successor_at(*send) else { return };
    let (Some(ghost), Some(entry)) = (history.get(*partition), context.ledger.get(*send)) else { return };
    let (producer, successor) = (context.nodes.name(entry.producer), context.nodes.name(successor));
    let line = format!(
        "{producer} sent {} to {partition} when {successor} had its transactional.id, and was told that it is written.",
        entry.name()
    );
    context.find(&INFO, ghost, base_offset.unwrap_or(Offset::NONE), || vec![line]);
}
