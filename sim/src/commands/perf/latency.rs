//! The latencies of acknowledged records, as a histogram of whole milliseconds.

use kafka::collections::SortedMap;
use kafka::time::Micros;

/// A histogram of latencies. Its size depends on the longest latency, not on the number of records.
#[derive(Clone, Default, Debug)]
pub struct Latencies {
    /// The number of records for each latency, rounded to milliseconds.
    counts: SortedMap<u64, u64>,
    /// The sum of the latencies of all records, in microseconds.
    sum: u128,
}

impl Latencies {
    pub(super) fn add(&mut self, latency: Micros, records: u64) {
        *self.counts.entry((latency.0 + 500) / 1000).or_default() += records;
        self.sum += u128::from(latency.0) * u128::from(records);
    }

    pub(super) fn merge(&mut self, other: &Latencies) {
        other.counts.iter().for_each(|(millis, count)| *self.counts.entry(*millis).or_default() += count);
        self.sum += other.sum;
    }

    fn count(&self) -> u64 {
        self.counts.values().sum()
    }

    /// Returns the mean latency.
    pub fn mean(&self) -> Micros {
        Micros((self.sum / u128::from(self.count().max(1))) as u64)
    }

    /// Returns the longest latency in milliseconds.
    pub fn max(&self) -> u64 {
        self.counts.last_key_value().map_or(0, |(millis, _)| *millis)
    }

    /// Returns a percentile in milliseconds. As in Kafka's tool, it is the latency at the index `count * permille /
    /// 1000` of the sorted list of all latencies.
    pub fn percentile(&self, permille: u64) -> u64 {
        let (index, mut seen) = (self.count() * permille / 1000, 0);
        let found = self.counts.iter().find(|(_, count)| {
            seen += **count;
            seen > index
        });
        found.map_or(0, |(millis, _)| *millis)
    }
}
