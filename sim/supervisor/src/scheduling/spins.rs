//! Decides whether a thread that uses much CPU time spins, and suspends it if so.
//!
//! CPU time differs between runs, so a run with a suspended thread may not repeat. A program often computes for many
//! seconds while it starts, and the limits are much higher then.

use super::stepping::Observed;
use crate::linux::pace::cpu_time_of_process;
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

/// The first pause of a thread in a short loop, and the number of pauses, each twice as long, before it counts as
/// spinning.
const FIRST_PAUSE: Time = 200;
const MOST_SHORT_LOOPS: u32 = 12;

/// How often the watchdog examines one computation in a process with short loops. Together that takes about a minute.
const MOST_EARLY_LOOKS: u32 = 3000;

/// The CPU time from which the start of a JVM is called slow.
const SLOW_START: Duration = Duration::from_secs(4);

impl Supervisor {
    /// Returns whether the start of a thread's process was not yet over at this time.
    pub(super) fn is_starting(&self, thread: &Thread, at: Time) -> bool {
        at < self.processes[&thread.process].started + START
    }

    /// Examines a thread that the watchdog has interrupted, because it has made no call for seconds.
    pub(super) fn examine_computation(&mut self, thread: &mut Thread) -> Result<Observed, Gone> {
        let may_pause = thread.interruptions == 0 && thread.short_loops < MOST_SHORT_LOOPS;
        if may_pause {
            let observed = self.waiter.observe(thread.tracee, thread.leader, true)?;
            thread.short_computations += 1;
            // In a process with short loops, the watchdog comes long before its usual limit.
            let is_early = self.processes[&thread.process].has_short_loops
                && thread.short_computations < MOST_EARLY_LOOKS;
            if is_early || !matches!(observed, Observed::Progress) {
                return Ok(observed);
            }
        }
        thread.long_computations += 1;
        if thread.interruptions > 0
            || thread.long_computations >= START_FACTOR
            || !self.is_starting(thread, self.now)
        {
            return Ok(Observed::Loop);
        }
        Ok(match self.waiter.observe(thread.tracee, thread.leader, false)? {
            Observed::ShortLoop if !may_pause => Observed::Loop,
            observed => observed,
        })
    }

    /// Lets the other threads run, because only they can end a short loop. The loop changes nothing, so the moment of
    /// the interruption does not matter, and the run repeats.
    pub(super) fn pause_short_loop(&mut self, thread: &mut Thread) {
        self.process_of(thread).has_short_loops = true;
        thread.pause(self.now, FIRST_PAUSE << thread.short_loops);
        thread.short_loops += 1;
        thread.short_computations = 0;
    }

    /// Adds a turn of a thread that was never suspended, which `took` this real time. Returns whether it spins.
    pub(super) fn spins_between_calls(&mut self, thread: &mut Thread, took: Duration) -> bool {
        let Some(used) = thread.pace.used_in_window(thread.tracee, self.now, took) else { return false };
        if !self.is_starting(thread, thread.pace.window_began()) {
            return used >= MOST_CPU;
        }
        // The advice is about a jar on the machine.
        if !self.groups[&thread.group].is_in_image && cpu_time_of_process(thread.leader) >= SLOW_START {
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
