//! Maps the wall clock to virtual time.

use kafka::time::{Micros, Time};
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

/// How far virtual time may be ahead of the wall clock. A thread cannot sleep precisely for less than this.
const AHEAD: Micros = Micros(200);

/// How far virtual time may be behind the wall clock and still catch up. Beyond this, catching up would expire sessions
/// of clients only because the server was stopped or slow.
const BEHIND: Micros = Micros(1_000_000);

/// A wall-clock instant and the virtual time at that instant. From there, virtual time follows the wall clock.
pub(super) struct Pace {
    real: Instant,
    simulated: Time,
}

impl Pace {
    pub fn starting_at(now: Time) -> Pace {
        Pace { real: Instant::now(), simulated: now }
    }

    /// Returns the virtual time that the wall clock has reached.
    pub fn target(&self) -> Time {
        self.simulated + Micros(self.real.elapsed().as_micros() as u64)
    }

    /// Realigns virtual time with the wall clock. If a `skip` step has put the cluster ahead, pacing restarts at `now`.
    /// If the next event is long overdue, pacing restarts at its time `due`, and the delay is returned.
    pub fn adjust(&mut self, now: Time, due: Time) -> Option<Micros> {
        let target = self.target();
        if now > target + AHEAD {
            *self = Pace::starting_at(now);
        } else if target > due && target.since(due) > BEHIND {
            *self = Pace::starting_at(due);
            return Some(target.since(due));
        }
        None
    }

    /// Returns how long to wait for an event at `due`. Zero means that it can be handled now.
    pub fn wait_for(&self, due: Time) -> Duration {
        Duration::from_micros(due.0.saturating_sub((self.target() + AHEAD).0))
    }
}

/// How far the cluster's date may fall behind the real date, in milliseconds. From Kafka 4.0 on, brokers refuse records
/// that are an hour ahead of their clocks.
const DATE_LAG: i64 = 10 * 60_000;

/// Returns the real date, in milliseconds since 1970.
pub(super) fn real_date() -> i64 {
    SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default().as_millis() as i64
}

/// The cluster's date at virtual time 0, in milliseconds since 1970.
pub(super) struct Date(i64);

impl Date {
    pub fn at(now: Time, date: i64) -> Date {
        Date(date - now.millis() as i64)
    }

    /// If the cluster's clocks are far behind the real date `real`, returns the milliseconds by which they must jump
    /// forward. That happens after the machine has slept or the server process was suspended.
    pub fn catch_up(&mut self, now: Time, real: i64) -> Option<i64> {
        let lag = Some(Date::at(now, real).0 - self.0).filter(|lag| *lag > DATE_LAG)?;
        self.0 += lag;
        Some(lag)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_date_jumps_once_after_a_long_stop_and_never_back() {
        let mut date = Date::at(Time(5_000_000), 1_000_000);
        assert_eq!(date.catch_up(Time(6_000_000), 1_060_000), None);
        assert_eq!(date.catch_up(Time(6_000_000), 4_601_000), Some(3_600_000));
        assert_eq!(date.catch_up(Time(6_000_000), 4_601_000), None);
        assert_eq!(date.catch_up(Time(86_400_000_000), 4_602_000), None);
    }
}
