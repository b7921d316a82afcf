//! What can be asked.

use super::course::Course;
use super::help::Help;
use super::new::New;
use super::options::{
    Overrides, Settings, Which, Workers, event, futures, lines, moments, part, seed, seeds, settings, time,
    trials, wall_time,
};
use super::sum::Sum;
use super::view::View;
use crate::explore::parts::Part;
use crate::explore::profile::Profile;
use crate::explore::search::FIRST_SEED;
use crate::museum::wing::Wing;
use crate::trace::Zoom;
use clap::{Args, Parser, Subcommand, ValueEnum};
use clap_complete::Shell;
use std::ops::Range;
use std::path::PathBuf;
use std::time::Duration;

/// A deterministic Kafka: a whole cluster in one process, from one seed, in any era.
#[derive(Parser, Debug)]
#[command(
    name = "trial",
    version,
    propagate_version = true,
    max_term_width = 110,
    disable_help_subcommand = true,
    after_help = "Examples:
  trial course                                          the stories there are, and five to begin with
  trial course \"rolling restart\"                        those that answer a question
  trial run truncation/high-watermark                   a story, and every verdict checked
  trial view truncation/high-watermark                  the same as a page to walk through
  trial run scenarios                                   every story, every verdict
  trial eras truncation/high-watermark                  a line for each era
  trial eras scenarios                                  stories by eras: what breaks where
  trial eras --list                                     what changed from release to release
  trial sweep replication/min-isr --set min.insync.replicas=1,2
                                                        what each value of a setting costs
  trial shrink truncation/high-watermark -o small.json  the smallest scenario with the same failure
  trial why small.json                                  what led to it, and what would have prevented it
  trial new my-scenario --incident rolling-restart      a file of your own to begin with
  trial help verbs                                      what steps it may have
  trial explore --era 2.8.0 --profile elections         look for flaws of a release with random trials
  trial museum                                          all flaws that random trials find, and how soon

The stories are built in: wherever a command takes a FILE, it also takes the name of a story. A file on disk of that \
name is taken first.
Exit codes: 0 as expected, 1 a verdict differs or a property is violated, 2 bad input, or output that cannot be written, \
130 stopped by Ctrl-C before any failure."
)]
pub struct Arguments {
    /// Print what the simulator does to standard error: `debug`, `trial::kernel=trace`. For debugging Trial itself.
    #[arg(long, global = true, value_name = "FILTER")]
    pub log: Option<String>,
    /// When to use colours.
    #[arg(long, global = true, value_name = "WHEN", default_value = "auto")]
    pub color: When,
    /// What to do.
    #[command(subcommand)]
    pub command: Command,
}

/// When to colour.
#[derive(Copy, Clone, PartialEq, Eq, Debug, ValueEnum)]
pub enum When {
    /// On a terminal, unless NO_COLOR is set.
    Auto,
    /// Always.
    Always,
    /// Never.
    Never,
}

