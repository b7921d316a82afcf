//! Prepares a program that has just been executed: gives it the virtual clock, and seeded random bytes.
//!
//! Programs read the clock through the vDSO, without a system call. Its functions are therefore overwritten with jumps
//! to code that reads the [`ClockPage`].

use crate::Supervisor;
use crate::arch::{self, PAGE};
use crate::emulation::injection::Caller;
use crate::linux::clock_page::ClockPage;
use crate::linux::raw::{Address, raw_call};
use crate::linux::tracee::{Gone, Tracee};
use crate::state::caveat::Caveat;
use crate::state::{Next, ProcessId, Thread};
use nix::errno::Errno;
use object::{Object, ObjectSymbol};
use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt;
use std::rc::Rc;
use std::sync::OnceLock;

/// A function of the vDSO that is replaced.
pub struct Replaced {
    offset: usize,
    /// The bytes up to the next function.
    room: usize,
    /// The offset of its replacement in [`arch::clock_code`].
    replacement: usize,
}

/// All processes of a machine have the same vDSO, so the functions are looked up in this one's.
pub fn vdso_functions() -> io::Result<&'static [Replaced]> {
    static FUNCTIONS: OnceLock<Result<Vec<Replaced>, String>> = OnceLock::new();
    let functions = FUNCTIONS
        .get_or_init(|| read_vdso().map_err(|error| format!("the vDSO cannot be replaced: {error}")));
    functions.as_deref().map_err(|error| io::Error::other(error.clone()))
}

fn read_vdso() -> io::Result<Vec<Replaced>> {
    let mappings = Tracee(std::process::id() as i32).mappings();
    let vdso = mappings.iter().find(|mapping| mapping.path == "[vdso]");
    let addresses = &vdso.ok_or_else(|| io::Error::other("this process has none"))?.addresses;
    let mut image = vec![0; (addresses.end - addresses.start) as usize];
    File::open("/proc/self/mem")?.read_exact_at(&mut image, addresses.start)?;
    let elf = object::File::parse(&*image).map_err(|error| io::Error::other(error.to_string()))?;
    let mut functions = Vec::new();
    for &(name, replacement) in arch::VDSO_FUNCTIONS {
        let Some(symbol) = elf.dynamic_symbols().find(|symbol| symbol.name() == Ok(name)) else { continue };
        let offset = symbol.address() as usize;
        let offsets = elf.dynamic_symbols().map(|other| other.address() as usize);
        let next = offsets.filter(|other| *other > offset).min().unwrap_or(image.len());
        functions.push(Replaced { offset, room: next - offset, replacement });
    }
    Ok(functions)
}

/// An entry of the auxiliary vector, which the kernel puts on the stack of a new program.
struct Auxiliary {
    kind: u64,
    value: u64,
    address_of_value: Address,
}

impl Supervisor {
    /// Prepares the only thread of a process, which has stopped in `execve`. Returns its clock.
    pub(crate) fn prepare_program(&mut self, process: ProcessId) -> Result<Rc<ClockPage>, Gone> {
        let tracee = self.processes[&process].leader;
        self.waiter.run_to_boundary(tracee, tracee)?;
        let registers = tracee.registers()?;
        // The program has no known instruction for a system call, so its first one is replaced for a moment.
        let site = registers.instruction();
        let first_instruction = tracee.patch(site, &arch::SYSCALL)?;
        let date = self.date_at_zero();
        let entries = auxiliary_vector(tracee, registers.stack()).map_err(|_| Gone)?;
        // Before its first call, the dynamic loader asks about the processor so often that intercepting that would
        // almost double the cost of a small program. The loader draws no random numbers.
        let has_loader = entries.iter().any(|entry| entry.kind == libc::AT_BASE && entry.value != 0);
        let trap = arch::TRAP_FEATURES.filter(|_| self.spawner.hides_entropy);
        self.processes.get_mut(&process).expect("the process exists").pending_trap =
            trap.filter(|_| has_loader);
        let (code, page) = self.waiter.make_calls(tracee, tracee, site, |caller| {
            if let Some(call) = trap.filter(|_| !has_loader) {
                caller.call(call)?;
            }
            map_clock(caller, date)
        })?;
        tracee.patch(site, &first_instruction)?;
        for entry in entries {
            match entry.kind {
                libc::AT_RANDOM => {
                    let mut bytes = [0; 16];
                    self.processes.get_mut(&process).expect("the process exists").entropy.fill(&mut bytes);
                    tracee.write(Address(entry.value), &bytes).map_err(|_| Gone)?;
                }
                libc::AT_HWCAP2 => {
                    let capabilities = entry.value & !arch::HARDWARE_ENTROPY_CAPABILITY;
                    tracee.put_words(entry.address_of_value, [capabilities]).map_err(|_| Gone)?;
                }
                libc::AT_SYSINFO_EHDR => replace_vdso(tracee, Address(entry.value), code)?,
                _ => {}
            }
        }
        arch::trap_counter_reads(tracee);
        if !self.spawner.hides_entropy {
            self.caveats.insert(Caveat::HardwareEntropy);
            arch::replace_random_device(tracee, None);
        }
        Ok(Rc::new(page))
    }

