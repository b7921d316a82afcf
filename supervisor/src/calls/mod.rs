//! The system calls that the supervisor handles, and what follows from each.

mod files;
mod futex;
mod io;
mod polls;
mod probes;
mod sockets;
mod system;

pub use files::FileTimes;
pub use futex::FutexWait;

use crate::state::{Next, Thread, Wait};
use crate::timers::{Unit, after, is_wall_clock};
use crate::tracee::Gone;
use crate::{NEVER, Supervisor, Time, arch};
use io::{Buffers, Direction};
use nix::errno::Errno;
use std::sync::LazyLock;

/// What a call has led to.
pub enum Outcome {
    /// It has done something.
    Done(Next),
    /// It has woken another thread, which a thread that polls without waiting may do too.
    Woke(Next),
    /// It has done nothing that shows whether the thread is making progress.
    Unchanged(Next),
    /// It has found nothing to do. A thread that keeps making such calls is slowed down.
    Idle(Next),
    /// It concerns only files, and so takes no time and does not end the thread's turn.
    Free(Next),
    /// The thread lets others run.
    Yield,
    /// The thread waits, at most until this time.
    Wait(Wait, Time),
    Exited,
}

/// Why a call is not handled in the usual way.
pub enum Failed {
    /// It fails with this error.
    Call(Errno),
    /// The kernel executes it as it is, usually to report an error.
    LeftToKernel,
    Gone,
}

impl From<Errno> for Failed {
    fn from(error: Errno) -> Failed {
        if error == Errno::EPERM { Failed::LeftToKernel } else { Failed::Call(error) }
    }
}

impl From<Gone> for Failed {
    fn from(_: Gone) -> Failed {
        Failed::Gone
    }
}

pub type Handled = Result<Outcome, Failed>;

/// Declares [`Call`], with the numbers of the calls that every architecture has.
macro_rules! calls {
    ($($call:ident: $($number:ident)*;)*) => {
        /// A system call, or several that have the same arguments as far as the supervisor reads them.
        #[derive(Copy, Clone, PartialEq, Eq, Debug)]
        pub enum Call { $($call,)* }

        const CALLS: &[(i64, Call)] = &[$($((syscalls::Sysno::$number as i64, Call::$call),)*)*];
    };
}

calls! {
    Futex: futex;
    Yield: sched_yield;
    Nanosleep: nanosleep;
    ClockNanosleep: clock_nanosleep;
    ClockGettime: clock_gettime;
    Gettimeofday: gettimeofday;
    Time: ;

    Poll: ;
    Ppoll: ppoll;
    Select: ;
    Pselect: pselect6;
    EpollWait: ;
    EpollPwait: epoll_pwait;
    EpollPwait2: epoll_pwait2;

    Read: read;
    Readv: readv;
    RecvFrom: recvfrom;
    RecvMsg: recvmsg;
    RecvMmsg: recvmmsg;
    Write: write;
    Writev: writev;
    SendTo: sendto;
    SendMsg: sendmsg;
    SendMmsg: sendmmsg;
    Sendfile: sendfile;
    Splice: splice copy_file_range;
    Close: close;
    CloseRange: close_range;
    Dup: dup3;

    Socket: socket;
    Bind: bind;
    Listen: listen;
    Connect: connect;
    Accept: accept accept4;
    SocketName: getsockname;
    PeerName: getpeername;
    GetOption: getsockopt;
    SetOption: setsockopt;

    Kill: kill rt_sigqueueinfo;
    KillThread: tgkill rt_tgsigqueueinfo;
    KillUnnamed: tkill pidfd_send_signal;
    Pause: ;
    Suspend: rt_sigsuspend;
    Signalfd: ;
    Signalfd4: signalfd4;

    Alarm: ;
    Setitimer: setitimer;
    Getitimer: getitimer;
    TimerCreate: timer_create;
    TimerSet: timer_settime;
    TimerGet: timer_gettime;
    TimerOverrun: timer_getoverrun;
    TimerDelete: timer_delete;
    TimerfdCreate: timerfd_create;
    TimerfdSet: timerfd_settime;
    TimerfdGet: timerfd_gettime;

    Wait4: wait4;
    Waitid: waitid;
    Sigtimedwait: rt_sigtimedwait;
    Flock: flock;
    Fcntl: fcntl;
    Semop: semop;
    Semtimedop: semtimedop;
    Msgsnd: msgsnd;
    Msgrcv: msgrcv;

    Stat: fstat;
    StatAt: newfstatat;
    Statx: statx;

    Getrandom: getrandom;
    GetAffinity: sched_getaffinity;
    SetAffinity: sched_setaffinity;
    Getcpu: getcpu;
    Sysinfo: sysinfo;
    Getrusage: getrusage;
    Times: times;
    Prctl: prctl;
    Exit: exit;
    Exec: execve execveat;
    // Programs do without these, as they must on older kernels.
    Absent: io_uring_setup rseq futex_waitv futex_wait futex_wake futex_requeue;
}

