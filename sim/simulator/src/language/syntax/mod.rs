//! How scenario files are read as JSON, and where in a file each value is. Nothing here knows the types of the grammar.
//!
//! - `files` reads a file and enforces size limits. [`source`] has its text and the position of each value.
//! - [`json`] reads any type of the file format.
//! - [`tagged`] reads objects of the form `{"verb": argument}`.
//! - [`strict`] rejects JSON forms that serde would accept but the file format does not.
//! - [`slips`] makes a [`problem`] readable.
//! - [`ordered`] is the JSON value with which a scenario is written.
//! - [`mod@format`] has the number of the file format.

pub mod encoding;
mod files;
pub mod format;
pub mod json;
pub mod ordered;
pub mod problem;
pub mod slips;
pub mod source;
pub mod strict;
pub mod tagged;
