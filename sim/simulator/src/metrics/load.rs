//! The metrics of a broker's threads and request path. A broker has these metrics only if the scenario limits its
//! hardware with `machines`, which turns on the simulation of its threads (the thread model).
//!
//! - The thread model reports each completed request and log flush ([`Metrics::on_measurement`]).
//! - The times of the thread pools and the length of the request queue are sampled every 100 ms
//!   ([`Metrics::sample_machines`]). The moving averages and the totals of the run are computed from those samples.

use super::histogram::BiasedHistogram;
use super::meter::{Meter, MovingAverage, TICK};
use super::{Metrics, Value};
use crate::base::histogram::Histogram;
use crate::engine::load::{ByActivity, Measurement, RequestTimes, Usage};
use kafka::ids::NodeId;
use kafka::messages::ApiKey;
use kafka::time::{Micros, Time};

/// The interval between two samples of the brokers' thread pools and request queues.
const INTERVAL: Micros = Micros(100_000);
/// The length of each of the two samples of `NetworkProcessorAvgIdlePercent` (`metrics.sample.window.ms`).
const WINDOW: Micros = Micros(30_000_000);

/// Declares the names of the request metrics: one for each part of a request's time, request type and JMX attribute.
macro_rules! request_metrics {
    ($($part:literal),*) => {
        /// `TotalTimeMs` and its parts.
        const PARTS: [&str; 6] = [$($part),*];
        const OF_REQUESTS: [[[&str; 4]; 6]; 3] = [
            [$(request_metrics!(@attributes $part "Produce")),*],
            [$(request_metrics!(@attributes $part "FetchConsumer")),*],
            [$(request_metrics!(@attributes $part "FetchFollower")),*],
        ];
    };
    (@attributes $part:literal $request:literal) => {
        [
            concat!($part, ".", $request, ".Mean"),
            concat!($part, ".", $request, ".50thPercentile"),
            concat!($part, ".", $request, ".99thPercentile"),
            concat!($part, ".", $request, ".Max"),
        ]
    };
}

request_metrics!(
    "TotalTimeMs",
    "RequestQueueTimeMs",
    "LocalTimeMs",
    "RemoteTimeMs",
    "ResponseQueueTimeMs",
    "ResponseSendTimeMs"
);

/// The values of the tag `request` that have metrics.
const REQUESTS: [&str; 3] = ["Produce", "FetchConsumer", "FetchFollower"];

/// The metrics of the thread pools whose value is a fraction between 0 and 1.
pub const IDLE_FRACTIONS: [&str; 3] = [
    "RequestHandlerAvgIdlePercent.OneMinuteRate",
    "RequestHandlerAvgIdlePercent.MeanRate",
    "NetworkProcessorAvgIdlePercent",
];
const OF_QUEUES: [&str; 2] = ["RequestQueueSize", "ResponseQueueSize"];
const OF_FLUSHES: [&str; 6] = [
    "LogFlushRateAndTimeMs.Count",
    "LogFlushRateAndTimeMs.OneMinuteRate",
    "LogFlushRateAndTimeMs.Mean",
    "LogFlushRateAndTimeMs.50thPercentile",
    "LogFlushRateAndTimeMs.99thPercentile",
    "LogFlushRateAndTimeMs.Max",
];

/// Returns the names of the metrics that a broker has only if `machines` limits its hardware.
pub(crate) fn of_machines() -> impl Iterator<Item = &'static str> {
    let of_requests = OF_REQUESTS.into_iter().flatten().flatten();
    IDLE_FRACTIONS.into_iter().chain(OF_QUEUES).chain(OF_FLUSHES).chain(of_requests)
}

/// The time that the threads of a pool were idle, and their total time, in microseconds.
#[derive(Copy, Clone, Default, Debug)]
pub struct IdleTime {
    idle: u64,
    total: u64,
}

impl IdleTime {
    fn between(earlier: ByActivity, later: ByActivity) -> IdleTime {
        IdleTime {
            idle: later.idle.saturating_sub(earlier.idle),
            total: later.total().saturating_sub(earlier.total()),
        }
    }

    fn add(&mut self, other: IdleTime) {
        self.idle += other.idle;
        self.total += other.total;
    }

    /// Returns the fraction of the time that was idle, multiplied by 1000, or `None` if no time has passed.
    pub fn thousandths(self) -> Option<u64> {
        let (idle, total) = (u128::from(self.idle), u128::from(self.total));
        (idle * 1000 + total / 2).checked_div(total).map(|fraction| fraction as u64)
    }
}

/// The measurements from which the thread and request metrics of one broker process are computed.
#[derive(Clone, Default, Debug)]
pub struct MachineSensors {
    /// The latest sample of the broker's thread pools and request queue.
    pub usage: Option<Usage>,
    handler_idle: MovingAverage,
    /// The time at which `handler_idle` was last updated, and the idle and total times of the request handlers then.
    tick: Option<(Time, ByActivity)>,
    /// The time at which the newer sample of `NetworkProcessorAvgIdlePercent` began, and the idle and total times of
    /// the network threads then.
    newer_window: Option<(Time, ByActivity)>,
    /// The idle and total times of the network threads when the older sample of `NetworkProcessorAvgIdlePercent` began.
    older_window: ByActivity,
    /// The histograms by request type and part, in the order of [`REQUESTS`] and [`PARTS`].
    requests: [[BiasedHistogram; 6]; 3],
    flushes: Meter,
    flush_times: BiasedHistogram,
}

