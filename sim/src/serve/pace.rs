//! Maps the wall clock to virtual time.

use kafka::time::{Micros, Time};
use std::time::{Duration, Instant};

/// How far virtual time may be ahead of the wall clock. A thread cannot sleep precisely for less than this.
const AHEAD: Micros = Micros(200);

/// How far virtual time may be behind the wall clock and still catch up. Beyond this, catching up would expire sessions
/// of clients only because the server was stopped or slow.
const BEHIND: Micros = Micros(1_000_000);

/// A moment of the wall clock, and the virtual time that belongs to it.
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

    /// Continues from `now` if a `skip` step has taken the cluster ahead, and from `due` if the next event is long
    /// overdue. In the second case, returns the real time that the cluster does not see.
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
