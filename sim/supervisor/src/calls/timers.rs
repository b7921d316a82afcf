//! The calls that create, set and read timers.

use super::call::{Settings, TimerCall};
use super::outcome::{Failed, Handled, Outcome};
use crate::Supervisor;
use crate::emulation::timers::{Action, PosixTimer, Timer};
use crate::linux::raw::{Address, FdNumber};
use crate::state::clocks::{Clock, NANOS_PER_SECOND, Unit};
use crate::state::descriptors::Kind;
use crate::state::{Next, Thread};
use nix::errno::Errno;
use std::rc::Rc;

/// How far a program's clock may be ahead of the supervisor's, in nanoseconds.
const CLOCK_LEAD: u64 = 1000;

const HIGHEST_SIGNAL: i32 = 64;

const SUCCESS: Handled = Ok(Outcome::Unchanged(Next::Return(0)));

impl Supervisor {
    pub(super) fn use_timer(&mut self, thread: &Thread, call: TimerCall) -> Handled {
        match call {
            TimerCall::Alarm { seconds } => self.alarm(thread, seconds),
            TimerCall::Interval { which, settings } => {
                let position = self.interval_timer(thread, which)?;
                self.exchange(thread, position, settings, Unit::Timeval, 0)
            }
            TimerCall::Create { clock, event, result } => self.create_timer(thread, clock, event, result),
            TimerCall::Set { id, flags, settings } => {
                let position = self.posix_timer(thread, id)?;
                self.exchange(thread, position, settings, Unit::Timespec, flags)
            }
            TimerCall::Overruns { id } => {
                let position = self.posix_timer(thread, id)?;
                let Action::Posix(posix) = &self.timers.all[position].action else {
                    unreachable!("it is a POSIX timer")
                };
                Ok(Outcome::Unchanged(Next::Return(posix.overruns.into())))
            }
            TimerCall::Delete { id } => {
                let position = self.posix_timer(thread, id)?;
                self.timers.all.remove(position);
                SUCCESS
            }
            TimerCall::CreateFd { clock, flags } => match self.clock(thread, clock)? {
                Clock::Cpu(_) => Err(Failed::Call(Errno::EINVAL)),
                _ if flags & !(libc::TFD_CLOEXEC | libc::TFD_NONBLOCK) != 0 => {
                    Err(Failed::Call(Errno::EINVAL))
                }
                clock => self.create_emulated(thread, Kind::Timer(clock), flags),
            },
            TimerCall::SetFd { fd, flags, settings } => self.set_timerfd(thread, fd, flags, settings),
        }
    }

    /// Returns the position of the first timer that `is_it`, and adds `new` if there is none.
    fn find_or_add(&mut self, new: Timer, is_it: impl Fn(&Action) -> bool) -> usize {
        let all = &mut self.timers.all;
        all.iter().position(|timer| is_it(&timer.action)).unwrap_or_else(|| {
            all.push(new);
            all.len() - 1
        })
    }

    /// Returns the nanoseconds until a timer expires, which are 0 only if it is not set.
    fn time_left(&self, position: usize) -> u64 {
        let timer = &self.timers.all[position];
        timer.due.map_or(0, |due| due.saturating_sub(self.reading(&timer.clock) + CLOCK_LEAD).max(CLOCK_LEAD))
    }

    /// Lets a timer expire after `value` nanoseconds, or at that reading if it `is_absolute`. 0 stops the timer.
    fn arm(&mut self, position: usize, value: u64, every: u64, is_absolute: bool) {
        let start = if is_absolute { 0 } else { self.reading(&self.timers.all[position].clock) + CLOCK_LEAD };
        let timer = &mut self.timers.all[position];
        timer.due = (value > 0).then(|| start.saturating_add(value));
        timer.every = if value > 0 { every } else { 0 };
    }

    /// Writes a timer's interval and remaining time to the old settings, and then sets it from the new ones.
    fn exchange(
        &mut self,
        thread: &Thread,
        position: usize,
        settings: Settings,
        unit: Unit,
        flags: i32,
    ) -> Handled {
        const _: () = assert!(libc::TIMER_ABSTIME == libc::TFD_TIMER_ABSTIME);
        let tracee = thread.tracee;
        // The old settings may overwrite the new ones.
        let mut new = None;
        if !settings.new.is_null() {
            new = Some((unit.read(tracee, settings.new)?, unit.read(tracee, settings.new + Unit::SIZE)?));
        }
        if !settings.old.is_null() {
            unit.write(tracee, settings.old, self.timers.all[position].every)?;
            unit.write(tracee, settings.old + Unit::SIZE, self.time_left(position))?;
        }
        if let Some((every, value)) = new {
            self.arm(position, value, every, flags & libc::TIMER_ABSTIME != 0);
            if let Action::Count(descriptor) = &self.timers.all[position].action {
                descriptor.upgrade().expect("the program has the timerfd").set_counter(0);
            }
            // A time in the past takes effect before the call returns.
            self.fire_timers();
        }
        SUCCESS
    }

