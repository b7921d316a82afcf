//! `read-below-high-watermark`: a consumer receives only records below the high watermark of the serving replica.

use crate::checkers::findings::{Context, Property, PropertyClass, PropertyIndex, report};
use crate::history::observation::history::History;
use kafka::command::Delivery;
use kafka::ids::NodeId;

pub(crate) const INFO: Property = Property {
    name: "read-below-high-watermark",
    claim: "a consumer receives only records that were below the replica's high watermark when the replica responded",
    broken: "a consumer receives a record that is not committed",
    also_called: "ReadBelowHw, ReadCommittedOnly",
    class: PropertyClass::Reads,
    ..Property::promise(PropertyIndex::read_below_high_watermark)
};

#[inline]
pub fn on_delivery(node: NodeId, delivery: &Delivery, history: &History, context: &mut Context<'_>) {
    let Delivery::Polled { partition, batches, high_watermark, broker, .. } = delivery else { return };
    if let Some(last) = batches.last().filter(|last| last.header.last_offset() >= *high_watermark)
        && history.get(*partition).is_some()
    {
        report!(context, &INFO,
            { partition: *partition, offset: last.header.base_offset, node: *broker, peer: node },
            "{partition}: {node} returned offset {offset} to {peer} while its high watermark was \
             {high_watermark}.");
    }
}
