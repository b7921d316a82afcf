//! What a new process does before it executes its command.
//!
//! Until then it shares this process's memory, as with `posix_spawn`, because a copy of that memory would slow down the
//! caller at every start. So a step has all its data ready, allocates nothing, and only makes system calls.

use crate::arch::system_call;
use crate::linux::raw::{Word, raw_call};
use crate::linux::tracee::field;
use libc::c_char;
use std::ffi::{CStr, CString, OsStr};
use std::os::fd::RawFd;
use std::os::unix::ffi::OsStrExt;

pub enum Step {
    Close(RawFd),
    /// Reads a byte. It fails if the pipe is closed without one.
    AwaitByte(RawFd),
    Duplicate {
        from: RawFd,
        to: RawFd,
    },
    /// Closes all descriptors but the standard ones. They are all below `bound`.
    CloseOthers {
        bound: RawFd,
    },
    WriteFile {
        path: &'static CStr,
        content: String,
    },
    /// Opens a directory as the descriptor `fd`, through which it can be reached after something is mounted on it.
    HoldDirectory {
        path: CString,
        fd: RawFd,
    },
    /// Enters the namespace that has this path in procfs.
    Enter(CString),
    Mount {
        source: CString,
        target: CString,
        kind: &'static CStr,
        flags: u64,
    },
    Overlay {
        target: CString,
        options: CString,
    },
    /// Applies to a mount, and to all below it.
    MakeReadOnly(CString),
    /// Makes the mount `new` the root, and moves the present root to `old`.
    PivotRoot {
        new: CString,
        old: CString,
    },
    /// Unmounts a tree, and removes its mount point.
    Detach(CString),
    SetHostName(String),
    /// Creates a file in place of whatever has its path.
    ReplaceFile {
        path: &'static CStr,
        content: Vec<u8>,
    },
    MakeDirectory(CString),
    MakeFile(CString),
    SetRights {
        path: &'static CStr,
        mode: u32,
    },
    MakeLink {
        path: CString,
        target: CString,
    },
    ChangeDirectory(CString),
    NewSession,
    /// Sets the soft and the hard limit of open files.
    LimitFiles([u64; 2]),
    /// Sets the most bytes of a file that the process writes. It then ends without a core dump.
    LimitFileSize(u64),
    DefaultSignalActions,
    UnblockSignals,
    FixAddresses,
    Control {
        option: i32,
        value: i32,
    },
    Filter(seccompiler::BpfProgram),
    Execute {
        path: CString,
        arguments: Strings,
        environment: Strings,
    },
}

/// A list of strings as `execve` takes it.
pub struct Strings {
    /// Points into `_strings`, and ends with null.
    pointers: Vec<*const c_char>,
    _strings: Vec<CString>,
}

impl Strings {
    pub fn new(strings: Vec<CString>) -> Strings {
        let pointers = strings.iter().map(|one| one.as_ptr()).chain([std::ptr::null()]).collect();
        Strings { pointers, _strings: strings }
    }
}

/// Returns a path that the system has given, and that therefore has no null byte.
pub fn c_path(path: impl AsRef<OsStr>) -> CString {
    CString::new(path.as_ref().as_bytes()).expect("a path has no null byte")
}

impl<T> Word for *const T {
    fn from_word(word: u64) -> *const T {
        std::ptr::with_exposed_provenance(word as usize)
    }

    fn to_word(self) -> u64 {
        self.expose_provenance() as u64
    }
}

impl Step {
    pub fn close_others() -> Step {
        let status = std::fs::read_to_string("/proc/self/status").unwrap_or_default();
        let table_size = field(&status, "FDSize").and_then(|size| size.parse().ok()).unwrap_or(1024);
        // Other threads may still open descriptors.
        Step::CloseOthers { bound: table_size + 256 }
    }

    /// Shows `source` at `target`, without the mounts below it.
    pub fn bind(source: impl AsRef<OsStr>, target: impl AsRef<OsStr>) -> Step {
        Step::Mount { source: c_path(source), target: c_path(target), kind: c"", flags: libc::MS_BIND }
    }

