//! The records that `poll` has returned to each consumer, in order, for the assertions of a Rust test.

use crate::base::nodes::Process;
use crate::runner::observe::record_label;
use crate::simulation::World;
use kafka::collections::SortedMap;
use kafka::command::Delivery;
use kafka::ids::NodeId;
use kafka::log::records::Record;
use kafka::time::Time;

/// Returns a record as a test compares it. Its value is too long for a name, or is not text, if it is generated or if
/// the test's own code has sent it. In a run with such values, each is whole, so that duplicates compare as equal.
pub fn value_of(record: &Record, has_own_values: bool) -> String {
    match (&record.key, &record.value) {
        (_, Some(value)) if has_own_values => text_of(value),
        (Some(key), None) if has_own_values => format!("tombstone({})", text_of(key)),
        _ => record_label(record),
    }
}

fn text_of(bytes: &[u8]) -> String {
    std::str::from_utf8(bytes).map_or_else(|_| bytes.escape_ascii().to_string(), str::to_owned)
}

/// The label of each record that each consumer has received.
#[derive(Clone, Default)]
pub struct Received {
    labels: SortedMap<NodeId, Vec<String>>,
    /// The time of the latest step in which each share consumer's `poll` has returned records.
    shared_at: SortedMap<NodeId, Time>,
}

impl Received {
    pub fn on_delivery(&mut self, node: NodeId, delivery: &Delivery, has_own_values: bool) {
        let Delivery::Polled { batches, from, position, .. } = delivery else { return };
        let labels = self.labels.entry(node).or_default();
        for batch in batches {
            for record in batch.records().map_while(Result::ok) {
                if (*from..*position).contains(&record.offset) {
                    labels.push(value_of(&record, has_own_values));
                }
            }
        }
    }

    /// Adds the records that a share consumer has got in the latest event. It reports them in no delivery.
    pub fn after_event(&mut self, world: &World, has_own_values: bool) {
        let node = world.kernel.node;
        let Process::Consumer(consumer) = &*world.nodes.slot(node).process else { return };
        let Some((at, records)) = consumer.share().map(|share| &share.delivered) else { return };
        if self.shared_at.insert(node, *at) != Some(*at) {
            let records = records.iter().filter_map(|acquired| acquired.record.as_ref());
            let labels = records.map(|record| value_of(record, has_own_values));
            self.labels.entry(node).or_default().extend(labels);
        }
    }

    pub fn by(&self, consumer: NodeId) -> &[String] {
        self.labels.get(&consumer).map_or(&[], Vec::as_slice)
    }
}
