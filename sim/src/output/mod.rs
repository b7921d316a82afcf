//! Reporting on scenario runs: comparison with the expected result, printed runs and tables, comparisons between runs,
//! and generated documentation pages.

mod chapters;
#[cfg(feature = "stories")]
pub mod contrast;
pub mod course;
pub mod deciding_rule;
#[cfg(feature = "stories")]
pub mod era_table;
#[cfg(all(test, feature = "cli"))]
mod experience_tests;
pub mod find;
pub mod grouping;
pub mod matrix;
pub mod matrix_data;
#[cfg(feature = "stories")]
pub mod outline_text;
mod questions;
#[cfg(feature = "stories")]
pub mod range;
#[cfg(feature = "cli")]
pub mod reference;
pub mod run_report;
mod setup;
#[cfg(all(test, feature = "cli"))]
mod summary_tests;
#[cfg(feature = "cli")]
pub mod sweep;
#[cfg(feature = "stories")]
pub mod tally;
pub mod waits;