    /// Like [`Step::bind`], with those mounts.
    pub fn bind_tree(source: impl AsRef<OsStr>, target: impl AsRef<OsStr>) -> Step {
        let flags = libc::MS_BIND | libc::MS_REC;
        Step::Mount { source: c_path(source), target: c_path(target), kind: c"", flags }
    }

    /// Mounts an empty file system in memory.
    pub fn mount_memory(target: impl AsRef<OsStr>) -> Step {
        let flags = libc::MS_NOSUID | libc::MS_NODEV;
        Step::Mount { source: c"shm".into(), target: c_path(target), kind: c"tmpfs", flags }
    }

    /// Changes how a mount propagates.
    pub fn mount_flags(target: &str, flags: u64) -> Step {
        Step::Mount { source: c"none".into(), target: c_path(target), kind: c"", flags }
    }

    /// Returns the result of the step's last system call, which is a negated error if it has failed.
    ///
    /// # Safety
    /// The calling process must have its own descriptors and signal actions, and must not need the ones it has.
    pub unsafe fn take(&self) -> i64 {
        const SIGNAL_SET_SIZE: usize = 8;
        let here = libc::AT_FDCWD;
        // SAFETY: each address below is that of a field of the step or of a local variable, which has the type that
        // the call expects. Only `read` writes to memory, and its buffer is mutable.
        let call = |call| unsafe { system_call(call) };
        let write = |path: &CStr, flags: i32, content: &[u8]| {
            let file = call(raw_call!(SYS_openat, here, path.as_ptr(), flags, 0o644));
            if file < 0 {
                return file;
            }
            let written = call(raw_call!(SYS_write, file, content.as_ptr(), content.len()));
            call(raw_call!(SYS_close, file));
            written
        };
        match self {
            Step::Close(fd) => call(raw_call!(SYS_close, *fd)),
            Step::AwaitByte(fd) => {
                let mut byte = 0u8;
                let read = call(raw_call!(SYS_read, *fd, (&raw mut byte).cast_const(), 1));
                if read == 0 { -i64::from(libc::EPIPE) } else { read }
            }
            Step::Duplicate { from, to } => call(raw_call!(SYS_dup3, *from, *to, 0)),
            Step::CloseOthers { bound } => {
                // Some containers refuse this call.
                if call(raw_call!(SYS_close_range, 3, u32::MAX, 0)) < 0 {
                    for fd in 3..*bound {
                        call(raw_call!(SYS_close, fd));
                    }
                }
                0
            }
            Step::WriteFile { path, content } => write(path, libc::O_WRONLY, content.as_bytes()),
            Step::ReplaceFile { path, content } => {
                call(raw_call!(SYS_unlinkat, here, path.as_ptr(), 0));
                write(path, libc::O_WRONLY | libc::O_CREAT | libc::O_EXCL, content)
            }
            Step::HoldDirectory { path, fd } => {
                let opened =
                    call(raw_call!(SYS_openat, here, path.as_ptr(), libc::O_PATH | libc::O_DIRECTORY));
                if opened < 0 {
                    return opened;
                }
                let moved = call(raw_call!(SYS_dup3, opened, *fd, libc::O_CLOEXEC));
                call(raw_call!(SYS_close, opened));
                moved
            }
            Step::Enter(path) => {
                let namespace = call(raw_call!(SYS_openat, here, path.as_ptr(), libc::O_RDONLY));
                if namespace < 0 {
                    return namespace;
                }
                let entered = call(raw_call!(SYS_setns, namespace, 0));
                call(raw_call!(SYS_close, namespace));
                entered
            }
            Step::Mount { source, target, kind, flags } => {
                call(raw_call!(SYS_mount, source.as_ptr(), target.as_ptr(), kind.as_ptr(), *flags))
            }
            Step::Overlay { target, options } => {
                let kind = c"overlay".as_ptr();
                call(raw_call!(SYS_mount, kind, target.as_ptr(), kind, 0, options.as_ptr()))
            }
            Step::MakeReadOnly(path) => {
                // The kernel's struct has the attributes to set, those to clear, the propagation and a namespace.
                let change = [libc::MOUNT_ATTR_RDONLY, 0, 0, 0];
                let size = size_of_val(&change);
                call(raw_call!(
                    SYS_mount_setattr,
                    here,
                    path.as_ptr(),
                    libc::AT_RECURSIVE,
                    change.as_ptr(),
                    size
                ))
            }
            Step::PivotRoot { new, old } => call(raw_call!(SYS_pivot_root, new.as_ptr(), old.as_ptr())),
            Step::Detach(path) => {
                call(raw_call!(SYS_umount2, path.as_ptr(), libc::MNT_DETACH));
                call(raw_call!(SYS_unlinkat, here, path.as_ptr(), libc::AT_REMOVEDIR))
            }
            Step::SetHostName(name) => call(raw_call!(SYS_sethostname, name.as_ptr(), name.len())),
            Step::MakeDirectory(path) => call(raw_call!(SYS_mkdirat, here, path.as_ptr(), 0o755)),
            Step::MakeFile(path) => call(raw_call!(SYS_mknodat, here, path.as_ptr(), libc::S_IFREG | 0o644)),
            Step::SetRights { path, mode } => call(raw_call!(SYS_fchmodat, here, path.as_ptr(), *mode)),
            Step::MakeLink { path, target } => {
                call(raw_call!(SYS_symlinkat, target.as_ptr(), here, path.as_ptr()))
            }
            Step::ChangeDirectory(path) => call(raw_call!(SYS_chdir, path.as_ptr())),
            Step::NewSession => call(raw_call!(SYS_setsid)),
            Step::LimitFiles(limits) => {
                call(raw_call!(SYS_prlimit64, 0, libc::RLIMIT_NOFILE, limits.as_ptr()))
            }
            Step::LimitFileSize(bytes) => {
                let none = [0u64; 2];
                call(raw_call!(SYS_prlimit64, 0, libc::RLIMIT_CORE, none.as_ptr()));
                let limits = [*bytes; 2];
                call(raw_call!(SYS_prlimit64, 0, libc::RLIMIT_FSIZE, limits.as_ptr()))
            }
            Step::DefaultSignalActions => {
                // The kernel's struct has the handler, the flags, the restorer and the mask.
                let action = [libc::SIG_DFL, 0, 0, 0];
                for signal in 1..=64 {
                    call(raw_call!(SYS_rt_sigaction, signal, action.as_ptr(), 0, SIGNAL_SET_SIZE));
                }
                0
            }
            Step::UnblockSignals => {
                let none = 0u64;
                call(raw_call!(SYS_rt_sigprocmask, libc::SIG_SETMASK, &raw const none, 0, SIGNAL_SET_SIZE))
            }
            Step::FixAddresses => call(raw_call!(SYS_personality, libc::ADDR_NO_RANDOMIZE)),
            Step::Control { option, value } => call(raw_call!(SYS_prctl, *option, *value)),
            Step::Filter(filter) => {
                let program =
                    libc::sock_fprog { len: filter.len() as u16, filter: filter.as_ptr().cast_mut().cast() };
                let flags = libc::SECCOMP_FILTER_FLAG_SPEC_ALLOW;
                call(raw_call!(SYS_seccomp, libc::SECCOMP_SET_MODE_FILTER, flags, &raw const program))
            }
            Step::Execute { path, arguments, environment } => call(raw_call!(
                SYS_execve,
                path.as_ptr(),
                arguments.pointers.as_ptr(),
                environment.pointers.as_ptr()
            )),
        }
    }
}

/// Steps in their order, each with what follows if it fails.
pub type Script = Vec<(Step, OnFailure)>;

#[derive(Copy, Clone)]
pub enum OnFailure {
    Continue,
    /// The process continues, and the supervisor learns of the failure.
    Report,
    /// The process ends. The text names what the system has refused.
    End(&'static str),
}
