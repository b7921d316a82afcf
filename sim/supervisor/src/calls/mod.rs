//! The system calls that the supervisor handles, and what follows from each.

mod addresses;
mod call;
mod children;
mod connect;
mod decode;
mod fifos;
mod futex;
mod identity;
mod io;
mod locks;
mod lookups;
mod mappings;
mod mounts;
mod options;
mod outcome;
mod outside;
mod paths;
mod polls;
mod procfs;
mod real_sockets;
mod rings;
mod signals;
mod stat;
mod syncs;
mod system;
mod tables;
mod tcp;
mod time;
mod timers;

pub use call::{Buffers, Call, Direction, PathCall, SocketCall};
pub use decode::{FCNTL_COMMANDS, IOCTL_REQUESTS};
pub use lookups::looks_up;
pub use outcome::Outcome;
pub use rings::Rings;

use crate::linux::raw::FdNumber;
use crate::linux::tracee::Gone;
use crate::state::caveat::Caveat;
use crate::state::clocks::Unit;
use crate::state::descriptors::Kind;
use crate::state::{Next, Thread, Wait};
use crate::{NEVER, Supervisor, arch};
use nix::errno::Errno;
use outcome::{Failed, Handled, error};

impl Supervisor {
    /// Handles the call before which a thread has stopped, for the first time or after a wait.
    pub(crate) fn handle_call(&mut self, thread: &mut Thread, call: Call) -> Result<Outcome, Gone> {
        match self.dispatch(thread, call) {
            Ok(outcome) => Ok(outcome),
            Err(Failed::Call(errno)) => Ok(Outcome::Idle(error(errno))),
            Err(Failed::LeftToKernel) => Ok(Outcome::Free(Next::Execute)),
            Err(Failed::Unreadable) => {
                self.caveats.insert(Caveat::Unreadable(thread.name()));
                Ok(Outcome::Free(Next::Execute))
            }
            Err(Failed::Gone) => Err(Gone),
        }
    }

    /// Handles a thread whose wait has timed out, or whose call must be handled again.
    pub(crate) fn end_wait(&mut self, thread: &mut Thread, wait: Wait) -> Result<Outcome, Gone> {
        let result = match wait {
            Wait::Sleep { .. } => 0,
            Wait::Futex(_) => -i64::from(libc::ETIMEDOUT),
            Wait::Descriptors { on_timeout: Some(result), .. } => result,
            Wait::Descriptors { .. } | Wait::Change | Wait::Lock { .. } | Wait::Retry => {
                return self.handle_call(thread, waiting_call(thread));
            }
            Wait::Signal { .. } | Wait::Vfork(_) => unreachable!("these waits have no deadline"),
        };
        thread.timeouts += 1;
        Ok(Outcome::Unchanged(Next::Return(result)))
    }

    /// Handles a thread that waits, and has a signal to receive.
    pub(crate) fn interrupt_wait(&mut self, thread: &mut Thread, mut wait: Wait) -> Result<Outcome, Gone> {
        let call = waiting_call(thread);
        // As in Linux, a call that can finish does so before the signal arrives.
        if matches!(wait, Wait::Descriptors { .. } | Wait::Change | Wait::Lock { .. } | Wait::Retry) {
            match self.handle_call(thread, call)? {
                Outcome::Wait(again, _) => wait = again,
                outcome => return Ok(outcome),
            }
        }
        let nanos_left = thread.deadline().saturating_sub(self.now).saturating_mul(1000);
        let next = match wait {
            Wait::Sleep { remaining } => {
                Unit::Timespec.write(thread.tracee, remaining, nanos_left).ok();
                error(Errno::EINTR)
            }
            // The C library takes any result of this call but a few as success.
            Wait::Futex(futex) if futex.is_lock() => Next::Restart,
            // The kernel would compare an absolute timeout with the real clock.
            Wait::Futex(_) if thread.deadline() != NEVER => error(Errno::EINTR),
            Wait::Vfork(_) => unreachable!("no signal ends this wait"),
            _ if thread.call.transferred > 0 => Next::Return(thread.call.transferred as i64),
            _ => self.interrupt_in_kernel(thread, call, nanos_left)?,
        };
        Ok(Outcome::Unchanged(next))
    }

