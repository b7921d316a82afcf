//! The processes of the user's commands: when each starts and which signals it gets, and its environment and output.

mod directory;
mod instances;
mod jobs;
mod marks;
mod output;
mod program;
mod quoting;
mod script;
mod supervision;

pub(super) use directory::{RunDirectory, Template};
pub(super) use instances::Instances;
pub(super) use jobs::{Job, Jobs, Role};
pub(crate) use output::PRINTS;
pub(super) use program::{LogFile, Output, Particulars, Program};
pub(super) use script::command_for;
pub(super) use supervision::Supervision;
