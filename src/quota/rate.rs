//! A rate that is measured over a ring of samples (Kafka's `Rate`, `SimpleRate` and `SampledStat`).
//!
//! A sample begins with the first value that is recorded after the current sample is complete. The rate is the sum of
//! all samples, divided by a window that begins at the start of the oldest sample. Like Kafka, this file measures time
//! in whole milliseconds.

use super::double::Double;
use crate::config::QuotaWindow;
use crate::rules::broker::rate_samples::RateSamples;
use crate::time::{Micros, Time};

/// The sum of the values that were recorded during one part of the window.
#[derive(Copy, Clone, Debug)]
struct Sample {
    start_ms: u64,
    last_value_ms: u64,
    sum: i64,
}

impl Sample {
    fn empty(now_ms: u64) -> Sample {
        Sample { start_ms: now_ms, last_value_ms: now_ms, sum: 0 }
    }
}

/// The minimum length of the time window by which the sum of the samples is divided to get a rate.
#[derive(Copy, Clone, Debug)]
enum MinimumWindow {
    /// The window is extended by whole samples until it spans the configured number of samples minus one (`Rate`).
    AllSamplesButOne,
    /// The window is at least one sample long (`SimpleRate`).
    OneSample,
}

/// A rate of bytes, or of another unit, per second.
#[derive(Clone, Debug)]
pub(crate) struct Rate {
    window: QuotaWindow,
    rule: RateSamples,
    minimum: MinimumWindow,
    samples: Vec<Sample>,
    /// The index of the sample that receives new values.
    current: usize,
}

impl Rate {
    /// Creates the rate of a client quota (`Rate`). A new client may use almost a whole window's quota at once.
    pub(crate) fn new(window: QuotaWindow, rule: RateSamples) -> Rate {
        Rate { window, rule, minimum: MinimumWindow::AllSamplesButOne, samples: Vec::new(), current: 0 }
    }

    /// Creates the rate of a replication throttle (`SimpleRate`), whose window reaches back only to its oldest sample.
    pub(crate) fn simple(window: QuotaWindow, rule: RateSamples) -> Rate {
        Rate { minimum: MinimumWindow::OneSample, ..Rate::new(window, rule) }
    }

    /// Adds `value` to the current sample. A negative value cancels an earlier one.
    pub(crate) fn record(&mut self, value: i64, now: Time) {
        let now_ms = now.millis();
        let is_complete =
            |sample: &Sample| now_ms.saturating_sub(sample.start_ms) >= self.window.sample.millis();
        if self.samples.get(self.current).is_some_and(is_complete) {
            self.current = (self.current + 1) % self.rule.ring_size(self.window.samples);
            if let Some(reused) = self.samples.get_mut(self.current) {
                *reused = Sample::empty(now_ms);
            }
        }
        if self.current == self.samples.len() {
            self.samples.push(Sample::empty(now_ms));
        }
        let sample = &mut self.samples[self.current];
        sample.sum = sample.sum.saturating_add(value);
        sample.last_value_ms = now_ms;
    }

    /// Returns whether the rate is above `limit` per second. Like every measurement, this empties expired samples.
    pub(crate) fn exceeds(&mut self, limit: u64, now: Time) -> bool {
        let (sum, window_ms) = self.measure(now);
        sum * 1000 > u128::from(limit) * window_ms
    }

    /// Returns the delay after which the rate would be down to `limit` per second, rounded to whole milliseconds
    /// (`QuotaUtils.throttleTime`). The delay is zero if the rate is within the limit.
    pub(crate) fn throttle_time(&mut self, limit: u64, now: Time) -> Micros {
        let ((sum, window_ms), limit) = (self.measure(now), u128::from(limit.max(1)));
        let excess = (sum * 1000).saturating_sub(limit * window_ms);
        let (millis, remainder) = (excess / limit, excess % limit);
        let rounds_up = if 2 * remainder == limit {
            let (window, limit) = (Double::of(window_ms), Double::of(limit));
            let rate = Double::of(sum).divided_by(window.divided_by(Double::of(1000)));
            let in_kafka = rate.minus(limit).map(|excess| excess.divided_by(limit).times(window));
            in_kafka >= Some(Double::scaled(2 * millis + 1, -1))
        } else {
            2 * remainder > limit
        };
        // Kafka sends the throttle time as a 32-bit number of milliseconds.
        Micros::from_millis(i32::try_from(millis + u128::from(rounds_up)).unwrap_or(i32::MAX).into())
    }

