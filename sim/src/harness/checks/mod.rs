//! Judges a history.
//!
//! | files | what they judge |
//! |---|---|
//! | `records`, `flow`, `finding` | the records of one expectation |
//! | `baseline`, `parts` | the same, beside two runs without faults |
//! | `excuse` | whether Kafka may have caused a finding |
//! | `service`, `system`, `failure`, `remarks` | the service |
//! | `verdict`, `summary` | one cluster |
//! | `outcome` | the whole run |

pub(super) mod baseline;
mod excuse;
pub(crate) mod failure;
pub(super) mod finding;
pub(super) mod flow;
mod outcome;
mod parts;
mod records;
pub(crate) mod remarks;
pub(crate) mod service;
mod summary;
mod system;
#[cfg(test)]
mod tests;
mod verdict;

pub(crate) use baseline::named;
pub(crate) use outcome::{Judged, SeedFailure, SeedOutcome, Unjudged};
pub(crate) use parts::excerpts;
pub(crate) use system::accepted;
pub(crate) use verdict::SessionVerdict;
