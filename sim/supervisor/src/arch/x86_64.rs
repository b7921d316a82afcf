//! The registers and the machine code of x86-64.

use crate::linux::clock_page as page;
use crate::linux::raw::{Address, RawCall};
use crate::linux::tracee::{Gone, SignalInfo, Tracee};
use libc::user_regs_struct;

/// The instruction `syscall`.
pub const SYSCALL: [u8; 2] = [0x0f, 0x05];

/// The architecture in a seccomp filter.
pub const SECCOMP: seccompiler::TargetArch = seccompiler::TargetArch::x86_64;

/// The largest size of a page.
pub const PAGE: usize = 4096;

/// The environment variables that keep libraries from using the processor's random numbers, which cannot be
/// intercepted. They matter where [`TRAP_FEATURES`] fails.
pub const NO_HARDWARE_ENTROPY: &[(&str, &str)] = &[("OPENSSL_ia32cap", "~0x4000000000000000:~0x40000")];

/// The bits of `AT_HWCAP2` that announce those random numbers.
pub const HARDWARE_ENTROPY_CAPABILITY: u64 = 0;

/// The call `arch_prctl(ARCH_SET_CPUID, 0)`, after which `cpuid` raises [`COUNTER_SIGNAL`] until the next `execve`.
/// That instruction announces those random numbers too. Not every processor allows the call.
pub const TRAP_FEATURES: Option<RawCall> =
    Some(RawCall { number: libc::SYS_arch_prctl, arguments: [0x1012, 0, 0, 0, 0, 0] });

/// The instruction `cpuid`.
const CPUID: [u8; 2] = [0x0f, 0xa2];

/// The bit for `rdrand` in ecx of its leaf 1, and that for `rdseed` in ebx of its leaf 7.
const RDRAND: u32 = 1 << 30;
const RDSEED: u32 = 1 << 18;

/// The option of `prctl`, and its value, with which reading the cycle counter raises a signal.
pub const TRAP_COUNTER: Option<[i32; 2]> = Some([libc::PR_SET_TSC, libc::PR_TSC_SIGSEGV]);

/// The signal that such a read raises.
pub const COUNTER_SIGNAL: i32 = libc::SIGSEGV;

/// Nothing in a program's code must change for that, because of [`TRAP_COUNTER`].
pub fn trap_counter_reads(_: Tracee) {}

/// Makes a system call, and returns its result or its negated error. Unlike the C library it does not write `errno`,
/// which a process that shares this one's memory must leave alone.
///
/// # Safety
/// The arguments must be valid for the call.
pub unsafe fn system_call(call: RawCall) -> i64 {
    let mut rax = call.number;
    // SAFETY: the instruction changes only these registers, and the memory for which the caller vouches.
    unsafe {
        std::arch::asm!(
            "syscall",
            inout("rax") rax,
            in("rdi") call.arguments[0],
            in("rsi") call.arguments[1],
            in("rdx") call.arguments[2],
            in("r10") call.arguments[3],
            in("r8") call.arguments[4],
            in("r9") call.arguments[5],
            out("rcx") _,
            out("r11") _,
            options(nostack),
        );
    }
    rax
}

/// The registers of a stopped thread.
#[derive(Copy, Clone)]
pub struct Registers(user_regs_struct);

impl Default for Registers {
    fn default() -> Registers {
        // SAFETY: the struct has only integers, for which zero is valid.
        Registers(unsafe { std::mem::zeroed() })
    }
}

impl Tracee {
    pub fn registers(self) -> Result<Registers, Gone> {
        let mut registers = Registers::default();
        // SAFETY: the struct has only integers.
        unsafe { self.read_register_set(libc::NT_PRSTATUS, &mut registers.0) }?;
        Ok(registers)
    }

    pub fn set_registers(self, registers: Registers) -> Result<(), Gone> {
        self.write_register_set(libc::NT_PRSTATUS, &registers.0)
    }
}

