//! Judges a history: each expectation of the service (`flow`, `service`), each cluster (`verdict`, `summary`), and the
//! whole run (`outcome`).

pub(super) mod flow;
mod outcome;
pub(crate) mod service;
mod summary;
mod verdict;

pub(crate) use outcome::{Failure, Judged, Outcome, Unjudged};
pub(crate) use verdict::Verdict;
