//! Creates a process that shares this one's memory, and takes [`Step`]s.
//!
//! In namespaces there are two: the first sets them up and then only waits for the processes that end, and the second
//! executes the command. If they begin in existing namespaces, a further process enters those, creates the first, and
//! ends.

pub mod steps;

use crate::arch::system_call;
use crate::launch::steps::{OnFailure, Script, Step};
use crate::linux::raw::raw_call;
use crate::linux::tracee::Tracee;
use libc::{c_int, c_void};
use nix::errno::Errno;
use nix::sys::signal::{SigSet, SigmaskHow};
use nix::unistd::{getegid, geteuid};
use std::io;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicBool, AtomicI32, AtomicUsize};

/// The size of the stack of a process that has not executed its command, in units of 16 bytes.
const STACK: usize = 4096;

/// The exit code of a process after a step has failed.
const FAILED: c_int = 127;

/// Root needs no user namespace, in which it could not change to another user.
pub fn needs_user_namespace() -> bool {
    !geteuid().is_root()
}

/// Returns the steps that give this process's user and group these ids in a new user namespace.
pub fn user_mapping(user: u32, group: u32) -> [Step; 3] {
    [
        Step::WriteFile { path: c"/proc/self/setgroups", content: "deny".to_owned() },
        Step::WriteFile { path: c"/proc/self/uid_map", content: format!("{user} {} 1", geteuid()) },
        Step::WriteFile { path: c"/proc/self/gid_map", content: format!("{group} {} 1", getegid()) },
    ]
}

/// Everything that new processes read and report. It must live until each has ended or executed a program.
pub struct Launch {
    /// The flags of `clone` for the namespaces, or 0.
    namespaces: c_int,
    /// The steps that enter namespaces, then those of the first process, and then those of the command.
    steps: Script,
    first_of_setup: usize,
    first_of_command: usize,
    stacks: [*mut [u128]; 3],
    /// The position of the step that has ended a process, and its error. The error is 0 if none has.
    failed_step: AtomicUsize,
    error: AtomicI32,
    has_reported: AtomicBool,
}

/// The first process of a PID namespace, and the memory that it uses.
pub struct Init {
    pub tracee: Tracee,
    pub _launch: Box<Launch>,
}

impl Init {
    /// Waits until it has removed the processes that have ended, so that no program can see one of them.
    pub fn settle(&self) {
        while matches!(self.tracee.state(), Some('R' | 'D')) {
            std::thread::yield_now();
        }
    }
}

impl Launch {
    /// Without steps for a `command`, the first process exits with 0 after the `setup`.
    pub fn new(namespaces: c_int, setup: Script, command: Script) -> Box<Launch> {
        Launch::after_entry(Vec::new(), namespaces, setup, command)
    }

    /// Like [`Launch::new`], in the namespaces to which the steps of `entry` lead.
    pub fn after_entry(entry: Script, namespaces: c_int, setup: Script, command: Script) -> Box<Launch> {
        let first_of_setup = entry.len();
        let first_of_command = first_of_setup + setup.len();
        Box::new(Launch {
            namespaces,
            steps: [entry, setup, command].into_iter().flatten().collect(),
            first_of_setup,
            first_of_command,
            stacks: [(); 3].map(|()| Box::into_raw(vec![0u128; STACK].into_boxed_slice())),
            failed_step: AtomicUsize::new(0),
            error: AtomicI32::new(0),
            has_reported: AtomicBool::new(false),
        })
    }

    /// Starts the first process.
    ///
    /// # Safety
    /// This must be called only once, and `self` must stay where it is until each process has ended or executed a
    /// program.
    pub unsafe fn start(&self) -> io::Result<Tracee> {
        // The child must not run this process's signal handlers.
        let mask = SigSet::all().thread_swap_mask(SigmaskHow::SIG_SETMASK)?;
        let child = Errno::result(if self.has_entry() {
            self.clone_process(run_entry, 2, 0)
        } else {
            self.clone_process(run_first, 0, self.namespaces)
        });
        mask.thread_set_mask().expect("the mask was valid before");
        Ok(Tracee(child?))
    }

    pub fn has_entry(&self) -> bool {
        self.first_of_setup > 0
    }

    pub fn has_init(&self) -> bool {
        self.namespaces != 0
    }

