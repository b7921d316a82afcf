//! Reads a [`Call`] from the registers. The fields of each variant are written here in the order of the arguments.

use super::call::*;
use crate::arch;
use crate::linux::raw::{Address, Arguments, FdNumber, RawCall};
use crate::state::clocks::{Timeout, Unit};
use crate::state::identity::{Ids, Of};
use nix::errno::Errno;

const F_SETSIG: i32 = 10;
const F_SETOWN_EX: i32 = 15;
const FIOSETOWN: u32 = 0x8901;
const SIOCSPGRP: u32 = 0x8902;

/// The commands of `fcntl` that the supervisor handles.
pub const FCNTL_COMMANDS: [i32; 9] = [
    libc::F_SETLKW,
    libc::F_OFD_SETLKW,
    libc::F_DUPFD,
    libc::F_DUPFD_CLOEXEC,
    libc::F_SETOWN,
    F_SETOWN_EX,
    F_SETSIG,
    libc::F_NOTIFY,
    libc::F_SETLEASE,
];

/// The requests of `ioctl` that the supervisor handles.
pub const IOCTL_REQUESTS: [u32; 2] = [FIOSETOWN, SIOCSPGRP];

impl Call {
    /// Returns `None` for a call that the supervisor leaves to the kernel.
    pub fn of(raw: RawCall) -> Option<Call> {
        let number = raw.number;
        let next = &mut raw.reader();
        // A function takes no argument of a number that a later one knows.
        transfer(number, next)
            .or_else(|| wait(number, next))
            .or_else(|| time(number, next))
            .or_else(|| descriptor(number, next))
            .or_else(|| socket(number, next))
            .or_else(|| file(number, next))
            .or_else(|| signal(number, next).map(Call::Signal))
            .or_else(|| lock(number, next).map(Call::Lock))
            .or_else(|| machine(number, next).map(Call::Machine))
            .or_else(|| identity(number, next).map(Call::Identity))
            .or_else(|| process(number, next))
            .or_else(|| legacy(number, next))
    }
}

impl Arguments {
    fn timespec(&mut self) -> Timeout {
        Timeout::At(self.take(), Unit::Timespec)
    }

    fn path_at(&mut self) -> PathAt {
        PathAt { directory: self.take(), name: self.take() }
    }

    fn path(&mut self) -> PathAt {
        PathAt { directory: FdNumber(libc::AT_FDCWD), name: self.take() }
    }

    fn open_file(&mut self) -> PathAt {
        PathAt { directory: self.take(), name: Address::NULL }
    }

    fn given_address(&mut self) -> GivenAddress {
        GivenAddress { address: self.take(), length: self.take() }
    }

    fn sized_result(&mut self) -> SizedResult {
        SizedResult { buffer: self.take(), length: self.take() }
    }

    fn settings(&mut self) -> Settings {
        Settings { new: self.take(), old: self.take() }
    }

    fn only_old_settings(&mut self) -> Settings {
        Settings { new: Address::NULL, old: self.take() }
    }
}

fn transfer(number: i64, next: &mut Arguments) -> Option<Call> {
    let direction = match number {
        libc::SYS_read | libc::SYS_readv | libc::SYS_recvfrom | libc::SYS_recvmsg | libc::SYS_recvmmsg => {
            Direction::In
        }
        libc::SYS_write | libc::SYS_writev | libc::SYS_sendto | libc::SYS_sendmsg | libc::SYS_sendmmsg => {
            Direction::Out
        }
        libc::SYS_sendfile => return Some(Call::Copy { to: next.take(), may_be_socket: true }),
        libc::SYS_splice | libc::SYS_copy_file_range => {
            return Some(Call::Copy { to: next.skip(2).take(), may_be_socket: false });
        }
        _ => return None,
    };
    let fd = next.take();
    let buffers = match number {
        libc::SYS_readv | libc::SYS_writev => Buffers::Vector { address: next.take(), count: next.take() },
        libc::SYS_recvmsg | libc::SYS_sendmsg => Buffers::Message(next.take()),
        libc::SYS_recvmmsg | libc::SYS_sendmmsg => {
            Buffers::Messages { address: next.take(), count: next.take() }
        }
        _ => Buffers::One { address: next.take(), length: next.take() },
    };
    let flags = if [libc::SYS_read, libc::SYS_readv, libc::SYS_write, libc::SYS_writev].contains(&number) {
        0
    } else {
        next.take()
    };
    let mut transfer = Transfer { direction, fd, buffers, flags, to: None, from: None };
    match number {
        libc::SYS_sendto => transfer.to = Some(next.given_address()).filter(|to| !to.address.is_null()),
        libc::SYS_recvfrom => transfer.from = Some(next.sized_result()).filter(|from| !from.buffer.is_null()),
        _ => {}
    }
    Some(Call::Transfer(transfer))
}

