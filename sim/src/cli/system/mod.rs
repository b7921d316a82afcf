//! The system file of `trial test --system`.
//!
//! `file` has its keys. `reading` checks them, and divides the file into an outline, which a scenario may have, and the
//! commands, which it may not. `with` and `feeds` read those two keys.

mod feeds;
mod file;
mod node;
mod reading;
mod with;

pub(super) use file::schema;
pub(super) use reading::{ReadSystem, read};
pub(super) use with::read_schema;
