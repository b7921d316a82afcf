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
mod compare;
mod confirm;
mod course;
mod disk;
mod disks;
mod eras;
mod explore;
mod failing;
mod files;
mod follow;
mod help;
mod identity;
mod init;
mod interrupt;
pub(crate) mod log;
mod museum;
mod name;
mod new;
mod one_run;
mod options;
mod out;
mod outcome;
mod overview;
mod panics;
mod perf;
mod play;
mod replay;
mod replay_line;
mod report;
mod reproduce;
mod run;
mod security;
mod serve;
mod served;
mod session;
mod shrink;
mod sum;
mod sweep;
mod tasks;
pub(crate) mod test;
mod view;
mod why;

use crate::cli::outcome::CommandOutcome;
use args::{Arguments, Command};
use clap::error::{ContextKind, ContextValue};
use clap::{CommandFactory, FromArgMatches};
use out::Out;
use simulator::base::layout::fit_into;
use simulator::language::syntax::problem::Problem;
use simulator::story::Zoom;
use std::io::IsTerminal;
use std::process::ExitCode;

/// Runs the command.
pub fn main() -> ExitCode {
    panics::exit_on_panic();
    name::remember();
    let parsed =
        overview::parser().try_get_matches().and_then(|matches| Arguments::from_arg_matches(&matches));
    let arguments = parsed.unwrap_or_else(|error| {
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
        Command::Run(run) => run::run(run, &mut out),
        Command::Serve(serve) => serve::serve(serve, &mut out),
        Command::Test(test) => test::test(test, &mut out),
        Command::Init(init) => init::init(init, &mut out),
        Command::Eras(eras) => eras::eras(eras, &mut out),
        Command::Compare(compare) => compare::compare(compare, &mut out),
        Command::Confirm(confirm) => confirm::confirm(confirm, &mut out),
        Command::Explore(explore) => explore::explore(explore, &mut out),
        Command::Sum(sum) => sum::sum(sum, &mut out),
        Command::Museum(arguments) => museum::museum(arguments, &mut out),
        Command::Replay(replay) => replay::replay(replay, &mut out),
        Command::Shrink(shrink) => shrink::shrink(shrink, &mut out),
        Command::Sweep(sweep) => sweep::sweep(sweep, &mut out),
        Command::Play(play) => play::play(play, &mut out),
        Command::View(view) => view::view(view, &mut out),
        Command::Why(why) => why::why(why, &mut out),
        Command::Disk(disk) => disk::disk(disk, &mut out),
        Command::Follow(follow) => follow::follow(follow, &mut out),
        Command::Report(arguments) => report::report(arguments, &mut out),
        Command::Perf(perf) => perf::perf(perf, &mut out),
        Command::Schema { system } => {
            out.text(&if *system {
                crate::harness::system_file::schema()
            } else {
                crate::input::schema::schema()
            });
            Ok(CommandOutcome::AsExpected)
        }
        Command::Course(course) => course::course(course, &mut out),
        Command::Help(help) => help::help(help, overview::parser(), &mut out),
        Command::New(new) => new::new(new, &mut out),
        Command::Completions { shell } => {
            let mut script = Vec::new();
            clap_complete::generate(*shell, &mut Arguments::command(), name::typed(), &mut script);
            out.raw(&String::from_utf8_lossy(&script));
            Ok(CommandOutcome::AsExpected)
        }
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
        Command::Replay(replay) => replay.zoom,
        _ => Zoom::Story,
    }
}

fn bad_input(out: &Out, problem: &Problem) -> ExitCode {
    out.error(&problem.render(out.color_errors()));
    ExitCode::from(2)
}
