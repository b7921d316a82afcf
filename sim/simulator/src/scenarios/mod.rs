//! Scenarios: their grammar, their validation, and how they are run. The package `trial` parses their files, and prints
//! their runs.
//!
//! 1. `grammar/` has the types of the file format: a [`file::Scenario`], made of [`cluster`], [`step`], [`condition`]
//!    and [`words`]. [`syntax`] says how these types are written in JSON.
//! 2. `verbs/` implements the steps, and `condition/` the conditions. All code for one kind of step or condition is in
//!    one place.
//! 3. `check/` rejects the errors that can be found before a run ([`validate`]). A [`problem`] says what is wrong and
//!    where.
//! 4. [`run`] builds the simulated cluster, executes the steps, evaluates the conditions and computes the result.

pub mod builtin;
pub mod check;
pub mod condition;
pub mod grammar;
pub mod limits;
pub mod run;
pub mod syntax;
pub mod verbs;

#[cfg(feature = "cli")]
pub use check::deployments::client_settings;
pub use check::{eras, given, names, order, settings, several, validate};
pub use grammar::{cluster, file, groups, own_assignor, step, words};
pub use run::observe;
pub use run::plan;
pub use syntax::strict;
pub use syntax::{problem, source, write};
