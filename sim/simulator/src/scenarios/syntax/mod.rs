//! How the types of the grammar are written in JSON, and where in a file each value is.
//!
//! The code that deserializes is generic, and nothing here calls it for a whole scenario. So it is compiled in the
//! package `trial`, which has the parser.
//!
//! - [`source`] reads a file and enforces size limits. [`parsed`] is a scenario with its source.
//! - [`encoding`] turns a file's bytes into text.
//! - [`json`] reads any type of the file format.
//! - [`tagged`] reads objects of the form `{"verb": argument}`.
//! - [`strict`] rejects JSON forms that serde would accept but the file format does not.
//! - [`numbers`] and [`slips`] make a [`problem`] readable.
//! - `serialize` and [`mod@write`] write a scenario. A failing trial needs that text for its replay line.
//! - [`ordered`] is the JSON value with which they do so.
//! - [`step_words`] names a step in a sentence.
//! - [`mod@format`] reads and writes the number of the file format.
//! - [`fingerprint`] identifies a scenario by a hash that is the same in all versions of Trial.

pub mod encoding;
pub mod fingerprint;
pub mod format;
pub mod json;
pub mod numbers;
pub mod ordered;
pub mod parsed;
pub mod problem;
mod serialize;
pub mod slips;
pub mod source;
pub mod step_words;
pub mod strict;
pub mod tagged;
pub mod write;
