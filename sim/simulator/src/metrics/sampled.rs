//! Computes client statistics as Kafka's `SampledStat` does. A statistic covers the last two windows of 30 s, as set by
//! `metrics.num.samples` and `metrics.sample.window.ms`. The newer window is still filling.
//!
//! 1. A value is added to the current window, or to a new window if the current one is complete.
//! 2. Expired windows are cleared before a statistic is read.
//! 3. A rate is measured over the time since the oldest window started. If that time is shorter than a window, one
//!    window is added to it.
//!
//! All arithmetic uses integers. Results are in thousandths of the measured unit.

use kafka::time::Time;

/// The length of a metrics sample window (`metrics.sample.window.ms`), in milliseconds.
const WINDOW: u64 = 30_000;
/// The number of sample windows that each metric keeps (`metrics.num.samples`).
const WINDOWS: usize = 2;

/// The values of one client metric, aggregated in its most recent sample windows, as in Kafka's `SampledStat`.
#[derive(Clone, Default, Debug)]
pub struct Sampled {
    windows: Vec<Window>,
    current: usize,
}

/// The count, sum and maximum of the values that a metric recorded in one sample window (`metrics.sample.window.ms`).
#[derive(Copy, Clone, Default, Debug)]
struct Window {
    /// The time at which the metric's sample window started, in milliseconds.
    began: u64,
    values: u64,
    sum: u64,
    largest: u64,
}

impl Sampled {
    /// Adds a measurement to the metric's current sample window. Starts a new window first if the current one is
    /// complete.
    pub fn record(&mut self, value: u64, at: Time) {
        let now = at.millis();
        if self.windows.is_empty() {
            self.windows.push(Window { began: now, ..Window::default() });
        } else if now - self.windows[self.current].began >= WINDOW {
            self.current = (self.current + 1) % WINDOWS;
            let fresh = Window { began: now, ..Window::default() };
            match self.windows.get_mut(self.current) {
                Some(window) => *window = fresh,
                None => self.windows.push(fresh),
            }
        }
        let window = &mut self.windows[self.current];
        window.values += 1;
        window.sum += value;
        window.largest = window.largest.max(value);
    }

    /// Returns the metric's sample windows. A window that has expired is returned as an empty window that starts at
    /// `now`.
    fn recent(&self, now: u64) -> impl Iterator<Item = Window> + '_ {
        let is_old = move |window: &Window| now - window.began >= WINDOW * WINDOWS as u64;
        self.windows.iter().map(move |window| match is_old(window) {
            true => Window { began: now, ..Window::default() },
            false => *window,
        })
    }

    /// Returns Kafka's `Rate` statistic: the sum of the values in the recent sample windows, divided by the elapsed
    /// seconds. The result is multiplied by 1000.
    pub fn rate(&self, at: Time) -> u64 {
        let now = at.millis();
        let began = self.recent(now).map(|window| window.began).min().unwrap_or(now);
        let lasted = now - began;
        let whole = lasted / WINDOW;
        let lasted = lasted + (WINDOWS as u64 - 1).saturating_sub(whole) * WINDOW;
        self.recent(now).map(|window| window.sum).sum::<u64>() * 1_000_000 / lasted
    }

    /// Returns the mean of the metric's values in the recent sample windows, multiplied by 1000. Returns `None`
    /// (printed as `NaN`) if those windows have no values.
    pub fn average(&self, at: Time) -> Option<u64> {
        let recent = || self.recent(at.millis());
        let values: u64 = recent().map(|window| window.values).sum();
        let sum: u64 = recent().map(|window| window.sum).sum();
        (sum * 1000).checked_div(values)
    }

    /// Returns the largest of the metric's values in the recent sample windows, multiplied by 1000. Returns `None`
    /// (printed as `NaN`) if those windows have no values.
    pub fn largest(&self, at: Time) -> Option<u64> {
        let filled = self.recent(at.millis()).filter(|window| window.values > 0);
        filled.map(|window| window.largest * 1000).max()
    }
}
