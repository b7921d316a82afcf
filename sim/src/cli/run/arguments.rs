//! The arguments of `trial run`.

use crate::cli::options::{DEBUGGING, Format, Overrides, Settings, Which, Workers, seeds};
use clap::{Args, ValueEnum};
use simulator::story::Zoom;
use std::ops::Range;
use std::path::PathBuf;

/// The level of detail at which `trial run` prints a run.
#[derive(Copy, Clone, PartialEq, Eq, Default, Debug, ValueEnum)]
pub enum Level {
    /// The faults, what each caused, the recovery and a summary. Like events share a line.
    #[default]
    Outline,
    /// Every step, the protocol events of every node, and the logs of the replicas.
    Story,
    /// Also every request and response.
    Messages,
    /// Also connection events, and the commands that nodes receive.
    Effects,
}

impl Level {
    /// Returns the level of the story, or `None` for the outline.
    pub fn zoom(self) -> Option<Zoom> {
        match self {
            Level::Outline => None,
            Level::Story => Some(Zoom::Story),
            Level::Messages => Some(Zoom::Messages),
            Level::Effects => Some(Zoom::Effects),
        }
    }
}

/// Run scenarios.
#[derive(Args, Debug)]
#[command(after_help = "Examples:
  trial run truncation/high-watermark
  trial run truncation/high-watermark --zoom story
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

--era selects the release whose events are printed. The default is the release in the file's `story_release` key. \
Without that key, it is the newest release in which the scenario fails, or the newest release if the scenario \
never fails.

There is no verdict to check if the file lists none for the release, or if you use --rule or --set. The exit code \
is then 1 if a property is violated.")]
pub struct RunArguments {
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
    /// Run the control of each scenario in its place: the nearest run in which the scenario's flaw does not occur.
    #[arg(long)]
    pub control: bool,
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
    #[arg(long, conflicts_with_all = ["seeds", "metrics", "disks", "zoom"], help_heading = DEBUGGING)]
    pub timings: bool,
    /// Write the final contents of every disk into a directory, in the format that `kafka-dump-log.sh` reads. With one
    /// scenario file, only the disks of the printed run are written. With several runs, each gets a subdirectory.
    #[arg(long, value_name = "DIR")]
    pub disks: Option<PathBuf>,
    /// How much detail to print about the events of the simulation [default: outline]. With `--format json`, events are
    /// included only if this option is given.
    #[arg(long, value_enum)]
    pub zoom: Option<Level>,
    /// The output format: text, or one JSON object per run.
    #[arg(long, default_value = "text")]
    pub format: Format,
}