    /// Returns the position of a process's timer for `setitimer`.
    fn interval_timer(&mut self, thread: &Thread, which: i32) -> Result<usize, Errno> {
        let cpu = Clock::Cpu(thread.cpu_of_process.clone());
        let (clock, wanted) = match which {
            libc::ITIMER_REAL => (Clock::Monotonic, libc::SIGALRM),
            libc::ITIMER_VIRTUAL => (cpu, libc::SIGVTALRM),
            libc::ITIMER_PROF => (cpu, libc::SIGPROF),
            _ => return Err(Errno::EINVAL),
        };
        let new = Timer::new(clock, Action::Interval { process: thread.process, signal: wanted });
        Ok(self.find_or_add(new, |action| {
            matches!(action, Action::Interval { process, signal } if *process == thread.process && *signal == wanted)
        }))
    }

    fn alarm(&mut self, thread: &Thread, seconds: u32) -> Handled {
        let position = self.interval_timer(thread, libc::ITIMER_REAL)?;
        // Linux rounds the time that is left, but never to 0.
        let left = match self.time_left(position) {
            0 => 0,
            nanos => (nanos.saturating_add(NANOS_PER_SECOND / 2) / NANOS_PER_SECOND).max(1),
        };
        self.arm(position, u64::from(seconds) * NANOS_PER_SECOND, 0, false);
        Ok(Outcome::Unchanged(Next::Return(left as i64)))
    }

    fn create_timer(&mut self, thread: &Thread, clock: i32, event: Address, result: Address) -> Handled {
        let clock = self.clock(thread, clock)?;
        let process = thread.process;
        let id = (0..).find(|id| self.timers.position_of(process, *id).is_none()).expect("an id is free");
        let mut timer = PosixTimer {
            process,
            id,
            signal: Some(libc::SIGALRM),
            value: id as u64,
            thread: None,
            pending_overruns: None,
            overruns: 0,
        };
        if !event.is_null() {
            // A `sigevent` has the value, the signal and the kind of notification, and a thread id.
            let [value, signal_and_kind, target] = thread.tracee.words(event)?;
            let signal = signal_and_kind as i32;
            timer.value = value;
            timer.signal = Some(signal);
            match (signal_and_kind >> 32) as i32 {
                libc::SIGEV_NONE => timer.signal = None,
                _ if !(1..=HIGHEST_SIGNAL).contains(&signal) => return Err(Failed::Call(Errno::EINVAL)),
                libc::SIGEV_SIGNAL | libc::SIGEV_THREAD => {}
                libc::SIGEV_THREAD_ID => {
                    timer.thread =
                        Some(self.thread_in_process(thread, target as i32).ok_or(Errno::EINVAL)?.tracee);
                }
                _ => return Err(Failed::Call(Errno::EINVAL)),
            }
        }
        thread.tracee.put_int(result, id as u32)?;
        self.timers.all.push(Timer::new(clock, Action::Posix(timer)));
        SUCCESS
    }

    fn posix_timer(&self, thread: &Thread, id: i32) -> Result<usize, Errno> {
        self.timers.position_of(thread.process, id).ok_or(Errno::EINVAL)
    }

    fn set_timerfd(&mut self, thread: &Thread, fd: FdNumber, flags: i32, settings: Settings) -> Handled {
        let descriptor = self.descriptor(thread, fd)?;
        // The kernel reports that any other descriptor is no timerfd.
        let Kind::Timer(clock) = &descriptor.kind else { return Err(Failed::LeftToKernel) };
        let own = Rc::downgrade(&descriptor);
        let new = Timer::new(clock.clone(), Action::Count(own.clone()));
        let position =
            self.find_or_add(new, |action| matches!(action, Action::Count(other) if other.ptr_eq(&own)));
        self.exchange(thread, position, settings, Unit::Timespec, flags)
    }
}
