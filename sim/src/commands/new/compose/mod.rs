//! Reads a Compose project by the Compose specification, for `trial new` and `trial init`.
//!
//! `loading` reads each file, with what it includes and extends. Its references are replaced with `variables`, and
//! `long_syntax` gives each key one form. `merge` then applies one file to another, which gives the `project`.
//! The user's shell is never read.

mod loading;
mod long_syntax;
mod merge;
mod project;
mod variables;

pub(super) use loading::{DEFAULT_FILES, Loader, override_of};
pub(super) use project::{Project, Service};
pub(super) use variables::{
    EnvFile, Secrets, Variables, has_reference, is_secret_in_file, reference, with_references,
};
