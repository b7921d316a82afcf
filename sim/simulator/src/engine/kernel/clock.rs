//! A machine's wall clock: virtual time plus an error that can jump and drift. The monotonic clock is virtual time
//! itself.

use kafka::time::{Time, Timestamp};

/// The wall clock of one machine.
#[derive(Clone, Debug)]
pub struct WallClock {
    /// What the machine's wall clock showed at the virtual time `since`, in microseconds since 1970.
    base: i64,
    since: Time,
    parts_per_million: i64,
}

const MILLION: i64 = 1_000_000;

impl WallClock {
    /// Creates an accurate clock that reads `epoch_millis` at virtual time zero.
    pub fn new(epoch_millis: i64) -> WallClock {
        WallClock { base: epoch_millis.saturating_mul(1000), since: Time::ZERO, parts_per_million: 0 }
    }

    /// Returns the clock's reading at the virtual time `now`.
    #[inline]
    pub fn read(&self, now: Time) -> Timestamp {
        Timestamp(self.micros(now).div_euclid(1000))
    }

    /// Makes the clock jump by `millis`, forwards or backwards.
    pub fn step(&mut self, now: Time, millis: i64) {
        self.base = self.micros(now).saturating_add(millis.saturating_mul(1000));
        self.since = now;
    }

    /// Makes the clock run fast by `parts_per_million` (slow if negative) from `now` on. It never runs backwards.
    pub fn skew(&mut self, now: Time, parts_per_million: i64) {
        self.base = self.micros(now);
        self.since = now;
        self.parts_per_million = parts_per_million.clamp(-MILLION, MILLION * MILLION);
    }

    /// Returns the clock's drift in parts per million. A positive value means that it runs fast.
    pub fn skewed_by(&self) -> i64 {
        self.parts_per_million
    }

    #[inline]
    fn micros(&self, now: Time) -> i64 {
        let elapsed = now.since(self.since).0 as i64;
        let error = if self.parts_per_million == 0 {
            0
        } else {
            (i128::from(elapsed) * i128::from(self.parts_per_million)).div_euclid(i128::from(MILLION)) as i64
        };
        self.base.saturating_add(elapsed).saturating_add(error)
    }
}