fn wait(number: i64, next: &mut Arguments) -> Option<Call> {
    Some(match number {
        libc::SYS_futex => Call::Futex(Futex {
            address: next.take(),
            operation: next.take(),
            value: next.take(),
            timeout_or_count: next.take(),
            second: next.take(),
            third: next.take(),
        }),
        libc::SYS_sched_yield => Call::Yield,
        libc::SYS_ppoll => Call::Poll {
            entries: next.take(),
            count: next.take(),
            timeout: next.timespec(),
            mask: next.take(),
        },
        libc::SYS_pselect6 => Call::Select {
            count: next.take(),
            sets: [next.take(), next.take(), next.take()],
            timeout: next.timespec(),
            mask_and_size: next.take(),
        },
        libc::SYS_epoll_pwait | libc::SYS_epoll_pwait2 => Call::EpollWait {
            fd: next.take(),
            events: next.take(),
            most: next.take(),
            timeout: if number == libc::SYS_epoll_pwait {
                Timeout::Millis(next.take())
            } else {
                next.timespec()
            },
            mask: next.take(),
        },
        _ => return None,
    })
}

fn time(number: i64, next: &mut Arguments) -> Option<Call> {
    clock(number, next).map(Call::Clock).or_else(|| timer(number, next).map(Call::Timer))
}

fn clock(number: i64, next: &mut Arguments) -> Option<ClockCall> {
    use libc::{CLOCK_MONOTONIC, CLOCK_REALTIME};
    Some(match number {
        libc::SYS_nanosleep => {
            ClockCall::Sleep { clock: CLOCK_MONOTONIC, flags: 0, time: next.take(), remaining: next.take() }
        }
        libc::SYS_clock_nanosleep => ClockCall::Sleep {
            clock: next.take(),
            flags: next.take(),
            time: next.take(),
            remaining: next.take(),
        },
        libc::SYS_clock_gettime => {
            ClockCall::Read { clock: next.take(), result: next.take(), unit: Unit::Timespec }
        }
        libc::SYS_gettimeofday => {
            ClockCall::Read { clock: CLOCK_REALTIME, result: next.take(), unit: Unit::Timeval }
        }
        libc::SYS_clock_settime | libc::SYS_settimeofday => ClockCall::Set,
        libc::SYS_adjtimex => ClockCall::Adjust { clock: CLOCK_REALTIME, timex: next.take() },
        libc::SYS_clock_adjtime => ClockCall::Adjust { clock: next.take(), timex: next.take() },
        _ => return None,
    })
}

fn timer(number: i64, next: &mut Arguments) -> Option<TimerCall> {
    Some(match number {
        libc::SYS_setitimer => TimerCall::Interval { which: next.take(), settings: next.settings() },
        libc::SYS_getitimer => TimerCall::Interval { which: next.take(), settings: next.only_old_settings() },
        libc::SYS_timer_create => {
            TimerCall::Create { clock: next.take(), event: next.take(), result: next.take() }
        }
        libc::SYS_timer_settime => {
            TimerCall::Set { id: next.take(), flags: next.take(), settings: next.settings() }
        }
        libc::SYS_timer_gettime => {
            TimerCall::Set { id: next.take(), flags: 0, settings: next.only_old_settings() }
        }
        libc::SYS_timer_getoverrun => TimerCall::Overruns { id: next.take() },
        libc::SYS_timer_delete => TimerCall::Delete { id: next.take() },
        libc::SYS_timerfd_create => TimerCall::CreateFd { clock: next.take(), flags: next.take() },
        libc::SYS_timerfd_settime => {
            TimerCall::SetFd { fd: next.take(), flags: next.take(), settings: next.settings() }
        }
        libc::SYS_timerfd_gettime => {
            TimerCall::SetFd { fd: next.take(), flags: 0, settings: next.only_old_settings() }
        }
        _ => return None,
    })
}

