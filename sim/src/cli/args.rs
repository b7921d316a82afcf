//! The commands and arguments of the command line. Doc comments in this file are the text of `--help`.

use super::course::Course;
use super::disk::Disk;
use super::follow::Follow;
use super::help::Help;
use super::new::New;
use super::options::{
    Overrides, Settings, Which, Workers, event, futures, lines, moments, part, seed, seeds, settings, time,
    trials, wall_time,
};
use super::perf::Perf;
use super::report::Report;
use super::serve::Serve;
use super::sum::Sum;
use super::view::View;
use clap::{Args, Parser, Subcommand, ValueEnum};
use clap_complete::Shell;
use simulator::observers::trace::Zoom;
use simulator::search::catalogue::category::BugCategory;
use simulator::search::explore::parts::Part;
use simulator::search::explore::profile::Profile;
use simulator::search::explore::search::FIRST_SEED;
use std::ops::Range;
use std::path::PathBuf;
use std::time::Duration;

/// A deterministic Kafka simulator: runs a whole cluster in one process, from one seed, as any Kafka release.
#[derive(Parser, Debug)]
#[command(
    name = "trial",
    version,
    propagate_version = true,
    max_term_width = 110,
    disable_help_subcommand = true,
    after_help = "Examples:
  trial course \"rolling restart\"             find the stories that answer a question
  trial run truncation/high-watermark        print a story, and check its verdicts
  trial view truncation/high-watermark       write the story as a web page
  trial new prod --era 3.7                   describe your cluster in prod.json
  trial report prod.json --upgrade-to 4.4    show what incidents and an upgrade cost
  trial explore --era 2.8.0                  search for bugs with random faults
  trial help verbs                           list the steps of scenario files

Every command that takes a FILE also takes the name of a built-in story. A file on disk with that name takes \
precedence.
Exit codes: 0 as expected, 1 a verdict differs or a property is violated, 2 bad input or output cannot be written, \
130 stopped by Ctrl-C before any failure."
)]
pub struct Arguments {
    /// Log the simulator's internals to standard error: `debug`, `trial::kernel=trace`. For debugging Trial itself.
    #[arg(long, global = true, value_name = "FILTER")]
    pub log: Option<String>,
    /// When to use colours.
    #[arg(long, global = true, value_name = "WHEN", default_value = "auto")]
    pub color: When,
    /// The command to run.
    #[command(subcommand)]
    pub command: Command,
}

/// When to use colours in the output.
#[derive(Copy, Clone, PartialEq, Eq, Debug, ValueEnum)]
pub enum When {
    /// Use colours on a terminal, unless NO_COLOR is set.
    Auto,
    /// Always use colours.
    Always,
    /// Never use colours.
    Never,
}

/// The commands of `trial`.
#[derive(Subcommand, Debug)]
pub enum Command {
    /// List the built-in scenarios by chapter, or find those that answer a question.
    Course(Course),
    /// Run scenarios: print what happens in one release, and check the verdicts.
    Run(Run),
    /// Test your own service or test suite under random faults, and shrink a failure to a regression test.
    Test(Box<super::test::Test>),
    /// Serve a simulated cluster to real Kafka clients, with faults on demand and a verdict at the end.
    Serve(Box<Serve>),
    /// Show a scenario's result in each Kafka release that it lists, or show what changed between releases.
    Eras(Eras),
    /// Export a simulation as an interactive HTML page, a trace or a diagram.
    View(View),
    /// List the files on the brokers' disks at some time of a run, or show a lookup through a partition's indexes.
    Disk(Disk),
    /// Trace one record through a run: its send, append, commit, flush, reads and deletion.
    Follow(Follow),
    /// Run a scenario with several values of a setting, and compare the results.
    Sweep(Sweep),
    /// Run standard incidents against your cluster, and report what they cost its clients.
    Report(Report),
    /// Run Kafka's producer or consumer performance test on a model of the machines, and name the bottleneck.
    Perf(Box<Perf>),
    /// Find a small scenario that has the same failure, with the same cause.
    Shrink(Shrink),
    /// Explain a scenario's failure: the events that led to it, what would prevent it, and when it became likely.
    Why(Why),
    /// Play scenarios on real Kafka in virtual time, and compare the results with those of Trial.
    Confirm(super::confirm::Confirm),
    /// Replay recordings of real Kafka clusters in the simulator, and compare the results.
    Compare(Compare),
    /// Search for bugs with random clusters, settings, workloads and faults.
    Explore(Explore),
    /// Combine the results of a `trial explore` run that was split across several machines.
    Sum(Sum),
    /// Rerun a failing trial that `trial explore` found, and print the events before the failure.
    Replay(Replay),
    /// Show the bug catalogue: the Kafka bugs that trials find, and failures without a known cause.
    Museum(Museum),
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
    New(Box<New>),
    /// Show help for a command, or list the steps, conditions or settings of scenario files.
    Help(Help),
    /// Print a completion script for a shell.
    #[command(
        after_help = "Example:\n  trial completions bash > ~/.local/share/bash-completion/completions/trial"
    )]
    Completions {
        /// The shell to generate the script for.
        shell: Shell,
    },
}

