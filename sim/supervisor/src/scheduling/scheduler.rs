//! Chooses the thread that runs, and moves the clock when all threads wait.

use crate::scheduling::turns::Cause;
use crate::state::caveat::Caveat;
use crate::state::descriptors::{Descriptor, poll};
use crate::state::stalls;
use crate::state::{Next, Thread, Wait};
use crate::{Event, NEVER, Supervisor, Time};
use std::rc::Rc;
use std::time::Duration;

/// The descriptors are checked after this many turns, even if there is always a thread that can run.
const TURNS_PER_SCAN: u32 = 64;

/// How often the descriptors are checked while all threads wait, because something outside may make one ready.
const RESCAN_INTERVAL: Time = 1_000_000;

/// How long the clock follows real time if only a server outside can make a program continue.
const STUCK_PATIENCE: Time = 300_000_000;

#[derive(Default)]
pub struct Scheduler {
    /// The time before which nothing happens, as long as the supervisor's owner does nothing.
    idle_until: Time,
    /// Since when all threads wait without a deadline.
    stuck_since: Option<Time>,
    /// Whether a descriptor may have become ready since the last scan.
    needs_scan: bool,
    turns_since_scan: u32,
    /// The number of the thread that has had the last turn.
    last_thread: u32,
    /// The calls since all threads last waited.
    pub busy_calls: u64,
    /// Whether any process has [`crate::state::Process::has_new_signal`].
    pub has_signals: bool,
    /// Whether a process may have been sent SIGKILL in the current turn.
    pub has_killed: bool,
    /// Whether the current call has woken a compiler thread of a JVM.
    pub has_woken_compiler: bool,
    /// Keeps its memory from one scan to the next.
    polled: Vec<libc::pollfd>,
}

impl Scheduler {
    /// Notes that something has changed for which a thread may be waiting.
    pub fn touch(&mut self) {
        self.idle_until = 0;
        self.needs_scan = true;
        self.stuck_since = None;
    }
}

enum Choice {
    /// The thread at this position runs.
    Run(usize, Cause),
    /// No thread can run before this time.
    Idle(Time),
}

impl Supervisor {
    /// Lets the programs run until there is an event, or until the time is at least `until`. The run does not depend
    /// on the values of `until`, but only on the times at which the caller acts.
    pub fn run(&mut self, until: Time) -> Option<Event> {
        self.run_unless(until, &|| false)
    }

    /// Like [`Supervisor::run`], but returns `None` early if `is_cancelled` says so, which it asks after each turn
    /// and during a long computation. The run cannot be repeated after that.
    pub fn run_unless(&mut self, until: Time, is_cancelled: &dyn Fn() -> bool) -> Option<Event> {
        loop {
            if let Some(event) = self.events.pop_front() {
                return Some(event);
            }
            if self.now >= until {
                return None;
            }
            if self.now < self.scheduler.idle_until {
                self.pass_time(self.scheduler.idle_until.min(until));
                continue;
            }
            let due = self.fire_timers().min(self.stall_groups()).min(self.deliver_segments());
            match self.choose() {
                Choice::Run(position, cause) => {
                    let thread = self.threads.swap_remove(position);
                    self.scheduler.last_thread = thread.number;
                    self.take_turn(thread, cause, is_cancelled);
                    self.scheduler.touch();
                    self.scheduler.turns_since_scan += 1;
                    if self.scheduler.turns_since_scan >= TURNS_PER_SCAN {
                        self.scan();
                    }
                    if is_cancelled() {
                        return None;
                    }
                }
                Choice::Idle(_) if self.scheduler.needs_scan => self.scan(),
                Choice::Idle(earliest) => self.become_idle(earliest.min(due)),
            }
        }
    }

    /// Notes that nothing happens before `due`, unless something outside makes a descriptor ready.
    fn become_idle(&mut self, due: Time) {
        assert!(due > self.now, "all that is due has happened");
        let rescan = self.now + RESCAN_INTERVAL;
        self.scheduler.idle_until = due.min(rescan);
        self.scheduler.needs_scan = rescan <= due;
        self.scheduler.busy_calls = 0;
        if due == NEVER {
            self.scheduler.stuck_since.get_or_insert(self.now);
        }
    }

    /// Returns since when all threads have waited without a timeout, if they do.
    pub fn stuck_since(&self) -> Option<Time> {
        self.scheduler.stuck_since
    }

    /// Lets time pass while all threads wait: at once, unless a server outside owes an answer or is all that they can
    /// be waiting for.
    fn pass_time(&mut self, until: Time) {
        assert!(until > self.now, "time does not run backwards");
        if let Some(waited) = self.network.outside.await_answer(until - self.now) {
            self.now += waited;
            self.scheduler.touch();
            return;
        }
        let is_patient = self.stuck_since().is_some_and(|since| self.now < since + STUCK_PATIENCE);
        let has_outside = || self.caveats.iter().any(|caveat| matches!(caveat, Caveat::Outside(_)));
        if is_patient && has_outside() && !self.network.connections.has_any_to_owner() {
            std::thread::sleep(Duration::from_micros(until - self.now));
        }
        self.now = until;
    }