/// Returns the calls before which a thread stops.
pub fn all_calls() -> impl Iterator<Item = (i64, Call)> {
    CALLS.iter().chain(arch::LEGACY_CALLS).copied()
}

/// Returns the name of a system call.
pub fn name_of(number: i64) -> String {
    syscalls::Sysno::new(number as usize)
        .map_or_else(|| number.to_string(), |call| format!("`{}`", call.name()))
}

fn call_of(number: i64) -> Option<Call> {
    static BY_NUMBER: LazyLock<[Option<Call>; 512]> = LazyLock::new(|| {
        std::array::from_fn(|wanted| {
            all_calls().find(|(number, _)| *number == wanted as i64).map(|(_, call)| call)
        })
    });
    *BY_NUMBER.get(number as usize)?
}

pub fn error(error: Errno) -> Next {
    Next::Return(-(error as i64))
}

impl Supervisor {
    /// Handles the call before which a thread has stopped, for the first time or after a wait.
    pub(crate) fn handle_call(&mut self, thread: &mut Thread) -> Result<Outcome, Gone> {
        // A program's own filter may stop it at other calls too.
        let handled = call_of(thread.registers.number())
            .map_or(Err(Failed::LeftToKernel), |call| self.dispatch(thread, call));
        match handled {
            Ok(outcome) => Ok(outcome),
            Err(Failed::Call(errno)) => Ok(Outcome::Idle(error(errno))),
            Err(Failed::LeftToKernel) => Ok(Outcome::Free(Next::Execute)),
            Err(Failed::Gone) => Err(Gone),
        }
    }

    /// Handles a thread whose wait has timed out, or whose call must be handled again.
    pub(crate) fn end_wait(&mut self, thread: &mut Thread, wait: Wait) -> Result<Outcome, Gone> {
        let result = match wait {
            Wait::Sleep { .. } => 0,
            Wait::Futex(_) => -i64::from(libc::ETIMEDOUT),
            Wait::Descriptors { on_timeout: Some(result), .. } => result,
            Wait::Descriptors { .. } | Wait::Change | Wait::Retry => return self.handle_call(thread),
            Wait::Signal { .. } | Wait::Vfork(_) => unreachable!("these waits have no deadline"),
        };
        thread.timeouts += 1;
        Ok(Outcome::Unchanged(Next::Return(result)))
    }