/// Run scenarios.
#[derive(Args, Debug)]
#[command(after_help = "Examples:
  trial run truncation/high-watermark
  trial run truncation/high-watermark --era 0.11.0 --zoom messages
  trial run truncation/high-watermark --era 0.10.2 --rule truncation=to-epoch-end
  trial run replication/min-isr --set min.insync.replicas=1
  trial run groups/slow-record-rebalance-loop --summary
  trial run truncation/high-watermark --set broker-1.log.flush.interval.messages=1
  trial run replication/slow-follower --metrics
  trial run replication/slow-follower --chart UnderReplicatedPartitions,BytesInPerSec
  trial run replication/slow-follower --timings
  trial run truncation/high-watermark --seeds 0..1000 --format json
  trial run scenarios

With one file, `run` prints the events of the scenario in one Kafka release. It then checks the verdict \
that the file lists for each release.

--era selects the release whose events are printed. The default is the release in the file's `story_release` key \
(older name: `told`). Without that key, it is the newest release in which the scenario fails, or the newest \
release if the scenario never fails.

There is no verdict to check if the file lists none for the release, or if you use --rule or --set. The exit code \
is then 1 if a property is violated.")]
pub struct Run {
    /// Scenario files, directories of them, or names of built-in scenarios (see `trial course`).
    #[arg(required = true, value_name = "FILE")]
    pub files: Vec<PathBuf>,
    /// The release and seed of the run.
    #[command(flatten)]
    pub which: Which,
    /// Run the scenario with every seed from A up to, but not including, B. Print a table of results instead of the
    /// events of one run.
    #[arg(long, value_name = "A..B", allow_hyphen_values = true, value_parser = seeds, conflicts_with = "seed")]
    pub seeds: Option<Range<u64>>,
    /// The number of threads for several files, releases or seeds.
    #[command(flatten)]
    pub workers: Workers,
    /// The rules to override.
    #[command(flatten)]
    pub overrides: Overrides,
    /// The Kafka settings to override.
    #[command(flatten)]
    pub settings: Settings,
    /// Print only the summary of each run: what producers and consumers experienced, and the verdict. JSON output
    /// and `--seeds` have no story in any case.
    #[arg(long, conflicts_with_all = ["metrics", "chart", "timings", "zoom"])]
    pub summary: bool,
    /// Collect broker and client metrics, and print them at the end under their Kafka names. If the scenario has
    /// `machines`, also chart the load of the brokers over time.
    #[arg(long, conflicts_with = "seeds")]
    pub metrics: bool,
    /// Chart these metrics over time. Takes the names that `--metrics` prints, separated by commas. A name without its
    /// attribute, such as `BytesInPerSec`, charts the rate or the mean within each interval.
    #[arg(long, value_name = "METRIC", value_delimiter = ',', conflicts_with_all = ["seeds", "timings"])]
    pub chart: Vec<String>,
    /// Print a performance profile instead of the run's events. The profile shows the real time spent for each node
    /// type and message, in property checks, and in the simulated network.
    #[arg(long, conflicts_with_all = ["seeds", "metrics", "disks", "zoom"])]
    pub timings: bool,
    /// Write the final contents of every disk into a directory, in the format that `kafka-dump-log.sh` reads. With one
    /// scenario file, only the disks of the printed run are written. With several runs, each gets a subdirectory.
    #[arg(long, value_name = "DIR")]
    pub disks: Option<PathBuf>,
    /// How much detail to print about the events of the simulation [default: story]. With `--format json`, events are
    /// included only if this option is given.
    #[arg(long, value_enum)]
    pub zoom: Option<Zoom>,
    /// The output format: text, or one JSON object per run.
    #[arg(long, default_value = "text")]
    pub format: Format,
}

