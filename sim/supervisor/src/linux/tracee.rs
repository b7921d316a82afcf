//! The system's interface to one traced thread: ptrace, signals and procfs.

use crate::Exit;
use crate::linux::raw::Address;
use nix::errno::Errno;
use std::path::PathBuf;

/// A traced thread, by its real id.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct Tracee(pub i32);

/// The thread has been killed, and with it its process.
#[derive(Debug)]
pub struct Gone;

/// Why a thread has stopped or ended.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum Stop {
    /// The filter has stopped it before a system call.
    Call,
    /// It is at the start or the end of a system call, after [`Tracee::run_to_boundary`].
    Boundary,
    /// It is about to receive this signal.
    Signal(i32),
    /// It has created a thread or process. After `vfork`, it waits until that one has executed a program or ended.
    Created {
        is_vfork: bool,
    },
    Executed,
    /// It is new, and has not run yet.
    New,
    Ended(Exit),
}

impl Stop {
    pub fn of(status: i32) -> Stop {
        match (status >> 16, libc::WSTOPSIG(status)) {
            _ if libc::WIFEXITED(status) => Stop::Ended(Exit::Code(libc::WEXITSTATUS(status))),
            _ if libc::WIFSIGNALED(status) => Stop::Ended(Exit::Signal(libc::WTERMSIG(status))),
            (0, signal) if signal == libc::SIGTRAP | 0x80 => Stop::Boundary,
            (0, signal) => Stop::Signal(signal),
            (libc::PTRACE_EVENT_SECCOMP, _) => Stop::Call,
            (libc::PTRACE_EVENT_CLONE | libc::PTRACE_EVENT_FORK, _) => Stop::Created { is_vfork: false },
            (libc::PTRACE_EVENT_VFORK, _) => Stop::Created { is_vfork: true },
            (libc::PTRACE_EVENT_EXEC, _) => Stop::Executed,
            _ => Stop::New,
        }
    }
}

/// A `siginfo_t`.
#[derive(Copy, Clone)]
#[repr(C, align(8))]
pub struct SignalInfo {
    pub signal: i32,
    pub error: i32,
    pub code: i32,
    _padding: i32,
    /// The process that has sent the signal, or the id of the timer.
    pub source: i32,
    /// The sender's user, or the overruns of the timer.
    pub detail: i32,
    pub value: u64,
    _rest: [u64; 12],
}

impl SignalInfo {
    pub fn new(signal: i32, code: i32) -> SignalInfo {
        SignalInfo { signal, error: 0, code, _padding: 0, source: 0, detail: 0, value: 0, _rest: [0; 12] }
    }
}

const _: () = assert!(size_of::<SignalInfo>() == size_of::<libc::siginfo_t>());

/// The ptrace requests that take no address in this process.
#[derive(Copy, Clone)]
enum Request {
    Seize { options: i32 },
    Continue { signal: i32 },
    RunToBoundary,
    Step,
    Poke { address: Address, word: u64 },
}

impl Tracee {
    fn request(self, request: Request) -> Result<(), Errno> {
        let (number, address, data) = match request {
            Request::Seize { options } => (libc::PTRACE_SEIZE, 0, options as u64),
            Request::Continue { signal } => (libc::PTRACE_CONT, 0, signal as u64),
            Request::RunToBoundary => (libc::PTRACE_SYSCALL, 0, 0),
            Request::Step => (libc::PTRACE_SINGLESTEP, 0, 0),
            Request::Poke { address, word } => (libc::PTRACE_POKETEXT, address.0, word),
        };
        // SAFETY: none of these requests reads or writes the memory of this process.
        let result = unsafe { libc::syscall(libc::SYS_ptrace, number as u64, self.0 as u64, address, data) };
        Errno::result(result).map(drop)
    }

    /// Makes a ptrace request that reads or writes `value`.
    ///
    /// # Safety
    /// `T` must be the type that the request uses, and every bit pattern must be valid for it.
    unsafe fn transfer<T>(self, request: u64, address: u64, value: &mut T) -> Result<(), Gone> {
        // SAFETY: the pointer is valid for the call, and the caller vouches for its type.
        let result = unsafe {
            libc::syscall(libc::SYS_ptrace, request, self.0 as u64, address, std::ptr::from_mut(value))
        };
        if result < 0 { Err(Gone) } else { Ok(()) }
    }

    /// Reads the set of registers with the number `set` into `value`.
    ///
    /// # Safety
    /// Every bit pattern must be valid for `T`.
    pub unsafe fn read_register_set<T>(self, set: i32, value: &mut T) -> Result<(), Gone> {
        let mut buffer = libc::iovec { iov_base: std::ptr::from_mut(value).cast(), iov_len: size_of::<T>() };
        // SAFETY: the request writes at most the bytes of `value`, for which the caller vouches.
        unsafe { self.transfer(libc::PTRACE_GETREGSET as u64, set as u64, &mut buffer) }
    }

    pub fn write_register_set<T>(self, set: i32, value: &T) -> Result<(), Gone> {
        let mut buffer =
            libc::iovec { iov_base: std::ptr::from_ref(value).cast_mut().cast(), iov_len: size_of::<T>() };
        // SAFETY: the request only reads the bytes of `value`.
        unsafe { self.transfer(libc::PTRACE_SETREGSET as u64, set as u64, &mut buffer) }
    }

