//! The memory that the supervisor shares with a program, from which the program reads the time without a system call.
//!
//! Each read advances the clock: the first few after a system call by a nanosecond, and later ones by twice as much as
//! the one before, up to a peak of about 2 ms. From then on each takes a microsecond. So a single measurement costs no
//! time, and a loop that waits for the clock to advance ends. So does one that doubles its work until the clock shows
//! that it takes long enough, as runtimes do to calibrate a spin.
//!
//! A program that only reads the clock often must not lose much time by this. Each rise is therefore paid from a small
//! credit, which grows as time passes, and the peak is lower if that is used up.

use crate::Time;
use crate::linux::raw::Address;
use nix::sys::mman::{MapFlags, ProtFlags, mmap, munmap};
use std::cell::Cell;
use std::ffi::c_void;
use std::fs::File;
use std::io;
use std::num::NonZero;
use std::ptr::NonNull;
use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;

/// The offset of the reading of the monotonic clocks that the supervisor has set, in nanoseconds.
pub const BASE: usize = 0;
/// The offset of the nanoseconds by which the program's reads have advanced the clock since then.
pub const ADVANCE: usize = 8;
/// The offset of the number of those reads.
pub const READS: usize = 16;
/// The offset of the difference between the date and the monotonic clocks, in nanoseconds.
pub const DATE: usize = 24;
/// The offset of the number of times that the step of a read doubles.
pub const PEAK: usize = 32;
/// The offset of the memory for the arguments of the calls that the supervisor makes in the program.
const SCRATCH: usize = 64;

const SIZE: NonZero<usize> = NonZero::new(4096).unwrap();

/// The reads that advance the clock by a nanosecond. The step then doubles with each read.
pub const FINE_READS: u64 = 16;

/// The step after the peak, and the lowest and the highest peak, as powers of two in nanoseconds.
pub const DOUBLINGS: u64 = 10;
const LOWEST_PEAK: u64 = 14;
const HIGHEST_PEAK: u64 = 21;

/// The nanoseconds that four rises to the highest peak take.
const MOST_CREDIT: u64 = 8 << HIGHEST_PEAK;

/// The credit grows by this part of the time that passes.
const CREDIT_DIVISOR: u64 = 256;

/// The most reads between two system calls. Then the thread yields.
pub const MOST_READS: u64 = 999;

/// The ids of the clocks that show the date, as a set of bits.
pub const WALL_CLOCKS: u32 = 1 << libc::CLOCK_REALTIME
    | 1 << libc::CLOCK_REALTIME_COARSE
    | 1 << libc::CLOCK_REALTIME_ALARM
    | 1 << libc::CLOCK_TAI;

/// The ids of the clocks that count from the start of the machine.
pub const MONOTONIC_CLOCKS: u32 = 1 << libc::CLOCK_MONOTONIC
    | 1 << libc::CLOCK_MONOTONIC_RAW
    | 1 << libc::CLOCK_MONOTONIC_COARSE
    | 1 << libc::CLOCK_BOOTTIME
    | 1 << libc::CLOCK_BOOTTIME_ALARM;

/// The page of one executed program. The children of `fork` share it, which is safe because one thread runs at a time.
pub struct ClockPage {
    mapped: NonNull<c_void>,
    /// Its address in the program.
    address: Address,
    /// The address of an instruction in the program that makes a system call.
    call_site: Address,
    /// The nanoseconds that rises of the step may take.
    credit: Cell<u64>,
}

impl ClockPage {
    /// Maps the empty `file`, which the program has mapped at `address`.
    pub fn new(
        file: &File,
        address: Address,
        call_site: Address,
        date_at_zero: u64,
    ) -> io::Result<ClockPage> {
        file.set_len(SIZE.get() as u64)?;
        let rights = ProtFlags::PROT_READ | ProtFlags::PROT_WRITE;
        // SAFETY: the kernel chooses an address, so no memory of this process is replaced.
        let mapped = unsafe { mmap(None, SIZE, rights, MapFlags::MAP_SHARED, file, 0) }?;
        let page = ClockPage { mapped, address, call_site, credit: Cell::new(MOST_CREDIT) };
        page.set_date(date_at_zero);
        Ok(page)
    }

    pub fn set_date(&self, date_at_zero: u64) {
        self.word(DATE).store(date_at_zero, Relaxed);
    }

    fn word(&self, offset: usize) -> &AtomicU64 {
        assert!(offset < SCRATCH && offset.is_multiple_of(8), "{offset} is the offset of a word");
        // SAFETY: the word is aligned, is mapped as long as `self` lives, and is only used atomically in this process.
        unsafe { self.mapped.byte_add(offset).cast().as_ref() }
    }

    /// Sets the reading of the monotonic clocks. While that stays the same, the program keeps what its reads have
    /// added.
    pub fn set(&self, nanos: u64) {
        let before = self.word(BASE).load(Relaxed);
        if before == nanos {
            return;
        }
        let doublings = self.word(READS).load(Relaxed).saturating_sub(FINE_READS).min(self.peak());
        let spent = if doublings > DOUBLINGS { 2 << doublings } else { 0 };
        let earned = nanos.saturating_sub(before) / CREDIT_DIVISOR;
        self.credit.set((self.credit.get().saturating_sub(spent) + earned).min(MOST_CREDIT));
        self.word(BASE).store(nanos, Relaxed);
        self.word(ADVANCE).store(0, Relaxed);
        self.word(READS).store(0, Relaxed);
        self.word(PEAK).store(self.peak(), Relaxed);
    }

    /// Returns the highest peak for which the credit suffices. A whole rise takes twice as long as its last step.
    fn peak(&self) -> u64 {
        let affordable = (self.credit.get() / 2).checked_ilog2().unwrap_or(0);
        u64::from(affordable).clamp(LOWEST_PEAK, HIGHEST_PEAK)
    }

    /// Returns the further time that a read takes which stops the thread, if it is the last of `reads` in a row. These
    /// steps rise as those in the program do.
    pub fn rise(&self, reads: u64) -> Time {
        let doublings = reads.saturating_sub(FINE_READS);
        if doublings <= DOUBLINGS || doublings > self.peak() {
            return 0;
        }
        self.credit.set(self.credit.get().saturating_sub(1 << doublings));
        (1 << doublings) / 1000
    }

    /// Returns how much time must pass because of the program's reads. Less than a microsecond counts as none.
    pub fn advance(&self) -> Time {
        // The program can write anything here.
        match self.word(ADVANCE).load(Relaxed).min((MOST_READS << DOUBLINGS) + (2 << HIGHEST_PEAK)) {
            0..1000 => 0,
            nanos => nanos.div_ceil(1000),
        }
    }

    /// Returns whether the program has read the clock so often that it yields.
    pub fn has_most_reads(&self) -> bool {
        self.word(READS).load(Relaxed) >= MOST_READS
    }

    pub fn call_site(&self) -> Address {
        self.call_site
    }

    pub fn scratch(&self) -> Address {
        self.address + SCRATCH
    }
}

impl Drop for ClockPage {
    fn drop(&mut self) {
        // SAFETY: this is the mapping of `new`, and no reference into it outlives `self`.
        unsafe { munmap(self.mapped, SIZE.get()) }.expect("the page is mapped");
    }
}
