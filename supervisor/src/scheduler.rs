//! Chooses the thread that runs, runs it until it waits, and moves the clock when all threads wait.
//!
//! A call costs a microsecond, and may end the thread's turn. Calls on files cost nothing and draw no random number,
//! so a run repeats even if a cache on disk or the length of a log line has changed.

use crate::calls::Outcome;
use crate::caveat::Caveat;
use crate::descriptors::{Descriptor, poll};
use crate::exec::set_clock;
use crate::stalls::{self, below};
use crate::state::{Next, Thread, Wait};
use crate::tracee::{Gone, Stop, Tracee};
use crate::watchdog::{self, Finding};
use crate::{Event, NEVER, Supervisor, Time};
use rand_chacha::ChaCha8Rng;
use std::time::{Duration, Instant};

/// One call in this many ends the turn of its thread.
const CALLS_PER_TURN: u64 = 16;

/// The descriptors are checked after this many turns, even if there is always a thread that can run.
const TURNS_PER_SCAN: u32 = 64;

/// After this many calls on files in a row, one counts as an ordinary call.
const MOST_FREE_CALLS: u32 = 50_000;

/// A call costs one more microsecond after each time that this many were made without all threads waiting.
const CALLS_PER_INCREASE: u64 = 5_000;

/// The number of such calls from which a program is reported as never waiting.
const NEVER_IDLE: u64 = 500_000;

/// How often the descriptors are checked while all threads wait, because something outside may make one ready.
const RESCAN_INTERVAL: Time = 1_000_000;

/// How long the clock follows real time if only a server outside can make a program continue.
const STUCK_PATIENCE: Time = 300_000_000;

/// How often a thread that sleeps in the kernel is checked.
const LOOSE_INTERVAL: Time = 10_000;

pub struct Scheduler {
    pub random: ChaCha8Rng,
    /// The time before which nothing happens, as long as the supervisor's owner does nothing.
    idle_until: Time,
    /// Since when all threads wait without a deadline.
    stuck_since: Option<Time>,
    /// Whether a descriptor may have become ready since the last scan.
    needs_scan: bool,
    turns_since_scan: u32,
    /// The calls since all threads last waited.
    busy_calls: u64,
    /// Whether any process has [`crate::state::Process::has_new_signal`].
    pub has_signals: bool,
    /// Whether a process may have been sent SIGKILL in the current turn.
    pub has_killed: bool,
    polled: Vec<libc::pollfd>,
}

impl Scheduler {
    pub fn new(random: ChaCha8Rng) -> Scheduler {
        Scheduler {
            random,
            idle_until: 0,
            stuck_since: None,
            needs_scan: false,
            turns_since_scan: 0,
            busy_calls: 0,
            has_signals: false,
            has_killed: false,
            polled: Vec::new(),
        }
    }

    /// Notes that something has changed for which a thread may be waiting.
    pub fn touch(&mut self) {
        (self.idle_until, self.needs_scan, self.stuck_since) = (0, true, None);
    }
}

/// What follows after a thread has stopped.
enum Turn {
    Continues,
    Ends,
    /// The thread no longer exists.
    Exited,
}