    /// Returns why a process has ended before it has executed the command.
    pub fn failure(&self) -> io::Error {
        let error = match self.error.load(Relaxed) {
            0 => return io::Error::other("the new process has ended before it could execute the command"),
            number => io::Error::from_raw_os_error(number),
        };
        match &self.steps[self.failed_step.load(Relaxed)] {
            (Step::Execute { .. }, _) => error,
            (Step::Mount { target, .. }, OnFailure::End(what)) => io::Error::other(format!(
                "the system refuses {what} at {}: {error}",
                target.to_string_lossy()
            )),
            (_, OnFailure::End(what)) => io::Error::other(format!("the system refuses {what}: {error}")),
            (_, OnFailure::Continue | OnFailure::Report) => unreachable!("such a step ends no process"),
        }
    }

    /// Returns whether a step with [`OnFailure::Report`] has failed.
    pub fn has_reported(&self) -> bool {
        self.has_reported.load(Relaxed)
    }

    /// Starts a process that shares this memory, and runs `entry` on the stack with this index.
    fn clone_process(&self, entry: extern "C" fn(*mut c_void) -> c_int, stack: usize, flags: c_int) -> c_int {
        let top = self.stacks[stack].cast::<u128>().wrapping_add(STACK).cast();
        let launch = std::ptr::from_ref(self).cast_mut().cast();
        // SAFETY: the stack is used by nothing else. The caller of `start` keeps it and `self` alive. `entry` only
        // reads `self`, and changes only its atomics.
        unsafe { libc::clone(entry, top, flags | libc::CLONE_VM | libc::SIGCHLD, launch) }
    }

    /// Takes the steps at these positions in a new process. Returns whether it can continue.
    fn take(&self, positions: std::ops::Range<usize>) -> bool {
        for position in positions {
            let (step, on_failure) = &self.steps[position];
            // SAFETY: `clone_process` shares only memory with the new process.
            let result = unsafe { step.take() };
            match on_failure {
                OnFailure::Report if result < 0 => self.has_reported.store(true, Relaxed),
                OnFailure::End(_) if result < 0 => {
                    self.failed_step.store(position, Relaxed);
                    self.error.store(-result as i32, Relaxed);
                    return false;
                }
                _ => {}
            }
        }
        true
    }
}

extern "C" fn run_entry(pointer: *mut c_void) -> c_int {
    // SAFETY: as in `run_first`.
    let launch = unsafe { &*pointer.cast::<Launch>() };
    if !launch.take(0..launch.first_of_setup) {
        return FAILED;
    }
    // The first process becomes a child of the supervisor, which can then wait for it.
    if launch.clone_process(run_first, 0, launch.namespaces | libc::CLONE_PARENT) < 0 { FAILED } else { 0 }
}

extern "C" fn run_first(pointer: *mut c_void) -> c_int {
    // SAFETY: `Launch::clone_process` passes a `Launch` that outlives this process's use of it.
    let launch = unsafe { &*pointer.cast::<Launch>() };
    if !launch.take(launch.first_of_setup..launch.first_of_command) {
        return FAILED;
    }
    if launch.first_of_command == launch.steps.len() {
        return 0;
    }
    if launch.namespaces == 0 {
        return run_command(pointer);
    }
    if launch.clone_process(run_command, 1, 0) < 0 {
        return FAILED;
    }
    // If this process ignored SIGCHLD instead, the system would not count its children's CPU time as the caller's.
    // SAFETY: the call has only null pointers.
    while unsafe { system_call(raw_call!(SYS_wait4, -1, 0, libc::__WALL)) } > 0 {}
    loop {
        // SAFETY: the call has only null pointers, so it waits for ever.
        unsafe { system_call(raw_call!(SYS_ppoll)) };
    }
}

extern "C" fn run_command(pointer: *mut c_void) -> c_int {
    // SAFETY: as in `run_first`.
    let launch = unsafe { &*pointer.cast::<Launch>() };
    // The last step executes the command, and returns only if that fails.
    launch.take(launch.first_of_command..launch.steps.len());
    FAILED
}

impl Drop for Launch {
    fn drop(&mut self) {
        for stack in self.stacks {
            // SAFETY: the pointer is from `Box::into_raw`, and the process that used it has ended or executed.
            drop(unsafe { Box::from_raw(stack) });
        }
    }
}