impl MachineSensors {
    pub fn sample(&mut self, usage: Usage, now: Time) {
        let start = (usage.since, ByActivity::default());
        let (ticked, before) = self.tick.unwrap_or(start);
        if now.since(ticked) >= TICK {
            let IdleTime { idle, total } = IdleTime::between(before, usage.handlers.time);
            self.handler_idle.update(idle, total);
            self.tick = Some((now, usage.handlers.time));
        }
        let (began, before) = self.newer_window.unwrap_or(start);
        if now.since(began) >= WINDOW {
            self.older_window = before;
            self.newer_window = Some((now, usage.network_threads.time));
        }
        self.usage = Some(usage);
    }

    /// Returns the histogram with this name, such as `TotalTimeMs.Produce`.
    pub fn histogram(&self, name: &str) -> Option<&BiasedHistogram> {
        let Some((part, request)) = name.split_once('.') else {
            return (name == "LogFlushRateAndTimeMs").then_some(&self.flush_times);
        };
        let request = REQUESTS.iter().position(|known| *known == request)?;
        Some(&self.requests[request][PARTS.iter().position(|known| *known == part)?])
    }

    /// Returns one of the metrics in [`of_machines`], for a broker that has been running for `uptime`.
    pub fn value(&self, usage: &Usage, uptime: Micros, name: &str) -> Value {
        let (what, attribute) = name.rsplit_once('.').unwrap_or((name, "Value"));
        Value(match (what, attribute) {
            ("RequestHandlerAvgIdlePercent", "OneMinuteRate") => self.handler_idle.thousandths(),
            ("RequestHandlerAvgIdlePercent", _) => {
                IdleTime::between(ByActivity::default(), usage.handlers.time).thousandths()
            }
            ("NetworkProcessorAvgIdlePercent", _) => {
                IdleTime::between(self.older_window, usage.network_threads.time).thousandths()
            }
            ("RequestQueueSize", _) => Some(usage.request_queue * 1000),
            ("ResponseQueueSize", _) => Some(usage.response_queue * 1000),
            (_, "Count" | "OneMinuteRate") => Some(self.flushes.attribute(attribute, uptime)),
            _ => self.histogram(what).expect("every listed histogram is measured").attribute(attribute),
        })
    }
}

/// The load of one broker from its first `machines` step to the end of the run, over all its restarts.
#[derive(Clone, Default, Debug)]
pub struct Totals {
    pub handlers: IdleTime,
    pub network_threads: IdleTime,
    /// The largest sample of `RequestQueueSize`.
    pub longest_queue: u64,
    /// The `TotalTimeMs` of all Produce requests, not rounded to milliseconds.
    pub produce: Histogram,
}

/// Returns the index of a request's type in [`REQUESTS`], or `None` if the type has no metrics.
fn request_type(times: &RequestTimes) -> Option<usize> {
    match times.api? {
        ApiKey::Produce => Some(0),
        ApiKey::Fetch => Some(1 + usize::from(times.is_from_follower)),
        _ => None,
    }
}

impl Metrics {
    /// Starts to measure the threads of a broker that `machines` applies to. Does nothing if metrics are
    /// disabled.
    pub(crate) fn add_machine(&mut self, node: NodeId, now: Time) {
        if self.is_on() {
            self.machines.entry(node).or_default();
            self.next_machine_sample.get_or_insert(now + INTERVAL);
            self.schedule_sample();
        }
    }

    /// Records the duration of a request or of a log flush on a broker.
    pub(crate) fn on_measurement(&mut self, at: Time, node: NodeId, measurement: &Measurement) {
        let Some(sensors) = self.nodes.get_mut(usize::from(node.0)) else { return };
        let machine = sensors.machine.get_or_insert_default();
        match measurement {
            Measurement::Flush(took) => {
                machine.flushes.mark(1, sensors.started, at);
                machine.flush_times.record(*took, at);
            }
            Measurement::Request(times) => {
                let Some(request) = request_type(times) else { return };
                let RequestTimes { request_queue, local, remote, response_queue, response_send, .. } = *times;
                let parts = [times.total(), request_queue, local, remote, response_queue, response_send];
                for (histogram, part) in machine.requests[request].iter_mut().zip(parts) {
                    // Kafka rounds each time to whole milliseconds before it updates the histogram.
                    histogram.record(Micros((part.0 + 500) / 1000 * 1000), at);
                }
                if times.api == Some(ApiKey::Produce) {
                    self.machines.entry(node).or_default().produce.record(times.total());
                }
            }
        }
    }

    /// Samples the brokers' thread pools and request queues, if a sample is due. `usage` returns a broker's current
    /// resource usage.
    pub(super) fn sample_machines(&mut self, now: Time, usage: &dyn Fn(NodeId) -> Option<Usage>) {
        if self.next_machine_sample.is_none_or(|due| due > now) {
            return;
        }
        self.next_machine_sample = Some(now + INTERVAL);
        for (node, totals) in &mut self.machines {
            let Some(usage) = usage(*node) else { continue };
            let machine = self.nodes[usize::from(node.0)].machine.get_or_insert_default();
            let before = machine.usage.unwrap_or_default();
            totals.handlers.add(IdleTime::between(before.handlers.time, usage.handlers.time));
            let network_threads = IdleTime::between(before.network_threads.time, usage.network_threads.time);
            totals.network_threads.add(network_threads);
            totals.longest_queue = totals.longest_queue.max(usage.request_queue);
            machine.sample(usage, now);
        }
    }

    /// Returns the broker whose request handlers were idle for the smallest part of the run, with its load over the
    /// run. Returns `None` if no broker's threads have been sampled.
    pub fn busiest_broker(&self) -> Option<(NodeId, &Totals)> {
        let sampled = self.machines.iter().filter(|(_, totals)| totals.handlers.total > 0);
        let idle = |IdleTime { idle, total }| u128::from(idle) * 1_000_000_000 / u128::from(total);
        sampled.min_by_key(|(_, totals)| idle(totals.handlers)).map(|(node, totals)| (*node, totals))
    }
}
