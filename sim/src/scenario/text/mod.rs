//! A scenario file as text: its places, its errors, and back into text.
//!
//! [`source`] reads it within limits, [`parse`] makes a scenario of it; `tagged` reads `{"verb": argument}`, `strict` keeps out
//! what serde would also take. `mistakes`, `numbers` and `slips` put errors as a person would. `serialize` and
//! [`mod@write`] go the other way: what a random run did becomes a file. [`edit`] takes names out of steps, or changes them.
//! `spelling` accepts comments and other ordinary spellings; `format` has the format number and migrates older files.

pub mod edit;
pub(in crate::scenario) mod format;
pub(in crate::scenario) mod mistakes;
mod numbers;
pub mod parse;
pub mod problem;
mod serialize;
pub(in crate::scenario) mod slips;
pub mod source;
pub(in crate::scenario) mod spelling;
pub(crate) mod strict;
pub(in crate::scenario) mod tagged;
pub mod write;
