//! Reads and writes scenario files, and reports errors with their position in the file.
//!
//! - [`source`] reads a file and enforces size limits.
//! - [`parse`] turns the file's text into a scenario.
//! - [`json`] reads any type of the file format.
//! - `tagged` parses objects of the form `{"verb": argument}`.
//! - `strict` rejects JSON forms that serde would accept but the file format does not.
//! - `mistakes`, `numbers` and `slips` make parse errors readable.
//! - `serialize` and [`mod@write`] write a scenario, such as a generated one, to a file.
//! - [`edit`] removes or renames nodes, topics and partitions in a scenario's steps.
//! - `spelling` accepts comments and common alternative spellings.
//! - `format` handles the version of the file format, and migrates older files.
//! - `aliases` defines alternative names for the keywords of the file format.

pub(in crate::scenarios) mod aliases;
pub mod edit;
pub(in crate::scenarios) mod format;
pub mod json;
pub(in crate::scenarios) mod mistakes;
mod numbers;
pub mod parse;
pub mod problem;
mod serialize;
pub(in crate::scenarios) mod slips;
pub mod source;
pub(in crate::scenarios) mod spelling;
pub(crate) mod strict;
pub(in crate::scenarios) mod tagged;
pub mod write;
