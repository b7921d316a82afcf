//! The command-line interface of the `trial` program.
//!
//! Exit codes:
//!
//! - 0: every result is as expected.
//! - 1: a result differs from the expected one, or a property is violated.
//! - 2: the input is invalid, or the output cannot be written.
//! - 130: Ctrl-C stopped the command before any failure.
//!
//! All output goes through the module `out`, which uses colours only on a terminal and tolerates a closed pipe.
//! This part only reads options and prints. The work of each command is in a lower part.

mod args;
mod course;
mod disks;
mod files;
mod identity;
pub(crate) mod log;
mod name;
mod options;
mod out;
mod outcome;
mod overview;
mod panics;
mod play;
mod run;
mod tasks;

#[cfg(feature = "cli")]
mod compare;
#[cfg(feature = "cli")]
mod confirm;
#[cfg(feature = "cli")]
mod disk;
#[cfg(feature = "cli")]
mod eras;
#[cfg(feature = "cli")]
mod explore;
#[cfg(feature = "cli")]
mod failing;
#[cfg(feature = "cli")]
mod follow;
#[cfg(feature = "cli")]
mod further;
#[cfg(feature = "cli")]
mod help;
#[cfg(feature = "cli")]
mod init;
#[cfg(feature = "cli")]
mod interrupt;
#[cfg(feature = "cli")]
mod museum;
#[cfg(feature = "cli")]
mod new;
#[cfg(feature = "cli")]
mod one_run;
#[cfg(feature = "cli")]
mod perf;
#[cfg(feature = "cli")]
mod replay;
#[cfg(feature = "cli")]
mod replay_line;
#[cfg(feature = "cli")]
mod report;
#[cfg(feature = "cli")]
mod reproduce;
#[cfg(feature = "cli")]
mod security;
#[cfg(feature = "cli")]
mod serve;
#[cfg(feature = "cli")]
mod served;
#[cfg(feature = "cli")]
mod session;
#[cfg(feature = "cli")]
mod shrink;
#[cfg(feature = "cli")]
mod sum;
#[cfg(feature = "cli")]
mod sweep;
#[cfg(feature = "cli")]
pub(crate) mod test;
#[cfg(feature = "cli")]
mod view;
#[cfg(feature = "cli")]
mod why;

use crate::cli::outcome::CommandOutcome;
use args::{Arguments, Command};
use clap::FromArgMatches;
use clap::error::{ContextKind, ContextValue};
use out::Out;
use simulator::base::layout::fit_into;
use simulator::language::syntax::problem::Problem;
use simulator::story::Zoom;
use std::ffi::OsString;
use std::io::IsTerminal;
use std::process::ExitCode;

/// Runs the command with the arguments of the process.
pub fn main() -> ExitCode {
    name::remember();
    main_with(std::env::args_os().collect())
}

/// Runs a command line, whose first word is the name of the program.
pub fn main_with(words: Vec<OsString>) -> ExitCode {
    panics::exit_on_panic();
    let parsed = overview::parser()
        .try_get_matches_from(words)
        .and_then(|matches| Arguments::from_arg_matches(&matches));
    let arguments = parsed.unwrap_or_else(|error| {
        #[cfg(feature = "cli")]
        test::on_invalid_arguments(&error);
        without_secrets(error).exit()
    });
    let mut out = Out::new(arguments.color);
    if std::io::stdout().is_terminal()
        && let Some((terminal_size::Width(columns), _)) = terminal_size::terminal_size()
    {
        fit_into(columns.into());
    }
    if let Some(filter) = &arguments.log
        && let Err(error) = log::set_up(filter)
    {
        return bad_input(&out, &Problem::new(format!("`--log {filter}`: {error}")));
    }
    max_zoom(&arguments.command).set_as_closest();
    let outcome = match &arguments.command {
        Command::Course(course) => course::course(course, &mut out),
        Command::Run(run) => run::run(run, &mut out),
        Command::Play(play) => play::play(play, &mut out),
        #[cfg(feature = "cli")]
        Command::Further(command) => command.execute(overview::parser, &mut out),
    };
    let outcome =
        outcome.and_then(|outcome| out.lost().or_else(|| out.why_not_judged()).map_or(Ok(outcome), Err));
    match outcome {
        Ok(CommandOutcome::AsExpected) => ExitCode::SUCCESS,
        Ok(CommandOutcome::Interrupted) => ExitCode::from(130),
        Ok(CommandOutcome::Differs) => ExitCode::from(1),
        Err(problem) => bad_input(&out, &problem),
    }
}

/// Hides the secret in an argument that an error quotes, such as `--set ssl.key.password:WORD`.
fn without_secrets(mut error: clap::Error) -> clap::Error {
    for kind in [ContextKind::InvalidArg, ContextKind::InvalidValue] {
        let Some(ContextValue::String(argument)) = error.get(kind) else { continue };
        let hidden = crate::input::secrets::without_secrets(argument);
        if hidden != *argument {
            error.insert(kind, ContextValue::String(hidden));
            error.remove(ContextKind::Suggested);
        }
    }
    error
}

/// Returns the highest level of detail at which a command will print the events of a run.
fn max_zoom(command: &Command) -> Zoom {
    match command {
        Command::Run(run) => run.zoom.and_then(|level| level.zoom()).unwrap_or(Zoom::Story),
        #[cfg(feature = "cli")]
        Command::Further(further::Command::Replay(replay)) => replay.zoom,
        _ => Zoom::Story,
    }
}

fn bad_input(out: &Out, problem: &Problem) -> ExitCode {
    out.error(&problem.render(out.color_errors()));
    ExitCode::from(2)
}