fn descriptor(number: i64, next: &mut Arguments) -> Option<Call> {
    Some(match number {
        libc::SYS_close => Call::Close(next.take()),
        libc::SYS_close_range => {
            Call::CloseRange { first: next.take(), last: next.take(), flags: next.take() }
        }
        libc::SYS_dup => Call::Duplicate { from: next.take(), to: None },
        libc::SYS_dup3 => Call::Duplicate { from: next.take(), to: Some(next.take()) },
        libc::SYS_fcntl => {
            let fd = next.take();
            match next.take() {
                libc::F_SETLKW => {
                    Call::Lock(LockCall::Record { fd, command: libc::F_SETLK, lock: next.take() })
                }
                libc::F_OFD_SETLKW => {
                    Call::Lock(LockCall::Record { fd, command: libc::F_OFD_SETLK, lock: next.take() })
                }
                libc::F_DUPFD | libc::F_DUPFD_CLOEXEC => Call::Duplicate { from: fd, to: None },
                command if FCNTL_COMMANDS.contains(&command) => Call::Signal(SignalCall::AskForIoSignals),
                _ => return None,
            }
        }
        libc::SYS_ioctl if IOCTL_REQUESTS.contains(&next.skip(1).take()) => {
            Call::Signal(SignalCall::AskForIoSignals)
        }
        _ => return None,
    })
}

fn socket(number: i64, next: &mut Arguments) -> Option<Call> {
    Some(match number {
        libc::SYS_socket => Call::NewSocket { family: next.take(), kind: next.take(), protocol: next.take() },
        libc::SYS_bind => Call::Socket(next.take(), SocketCall::Bind(next.given_address())),
        libc::SYS_listen => Call::Socket(next.take(), SocketCall::Listen),
        libc::SYS_connect => Call::Socket(next.take(), SocketCall::Connect(next.given_address())),
        libc::SYS_accept => {
            Call::Socket(next.take(), SocketCall::Accept { peer: next.sized_result(), flags: 0 })
        }
        libc::SYS_accept4 => {
            Call::Socket(next.take(), SocketCall::Accept { peer: next.sized_result(), flags: next.take() })
        }
        libc::SYS_shutdown => Call::Socket(next.take(), SocketCall::Shutdown { how: next.take() }),
        libc::SYS_getsockname => Call::Socket(next.take(), SocketCall::OwnName(next.sized_result())),
        libc::SYS_getpeername => Call::Socket(next.take(), SocketCall::PeerName(next.sized_result())),
        libc::SYS_getsockopt => Call::Socket(
            next.take(),
            SocketCall::GetOption { level: next.take(), name: next.take(), value: next.sized_result() },
        ),
        libc::SYS_setsockopt => Call::Socket(
            next.take(),
            SocketCall::SetOption {
                level: next.take(),
                name: next.take(),
                value: next.take(),
                length: next.take(),
            },
        ),
        _ => return None,
    })
}

