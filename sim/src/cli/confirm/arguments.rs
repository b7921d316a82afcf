//! The arguments of `trial confirm`.

use crate::cli::options::{Format, Overrides, Which, Workers, setting};
use crate::cli::out::Out;
use crate::harness::real::Build;
use clap::Args;
use kafka::era::Era;
use simulator::language::check::eras;
use simulator::language::syntax::problem::Problem;
use std::ffi::OsString;
use std::path::PathBuf;

/// Play scenarios, or the failure of a service, on real Kafka.
#[derive(Args, Debug)]
#[command(after_help = "Examples:
  trial confirm --check truncation/high-watermark    say whether real Kafka can play the scenario

To run a service with the faults that `trial test` has saved:
  $ trial confirm found/billing-3.json -- python billing.py
  $ trial confirm found/shop-0.json --system shop.yaml

A scenario with the key `control` is confirmed only if its control is too.

Without --check, the command needs Linux, the JDK of Java 17, and Maven or --kafka. It keeps each release in \
~/.cache/trial, or below XDG_CACHE_HOME. --rule changes only Trial's side.
Exit codes: 0 confirmed, 1 the results differ or a step was not reached, 2 a scenario cannot be run.")]
pub struct ConfirmArguments {
    /// Scenario files, directories of them, or names of built-in stories. With a service, one saved failure.
    #[arg(required = true, value_name = "FILE")]
    pub(super) files: Vec<PathBuf>,
    #[command(flatten)]
    pub(super) which: Which,
    #[command(flatten)]
    pub(super) overrides: Overrides,
    /// Override a Kafka setting on both sides, as for `trial run`. The scenario's conditions must still hold. May be
    /// given several times.
    #[arg(long, value_name = "[TARGET.]SETTING=VALUE", value_parser = setting, conflicts_with = "programs")]
    pub(super) set: Vec<(String, String)>,
    /// Only check that each step and setting has a real counterpart. This needs no Java.
    #[arg(long, conflicts_with_all = ["twice", "keep"])]
    pub(super) check: bool,
    /// Run real Kafka twice, and fail unless both runs have the same hash.
    #[arg(long)]
    pub(super) twice: bool,
    /// Use this distribution or build of Kafka, and not the one from Maven. Its version is the default for --era.
    #[arg(long, value_name = "DIRECTORY")]
    pub(super) kafka: Option<PathBuf>,
    /// Save the logs and the data of all nodes, and a list of all messages, in a new directory below `found`.
    #[arg(long)]
    pub(super) keep: bool,
    /// The output format. JSON has one object for each file.
    #[arg(long, default_value = "text")]
    pub(super) format: Format,
    #[command(flatten)]
    pub(super) workers: Workers,
    /// The system file with which `trial test` has found the failure.
    #[arg(long, value_name = "FILE", group = "programs", conflicts_with = "rule")]
    pub(super) system: Option<PathBuf>,
    /// The rate of the system's feeds, if `trial test` had this option.
    #[arg(long, value_name = "N", requires = "system")]
    pub(super) rate: Option<u32>,
    /// An expectation in place of those of the system file, if `trial test` had this option. Can be repeated.
    #[arg(long, value_name = "IN:OUT:GUARANTEE", requires = "system")]
    pub(super) expect: Vec<String>,
    /// Refuse the service's connections to servers outside the run.
    #[arg(long, requires = "programs")]
    pub(super) isolated: bool,
    /// The command with which `trial test` has found the failure.
    #[arg(last = true, value_name = "COMMAND", group = "programs", conflicts_with = "rule")]
    pub(super) command: Vec<OsString>,
}

pub(super) fn asked_era(
    arguments: &ConfirmArguments,
    build: Option<&Build>,
    out: &Out,
) -> Result<Option<Era>, Problem> {
    let asked = arguments.which.era.as_deref().map(eras::read).transpose()?;
    let Some(Build { version, .. }) = build else { return Ok(asked) };
    match (asked, eras::read(version)) {
        (None, own) => own
            .map(Some)
            .map_err(|problem| problem.help("--era says which release the build is compared with")),
        (Some(asked), Ok(own)) if asked.release.line() != own.release.line() => {
            Err(Problem::new(format!("--kafka has Kafka {version}, but --era is {asked}"))
                .help("remove --era"))
        }
        (Some(asked), _) => {
            if asked.release.to_string() != *version {
                out.error(&format!("note: real Kafka is {version}, and Trial behaves as {asked}\n"));
            }
            Ok(Some(asked))
        }
    }
}