    /// Returns the sum of the samples (zero if the sum is negative), and the length of the window in milliseconds.
    fn measure(&mut self, now: Time) -> (u128, u128) {
        let window_ms = self.window_ms(now.millis());
        let sum: i128 = self.samples.iter().map(|sample| i128::from(sample.sum)).sum();
        (u128::try_from(sum).unwrap_or(0), window_ms.into())
    }

    /// Empties the expired samples, and returns the length of the window in milliseconds.
    fn window_ms(&mut self, now_ms: u64) -> u64 {
        let (count, sample_ms) = (u64::from(self.window.samples), self.window.sample.millis());
        if self.samples.is_empty() {
            self.samples.push(Sample::empty(now_ms));
        }
        let mut elapsed_ms = 0;
        for sample in &mut self.samples {
            let age_ms = now_ms.saturating_sub(self.rule.ages_from(sample.start_ms, sample.last_value_ms));
            if age_ms >= count.saturating_mul(sample_ms) {
                *sample = Sample::empty(now_ms);
            }
            elapsed_ms = elapsed_ms.max(now_ms.saturating_sub(sample.start_ms));
        }
        match self.minimum {
            MinimumWindow::AllSamplesButOne => {
                let missing = (count - 1).saturating_sub(elapsed_ms / sample_ms);
                elapsed_ms.saturating_add(missing.saturating_mul(sample_ms)).max(1)
            }
            MinimumWindow::OneSample => elapsed_ms.max(sample_ms),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const WINDOW: QuotaWindow = QuotaWindow::new(11, Micros::from_millis(1000));

    fn at(millis: u64) -> Time {
        Time(millis * 1000)
    }

    #[test]
    fn a_new_client_may_send_the_quota_of_ten_seconds_at_once() {
        let mut rate = Rate::new(WINDOW, RateSamples::ExpireByStart);
        rate.record(10_000, at(0));
        assert!(!rate.exceeds(1000, at(0)));
        rate.record(2500, at(0));
        assert_eq!(rate.throttle_time(1000, at(0)).millis(), 2500);
    }

    #[test]
    fn half_a_millisecond_is_rounded_as_in_floating_point() {
        for (bytes, millis) in [(600_025, 2001), (601_625, 2032)] {
            let mut rate = Rate::new(WINDOW, RateSamples::ExpireByStart);
            rate.record(bytes, at(0));
            assert_eq!(rate.throttle_time(50_000, at(0)).millis(), millis);
        }
    }

    #[test]
    fn a_simple_rate_allows_only_the_quota_of_one_sample_at_once() {
        let mut rate = Rate::simple(WINDOW, RateSamples::ExpireByStart);
        rate.record(2500, at(0));
        assert!(rate.exceeds(1000, at(2499)) && !rate.exceeds(1000, at(2500)));
    }

    #[test]
    fn the_rule_decides_when_a_sample_expires() {
        let exceeds = |rule| {
            let mut rate = Rate::new(WINDOW, rule);
            rate.record(1, at(0));
            rate.record(50_000, at(900));
            [10_999, 11_000, 11_900].map(|millis| rate.exceeds(1000, at(millis)))
        };
        assert_eq!(exceeds(RateSamples::ExpireByStart), [true, false, false]);
        assert_eq!(exceeds(RateSamples::ExpireByLastValue), [true, true, false]);
    }
}
