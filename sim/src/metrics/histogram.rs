//! Computes percentiles of durations in bounded memory, and without random sampling.

use kafka::time::{Micros, Time};
use std::collections::BTreeMap;

/// The weight of a new value in a histogram. Weights are large, so that halving them as they age loses little
/// precision.
const WEIGHT: u64 = 1 << 16;

/// The number of values that a histogram of Yammer's metrics library keeps. Further values displace old ones.
const RESERVOIR: u64 = 1028;

/// The age at which a value is half as likely as a new one to be in Yammer's sample: ln 2 / 0.015 seconds.
const HALF_LIFE: Micros = Micros(46_210_000);

/// A histogram of durations. The mean and the maximum are exact. Percentiles have three significant digits, so the
/// histogram has at most 900 entries for each power of ten.
#[derive(Clone, Default, Debug)]
pub(crate) struct Histogram {
    weights: BTreeMap<u64, u64>,
    /// The sum of `weights`.
    weight: u64,
    pub count: u64,
    /// The sum of all durations, in microseconds.
    pub sum: u128,
    largest: Micros,
}

impl Histogram {
    /// Adds a duration.
    pub fn record(&mut self, duration: Micros) {
        let unit = 10u64.pow(duration.0.max(1).ilog10().saturating_sub(2));
        *self.weights.entry(duration.0 / unit * unit).or_default() += WEIGHT;
        self.weight += WEIGHT;
        self.count += 1;
        self.sum += u128::from(duration.0);
        self.largest = self.largest.max(duration);
    }

    /// Returns the mean, or `None` if the histogram is empty.
    pub fn mean(&self) -> Option<Micros> {
        self.sum.checked_div(self.count.into()).map(|mean| Micros(mean as u64))
    }

    /// Returns the maximum, or `None` if the histogram is empty.
    pub fn max(&self) -> Option<Micros> {
        (self.count > 0).then_some(self.largest)
    }

    /// Returns the shortest duration that `per_mille` thousandths of the durations do not exceed, or `None` if the
    /// histogram is empty.
    pub fn quantile(&self, per_mille: u64) -> Option<Micros> {
        let wanted = u128::from(self.weight) * u128::from(per_mille);
        let mut below = 0;
        self.weights.iter().find_map(|(duration, weight)| {
            below += u128::from(*weight) * 1000;
            (below >= wanted).then_some(Micros(*duration))
        })
    }
}

/// A histogram like those of a Kafka broker. `Mean` and `Max` cover all durations since the process started. The
/// percentiles favour the last five minutes once there are more than 1028 durations.
#[derive(Clone, Default, Debug)]
pub(super) struct BiasedHistogram {
    pub all: Histogram,
    /// The number of times that old values have lost half their weight, from time zero to the latest measurement.
    period: u64,
}

impl BiasedHistogram {
    /// Adds a duration that was measured at the time `at`.
    pub fn record(&mut self, duration: Micros, at: Time) {
        let period = at.0 / HALF_LIFE.0;
        let Histogram { weights, weight, .. } = &mut self.all;
        for _ in std::mem::replace(&mut self.period, period)..period {
            if *weight <= RESERVOIR * WEIGHT {
                break;
            }
            weights.retain(|_, weight| {
                *weight /= 2;
                *weight > 0
            });
            *weight = weights.values().sum();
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn percentiles_have_three_significant_digits_and_need_bounded_memory() {
        let mut histogram = Histogram::default();
        assert_eq!((histogram.mean(), histogram.quantile(500), histogram.max()), (None, None, None));
        (1..=12_345).for_each(|micros| histogram.record(Micros(micros)));
        assert_eq!(
            (histogram.quantile(500), histogram.quantile(990)),
            (Some(Micros(6170)), Some(Micros(12_200)))
        );
        assert_eq!((histogram.mean(), histogram.max()), (Some(Micros(6173)), Some(Micros(12_345))));
        assert_eq!(histogram.weights.len(), 999 + 900 + 24);
    }

    #[test]
    fn old_durations_leave_the_percentiles_but_not_the_maximum() {
        let mut histogram = BiasedHistogram::default();
        for tenth in 0..7200 {
            histogram.record(Micros(if tenth < 1200 { 9000 } else { 1000 }), Time(tenth * 100_000));
            if tenth == 1500 {
                assert_eq!(histogram.attribute("99thPercentile"), Some(9000));
            }
        }
        assert_eq!(["99thPercentile", "Max"].map(|name| histogram.attribute(name)), [Some(1000), Some(9000)]);
    }
}
