//! The groups, processes and threads of a run.

pub mod caveat;
pub mod clocks;
pub mod descriptors;
pub mod identity;
pub mod polling;
pub mod random;
pub mod stalls;

use crate::arch::Registers;
use crate::launch::Init;
use crate::linux::clock_page::ClockPage;
use crate::linux::pace::Pace;
use crate::linux::raw::{Address, FdNumber, RawCall};
use crate::linux::tracee::{Tracee, field};
use crate::state::descriptors::Descriptor;
use crate::state::identity::Identity;
use crate::state::polling::Polling;
use crate::state::random::{Random, Seed};
use crate::{Exit, NEVER, Time};
use std::cell::Cell;
use std::collections::BTreeMap;
use std::net::IpAddr;
use std::rc::Rc;

/// The beginnings of the names of a JVM's compiler threads.
const COMPILER_THREADS: [&str; 2] = ["C1 Compiler", "C2 Compiler"];

/// A thread gets its name only after the first waits of its start, so the name is read at this many wake-ups.
const NAME_CHECKS: u32 = 8;

/// A place with ports and temporary files of its own, in which one group runs after another.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct ContainerId(pub u32);

/// A started command with all its descendants.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct GroupId(pub(crate) u32);

/// The number of a process, which is the same in every run.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct ProcessId(pub u32);

/// The device and the inode of a file.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct FileId {
    pub device: u64,
    pub inode: u64,
}

impl FileId {
    pub fn of(metadata: &std::fs::Metadata) -> FileId {
        use std::os::unix::fs::MetadataExt;
        FileId { device: metadata.dev(), inode: metadata.ino() }
    }
}

/// The virtual time for which a thread or a process has run or polled. The clones of a value count together.
#[derive(Clone, Default)]
pub struct CpuTime(Rc<Cell<Time>>);

impl CpuTime {
    pub fn get(&self) -> Time {
        self.0.get()
    }

    fn add(&self, span: Time) {
        self.0.set(self.0.get() + span);
    }
}

pub struct Group {
    pub container: ContainerId,
    pub is_relayed: bool,
    /// The address of the named host to which the group belongs.
    pub host: Option<IpAddr>,
    pub is_in_image: bool,
    /// The group whose namespaces this one has. Usually that is the group itself.
    pub namespaces_of: GroupId,
    /// Whether it has connected to the address of the pool.
    pub has_used_pool: bool,
    /// The process that was started, unless the group is being killed.
    pub first: Option<ProcessId>,
    /// How that process has ended.
    pub exit: Option<Exit>,
    /// The first process of the group's PID namespace, if it has one.
    pub init: Option<Init>,
    pub output: FileId,
    pub is_paused: bool,
    pub is_terminating: bool,
    /// Whether a process has asked the kernel for signals about its descriptors, such as SIGIO.
    pub has_signal_driven_io: bool,
    pub timing: Random,
    /// The end of the group's current stall, and the start of its next.
    pub stalled_until: Option<Time>,
    pub next_stall: Time,
}

pub struct Process {
    pub group: GroupId,
    /// The thread whose id is that of the process.
    pub leader: Tracee,
    /// The process id that the process itself sees.
    pub own_id: i32,
    pub parent: Option<ProcessId>,
    /// When it was created, or has last executed a program.
    pub started: Time,
    /// Whether one of its threads has waited in a short loop without a system call.
    pub has_short_loops: bool,
    pub seed: Seed,
    /// Only a process in an image has one.
    pub identity: Option<Identity>,
    /// The number of processes that it has started.
    pub children: u32,
    pub entropy: Random,
    pub timing: Random,
    pub cpu: CpuTime,
    /// The CPU time of its descendants that have ended.
    pub cpu_of_children: Time,
    /// The kernel's `struct sigaction` for the signal that a read of the cycle counter raises, if it has a handler: the
    /// handler, the flags, the restorer and the mask.
    pub counter_action: Option<[u64; 4]>,
    /// The call that hides the processor's random numbers, if it must still be made.
    pub pending_trap: Option<RawCall>,
    /// What is known about the descriptors that the process has used since it has opened them.
    pub descriptors: BTreeMap<FdNumber, Rc<Descriptor>>,
    /// Whether a signal may be pending that no thread blocks.
    pub has_new_signal: bool,
    /// Whether a signal may be pending that all threads block.
    pub has_blocked_signal: bool,
    /// Whether the process has received SIGSTOP, and no SIGCONT since.
    pub is_stopped: bool,
    /// The last such change, until the parent has been told.
    pub unreported: Option<JobChange>,
}

