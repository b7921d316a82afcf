//! The registers and the machine code of arm64.

use super::aarch64_counter;
use crate::linux::clock_page as page;
use crate::linux::raw::{Address, RawCall};
use crate::linux::tracee::{Gone, SignalInfo, Tracee};
use libc::user_regs_struct;

/// The instruction `svc #0`.
pub const SYSCALL: [u8; 4] = 0xd400_0001_u32.to_le_bytes();

/// The architecture in a seccomp filter.
pub const SECCOMP: seccompiler::TargetArch = seccompiler::TargetArch::aarch64;

/// The largest size of a page.
pub const PAGE: usize = 64 << 10;

/// The environment variables that keep libraries from using the processor's random numbers, which cannot be
/// intercepted. None is needed, because libraries ask the kernel whether the processor has them.
pub const NO_HARDWARE_ENTROPY: &[(&str, &str)] = &[];

/// The bits of `AT_HWCAP2` that announce those random numbers.
pub const HARDWARE_ENTROPY_CAPABILITY: u64 = 1 << 16;

/// No call is needed to intercept a program's questions about the processor, because it asks the kernel.
pub const TRAP_FEATURES: Option<RawCall> = None;

/// Clearing [`HARDWARE_ENTROPY_CAPABILITY`] works on every machine.
pub fn can_hide_entropy() -> bool {
    true
}

/// Nothing in a program's code must change for that.
pub fn replace_random_device(_: Tracee, _: Option<Address>) {}

/// Before Linux 6.12, no option of `prctl` lets reading the cycle counter raise a signal. [`super::trap_counter_reads`]
/// changes the program's code instead.
pub const TRAP_COUNTER: Option<[i32; 2]> = None;

/// The signal that such a read raises.
pub const COUNTER_SIGNAL: i32 = libc::SIGILL;

/// The set of registers that has only the number of the call that the kernel executes.
const NT_ARM_SYSTEM_CALL: i32 = 0x404;

/// That number if the kernel executes no call.
const NO_CALL: i32 = -1;

/// The register from which `svc` takes the number of a call.
const NUMBER: usize = 8;

/// Makes a system call, and returns its result or its negated error. Unlike the C library it does not write `errno`,
/// which a process that shares this one's memory must leave alone.
///
/// # Safety
/// The arguments must be valid for the call.
pub unsafe fn system_call(call: RawCall) -> i64 {
    let mut x0 = call.arguments[0];
    // SAFETY: the instruction changes only x0, and the memory for which the caller vouches.
    unsafe {
        std::arch::asm!(
            "svc #0",
            in("x8") call.number,
            inout("x0") x0,
            in("x1") call.arguments[1],
            in("x2") call.arguments[2],
            in("x3") call.arguments[3],
            in("x4") call.arguments[4],
            in("x5") call.arguments[5],
            options(nostack),
        );
    }
    x0 as i64
}

/// The registers of a stopped thread. x0 has the first argument at the start of a call, and the result at its end.
#[derive(Copy, Clone)]
pub struct Registers {
    general: user_regs_struct,
    /// The call that the kernel executes in place of the current one. It keeps that number apart from x8.
    executed: Option<i32>,
}

impl Default for Registers {
    fn default() -> Registers {
        Registers { general: user_regs_struct { regs: [0; 31], sp: 0, pc: 0, pstate: 0 }, executed: None }
    }
}

impl Tracee {
    pub fn registers(self) -> Result<Registers, Gone> {
        let mut registers = Registers::default();
        // SAFETY: the struct has only integers.
        unsafe { self.read_register_set(libc::NT_PRSTATUS, &mut registers.general) }?;
        Ok(registers)
    }

    pub fn set_registers(self, registers: Registers) -> Result<(), Gone> {
        if let Some(number) = registers.executed {
            self.write_register_set(NT_ARM_SYSTEM_CALL, &number)?;
        }
        self.write_register_set(libc::NT_PRSTATUS, &registers.general)
    }
}

impl Registers {
    /// At the start of a call: returns the call.
    pub fn call(&self) -> RawCall {
        RawCall::new(self.general.regs[NUMBER] as i64, &self.general.regs[..6])
    }

    /// At the end of a call: returns its result.
    pub fn result(&self) -> i64 {
        self.general.regs[0] as i64
    }

    pub fn instruction(&self) -> Address {
        Address(self.general.pc)
    }

    pub fn stack(&self) -> Address {
        Address(self.general.sp)
    }

    /// At the start of a call: executes another call instead.
    pub fn replaced(mut self, call: RawCall) -> Registers {
        self.general.regs[..6].copy_from_slice(&call.arguments);
        self.general.regs[NUMBER] = call.number as u64;
        self.executed = Some(call.number as i32);
        self
    }

    /// At the start of a call: skips it, and returns `result`.
    pub fn skipped(mut self, result: i64) -> Registers {
        self.executed = Some(NO_CALL);
        self.returning(result)
    }

    /// At the end of a call: returns `result`.
    pub fn returning(mut self, result: i64) -> Registers {
        self.general.regs[0] = result as u64;
        self
    }

    /// At the start or the end of a call: continues with `call`, through the instruction at `site`.
    pub fn calling(mut self, site: Address, call: RawCall) -> Registers {
        self.general.pc = site.0;
        self.replaced(call).skipped(call.arguments[0] as i64)
    }

    /// No signal is raised by a question about the processor's features.
    pub fn after_feature_query(self, _: Tracee, _: &SignalInfo) -> Option<Registers> {
        None
    }

