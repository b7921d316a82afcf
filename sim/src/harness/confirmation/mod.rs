//! `trial confirm`: runs the same thing on the simulated cluster and on real Kafka, and compares the results.
//!
//! `case` and `comparison` do that for a scenario, and `service` for a saved run of the user's programs.
//! `experiment` pairs a scenario with its control.

mod case;
mod comparison;
#[cfg(test)]
mod comparison_tests;
mod experiment;
mod service;

pub(crate) use case::{ConfirmedCase, RealRun, prepare};
pub(crate) use comparison::Row;
pub(crate) use experiment::{ControlCase, Experiment};
pub(crate) use service::{Agreement, ServiceCase, ServiceComparison};