impl Registers {
    /// At the start of a call: returns the call.
    pub fn call(&self) -> RawCall {
        let user_regs_struct { orig_rax, rdi, rsi, rdx, r10, r8, r9, .. } = self.0;
        RawCall { number: orig_rax as i64, arguments: [rdi, rsi, rdx, r10, r8, r9] }
    }

    /// At the end of a call: returns its result.
    pub fn result(&self) -> i64 {
        self.0.rax as i64
    }

    pub fn instruction(&self) -> Address {
        Address(self.0.rip)
    }

    pub fn stack(&self) -> Address {
        Address(self.0.rsp)
    }

    /// At the start of a call: executes another call instead.
    pub fn replaced(mut self, call: RawCall) -> Registers {
        let all = &mut self.0;
        [all.rdi, all.rsi, all.rdx, all.r10, all.r8, all.r9] = call.arguments;
        all.orig_rax = call.number as u64;
        self
    }

    /// At the start of a call: skips it, and returns `result`.
    pub fn skipped(mut self, result: i64) -> Registers {
        self.0.orig_rax = u64::MAX;
        self.returning(result)
    }

    /// At the end of a call: returns `result`.
    pub fn returning(mut self, result: i64) -> Registers {
        self.0.rax = result as u64;
        self
    }

    /// At the start or the end of a call: continues with `call`, through the instruction at `site`.
    pub fn calling(mut self, site: Address, call: RawCall) -> Registers {
        self.0.rip = site.0;
        // The instruction takes the number from the register for results.
        self.replaced(call).skipped(call.number)
    }

    /// If asking for the processor's features has raised this signal, executes that instruction. The answer lacks the
    /// instructions for random numbers.
    pub fn after_feature_query(mut self, tracee: Tracee, signal: &SignalInfo) -> Option<Registers> {
        if signal.code != libc::SI_KERNEL || tracee.bytes(self.instruction(), CPUID.len()).ok()? != CPUID {
            return None;
        }
        let leaf = self.0.rax as u32;
        let subleaf = self.0.rcx as u32;
        #[allow(unused_unsafe, reason = "the function is unsafe in the oldest supported Rust")]
        // SAFETY: every x86-64 processor has the instruction.
        let mut answer = unsafe { std::arch::x86_64::__cpuid_count(leaf, subleaf) };
        if leaf == 1 {
            answer.ecx &= !RDRAND;
        }
        if leaf == 7 && subleaf == 0 {
            answer.ebx &= !RDSEED;
        }
        let all = &mut self.0;
        [all.rax, all.rbx, all.rcx, all.rdx] =
            [answer.eax, answer.ebx, answer.ecx, answer.edx].map(u64::from);
        all.rip += CPUID.len() as u64;
        Some(self)
    }

    /// If reading the cycle counter has raised this signal, executes that instruction. The counter runs at 1 GHz.
    pub fn after_counter_read(
        mut self,
        tracee: Tracee,
        signal: &SignalInfo,
        nanos: u64,
    ) -> Option<Registers> {
        if signal.code != libc::SI_KERNEL {
            return None;
        }
        match tracee.bytes(self.instruction(), 3).ok()?[..] {
            // rdtsc
            [0x0f, 0x31, _] => self.0.rip += 2,
            // rdtscp, which also returns the number of the processor
            [0x0f, 0x01, 0xf9] => {
                self.0.rip += 3;
                self.0.rcx = 0;
            }
            _ => return None,
        }
        self.0.rax = nanos & 0xffff_ffff;
        self.0.rdx = nanos >> 32;
        Some(self)
    }
}

/// The functions of the vDSO that are replaced, each with its offset in [`super::clock_code`].
pub const VDSO_FUNCTIONS: &[(&str, usize)] = &[
    ("__vdso_clock_gettime", 0x60),
    ("__vdso_gettimeofday", 0xb0),
    ("__vdso_time", 0xf0),
    ("__vdso_getcpu", 0x110),
    ("__vdso_getrandom", 0x130),
];

pub(super) const CLOCK_CODE_SIZE: usize = 0x140;