    /// Begins to trace a child. It and its descendants are killed when the tracing thread ends.
    pub fn seize(self) -> Result<(), Errno> {
        use libc::*;
        let follows = PTRACE_O_TRACECLONE | PTRACE_O_TRACEFORK | PTRACE_O_TRACEVFORK | PTRACE_O_TRACEEXEC;
        let options = follows | PTRACE_O_TRACESECCOMP | PTRACE_O_TRACESYSGOOD | PTRACE_O_EXITKILL;
        self.request(Request::Seize { options })
    }

    /// Lets the thread run. It receives `signal`, unless that is 0.
    pub fn resume(self, signal: i32) -> Result<(), Gone> {
        self.request(Request::Continue { signal }).map_err(|_| Gone)
    }

    /// Lets the thread run until the next start or end of a system call.
    pub fn run_to_boundary(self) -> Result<(), Gone> {
        self.request(Request::RunToBoundary).map_err(|_| Gone)
    }

    /// Lets the thread execute one instruction. It then stops with SIGTRAP.
    pub fn step(self) -> Result<(), Gone> {
        self.request(Request::Step).map_err(|_| Gone)
    }

    /// Sets the signals that the thread blocks. Returns the previous set.
    pub fn replace_signal_mask(self, mut mask: u64) -> Result<u64, Gone> {
        let mut previous = 0u64;
        // SAFETY: both requests use a set of the size in their address, which is that of a `u64`.
        unsafe {
            self.transfer(libc::PTRACE_GETSIGMASK as u64, 8, &mut previous)?;
            self.transfer(libc::PTRACE_SETSIGMASK as u64, 8, &mut mask)?;
        }
        Ok(previous)
    }

    /// Returns the real id of the thread that this one has just created.
    pub fn created(self) -> Result<Tracee, Gone> {
        let mut id: libc::c_ulong = 0;
        // SAFETY: the request writes an `unsigned long`.
        unsafe { self.transfer(libc::PTRACE_GETEVENTMSG as u64, 0, &mut id) }.map(|()| Tracee(id as i32))
    }

    /// Returns the signal that the thread is about to receive.
    pub fn signal_info(self) -> Result<SignalInfo, Gone> {
        let mut info = SignalInfo::new(0, 0);
        // SAFETY: the request writes a `siginfo_t`, and the struct has its size and only integers.
        unsafe { self.transfer(libc::PTRACE_GETSIGINFO as u64, 0, &mut info) }?;
        Ok(info)
    }

    pub fn set_signal_info(self, mut info: SignalInfo) -> Result<(), Gone> {
        // SAFETY: the request reads a `siginfo_t`, and the struct has its size.
        unsafe { self.transfer(libc::PTRACE_SETSIGINFO as u64, 0, &mut info) }
    }

    /// Writes memory that the thread itself may not write. Returns the bytes that were there.
    pub fn patch(self, address: Address, bytes: &[u8]) -> Result<Vec<u8>, Gone> {
        let mut previous = Vec::new();
        while previous.len() < bytes.len() {
            // An aligned word never reaches into the next page, which may not be mapped.
            let next = address + previous.len();
            let aligned = Address(next.0 & !7);
            let mut word = [0u8; 8];
            // SAFETY: as a system call, the request writes one word.
            unsafe { self.transfer(libc::PTRACE_PEEKTEXT as u64, aligned.0, &mut word) }?;
            for (old, new) in word[(next.0 - aligned.0) as usize..].iter_mut().zip(&bytes[previous.len()..]) {
                previous.push(std::mem::replace(old, *new));
            }
            self.request(Request::Poke { address: aligned, word: u64::from_ne_bytes(word) })
                .map_err(|_| Gone)?;
        }
        Ok(previous)
    }

    /// Returns the path of something of the thread in procfs, such as `cwd` or `fd/3`.
    pub fn in_procfs(self, name: impl std::fmt::Display) -> PathBuf {
        format!("/proc/{}/{name}", self.0).into()
    }

    /// Returns a file of the thread in procfs, or nothing if the thread has ended.
    pub fn procfs(self, name: &str) -> String {
        let bytes = std::fs::read(self.in_procfs(name)).unwrap_or_default();
        String::from_utf8_lossy(&bytes).into_owned()
    }

    /// Returns the letter for the thread's state in procfs, such as `S` for a sleep in the kernel.
    pub fn state(self) -> Option<char> {
        self.procfs("stat").rsplit_once(") ")?.1.chars().next()
    }

    /// Sends a signal to the thread's process.
    pub fn kill(self, signal: i32) {
        // SAFETY: the call has no pointers. The id is not reused before this process has waited for the thread.
        unsafe { libc::kill(self.0, signal) };
    }

    /// Sends a signal with its details to the process of which this is the first thread, or to one `thread` of it.
    pub fn queue_signal(self, thread: Option<Tracee>, info: &SignalInfo) {
        let address = std::ptr::from_ref(info);
        // SAFETY: both calls only read a `siginfo_t`, and the struct has its size.
        unsafe {
            match thread {
                Some(thread) => {
                    libc::syscall(libc::SYS_rt_tgsigqueueinfo, self.0, thread.0, info.signal, address)
                }
                None => libc::syscall(libc::SYS_rt_sigqueueinfo, self.0, info.signal, address),
            }
        };
    }
}

/// Returns the value of a line in a `status` file of procfs. Of several values, it returns the last.
pub fn field<'a>(status: &'a str, name: &str) -> Option<&'a str> {
    status.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(':'))?.split_whitespace().next_back()
}
