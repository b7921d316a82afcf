//! Scenarios: their grammar, their validation, and how they are run. The package `trial` parses their files, and prints
//! their runs. Each folder imports only from those before it.
//!
//! 1. [`syntax`] reads files and JSON, and knows where each value is. A [`problem`] says what is wrong and where.
//! 2. [`grammar`] has the types of the file format: a [`file::Scenario`], made of [`cluster`], [`step`], [`condition`]
//!    and [`words`].
//! 3. [`check`] rejects the errors that can be found before a run ([`validate`]).
//! 4. [`run`] builds the simulated cluster, executes the steps, evaluates the conditions and computes the result.

pub mod builtin;
pub mod check;
pub mod grammar;
pub mod limits;
pub mod run;
pub mod syntax;

#[cfg(feature = "cli")]
pub use check::deployments::client_settings;
pub use check::{eras, given, names, order, plan, settings, several, validate};
pub use grammar::{cluster, condition, file, groups, own_assignor, step, words, write};
pub use run::observe;
pub use syntax::strict;
pub use syntax::{problem, source};
