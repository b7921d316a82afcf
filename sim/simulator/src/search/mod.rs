//! Finds failures and their causes.
//!
//! [`explore`] generates and runs random trials. [`causes`] reruns a failing scenario until it knows why it fails.

pub mod causes;
pub mod explore;
