//! Counts events and computes their rates, as the `Meter` of the Yammer metrics library does for a Kafka broker.

use kafka::time::{Micros, Time};

/// The interval at which a meter updates its `OneMinuteRate`.
pub(super) const TICK: Micros = Micros(5_000_000);

/// The weight of the latest interval in a `OneMinuteRate`, 1 - e^(-5/60), in billionths.
const ALPHA: u128 = 79_955_585;
const BILLION: u128 = 1_000_000_000;

/// An exponentially weighted moving average over one minute, in billionths, or `None` before the first update.
#[derive(Copy, Clone, Default, Debug)]
pub(super) struct MovingAverage(Option<u128>);

impl MovingAverage {
    /// Updates the average with the value of the latest interval of 5 s, which is `amount / per`.
    pub fn update(&mut self, amount: u64, per: u64) {
        let latest = u128::from(amount) * BILLION / u128::from(per.max(1));
        self.0 = Some(self.0.map_or(latest, |old| (old * (BILLION - ALPHA) + latest * ALPHA) / BILLION));
    }

    /// Returns the average, multiplied by 1000 and rounded.
    pub fn thousandths(self) -> Option<u64> {
        self.0.map(|average| ((average + 500_000) / 1_000_000) as u64)
    }
}

/// The number of events since a process started, and their recent rate.
#[derive(Copy, Clone, Default, Debug)]
pub struct Meter {
    pub count: u64,
    /// The number of events since the last update of `rate`.
    uncounted: u64,
    /// The number of intervals that `rate` includes.
    ticks: u64,
    rate: MovingAverage,
}

impl Meter {
    /// Counts `events` events at the time `at`, in a process that started at `started`.
    pub fn mark(&mut self, events: u64, started: Time, at: Time) {
        self.advance(at.since(started));
        self.count += events;
        self.uncounted += events;
    }

    fn advance(&mut self, uptime: Micros) {
        let due = uptime.0 / TICK.0;
        // A rate of zero stays zero until the next event, so the remaining intervals need no updates.
        while self.ticks < due && (self.uncounted > 0 || self.rate.0 != Some(0)) {
            self.rate.update(std::mem::take(&mut self.uncounted), TICK.0 / 1_000_000);
            self.ticks += 1;
        }
        self.ticks = self.ticks.max(due);
    }

    /// Returns the JMX attribute `Count`, `MeanRate` or `OneMinuteRate`, multiplied by 1000. As in Kafka,
    /// `OneMinuteRate` is 0 during the first 5 s.
    pub fn attribute(mut self, attribute: &str, uptime: Micros) -> u64 {
        match attribute {
            "Count" => self.count * 1000,
            "MeanRate" => (u128::from(self.count) * BILLION).checked_div(uptime.0.into()).unwrap_or(0) as u64,
            "OneMinuteRate" => {
                self.advance(uptime);
                self.rate.thousandths().unwrap_or(0)
            }
            other => unreachable!("a meter has no attribute {other}"),
        }
    }
}
