//! `trial confirm`: compares scenarios, or the failure of a service, with real Kafka.

mod arguments;
mod output;
mod progress;
mod result;
mod scenarios;
mod service;

pub use arguments::ConfirmArguments;

use super::out::Out;
use super::outcome::CommandOutcome;
use simulator::language::syntax::problem::Problem;

pub fn confirm(arguments: &ConfirmArguments, out: &mut Out) -> Result<CommandOutcome, Problem> {
    if arguments.system.is_some() || !arguments.command.is_empty() {
        service::confirm(arguments, out)
    } else {
        scenarios::confirm(arguments, out)
    }
}
