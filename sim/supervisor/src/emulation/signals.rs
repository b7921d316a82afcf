//! Signals. The kernel queues them, but a stopped thread cannot receive one. So whenever a signal may have been sent,
//! the supervisor looks for a thread that would receive it, and ends that thread's wait.

use crate::Supervisor;
use crate::linux::tracee::{Gone, Tracee, field};
use crate::state::descriptors::Kind;
use crate::state::{JobChange, Next, ProcessId, Thread, Wait};
use std::collections::BTreeSet;

pub const fn bit(signal: i32) -> u64 {
    1 << (signal - 1)
}

/// The signals that do nothing unless a program handles them.
const HARMLESS: u64 = bit(libc::SIGCHLD) | bit(libc::SIGURG) | bit(libc::SIGWINCH) | bit(libc::SIGCONT);

/// The signals that stop a process unless it handles them.
const STOPPING: u64 = bit(libc::SIGSTOP) | bit(libc::SIGTSTP) | bit(libc::SIGTTIN) | bit(libc::SIGTTOU);

/// The size of the kernel's set of signals.
pub const SET_SIZE: usize = 8;

/// The signal sets of a thread.
struct Sets {
    pending: u64,
    /// The pending signals that were sent to the whole process.
    shared: u64,
    blocked: u64,
    caught: u64,
    ignored: u64,
}

impl Sets {
    fn of(tracee: Tracee) -> Sets {
        let status = tracee.procfs("status");
        let set = |name| field(&status, name).and_then(|set| u64::from_str_radix(set, 16).ok()).unwrap_or(0);
        Sets {
            pending: set("SigPnd") | set("ShdPnd"),
            shared: set("ShdPnd"),
            blocked: set("SigBlk"),
            caught: set("SigCgt"),
            ignored: set("SigIgn"),
        }
    }
}

/// Returns whether a signal is pending for a thread or its process.
pub fn is_pending(tracee: Tracee, signal: i32) -> bool {
    Sets::of(tracee).pending & bit(signal) != 0
}

/// Returns whether a thread's process has a handler for one of the first 32 signals.
pub fn is_caught(tracee: Tracee, signal: i32) -> bool {
    // This file is shorter than `status`. Its 34th field has the set.
    let stat = tracee.procfs(&format!("task/{}/stat", tracee.0));
    let caught =
        stat.rsplit_once(") ").and_then(|(_, fields)| fields.split(' ').nth(31)?.parse::<u64>().ok());
    caught.is_none_or(|caught| caught & bit(signal) != 0)
}

impl Supervisor {
    /// Notes that a process may have been sent a signal.
    pub(crate) fn note_signal(&mut self, process: ProcessId) {
        self.processes.get_mut(&process).expect("the process exists").has_new_signal = true;
        self.scheduler.has_signals = true;
        self.scheduler.touch();
    }

    /// Notes that the kernel may have sent a signal such as SIGIO, because a descriptor has become ready.
    pub(crate) fn expect_io_signals(&mut self) {
        if self.groups.values().all(|group| !group.has_signal_driven_io) {
            return;
        }
        for process in self.processes.values_mut() {
            process.has_new_signal |= self.groups[&process.group].has_signal_driven_io;
        }
        self.scheduler.has_signals = true;
    }

    /// Lets the threads that wait for a child or a signal check again.
    pub(crate) fn wake_for_change(&mut self) {
        for thread in &mut self.threads {
            if matches!(thread.next, Next::Wait(Wait::Change)) {
                thread.retry(self.now);
            }
        }
        self.scheduler.touch();
    }

    /// Checks for pending signals if a wait unblocks some.
    pub(crate) fn before_wait(&mut self, thread: &Thread, wait: &Wait) {
        if wait.mask().is_some() && self.process_of(thread).has_blocked_signal {
            self.note_signal(thread.process);
        }
    }

