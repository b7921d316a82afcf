//! The arguments of `trial explore`.

use crate::cli::options::{Format, Overrides, Settings, Workers, part, seed, trials, wall_time};
use clap::Args;
use simulator::trials::part::Part;
use simulator::trials::profile::Profile;
use simulator::trials::search::FIRST_SEED;
use std::path::PathBuf;
use std::time::Duration;

/// Search for bugs with trials.
#[derive(Args, Debug)]
#[command(after_help = explore_help())]
pub struct ExploreArguments {
    /// The Kafka release: `2.8.1`, or `2.8` for the last 2.8.x. The default is 3.9; with --cluster, it is the release
    /// that `trial run` uses for that file.
    #[arg(long, value_name = "RELEASE")]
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
    /// which never did. It also names the safety checks that never decided, and counts the trials in which each
    /// exception to a property applied.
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