#[derive(Copy, Clone, PartialEq, Eq)]
pub enum JobChange {
    Stopped { signal: i32 },
    Continued,
}

pub struct Thread {
    /// The same in every run, and unique in it.
    pub number: u32,
    pub tracee: Tracee,
    /// The thread id that the process itself sees.
    pub own_id: i32,
    pub process: ProcessId,
    pub group: GroupId,
    pub container: ContainerId,
    /// The first thread of its process.
    pub leader: Tracee,
    pub page: Rc<ClockPage>,
    pub cpu: CpuTime,
    pub cpu_of_process: CpuTime,
    pub call: CallState,
    pub next: Next,
    /// When the thread can run, or when its wait times out.
    pub wake_at: Time,
    /// For how long after that time it lets other threads go first.
    pub handicap: Time,
    /// Whether its process is stopped, or its group paused or stalled.
    pub is_held: bool,
    /// How late the thread is when its current wait ends.
    pub delay: Time,
    pub polling: Polling,
    /// The calls on files that it has made in a row.
    pub free_calls: u64,
    /// Its reads of files while its process was starting.
    pub starting_reads: u64,
    /// How often it has read the processor's cycle counter.
    pub counter_reads: u64,
    /// How often it has stopped to read a clock or that counter since its last other call that has taken time.
    pub stopped_reads: u64,
    /// The number of waits in a row that have timed out.
    pub timeouts: u32,
    /// How often the watchdog has found it computing since its last call.
    pub long_computations: u32,
    /// How often it was found in a short loop since that call, and how often it was not.
    pub short_loops: u32,
    pub short_computations: u32,
    /// How often the thread was interrupted because it was spinning.
    pub interruptions: u32,
    /// Whether it has waited in a call that the supervisor does not handle.
    pub has_slept_in_kernel: bool,
    pub pace: Pace,
    /// Whether it is one of a JVM's compiler threads.
    pub is_compiler: bool,
    /// How often its name was read to find that out.
    pub name_checks: u32,
}

/// The system call before which a thread has last stopped.
#[derive(Default)]
pub struct CallState {
    /// The registers at its start.
    pub registers: Registers,
    /// The time at which it times out. It is computed when the call is first handled.
    pub deadline: Option<Time>,
    /// When its current wait began.
    pub waits_since: Option<Time>,
    /// The bytes that it has transferred so far.
    pub transferred: usize,
    /// The FIFO that it is opening for writing, while that has no reader.
    pub unread_fifo: Option<FileId>,
    /// The end of the FIFO that it is opening, which the supervisor holds in its place until the call has returned.
    pub fifo: Option<Rc<Descriptor>>,
}

/// What happens when a stopped thread runs next.
pub enum Next {
    /// It continues from where it is, such as the end of a call that the supervisor has executed.
    Continue,
    /// It receives this signal.
    Receive(i32),
    /// The kernel executes the call before which the thread has stopped.
    Execute,
    /// That call is skipped, and has this result.
    Return(i64),
    /// That call is made again, after the handlers of pending signals.
    Restart,
    Wait(Wait),
    /// The thread sleeps in a call that is not handled, and is not stopped.
    Loose,
}

