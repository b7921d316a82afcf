//! Interrupts a thread that does not come back to the supervisor: one that sleeps in the kernel, or that spins.

use crate::linux::pace::cpu_time_of_process;
use crate::linux::tracee::{SignalInfo, Tracee};
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicBool, AtomicI32, AtomicU64};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

/// How often the running thread is examined, until one has been interrupted, and afterwards.
const INTERVALS: [Duration; 2] = [Duration::from_millis(100), Duration::from_millis(5)];

/// How long a thread may sleep in the kernel, and how much CPU time it may use, before it is interrupted. The limits
/// are generous, because a run with an interruption may not repeat.
const LONGEST_SLEEP: Duration = Duration::from_secs(1);
const MOST_CPU: Duration = Duration::from_secs(3);

/// Each limit for a thread that has exceeded it before.
const SHORT_LIMIT: Duration = Duration::from_millis(10);

/// Why a thread was interrupted.
#[derive(Copy, Clone, PartialEq, Eq)]
pub enum Finding {
    Sleeps,
    Spins,
}

#[derive(Default)]
struct Shared {
    /// The thread that runs, or 0.
    thread: AtomicI32,
    /// The first thread of its process.
    leader: AtomicI32,
    /// Counts the times that a thread was resumed.
    turn: AtomicU64,
    /// Whether that thread was interrupted before because it slept, and because it was spinning.
    has_slept: AtomicBool,
    has_spun: AtomicBool,
    /// The last turn that was interrupted, and whether its thread was sleeping.
    interrupted: AtomicU64,
    was_sleeping: AtomicBool,
    is_over: AtomicBool,
}

pub struct Watchdog {
    shared: Arc<Shared>,
    thread: Option<JoinHandle<()>>,
}

impl Watchdog {
    pub fn start() -> std::io::Result<Watchdog> {
        let shared = Arc::new(Shared::default());
        let own = Arc::clone(&shared);
        Ok(Watchdog { shared, thread: Some(std::thread::Builder::new().spawn(move || watch(&own))?) })
    }

    /// Notes that `tracee` runs from now on. `has_had` says whether it has been interrupted for a reason before.
    pub fn begin(&self, tracee: Tracee, leader: Tracee, has_had: impl Fn(Finding) -> bool) {
        self.shared.leader.store(leader.0, Relaxed);
        self.shared.turn.store(self.shared.turn.load(Relaxed) + 1, Relaxed);
        self.shared.has_slept.store(has_had(Finding::Sleeps), Relaxed);
        self.shared.has_spun.store(has_had(Finding::Spins), Relaxed);
        self.shared.thread.store(tracee.0, Relaxed);
    }

    pub fn end(&self) {
        self.shared.thread.store(0, Relaxed);
    }

    /// Returns why the last turn was interrupted. Returns `None` for a signal that was meant for an earlier turn.
    pub fn finding(&self) -> Option<Finding> {
        let Shared { turn, interrupted, was_sleeping, .. } = &*self.shared;
        let finding = if was_sleeping.load(Relaxed) { Finding::Sleeps } else { Finding::Spins };
        (interrupted.load(Relaxed) == turn.load(Relaxed)).then_some(finding)
    }
}

impl Drop for Watchdog {
    fn drop(&mut self) {
        self.shared.is_over.store(true, Relaxed);
        if let Some(thread) = self.thread.take() {
            thread.thread().unpark();
            thread.join().ok();
        }
    }
}

/// Returns whether a SIGSTOP comes from a watchdog. In a PID namespace, the sender has no id.
pub fn has_sent(signal: &SignalInfo) -> bool {
    signal.code == libc::SI_TKILL && [0, std::process::id() as i32].contains(&signal.source)
}

/// What the watchdog has seen of one turn.
#[derive(Default)]
struct Watched {
    turn: u64,
    /// The CPU time of the thread's process when it was first examined.
    cpu_before: Option<Duration>,
    sleeps_since: Option<Instant>,
}

impl Watched {
    fn examine(&mut self, shared: &Shared, tracee: Tracee) -> Option<Finding> {
        let limit =
            |usual, is_repeated: &AtomicBool| if is_repeated.load(Relaxed) { SHORT_LIMIT } else { usual };
        // A thread that only waits for a processor has another state, so a busy machine does not make it sleep.
        if tracee.state() != Some('S') {
            self.sleeps_since = None;
        } else if self.sleeps_since.get_or_insert_with(Instant::now).elapsed()
            >= limit(LONGEST_SLEEP, &shared.has_slept)
        {
            return Some(Finding::Sleeps);
        }
        let cpu = cpu_time_of_process(Tracee(shared.leader.load(Relaxed)));
        let used = cpu.saturating_sub(*self.cpu_before.get_or_insert(cpu));
        (used >= limit(MOST_CPU, &shared.has_spun)).then_some(Finding::Spins)
    }
}

fn watch(shared: &Shared) {
    let mut watched = Watched::default();
    while !shared.is_over.load(Relaxed) {
        std::thread::park_timeout(INTERVALS[usize::from(shared.interrupted.load(Relaxed) > 0)]);
        let turn = shared.turn.load(Relaxed);
        let tracee = Tracee(shared.thread.load(Relaxed));
        if watched.turn != turn || tracee.0 == 0 {
            watched = Watched { turn, ..Watched::default() };
            continue;
        }
        let Some(finding) = watched.examine(shared, tracee) else { continue };
        if shared.turn.load(Relaxed) == turn && shared.interrupted.load(Relaxed) != turn {
            shared.was_sleeping.store(finding == Finding::Sleeps, Relaxed);
            shared.interrupted.store(turn, Relaxed);
            // SAFETY: the call has no pointers. The thread ran a moment ago, so its id has not been reused.
            unsafe { libc::syscall(libc::SYS_tkill, tracee.0, libc::SIGSTOP) };
        }
    }
}