/// The output format of a command.
#[derive(Copy, Clone, PartialEq, Eq, Debug, ValueEnum)]
pub enum Format {
    /// Human-readable text.
    Text,
    /// JSON, one object per line.
    Json,
}

/// Compare releases.
#[derive(Args, Debug)]
#[command(after_help = "Examples:
  trial eras truncation/high-watermark    the result of one scenario in each release of its `verdicts`
  trial eras truncation                   which scenario of a directory fails in which release
  trial eras --list                       all rule changes, release by release
  trial eras --list broker-epoch          the changes of one rule
  trial eras 2.8.0..3.9.2                 what an upgrade would fix, and what it would make worse
  trial eras 2.5..3.9 log/recovery-skips-epoch-zero    how an upgrade changes the result of one scenario

A scenario file lists verdicts for some Kafka releases. Unless you give a range \
of releases, `eras` runs only those releases. Releases with the same result share a row, such as `2.7.2 – 4.4.0`. \
Such a row says nothing about releases that the file does not list. To run one of those, use `trial run FILE --era \
RELEASE`.")]
pub struct Eras {
    /// Scenario files, directories of them, or names of built-in scenarios (see `trial course`). To report what a Kafka
    /// upgrade would change, give a range of releases first: `2.8.0..3.9.2`.
    #[arg(value_name = "FILE")]
    pub files: Vec<PathBuf>,
    /// List the rules that changed in each release. With RULE, list only the rules whose names contain that text.
    #[arg(long, conflicts_with = "files", value_name = "RULE", num_args = 0..=1, default_missing_value = "")]
    pub list: Option<String>,
    /// In the report on an upgrade between two Kafka releases, also list changes that rarely matter.
    #[arg(long)]
    pub all: bool,
    /// The output format of an upgrade report: text, or one JSON object per change.
    #[arg(long, default_value = "text")]
    pub format: Format,
    /// The Kafka settings to override.
    #[command(flatten)]
    pub settings: Settings,
}

/// Run one scenario with each value of a setting.
#[derive(Args, Debug)]
#[command(after_help = "Examples:
  trial sweep replication/min-isr --set min.insync.replicas=1,2,3
  trial sweep replication/min-isr --set acks=0,1,all --set min.insync.replicas=1,2
  trial sweep replication/min-isr --set min.insync.replicas=1,2 --seeds 0..20
  trial sweep replication/min-isr --set producer-1.acks=1,all --era 2.8 --format json
  trial sweep replication/min-isr --set acks=1,all --format html    writes min-isr-sweep.html

