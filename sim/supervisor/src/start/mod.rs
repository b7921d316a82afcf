//! Starts a command as a traced process, and prepares each program that is executed.

pub mod exec;
pub mod filter;
pub mod image;
pub mod jar;
pub mod spawn;
pub mod unsupervised;
