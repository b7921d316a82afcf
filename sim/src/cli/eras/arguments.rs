//! The arguments of `trial eras`.

use crate::cli::options::{Format, Settings};
use clap::Args;
use std::path::PathBuf;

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
pub struct ErasArguments {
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
