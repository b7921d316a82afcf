//! Records selected metrics over time, for charts.
//!
//! A series has at most [`POINTS`] points, and each point is the mean over one interval. When the series are full, the
//! interval doubles and neighbouring points are merged, so a run of any length needs the same memory.
//!
//! The name of a meter or histogram without a JMX attribute, such as `BytesInPerSec` or `TotalTimeMs.Produce`, selects
//! its rate or mean within each interval. A monitoring system computes the same from consecutive samples.

use super::load::of_machines;
use super::{Metrics, OF_CONSUMERS, OF_PRODUCERS, Value, of_brokers, of_controllers};
use crate::base::nodes::{Nodes, Status};
use crate::engine::load::Usage;
use kafka::collections::{Collect, SortedMap};
use kafka::ids::NodeId;
use kafka::time::{Micros, Time};
use std::collections::BTreeSet;

/// The maximum number of points of a series.
const POINTS: u64 = 72;
/// The time that each point of a chart covers at the start of a run, and the shortest time between two samples.
const SHORTEST: Micros = Micros(25_000);
/// The maximum number of samples in one point.
const SAMPLES: u64 = 8;

/// The metrics that are charted by default if a scenario limits the brokers' hardware with `machines`.
const DEFAULT_CHARTS: [&str; 8] = [
    "RequestHandlerAvgIdlePercent",
    "NetworkProcessorAvgIdlePercent",
    "RequestQueueSize",
    "TotalTimeMs.Produce",
    "RequestQueueTimeMs.FetchFollower",
    "BytesInPerSec",
    "BytesOutPerSec",
    "UnderReplicatedPartitions",
];

/// Returns the metrics to chart if the user selects none. A scenario without `machines` has no default charts.
pub fn default_charts(has_machines: bool) -> &'static [&'static str] {
    if has_machines { &DEFAULT_CHARTS } else { &[] }
}

/// Returns the name of a meter or histogram without its JMX attribute, or `None` if `name` has no such attribute.
fn without_attribute(name: &'static str) -> Option<&'static str> {
    name.strip_suffix(".MeanRate").or_else(|| name.strip_suffix(".Mean"))
}

/// Returns the names of the metrics that can be charted. Metrics that need `machines` in the scenario are
/// included only if `has_machines` is set.
pub fn chart_names(has_machines: bool) -> BTreeSet<&'static str> {
    let mut names =
        [OF_PRODUCERS, OF_CONSUMERS, of_brokers(true), of_controllers(), super::elections::NAMES].concat();
    names.extend(of_machines().filter(|_| has_machines));
    names.iter().flat_map(|name| [Some(*name), without_attribute(name)]).flatten().collect_btree_set()
}

/// A quotient whose numerator and denominator can be summed separately. Its value is a metric, multiplied by 1000.
#[derive(Copy, Clone, Default, Debug)]
struct Quotient {
    amount: u128,
    per: u128,
}

impl Quotient {
    fn plus(self, other: Quotient) -> Quotient {
        Quotient { amount: self.amount + other.amount, per: self.per + other.per }
    }
}

/// One sample of a metric.
enum Reading {
    /// The current value of the metric.
    Current(Value),
    /// The totals since the process started.
    Cumulative(Quotient),
}

/// The time series of one metric of one process.
#[derive(Clone, Default, Debug)]
struct Series {
    points: Vec<Quotient>,
    /// The previous sample of a cumulative metric, with the start time that the process had at that sample.
    previous: (Time, Quotient),
}

impl Series {
    /// Returns what a sample adds to the current point of the time series. `started` is the start time of the process.
    fn increase(&mut self, reading: Reading, started: Time) -> Quotient {
        match reading {
            Reading::Current(Value(value)) => {
                value.map_or(Quotient::default(), |value| Quotient { amount: value.into(), per: 1 })
            }
            Reading::Cumulative(total) => match std::mem::replace(&mut self.previous, (started, total)) {
                (then, before) if then == started => Quotient {
                    amount: total.amount.saturating_sub(before.amount),
                    per: total.per.saturating_sub(before.per),
                },
                _ => total,
            },
        }
    }
}

/// The selected metrics of all processes over time.
#[derive(Clone, Debug)]
pub(crate) struct History {
    /// The names of the metrics, in the order of their charts.
    pub names: Vec<&'static str>,
    /// The time at which the first point of each time series begins.
    pub began: Time,
    /// The time that each point of a time series covers.
    pub interval: Micros,
    /// The time of the latest sample.
    pub sampled: Time,
    /// The time of the next sample, or `None` before the scenario's steps begin.
    pub(super) next_sample: Option<Time>,
    series: SortedMap<(&'static str, NodeId), Series>,
}

impl History {
    /// Returns the number of points in each series.
    pub fn points(&self) -> usize {
        self.sampled.since(self.began).0.div_ceil(self.interval.0) as usize
    }

