//! The histograms of a Kafka broker's metrics, whose percentiles favour recent values.

use crate::base::histogram::Histogram;
use kafka::time::{Micros, Time};

/// The number of values that a histogram of Yammer's metrics library keeps. Further values displace old ones.
const RESERVOIR: u64 = 1028;

/// The age at which a value is half as likely as a new one to be in Yammer's sample: ln 2 / 0.015 seconds.
const HALF_LIFE: Micros = Micros(46_210_000);

/// A histogram like those of a Kafka broker. `Mean` and `Max` cover all durations since the process started. The
/// percentiles favour the last five minutes once there are more than 1028 durations.
#[derive(Clone, Default, Debug)]
pub struct BiasedHistogram {
    pub all: Histogram,
    /// The number of times that old values have lost half their weight, from time zero to the latest measurement.
    period: u64,
}

impl BiasedHistogram {
    /// Adds a duration that was measured at the time `at`.
    pub fn record(&mut self, duration: Micros, at: Time) {
        let period = at.0 / HALF_LIFE.0;
        for _ in std::mem::replace(&mut self.period, period)..period {
            if !self.all.halve_if_heavier_than(RESERVOIR) {
                break;
            }
        }
        self.all.record(duration);
    }

    /// Returns a JMX attribute of the histogram, in microseconds, or `None` if the histogram is empty.
    pub fn attribute(&self, attribute: &str) -> Option<u64> {
        let duration = match attribute {
            "Mean" => self.all.mean(),
            "50thPercentile" => self.all.quantile(500),
            "99thPercentile" => self.all.quantile(990),
            "Max" => self.all.max(),
            other => unreachable!("a histogram has no attribute {other}"),
        };
        duration.map(|duration| duration.0)
    }
}
