//! The calls that ask about the machine: its processors, its load, and random bytes.
//!
//! A program sees one processor and a fixed amount of memory.

use super::call::MachineCall;
use super::outcome::{Failed, Handled, Outcome};
use crate::Supervisor;
use crate::linux::raw::Address;
use crate::state::clocks::{Clock, NANOS_PER_SECOND, Unit};
use crate::state::{Next, Thread};
use nix::errno::Errno;
use std::mem::offset_of;

/// The memory of the machine, in bytes. Half of it is free.
pub const MEMORY: u64 = 8 << 30;

/// The most random bytes that one call returns, as in the kernel.
const MOST_RANDOM_BYTES: usize = 32 << 20;

/// The size in bytes of a set of processors.
const CPU_SET_SIZE: u32 = 8;

/// The nanoseconds in the unit of `times`.
const TICK: u64 = 10_000_000;

impl Supervisor {
    /// Fills buffers, each an address and a length, from the random sequence of the thread's process.
    pub(super) fn fill_randomly(&mut self, thread: &Thread, buffers: &[(Address, usize)]) -> Handled {
        let mut total = 0;
        for (address, length) in buffers {
            let mut bytes = vec![0; (*length).min(MOST_RANDOM_BYTES - total)];
            self.process_of(thread).entropy.fill(&mut bytes);
            thread.tracee.write(*address, &bytes)?;
            total += bytes.len();
        }
        Ok(Outcome::Free(Next::Return(total as i64)))
    }

    pub(super) fn describe_machine(&mut self, thread: &Thread, call: MachineCall) -> Handled {
        let tracee = thread.tracee;
        let uptime = self.reading(&Clock::Monotonic);
        let cpu_of_process = thread.cpu_of_process.get() * 1000;
        let cpu_of_children = self.process_of(thread).cpu_of_children * 1000;
        // A program may repeat the calls that take time until the time that they report has advanced.
        Ok(match call {
            MachineCall::Random { buffer, length } => return self.fill_randomly(thread, &[(buffer, length)]),
            MachineCall::GetAffinity { size: ..CPU_SET_SIZE, .. } => return Err(Failed::Call(Errno::EINVAL)),
            MachineCall::GetAffinity { mask, .. } => {
                tracee.put_words(mask, [1])?;
                Outcome::Free(Next::Return(CPU_SET_SIZE.into()))
            }
            MachineCall::SetAffinity => Outcome::Free(Next::Return(0)),
            MachineCall::Processor { cpu, node } => {
                tracee.put_int(cpu, 0)?;
                tracee.put_int(node, 0)?;
                Outcome::Unchanged(Next::Return(0))
            }
            MachineCall::Sysinfo(result) => {
                let mut words = [0; size_of::<libc::sysinfo>() / 8];
                words[offset_of!(libc::sysinfo, uptime) / 8] = uptime / NANOS_PER_SECOND;
                words[offset_of!(libc::sysinfo, totalram) / 8] = MEMORY;
                words[offset_of!(libc::sysinfo, freeram) / 8] = MEMORY / 2;
                words[offset_of!(libc::sysinfo, procs) / 8] = 1;
                words[offset_of!(libc::sysinfo, mem_unit) / 8] = 1;
                tracee.put_words(result, words)?;
                Outcome::Free(Next::Return(0))
            }
            MachineCall::Usage { who, result } => {
                let in_user_mode = match who {
                    libc::RUSAGE_SELF => cpu_of_process,
                    libc::RUSAGE_THREAD => thread.cpu.get() * 1000,
                    libc::RUSAGE_CHILDREN => cpu_of_children,
                    _ => return Err(Failed::Call(Errno::EINVAL)),
                };
                let mut words = [0; size_of::<libc::rusage>() / 8];
                words[..2].copy_from_slice(&Unit::Timeval.words(in_user_mode));
                tracee.put_words(result, words)?;
                Outcome::Idle(Next::Return(0))
            }
            MachineCall::Times(result) => {
                tracee.put_words(result, [cpu_of_process / TICK, 0, cpu_of_children / TICK, 0])?;
                Outcome::Idle(Next::Return((uptime / TICK) as i64))
            }
        })
    }
}
