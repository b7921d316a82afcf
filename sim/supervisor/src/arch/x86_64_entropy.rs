//! Keeps `std::random_device` of libstdc++ from using `rdrand` and `rdseed` on a machine that cannot hide them.
//!
//! Those instructions cannot be found reliably in machine code of x86-64. But the one function through which the class
//! draws its numbers has a symbol, also in most programs that are linked statically, and is overwritten in memory.

use super::{TRAP_FEATURES, system_call};
use crate::linux::memory::Mapping;
use crate::linux::raw::Address;
use crate::linux::tracee::Tracee;
use object::{Object, ObjectSection, ObjectSymbol};
use std::collections::BTreeMap;
use std::sync::{Mutex, PoisonError};
use std::time::SystemTime;

/// `std::random_device::_M_getval()`
const FUNCTION: &[u8] = b"_ZNSt13random_device9_M_getvalEv";

/// A function that returns four bytes from `getrandom`.
const REPLACEMENT: &[u8] = &[
    0xf3, 0x0f, 0x1e, 0xfa, // endbr64
    0x50, // push rax
    0x48, 0x89, 0xe7, // mov rdi, rsp
    0xbe, 0x04, 0x00, 0x00, 0x00, // mov esi, 4
    0x31, 0xd2, // xor edx, edx
    0xb8, 0x3e, 0x01, 0x00, 0x00, // mov eax, 318
    0x0f, 0x05, // syscall
    0x58, // pop rax
    0xc3, // ret
];

/// The position of the function in each file so far, by its device and inode and by its modification time.
static KNOWN: Mutex<BTreeMap<(String, SystemTime), Option<u64>>> = Mutex::new(BTreeMap::new());

/// Returns whether the machine allows [`TRAP_FEATURES`].
pub fn can_hide_entropy() -> bool {
    let mut call = TRAP_FEATURES.expect("x86-64 has the call");
    // With this argument the call allows `cpuid`, which changes nothing.
    call.arguments[1] = 1;
    // SAFETY: the call has no pointers.
    unsafe { system_call(call) == 0 }
}

/// Replaces the function in the file whose code a thread has mapped at `start`, or in all such files.
pub fn replace_random_device(tracee: Tracee, start: Option<Address>) {
    for mapping in tracee.mappings() {
        let is_meant = start.is_none_or(|start| mapping.addresses.contains(&start.0));
        if !is_meant || !mapping.rights.ends_with("xp") || !mapping.path.starts_with('/') {
            continue;
        }
        let position = position_in(tracee, &mapping);
        let Some(offset) = position.and_then(|position| position.checked_sub(mapping.offset)) else {
            continue;
        };
        let address = Address(mapping.addresses.start) + offset as usize;
        if (address + REPLACEMENT.len()).0 <= mapping.addresses.end {
            tracee.patch(address, REPLACEMENT).ok();
        }
    }
}

fn position_in(tracee: Tracee, mapping: &Mapping) -> Option<u64> {
    let path = tracee.in_procfs(format_args!("root{}", mapping.path));
    let key = (mapping.file.clone(), path.metadata().ok()?.modified().ok()?);
    let mut known = KNOWN.lock().unwrap_or_else(PoisonError::into_inner);
    *known.entry(key).or_insert_with(|| search(&std::fs::read(&path).ok()?))
}

fn search(file: &[u8]) -> Option<u64> {
    let elf = object::File::parse(file).ok()?;
    let mut symbols = elf.dynamic_symbols().chain(elf.symbols());
    let symbol = symbols.find(|symbol| {
        symbol.is_definition()
            && symbol.size() >= REPLACEMENT.len() as u64
            && symbol.name_bytes() == Ok(FUNCTION)
    })?;
    let section = elf.section_by_index(symbol.section_index()?).ok()?;
    section.file_range()?.0.checked_add(symbol.address().checked_sub(section.address())?)
}
