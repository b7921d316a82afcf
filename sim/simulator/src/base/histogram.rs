//! Computes percentiles of durations in bounded memory, and without random sampling.

use kafka::collections::SortedMap;
use kafka::time::Micros;

/// The weight of a new value in a histogram. Weights are large, so that halving them as they age loses little
/// precision.
const WEIGHT: u64 = 1 << 16;

/// A histogram of durations. The mean and the maximum are exact. Percentiles have three significant digits, so the
/// histogram has at most 900 entries for each power of ten.
#[derive(Clone, Default, Debug)]
pub struct Histogram {
    pub weights: SortedMap<u64, u64>,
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
        self.record_times(duration, 1);
    }

    /// Adds the same duration `times` times.
    pub fn record_times(&mut self, duration: Micros, times: u64) {
        let unit = 10u64.pow(duration.0.max(1).ilog10().saturating_sub(2));
        *self.weights.entry(duration.0 / unit * unit).or_default() += WEIGHT * times;
        self.weight += WEIGHT * times;
        self.count += times;
        self.sum += u128::from(duration.0) * u128::from(times);
        self.largest = self.largest.max(duration);
    }

    /// Adds all durations of another histogram.
    pub fn merge(&mut self, other: &Histogram) {
        for (duration, weight) in &other.weights {
            *self.weights.entry(*duration).or_default() += weight;
        }
        self.weight += other.weight;
        self.count += other.count;
        self.sum += other.sum;
        self.largest = self.largest.max(other.largest);
    }

    /// Halves the weight of all durations in the percentiles, if they weigh more than `new_durations` new ones. Returns
    /// whether it has done so.
    pub fn halve_if_heavier_than(&mut self, new_durations: u64) -> bool {
        if self.weight <= new_durations * WEIGHT {
            return false;
        }
        self.weights.retain(|_, weight| {
            *weight /= 2;
            *weight > 0
        });
        self.weight = self.weights.values().sum();
        true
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
