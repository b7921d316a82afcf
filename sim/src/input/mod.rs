//! Reads scenario files, and reports errors with their position in the file.
//!
//! serde compiles the whole grammar into the package that reads it. A trial reads no text, so that is done here,
//! without optimization.
//!
//! - [`parse`] turns a file's text into a scenario, and [`step_list`] does so for steps that are sent to a server.
//! - [`secrets`] hides the passwords in a text before it is parsed.
//! - [`spelling`] accepts comments and common alternative spellings.
//! - [`mistakes`] and [`suggestions`] make errors readable.
//! - [`edit`] removes or renames nodes, topics and partitions in a scenario's steps.
//! - [`control`] derives the control of a scenario that shows a flaw.
//! - [`schema`] is the JSON Schema for editors.

#[cfg(feature = "stories")]
pub mod control;
pub mod edit;
pub mod mistakes;
pub mod parse;
pub mod schema;
pub mod secrets;
pub mod spelling;
pub mod step_list;
pub mod suggestions;