fn file(number: i64, next: &mut Arguments) -> Option<Call> {
    const RENAMEAT: i64 = syscalls::Sysno::renameat as i64;
    Some(match number {
        libc::SYS_pread64 => Call::ReadAt {
            fd: next.take(),
            buffers: Buffers::One { address: next.take(), length: next.take() },
            position: next.take(),
        },
        libc::SYS_preadv | libc::SYS_preadv2 => Call::ReadAt {
            fd: next.take(),
            buffers: Buffers::Vector { address: next.take(), count: next.take() },
            position: next.take(),
        },
        libc::SYS_fsync | libc::SYS_fdatasync => Call::Sync(SyncCall::File(next.take())),
        libc::SYS_msync => Call::Sync(SyncCall::Mapping { address: next.take(), length: next.take() }),
        libc::SYS_sync | libc::SYS_syncfs => Call::Sync(SyncCall::All),
        libc::SYS_fstat => Call::Stat { path: Address::NULL, result: next.skip(1).take(), is_statx: false },
        libc::SYS_newfstatat => {
            Call::Stat { path: next.skip(1).take(), result: next.take(), is_statx: false }
        }
        libc::SYS_statx => {
            Call::Stat { path: next.skip(1).take(), result: next.skip(2).take(), is_statx: true }
        }
        _ => Call::Path(match number {
            libc::SYS_openat => PathCall::Open { path: next.path_at(), flags: next.take() },
            libc::SYS_openat2 => PathCall::OpenHow { path: next.path_at(), how: next.take() },
            libc::SYS_mkdirat | libc::SYS_mknodat => PathCall::Create(next.path_at()),
            libc::SYS_symlinkat => PathCall::Create(next.skip(1).path_at()),
            libc::SYS_unlinkat => PathCall::Remove(next.path_at()),
            RENAMEAT => PathCall::Rename { from: next.path_at(), to: next.path_at(), flags: 0 },
            libc::SYS_renameat2 => {
                PathCall::Rename { from: next.path_at(), to: next.path_at(), flags: next.take() }
            }
            libc::SYS_linkat => PathCall::Link { from: next.path_at(), to: next.path_at() },
            libc::SYS_fchmodat => PathCall::SetRights(next.path_at()),
            libc::SYS_fchmod => PathCall::SetRights(next.open_file()),
            libc::SYS_fchownat => PathCall::SetOwner { path: next.path_at(), owner_position: 2 },
            libc::SYS_fchown => PathCall::SetOwner { path: next.open_file(), owner_position: 1 },
            libc::SYS_truncate => PathCall::Truncate(next.path()),
            libc::SYS_pwrite64 => PathCall::WriteAt {
                fd: next.take(),
                change: Change::Bytes {
                    buffers: Buffers::One { address: next.take(), length: next.take() },
                    position: next.take(),
                },
            },
            libc::SYS_pwritev => PathCall::WriteAt {
                fd: next.take(),
                change: Change::Bytes {
                    buffers: Buffers::Vector { address: next.take(), count: next.take() },
                    position: next.take(),
                },
            },
            libc::SYS_pwritev2 => PathCall::WriteAt { fd: next.take(), change: Change::Flagged },
            libc::SYS_ftruncate | libc::SYS_fallocate => {
                PathCall::WriteAt { fd: next.take(), change: Change::Length }
            }
            libc::SYS_utimensat => {
                PathCall::SetTimes { path: next.path_at(), times: next.take(), unit: Unit::Timespec }
            }
            _ => return None,
        }),
    })
}

fn signal(number: i64, next: &mut Arguments) -> Option<SignalCall> {
    Some(match number {
        libc::SYS_kill | libc::SYS_rt_sigqueueinfo => {
            SignalCall::Send { process: Some(next.take()), signal: next.take() }
        }
        libc::SYS_tgkill | libc::SYS_rt_tgsigqueueinfo => {
            SignalCall::Send { process: Some(next.take()), signal: next.skip(1).take() }
        }
        libc::SYS_tkill | libc::SYS_pidfd_send_signal => {
            SignalCall::Send { process: None, signal: next.skip(1).take() }
        }
        libc::SYS_rt_sigsuspend => SignalCall::Suspend { mask: next.take() },
        libc::SYS_rt_sigtimedwait => SignalCall::Take {
            set: next.take(),
            info: next.take(),
            timeout: next.timespec(),
            set_size: next.take(),
        },
        libc::SYS_signalfd4 => {
            SignalCall::Signalfd { fd: next.take(), set: next.take(), flags: next.skip(1).take() }
        }
        libc::SYS_rt_sigaction if next.take::<i32>() == arch::COUNTER_SIGNAL => {
            SignalCall::SetCounterAction { new: next.take() }
        }
        libc::SYS_mq_notify => SignalCall::AskForIoSignals,
        _ => return None,
    })
}