    /// Returns the points of a metric for each process that reported a value. A point is `None` if the process was
    /// down or had nothing to measure.
    pub fn of(&self, name: &str) -> Vec<(NodeId, Vec<Option<u64>>)> {
        let value =
            |point: &Quotient| (point.amount + point.per / 2).checked_div(point.per).map(|mean| mean as u64);
        let of_metric = self.series.iter().filter(|((metric, _), _)| *metric == name);
        let values = of_metric.map(|((_, node), series)| {
            let points = (0..self.points()).map(|index| series.points.get(index).and_then(value));
            (*node, points.collect::<Vec<_>>())
        });
        values.filter(|(_, points)| points.iter().any(Option::is_some)).collect()
    }

    fn double_interval(&mut self) {
        self.interval = Micros(self.interval.0 * 2);
        for series in self.series.values_mut() {
            let merged = |pair: &[Quotient]| pair.iter().copied().fold(Quotient::default(), Quotient::plus);
            series.points = series.points.chunks(2).map(merged).collect();
        }
    }
}

impl Metrics {
    /// Selects the metrics to record over time, from the start of the scenario's steps.
    pub(crate) fn chart(&mut self, names: &[&'static str]) {
        self.history = (!names.is_empty()).then(|| {
            Box::new(History {
                names: names.to_vec(),
                began: Time::ZERO,
                interval: SHORTEST,
                sampled: Time::ZERO,
                next_sample: None,
                series: SortedMap::new(),
            })
        });
    }

    /// Returns the recorded metrics, or `None` if none were selected.
    pub(crate) fn history(&self) -> Option<&History> {
        self.history.as_deref()
    }

    /// Starts to record the selected metrics.
    pub(super) fn begin_history(&mut self, at: Time) {
        if let Some(history) = &mut self.history {
            (history.began, history.sampled, history.next_sample) = (at, at, Some(at));
        }
        self.schedule_sample();
    }

    /// Samples the metrics selected for charts, if a sample is due. `usage` returns a broker's current resource usage.
    pub(super) fn sample_history(&mut self, nodes: &Nodes, usage: &dyn Fn(NodeId) -> Option<Usage>) {
        let now = nodes.now;
        let is_due = |history: &mut Box<History>| history.next_sample.is_some_and(|due| due <= now);
        let Some(mut history) = self.history.take_if(is_due) else { return };
        history.sampled = now;
        if history.points() as u64 > POINTS {
            history.double_interval();
        }
        let points = history.points();
        for (index, _) in nodes.slots.iter().enumerate().filter(|(_, slot)| slot.status != Status::Down) {
            let node = NodeId(index as u16);
            let usage = usage(node);
            for name in &history.names {
                let Some(reading) = self.reading(nodes, node, name, usage.as_ref()) else { continue };
                let series = history.series.entry((*name, node)).or_default();
                let increase = series.increase(reading, self.nodes[index].started);
                // The first sample is only a baseline, so the first point of a chart excludes the cluster's start-up.
                series.points.resize(points, Quotient::default());
                if let Some(point) = series.points.last_mut() {
                    *point = point.plus(increase);
                }
            }
        }
        let step = SHORTEST.max(Micros(history.interval.0 / SAMPLES));
        history.next_sample = Some(now.next_in_step(history.began, step));
        self.history = Some(history);
    }

    fn reading(&self, nodes: &Nodes, node: NodeId, name: &str, usage: Option<&Usage>) -> Option<Reading> {
        let sensors = &self.nodes[usize::from(node.0)];
        let (amount, per) = if let Some(meter) = sensors.meters.named(name) {
            nodes.broker(node)?;
            (u128::from(meter.count) * 1_000_000_000, nodes.now.since(sensors.started).0)
        } else if name == "RequestHandlerAvgIdlePercent" {
            let time = usage?.handlers.time;
            (u128::from(time.idle) * 1000, time.total())
        } else if let Some(histogram) = sensors.machine.as_ref().and_then(|machine| machine.histogram(name)) {
            (histogram.all.sum, histogram.all.count)
        } else {
            return self.read(nodes, node, name, usage).map(Reading::Current);
        };
        Some(Reading::Cumulative(Quotient { amount, per: per.into() }))
    }
}
