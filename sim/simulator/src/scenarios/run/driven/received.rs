//! The records that `poll` has returned to each consumer, in order, for the assertions of a Rust test.

use crate::scenarios::observe::record_label;
use kafka::collections::SortedMap;
use kafka::command::Delivery;
use kafka::ids::NodeId;

/// The label of each record that each consumer has received.
#[derive(Clone, Default)]
pub struct Received(SortedMap<NodeId, Vec<String>>);

impl Received {
    pub fn on_delivery(&mut self, node: NodeId, delivery: &Delivery) {
        let Delivery::Polled { batches, from, position, .. } = delivery else { return };
        let labels = self.0.entry(node).or_default();
        for batch in batches {
            for record in batch.records().map_while(Result::ok) {
                if (*from..*position).contains(&record.offset) {
                    labels.push(record_label(&record));
                }
            }
        }
    }

    pub fn by(&self, consumer: NodeId) -> &[String] {
        self.0.get(&consumer).map_or(&[], Vec::as_slice)
    }
}