`sweep` runs the scenario with each value of the setting, and prints a table with a row for each value. With \
several --set options, there is a row for each combination of values. The first columns count the records that \
were lost, failed, or got no response. The verdict column names the violated properties. The columns \
are explained below the table.
With --seeds, the table shows the median, maximum and minimum over all seeds. The number in brackets is the seed \
that gave the worst result.
Exit codes: 0 the table is complete (even if it shows violations), 2 bad input.")]
pub struct Sweep {
    /// A scenario file, or the name of a built-in scenario.
    #[arg(value_name = "FILE")]
    pub file: PathBuf,
    /// A Kafka setting and the values to compare. By default the setting is changed on every topic, broker or client
    /// that has it. To change it on only one of them, give its name as a prefix: `NAME.SETTING=V1,V2`. Also takes
    /// the keys of `machines` and `application`, such as `cores`.
    #[arg(long, required = true, value_name = "[TARGET.]SETTING=V1,V2,...", value_parser = settings)]
    pub set: Vec<(String, Vec<String>)>,
    /// The release and seed of the runs.
    #[command(flatten)]
    pub which: Which,
    /// Run the scenario with each value of the setting and with every seed from A up to, but not including, B.
    #[arg(long, value_name = "A..B", allow_hyphen_values = true, value_parser = seeds, conflicts_with = "seed")]
    pub seeds: Option<Range<u64>>,
    /// The number of threads for the runs.
    #[command(flatten)]
    pub workers: Workers,
    /// The rules to override.
    #[command(flatten)]
    pub overrides: Overrides,
    /// The output format.
    #[arg(long, value_enum, default_value = "text")]
    pub format: SweepFormat,
    /// The file for the HTML page, or `-` for standard output. By default the file is named after the scenario.
    #[arg(short, long, value_name = "FILE")]
    pub output: Option<PathBuf>,
}

/// The output format of `trial sweep`.
#[derive(Copy, Clone, PartialEq, Eq, Debug, ValueEnum)]
pub enum SweepFormat {
    /// A human-readable table.
    Text,
    /// JSON, one object per line.
    Json,
    /// An HTML page with bar charts.
    Html,
    /// The table in Markdown, without a limit on its width.
    Markdown,
    /// CSV with all figures, one row per run.
    Csv,
}

/// Shrink a failing scenario to a small one that has the same failure.
#[derive(Args, Debug)]
#[command(after_help = "Examples:
  trial shrink truncation/high-watermark -o what-it-shows.json
  trial shrink truncation/high-watermark --era 0.10.2 --property leader-completeness --budget 10s

`shrink` makes a failing scenario smaller without changing how it fails. The shrunk scenario violates the same \
property as the original. The Kafka change that fixes the original also fixes the shrunk scenario.

To shrink a failure that `trial explore` found, give its file or the arguments of its `trial replay` line:
  trial shrink found/2.8.0-elections-4711.json
  trial shrink era=2.8.0 profile=elections seed=4711

After shrinking, Trial runs the scenario in every Kafka release. Where the result changes from one release to the \
next, both results are saved as verdicts in the output file. A result is omitted if too few \
random seeds reproduce it. Your --rule options are also saved in the file.

For a session file of `trial serve --record`, `shrink` writes a smaller session to NAME-shrunk.session. It also writes \
a scenario if the failure occurs with built-in clients. --budget and --tries apply to each of the two.

The same input always gives the same output, unless shrinking runs out of time. `shrink` tells you if that happens.
Exit codes: 0 the scenario was shrunk, 2 bad input, such as a scenario that does not fail.")]
pub struct Shrink {
    /// The scenario to shrink, and the failure that the smaller scenario must still have.
    #[command(flatten)]
    pub failing: Failing,
    /// The time limit for shrinking. It excludes the search for the failure's cause, and the final runs of the shrunk
    /// scenario, in every Kafka release and with 100 seeds. Only 20 seeds are used if shrinking stopped early.
    #[arg(long, default_value = "60s", value_name = "TIME", value_parser = time)]
    pub budget: Duration,
    /// The maximum number of smaller candidate scenarios to try while shrinking.
    #[arg(long, default_value_t = 100_000, value_name = "TRIES", value_parser = clap::value_parser!(u64).range(1..))]
    pub tries: u64,
    /// The file for the shrunk scenario. By default it goes to standard output.
    #[arg(long, short, value_name = "FILE")]
    pub output: Option<PathBuf>,
}

