//! The commands and arguments of the command line. Doc comments in this file are the text of `--help`.

use super::compare::CompareArguments;
use super::course::CourseArguments;
use super::disk::DiskArguments;
use super::eras::arguments::ErasArguments;
use super::explore::arguments::ExploreArguments;
use super::follow::FollowArguments;
use super::help::HelpArguments;
use super::init::InitArguments;
use super::museum::MuseumArguments;
use super::new::NewArguments;
use super::options::DEBUGGING;
use super::out::When;
use super::perf::PerfArguments;
use super::play::PlayArguments;
use super::replay::ReplayArguments;
use super::report::ReportArguments;
use super::run::arguments::RunArguments;
use super::serve::ServeArguments;
use super::shrink::ShrinkArguments;
use super::sum::SumArguments;
use super::sweep::SweepArguments;
use super::view::ViewArguments;
use super::why::WhyArguments;
use clap::{Parser, Subcommand};
use clap_complete::Shell;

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

/// The commands of `trial`.
#[derive(Subcommand, Debug)]
pub enum Command {
    /// List the built-in scenarios by chapter, or find those that answer a question.
    Course(CourseArguments),
    /// Run scenarios: print what happens in one release, and check the verdicts.
    Run(RunArguments),
    /// Test your own service or test suite under random faults, and shrink a failure to a regression test.
    Test(Box<super::test::TestArguments>),
    /// Create a system file for `trial test` from your project's Compose files and configuration.
    Init(InitArguments),
    /// Serve a simulated cluster to real Kafka clients, with faults on demand and a verdict at the end.
    Serve(Box<ServeArguments>),
    /// Show a scenario's result in each Kafka release that it lists, or show what changed between releases.
    Eras(ErasArguments),
    /// Export a simulation as an interactive HTML page, a trace or a diagram.
    View(ViewArguments),
    Play(PlayArguments),
    /// List the files on the brokers' disks at some time of a run, or show a lookup through a partition's indexes.
    Disk(DiskArguments),
    /// Trace one record through a run: its send, append, commit, flush, reads and deletion.
    Follow(FollowArguments),
    /// Run a scenario with several values of a setting, and compare the results.
    Sweep(SweepArguments),
    /// Run standard incidents against your cluster, and report what they cost its clients.
    Report(ReportArguments),
    /// Run Kafka's producer or consumer performance test on a model of the machines, and name the bottleneck.
    Perf(Box<PerfArguments>),
    /// Find a small scenario that has the same failure, with the same cause.
    Shrink(ShrinkArguments),
    /// Explain a scenario's failure: the events that led to it, what would prevent it, and when it became likely.
    Why(WhyArguments),
    /// Play scenarios on real Kafka in virtual time, and compare the results with those of Trial.
    Confirm(super::confirm::ConfirmArguments),
    /// Replay recordings of real Kafka clusters in the simulator, and compare the results.
    Compare(CompareArguments),
    /// Search for bugs with random clusters, settings, workloads and faults.
    Explore(ExploreArguments),
    /// Combine the results of a `trial explore` run that was split across several machines.
    Sum(SumArguments),
    /// Rerun a failing trial that `trial explore` found, and print the events before the failure.
    Replay(ReplayArguments),
    /// Show the bug catalogue: the Kafka bugs that trials find, and failures without a known cause.
    Museum(MuseumArguments),
    /// Print the JSON Schema of scenario files or system files, which editors use for completion and validation.
    #[command(after_help = "Example:
  trial schema > scenario.schema.json

A scenario file refers to the schema by a relative path in its first line: `\"$schema\": \
\"./scenario.schema.json\"`. `trial new` writes both files.")]
    Schema {
        /// Print the schema of the files for `trial test --system`.
        #[arg(long)]
        system: bool,
    },
    /// Create a scenario file with your cluster and a common incident.
    New(Box<NewArguments>),
    /// Show help for a command, or list the steps, conditions or settings of scenario files.
    Help(HelpArguments),
    /// Print a completion script for a shell.
    #[command(
        after_help = "Example:\n  trial completions bash > ~/.local/share/bash-completion/completions/trial"
    )]
    Completions {
        /// The shell to generate the script for.
        shell: Shell,
    },
}
