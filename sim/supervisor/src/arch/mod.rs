//! Everything that depends on the processor: registers, machine code, and how its cycle counter is intercepted. The
//! files for the two processors have the same items.
//!
//! Both have machine code that replaces the functions of the vDSO. It reads the words of [`crate::linux::clock_page`],
//! which lie [`PAGE`] bytes after its beginning.

#[cfg(target_arch = "aarch64")]
mod aarch64;
#[cfg(target_arch = "aarch64")]
mod aarch64_counter;
#[cfg(target_arch = "x86_64")]
mod x86_64;
#[cfg(target_arch = "x86_64")]
mod x86_64_entropy;

#[cfg(target_arch = "aarch64")]
pub use aarch64::*;
#[cfg(target_arch = "aarch64")]
pub use aarch64_counter::trap_counter_reads;
#[cfg(target_arch = "x86_64")]
pub use x86_64::*;
#[cfg(target_arch = "x86_64")]
pub use x86_64_entropy::{can_hide_entropy, replace_random_device};

use crate::linux::raw::Address;

// SAFETY: the assembly for each processor defines the symbol as read-only data of exactly this size.
unsafe extern "C" {
    #[link_name = "supervisor_clock"]
    safe static CODE: [u8; CLOCK_CODE_SIZE];
}

/// Returns the machine code that replaces the functions of the vDSO.
pub fn clock_code() -> &'static [u8] {
    &CODE
}

impl Registers {
    /// Returns the address of the instruction that has made the current call.
    pub fn call_site(&self) -> Address {
        Address(self.instruction().0 - SYSCALL.len() as u64)
    }

    /// At the start or the end of a call: makes it again, after the handlers of pending signals have run.
    pub fn restarted(self) -> Registers {
        self.calling(self.call_site(), self.call())
    }
}