    /// Returns the position of a thread that must run now because it receives a signal.
    pub(crate) fn thread_with_signal(&mut self) -> Option<usize> {
        if !std::mem::take(&mut self.scheduler.has_signals) {
            return None;
        }
        let signalled: Vec<ProcessId> =
            self.processes.iter().filter(|(_, process)| process.has_new_signal).map(|(id, _)| *id).collect();
        let position = signalled.into_iter().find_map(|process| self.receiver_in(process))?;
        // The process is examined again after this turn, because it may have further signals.
        self.scheduler.has_signals = true;
        Some(position)
    }

    fn receiver_in(&mut self, id: ProcessId) -> Option<usize> {
        let mut own: Vec<usize> =
            (0..self.threads.len()).filter(|index| self.threads[*index].process == id).collect();
        // As in the kernel, the first thread is preferred.
        own.sort_by_key(|index| self.threads[*index].number);
        let mut pending = 0;
        for position in own {
            let thread = &self.threads[position];
            let sets = Sets::of(thread.tracee);
            if sets.pending & bit(libc::SIGCONT) != 0 && self.processes[&id].is_stopped {
                self.change_job(id, JobChange::Continued);
                return self.receiver_in(id);
            }
            if thread.is_held {
                return None;
            }
            let blocked = match &thread.next {
                Next::Loose | Next::Wait(Wait::Vfork(_)) => u64::MAX,
                Next::Wait(wait) => {
                    wait.mask().unwrap_or(sets.blocked) & !(bit(libc::SIGSTOP) | bit(libc::SIGKILL))
                }
                _ => sets.blocked,
            };
            // The signal stays pending, so that it interrupts no wait. SIGCONT removes it.
            let stopping = sets.shared & STOPPING & !(blocked | sets.caught | sets.ignored);
            if stopping != 0 {
                self.change_job(id, JobChange::Stopped { signal: stopping.trailing_zeros() as i32 + 1 });
                return None;
            }
            if sets.pending & !blocked & !sets.ignored & (sets.caught | !HARMLESS) != 0 {
                return Some(position);
            }
            pending |= sets.pending;
        }
        let process = self.processes.get_mut(&id)?;
        process.has_new_signal = false;
        process.has_blocked_signal = pending != 0;
        for descriptor in process.descriptors.values() {
            if let Kind::Signals(mask) = &descriptor.kind {
                descriptor.set_counter(u64::from(pending & mask.get() != 0));
            }
        }
        None
    }

    /// Stops a process because of a signal, or lets it continue.
    fn change_job(&mut self, id: ProcessId, change: JobChange) {
        let process = self.processes.get_mut(&id).expect("the process exists");
        process.is_stopped = change != JobChange::Continued;
        process.unreported = Some(change);
        self.update_holds();
        self.wake_for_change();
    }

    /// Handles a thread that is about to receive a signal.
    pub(crate) fn on_signal(&mut self, thread: &mut Thread, signal: i32) -> Result<(), Gone> {
        let tracee = thread.tracee;
        let mut info = tracee.signal_info()?;
        if self.execute_counter_read(thread, &info)? {
            return Ok(());
        }
        if info.code == libc::SI_TIMER {
            info.detail = self.timers.on_received(thread.process, info.source);
            tracee.set_signal_info(info)?;
        }
        if STOPPING & bit(signal) != 0 {
            let sets = Sets::of(tracee);
            if (sets.caught | sets.ignored) & bit(signal) == 0 {
                thread.is_held = true;
                self.change_job(thread.process, JobChange::Stopped { signal });
                return Ok(());
            }
        }
        self.trace_signal(thread, signal);
        thread.next = Next::Receive(signal);
        Ok(())
    }

    /// Removes the processes to which a program has sent SIGKILL, so that they have ended before anything else runs.
    pub(crate) fn reap_killed(&mut self) {
        while std::mem::take(&mut self.scheduler.has_killed) {
            let mut killed = BTreeSet::new();
            for thread in &self.threads {
                // A killed thread is no longer stopped, so ptrace refuses to read its registers.
                if !matches!(thread.next, Next::Loose) && thread.tracee.registers().is_err() {
                    killed.insert(thread.process);
                }
            }
            for process in killed {
                self.end_process(process);
            }
        }
    }
}
