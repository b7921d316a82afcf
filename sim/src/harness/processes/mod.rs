//! The processes of the user's command: when each starts and which signals it gets, and its environment and output.

mod directory;
mod instances;
mod output;
mod program;
mod supervision;

pub(super) use instances::Instances;
pub(super) use program::{Output, Program, command_for};
pub(super) use supervision::Supervision;
