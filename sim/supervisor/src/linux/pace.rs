//! Notices a thread that spins although it makes system calls. The watchdog does not see it, and its calls take so
//! little virtual time that the run would never end. The limits count CPU time, which a busy machine does not change.

use crate::Time;
use crate::linux::tracee::Tracee;
use nix::time::ClockId;
use nix::unistd::Pid;
use std::time::Duration;

/// The virtual time over which the CPU time of a thread is added up.
const WINDOW: Time = 5_000_000;

/// The real time that a thread runs between two readings of its CPU time.
const READING_INTERVAL: Duration = Duration::from_secs(1);

/// The CPU time that a thread which was interrupted before may use without waiting.
const SLICE: Duration = Duration::from_millis(20);

#[derive(Default)]
pub struct Pace {
    /// When the current window began, and the thread's CPU time at the first reading in it.
    began: Time,
    first_reading: Option<Duration>,
    /// The real time that the thread has run since the last reading.
    since_reading: Duration,
    /// The CPU time that it has used since it has last waited or was suspended.
    in_slice: Duration,
}

impl Pace {
    /// Adds a turn of a thread that was never interrupted, which `took` this real time. Now and then, returns the CPU
    /// time that the thread has used in the current window.
    pub fn used_in_window(&mut self, tracee: Tracee, now: Time, took: Duration) -> Option<Duration> {
        if now >= self.began + WINDOW {
            *self = Pace { began: now, ..Pace::default() };
        }
        self.since_reading += took;
        if self.since_reading < READING_INTERVAL {
            return None;
        }
        self.since_reading = Duration::ZERO;
        let reading = cpu_time_of_thread(tracee);
        Some(reading.saturating_sub(*self.first_reading.get_or_insert(reading)))
    }

    pub fn window_began(&self) -> Time {
        self.began
    }

    /// Adds a turn of a thread that was interrupted before, which has `used` this CPU time. Returns how many slices
    /// the thread has used up without waiting.
    pub fn slices(&mut self, used: Duration, waits: bool) -> u32 {
        self.in_slice = if waits { Duration::ZERO } else { self.in_slice + used };
        let slices = (self.in_slice.as_micros() / SLICE.as_micros()) as u32;
        self.in_slice -= SLICE * slices;
        slices
    }
}

/// Returns the CPU time of a thread, to a hundredth of a second.
fn cpu_time_of_thread(tracee: Tracee) -> Duration {
    // The 14th and 15th fields are the times in user and kernel mode.
    let stat = tracee.procfs(&format!("task/{}/stat", tracee.0));
    let times = stat.rsplit_once(") ").into_iter().flat_map(|(_, fields)| fields.split(' ').skip(11).take(2));
    Duration::from_millis(10 * times.filter_map(|time| time.parse::<u64>().ok()).sum::<u64>())
}

/// Returns the exact CPU time of a process. During a turn, it grows by that of the one thread that runs.
pub fn cpu_time_of_process(leader: Tracee) -> Duration {
    let reading = ClockId::pid_cpu_clock_id(Pid::from_raw(leader.0)).and_then(ClockId::now);
    reading.map_or(Duration::ZERO, Duration::from)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_time_without_a_wait_uses_up_slices() {
        let (mut pace, turn) = (Pace::default(), SLICE * 3 / 4);
        assert_eq!([false, true, false, false].map(|waits| pace.slices(turn, waits)), [0, 0, 0, 1]);
    }
}
