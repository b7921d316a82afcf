//! The interface to Linux: system calls as words, ptrace, the memory of a traced thread, and waiting for its stops.
//! Nothing here knows the state of a run.

pub mod clock_page;
pub mod memory;
pub mod pace;
pub mod pinning;
pub mod raw;
pub mod tracee;
pub mod waiter;
pub mod watchdog;
