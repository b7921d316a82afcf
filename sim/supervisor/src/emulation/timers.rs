//! The timers of the programs: `alarm`, `setitimer`, POSIX timers and timerfd.

use crate::emulation::signals;
use crate::linux::tracee::{SignalInfo, Tracee};
use crate::state::ProcessId;
use crate::state::clocks::Clock;
use crate::state::descriptors::Descriptor;
use crate::{NEVER, Supervisor, Time};
use std::rc::Weak;

pub struct Timer {
    pub clock: Clock,
    pub action: Action,
    /// The reading of the clock at which the timer expires next, in nanoseconds.
    pub due: Option<u64>,
    /// The interval in nanoseconds, or 0.
    pub every: u64,
}

/// What a timer does when it expires.
pub enum Action {
    /// A timer of `setitimer` sends its process this signal.
    Interval {
        process: ProcessId,
        signal: i32,
    },
    Posix(PosixTimer),
    /// A timerfd is an eventfd, to which the timer adds its expirations. It lives as long as any process has it.
    Count(Weak<Descriptor>),
}

pub struct PosixTimer {
    pub process: ProcessId,
    pub id: i32,
    /// The signal, unless the timer only counts down.
    pub signal: Option<i32>,
    pub value: u64,
    /// The thread that gets the signal, unless the whole process does.
    pub thread: Option<Tracee>,
    /// The further expirations since the signal was sent, until the process has received it.
    pub pending_overruns: Option<u64>,
    /// That number for the last signal that it has received.
    pub overruns: i32,
}

#[derive(Default)]
pub struct Timers {
    pub all: Vec<Timer>,
}

impl Timer {
    pub fn new(clock: Clock, action: Action) -> Timer {
        Timer { clock, action, due: None, every: 0 }
    }

    fn process(&self) -> Option<ProcessId> {
        match &self.action {
            Action::Interval { process, .. } | Action::Posix(PosixTimer { process, .. }) => Some(*process),
            Action::Count(_) => None,
        }
    }

    /// Returns how often the timer has expired when its clock has this reading. An interval keeps its phase.
    fn expire(&mut self, reading: u64) -> u64 {
        let Some(due) = self.due.filter(|due| *due <= reading) else { return 0 };
        let expirations = 1 + (reading - due).checked_div(self.every).unwrap_or(0);
        self.due = (self.every > 0).then(|| due.saturating_add(expirations.saturating_mul(self.every)));
        expirations
    }
}

impl Timers {
    pub fn remove_all(&mut self, process: ProcessId) {
        self.all.retain(|timer| timer.process() != Some(process));
    }

    /// Removes the POSIX timers of a process, which a new program does not keep.
    pub fn on_executed(&mut self, process: ProcessId) {
        self.all.retain(|timer| !matches!(&timer.action, Action::Posix(posix) if posix.process == process));
    }

    /// Returns the position of the POSIX timer of a process that has this id.
    pub fn position_of(&self, process: ProcessId, id: i32) -> Option<usize> {
        self.all.iter().position(
            |timer| matches!(&timer.action, Action::Posix(posix) if posix.process == process && posix.id == id),
        )
    }

    /// Notes that a process receives the signal of its POSIX timer `id`. Returns the overruns.
    pub fn on_received(&mut self, process: ProcessId, id: i32) -> i32 {
        let Some(position) = self.position_of(process, id) else { return 0 };
        let Action::Posix(posix) = &mut self.all[position].action else {
            unreachable!("it is a POSIX timer")
        };
        posix.overruns = i32::try_from(posix.pending_overruns.take().unwrap_or(0)).unwrap_or(i32::MAX);
        posix.overruns
    }
}

impl PosixTimer {
    /// Sends the signal, unless the last one is still pending.
    fn notify(&mut self, leader: Tracee, expirations: u64) {
        let Some(signal) = self.signal else { return };
        if let Some(overruns) = &mut self.pending_overruns
            && signals::is_pending(self.thread.unwrap_or(leader), signal)
        {
            *overruns = overruns.saturating_add(expirations);
            return;
        }
        self.pending_overruns = Some(expirations - 1);
        let mut info = SignalInfo::new(signal, libc::SI_TIMER);
        info.source = self.id;
        info.value = self.value;
        leader.queue_signal(self.thread, &info);
    }
}

impl Supervisor {
    /// Lets the timers expire that are due. Returns when the next one does if no thread runs meanwhile.
    pub(crate) fn fire_timers(&mut self) -> Time {
        self.timers
            .all
            .retain(|timer| !matches!(&timer.action, Action::Count(own) if own.strong_count() == 0));
        let mut next = NEVER;
        for position in 0..self.timers.all.len() {
            let reading = self.reading(&self.timers.all[position].clock);
            let expirations = self.timers.all[position].expire(reading);
            if expirations > 0 {
                self.fire(position, expirations);
            }
            let timer = &self.timers.all[position];
            if let (Some(due), Clock::Monotonic | Clock::Wall) = (timer.due, &timer.clock) {
                next = next.min(self.time_of(due, &timer.clock));
            }
        }
        next
    }

    fn fire(&mut self, position: usize, expirations: u64) {
        let timer = &mut self.timers.all[position];
        match &mut timer.action {
            Action::Interval { process, signal } => self.processes[process].leader.kill(*signal),
            Action::Posix(posix) => posix.notify(self.processes[&posix.process].leader, expirations),
            Action::Count(descriptor) => {
                descriptor.upgrade().expect("closed timers were removed").add_to_counter(expirations);
            }
        }
        if let Some(process) = timer.process() {
            self.note_signal(process);
            self.wake_for_change();
        }
        self.scheduler.touch();
    }
}
