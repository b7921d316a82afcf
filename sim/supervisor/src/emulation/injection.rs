//! Makes system calls in the name of a stopped thread. None of them may wait.

use crate::Supervisor;
use crate::arch::Registers;
use crate::linux::raw::{Address, RawCall};
use crate::linux::tracee::{Gone, Stop, Tracee};
use crate::linux::waiter::Waiter;
use crate::state::Thread;

/// Makes system calls in a thread that is at the end of a call.
pub struct Caller<'a> {
    waiter: &'a mut Waiter,
    pub tracee: Tracee,
    leader: Tracee,
    registers: Registers,
    /// The address of an instruction that makes a system call.
    site: Address,
}

impl Caller<'_> {
    pub fn call(&mut self, call: RawCall) -> Result<i64, Gone> {
        self.tracee.set_registers(self.registers.calling(self.site, call))?;
        // The first boundary is the start of the call, and the second is its end.
        self.waiter.run_to_boundary(self.tracee, self.leader)?;
        self.waiter.run_to_boundary(self.tracee, self.leader)?;
        Ok(self.tracee.registers()?.result())
    }
}

impl Waiter {
    /// Waits for the next stop of a thread that executes a call for the supervisor.
    fn next_stop(&mut self, tracee: Tracee, leader: Tracee) -> Result<Stop, Gone> {
        match self.wait(tracee, (tracee == leader).then_some(leader)) {
            stop @ Stop::Ended(_) => {
                self.put_back(tracee, stop);
                Err(Gone)
            }
            stop => Ok(stop),
        }
    }

    /// Lets a thread run to the next start or end of a call.
    pub fn run_to_boundary(&mut self, tracee: Tracee, leader: Tracee) -> Result<(), Gone> {
        loop {
            tracee.run_to_boundary()?;
            if self.next_stop(tracee, leader)? == Stop::Boundary {
                return Ok(());
            }
        }
    }

    /// Makes calls through the instruction at `site` in a thread that is at the end of a call, and leaves the thread
    /// as it was. Its signals are kept for later.
    pub fn make_calls<T>(
        &mut self,
        tracee: Tracee,
        leader: Tracee,
        site: Address,
        calls: impl FnOnce(&mut Caller<'_>) -> Result<T, Gone>,
    ) -> Result<T, Gone> {
        let registers = tracee.registers()?;
        let mask = tracee.replace_signal_mask(u64::MAX)?;
        let value = calls(&mut Caller { waiter: self, tracee, leader, registers, site })?;
        tracee.set_registers(registers)?;
        tracee.replace_signal_mask(mask)?;
        Ok(value)
    }
}

impl Supervisor {
    /// Executes another call in place of the one before which a thread has stopped. The thread is then at the end of
    /// its call, with its own arguments and with the result, which is also returned.
    pub(crate) fn execute_as(&mut self, thread: &Thread, call: RawCall) -> Result<i64, Gone> {
        thread.tracee.set_registers(thread.call.registers.replaced(call))?;
        let result = self.execute(thread)?;
        thread.set_result(result)?;
        Ok(result)
    }

    /// Like [`Supervisor::execute_as`], for the thread's own call.
    pub(crate) fn execute(&mut self, thread: &Thread) -> Result<i64, Gone> {
        self.waiter.run_to_boundary(thread.tracee, thread.leader)?;
        Ok(thread.tracee.registers()?.result())
    }

    /// Makes calls in a thread that is at the end of a call, and leaves it as it was.
    pub(crate) fn after_call<T>(
        &mut self,
        thread: &Thread,
        calls: impl FnOnce(&mut Caller<'_>) -> Result<T, Gone>,
    ) -> Result<T, Gone> {
        let site = thread.tracee.registers()?.call_site();
        self.waiter.make_calls(thread.tracee, thread.leader, site, calls)
    }

    /// Makes calls in a thread that has stopped before its call, and leaves it as it was.
    pub(crate) fn before_call<T>(
        &mut self,
        thread: &Thread,
        calls: impl FnOnce(&mut Caller<'_>) -> Result<T, Gone>,
    ) -> Result<T, Gone> {
        thread.tracee.set_registers(thread.call.registers.skipped(0))?;
        self.waiter.run_to_boundary(thread.tracee, thread.leader)?;
        let value = self.after_call(thread, calls)?;
        self.repeat_call(thread)?;
        Ok(value)
    }

    /// Takes a thread from the end of its call back to the stop before it.
    pub(crate) fn repeat_call(&mut self, thread: &Thread) -> Result<(), Gone> {
        let tracee = thread.tracee;
        let mask = tracee.replace_signal_mask(u64::MAX)?;
        tracee.set_registers(thread.call.registers.restarted())?;
        loop {
            tracee.resume(0)?;
            if self.waiter.next_stop(tracee, thread.leader)? == Stop::Call {
                tracee.replace_signal_mask(mask)?;
                return Ok(());
            }
        }
    }
}

impl Thread {
    /// Changes the result of the call at whose end the thread is.
    pub fn set_result(&self, result: i64) -> Result<(), Gone> {
        self.tracee.set_registers(self.call.registers.returning(result))
    }
}
