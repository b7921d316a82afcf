//! Tests of the simulated cluster.

mod figures;
mod possible_errors;
mod system;