/// The arguments that select a failing scenario and one of its failures.
#[derive(Args, Debug)]
pub struct Failing {
    /// A failing scenario or session file, or the arguments of a `trial replay` command that `trial explore` printed.
    #[arg(required = true, value_name = "FILE|WORDS")]
    pub what: Vec<String>,
    /// The release and seed of the run.
    #[command(flatten)]
    pub which: Which,
    /// The rules to override.
    #[command(flatten)]
    pub overrides: Overrides,
    /// The failure to shrink or explain. Give the name of a violated property, or one of these causes of a data loss
    /// that Kafka permits: `acks=0`, `acks=1`, `unclean-election`, `power-loss`. The default is the run's most severe
    /// failure.
    #[arg(long, value_name = "PROPERTY")]
    pub property: Option<String>,
    /// For a session file with resets: the number of the cluster, from 1 [default: the first that fails, or the last].
    #[arg(long, value_name = "N", allow_negative_numbers = true, value_parser = super::options::cluster)]
    pub cluster: Option<u64>,
}

/// Explain why a scenario fails.
#[derive(Args, Debug)]
#[command(after_help = "Examples:
  trial why truncation/high-watermark --era 0.10.2
  trial why groups/double-ownership --moments 200 --futures 50 --format json

`why` prints each part as soon as it knows it:
1. The run's failures, the event that decided each, and the events that led to the most severe one.
2. The cause of each failure: a flaw of Kafka, or a setting, a default or a step of the scenario.
3. The results of reruns with the fix or another setting, without each step, and with each rule of a later Kafka \
release. \"The run passes\" means that the rerun violates no property and loses no record.
4. When the failure became likely. From several points in time, it continues the run with other random seeds, and \
counts how many of these runs fail. Look for a sharp rise in that count.

The same input always gives the same output, unless the time runs out. `why` tells you if that happens.
Exit codes: 0 the analysis was printed, with or without a cause, 2 bad input, such as a scenario that does not fail.")]
pub struct Why {
    /// The failing scenario, and the failure to explain.
    #[command(flatten)]
    pub failing: Failing,
    /// The approximate number of points in time at which to estimate how likely the failure is. From each point, the
    /// run is continued several times with other random seeds [default: 72, or fewer for a long run].
    #[arg(long, value_name = "N", allow_negative_numbers = true, value_parser = moments)]
    pub moments: Option<u64>,
    /// How many times to continue the run with another random seed from each point in time (see --moments). 0 skips
    /// this estimate of how likely the failure is [default: 12, or fewer for a long run].
    #[arg(long, value_name = "N", allow_negative_numbers = true, value_parser = futures)]
    pub futures: Option<u32>,
    /// The limit on processor time for reruns [default: 25s]. The default does not limit the reruns that --moments or
    /// --futures ask for.
    #[arg(long, value_name = "TIME", value_parser = time)]
    pub budget: Option<Duration>,
    /// The output format: text, or one JSON object.
    #[arg(long, default_value = "text")]
    pub format: Format,
}

/// Compare the simulator with recordings of real clusters.
#[derive(Args, Debug)]
#[command(after_help = "Examples:
  trial compare sim/vectors/clusters
  trial compare sim/vectors/clusters/2.8.2/leader-killed.json

A recording lists the steps of a test on a real Kafka cluster, and the cluster's state after each step. `compare` \
repeats the steps in a simulated cluster of the same release, and checks that the states are equal.
If a step has a race condition, Trial makes it end as it did in the real cluster, and reports this.
If a recording needs a Kafka feature that Trial does not simulate, it is counted but not replayed.
A .jsonl file is another kind of recording: retention and compaction tests that were run on Kafka's own log \
classes.
docs/internals/recordings.md describes the format of recordings, and what is compared.
Exit codes: 0 the simulation matches all recordings, 1 a recording differs or needs a feature that is not \
simulated, 2 bad input.")]
pub struct Compare {
    /// Recording files, or directories of recording files.
    #[arg(required = true, value_name = "RECORDING")]
    pub recordings: Vec<PathBuf>,
    /// Only print the simulated cluster's state after each recorded step; do not compare it with the real cluster's
    /// state. Without this option, Trial forces each race condition to end as it did in the real cluster.
    #[arg(long)]
    pub show: bool,
}

