//! Reporting on scenario runs: verdict comparison, stories and tables, comparisons between runs, and generated
//! documentation pages.

pub mod compare;
pub mod course;
pub mod decisive;
pub mod find;
pub mod matrix;
pub mod matrix_data;
pub mod range;
pub mod reference;
pub mod report;
mod setup;
#[cfg(test)]
mod summary_tests;
pub mod sweep;
pub mod what_if;
