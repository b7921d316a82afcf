//! The system file of `trial test --system`.
//!
//! `file` has its keys. `reading` checks them, and divides the file into an outline, which a scenario may have, and the
//! commands, which it may not. `with` and `feeds` read those two keys, `databases` the entries that name one, and
//! `secrets` finds the passwords. `habits` explains what people write because Compose has it.

mod databases;
mod feeds;
mod file;
mod habits;
mod node;
mod reading;
mod secrets;
mod with;

pub(crate) use file::schema;
pub(crate) use reading::{ReadSystem, read};
pub(crate) use secrets::secrets_of;
pub(crate) use with::read_schema;