/// What a thread is waiting for, besides its deadline.
pub enum Wait {
    /// Only its deadline. After an interruption, the remaining time is written to this address unless it is null.
    Sleep {
        remaining: Address,
    },
    Futex(FutexWait),
    /// Any of these events of descriptors. Then the call is handled again, as it is at the deadline unless it has a
    /// result `on_timeout`. During the wait, `mask` has the blocked signals.
    Descriptors {
        all: Vec<(Rc<Descriptor>, i16)>,
        on_timeout: Option<i64>,
        mask: Option<u64>,
    },
    /// A signal that `mask` does not block, or else the thread's own mask.
    Signal {
        mask: Option<u64>,
    },
    /// The end of a process, or a new signal. Then the call is handled again.
    Change,
    /// A record lock of this process. The call is handled again at the deadline.
    Lock {
        holder: ProcessId,
    },
    /// Nothing: the call is handled again at the deadline.
    Retry,
    /// The child of `vfork` has executed a program or has ended.
    Vfork(ProcessId),
}

/// A thread's wait for a futex.
pub struct FutexWait {
    pub address: Address,
    pub is_private: bool,
    /// The value that the futex had.
    pub value: u32,
    /// The wake-ups that concern the thread. `None` if it waits for a lock with priority inheritance.
    pub bits: Option<u32>,
    /// When the wait began. Every call takes time, so no two waits have the same.
    pub since: Time,
}

impl FutexWait {
    pub fn is_lock(&self) -> bool {
        self.bits.is_none()
    }
}

impl Wait {
    /// Returns the signals that are blocked during the wait, if they are not those of the thread.
    pub fn mask(&self) -> Option<u64> {
        match self {
            Wait::Signal { mask } | Wait::Descriptors { mask, .. } => *mask,
            _ => None,
        }
    }
}

impl Thread {
    /// Ends the thread's wait. It runs after its delay, and then does `next`.
    pub fn wake(&mut self, next: Next, now: Time) {
        assert!(matches!(self.next, Next::Wait(_)), "only a thread that waits is woken");
        self.next = next;
        self.wake_at = self.wake_at.min(now + self.delay);
        self.timeouts = 0;
    }

    /// Returns whether a thread that is being woken compiles code for a JVM.
    pub fn compiles(&mut self) -> bool {
        if !self.is_compiler && self.name_checks < NAME_CHECKS {
            self.name_checks += 1;
            let name = self.tracee.procfs(&format!("task/{}/comm", self.tracee.0));
            self.is_compiler = COMPILER_THREADS.iter().any(|prefix| name.starts_with(prefix));
        }
        self.is_compiler
    }

    /// Ends the thread's wait, so that its call is handled again.
    pub fn retry(&mut self, now: Time) {
        self.wake(Next::Wait(Wait::Retry), now);
    }

    /// Returns the time at which the current call times out.
    pub fn deadline(&self) -> Time {
        self.call.deadline.unwrap_or(NEVER)
    }

    /// Returns the memory in the program for the arguments of the calls that the supervisor makes there.
    pub fn scratch(&self) -> Address {
        self.page.scratch()
    }

    /// Keeps a thread that polls from running. It would have used that time for more calls, so it counts as CPU time.
    pub fn pause(&mut self, now: Time, span: Time) {
        self.add_cpu_time(span);
        self.wake_at = now + span;
    }

    pub fn add_cpu_time(&self, span: Time) {
        self.cpu.add(span);
        self.cpu_of_process.add(span);
    }

    /// Returns the names of the program and of the thread, for a message.
    pub fn name(&self) -> String {
        let name_of =
            |tracee: Tracee| tracee.procfs(&format!("task/{}/comm", tracee.0)).trim_end().to_owned();
        let program = name_of(self.leader);
        let own = name_of(self.tracee);
        if program == own {
            format!("a thread of `{program}`")
        } else {
            format!("the thread `{own}` of `{program}`")
        }
    }
}

/// Returns the id that a thread has in its own PID namespace. `status` is its file of that name in procfs.
pub fn own_id(tracee: Tracee, status: &str) -> i32 {
    field(status, "NSpid").and_then(|id| id.parse().ok()).unwrap_or(tracee.0)
}
