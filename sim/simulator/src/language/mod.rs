//! The language of scenarios, and its checks. The package `trial` parses their files, and the
//! [`runner`](crate::runner) executes them. Each folder imports only from those before it.
//!
//! 1. [`syntax`] reads files and JSON, knows where each value is, and says what is wrong there.
//! 2. [`grammar`] has the types of the file format: a scenario with its cluster, its steps and its conditions.
//! 3. [`check`] rejects the errors that can be found before a run.

pub mod builtin;
pub mod check;
pub mod grammar;
pub mod limits;
pub mod syntax;