fn lock(number: i64, next: &mut Arguments) -> Option<LockCall> {
    Some(match number {
        libc::SYS_flock => LockCall::Flock { fd: next.take(), operation: next.take() },
        libc::SYS_semop | libc::SYS_semtimedop => LockCall::Semaphore {
            id: next.take(),
            operations: next.take(),
            count: next.take(),
            timeout: if number == libc::SYS_semop { Timeout::Millis(-1) } else { next.timespec() },
        },
        libc::SYS_msgsnd => {
            LockCall::Send { id: next.take(), message: next.take(), size: next.take(), flags: next.take() }
        }
        libc::SYS_msgrcv => LockCall::Receive {
            id: next.take(),
            message: next.take(),
            size: next.take(),
            kind: next.take(),
            flags: next.take(),
        },
        libc::SYS_mq_timedsend | libc::SYS_mq_timedreceive => LockCall::Queue {
            direction: if number == libc::SYS_mq_timedsend { Direction::Out } else { Direction::In },
            fd: next.take(),
            message: next.take(),
            size: next.take(),
            priority: next.take(),
            deadline: next.take(),
        },
        _ => return None,
    })
}

fn machine(number: i64, next: &mut Arguments) -> Option<MachineCall> {
    Some(match number {
        libc::SYS_getrandom => MachineCall::Random { buffer: next.take(), length: next.take() },
        libc::SYS_sched_getaffinity => {
            MachineCall::GetAffinity { size: next.skip(1).take(), mask: next.take() }
        }
        libc::SYS_sched_setaffinity => MachineCall::SetAffinity,
        libc::SYS_getcpu => MachineCall::Processor { cpu: next.take(), node: next.take() },
        libc::SYS_sysinfo => MachineCall::Sysinfo(next.take()),
        libc::SYS_getrusage => MachineCall::Usage { who: next.take(), result: next.take() },
        libc::SYS_times => MachineCall::Times(next.take()),
        _ => return None,
    })
}

fn identity(number: i64, next: &mut Arguments) -> Option<IdentityCall> {
    let of = match number {
        libc::SYS_getuid
        | libc::SYS_geteuid
        | libc::SYS_getresuid
        | libc::SYS_setuid
        | libc::SYS_setreuid
        | libc::SYS_setresuid
        | libc::SYS_setfsuid => Of::User,
        _ => Of::Group,
    };
    Some(match number {
        libc::SYS_getuid | libc::SYS_getgid => IdentityCall::GetReal(of),
        libc::SYS_geteuid | libc::SYS_getegid => IdentityCall::GetEffective(of),
        libc::SYS_getresuid | libc::SYS_getresgid => {
            IdentityCall::GetEach(of, [next.take(), next.take(), next.take()])
        }
        libc::SYS_setuid | libc::SYS_setgid => IdentityCall::Set(of, next.take()),
        libc::SYS_setreuid | libc::SYS_setregid => {
            IdentityCall::SetRealAndEffective { of, real: next.take(), effective: next.take() }
        }
        libc::SYS_setresuid | libc::SYS_setresgid => {
            IdentityCall::SetEach(of, Ids { real: next.take(), effective: next.take(), saved: next.take() })
        }
        libc::SYS_setfsuid | libc::SYS_setfsgid => IdentityCall::SetForFiles(of),
        libc::SYS_getgroups => IdentityCall::GetGroups { room: next.take(), list: next.take() },
        libc::SYS_setgroups => IdentityCall::SetGroups { count: next.take(), list: next.take() },
        _ => return None,
    })
}