/// What to do.
#[derive(Subcommand, Debug)]
pub enum Command {
    /// List the stories by chapter, or find those that answer a question.
    Course(Course),
    /// Run scenarios: tell the story of one era, check every verdict.
    Run(Run),
    /// Show how a scenario ends in each era, or what changed from release to release.
    Eras(Eras),
    /// Write a run as a page to walk through, or as data.
    View(View),
    /// Run a scenario with several values of a setting, and compare the results.
    Sweep(Sweep),
    /// Find the smallest scenario with the same failure, for the same reason.
    Shrink(Shrink),
    /// Explain a failure: what led to it, which rule or step would have prevented it, and when it became likely.
    Why(Why),
    /// Play recordings of real clusters, and compare every fact.
    Compare(Compare),
    /// Look for flaws with random clusters, settings, workloads and faults.
    Explore(Explore),
    /// Add up the parts of a search that ran on several machines.
    Sum(Sum),
    /// Run a trial again that `trial explore` found, and tell its last moments.
    Replay(Replay),
    /// Show all flaws that exploring finds, and the trials that nothing explains.
    Museum(Museum),
    /// Print the JSON Schema of scenario files: editors use it to complete and check them.
    #[command(after_help = "Example:
  trial schema > scenario.schema.json

A scenario names it in its first line, by a path from where it lies: `\"$schema\": \"./scenario.schema.json\"`. `trial new` \
writes both.")]
    Schema,
    /// Write a scenario to begin with: a cluster of your size, and a common incident.
    New(New),
    /// Explain a command, or what a scenario file may contain: verbs, conditions, settings.
    Help(Help),
    /// Print a completion script for a shell.
    #[command(
        after_help = "Example:\n  trial completions bash > ~/.local/share/bash-completion/completions/trial"
    )]
    Completions {
        /// Which shell.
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
  trial run truncation/high-watermark --set broker-1.log.flush.interval.messages=1
  trial run replication/slow-follower --metrics
  trial run replication/slow-follower --timings
  trial run truncation/high-watermark --seeds 0..1000 --format json
  trial run scenarios

With one file it prints a story, and then checks every verdict. The story is that of --era; if left out, that of `told` in the file, else of the newest era in which something breaks, else of the newest. \
A run must end as the verdict of its era says. In eras without a verdict, and with --rule or --set, the result is only \
reported, and the exit code is 1 if a property is violated.")]
pub struct Run {
    /// Scenario files, directories of them, or names of stories (`trial course`).
    #[arg(required = true, value_name = "FILE")]
    pub files: Vec<PathBuf>,
    /// Which run.
    #[command(flatten)]
    pub which: Which,
    /// Seeds from A up to, but not including, B: no story, a table.
    #[arg(long, value_name = "A..B", allow_hyphen_values = true, value_parser = seeds, conflicts_with = "seed")]
    pub seeds: Option<Range<u64>>,
    /// Which rules are others.
    #[command(flatten)]
    pub overrides: Overrides,
    /// Which settings are others.
    #[command(flatten)]
    pub settings: Settings,
    /// Measure brokers and clients, and print their metrics at the end, by Kafka's names.
    #[arg(long, conflicts_with = "seeds")]
    pub metrics: bool,
    /// Print where the real time of the run goes, in place of its story: by kind of node and message, checks, network.
    #[arg(long, conflicts_with_all = ["seeds", "metrics", "disks", "zoom"])]
    pub timings: bool,
    /// Write what is on every disk at the end into a folder, as Kafka's own tools read it: `kafka-dump-log.sh`. Of one file the disks
    /// of the era that is told; of several runs a folder each.
    #[arg(long, value_name = "DIR")]
    pub disks: Option<PathBuf>,
    /// How closely to look: `story` if left out. With `--format json` it adds the story, as data.
    #[arg(long, value_enum)]
    pub zoom: Option<Zoom>,
    /// Text for people, or an object per run and line for programs.
    #[arg(long, default_value = "text")]
    pub format: Format,
}

/// Text or JSON.
#[derive(Copy, Clone, PartialEq, Eq, Debug, ValueEnum)]
pub enum Format {
    /// For people.
    Text,
    /// For programs: one JSON object per run, a line each.
    Json,
}

/// The eras of scenarios.
#[derive(Args, Debug)]
#[command(after_help = "Examples:
  trial eras truncation/high-watermark    one scenario: a line for each era
  trial eras truncation                   scenarios by eras: what breaks where
  trial eras --list                       the ladder: what changed, release by release
  trial eras --list broker-epoch          what changed of one rule
  trial eras 2.8.0..3.9.2                 what an upgrade would fix, and what it would make worse
  trial eras 2.5..3.9 rules/epoch-zero    what of it changes the end of a scenario")]
pub struct Eras {
    /// Scenario files, directories of them, or names of stories (`trial course`); before them two releases, if an upgrade
    /// is meant: `2.8.0..3.9.2`.
    #[arg(value_name = "FILE")]
    pub files: Vec<PathBuf>,
    /// Every release that changed a rule, and how; with a word, only rules whose names have it.
    #[arg(long, conflicts_with = "files", value_name = "RULE", num_args = 0..=1, default_missing_value = "")]
    pub list: Option<String>,
    /// Of an upgrade: also what is rarely met.
    #[arg(long)]
    pub all: bool,
    /// Of an upgrade: text for people, or an object for each change and line for programs.
    #[arg(long, default_value = "text")]
    pub format: Format,
    /// Which settings are others.
    #[command(flatten)]
    pub settings: Settings,
}

/// One scenario with every value of a setting.
#[derive(Args, Debug)]
#[command(after_help = "Examples:
  trial sweep replication/min-isr --set min.insync.replicas=1,2,3
  trial sweep replication/min-isr --set acks=0,1,all --set min.insync.replicas=1,2
  trial sweep replication/min-isr --set min.insync.replicas=1,2 --seeds 0..20
  trial sweep replication/min-isr --set producer-1.acks=1,all --era 2.8 --format json
  trial sweep replication/min-isr --set acks=1,all --format html    writes min-isr-sweep.html

It prints a row for each value, and says below the table what the columns mean. First come the records that were lost, that failed, \
or that had no answer. The verdict says which promises were broken. With several --set there is a row for each combination. \
With --seeds each value has the median, the most and the least of every figure; the number in brackets is the seed that gave the worst.
Exit codes: 0 the table is complete, whatever it says, 2 bad input.")]
pub struct Sweep {
    /// A scenario file, or the name of a story.
    #[arg(value_name = "FILE")]
    pub file: PathBuf,
    /// A setting by Kafka's name, and its values: for everybody who has it, or for one topic, broker or client named before
    /// it.
    #[arg(long, required = true, value_name = "[WHOSE.]SETTING=V1,V2,...", value_parser = settings)]
    pub set: Vec<(String, Vec<String>)>,
    /// Which run.
    #[command(flatten)]
    pub which: Which,
    /// Run each value from all seeds from A up to, but not including, B.
    #[arg(long, value_name = "A..B", allow_hyphen_values = true, value_parser = seeds, conflicts_with = "seed")]
    pub seeds: Option<Range<u64>>,
    /// Which rules are others.
    #[command(flatten)]
    pub overrides: Overrides,
    /// A table for people, an object per value and line for programs, or a page with bars.
    #[arg(long, value_enum, default_value = "text")]
    pub format: SweepFormat,
    /// Where the page goes; `-` is standard output. If left out, into a file named like the scenario.
    #[arg(short, long, value_name = "FILE")]
    pub output: Option<PathBuf>,
}

/// How a sweep is written.
#[derive(Copy, Clone, PartialEq, Eq, Debug, ValueEnum)]
pub enum SweepFormat {
    /// For people.
    Text,
    /// For programs: one JSON object per run, a line each.
    Json,
    /// A page for a browser.
    Html,
}

/// Shrink a scenario.
#[derive(Args, Debug)]
#[command(after_help = "Examples:
  trial shrink truncation/high-watermark -o what-it-shows.json
  trial shrink truncation/high-watermark --era 0.10.2 --property leader-completeness --budget 10s

It takes what `trial explore` finds: a file (`trial shrink found/2.8.0-elections-4711.json`), or the words of a line that it \
printed (`trial shrink era=2.8.0 profile=elections seed=4711`). The result breaks the same property, and holds with the same \
rule of a later release. It has a verdict for every era, and contains the rules given by --rule. The same input gives the same \
output, unless the budget ends the search; the output then says so.
Exit codes: 0 it was shrunk, 2 bad input, such as a scenario that does not fail.")]
pub struct Shrink {
    /// What fails, and how.
    #[command(flatten)]
    pub failing: Failing,
    /// How long to search. After that the result is run in every era, and from 100 seeds (20 if the search was cut short), which
    /// takes extra time.
    #[arg(long, default_value = "60s", value_name = "TIME", value_parser = time)]
    pub budget: Duration,
    /// Candidates to try at most.
    #[arg(long, default_value_t = 100_000, value_name = "TRIES", value_parser = clap::value_parser!(u64).range(1..))]
    pub tries: u64,
    /// Where to write it; standard output if left out.
    #[arg(long, short, value_name = "FILE")]
    pub output: Option<PathBuf>,
}

/// A scenario that fails.
#[derive(Args, Debug)]
pub struct Failing {
    /// A scenario that fails, or the words of a line that `trial explore` printed.
    #[arg(required = true, value_name = "FILE|WORDS")]
    pub what: Vec<String>,
    /// Which run.
    #[command(flatten)]
    pub which: Which,
    /// Which rules are others.
    #[command(flatten)]
    pub overrides: Overrides,
    /// Which failure: a property, or what allows a loss (`acks=0`, `acks=1`, `unclean-election`, `power-loss`). The
    /// strongest of its failures if left out.
    #[arg(long, value_name = "PROPERTY")]
    pub property: Option<String>,
}

/// Why a scenario fails.
#[derive(Args, Debug)]
#[command(after_help = "Examples:
  trial why truncation/high-watermark --era 0.10.2
  trial why groups/double-ownership --moments 200 --futures 50 --format json

It prints three things. First, the events that led to the failure. Second, whether the run holds with one rule of a later \
release, or without one step; each is tried alone. Third, how many of the possible futures fail, from moment to moment: where \
this number jumps, the failure was decided.
Exit codes: 0 it is explained, 2 bad input, such as a scenario that does not fail.")]
pub struct Why {
    /// What fails, and how.
    #[command(flatten)]
    pub failing: Failing,
    /// From how many moments of the run futures are tried.
    #[arg(long, default_value_t = 72, value_name = "N", allow_negative_numbers = true, value_parser = moments)]
    pub moments: u64,
    /// How many futures are tried from each moment; 0 for none.
    #[arg(long, default_value_t = 12, value_name = "N", allow_negative_numbers = true, value_parser = futures)]
    pub futures: u32,
    /// Text for people, or one object for programs.
    #[arg(long, default_value = "text")]
    pub format: Format,
}

/// Recordings of real clusters.
#[derive(Args, Debug)]
#[command(after_help = "Examples:
  trial compare sim/vectors/clusters
  trial compare sim/vectors/clusters/2.8.2/leader-killed.json

Each recording is played in a simulated cluster of its release. Both must show the same facts after every step.
Where a real cluster leaves a race open, the recorded outcome is looked for, and the output says what was forced.
A recording that needs a part that the simulated cluster does not have is counted, but not played.
What a recording can say, and what is compared: docs/recordings.md.
Exit codes: 0 all equal, 1 a difference or a missing part, 2 bad input.")]
pub struct Compare {
    /// Recordings, or directories of them.
    #[arg(required = true, value_name = "RECORDING")]
    pub recordings: Vec<PathBuf>,
    /// Print what the simulated cluster shows after each step, without comparing and without forcing any race.
    #[arg(long)]
    pub show: bool,
}

/// Look for flaws.
#[derive(Args, Debug)]
#[command(after_help = explore_help())]
pub struct Explore {
    /// A release: `2.8.1`, or a line such as `2.8`, which means its last. If left out that of the story in the file of --cluster,
    /// else 3.9.
    #[arg(long)]
    pub era: Option<String>,
    /// Which kinds of faults to draw; the profiles are listed below.
    #[arg(long, default_value = Profile::default().name())]
    pub profile: String,
    /// How many trials; 1000 if neither this nor --for is given.
    #[arg(long, value_name = "N", allow_negative_numbers = true, value_parser = trials)]
    pub trials: Option<usize>,
    /// How long to search: `90s`, `10m`, `2h`. With --trials, whichever is reached first ends the search.
    #[arg(long = "for", value_name = "TIME", allow_hyphen_values = true, value_parser = wall_time)]
    pub during: Option<Duration>,
    /// The seed of the first trial; the others follow.
    #[arg(long, default_value_t = FIRST_SEED, allow_negative_numbers = true, value_parser = seed)]
    pub seed: u64,
    /// Run only part K of N, and write its result into --found, for `trial sum`. With `auto/N` a Kubernetes Indexed Job, a Slurm
    /// array or GNU parallel says which part. --trials counts the whole search, --for each part.
    #[arg(long, value_name = "K/N", allow_hyphen_values = true, value_parser = part, conflicts_with = "twice")]
    pub part: Option<Part>,
    /// How many at the same time.
    #[command(flatten)]
    pub workers: Workers,
    /// Which rules are others.
    #[command(flatten)]
    pub overrides: Overrides,
    /// Only a violation of this property makes a trial fail. May be given several times.
    #[arg(long, value_name = "NAME")]
    pub property: Vec<String>,
    /// Take the cluster of this scenario file: brokers, topics, settings, clients. It is drawn if left out.
    #[arg(long, value_name = "FILE")]
    pub cluster: Option<String>,
    /// Which settings are others.
    #[command(flatten)]
    pub settings: Settings,
    /// Also print which rules, facts, faults and changes of partitions the trials have covered, and which never occurred.
    #[arg(long)]
    pub coverage: bool,
    /// Where scenario files of failing trials go.
    #[arg(long, value_name = "DIRECTORY", default_value = "found")]
    pub found: PathBuf,
    /// Run every trial twice and compare the hashes. This checks determinism only, and writes no files.
    #[arg(long, conflicts_with = "found")]
    pub twice: bool,
    /// Text for people, or an object per failing trial, and one for all, for programs.
    #[arg(long, default_value = "text")]
    pub format: Format,
}

/// Run a found trial again.
#[derive(Args, Debug)]
#[command(after_help = "Examples:
  trial replay era=2.8.0 profile=elections seed=4711
  trial replay truncation/high-watermark --zoom messages
  trial replay truncation/high-watermark --until 500 --last 100
  trial replay truncation/high-watermark --property leader-completeness

It takes what `trial explore` finds: a line that it printed, or a file that it wrote \
(`found/2.8.0-elections-4711.json`). A replay line recreates the plan: one version of Trial recreates the same plan on every machine; a file \
lists what happened and does not \
depend on how plans are drawn. Both come to the same hash.

A line with `plan=`, and a file whose verdict is a violation, record a failure. If this version does not reproduce it, `replay` \
says so, and runs the same plan with other seeds to find those that still fail.
Exit codes: 0 it holds, 1 a property is violated or a recorded failure is not reproduced, 2 bad input, such as a line whose plan \
this version draws otherwise.")]
pub struct Replay {
    /// The words of a line that `trial explore` printed, or a scenario file.
    #[arg(required = true, value_name = "WORDS|FILE")]
    pub what: Vec<String>,
    /// Run the same plan with this seed. (`seed=` in a line draws another plan.)
    #[arg(long, allow_negative_numbers = true, value_parser = super::options::seed)]
    pub seed: Option<u64>,
    /// Tell the story up to this event; to the first violation if left out.
    #[arg(long, value_name = "EVENT", allow_negative_numbers = true, value_parser = event)]
    pub until: Option<u64>,
    /// How many lines of the story, counted from its end.
    #[arg(long, value_name = "N", allow_negative_numbers = true, value_parser = lines)]
    pub last: Option<usize>,
    /// End the story with a violation of this property. May be given several times; a replay line names it
    /// itself.
    #[arg(long, value_name = "NAME")]
    pub property: Vec<String>,
    /// How closely to look.
    #[arg(long, default_value = "story", value_enum)]
    pub zoom: Zoom,
    /// Write what is on every disk where the story ends into a folder, as Kafka's own tools read it.
    #[arg(long, value_name = "DIR")]
    pub disks: Option<PathBuf>,
}

/// The table of all flaws.
#[derive(Args, Debug)]
#[command(after_help = "Examples:
  trial museum                                       the table
  trial museum --format markdown                     the same, for a page
  trial museum --trials 10000 --era 2.8.0 --era 2.8.1
  trial museum --trials 500 --shrink 60s             more trials of every release, and one of each flaw shrunk
  trial museum --planted --trials 2000               mutations of our own rules
  trial museum --trials 100 --anew                   replace stale counts, even larger ones

The museum looks for each known flaw in the newest release that has it, with random trials of all profiles from nine base \
seeds. Each failing trial counts for the flaws that make it fail. The counts are kept in a file, and a later run adds to \
them. Counts of another version of Trial, with other plans, are stale: they are marked, and replaced by as many new trials \
or more (by any number with --anew). Ctrl-C ends the search and keeps the counts.
Exit codes: 0 every failing trial is attributed, 1 one is not, or with --planted no trial finds a mutation, 2 bad \
input, 130 stopped by Ctrl-C before any failure.")]
pub struct Museum {
    /// The file with the counts. If left out: `museum.json`, or the counts that come with Trial if there is no such file.
    #[arg(long, value_name = "FILE")]
    pub file: Option<PathBuf>,
    /// Run this many more trials of each release, of all profiles and base seeds in turn.
    #[arg(long, value_name = "N", allow_negative_numbers = true, value_parser = trials)]
    pub trials: Option<usize>,
    /// Replace stale counts, even by those of fewer trials.
    #[arg(long, requires = "trials")]
    pub anew: bool,
    /// Work only on this release, or on the newest one that has the same rules. May be given several times.
    #[arg(long, value_name = "RELEASE", conflicts_with = "planted")]
    pub era: Vec<String>,
    /// Work only in this wing: on flaws that hit replicas, clients, or clusters without ZooKeeper.
    #[arg(long, value_name = "WING", value_enum)]
    pub wing: Option<Wing>,
    /// Explore each planted mutation instead, in the newest release, until something finds it.
    #[arg(long)]
    pub planted: bool,
    /// Shrink one trial of each flaw that has no small scenario yet, for at most this time each.
    #[arg(long, value_name = "TIME", allow_hyphen_values = true, value_parser = wall_time)]
    pub shrink: Option<Duration>,
    /// How many at the same time.
    #[command(flatten)]
    pub workers: Workers,
    /// Text for people, a table for a page, or an object for programs.
    #[arg(long, default_value = "text", value_enum)]
    pub format: MuseumFormat,
}

/// How the museum's tables are written.
#[derive(Copy, Clone, PartialEq, Eq, Debug, ValueEnum)]
pub enum MuseumFormat {
    /// For people.
    Text,
    /// For a page.
    Markdown,
    /// For programs.
    Json,
}

/// The profiles are listed from where they are.
fn explore_help() -> String {
    let profiles = Profile::ALL.map(|profile| format!("  {profile:<12}  {}", profile.about()));
    format!("{EXPLORE_HELP}\n\nProfiles:\n{}", profiles.join("\n"))
}

const EXPLORE_HELP: &str = "Examples:
  trial explore --era 2.8.0 --profile elections --trials 2000
  trial explore --era 3.9 --for 10m --jobs 2
  trial explore --set min.insync.replicas=2 --set acks=all
  trial explore --cluster replication/min-isr --profile elections
  trial explore --era 2.8.1 --profile durability --property acked-durable --found lost
  trial explore --era 3.0.0 --trials 3000 --twice
  trial explore --trials 1000000 --part 3/100 --found million

From each seed a random plan is drawn (cluster, settings, workload, faults), run, and checked. Then faults stop, and the \
cluster must recover. For every trial that fails a line is printed that you can copy: `trial replay ...`. The first few \
trials that break the same properties are also written as scenario files, and so is the shortest of each kind; no file is overwritten. Ctrl-C ends the search \
and prints the summary.
Each failure is attributed: to the rule of a later release with which the same run holds, or to a known flaw that no \
release with ZooKeeper fixes. What is left is unattributed: a flaw that nobody has described, or a mistake in Trial.
With --cluster the brokers, topics, settings and clients are those of a scenario file, whose steps do not count; with --set a \
setting is the same in every plan. Faults and records are random all the same.
Exit codes: 0 no trial fails, 1 some do, 2 bad input, or a file that cannot be written, 130 stopped by Ctrl-C before \
any failure. With --twice it is 0 if every trial came to the same twice, \
and 1 at the first one that did not: failures are counted, but not printed or saved. With --part it is 0 if the part has \
finished, whatever it found, so that no scheduler runs it again.";
