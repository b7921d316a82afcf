//! Tests how a run sets up its cluster and executes its steps.

pub mod addresses;
pub mod applications;
pub mod client_expectations;
pub mod cluster_setup;
pub mod operations;
pub mod timings;
pub mod unmodelled;
pub mod varied_scenarios;