/// Search for bugs with trials.
#[derive(Args, Debug)]
#[command(after_help = explore_help())]
pub struct Explore {
    /// The Kafka release: `2.8.1`, or `2.8` for the last 2.8.x. The default is 3.9; with --cluster, it is the release
    /// that `trial run` uses for that file.
    #[arg(long)]
    pub era: Option<String>,
    /// The kinds of faults to inject. The profiles are listed below.
    #[arg(long, default_value = Profile::default().name())]
    pub profile: String,
    /// The number of trials to run. The default is 1000, unless --for is given.
    #[arg(long, value_name = "N", allow_negative_numbers = true, value_parser = trials)]
    pub trials: Option<usize>,
    /// How long to keep running trials: `90s`, `10m`, `2h`. If --trials is also given, the command stops at whichever
    /// limit is reached first.
    #[arg(long = "for", value_name = "TIME", allow_hyphen_values = true, value_parser = wall_time)]
    pub during: Option<Duration>,
    /// The random seed of the first trial. Each further trial uses the next seed.
    #[arg(long, default_value_t = FIRST_SEED, allow_negative_numbers = true, value_parser = seed)]
    pub seed: u64,
    /// Split the trials into N parts, and run only part K. The result goes into the --found directory; `trial sum`
    /// combines the results of all parts. With `auto/N`, K is the job index from a Kubernetes Indexed Job, a Slurm
    /// array or GNU parallel. --trials is the total for all parts; --for is the time limit of each part.
    #[arg(long, value_name = "K/N", allow_hyphen_values = true, value_parser = part, conflicts_with = "twice")]
    pub part: Option<Part>,
    /// The number of trials to run in parallel.
    #[command(flatten)]
    pub workers: Workers,
    /// The rules to override.
    #[command(flatten)]
    pub overrides: Overrides,
    /// Count a trial as failing only if it violates this property. May be given several times.
    #[arg(long, value_name = "NAME")]
    pub property: Vec<String>,
    /// Use the cluster, the applications and the traffic of this scenario file. By default the cluster is random.
    #[arg(long, value_name = "FILE")]
    pub cluster: Option<String>,
    /// The Kafka settings to override.
    #[command(flatten)]
    pub settings: Settings,
    /// Also print a coverage report: which events, faults, partition changes and rules occurred in the trials, and
    /// which never did.
    #[arg(long)]
    pub coverage: bool,
    /// The directory for the scenario files of failing trials.
    #[arg(long, value_name = "DIRECTORY", default_value = "found")]
    pub found: PathBuf,
    /// Choose each fault from the current state of the cluster, and explore rarely reached states further. A failure is
    /// reproduced from its scenario file, because it has no replay seed.
    #[arg(long, conflicts_with = "twice")]
    pub guided: bool,
    /// With --guided, a directory in which the search saves what it has learned. The search starts from what earlier
    /// searches and other parts have saved there.
    #[arg(long, value_name = "DIRECTORY", requires = "guided")]
    pub corpus: Option<PathBuf>,
    /// Run every trial twice and compare the hashes of the two runs. This checks determinism only, and writes no files.
    #[arg(long, conflicts_with = "found")]
    pub twice: bool,
    /// The output format: text or JSON. JSON output has one object for each failing trial, and one for the summary.
    #[arg(long, default_value = "text")]
    pub format: Format,
}

/// Rerun a failing trial that `trial explore` found, or a session of `trial serve`.
#[derive(Args, Debug)]
#[command(after_help = "Examples:
  trial replay era=2.8.0 profile=elections seed=4711
  trial replay truncation/high-watermark --zoom messages
  trial replay truncation/high-watermark --until 500 --last 100
  trial replay truncation/high-watermark --property leader-completeness

`replay` repeats a failing run that `trial explore` found. Give it the `trial replay era=…` line that `explore` \
printed, or the scenario file that it wrote (`found/2.8.0-elections-4711.json`). Both give the same run.
From a line, Trial generates the plan again. The plan is the same on every machine, but another \
version of Trial may generate a different one. A file lists the steps that ran, so nothing has to be generated.

