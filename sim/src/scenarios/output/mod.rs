//! Reporting on scenario runs: comparison with the expected result, printed runs and tables, comparisons between runs,
//! and generated documentation pages.

mod chapters;
pub mod contrast;
pub mod course;
pub mod deciding_rule;
#[cfg(test)]
mod experience_tests;
pub mod find;
pub mod matrix;
pub mod matrix_data;
pub mod outline;
mod questions;
pub mod range;
pub mod reference;
pub mod report;
mod setup;
pub mod simplifications;
#[cfg(test)]
mod summary_tests;
pub mod sweep;
pub mod tally;
pub mod what_if;
