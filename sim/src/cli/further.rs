//! The commands that the feature `stories` lacks. Doc comments in this file are the text of `--help`.

use super::compare::CompareArguments;
use super::disk::DiskArguments;
use super::eras::arguments::ErasArguments;
use super::explore::arguments::ExploreArguments;
use super::follow::FollowArguments;
use super::help::HelpArguments;
use super::init::InitArguments;
use super::museum::MuseumArguments;
use super::name;
use super::new::NewArguments;
use super::out::Out;
use super::outcome::CommandOutcome;
use super::perf::PerfArguments;
use super::replay::ReplayArguments;
use super::report::ReportArguments;
use super::serve::ServeArguments;
use super::shrink::ShrinkArguments;
use super::sum::SumArguments;
use super::sweep::SweepArguments;
use super::view::ViewArguments;
use super::why::WhyArguments;
use clap::Subcommand;
use clap_complete::Shell;
use simulator::language::syntax::problem::Problem;

#[derive(Subcommand, Debug)]
pub enum Command {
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

impl Command {
    /// Runs the command. `parser` returns the parser of the whole command line.
    pub(super) fn execute(
        &self,
        parser: fn() -> clap::Command,
        out: &mut Out,
    ) -> Result<CommandOutcome, Problem> {
        match self {
            Command::Serve(serve) => super::serve::serve(serve, out),
            Command::Test(test) => super::test::test(test, out),
            Command::Init(init) => super::init::init(init, out),
            Command::Eras(eras) => super::eras::eras(eras, out),
            Command::Compare(compare) => super::compare::compare(compare, out),
            Command::Confirm(confirm) => super::confirm::confirm(confirm, out),
            Command::Explore(explore) => super::explore::explore(explore, out),
            Command::Sum(sum) => super::sum::sum(sum, out),
            Command::Museum(arguments) => super::museum::museum(arguments, out),
            Command::Replay(replay) => super::replay::replay(replay, out),
            Command::Shrink(shrink) => super::shrink::shrink(shrink, out),
            Command::Sweep(sweep) => super::sweep::sweep(sweep, out),
            Command::View(view) => super::view::view(view, out),
            Command::Why(why) => super::why::why(why, out),
            Command::Disk(disk) => super::disk::disk(disk, out),
            Command::Follow(follow) => super::follow::follow(follow, out),
            Command::Report(arguments) => super::report::report(arguments, out),
            Command::Perf(perf) => super::perf::perf(perf, out),
            Command::Schema { system } => {
                out.text(&if *system {
                    crate::harness::system_file::schema()
                } else {
                    crate::input::schema::schema()
                });
                Ok(CommandOutcome::AsExpected)
            }
            Command::Help(help) => super::help::help(help, parser(), out),
            Command::New(new) => super::new::new(new, out),
            Command::Completions { shell } => {
                let mut script = Vec::new();
                clap_complete::generate(*shell, &mut parser(), name::typed(), &mut script);
                out.raw(&String::from_utf8_lossy(&script));
                Ok(CommandOutcome::AsExpected)
            }
        }
    }
}
