//! `trial confirm`: plays a scenario on unmodified Kafka in virtual time, and compares the result with Trial's.
//!
//! 1. `support` and `settings` refuse what has no real counterpart. `layout` lists the processes.
//! 2. `java/` fetches a release, and has the commands that start its processes.
//! 3. `real/` is the running cluster: its processes, its network, and what can be observed of it.
//! 4. `play/` executes the steps and evaluates the conditions.
//! 5. `comparison` puts the facts of both runs side by side.

mod case;
mod comparison;
#[cfg(test)]
mod comparison_tests;
mod java;
mod layout;
mod play;
mod real;
mod settings;
mod support;

pub(crate) use case::{ConfirmedCase, RealRun, prepare};
pub(crate) use comparison::Row;
pub(crate) use java::installation::Installation;
pub(crate) use java::jars::Build;