    /// A thread that receives a signal runs first. Of the others, the one runs that has been ready for the longest
    /// time, after its handicap. So the order is random, but no thread is passed over for long.
    ///
    /// A JVM's compiler threads go before the others. A hot loop makes no call that would end its turn, so it would
    /// stay in the interpreter, and take a hundred times as long.
    fn choose(&mut self) -> Choice {
        if let Some(position) = self.thread_with_signal() {
            let thread = &self.threads[position];
            // A thread that keeps sending itself signals must not keep the others from running.
            let has_just_run =
                self.scheduler.last_thread == thread.number && !matches!(thread.next, Next::Wait(_));
            if !has_just_run || thread.wake_at > self.now {
                return Choice::Run(position, Cause::Signal);
            }
        }
        let mut earliest = NEVER;
        let mut best = None;
        for (position, thread) in self.threads.iter().enumerate() {
            if thread.is_held {
                continue;
            }
            earliest = earliest.min(thread.wake_at);
            if thread.wake_at <= self.now {
                let rank = if thread.is_compiler { 0 } else { thread.wake_at + thread.handicap };
                let candidate = (rank, thread.number, position);
                best = Some(candidate.min(best.unwrap_or(candidate)));
            }
        }
        match best {
            Some((_, _, position)) => Choice::Run(position, Cause::Ready),
            None => Choice::Idle(earliest),
        }
    }

    /// Begins and ends the stalls of groups. Returns when the next does.
    fn stall_groups(&mut self) -> Time {
        let mut has_changed = false;
        let mut due = NEVER;
        for (id, group) in &mut self.groups {
            if group.next_stall <= self.now {
                let span = 1 + stalls::group_stall(&mut group.timing);
                if span >= stalls::NOTABLE {
                    self.events.push_back(Event::Stalled { group: *id, thread: None, span });
                }
                group.stalled_until = Some(self.now + span);
                group.next_stall = self.now + span + stalls::group_interval(&mut group.timing);
                has_changed = true;
            } else if group.stalled_until.is_some_and(|until| until <= self.now) {
                group.stalled_until = None;
                has_changed = true;
            }
            due = due.min(group.stalled_until.unwrap_or(group.next_stall));
        }
        if has_changed {
            self.update_holds();
        }
        due
    }

    /// Applies the pauses and stalls of groups, and the stops of processes, to their threads.
    pub(crate) fn update_holds(&mut self) {
        for thread in &mut self.threads {
            let group = &self.groups[&thread.group];
            thread.is_held = group.is_paused
                || group.stalled_until.is_some()
                || self.processes[&thread.process].is_stopped;
        }
        // A signal may have been waiting for a thread that was held.
        self.scheduler.has_signals = true;
        self.scheduler.touch();
    }

    /// Lets what programs have sent each other arrive, and repeats their SYNs. Returns when more is due.
    fn deliver_segments(&mut self) -> Time {
        if self.network.connections.deliver(self.now) {
            self.scheduler.touch();
        }
        self.repeat_syns().min(self.network.connections.next_arrival())
    }

    /// Wakes the threads whose descriptors are ready, and serves the connections.
    pub(crate) fn scan(&mut self) {
        self.scheduler.needs_scan = false;
        self.scheduler.turns_since_scan = 0;
        self.check_connecting();
        self.network.outside.forget_answered();
        self.expect_io_signals();
        let mut polled = std::mem::take(&mut self.scheduler.polled);
        polled.clear();
        for thread in &self.threads {
            polled.extend(awaited(thread).iter().map(|(descriptor, events)| descriptor.polled(*events)));
        }
        let of_threads = polled.len();
        self.network.connections.add_polled(&mut polled);
        if poll(&mut polled, 0) > 0 {
            let mut rest = &polled[..of_threads];
            for thread in &mut self.threads {
                let own = rest.split_off(..awaited(thread).len()).expect("each thread has its entries");
                if own.iter().any(|one| one.revents != 0) {
                    thread.retry(self.now);
                }
            }
            self.scheduler.needs_scan =
                self.network.connections.on_polled(&polled[of_threads..], self.now, &mut self.events);
        }
        self.scheduler.polled = polled;
    }
}

/// Returns the descriptors for which a thread is waiting.
fn awaited(thread: &Thread) -> &[(Rc<Descriptor>, i16)] {
    match &thread.next {
        Next::Wait(Wait::Descriptors { all, .. }) if !thread.is_held => all,
        _ => &[],
    }
}
