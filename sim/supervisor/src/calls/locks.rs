//! The calls that wait for a lock, a semaphore or a message queue. The thread makes the form of its call that cannot
//! wait, and makes it again when that may succeed.

use super::call::LockCall;
use super::outcome::{Failed, Handled, Outcome, error, is_error};
use crate::linux::raw::{Address, FdNumber, RawCall, raw_call};
use crate::state::clocks::Clock;
use crate::state::{Next, ProcessId, Thread, Wait};
use crate::{Supervisor, Time};
use nix::errno::Errno;
use std::collections::BTreeSet;
use std::mem::offset_of;

/// How often a thread tries to get a lock, a semaphore or a message.
const RETRY_INTERVAL: Time = 10_000;

/// The most operations of one `semop` that are examined. The kernel allows 500 by default.
const MOST_OPERATIONS: usize = 4096;

/// Returns the form of a call that cannot wait, unless the call is that already. A timeout of 0 is at `no_time`.
fn without_waiting(thread: &Thread, call: LockCall, no_time: Address) -> Result<Option<RawCall>, Errno> {
    Ok(Some(match call {
        LockCall::Flock { operation, .. } if operation & libc::LOCK_NB != 0 => return Ok(None),
        LockCall::Send { flags, .. } | LockCall::Receive { flags, .. } if flags & libc::IPC_NOWAIT != 0 => {
            return Ok(None);
        }
        LockCall::Semaphore { operations, count, .. } if never_waits(thread, operations, count)? => {
            return Ok(None);
        }
        LockCall::Flock { fd, operation } => raw_call!(SYS_flock, fd, operation | libc::LOCK_NB),
        LockCall::Record { fd, command, lock } => raw_call!(SYS_fcntl, fd, command, lock),
        LockCall::Semaphore { id, operations, count, .. } => {
            raw_call!(SYS_semtimedop, id, operations, count, no_time)
        }
        LockCall::Send { id, message, size, flags } => {
            raw_call!(SYS_msgsnd, id, message, size, flags | libc::IPC_NOWAIT)
        }
        LockCall::Receive { id, message, size, kind, flags } => {
            raw_call!(SYS_msgrcv, id, message, size, kind, flags | libc::IPC_NOWAIT)
        }
        LockCall::Queue { fd, message, size, priority, .. } => {
            let arguments = raw_call!(SYS_mq_timedsend, fd, message, size, priority, no_time).arguments;
            RawCall { number: thread.call.registers.call().number, arguments }
        }
    }))
}

/// Returns whether all operations of a `semop` call have the flag IPC_NOWAIT.
fn never_waits(thread: &Thread, operations: Address, count: usize) -> Result<bool, Errno> {
    const FLAGS: usize = offset_of!(libc::sembuf, sem_flg);
    let bytes = thread.tracee.bytes(operations, size_of::<libc::sembuf>() * count.min(MOST_OPERATIONS))?;
    let mut flags =
        bytes.chunks(size_of::<libc::sembuf>()).map(|one| i16::from_ne_bytes([one[FLAGS], one[FLAGS + 1]]));
    Ok(flags.all(|flags| i32::from(flags) & libc::IPC_NOWAIT != 0))
}

impl Supervisor {
    pub(super) fn wait_for_lock(&mut self, thread: &mut Thread, call: LockCall) -> Handled {
        let mut queue = None;
        match call {
            LockCall::Semaphore { timeout, .. } => self.set_deadline(thread, timeout)?,
            LockCall::Queue { direction, fd, deadline, .. } => {
                thread.call.deadline = Some(self.absolute_deadline(thread, deadline, &Clock::Wall)?);
                queue = Some((self.copied_descriptor(thread, fd)?, direction.event()));
            }
            _ => {}
        }
        thread.tracee.put_words(thread.scratch(), [0, 0])?;
        let Some(attempt) = without_waiting(thread, call, thread.scratch())? else {
            let is_on_file = matches!(call, LockCall::Flock { .. });
            return if is_on_file { Err(Failed::LeftToKernel) } else { Ok(Outcome::Idle(Next::Execute)) };
        };
        let result = self.execute_as(thread, attempt)?;
        let busy: &[Errno] = match call {
            LockCall::Record { .. } => &[Errno::EAGAIN, Errno::EACCES],
            LockCall::Receive { .. } => &[Errno::ENOMSG],
            LockCall::Queue { .. } => &[Errno::ETIMEDOUT],
            LockCall::Flock { .. } | LockCall::Semaphore { .. } | LockCall::Send { .. } => &[Errno::EAGAIN],
        };
        if !busy.iter().any(|errno| is_error(result, *errno)) {
            return Ok(Outcome::Free(Next::Continue));
        }
        if thread.deadline() <= self.now {
            return Ok(Outcome::Idle(Next::Continue));
        }
        let holder = match call {
            LockCall::Record { fd, command: libc::F_SETLK, lock } => self.holder_of(thread, fd, lock)?,
            _ => None,
        };
        self.repeat_call(thread)?;
        let retry_at = thread.deadline().min(self.now + RETRY_INTERVAL);
        Ok(match (queue, holder) {
            (Some(queue), _) => Outcome::Wait(
                Wait::Descriptors { all: vec![queue], on_timeout: None, mask: None },
                thread.deadline(),
            ),
            (None, Some(holder)) if self.waits_for(holder, thread.process) => {
                Outcome::Idle(error(Errno::EDEADLK))
            }
            (None, Some(holder)) => Outcome::Wait(Wait::Lock { holder }, retry_at),
            (None, None) => Outcome::Wait(Wait::Retry, retry_at),
        })
    }

    /// Returns the process whose record lock keeps a thread from getting `lock`. The thread is at the end of a call.
    fn holder_of(
        &mut self,
        thread: &Thread,
        fd: FdNumber,
        lock: Address,
    ) -> Result<Option<ProcessId>, Failed> {
        let tracee = thread.tracee;
        let copy = thread.scratch();
        if tracee.bytes(lock, size_of::<libc::flock>()).and_then(|bytes| tracee.write(copy, &bytes)).is_err()
        {
            return Ok(None);
        }
        self.after_call(thread, |caller| caller.call(raw_call!(SYS_fcntl, fd, libc::F_GETLK, copy)))?;
        let holder = tracee.int(copy + offset_of!(libc::flock, l_pid)).ok();
        Ok(holder.and_then(|id| self.process_seen_as(thread, id as i32)))
    }

    /// Returns whether the process `first` waits for a record lock of `last`, directly or through others.
    fn waits_for(&self, first: ProcessId, last: ProcessId) -> bool {
        let mut seen = BTreeSet::new();
        let mut remaining = vec![first];
        while let Some(process) = remaining.pop() {
            for thread in self.threads.iter().filter(|thread| thread.process == process) {
                if let Next::Wait(Wait::Lock { holder }) = thread.next
                    && seen.insert(holder)
                {
                    remaining.push(holder);
                }
            }
        }
        seen.contains(&last)
    }
}