    /// If reading the cycle counter has raised this signal, executes that instruction.
    pub fn after_counter_read(mut self, tracee: Tracee, _: &SignalInfo, nanos: u64) -> Option<Registers> {
        let target = aarch64_counter::target_of_trap(tracee.int(self.instruction()).ok()?)?;
        // The register 31 discards what is written to it.
        if let Some(register) = self.general.regs.get_mut(target) {
            *register = aarch64_counter::cycles_in(nanos);
        }
        self.general.pc += 4;
        Some(self)
    }
}

/// The functions of the vDSO that are replaced, each with its offset in [`super::clock_code`].
pub const VDSO_FUNCTIONS: &[(&str, usize)] =
    &[("__kernel_clock_gettime", 0x80), ("__kernel_gettimeofday", 0x100), ("__kernel_getrandom", 0x160)];

pub(super) const CLOCK_CODE_SIZE: usize = 0x170;

std::arch::global_asm!(
    ".pushsection .rodata.supervisor_clock, \"a\"",
    ".balign 16",
    ".globl supervisor_clock",
    ".hidden supervisor_clock",
    "supervisor_clock:",
    // Returns the monotonic time in x10, the date in x11, and a billion in x12. A thread that keeps reading the time
    // yields, so that others can run.
    "2: adr x9, 2b + {page}",
    "   ldr x10, [x9, #{reads}]",
    "   cmp x10, #{most_reads}",
    "   b.lo 3f",
    "   mov x12, x0",
    "   mov x8, #{sched_yield}",
    "   svc #0",
    "   mov x0, x12",
    "   b 2b",
    "3: add x10, x10, #1",
    "   str x10, [x9, #{reads}]",
    "   subs x10, x10, #{fine_reads}",
    "   csel x10, xzr, x10, lo",
    "   ldr x11, [x9, #{peak}]",
    "   cmp x10, x11",
    "   mov x11, #{doublings}",
    "   csel x10, x11, x10, hi",
    "   mov x11, #1",
    "   lsl x11, x11, x10",
    "   ldr x10, [x9, #{advance}]",
    "   add x10, x10, x11",
    "   str x10, [x9, #{advance}]",
    "   ldr x11, [x9, #{base}]",
    "   add x10, x10, x11",
    "   ldr x11, [x9, #{date}]",
    "   add x11, x11, x10",
    "   movz x12, #0xca00",
    "   movk x12, #0x3b9a, lsl #16",
    "   ret",
    // clock_gettime(id, timespec). The supervisor reads the other clocks.
    ".org 2b + 0x80",
    "   cmp w0, #31",
    "   b.hi 4f",
    "   mov w14, #({wall_clocks} | {monotonic_clocks})",
    "   lsr w14, w14, w0",
    "   tbz w14, #0, 4f",
    "   mov x13, x30",
    "   bl 2b",
    "   mov x30, x13",
    "   mov w14, #{wall_clocks}",
    "   lsr w14, w14, w0",
    "   tst w14, #1",
    "   csel x10, x11, x10, ne",
    "   udiv x11, x10, x12",
    "   msub x10, x11, x12, x10",
    "   stp x11, x10, [x1]",
    "   mov x0, #0",
    "   ret",
    "4: mov x8, #{clock_gettime}",
    "   svc #0",
    "   ret",
    // gettimeofday(timeval, timezone)
    ".org 2b + 0x100",
    "   cbz x0, 5f",
    "   mov x13, x30",
    "   bl 2b",
    "   mov x30, x13",
    "   udiv x10, x11, x12",
    "   msub x11, x10, x12, x11",
    "   mov x12, #1000",
    "   udiv x11, x11, x12",
    "   stp x10, x11, [x0]",
    "5: mov x0, #0",
    "   ret",
    // getrandom fails, so that the C library makes the system call.
    ".org 2b + 0x160",
    "   mov x0, #-{enosys}",
    "   ret",
    ".org 2b + {size}",
    ".popsection",
    page = const PAGE,
    base = const page::BASE,
    advance = const page::ADVANCE,
    reads = const page::READS,
    date = const page::DATE,
    peak = const page::PEAK,
    most_reads = const page::MOST_READS,
    fine_reads = const page::FINE_READS,
    doublings = const page::DOUBLINGS,
    wall_clocks = const page::WALL_CLOCKS,
    monotonic_clocks = const page::MONOTONIC_CLOCKS,
    sched_yield = const libc::SYS_sched_yield,
    clock_gettime = const libc::SYS_clock_gettime,
    enosys = const libc::ENOSYS,
    size = const CLOCK_CODE_SIZE,
);

/// Returns the machine code that replaces the beginning of `function` with a jump to `target`, if it fits into `room`
/// bytes and the target is near enough.
pub fn jump(function: Address, target: Address, room: usize) -> Option<Vec<u8>> {
    const BTI_C: u32 = 0xd503_245f;
    const BRANCH: u32 = 0x1400_0000;
    const REACH: i64 = 128 << 20;
    let mut code = Vec::new();
    // A processor with branch target identification needs this first. A function without room for it never had it.
    if room >= 8 {
        code.extend(BTI_C.to_le_bytes());
    }
    let distance = target.0 as i64 - (function + code.len()).0 as i64;
    if !(-REACH..REACH).contains(&distance) {
        return None;
    }
    code.extend((BRANCH | (distance >> 2) as u32 & 0x03ff_ffff).to_le_bytes());
    Some(code)
}