`replay` expects the run to fail if the line has a `plan=` or `fails=` argument, or if the file lists a violation \
in its verdict. If the failure does not occur, `replay` reports that, and looks for other random seeds \
with which the scenario still fails.

A session file, which `trial serve --record` writes, is repeated without its clients. The exit code is 1 if its \
verdict is not ok, or if the replay does not have the recorded hash.
Exit codes: 0 no property is violated, 1 a property is violated or an expected failure is not reproduced, 2 bad \
input, such as a line for which this version of Trial generates a different plan.")]
pub struct Replay {
    /// A scenario file, a session file, or the arguments of a `trial replay` command that `trial explore` printed.
    #[arg(required = true, value_name = "WORDS|FILE")]
    pub what: Vec<String>,
    /// Run the same plan with a different random seed. Changing the `seed=` argument instead would generate a different
    /// plan.
    #[arg(long, allow_negative_numbers = true, value_parser = super::options::seed)]
    pub seed: Option<u64>,
    /// Print the run's events up to this event number. By default the output ends at the first property violation.
    #[arg(long, value_name = "EVENT", allow_negative_numbers = true, value_parser = event)]
    pub until: Option<u64>,
    /// Print only the last N lines of the run's events.
    #[arg(long, value_name = "N", allow_negative_numbers = true, value_parser = lines)]
    pub last: Option<usize>,
    /// Stop printing events at the first violation of this property. May be given several times. Not needed with a
    /// command line copied from `trial explore`, which already names the property.
    #[arg(long, value_name = "NAME")]
    pub property: Vec<String>,
    /// How much detail to print about the run's events.
    #[arg(long, default_value = "story", value_enum)]
    pub zoom: Zoom,
    /// Write the contents of every simulated disk into a directory, in Kafka's file format. The disks are saved as they
    /// are when the run stops.
    #[arg(long, value_name = "DIR")]
    pub disks: Option<PathBuf>,
    /// For a session file with resets: the number of the cluster, from 1 [default: all].
    #[arg(long, value_name = "N", allow_negative_numbers = true, value_parser = super::options::cluster)]
    pub cluster: Option<u64>,
    /// For a session file: text, or one JSON object for each cluster.
    #[arg(long, default_value = "text")]
    pub format: Format,
}

/// Show or update the bug catalogue.
#[derive(Args, Debug)]
#[command(after_help = "Examples:
  trial museum                                       print the summary of the bug catalogue
  trial museum --all                                 list each bug
  trial museum --format markdown                     print it as Markdown
  trial museum --trials 10000 --era 2.8.0 --era 2.8.1
  trial museum --trials 500 --shrink 60s             run more trials of every release; shrink one per bug
  trial museum --planted --trials 2000               check that trials find deliberately added bugs
  trial museum --trials 100 --anew                   replace stale counts, even those from more trials

The catalogue lists Kafka bugs, and how many trials found each one. With --trials, `museum` \
runs more trials. It searches for each bug in the newest Kafka release that has the bug, with all fault profiles \
and nine ranges of seeds. A trial that fails because of several bugs counts for each of them. Ctrl-C ends the \
search and saves the counts.

