//! What the handler of a call returns.

use crate::linux::tracee::Gone;
use crate::state::caveat::Caveat;
use crate::state::clocks::Timeout;
use crate::state::{Next, Thread, Wait};
use crate::{Supervisor, Time};
use nix::errno::Errno;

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

impl Outcome {
    /// Returns the outcome of a call that the supervisor has executed with this result.
    pub fn of_executed(result: i64) -> Outcome {
        if result < 0 { Outcome::Idle(Next::Continue) } else { Outcome::Done(Next::Continue) }
    }

    /// Returns whether the kernel can now execute the call without waiting.
    pub fn is_ready(&self) -> bool {
        matches!(
            self,
            Outcome::Done(Next::Execute) | Outcome::Idle(Next::Execute) | Outcome::Woke(Next::Execute)
        )
    }
}

/// Why a call is not handled in the usual way. Unless the thread is gone, it must still be before its call.
pub enum Failed {
    /// The call fails with this error.
    Call(Errno),
    /// The kernel executes it as it is, usually to report an error.
    LeftToKernel,
    /// So it does, because the supervisor may not access the thread's memory.
    Unreadable,
    Gone,
}

impl From<Errno> for Failed {
    fn from(error: Errno) -> Failed {
        match error {
            Errno::EPERM => Failed::Unreadable,
            _ => Failed::Call(error),
        }
    }
}

impl From<Gone> for Failed {
    fn from(_: Gone) -> Failed {
        Failed::Gone
    }
}

pub type Handled = Result<Outcome, Failed>;

pub fn error(error: Errno) -> Next {
    Next::Return(-(error as i64))
}

/// Returns whether this is the result of a call that has failed with `error`.
pub fn is_error(result: i64, error: Errno) -> bool {
    result == -(error as i64)
}

impl Supervisor {
    /// Computes when the current call of a thread times out, unless an earlier attempt has.
    pub(super) fn set_deadline(&self, thread: &mut Thread, timeout: Timeout) -> Result<(), Errno> {
        if thread.call.deadline.is_none() {
            thread.call.deadline = Some(timeout.deadline(thread.tracee, self.now)?);
        }
        Ok(())
    }

    /// Answers a call with an error that it might not get in real time.
    pub(super) fn refuse(&mut self, thread: &Thread, errno: Errno) -> Outcome {
        let call = format!("`{}`", thread.call.registers.call().name());
        self.caveats.insert(Caveat::Refused { call, error: format!("{errno:?}") });
        Outcome::Free(error(errno))
    }
}
