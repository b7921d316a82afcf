//! The wall clock of a node, which steps let jump and drift.

use kafka::time::Time;

#[derive(Copy, Clone, Default)]
pub(crate) struct WallClock {
    /// The milliseconds by which the clock was ahead at the time `since`.
    offset: i64,
    since: Time,
    /// The drift in parts per million.
    drift: i64,
}

impl WallClock {
    /// Returns the milliseconds by which the clock is ahead.
    pub fn offset(self, now: Time) -> i64 {
        self.offset + now.since(self.since).millis() as i64 * self.drift / 1_000_000
    }

    pub fn jump(&mut self, millis: i64) {
        self.offset += millis;
    }

    pub fn set_drift(&mut self, drift: i64, now: Time) {
        *self = WallClock { offset: self.offset(now), since: now, drift };
    }
}
