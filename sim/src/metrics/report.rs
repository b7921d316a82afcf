//! Formats the metrics at the end of a run: as one table for each kind of process, or as JSON.

use super::{Metrics, Value, names_of};
use crate::trace::layout::table;
use crate::world::World;
use kafka::ids::NodeId;
use serde_json::{Map, Value as Json};

/// The maximum number of processes that one table of metrics shows side by side.
const SIDE_BY_SIDE: usize = 6;

/// The name of a process, and the name and value of each of its metrics.
type OfProcess = (String, Vec<(&'static str, Value)>);

impl Metrics {
    /// Returns every metric of every running process.
    pub fn all(&self, world: &World) -> Vec<(String, Vec<(&'static str, Value)>)> {
        let nodes = &world.nodes;
        let of_node = |index: usize| {
            let (node, slot) = (NodeId(index as u16), &nodes.slots[index]);
            let named = names_of(&slot.process)
                .into_iter()
                .filter_map(|name| Some((name, self.of(nodes, node, name)?)));
            (slot.name.to_string(), named.collect::<Vec<_>>())
        };
        (0..nodes.slots.len()).map(of_node).filter(|(_, metrics)| !metrics.is_empty()).collect()
    }
}

/// Formats the metrics as tables, with processes of the same kind side by side.
pub fn text(world: &World) -> String {
    let all = world.metrics.all(world);
    let is_like = |one: &OfProcess, other: &OfProcess| one.1[0].0 == other.1[0].0;
    let mut text = String::new();
    for alike in all.chunk_by(is_like).flat_map(|alike| alike.chunks(SIDE_BY_SIDE)) {
        let heads = alike.iter().map(|(name, _)| name.clone());
        let mut rows = vec![std::iter::once("metrics".to_owned()).chain(heads).collect::<Vec<_>>()];
        rows.extend(alike[0].1.iter().enumerate().map(|(index, (name, _))| {
            let values = alike.iter().map(|(_, metrics)| metrics[index].1.in_words(name));
            std::iter::once((*name).to_owned()).chain(values).collect()
        }));
        text += &format!("\n{}", table(&rows, &[]));
    }
    text
}

/// Returns the metrics as JSON, by process and name, with `null` where there was nothing to measure. Returns `None` if
/// metrics are disabled.
pub fn json(world: &World) -> Option<Json> {
    let number = |name: &str, value: Value| serde_json::from_str(&value.in_words(name)).unwrap_or(Json::Null);
    let of = |(process, metrics): OfProcess| {
        let metrics: Map<String, Json> =
            metrics.into_iter().map(|(name, value)| (name.to_owned(), number(name, value))).collect();
        (process, Json::Object(metrics))
    };
    world.metrics.is_on().then(|| Json::Object(world.metrics.all(world).into_iter().map(of).collect()))
}