    fn dispatch(&mut self, thread: &mut Thread, call: Call) -> Handled {
        if matches!(call, Call::Poll { .. } | Call::Select { .. } | Call::EpollWait { .. }) {
            self.on_coping_without_ring(thread.process);
        }
        match call {
            Call::Futex(futex) => self.futex(thread, futex),
            Call::Yield => Ok(Outcome::Yield),
            Call::Clock(call) => self.use_clock(thread, call),
            Call::Timer(call) => self.use_timer(thread, call),
            Call::Poll { entries, count, timeout, mask } => {
                self.set_deadline(thread, timeout)?;
                self.poll(thread, entries, count as usize, thread.tracee.optional_word(mask)?)
            }
            Call::Select { count, sets, timeout, mask_and_size } => {
                self.set_deadline(thread, timeout)?;
                self.select(thread, count, sets, timeout, mask_and_size)
            }
            Call::EpollWait { fd, events, most, timeout, mask } => {
                let is_new = thread.call.deadline.is_none();
                self.set_deadline(thread, timeout)?;
                if is_new {
                    thread.call.deadline =
                        thread.call.deadline.map(|at| crate::state::stalls::end_of_epoll(self.now, at));
                }
                self.epoll_wait(thread, fd, events, most, thread.tracee.optional_word(mask)?)
            }
            Call::Transfer(transfer) => self.transfer(thread, transfer),
            Call::ReadAt { fd, buffers, position } => self.read_at(thread, fd, buffers, position),
            Call::Copy { to, may_be_socket } => self.copy_to(thread, to, may_be_socket),
            Call::Close(fd) => self.close_descriptor(thread, fd),
            Call::CloseRange { flags, .. } if flags & libc::CLOSE_RANGE_CLOEXEC != 0 => {
                Err(Failed::LeftToKernel)
            }
            Call::CloseRange { first, last, .. } => self.close_range(thread, first..=last),
            Call::Duplicate { from, to } => self.duplicate(thread, from, to),
            Call::NewSocket { family, kind, protocol } => self.new_socket(thread, family, kind, protocol),
            Call::Socket(fd, call) => self.use_socket(thread, fd, call),
            Call::Path(call) => self.use_path(thread, call),
            Call::Sync(call) => self.sync(thread, call),
            Call::Stat { path, result, is_statx } => self.stat(thread, path, result, is_statx),
            Call::Signal(call) => self.use_signals(thread, call),
            Call::WaitForChild(wait) => self.wait_for_child(thread, wait),
            Call::Lock(call) => self.wait_for_lock(thread, call),
            Call::Machine(call) => self.describe_machine(thread, call),
            Call::Identity(call) => self.use_identity(thread, call),
            Call::NewIpc => {
                if !self.spawner.has_namespaces {
                    self.caveats.insert(Caveat::SharedIpc);
                }
                Err(Failed::LeftToKernel)
            }
            // Only root could examine a process that is not dumpable.
            Call::SetDumpable(0) => Ok(Outcome::Free(Next::Return(0))),
            Call::MapCode { flags } if flags & libc::MAP_ANONYMOUS == 0 => {
                self.execute(thread)?;
                arch::trap_counter_reads(thread.tracee);
                Ok(Outcome::Free(Next::Continue))
            }
            Call::SetDumpable(_) | Call::MapCode { .. } | Call::Execute { .. } => Err(Failed::LeftToKernel),
            Call::NewRing => Ok(self.refuse_ring(thread)),
            Call::ExitThread => Ok(self.exit_thread(thread)?),
            Call::Refused { error: errno, is_routine: true } => Ok(Outcome::Free(error(errno))),
            Call::Refused { error, is_routine: false } => Ok(self.refuse(thread, error)),
        }
    }

    fn use_socket(&mut self, thread: &mut Thread, fd: FdNumber, call: SocketCall) -> Handled {
        if let SocketCall::Connect(address) = call {
            self.take_back(thread, fd, address)?;
        }
        match self.descriptor(thread, fd)?.kind {
            Kind::Socket { inode, .. } if self.network.sockets.contains_key(&inode) => {
                self.use_tcp(thread, fd, inode, call)
            }
            Kind::Socket { .. } => self.use_real_socket(thread, fd, call),
            _ => Err(Failed::LeftToKernel),
        }
    }
}

fn waiting_call(thread: &Thread) -> Call {
    Call::of(thread.call.registers.call()).expect("only a call that is handled waits")
}
