//! Formats the metrics of a run as text or JSON: their values at the end, and charts of their values over time.

use crate::base::layout::table;
use crate::metrics::history::History;
use crate::metrics::{Metrics, Value};
use crate::simulation::World;
use crate::story::sparkline::sparkline;
use kafka::ids::NodeId;
use kafka::time::Time;
use serde_json::{Map, Value as Json, json};

/// The maximum number of processes that one table of metrics shows side by side.
const SIDE_BY_SIDE: usize = 6;

/// The name of a process, and the name and value of each of its metrics.
type OfProcess = (String, Vec<(&'static str, Value)>);

impl Metrics {
    /// Returns every metric of every running process.
    pub fn all(&self, world: &World) -> Vec<(String, Vec<(&'static str, Value)>)> {
        let nodes = &world.nodes;
        let of_node = |node: NodeId| {
            let usage = world.usage(node);
            let named = self
                .names(nodes, node)
                .into_iter()
                .filter_map(|name| Some((name, self.read(nodes, node, name, usage.as_ref())?)));
            (nodes.name(node).to_owned(), named.collect::<Vec<_>>())
        };
        nodes.ids().map(of_node).filter(|(_, metrics)| !metrics.is_empty()).collect()
    }
}

/// The JMX attributes of a histogram, in the order in which its metrics are listed.
const ATTRIBUTES: [&str; 4] = ["Mean", "50thPercentile", "99thPercentile", "Max"];

/// Formats the metrics as tables, with processes of the same kind side by side. Histograms have a table of their own,
/// with a column for each attribute.
pub fn text(world: &World) -> String {
    let mut all = world.metrics.all(world);
    let mut histograms = Vec::new();
    for (process, metrics) in &mut all {
        let is_of_histogram =
            |name: &str| name.rsplit_once('.').is_some_and(|(_, last)| ATTRIBUTES.contains(&last));
        let own: Vec<_> = metrics.extract_if(.., |(name, _)| is_of_histogram(name)).collect();
        for attributes in own.chunks(ATTRIBUTES.len()).filter(|attributes| attributes[0].1.0.is_some()) {
            let mut row = vec![process.clone(), attributes[0].0.trim_end_matches(".Mean").to_owned()];
            row.extend(attributes.iter().map(|(_, value)| value.to_string()));
            histograms.push(row);
        }
    }
    let is_like =
        |one: &OfProcess, other: &OfProcess| one.1[0].0 == other.1[0].0 && one.1.len() == other.1.len();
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
    if !histograms.is_empty() {
        histograms.insert(
            0,
            ["broker", "histogram"].iter().chain(&ATTRIBUTES).map(|head| (*head).to_owned()).collect(),
        );
        text += &format!("\n{}", table(&histograms, &[]));
    }
    text
}

/// Draws the metrics that were recorded over time, with one line for each process. The lines of a metric share one
/// scale, which starts at 0. Returns an empty string if no metric was recorded.
pub fn charts(world: &World) -> String {
    let Some(history) = world.metrics.history() else { return String::new() };
    let millis = history.interval.millis();
    let mut text = format!(
        "\nMetrics over time. Each bar is the mean over {millis} ms; min and max refer to the bars.\n"
    );
    for name in &history.names {
        let series = history.of(name);
        let Some(top) = series.iter().flat_map(|(_, points)| points.iter().flatten().copied()).max() else {
            text += &format!("\n{name}: no process reported a value\n");
            continue;
        };
        let top = if name.contains("AvgIdlePercent") { 1000 } else { top };
        let row = |(node, points): &(NodeId, Vec<Option<u64>>)| {
            let values = points.iter().flatten().copied();
            let (min, max) = (Value(values.clone().min().map(rounded)), Value(values.max().map(rounded)));
            let process = format!("  {}", world.nodes.name(*node));
            vec![process, sparkline(points, top), format!("min {min}"), format!("max {max}")]
        };
        let mut rows: Vec<Vec<String>> = series.iter().map(row).collect();
        rows.push(vec![String::new(), time_axis(history)]);
        text += &format!("\n{name}\n{}", table(&rows, &[]));
    }
    text
}

/// Rounds a metric of 100 or more to a whole number, so that a chart's line fits the page. The value is in thousandths.
fn rounded(value: u64) -> u64 {
    if value < 100_000 { value } else { (value + 500) / 1000 * 1000 }
}

/// Returns the line below a chart, with the times of the chart's start and end.
fn time_axis(history: &History) -> String {
    let seconds = |at: Time| format!("{} s", Value(Some(at.millis())));
    let (start, end) = (seconds(history.began), seconds(history.sampled));
    let line = "─".repeat(history.points().saturating_sub(start.len() + end.len() + 2).max(1));
    format!("{start} {line} {end}")
}

/// Returns the metrics that were recorded over time as JSON, or `None` if no metric was recorded. A point without a
/// value is `null`.
pub fn charts_json(world: &World) -> Option<Json> {
    let history = world.metrics.history()?;
    let number = |point: Option<u64>| Value(point).to_string().parse().map_or(Json::Null, Json::Number);
    let chart = |name: &&str| {
        let series = history.of(name).into_iter().map(|(node, points)| {
            (world.nodes.name(node).to_owned(), points.into_iter().map(number).collect::<Json>())
        });
        json!({ "name": name, "points": series.collect::<Map<String, Json>>() })
    };
    Some(json!({
        "begins_us": history.began.0,
        "interval_us": history.interval.0,
        "metrics": history.names.iter().map(chart).collect::<Vec<_>>(),
    }))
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