std::arch::global_asm!(
    ".pushsection .rodata.supervisor_clock, \"a\"",
    ".balign 16",
    ".globl supervisor_clock",
    ".hidden supervisor_clock",
    "supervisor_clock:",
    // Returns the monotonic time in rax. A thread that keeps reading it yields, so that others can run.
    "2: mov rcx, [rip + 2b + {reads}]",
    "   cmp rcx, {most_reads}",
    "   jb 3f",
    "   mov eax, {sched_yield}",
    "   syscall",
    "   jmp 2b",
    "3: inc rcx",
    "   mov [rip + 2b + {reads}], rcx",
    "   xor eax, eax",
    "   sub ecx, {fine_reads}",
    "   cmovb ecx, eax",
    "   mov eax, {doublings}",
    "   cmp ecx, [rip + 2b + {peak}]",
    "   cmova ecx, eax",
    "   mov eax, 1",
    "   shl rax, cl",
    "   add rax, [rip + 2b + {advance}]",
    "   mov [rip + 2b + {advance}], rax",
    "   add rax, [rip + 2b + {base}]",
    "   ret",
    // clock_gettime(id, timespec). The supervisor reads the other clocks.
    ".org 2b + 0x60",
    "   cmp edi, 31",
    "   ja 22f",
    "   mov ecx, {wall_clocks} | {monotonic_clocks}",
    "   bt ecx, edi",
    "   jnc 22f",
    "   call 2b",
    "   mov ecx, {wall_clocks}",
    "   bt ecx, edi",
    "   jnc 4f",
    "   add rax, [rip + 2b + {date}]",
    "4: xor edx, edx",
    "   mov ecx, 1000000000",
    "   div rcx",
    "   mov [rsi], rax",
    "   mov [rsi + 8], rdx",
    "   xor eax, eax",
    "   ret",
    "22: mov eax, {clock_gettime}",
    "   syscall",
    "   ret",
    // gettimeofday(timeval, timezone). The multiplication and the shift divide by 1000.
    ".org 2b + 0xb0",
    "   call 5f",
    "   test rdi, rdi",
    "   jz 6f",
    "   mov [rdi], rax",
    "   imul rdx, rdx, 274877907",
    "   shr rdx, 38",
    "   mov [rdi + 8], rdx",
    "6: xor eax, eax",
    "   ret",
    // Returns the date's seconds in rax, and its nanoseconds in rdx.
    "5: call 2b",
    "   add rax, [rip + 2b + {date}]",
    "   xor edx, edx",
    "   mov ecx, 1000000000",
    "   div rcx",
    "   ret",
    // time(seconds)
    ".org 2b + 0xf0",
    "   call 5b",
    "   test rdi, rdi",
    "   jz 7f",
    "   mov [rdi], rax",
    "7: ret",
    // getcpu(cpu, node)
    ".org 2b + 0x110",
    "   xor eax, eax",
    "   test rdi, rdi",
    "   jz 8f",
    "   mov [rdi], eax",
    "8: test rsi, rsi",
    "   jz 9f",
    "   mov [rsi], eax",
    "9: ret",
    // getrandom fails, so that the C library makes the system call.
    ".org 2b + 0x130",
    "   mov rax, -{enosys}",
    "   ret",
    ".org 2b + {size}",
    ".popsection",
    base = const PAGE + page::BASE,
    advance = const PAGE + page::ADVANCE,
    reads = const PAGE + page::READS,
    date = const PAGE + page::DATE,
    peak = const PAGE + page::PEAK,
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

/// Returns the machine code that replaces the beginning of a function with a jump to `target`, if it fits into `room`
/// bytes.
pub fn jump(_function: Address, target: Address, room: usize) -> Option<Vec<u8>> {
    // mov rax, target; jmp rax
    let code = [&[0x48, 0xb8][..], &target.0.to_le_bytes(), &[0xff, 0xe0]].concat();
    Some(code).filter(|code| code.len() <= room)
}
