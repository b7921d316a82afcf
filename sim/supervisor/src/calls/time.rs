//! The calls that read a clock, sleep, or would set the machine's clock.

use super::call::ClockCall;
use super::outcome::{Failed, Handled, Outcome, error};
use crate::Supervisor;
use crate::linux::raw::Address;
use crate::state::clocks::{Clock, NANOS_PER_SECOND, Unit, after};
use crate::state::{Next, Thread, Wait};
use nix::errno::Errno;
use std::mem::offset_of;

/// The time of one system call, in nanoseconds.
const CALL_NANOS: u64 = 1000;

/// The microseconds between two ticks of a clock that is not adjusted.
const USUAL_TICK: u64 = 10_000;

impl Supervisor {
    pub(super) fn use_clock(&mut self, thread: &mut Thread, call: ClockCall) -> Handled {
        match call {
            ClockCall::Sleep { clock, flags, time, remaining } => {
                self.sleep(thread, clock, flags, time, remaining)
            }
            ClockCall::Read { clock, result, unit } => {
                // The reading must not be before any that the vDSO has given.
                let reading = self.reading(&self.clock(thread, clock)?) + CALL_NANOS;
                unit.write(thread.tracee, result, reading)?;
                Ok(Outcome::Idle(Next::Return(0)))
            }
            ClockCall::ReadSeconds { result } => {
                let seconds = self.reading(&Clock::Wall) / NANOS_PER_SECOND;
                thread.tracee.put_words(result, [seconds])?;
                Ok(Outcome::Idle(Next::Return(seconds as i64)))
            }
            // As root, a program that writes back the date which it has read would set the machine's clock.
            ClockCall::Set => Ok(self.refuse(thread, Errno::EPERM)),
            ClockCall::Adjust { clock, timex } => Ok(self.adjust(thread, clock, timex)),
        }
    }

    fn sleep(
        &mut self,
        thread: &mut Thread,
        id: i32,
        flags: i32,
        time: Address,
        mut remaining: Address,
    ) -> Handled {
        if id == libc::CLOCK_THREAD_CPUTIME_ID {
            return Err(Failed::Call(Errno::EINVAL));
        }
        let clock = self.clock(thread, id)?;
        let nanos = Unit::Timespec.read(thread.tracee, time)?;
        let until = if flags & libc::TIMER_ABSTIME != 0 {
            remaining = Address::NULL;
            self.time_of(nanos, &clock)
        } else {
            after(self.now, nanos)
        };
        thread.call.deadline = Some(until);
        Ok(if until <= self.now { Outcome::Yield } else { Outcome::Wait(Wait::Sleep { remaining }, until) })
    }

    /// Handles `adjtimex`. No outcome leaves the call to the kernel, which could change the machine's clock.
    fn adjust(&mut self, thread: &Thread, clock: i32, timex: Address) -> Outcome {
        let modes = match thread.tracee.int(timex) {
            Ok(modes) => modes,
            Err(errno) => return Outcome::Idle(error(errno)),
        };
        if ![0, libc::ADJ_OFFSET_SS_READ].contains(&modes) {
            return self.refuse(thread, Errno::EPERM);
        }
        if clock != libc::CLOCK_REALTIME {
            return Outcome::Idle(error(Errno::EOPNOTSUPP));
        }
        // The clock is exact and synchronized, so the other fields are 0.
        let mut words = [0; size_of::<libc::timex>() / 8];
        let time = offset_of!(libc::timex, time) / 8;
        words[0] = modes.into();
        words[time..time + 2].copy_from_slice(&Unit::Timeval.words(self.reading(&Clock::Wall) + CALL_NANOS));
        words[offset_of!(libc::timex, tick) / 8] = USUAL_TICK;
        Outcome::Idle(
            thread.tracee.put_words(timex, words).map_or_else(error, |()| Next::Return(libc::TIME_OK.into())),
        )
    }
}
