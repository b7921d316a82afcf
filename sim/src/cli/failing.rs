//! The arguments with which `trial why` and `trial shrink` select a failing run.

use super::options::{Overrides, Which};
use super::out::Out;
use super::replay_line::from_line;
use crate::scenarios::text::parse;
use crate::search::explore::line_reading;
use clap::Args;
use simulator::scenarios::eras;
use simulator::scenarios::problem::Problem;
use simulator::scenarios::run::{first_era, seed_of};
use simulator::search::causes::case::Case;
use simulator::search::causes::failure::Failure;
use std::path::Path;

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

impl Failing {
    /// Returns the line of an error message that names the failing run: "in FILE", or "in ARGUMENTS" if the user gave
    /// the run as `KEY=VALUE` arguments.
    pub fn place(&self) -> String {
        format!("in {}", self.what.join(" "))
    }
}

/// Loads the failing run that the user wants to examine. The user gives either a scenario file, or the `era=RELEASE
/// seed=N …` arguments that `trial explore` printed.
///
/// Returns the run, the failure that the user selected, and the number of steps in the scenario.
pub fn subject(failing: &Failing, out: &Out) -> Result<(Case, Option<Failure>, usize), Problem> {
    let Failing { what, which: Which { era, seed }, overrides: Overrides { rule }, property, .. } = failing;
    let mut failure = property.as_deref().map(Failure::named).transpose()?;
    let ready = if line_reading::is_line(what) {
        if era.is_some() || seed.is_some() || !rule.is_empty() {
            return Err(Problem::new(
                "--era, --seed and --rule cannot be used when the failing run is given as `era=… seed=…` arguments",
            )
            .help("replace --era, --seed and --rule with arguments, as in era=2.8.0 seed=7 rule=NAME=VALUE"));
        }
        let asked = line_reading::read(what)?;
        if let (None, [name, ..]) = (&failure, &asked.question.properties[..]) {
            failure = Some(Failure::named(name)?);
        }
        from_line(&asked)?.0
    } else {
        let asked = era.as_deref().map(eras::read).transpose()?;
        let ready = parse::read(Path::new(&what[0]), asked.as_ref(), rule)?;
        out.notes(&ready);
        ready
    };
    out.warnings(&ready.warnings());
    let mut case = Case::of(ready.scenario(), first_era(&ready), seed_of(&ready, *seed));
    case.rules = rule.clone();
    Ok((case, failure, simulator::scenarios::file::executed_steps(ready.scenario())))
}
