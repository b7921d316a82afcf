//! What the supervisor does in place of the kernel or the processor: signals, timers, the cycle counter, and calls in
//! the name of a stopped thread.

pub mod counter;
pub mod injection;
pub mod mailbox;
pub mod signals;
pub mod timers;