    fn dispatch(&mut self, thread: &mut Thread, call: Call) -> Handled {
        let (tracee, now, [a, b, c, d, e, f]) = (thread.tracee, self.now, thread.registers.arguments());
        let millis = |timeout: u64| {
            Ok(u64::try_from(timeout as i32).ok().map(|millis| after(now, millis * 1_000_000)))
        };
        let relative = |address: u64, unit: Unit| {
            (address != 0).then(|| Ok(after(now, unit.read(tracee, address)?))).transpose()
        };
        let mask =
            |address: u64| (address != 0).then(|| tracee.words(address).map(|[mask]| mask)).transpose();
        match call {
            Call::Futex => self.futex(thread),
            Call::Yield => Ok(Outcome::Yield),
            Call::Nanosleep => Ok(sleep(thread, after(now, Unit::Timespec.read(tracee, a)?), b, now)),
            Call::ClockNanosleep if b as i32 & libc::TIMER_ABSTIME != 0 => {
                Ok(sleep(thread, self.time_of(Unit::Timespec.read(tracee, c)?, is_wall_clock(a)), 0, now))
            }
            Call::ClockNanosleep => Ok(sleep(thread, after(now, Unit::Timespec.read(tracee, c)?), d, now)),
            Call::ClockGettime => self.read_clock(thread, b, (is_wall_clock(a), Unit::Timespec)),
            Call::Gettimeofday => self.read_clock(thread, a, (true, Unit::Timeval)),
            Call::Time => self.read_seconds(thread, a),

            Call::Poll => thread.deadline_or(|_| millis(c)).and_then(|_| self.poll(thread, None)),
            Call::Ppoll => {
                thread.deadline_or(|_| relative(c, Unit::Timespec)).and_then(|_| self.poll(thread, mask(d)?))
            }
            Call::Select => thread
                .deadline_or(|_| relative(e, Unit::Timeval))
                .and_then(|_| self.select(thread, Unit::Timeval, None)),
            Call::Pselect => {
                thread.deadline_or(|_| relative(e, Unit::Timespec))?;
                // The last argument points to the address and the size of the mask.
                self.select(thread, Unit::Timespec, mask(mask(f)?.unwrap_or(0))?)
            }
            Call::EpollWait => thread.deadline_or(|_| millis(d)).and_then(|_| self.epoll_wait(thread, None)),
            Call::EpollPwait => {
                thread.deadline_or(|_| millis(d)).and_then(|_| self.epoll_wait(thread, mask(e)?))
            }
            Call::EpollPwait2 => thread
                .deadline_or(|_| relative(d, Unit::Timespec))
                .and_then(|_| self.epoll_wait(thread, mask(e)?)),

            Call::Read => self.transfer(thread, Direction::In, Buffers::One(b, c), 0),
            Call::Readv => self.transfer(thread, Direction::In, Buffers::Vector(b, c), 0),
            Call::RecvFrom => self.transfer_with_address(thread, Direction::In),
            Call::RecvMsg => self.transfer(thread, Direction::In, Buffers::Message(b), c),
            Call::RecvMmsg => self.transfer(thread, Direction::In, Buffers::Messages, d),
            Call::Write => self.transfer(thread, Direction::Out, Buffers::One(b, c), 0),
            Call::Writev => self.transfer(thread, Direction::Out, Buffers::Vector(b, c), 0),
            Call::SendTo => self.transfer_with_address(thread, Direction::Out),
            Call::SendMsg => self.transfer(thread, Direction::Out, Buffers::Message(b), c),
            Call::SendMmsg => self.transfer(thread, Direction::Out, Buffers::Messages, d),
            Call::Sendfile => self.copy_to(thread, a, call),
            Call::Splice => self.copy_to(thread, c, call),
            Call::Close => self.forget(thread, a, a),
            Call::CloseRange if c as u32 & libc::CLOSE_RANGE_CLOEXEC != 0 => Err(Failed::LeftToKernel),
            Call::CloseRange => self.forget(thread, a, b),
            Call::Dup => self.forget(thread, b, b),

            Call::Socket => self.socket(thread),
            Call::Bind => self.bind(thread),
            Call::Listen => self.listen_on(thread),
            Call::Connect => self.connect(thread),
            Call::Accept => self.accept(thread),
            Call::SocketName | Call::PeerName => self.socket_name(thread, call == Call::PeerName),
            Call::GetOption => self.get_option(thread),
            Call::SetOption => self.set_option(thread),

            Call::Kill => self.send_signal(thread, Some(a), b),
            Call::KillThread => self.send_signal(thread, Some(a), c),
            Call::KillUnnamed => self.send_signal(thread, None, b),
            Call::Pause => Ok(Outcome::Wait(Wait::Signal { mask: None }, NEVER)),
            Call::Suspend => Ok(Outcome::Wait(Wait::Signal { mask: mask(a)? }, NEVER)),
            Call::Signalfd => self.signalfd(thread, 0),
            Call::Signalfd4 => self.signalfd(thread, d),

            Call::Alarm => self.alarm(thread, a as u32),
            Call::Setitimer => self.interval_timer(thread, a, [b, c]),
            Call::Getitimer => self.interval_timer(thread, a, [0, b]),
            Call::TimerCreate => self.create_timer(thread),
            Call::TimerSet => self.set_timer(thread, b, [c, d]),
            Call::TimerGet => self.set_timer(thread, 0, [0, b]),
            Call::TimerOverrun => self.set_timer(thread, 0, [0, 0]),
            Call::TimerDelete => self.delete_timer(thread),
            Call::TimerfdCreate => {
                self.execute_as(thread, libc::SYS_eventfd2, [0, b, 0, 0, 0, 0])?;
                Ok(Outcome::Done(Next::Continue(0)))
            }
            Call::TimerfdSet => self.set_timerfd(thread, b, [c, d]),
            Call::TimerfdGet => self.set_timerfd(thread, 0, [0, b]),

            Call::Wait4 | Call::Waitid => self.wait_for_child(thread, call),
            Call::Sigtimedwait => {
                thread.deadline_or(|_| relative(c, Unit::Timespec)).and_then(|_| self.wait_for_signal(thread))
            }
            Call::Semtimedop => thread
                .deadline_or(|_| relative(d, Unit::Timespec))
                .and_then(|_| self.wait_for_lock(thread, call)),
            Call::Flock | Call::Fcntl | Call::Semop | Call::Msgsnd | Call::Msgrcv => {
                self.wait_for_lock(thread, call)
            }

            Call::Stat => self.stat(thread, b, false),
            Call::StatAt => self.stat(thread, c, false),
            Call::Statx => self.stat(thread, e, true),

            Call::Getrandom => self.fill_randomly(thread, &[(a, b as usize)]),
            Call::GetAffinity
            | Call::SetAffinity
            | Call::Getcpu
            | Call::Sysinfo
            | Call::Getrusage
            | Call::Times => self.describe_machine(thread, call),
            Call::Exit => Ok(self.exit_thread(thread)?),
            // Only root could examine a process that is not dumpable.
            Call::Prctl if (a as i32, b) == (libc::PR_SET_DUMPABLE, 0) => Ok(Outcome::Free(Next::Return(0))),
            Call::Prctl | Call::Exec => Err(Failed::LeftToKernel),
            Call::Absent => Ok(Outcome::Free(error(Errno::ENOSYS))),
        }
    }
}

fn sleep(thread: &mut Thread, until: Time, remaining: u64, now: Time) -> Outcome {
    thread.deadline = Some(until);
    if until <= now { Outcome::Yield } else { Outcome::Wait(Wait::Sleep { remaining }, until) }
}
