//! The released module `trial::playground`.

pub use crate::tools::playground::{Subject, Tell, answer};
