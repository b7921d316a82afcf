//! Decides whether a thread that uses much CPU time spins, and suspends it if so.
//!
//! CPU time differs between runs, so a run with a suspended thread may not repeat. A program often computes for many
//! seconds while it starts, and the limits are much higher then.

use crate::linux::pace::cpu_time_of_process;
use crate::linux::stepping::Observed;
use crate::linux::tracee::Gone;
use crate::start::jar::jar_without_archive;
use crate::state::caveat::Caveat;
use crate::state::{Next, Thread, Wait, stalls};
use crate::{Supervisor, Time};
use std::time::Duration;

/// For how long after `fork` or `execve` a process counts as starting.
const START: Time = 30_000_000;

/// The limits for a process that is starting are this many times as high.
const START_FACTOR: u32 = 10;

/// A thread spins if it uses this much CPU time within a window of its [`crate::linux::pace::Pace`].
const MOST_CPU: Duration = Duration::from_secs(15);

/// The CPU time from which the start of a JVM is called slow.
const SLOW_START: Duration = Duration::from_secs(4);

impl Supervisor {
    /// Returns whether the start of a thread's process was not yet over at this time.
    pub(super) fn is_starting(&self, thread: &Thread, at: Time) -> bool {
        at < self.processes[&thread.process].started + START
    }

    /// Examines a thread that the watchdog has interrupted, because it has made no call for seconds.
    pub(super) fn examine_computation(&mut self, thread: &mut Thread) -> Result<Observed, Gone> {
        thread.long_computations += 1;
        if thread.interruptions > 0
            || thread.long_computations >= START_FACTOR
            || !self.is_starting(thread, self.now)
        {
            return Ok(Observed::Loop);
        }
        self.waiter.observe(thread.tracee, thread.leader)
    }

    /// Adds a turn of a thread that was never suspended, which `took` this real time. Returns whether it spins.
    pub(super) fn spins_between_calls(&mut self, thread: &mut Thread, took: Duration) -> bool {
        let Some(used) = thread.pace.used_in_window(thread.tracee, self.now, took) else { return false };
        if !self.is_starting(thread, thread.pace.window_began()) {
            return used >= MOST_CPU;
        }
        if cpu_time_of_process(thread.leader) >= SLOW_START {
            let words = thread.leader.procfs("cmdline");
            let environment = thread.leader.procfs("environ");
            self.caveats.extend(jar_without_archive(&words, &environment).map(Caveat::SlowJar));
        }
        used >= MOST_CPU * START_FACTOR
    }

    /// Keeps a thread from running for about as long as it has computed, which is this many slices.
    pub(super) fn suspend(&mut self, thread: &mut Thread, slices: u32) {
        if slices == 0 {
            return;
        }
        self.caveats.insert(Caveat::Spins(thread.name()));
        thread.interruptions += slices;
        let span = stalls::suspension(thread.interruptions) * Time::from(slices);
        thread.add_cpu_time(span);
        if !has_blocked(thread) {
            thread.wake_at = thread.wake_at.max(self.now + span);
        }
    }
}

/// Returns whether a thread has begun a wait in which it would use no CPU time.
pub(super) fn has_blocked(thread: &Thread) -> bool {
    match thread.next {
        Next::Wait(Wait::Retry) => false,
        Next::Wait(_) | Next::Loose => true,
        _ => false,
    }
}
