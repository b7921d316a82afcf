//! The calls that wait for a child. The thread makes the form of its call that cannot wait, and makes it again whenever
//! a process has changed.

use super::call::ChildWait;
use super::outcome::{Handled, Outcome};
use crate::linux::raw::{Address, raw_call};
use crate::linux::tracee::{SignalInfo, field};
use crate::state::{JobChange, Next, Thread, Wait};
use crate::{NEVER, Supervisor};
use std::mem::offset_of;

/// The status of `wait4` for a child that has continued.
const CONTINUED: u32 = 0xffff;

/// The children for which a call waits.
#[derive(Copy, Clone)]
enum Wanted {
    Any,
    Process(i32),
    /// The members of a process group, which is the caller's own if the id is 0.
    Group(i32),
    /// One that a pidfd names.
    Other,
}

impl ChildWait {
    fn wanted(self) -> Wanted {
        match self {
            ChildWait::Wait4 { id: -1, .. } | ChildWait::Waitid { kind: libc::P_ALL, .. } => Wanted::Any,
            ChildWait::Wait4 { id: id @ 1.., .. } | ChildWait::Waitid { kind: libc::P_PID, id, .. } => {
                Wanted::Process(id)
            }
            ChildWait::Wait4 { id, .. } => Wanted::Group(id.wrapping_neg()),
            ChildWait::Waitid { kind: libc::P_PGID, id, .. } => Wanted::Group(id),
            ChildWait::Waitid { .. } => Wanted::Other,
        }
    }
}

impl Supervisor {
    pub(super) fn wait_for_child(&mut self, thread: &Thread, wait: ChildWait) -> Handled {
        let tracee = thread.tracee;
        let (ChildWait::Wait4 { options, usage, .. } | ChildWait::Waitid { options, usage, .. }) = wait;
        let at_once = options | libc::WNOHANG;
        let (result, has_found) = match wait {
            ChildWait::Wait4 { id, status, .. } => {
                let result = self.execute_as(thread, raw_call!(SYS_wait4, id, status, at_once, usage))?;
                (result, result > 0)
            }
            ChildWait::Waitid { kind, id, info, .. } => {
                // Only the `siginfo_t` shows whether `waitid` has found a child.
                let info = if info.is_null() { thread.scratch() } else { info };
                let result =
                    self.execute_as(thread, raw_call!(SYS_waitid, kind, id, info, at_once, usage))?;
                (result, result == 0 && tracee.int(info + offset_of!(SignalInfo, source)) != Ok(0))
            }
        };
        if result < 0 {
            return Ok(Outcome::Idle(Next::Continue));
        }
        if !has_found {
            // The kernel does not know that the supervisor keeps a process stopped.
            let Some((id, change)) = self.take_job_change(thread, wait.wanted(), options) else {
                if options & libc::WNOHANG != 0 {
                    return Ok(Outcome::Idle(Next::Continue));
                }
                self.repeat_call(thread)?;
                return Ok(Outcome::Wait(Wait::Change, NEVER));
            };
            thread.set_result(report(thread, wait, id, change))?;
        }
        // The child's real usage would vary.
        tracee.put_words(usage, [0; size_of::<libc::rusage>() / 8]).ok();
        Ok(Outcome::Done(Next::Continue))
    }

    /// Returns the id of a child that has stopped or continued, if `options` ask for that.
    fn take_job_change(&mut self, thread: &Thread, wanted: Wanted, options: i32) -> Option<(i32, JobChange)> {
        let group_of = |tracee: crate::linux::tracee::Tracee| {
            field(&tracee.procfs("status"), "NSpgid")?.parse::<i32>().ok()
        };
        for child in self.processes.values_mut().filter(|child| child.parent == Some(thread.process)) {
            let Some(change) = child.unreported else { continue };
            let option = if change == JobChange::Continued { libc::WCONTINUED } else { libc::WSTOPPED };
            let is_wanted = match wanted {
                Wanted::Any => true,
                Wanted::Process(id) => id == child.own_id,
                Wanted::Group(0) => group_of(child.leader) == group_of(thread.tracee),
                Wanted::Group(id) => group_of(child.leader) == Some(id),
                Wanted::Other => false,
            };
            if is_wanted && options & option != 0 {
                if options & libc::WNOWAIT == 0 {
                    child.unreported = None;
                }
                return Some((child.own_id, change));
            }
        }
        None
    }
}

/// Tells a thread that its child `id` has stopped or continued. Returns the result of its call.
fn report(thread: &Thread, wait: ChildWait, id: i32, change: JobChange) -> i64 {
    let (status, code, signal) = match change {
        JobChange::Stopped { signal } => (libc::W_STOPCODE(signal) as u32, libc::CLD_STOPPED, signal),
        JobChange::Continued => (CONTINUED, libc::CLD_CONTINUED, libc::SIGCONT),
    };
    match wait {
        ChildWait::Wait4 { status: address, .. } => {
            thread.tracee.put_int(address, status).ok();
            id.into()
        }
        ChildWait::Waitid { info: Address::NULL, .. } => 0,
        ChildWait::Waitid { info, .. } => {
            // The status of a child is in the place of a signal's value.
            let fields = [
                (offset_of!(SignalInfo, signal), libc::SIGCHLD),
                (offset_of!(SignalInfo, code), code),
                (offset_of!(SignalInfo, source), id),
                (offset_of!(SignalInfo, value), signal),
            ];
            for (offset, value) in fields {
                thread.tracee.put_int(info + offset, value as u32).ok();
            }
            0
        }
    }
}
