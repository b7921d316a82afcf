//! The calls that send a signal or wait for one.

use super::call::{Buffers, SignalCall};
use super::outcome::{Failed, Handled, Outcome, is_error};
use crate::emulation::signals::SET_SIZE;
use crate::linux::raw::{Address, FdNumber, raw_call};
use crate::linux::tracee::{Gone, SignalInfo};
use crate::state::descriptors::Kind;
use crate::state::{Next, ProcessId, Thread, Wait};
use crate::{NEVER, Supervisor};
use nix::errno::Errno;
use std::cell::Cell;
use std::mem::offset_of;

/// The size of `struct signalfd_siginfo` and of `siginfo_t`.
const INFO_SIZE: usize = size_of::<SignalInfo>();

impl Supervisor {
    pub(super) fn use_signals(&mut self, thread: &mut Thread, call: SignalCall) -> Handled {
        match call {
            SignalCall::Send { process, signal } => self.send_signal(thread, process, signal),
            SignalCall::Suspend { mask } => {
                Ok(Outcome::Wait(Wait::Signal { mask: thread.tracee.optional_word(mask)? }, NEVER))
            }
            SignalCall::Take { set, info, timeout, set_size } => {
                self.set_deadline(thread, timeout)?;
                self.wait_for_signal(thread, set, info, set_size)
            }
            SignalCall::Signalfd { fd, set, flags } => self.signalfd(thread, fd, set, flags),
            SignalCall::SetCounterAction { new } => {
                if let Ok(action @ [handler, ..]) = thread.tracee.words::<4>(new) {
                    let has_handler = ![libc::SIG_DFL, libc::SIG_IGN].contains(&(handler as usize));
                    self.process_of(thread).counter_action = has_handler.then_some(action);
                }
                Err(Failed::LeftToKernel)
            }
            SignalCall::AskForIoSignals => {
                self.groups.get_mut(&thread.group).expect("a thread has its group").has_signal_driven_io =
                    true;
                Err(Failed::LeftToKernel)
            }
        }
    }

    fn send_signal(&mut self, thread: &Thread, target: Option<i32>, signal: i32) -> Handled {
        // The signal 0 only asks whether the process exists.
        if signal == 0 {
            return Err(Failed::LeftToKernel);
        }
        let receivers: Vec<ProcessId> = match target.and_then(|id| self.process_seen_as(thread, id)) {
            Some(named) => vec![named],
            None => self.processes_seen_by(thread).map(|(id, _)| *id).collect(),
        };
        for process in receivers {
            self.note_signal(process);
        }
        self.scheduler.has_killed |= signal == libc::SIGKILL;
        self.wake_for_change();
        self.execute(thread)?;
        Ok(Outcome::Done(Next::Continue))
    }

    /// Executes a call that takes a pending signal of the set at `set`, and writes it to `info`. Returns the result.
    fn take_signal(
        &mut self,
        thread: &Thread,
        set: Address,
        set_size: usize,
        info: Address,
    ) -> Result<i64, Gone> {
        let tracee = thread.tracee;
        let no_time = thread.scratch();
        tracee.put_words(no_time, [0, 0]).map_err(|_| Gone)?;
        let result = self.execute_as(thread, raw_call!(SYS_rt_sigtimedwait, set, info, no_time, set_size))?;
        if result > 0
            && tracee.int(info + offset_of!(SignalInfo, code)) == Ok(libc::SI_TIMER as u32)
            && let Ok(id) = tracee.int(info + offset_of!(SignalInfo, source))
        {
            let overruns = self.timers.on_received(thread.process, id as i32);
            tracee.put_int(info + offset_of!(SignalInfo, detail), overruns as u32).ok();
        }
        Ok(result)
    }

    fn wait_for_signal(&mut self, thread: &Thread, set: Address, info: Address, set_size: usize) -> Handled {
        // If the memory cannot be accessed, the call is left to the kernel.
        thread.tracee.words::<1>(set)?;
        let info = if info.is_null() { thread.scratch() + INFO_SIZE } else { info };
        let result = self.take_signal(thread, set, set_size, info)?;
        if !is_error(result, Errno::EAGAIN) || thread.deadline() <= self.now {
            return Ok(Outcome::of_executed(result));
        }
        self.repeat_call(thread)?;
        Ok(Outcome::Wait(Wait::Change, thread.deadline()))
    }

    /// A real signalfd is readable only for its own process. So the program gets an eventfd instead, which the
    /// supervisor makes readable while a signal of its set is pending.
    fn signalfd(&mut self, thread: &Thread, fd: FdNumber, set: Address, flags: i32) -> Handled {
        let [mask] = thread.tracee.words(set)?;
        self.note_signal(thread.process);
        if fd == FdNumber(-1) {
            return self.create_emulated(thread, Kind::Signals(Cell::new(mask)), flags);
        }
        let Kind::Signals(own) = &self.descriptor(thread, fd)?.kind else {
            return Err(Failed::Call(Errno::EINVAL));
        };
        own.set(mask);
        Ok(Outcome::Done(Next::Return(fd.0.into())))
    }

    /// Takes a pending signal of `mask` for a read of a signalfd. Returns `None` if there is none.
    pub(super) fn read_signal(
        &mut self,
        thread: &Thread,
        mask: u64,
        buffers: Buffers,
    ) -> Result<Option<Outcome>, Failed> {
        let tracee = thread.tracee;
        let [(buffer, INFO_SIZE..), ..] = buffers.parts(tracee)?[..] else {
            return Err(Failed::Call(Errno::EINVAL));
        };
        self.note_signal(thread.process);
        let info = thread.scratch() + INFO_SIZE;
        let set = info + INFO_SIZE;
        tracee.put_words(set, [mask])?;
        if self.take_signal(thread, set, SET_SIZE, info)? < 0 {
            self.repeat_call(thread)?;
            return Ok(None);
        }
        let written =
            tracee.bytes(info, INFO_SIZE).and_then(|info| tracee.write(buffer, &for_signalfd(&info)));
        thread.set_result(written.map_or(-i64::from(libc::EFAULT), |()| INFO_SIZE as i64))?;
        Ok(Some(Outcome::Done(Next::Continue)))
    }
}

/// Converts a `siginfo_t` to a `struct signalfd_siginfo`.
fn for_signalfd(info: &[u8]) -> [u8; INFO_SIZE] {
    use libc::signalfd_siginfo as Converted;
    const CODE: usize = offset_of!(SignalInfo, code);
    const VALUE: usize = offset_of!(SignalInfo, value);
    let is_of_timer = info[CODE..CODE + 4] == libc::SI_TIMER.to_ne_bytes();
    let [source, detail] = match is_of_timer {
        true => [offset_of!(Converted, ssi_tid), offset_of!(Converted, ssi_overrun)],
        false => [offset_of!(Converted, ssi_pid), offset_of!(Converted, ssi_uid)],
    };
    let mut converted = [0; INFO_SIZE];
    let mut copy = |from: usize, to: usize, size: usize| {
        converted[to..to + size].copy_from_slice(&info[from..from + size])
    };
    // Both structs begin with the number, the error and the code.
    copy(0, 0, CODE + 4);
    copy(offset_of!(SignalInfo, source), source, 4);
    copy(offset_of!(SignalInfo, detail), detail, 4);
    copy(VALUE, offset_of!(Converted, ssi_status), 4);
    copy(VALUE, offset_of!(Converted, ssi_int), 4);
    copy(VALUE, offset_of!(Converted, ssi_ptr), 8);
    converted
}
