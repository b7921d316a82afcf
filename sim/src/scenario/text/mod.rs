//! The text of scenario files: parsing, error positions and messages, and writing.
//!
//! [`source`] reads a file within size limits, and [`parse`] turns it into a scenario. `tagged` reads `{"verb":
//! argument}`, and `strict` rejects extra forms that serde would accept. `mistakes`, `numbers` and `slips` make parse
//! errors readable. `serialize` and [`mod@write`] write a scenario, such as a generated one, to a file. [`edit`]
//! removes or renames names in steps. `spelling` accepts comments and other common spellings. `format` handles the
//! format number and migrates older files. `aliases` has the aliases of the format's keywords.

pub(in crate::scenario) mod aliases;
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
