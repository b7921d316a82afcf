//! Intercepts the instruction with which a program on arm64 reads the processor's counter. All instructions have four
//! bytes, so it can be found in the code sections of a file, and replaced with an undefined one in the program's
//! memory.

use crate::linux::memory::Mapping;
use crate::linux::raw::Address;
use crate::linux::tracee::Tracee;
use object::{Object, ObjectSection, SectionKind};
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::SystemTime;

/// The bits of these instructions that name the register which gets the value.
const TARGET: u32 = 0x1f;

/// `mrs` from CNTVCT_EL0, and from its self-synchronized form CNTVCTSS_EL0.
const READS: [u32; 2] = [0xd53b_e040, 0xd53b_e0c0];

/// `udf #0x7c00`. The number is arbitrary.
const TRAP: u32 = 0x7c00;

/// An instruction that reads the counter, at a position in a file.
#[derive(Copy, Clone)]
struct Read {
    position: u64,
    instruction: u32,
}

/// The reads in each file so far, by its device and inode and by its modification time.
type Known = BTreeMap<(String, SystemTime), Arc<[Read]>>;

static KNOWN: Mutex<Known> = Mutex::new(BTreeMap::new());

/// Replaces the reads of the counter in all files whose code a thread has mapped.
pub fn trap_counter_reads(tracee: Tracee) {
    for mapping in tracee.mappings() {
        if !mapping.rights.ends_with("xp") || !mapping.path.starts_with('/') {
            continue;
        }
        for read in reads_in(tracee, &mapping).unwrap_or_default().iter() {
            let Some(offset) = read.position.checked_sub(mapping.offset) else { continue };
            let address = Address(mapping.addresses.start + offset);
            if mapping.addresses.contains(&address.0) && tracee.int(address) == Ok(read.instruction) {
                tracee.patch(address, &(TRAP | read.instruction & TARGET).to_le_bytes()).ok();
            }
        }
    }
}

fn reads_in(tracee: Tracee, mapping: &Mapping) -> Option<Arc<[Read]>> {
    let path = tracee.in_procfs(format_args!("root{}", mapping.path));
    let key = (mapping.file.clone(), path.metadata().ok()?.modified().ok()?);
    let mut known = KNOWN.lock().unwrap_or_else(PoisonError::into_inner);
    let reads = known.entry(key).or_insert_with(|| search(&std::fs::read(&path).unwrap_or_default()).into());
    Some(Arc::clone(reads))
}

fn search(file: &[u8]) -> Vec<Read> {
    let mut reads = Vec::new();
    let Ok(elf) = object::File::parse(file) else { return reads };
    for section in elf.sections().filter(|section| section.kind() == SectionKind::Text) {
        let (Some((start, _)), Ok(code)) = (section.file_range(), section.data()) else { continue };
        for (position, bytes) in (start..).step_by(4).zip(code.as_chunks().0) {
            let instruction = u32::from_le_bytes(*bytes);
            if READS.contains(&(instruction & !TARGET)) {
                reads.push(Read { position, instruction });
            }
        }
    }
    reads
}

/// Returns the number of the register that gets the counter, if `instruction` has replaced a read.
pub fn target_of_trap(instruction: u32) -> Option<usize> {
    (instruction & !TARGET == TRAP).then_some((instruction & TARGET) as usize)
}

/// Returns how far the counter advances in this time. A program can read its real frequency.
pub fn cycles_in(nanos: u64) -> u64 {
    let frequency: u64;
    // SAFETY: Linux lets every program read this register, and the instruction changes only its target.
    unsafe { std::arch::asm!("mrs {}, cntfrq_el0", out(reg) frequency, options(nomem, nostack)) };
    (u128::from(nanos) * u128::from(frequency) / 1_000_000_000) as u64
}
