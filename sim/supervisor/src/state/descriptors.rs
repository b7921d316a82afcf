//! What the supervisor knows about the programs' descriptors, and its own copies of those that a thread may wait for.
//! A copy is kept until the program closes its descriptor.

use crate::linux::raw::FdNumber;
use crate::linux::tracee::Tracee;
use crate::state::FileId;
use crate::state::clocks::Clock;
use nix::errno::Errno;
use nix::fcntl::{FcntlArg, OFlag, fcntl};
use nix::sys::resource::{Resource, getrlimit, setrlimit};
use std::cell::{Cell, OnceCell, RefCell};
use std::os::fd::{AsFd, AsRawFd, BorrowedFd, OwnedFd};
use std::os::unix::fs::{FileTypeExt, MetadataExt};
use std::rc::Rc;
use std::sync::{LazyLock, PoisonError, RwLock};

/// Locked for writing while any thread starts a process. That process briefly has all descriptors of this one, so
/// closing one then would take effect at an unknown time.
pub static STARTING: RwLock<()> = RwLock::new(());

/// The soft and hard limit of open files that this process had at first. The first use raises the soft one, because
/// this process needs copies of the descriptors of all programs.
pub static FILE_LIMITS: LazyLock<[u64; 2]> = LazyLock::new(|| {
    let (soft, hard) = getrlimit(Resource::RLIMIT_NOFILE).unwrap_or((1024, 1024));
    setrlimit(Resource::RLIMIT_NOFILE, hard, hard).ok();
    [soft, hard]
});

/// A descriptor of this process whose closing a program can notice.
pub struct Fd(Option<OwnedFd>);

impl From<OwnedFd> for Fd {
    fn from(fd: OwnedFd) -> Fd {
        Fd(Some(fd))
    }
}

impl AsFd for Fd {
    fn as_fd(&self) -> BorrowedFd<'_> {
        self.0.as_ref().expect("the descriptor is open until it is dropped").as_fd()
    }
}

impl Fd {
    pub fn raw(&self) -> i32 {
        self.as_fd().as_raw_fd()
    }
}

impl Drop for Fd {
    fn drop(&mut self) {
        let _no_start = STARTING.read().unwrap_or_else(PoisonError::into_inner);
        self.0 = None;
    }
}

/// Checks descriptors, and waits up to `micros` for one to be ready. Returns how many are.
pub fn poll(all: &mut [libc::pollfd], micros: u64) -> usize {
    let timeout =
        libc::timespec { tv_sec: (micros / 1_000_000) as i64, tv_nsec: (micros % 1_000_000 * 1000) as i64 };
    loop {
        // SAFETY: the call uses only the entries of `all`, and reads `timeout`.
        match unsafe {
            libc::ppoll(all.as_mut_ptr(), all.len() as libc::nfds_t, &raw const timeout, std::ptr::null())
        } {
            -1 if Errno::last() == Errno::EINTR => {}
            ready => return ready.max(0) as usize,
        }
    }
}

/// A descriptor of a program.
pub struct Descriptor {
    pub kind: Kind,
    pub copy: OnceCell<Fd>,
}

pub enum Kind {
    /// A file, directory or device that never makes a call wait.
    File(FileId),
    /// `/dev/random` or `/dev/urandom`.
    Random,
    Procfs(ProcfsFile),
    /// A pipe or a FIFO.
    Pipe,
    Socket {
        inode: u64,
        /// Whether it leads to a server outside the run that answers, once that is known.
        is_outside: OnceCell<bool>,
    },
    /// An eventfd in place of a signalfd with this set of signals.
    Signals(Cell<u64>),
    /// An eventfd in place of a timerfd with this clock.
    Timer(Clock),
    /// An eventfd, an epoll instance, a terminal or the like.
    Other,
}

/// An open file of procfs.
pub struct ProcfsFile {
    pub path: String,
    /// For a list of mappings, the text that the program has begun to read.
    pub snapshot: RefCell<Option<Rc<[u8]>>>,
}