impl Supervisor {
    /// Lets the programs run until there is an event, or until the time is at least `until`. The run does not depend
    /// on the values of `until`, but only on the times at which the caller acts.
    pub fn run(&mut self, until: Time) -> Option<Event> {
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
            let due = self.fire_timers().min(self.stall_groups());
            match self.thread_with_signal().map_or_else(|| self.choose(), Ok) {
                Ok(index) => {
                    let thread = self.threads.swap_remove(index);
                    self.take_turn(thread);
                    self.scheduler.touch();
                    self.scheduler.turns_since_scan += 1;
                    if self.scheduler.turns_since_scan >= TURNS_PER_SCAN {
                        self.scan();
                    }
                }
                Err(_) if self.scheduler.needs_scan => self.scan(),
                Err(earliest) => {
                    let until = earliest.min(due).min(self.now + RESCAN_INTERVAL);
                    (self.scheduler.idle_until, self.scheduler.busy_calls) = (until, 0);
                    self.scheduler.needs_scan = until == self.now + RESCAN_INTERVAL;
                    self.scheduler.stuck_since =
                        self.scheduler.stuck_since.or((earliest.min(due) == NEVER).then_some(self.now));
                }
            }
        }
    }

    /// Returns since when all threads have waited without a timeout, if they do.
    pub fn stuck_since(&self) -> Option<Time> {
        self.scheduler.stuck_since
    }

    fn has_outside(&self) -> bool {
        self.caveats.iter().any(|caveat| matches!(caveat, Caveat::Outside(_)))
    }

    /// Lets time pass while all threads wait: at once, unless a server outside owes an answer or is all that they can
    /// be waiting for.
    fn pass_time(&mut self, until: Time) {
        match self.network.await_outside(until - self.now) {
            Some(waited) => {
                self.now += waited;
                self.scheduler.touch();
            }
            None => {
                let is_patient = self.stuck_since().is_some_and(|since| self.now < since + STUCK_PATIENCE);
                if is_patient && self.has_outside() && !self.network.has_connections() {
                    std::thread::sleep(Duration::from_micros(until - self.now));
                }
                self.now = until;
            }
        }
    }

    /// Returns the position of a thread that can run, or else the time at which one can.
    fn choose(&mut self) -> Result<usize, Time> {
        let (mut ready, mut last, mut earliest) = (0, 0, NEVER);
        for (index, thread) in self.threads.iter().enumerate().filter(|(_, thread)| !thread.is_held) {
            earliest = earliest.min(thread.wake_at);
            if thread.wake_at <= self.now {
                (ready, last) = (ready + 1, index);
            }
        }
        match ready {
            0 => Err(earliest),
            1 => Ok(last),
            _ => {
                let chosen = below(&mut self.scheduler.random, ready) as usize;
                let all =
                    self.threads.iter().enumerate().filter(|(_, it)| !it.is_held && it.wake_at <= self.now);
                Ok(all.map(|(index, _)| index).nth(chosen).expect("so many threads are ready"))
            }
        }
    }

    /// Begins and ends the stalls of groups. Returns when the next does.
    fn stall_groups(&mut self) -> Time {
        let (now, random, mut has_changed) = (self.now, &mut self.scheduler.random, false);
        let mut due = NEVER;
        for (id, group) in &mut self.groups {
            if group.next_stall <= now {
                let span = 1 + stalls::group_stall(random);
                self.events.extend((span >= stalls::NOTABLE).then_some(Event::Stalled {
                    group: *id,
                    thread: None,
                    span,
                }));
                group.stalled_until = now + span;
                (group.next_stall, has_changed) =
                    (group.stalled_until + stalls::group_interval(random), true);
            } else if (1..=now).contains(&group.stalled_until) {
                (group.stalled_until, has_changed) = (0, true);
            }
            due = due.min(if group.stalled_until > now { group.stalled_until } else { group.next_stall });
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
                || group.stalled_until > self.now
                || self.processes[&thread.process].is_stopped;
        }
        self.scheduler.has_signals = true;
        self.scheduler.touch();
    }

    /// Wakes the threads whose descriptors are ready, and serves the owner's connections.
    pub(crate) fn scan(&mut self) {
        (self.scheduler.needs_scan, self.scheduler.turns_since_scan) = (false, 0);
        self.check_connecting();
        let mut polled = std::mem::take(&mut self.scheduler.polled);
        polled.clear();
        polled.extend(
            self.threads.iter().flat_map(|thread| awaited(thread)).map(|(one, events)| one.polled(*events)),
        );
        let of_threads = polled.len();
        self.network.add_polled(&mut polled);
        if poll(&mut polled, 0) > 0 {
            let mut rest = &polled[..of_threads];
            for thread in &mut self.threads {
                let own;
                (own, rest) = rest.split_at(awaited(thread).len());
                if own.iter().any(|one| one.revents != 0) {
                    thread.wake(None, self.now);
                }
            }
            self.scheduler.needs_scan = self.network.on_polled(&polled[of_threads..], &mut self.events);
        }
        self.scheduler.polled = polled;
    }

    /// Runs a thread until it waits, ends, or must let others run.
    fn take_turn(&mut self, mut thread: Box<Thread>) {
        let began = Instant::now();
        match self.run_thread(&mut thread) {
            Ok(Turn::Exited) => {}
            Ok(_) => {
                self.check_pace(&mut thread, began.elapsed());
                self.threads.push(thread);
            }
            Err(Gone) => {
                let process = thread.process;
                self.threads.push(thread);
                self.end_process(process);
            }
        }
        self.reap_killed();
    }

    /// Suspends a thread that spins, after a turn that has taken this real time.
    fn check_pace(&mut self, thread: &mut Thread, took: Duration) {
        let waits = matches!(
            thread.next,
            Next::Wait(Wait::Sleep { .. } | Wait::Futex(_) | Wait::Descriptors { .. } | Wait::Change)
                | Next::Loose
        );
        let slices = match thread.interruptions {
            0 => thread.pace.spins(thread.tracee, self.now, took).into(),
            _ => thread.pace.slices(took, waits),
        };
        if slices > 0 {
            self.caveats.insert(Caveat::Spins(thread.name()));
            thread.interruptions += slices;
            let until = self.now + stalls::suspension(thread.interruptions) * Time::from(slices);
            thread.wake_at = if waits { thread.wake_at } else { thread.wake_at.max(until) };
        }
    }

    fn run_thread(&mut self, thread: &mut Thread) -> Result<Turn, Gone> {
        if let Next::Loose = thread.next {
            thread.wake_at = self.now + LOOSE_INTERVAL;
            let Some(stop) = self.waiter.poll(thread.tracee) else { return Ok(Turn::Ends) };
            (thread.next, thread.wake_at) = (Next::Continue(0), self.now);
            return self.on_stop(thread, stop, &mut 0);
        }
        if let span @ stalls::NOTABLE.. = std::mem::take(&mut thread.delay) {
            self.events.push_back(Event::Stalled { group: thread.group, thread: Some(thread.name()), span });
        }
        match std::mem::replace(&mut thread.next, Next::Execute) {
            Next::Wait(wait) => {
                let outcome = self.end_wait(thread, wait)?;
                if self.apply(thread, outcome)
                    || self.scheduler.has_signals && !matches!(thread.next, Next::Execute)
                {
                    return Ok(Turn::Ends);
                }
            }
            next => thread.next = next,
        }
        let (mut free_calls, mut shown) = (0, NEVER);
        loop {
            // A process that is killed cannot be written to, which the next request notices.
            if std::mem::replace(&mut shown, self.now) != self.now
                && set_clock(thread.tracee, self.now) == Err(nix::errno::Errno::EPERM)
            {
                self.caveats.insert(Caveat::Unreadable(thread.name()));
            }
            let stop = self.resume(thread)?;
            match self.on_stop(thread, stop, &mut free_calls)? {
                Turn::Continues => {}
                turn => return Ok(turn),
            }
        }
    }

    /// Lets a thread run until its next stop.
    fn resume(&mut self, thread: &mut Thread) -> Result<Stop, Gone> {
        let tracee = thread.tracee;
        let signal = match thread.next {
            Next::Continue(signal) => signal,
            Next::Execute => 0,
            Next::Return(result) => tracee.set_registers(thread.registers.skipped(result)).map(|()| 0)?,
            Next::Wait(_) | Next::Loose => unreachable!("a thread that waits does not run"),
        };
        let is_exec = matches!(thread.next, Next::Execute)
            && [libc::SYS_execve, libc::SYS_execveat].contains(&thread.registers.number());
        self.waiter.watchdog.begin(tracee, thread.interruptions > 0);
        let stop = tracee.resume(signal).map(|()| {
            self.waiter.wait(tracee, (is_exec || tracee == thread.leader).then_some(thread.leader))
        });
        self.waiter.watchdog.end();
        stop
    }

    fn on_stop(&mut self, thread: &mut Thread, stop: Stop, free_calls: &mut u32) -> Result<Turn, Gone> {
        thread.next = Next::Continue(0);
        match stop {
            Stop::Call => {
                (thread.registers, thread.deadline, thread.transferred) =
                    (thread.tracee.registers()?, None, 0);
                let outcome = match self.handle_call(thread)? {
                    Outcome::Free(next) if *free_calls < MOST_FREE_CALLS => {
                        (thread.next, *free_calls) = (next, *free_calls + 1);
                        return Ok(Turn::Continues);
                    }
                    Outcome::Free(next) => Outcome::Idle(next),
                    Outcome::Exited => return Ok(Turn::Exited),
                    outcome => outcome,
                };
                self.charge(thread);
                let is_ready = matches!(outcome, Outcome::Done(Next::Execute));
                let ends = self.apply(thread, outcome)
                    || self.scheduler.has_signals
                    || below(&mut self.scheduler.random, CALLS_PER_TURN) == 0;
                // Another thread may take the data or the room that this call has found.
                if ends && is_ready {
                    thread.next = Next::Wait(Wait::Retry);
                }
                Ok(if ends { Turn::Ends } else { Turn::Continues })
            }
            Stop::Signal(libc::SIGSTOP) if watchdog::has_sent(thread.tracee.signal_origin()?) => {
                self.on_watchdog(thread)
            }
            Stop::Signal(signal) => {
                Ok(if self.on_signal(thread, signal)? { Turn::Continues } else { Turn::Ends })
            }
            Stop::Created { is_vfork } => self
                .on_created(thread, is_vfork)
                .map(|()| if is_vfork { Turn::Ends } else { Turn::Continues }),
            Stop::Executed => self.on_executed(thread).map(|()| Turn::Ends),
            Stop::New | Stop::Boundary => Ok(Turn::Continues),
            Stop::Ended(_) => {
                self.waiter.put_back(thread.tracee, stop);
                Err(Gone)
            }
        }
    }

    /// Lets the time of one call pass. It grows if the program never waits, so that such a run ends too.
    fn charge(&mut self, thread: &Thread) {
        self.scheduler.busy_calls += 1;
        self.now += 1 + self.scheduler.busy_calls / CALLS_PER_INCREASE;
        if self.scheduler.busy_calls == NEVER_IDLE {
            self.caveats.insert(Caveat::NeverIdle(thread.name()));
        }
    }

    /// Prepares a thread for what its call has led to. Returns whether the thread must wait.
    fn apply(&mut self, thread: &mut Thread, outcome: Outcome) -> bool {
        let now = self.now;
        let (next, wake_at) = match outcome {
            Outcome::Done(next) => {
                (thread.spins, thread.timeouts) = (0, 0);
                (next, now)
            }
            Outcome::Woke(next) => {
                thread.timeouts = 0;
                (next, now)
            }
            Outcome::Free(next) | Outcome::Unchanged(next) => (next, now),
            Outcome::Idle(next) => {
                thread.spins += 1;
                (next, now + stalls::backoff(thread.spins))
            }
            Outcome::Yield => {
                thread.spins += 1;
                (Next::Return(0), now + 1 + stalls::backoff(thread.spins))
            }
            Outcome::Wait(wait, mut until) => {
                if self.config.has_stalls {
                    thread.delay = stalls::thread_delay(&mut self.scheduler.random);
                    until = stalls::with_slack(now, until.max(now), thread.timeouts);
                }
                thread.spins = 0;
                self.before_wait(thread, &wait);
                (Next::Wait(wait), until.saturating_add(thread.delay).max(now + 1))
            }
            Outcome::Exited => unreachable!("a thread that has exited has no further turn"),
        };
        (thread.next, thread.wake_at) = (next, wake_at);
        wake_at > now
    }

    /// Handles a thread that the watchdog has interrupted.
    fn on_watchdog(&mut self, thread: &mut Thread) -> Result<Turn, Gone> {
        let Some(finding) = self.waiter.watchdog.finding() else { return Ok(Turn::Continues) };
        thread.interruptions += 1;
        match finding {
            Finding::Spins => {
                self.caveats.insert(Caveat::Spins(thread.name()));
                thread.wake_at = self.now + stalls::suspension(thread.interruptions);
            }
            Finding::Sleeps => {
                let call = crate::calls::name_of(thread.tracee.registers()?.number());
                self.caveats.insert(Caveat::Unhandled { thread: thread.name(), call });
                // The kernel restarts the call, and the other threads run meanwhile.
                thread.tracee.resume(0)?;
                (thread.next, thread.wake_at) = (Next::Loose, self.now + LOOSE_INTERVAL);
            }
        }
        Ok(Turn::Ends)
    }

    /// Waits for the next stop of a thread that executes a call for the supervisor. Signals are kept for later.
    pub(crate) fn next_stop(&mut self, tracee: Tracee, leader: Tracee) -> Result<Stop, Gone> {
        match self.waiter.wait(tracee, (tracee == leader).then_some(leader)) {
            stop @ Stop::Ended(_) => {
                self.waiter.put_back(tracee, stop);
                Err(Gone)
            }
            stop => Ok(stop),
        }
    }
}

/// Returns the descriptors for which a thread is waiting.
fn awaited(thread: &Thread) -> &[(std::rc::Rc<Descriptor>, i16)] {
    match &thread.next {
        Next::Wait(Wait::Descriptors { all, .. }) if !thread.is_held => all,
        _ => &[],
    }
}
