//! Tests how invalid files and arguments are reported.

pub mod bad_input;
pub mod mutated_scenarios;
