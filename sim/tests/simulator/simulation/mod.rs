//! Tests of the simulated cluster.

mod figures;
mod system;
