//! Finding failures, and explaining them.
//!
//! [`why`] explains a failure, and [`shrink`] finds the smallest scenario that has it. [`explore`] runs random trials.
//! [`catalogue`] lists Kafka's known bugs, and measures how soon those trials find them.

pub mod catalogue;
pub mod explore;
#[cfg(feature = "cli")]
pub mod jobs;
#[cfg(not(target_family = "wasm"))]
pub mod processors;
pub mod shrink;
pub mod why;
