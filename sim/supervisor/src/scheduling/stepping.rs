//! Tells a thread that spins from one that computes, by running it one instruction at a time.
//!
//! A computation brings new values into the registers. A thread whose registers keep going through the same values
//! can only be waiting for another to change its memory.

use crate::arch::SYSCALL;
use crate::linux::tracee::{Gone, Stop, Tracee};
use crate::linux::waiter::Waiter;

/// The instructions that are watched. A loop is recognized if it has at most half as many, as an empty one in a shell
/// has.
const STEPS: usize = 10_000;

/// The same for a loop that does nothing but read one value.
const STEPS_OF_SHORT_LOOP: usize = 100;

/// No set of registers that is compared has more bytes.
const LARGEST_SET: usize = 1024;

pub enum Observed {
    /// The thread is in a loop that changes nothing.
    Loop,
    /// It is in such a loop of a few instructions.
    ShortLoop,
    /// It may be computing.
    Progress,
    /// It has stopped for another reason.
    Stop(Stop),
}

impl Waiter {
    /// Lets a stopped thread of the process of `leader` execute some instructions. It does what it would have done
    /// anyway, so this does not change a run. With `is_brief`, only a short loop is recognized.
    pub fn observe(&mut self, tracee: Tracee, leader: Tracee, is_brief: bool) -> Result<Observed, Gone> {
        // Each step raises SIGTRAP. If that were blocked, the kernel would remove the program's handler.
        let mask = tracee.replace_signal_mask(u64::MAX)?;
        tracee.replace_signal_mask(mask & !(1 << (libc::SIGTRAP - 1)))?;
        let observed = self.take_steps(tracee, leader, if is_brief { STEPS_OF_SHORT_LOOP } else { STEPS })?;
        // A thread that has ended has no mask, and its stop must still be handled.
        tracee.replace_signal_mask(mask).ok();
        Ok(observed)
    }

    fn take_steps(&mut self, tracee: Tracee, leader: Tracee, steps: usize) -> Result<Observed, Gone> {
        let mut states = Vec::with_capacity(steps);
        while states.len() < steps {
            if is_at_call(tracee)? {
                return Ok(Observed::Progress);
            }
            tracee.step()?;
            match self.wait(tracee, (tracee == leader).then_some(leader)) {
                Stop::Signal(libc::SIGTRAP) if tracee.signal_info()?.code == libc::TRAP_TRACE => {}
                stop => return Ok(Observed::Stop(stop)),
            }
            states.push(hash_of_registers(tracee)?);
            if states.len() == STEPS_OF_SHORT_LOOP && is_periodic(&states) {
                return Ok(Observed::ShortLoop);
            }
        }
        Ok(if is_periodic(&states) { Observed::Loop } else { Observed::Progress })
    }
}

/// Returns whether the next step may make or restart a system call, which could wait or change the signal mask.
fn is_at_call(tracee: Tracee) -> Result<bool, Gone> {
    let registers = tracee.registers()?;
    let has_call = |address| tracee.bytes(address, SYSCALL.len()).is_ok_and(|bytes| bytes == SYSCALL);
    Ok(has_call(registers.instruction()) || has_call(registers.call_site()))
}

fn hash_of_registers(tracee: Tracee) -> Result<u64, Gone> {
    let mut sets = [[0u8; LARGEST_SET]; 2];
    for (number, set) in [libc::NT_PRSTATUS, libc::NT_PRFPREG].into_iter().zip(&mut sets) {
        // SAFETY: every bit pattern is valid for bytes.
        unsafe { tracee.read_register_set(number, set) }?;
    }
    Ok(xxhash_rust::xxh3::xxh3_64(sets.as_flattened()))
}

/// Returns whether all states are one sequence that is repeated.
fn is_periodic(states: &[u64]) -> bool {
    (1..=states.len() / 2).any(|period| states[period..] == states[..states.len() - period])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_loop_with_a_counter_is_not_periodic() {
        assert!(is_periodic(&[1, 2, 3, 1, 2, 3, 1, 2]));
        assert!(!is_periodic(&[1, 2, 7, 1, 2, 8, 1, 2]));
    }
}