fn process(number: i64, next: &mut Arguments) -> Option<Call> {
    use syscalls::Sysno;
    const NEW_FUTEX_CALLS: [Sysno; 4] =
        [Sysno::futex_waitv, Sysno::futex_wait, Sysno::futex_wake, Sysno::futex_requeue];
    Some(match number {
        libc::SYS_wait4 => Call::WaitForChild(ChildWait::Wait4 {
            id: next.take(),
            status: next.take(),
            options: next.take(),
            usage: next.take(),
        }),
        libc::SYS_waitid => Call::WaitForChild(ChildWait::Waitid {
            kind: next.take(),
            id: next.take(),
            info: next.take(),
            options: next.take(),
            usage: next.take(),
        }),
        libc::SYS_exit => Call::ExitThread,
        libc::SYS_execve => Call::Execute { path: next.take() },
        libc::SYS_execveat => Call::Execute { path: next.skip(1).take() },
        libc::SYS_shmget | libc::SYS_semget | libc::SYS_msgget | libc::SYS_mq_open => Call::NewIpc,
        libc::SYS_prctl if next.take::<i32>() == libc::PR_SET_DUMPABLE => Call::SetDumpable(next.take()),
        libc::SYS_mmap if next.skip(2).take::<i32>() & libc::PROT_EXEC != 0 => {
            Call::MapCode { flags: next.take() }
        }
        // With this call, the kernel would tell a thread its real processor.
        libc::SYS_rseq => Call::Refused { error: Errno::ENOSYS, is_routine: true },
        libc::SYS_io_uring_setup => Call::NewRing,
        // A thread can have only one tracer.
        libc::SYS_ptrace => Call::Refused { error: Errno::EPERM, is_routine: false },
        _ if NEW_FUTEX_CALLS.iter().any(|call| *call as i64 == number) => {
            Call::Refused { error: Errno::ENOSYS, is_routine: false }
        }
        _ => return None,
    })
}

/// Newer architectures lack these calls, because a more general call has replaced each.
#[cfg(target_arch = "aarch64")]
fn legacy(_: i64, _: &mut Arguments) -> Option<Call> {
    None
}

/// Newer architectures lack these calls, because a more general call has replaced each.
#[cfg(target_arch = "x86_64")]
fn legacy(number: i64, next: &mut Arguments) -> Option<Call> {
    const NULL: Address = Address::NULL;
    Some(match number {
        libc::SYS_poll => Call::Poll {
            entries: next.take(),
            count: next.take(),
            timeout: Timeout::Millis(next.take()),
            mask: NULL,
        },
        libc::SYS_select => Call::Select {
            count: next.take(),
            sets: [next.take(), next.take(), next.take()],
            timeout: Timeout::At(next.take(), Unit::Timeval),
            mask_and_size: NULL,
        },
        libc::SYS_epoll_wait => Call::EpollWait {
            fd: next.take(),
            events: next.take(),
            most: next.take(),
            timeout: Timeout::Millis(next.take()),
            mask: NULL,
        },
        libc::SYS_time => Call::Clock(ClockCall::ReadSeconds { result: next.take() }),
        libc::SYS_alarm => Call::Timer(TimerCall::Alarm { seconds: next.take() }),
        libc::SYS_pause => Call::Signal(SignalCall::Suspend { mask: NULL }),
        libc::SYS_signalfd => {
            Call::Signal(SignalCall::Signalfd { fd: next.take(), set: next.take(), flags: 0 })
        }
        libc::SYS_dup2 => Call::Duplicate { from: next.take(), to: Some(next.take()) },
        libc::SYS_stat | libc::SYS_lstat => {
            Call::Stat { path: next.take(), result: next.take(), is_statx: false }
        }
        _ => Call::Path(match number {
            libc::SYS_open => PathCall::Open { path: next.path(), flags: next.take() },
            libc::SYS_creat => {
                PathCall::Open { path: next.path(), flags: libc::O_CREAT | libc::O_WRONLY | libc::O_TRUNC }
            }
            libc::SYS_mkdir | libc::SYS_mknod => PathCall::Create(next.path()),
            libc::SYS_chmod => PathCall::SetRights(next.path()),
            libc::SYS_chown | libc::SYS_lchown => PathCall::SetOwner { path: next.path(), owner_position: 1 },
            libc::SYS_symlink => PathCall::Create(next.skip(1).path()),
            libc::SYS_unlink | libc::SYS_rmdir => PathCall::Remove(next.path()),
            libc::SYS_rename => PathCall::Rename { from: next.path(), to: next.path(), flags: 0 },
            libc::SYS_link => PathCall::Link { from: next.path(), to: next.path() },
            libc::SYS_utimes => {
                PathCall::SetTimes { path: next.path(), times: next.take(), unit: Unit::Timeval }
            }
            libc::SYS_futimesat => {
                PathCall::SetTimes { path: next.path_at(), times: next.take(), unit: Unit::Timeval }
            }
            _ => return None,
        }),
    })
}