    /// Hides the processor's random numbers from a program whose loader has stopped before its first call.
    pub(crate) fn set_pending_trap(&mut self, thread: &Thread) -> Result<(), Gone> {
        if let Some(call) = self.process_of(thread).pending_trap.take() {
            self.before_call(thread, |caller| caller.call(call))?;
        }
        Ok(())
    }

    /// Executes a call that maps code, on a machine that cannot hide its random numbers, and prepares that code.
    pub(crate) fn prepare_library(&mut self, thread: &Thread, flags: i32) -> Result<Next, Gone> {
        if flags & libc::MAP_ANONYMOUS != 0 {
            return Ok(Next::Execute);
        }
        if let Ok(start) = u64::try_from(self.execute(thread)?) {
            arch::replace_random_device(thread.tracee, Some(Address(start)));
        }
        Ok(Next::Continue)
    }
}

/// Maps the clock's code, and its page behind it. Returns the address of the code, and the page.
fn map_clock(caller: &mut Caller<'_>, date_at_zero: u64) -> Result<(Address, ClockPage), Gone> {
    let tracee = caller.tracee;
    let mut call = |call| u64::try_from(caller.call(call)?).map_err(|_| Gone);
    let writable = libc::PROT_READ | libc::PROT_WRITE;
    let anonymous = libc::MAP_PRIVATE | libc::MAP_ANONYMOUS;
    let code = Address(call(raw_call!(SYS_mmap, Address::NULL, 2 * PAGE, writable, anonymous, -1))?);
    tracee.write(code, arch::clock_code()).map_err(|_| Gone)?;
    call(raw_call!(SYS_mprotect, code, PAGE, libc::PROT_READ | libc::PROT_EXEC))?;
    let data = code + PAGE;
    let offset = arch::clock_code().windows(arch::SYSCALL.len()).position(|bytes| bytes == arch::SYSCALL);
    let call_site = code + offset.expect("the clock's code makes a system call");
    tracee.write(data, c"virtual time".to_bytes_with_nul()).map_err(|_| Gone)?;
    let fd = call(raw_call!(SYS_memfd_create, data, libc::MFD_CLOEXEC))?;
    let file = File::options().read(true).write(true).open(tracee.in_procfs(format_args!("fd/{fd}")));
    let page =
        file.and_then(|file| ClockPage::new(&file, data, call_site, date_at_zero)).map_err(|_| Gone)?;
    call(raw_call!(SYS_mmap, data, PAGE, writable, libc::MAP_SHARED | libc::MAP_FIXED, fd))?;
    call(raw_call!(SYS_close, fd))?;
    Ok((code, page))
}

fn replace_vdso(tracee: Tracee, vdso: Address, code: Address) -> Result<(), Gone> {
    for function in vdso_functions().map_err(|_| Gone)? {
        let address = vdso + function.offset;
        let jump = arch::jump(address, code + function.replacement, function.room).ok_or(Gone)?;
        tracee.patch(address, &jump)?;
    }
    Ok(())
}

/// Returns the auxiliary vector, which follows the arguments and the environment on a new stack.
fn auxiliary_vector(tracee: Tracee, stack: Address) -> Result<Vec<Auxiliary>, Errno> {
    const WORD: usize = 8;
    // The number of arguments comes first, and a null pointer ends both lists.
    let [arguments] = tracee.words(stack)?;
    let mut address = stack + WORD * (arguments as usize + 2);
    while tracee.words(address)? != [0] {
        address = address + WORD;
    }
    address = address + WORD;
    let mut entries = Vec::new();
    loop {
        let [kind, value] = tracee.words(address)?;
        if kind == libc::AT_NULL {
            return Ok(entries);
        }
        entries.push(Auxiliary { kind, value, address_of_value: address + WORD });
        address = address + 2 * WORD;
    }
}
