//! Maps the clock of the host to the virtual time of the cluster.

use crate::gateway::{Gateway, Message};
use crate::host::{Clock, Host};
use kafka::time::{Micros, Time};
use std::time::Duration;

/// How far virtual time may be ahead of the wall clock. A thread cannot sleep precisely for less than this.
const AHEAD: Micros = Micros(200);

/// How far virtual time may be behind the wall clock and still catch up. Beyond this, catching up would expire sessions
/// of clients only because the server was stopped or slow.
const BEHIND: Micros = Micros(1_000_000);

/// The longest wait in real time, after which the server looks whether it was cancelled.
const LONGEST_WAIT: Duration = Duration::from_secs(1);

/// A difference between the wall clock and the cluster's that the cluster must be told about.
pub(super) enum Lag {
    /// The cluster has fallen behind by this time, and does not catch up.
    Slipped(Micros),
    /// The cluster's date is behind by this many milliseconds.
    Date(i64),
}

pub(super) struct Pace {
    /// The cluster's time minus the host's, in microseconds.
    offset: i64,
    date: Date,
    /// A delay that [`Pace::align`] has not reported yet.
    slipped: Option<Micros>,
}

fn offset_at(host: &dyn Host, time: Time) -> i64 {
    time.0 as i64 - host.now().as_micros() as i64
}

impl Pace {
    pub fn new(host: &dyn Host, now: Time) -> Pace {
        Pace { offset: offset_at(host, now), date: Date::at(now, host.date()), slipped: None }
    }

    /// Returns the virtual time that the host has reached.
    fn target(&self, host: &dyn Host) -> Time {
        Time((host.now().as_micros() as u64).saturating_add_signed(self.offset))
    }

    /// Aligns the clocks, for a cluster whose time is `now` and whose next event is at `due`.
    pub fn align(&mut self, host: &dyn Host, now: Time, due: Time) -> Option<Lag> {
        if host.clock() == Clock::Virtual {
            // The cluster gets ahead during a `skip` step. It never falls behind, because the host waits for it.
            self.offset = self.offset.max(offset_at(host, now));
            return None;
        }
        match self.slipped.take().or_else(|| self.adjust(host, now, due)) {
            Some(slipped) => Some(Lag::Slipped(slipped)),
            None => self.date.catch_up(now, host.date()).map(Lag::Date),
        }
    }

    /// Lets the programs run until there is a message, at most until `due`. Returns the time that they have reached.
    pub fn wait(&mut self, gateway: &mut Gateway<'_>, now: Time, due: Time) -> (Time, Option<Message>) {
        let until = Duration::from_micros(due.0.saturating_add_signed(-self.offset));
        if gateway.host.clock() == Clock::Virtual {
            let message = gateway.wait(until);
            let reached = if message.is_some() { self.target(gateway.host) } else { due };
            assert!(reached <= due, "no message overtakes an event of the cluster");
            return (reached, message);
        }
        let until = until.saturating_sub(Duration::from_micros(AHEAD.0));
        let message = gateway.wait(until.min(gateway.host.now() + LONGEST_WAIT));
        self.slipped = self.adjust(gateway.host, now, due);
        let target = self.target(gateway.host);
        let reached = match self.slipped {
            Some(_) => now,
            None if due <= target + AHEAD => due.max(target),
            None => target,
        };
        (reached, message)
    }

    /// Realigns virtual time with the wall clock. If a `skip` step has put the cluster ahead, pacing restarts at `now`.
    /// If the next event is long overdue, pacing restarts at its time `due`, and the delay is returned.
    fn adjust(&mut self, host: &dyn Host, now: Time, due: Time) -> Option<Micros> {
        let target = self.target(host);
        if now > target + AHEAD {
            self.offset = offset_at(host, now);
        } else if target > due && target.since(due) > BEHIND {
            self.offset = offset_at(host, due);
            return Some(target.since(due));
        }
        None
    }
}

/// How far the cluster's date may fall behind the real date, in milliseconds. From Kafka 4.0 on, brokers refuse records
/// that are an hour ahead of their clocks.
const DATE_LAG: i64 = 10 * 60_000;

/// The cluster's date at virtual time 0, in milliseconds since 1970.
struct Date(i64);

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
