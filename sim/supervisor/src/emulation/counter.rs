//! Executes the instructions that raise a signal in a supervised program: the one that reads the processor's cycle
//! counter, and the one that asks for its features.

use crate::emulation::signals;
use crate::linux::raw::raw_call;
use crate::linux::tracee::{Gone, SignalInfo};
use crate::state::Thread;
use crate::state::clocks::monotonic;
use crate::{Supervisor, arch};

/// So many reads of the counter count as one call that has found nothing to do.
const READS_PER_CALL: u64 = 16;

impl Supervisor {
    /// Handles a thread that is about to receive a signal. Returns whether a question about the processor's features
    /// has raised it. That takes no time, because it raises none on other machines.
    pub(crate) fn execute_feature_query(&mut self, thread: &Thread, signal: i32) -> Result<bool, Gone> {
        let tracee = thread.tracee;
        if signal != arch::COUNTER_SIGNAL {
            return Ok(false);
        }
        let Some(registers) = tracee.registers()?.after_feature_query(tracee, &tracee.signal_info()?) else {
            return Ok(false);
        };
        tracee.set_registers(registers)?;
        self.restore_handler(thread)?;
        Ok(true)
    }

    /// Handles a thread that is about to receive a signal. Returns whether a read of the counter has raised it.
    pub(crate) fn execute_counter_read(
        &mut self,
        thread: &mut Thread,
        signal: &SignalInfo,
    ) -> Result<bool, Gone> {
        let tracee = thread.tracee;
        if signal.signal != arch::COUNTER_SIGNAL {
            return Ok(false);
        }
        let Some(registers) = tracee.registers()?.after_counter_read(tracee, signal, monotonic(self.now + 1))
        else {
            let action = &mut self.process_of(thread).counter_action;
            action.take_if(|[_, flags, ..]| *flags as i32 & libc::SA_RESETHAND != 0);
            return Ok(false);
        };
        tracee.set_registers(registers)?;
        self.restore_handler(thread)?;
        self.spend(thread, 1);
        self.spend_stopped_read(thread);
        thread.wake_at = self.now;
        thread.counter_reads += 1;
        if thread.counter_reads.is_multiple_of(READS_PER_CALL) {
            let pause = thread.polling.on_idle_call();
            thread.pause(self.now, pause);
        }
        Ok(true)
    }

    /// If the thread has blocked the signal, the kernel has unblocked it and removed its handler. This undoes both.
    fn restore_handler(&mut self, thread: &Thread) -> Result<(), Gone> {
        let tracee = thread.tracee;
        let Some(action) = self.process_of(thread).counter_action else { return Ok(()) };
        if signals::is_caught(tracee, arch::COUNTER_SIGNAL)
            || tracee.put_words(thread.scratch(), action).is_err()
        {
            return Ok(());
        }
        let restore =
            raw_call!(SYS_rt_sigaction, arch::COUNTER_SIGNAL, thread.scratch(), 0, signals::SET_SIZE);
        self.waiter
            .make_calls(tracee, thread.leader, thread.page.call_site(), |caller| caller.call(restore))?;
        let mask = tracee.replace_signal_mask(u64::MAX)?;
        tracee.replace_signal_mask(mask | signals::bit(arch::COUNTER_SIGNAL))?;
        Ok(())
    }
}
