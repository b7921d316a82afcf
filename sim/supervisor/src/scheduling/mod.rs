//! Decides which thread runs, runs it, and follows the creation and the end of threads and processes.

pub mod lifecycle;
pub mod scheduler;
mod spins;
mod stepping;
pub mod turns;
