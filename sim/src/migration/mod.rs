//! Turns the files of older releases into the current formats. No other code knows an older format.
//!
//! - [`scenario`]: scenario files, which include found plans and saved failures.
//! - `session`: the recordings of `trial serve` and `trial test`.
//! - [`corpus`]: the saved runs of a guided search.
//!
//! The result of a part of a search needs nothing here, because only the build that wrote it reads it.

#[cfg(feature = "cli")]
pub mod corpus;
pub mod scenario;
#[cfg(feature = "cli")]
pub mod session;