/// The major number of `/dev/null`, `/dev/random` and their like.
const MEMORY_DEVICES: u32 = 1;

/// The minor numbers of `/dev/random` and `/dev/urandom`.
const RANDOM_DEVICES: [u32; 2] = [8, 9];

impl Kind {
    pub fn of(tracee: Tracee, fd: FdNumber) -> Option<Kind> {
        let link = tracee.in_procfs(format_args!("fd/{}", fd.0));
        let known = link.metadata().ok()?;
        let kind = known.file_type();
        if kind.is_socket() {
            return Some(Kind::Socket { inode: known.ino(), is_outside: OnceCell::new() });
        }
        if kind.is_fifo() {
            return Some(Kind::Pipe);
        }
        if kind.is_char_device() && libc::major(known.rdev()) != MEMORY_DEVICES {
            return Some(Kind::Other);
        }
        if kind.is_char_device() && RANDOM_DEVICES.contains(&libc::minor(known.rdev())) {
            return Some(Kind::Random);
        }
        // An eventfd and its like have no size, as the files of procfs do.
        if known.len() == 0 && known.blocks() == 0 {
            let path = link.read_link().ok()?.to_string_lossy().into_owned();
            if path.starts_with("anon_inode:") || path.starts_with("pidfd:") {
                return Some(Kind::Other);
            }
            if path.starts_with("/proc/") && kind.is_file() {
                return Some(Kind::Procfs(ProcfsFile { path, snapshot: RefCell::new(None) }));
            }
        }
        Some(Kind::File(FileId::of(&known)))
    }

    /// Returns whether only the supervisor knows what the descriptor stands for, so that it must follow its copies.
    pub fn is_emulated(&self) -> bool {
        matches!(self, Kind::Signals(_) | Kind::Timer(_))
    }
}

impl Descriptor {
    pub fn with_copy(kind: Kind, copy: Fd) -> Rc<Descriptor> {
        Rc::new(Descriptor { kind, copy: copy.into() })
    }

    /// Returns the supervisor's copy, which [`crate::Supervisor::copied_descriptor`] has fetched.
    pub fn fd(&self) -> &Fd {
        self.copy.get().expect("the descriptor has been copied")
    }

    pub fn is_blocking(&self) -> bool {
        !self.flags().contains(OFlag::O_NONBLOCK)
    }

    pub fn polled(&self, events: i16) -> libc::pollfd {
        libc::pollfd { fd: self.fd().raw(), events, revents: 0 }
    }

    pub fn is_ready(&self, events: i16) -> bool {
        poll(&mut [self.polled(events)], 0) > 0
    }

    /// Returns the number of bytes that can be read from a socket or a pipe.
    pub fn unread(&self) -> usize {
        let mut count: libc::c_int = 0;
        // SAFETY: the request writes one `int`.
        unsafe { libc::ioctl(self.fd().raw(), libc::FIONREAD, &raw mut count) };
        count as usize
    }

    pub fn flags(&self) -> OFlag {
        fcntl(self.fd(), FcntlArg::F_GETFL).map_or(OFlag::empty(), OFlag::from_bits_retain)
    }

    /// Runs `action` while the descriptor is in non-blocking mode, for the program too.
    pub fn without_waiting<T>(&self, action: impl FnOnce() -> T) -> T {
        let flags = self.flags();
        if flags.contains(OFlag::O_NONBLOCK) {
            return action();
        }
        fcntl(self.fd(), FcntlArg::F_SETFL(flags | OFlag::O_NONBLOCK)).ok();
        let result = action();
        fcntl(self.fd(), FcntlArg::F_SETFL(flags)).ok();
        result
    }

    pub fn add_to_counter(&self, count: u64) {
        nix::unistd::write(self.fd(), &count.to_ne_bytes()).ok();
    }

    /// Sets the counter of an eventfd.
    pub fn set_counter(&self, count: u64) {
        if self.is_ready(libc::POLLIN) {
            nix::unistd::read(self.fd(), &mut [0; 8]).ok();
        }
        if count > 0 {
            self.add_to_counter(count);
        }
    }
}
