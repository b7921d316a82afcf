//! What is done around the simulator's trials: running them in parallel, and reporting, explaining and shrinking their
//! failures.
//!
//! [`why`] explains a failure, and [`shrink`] finds the smallest scenario that has it. [`explore`] has the input and
//! the output of a search. `catalogue` lists Kafka's known bugs, and measures how soon trials find them.

#[cfg(feature = "cli")]
pub mod catalogue;
pub mod explore;
#[cfg(feature = "cli")]
pub mod jobs;
#[cfg(not(target_family = "wasm"))]
pub mod processors;
pub mod shrink;
#[cfg(feature = "cli")]
pub mod subject;
#[cfg(feature = "cli")]
pub mod variants;
#[cfg(feature = "cli")]
pub mod why;
