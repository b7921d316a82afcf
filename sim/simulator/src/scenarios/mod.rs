//! Scenario files: their grammar, their validation, and how they are run.
//!
//! 1. `text/` reads a file within size limits ([`source`], [`parse`]) and writes one ([`mod@write`]). A [`problem`]
//!    says what is wrong and where.
//! 2. `grammar/` has the types of the file format: a [`file::Scenario`], made of [`cluster`], [`step`], [`condition`]
//!    and [`words`].
//! 3. `verbs/` implements the steps, and `condition/` the conditions. All code for one kind of step or condition is in
//!    one place.
//! 4. `check/` rejects the errors that can be found before a run ([`validate`]).
//! 5. [`run`] builds the simulated cluster, executes the steps, evaluates the conditions and computes the result.
//! 6. `output/` reports the result of a run. It compares the result with what the file expects ([`compare`]), and
//!    prints it ([`report`]). It also compares several runs ([`sweep`], [`what_if`], [`deciding_rule`]), and generates
//!    documentation pages ([`course`], [`mod@reference`]).

pub mod builtin;
mod check;
pub mod condition;
mod grammar;
pub mod limits;
mod output;
pub mod run;
pub mod text;
pub mod verbs;

#[cfg(feature = "cli")]
pub use check::deployments::client_settings;
pub use check::{eras, given, names, order, settings, several, validate};
pub use grammar::{cluster, file, groups, own_assignor, step, words};
pub use output::{
    compare, course, deciding_rule, find, matrix, matrix_data, range, reference, report, sweep, what_if,
};
pub use run::observe;
pub use run::plan;
pub(crate) use text::strict;
pub use text::{edit, parse, problem, source, write};
