//! The commands and arguments of the command line. Doc comments in this file are the text of `--help`.

use super::course::CourseArguments;
use super::options::DEBUGGING;
use super::out::When;
use super::play::PlayArguments;
use super::run::arguments::RunArguments;
use clap::{Parser, Subcommand};

/// The position of the global options in the help of a command. Without it, clap would list them first.
const AFTER_OWN_OPTIONS: usize = 900;

/// A deterministic Kafka simulator: runs a whole cluster in one process, from one seed, as any Kafka release.
#[derive(Parser, Debug)]
#[command(
    name = "trial",
    version,
    propagate_version = true,
    max_term_width = 110,
    disable_help_subcommand = true,
    after_help = "Examples:
  trial run truncation/high-watermark        print a story, and check its verdicts
  trial view truncation/high-watermark       write the story as a web page
  trial course \"rolling restart\"             find the stories that answer a question
  trial new prod --era 3.7                   describe your cluster in prod.json
  trial report prod.json --upgrade-to 4.4    show what incidents and an upgrade cost
  trial explore --era 2.8.0                  search for bugs with random faults
  trial help steps                           list the steps of scenario files

Every command that takes a FILE also takes the name of a built-in story. A file on disk with that name takes \
precedence.
Exit codes: 0 as expected, 1 a verdict differs or a property is violated, 2 bad input or output cannot be written, \
130 stopped by Ctrl-C before any failure."
)]
pub struct Arguments {
    /// Log Trial's own work to standard error: `debug`, `trial::kernel=trace`, `trial::harness=debug`,
    /// `trial::gateway=debug`.
    #[arg(long, global = true, value_name = "FILTER", help_heading = DEBUGGING, display_order = AFTER_OWN_OPTIONS)]
    pub log: Option<String>,
    /// When to use colours.
    #[arg(long, global = true, value_name = "WHEN", default_value = "auto", display_order = AFTER_OWN_OPTIONS)]
    pub color: When,
    /// The command to run.
    #[command(subcommand)]
    pub command: Command,
}

/// The commands of `trial`. The first three are those of the feature `stories`.
#[derive(Subcommand, Debug)]
pub enum Command {
    /// List the built-in scenarios by chapter, or find those that answer a question.
    Course(CourseArguments),
    /// Run scenarios: print what happens in one release, and check the verdicts.
    Run(RunArguments),
    Play(PlayArguments),
    #[cfg(feature = "cli")]
    #[command(flatten)]
    Further(super::further::Command),
}
