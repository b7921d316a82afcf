//! `fenced-producer`: a producer that has lost its `transactional.id` to another producer cannot write.
//!
//! A producer owns the id from the moment its `initTransactions()` returns until a later `initTransactions()` of
//! another producer returns. Every send of the first producer after that must fail. The coordinator aborts the
//! transaction that contains its earlier sends.

use crate::checkers::findings::{Context, Property, PropertyClass, PropertyIndex, Subject, report};
use crate::history::observation::history::History;
use kafka::command::Delivery;
use kafka::ids::Offset;

pub(crate) const INFO: Property = Property {
    name: "fenced-producer",
    claim: "once another producer has taken over a transactional.id, no new send() call of the previous owner is acknowledged",
    broken: "a producer keeps writing after another producer has taken over its transactional.id",
    also_called: "Fencing of zombie producers",
    class: PropertyClass::Writes,
    source: "KIP-98",
    ..Property::promise(PropertyIndex::fenced_producer)
};

#[inline]
pub fn on_delivery(delivery: &Delivery, history: &History, context: &mut Context<'_>) {
    let Delivery::Acked { send, partition, base_offset, .. } = delivery else { return };
    let Some(successor) = context.ledger.transactions.successor_at(*send) else { return };
    let Some(entry) = context.ledger.get(*send).filter(|_| history.get(*partition).is_some()) else { return };
    let subject = Subject { offsets: base_offset.map(|offset| offset..=offset), ..Subject::cluster() };
    let place = (*partition, base_offset.unwrap_or(Offset::NONE));
    report!(context, &INFO, {
            partition: *partition,
            record: &entry.name(),
            node: entry.producer,
            peer: successor,
            place,
            ..subject
        },
        "{node} sent {record} to {partition} after {peer} took over its transactional.id, and the record was \
         acknowledged.");
}