The counts are stored in a file, and later searches add to them. Counts are stale if they come from a version of \
Trial that generates different plans. A search replaces stale counts if it runs at least as many trials, or if \
you give --anew.
Exit codes: 0 every failing trial has a known cause, 1 a failure has no known cause or (with --planted) a \
deliberately added bug is not found, 2 bad input, 130 stopped by Ctrl-C before any failure. Printing the \
built-in counts gives 0.")]
pub struct Museum {
    /// List each bug, each release and each planted bug, instead of the summary. The other formats always do.
    #[arg(long)]
    pub all: bool,
    /// The file that stores the bug catalogue's results: how many trials were run, and what they found. The default is
    /// `museum.json`, or the built-in counts if that file does not exist.
    #[arg(long, value_name = "FILE")]
    pub file: Option<PathBuf>,
    /// Run N more trials for each Kafka release. The trials use all fault profiles and several ranges of random seeds.
    #[arg(long, value_name = "N", allow_negative_numbers = true, value_parser = trials)]
    pub trials: Option<usize>,
    /// Replace stale results, even if they cover more trials than this command runs. Results are stale if they come
    /// from a version of Trial that generates different plans.
    #[arg(long, requires = "trials")]
    pub anew: bool,
    /// Run trials only for this release, or for the newest release that behaves the same. May be given several times.
    #[arg(long, value_name = "RELEASE", conflicts_with = "planted")]
    pub era: Vec<String>,
    /// Run trials only for this category of bugs.
    #[arg(long, value_name = "WING", value_enum)]
    pub wing: Option<BugCategory>,
    /// Test the bug search itself: deliberately add bugs to the simulated Kafka, and check that at most --trials trials
    /// find each one. A bug is added to the newest Kafka release that is tested for its category (see --wing).
    #[arg(long)]
    pub planted: bool,
    /// For each catalogued bug without a minimal scenario, spend up to this time on shrinking a failing trial.
    #[arg(long, value_name = "TIME", allow_hyphen_values = true, value_parser = wall_time)]
    pub shrink: Option<Duration>,
    /// The number of trials to run in parallel.
    #[command(flatten)]
    pub workers: Workers,
    /// The output format.
    #[arg(long, default_value = "text", value_enum)]
    pub format: MuseumFormat,
}

/// The output format of `trial museum`.
#[derive(Copy, Clone, PartialEq, Eq, Debug, ValueEnum)]
pub enum MuseumFormat {
    /// Human-readable tables.
    Text,
    /// Markdown tables.
    Markdown,
    /// One JSON object.
    Json,
}

/// Returns the text after the options in `trial explore --help`, with the list of profiles appended.
fn explore_help() -> String {
    let profiles = Profile::ALL.map(|profile| format!("  {profile:<12}  {}", profile.about()));
    format!("{EXPLORE_HELP}\n\nProfiles:\n{}", profiles.join("\n"))
}

const EXPLORE_HELP: &str = "Examples:
  trial explore --era 2.8.0 --profile elections --trials 2000
  trial explore --era 3.9 --for 10m --jobs 2
  trial explore --guided --era 3.9 --trials 200 --corpus learned
  trial explore --set min.insync.replicas=2 --set acks=all
  trial explore --cluster replication/min-isr --profile elections
  trial explore --era 2.8.1 --profile durability --property acked-durable --found lost
  trial explore --era 3.0.0 --trials 3000 --twice
  trial explore --trials 1000000 --part 3/100 --found million

For each trial, Trial generates a plan from a seed: a cluster, settings, a workload and \
faults. It runs the plan and checks all properties. Then the faults stop, and the cluster must \
recover. Ctrl-C ends the search and prints the summary.

Each failing trial prints a `trial replay ...` command that repeats it. Some failing trials are also saved as \
scenario files: the first few and the shortest, for each set of violated properties. No file is overwritten.

Trial puts each failure in one of three classes:
- A later Kafka release changed the rule that causes it. With the later rule, the same run does \
not fail.
- It is a known flaw: a Kafka bug that no such change prevents. Some known flaws do not occur with KRaft, and \
others are still in the newest release.
- It is unattributed: a Kafka bug that Trial does not know, or a bug in Trial.

With --guided, only a sample of the failing trials is analysed. The first and each shorter failure of a kind are \
saved and printed. The summary says whether the search still reaches new states.

With --cluster, the cluster, the applications and the traffic come from a scenario file, but not its faults. With \
--set, a setting has the same value in every trial.

Exit codes: 0 no trial fails, 1 a trial fails, 2 bad input or a file cannot be written, 130 stopped by Ctrl-C \
before any failure.
With --twice, the exit code is 0 if both runs of every trial are identical, and 1 at the first mismatch. Failing \
trials are counted, but not printed or saved.
With --part, the exit code is 0 if the part finished, even with failures, so that a job scheduler does not run the \
part again.";
