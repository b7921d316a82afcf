//! The arguments with which `trial why` and `trial shrink` select a failing run.

use super::options::{Overrides, Which};
use super::out::Out;
use super::replay_line::from_line;
use crate::commands::search::line_reading;
use crate::commands::subject::Subject;
use crate::input::parse;
use clap::Args;
use simulator::causes::case::Case;
use simulator::causes::failure::Failure;
use simulator::language::check::eras;
use simulator::language::check::notes::{POLLED_IS_PROCESSED, RECORDED_CALLS};
use simulator::language::syntax::problem::Problem;
use simulator::runner::compare::possible_cause;
use simulator::runner::{first_era, run, seed_of};
use std::path::Path;

/// The arguments that select a failing scenario and one of its failures.
#[derive(Args, Debug)]
pub struct Failing {
    /// A failing scenario or session file, or the arguments of a `trial replay` command that `trial explore` printed.
    #[arg(required = true, value_name = "FILE|WORDS", value_parser = line_reading::argument)]
    pub what: Vec<String>,
    /// The release and seed of the run.
    #[command(flatten)]
    pub which: Which,
    /// The rules to override.
    #[command(flatten)]
    pub overrides: Overrides,
    /// Override a Kafka setting, as for `trial run`. May be given several times.
    #[arg(long, value_name = "[TARGET.]SETTING=VALUE", value_parser = super::options::setting)]
    pub set: Vec<(String, String)>,
    /// The failure to shrink or explain [default: the most severe one]. Give a violated property; a loss that Kafka
    /// permits (`acks=0`, `acks=1`, `unclean-election`, `power-loss`); `expectation` or `not-reached` for a step; or a
    /// damage such as `failed-sends`. `why` lists the names that a run has, and also takes `write-wait`, `read-wait`
    /// and `leader-wait`.
    #[arg(long, visible_alias = "failure", value_name = "NAME")]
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
/// Returns the run, and the name of the failure that the user selected. That may be one of `other_names`.
pub fn subject(
    failing: &Failing,
    other_names: &[&'static str],
    out: &Out,
) -> Result<(Subject, Option<&'static str>), Problem> {
    let Failing { what, which: Which { era, seed }, overrides: Overrides { rule }, set, property, .. } =
        failing;
    let name = property.as_deref().map(|name| Failure::valid_name(name, other_names)).transpose()?;
    if !line_reading::is_line(what) {
        let asked = era.as_deref().map(eras::read).transpose()?;
        let ready = parse::read(Path::new(&what[0]), asked.as_ref(), rule)?;
        out.notes(&ready);
        out.warnings(&ready.warnings());
        if ready.has_calls() {
            let notes =
                ["this command explains Kafka's part, and not the test's assertion", POLLED_IS_PROCESSED];
            for note in notes.into_iter().chain((!ready.is_changed).then_some(RECORDED_CALLS)) {
                out.error(&format!("note: {note}\n"));
            }
        }
        let seed = seed_of(&ready, *seed);
        // The analysis runs its own copies of the scenario, which have no verdict to differ from.
        if ready.parsed.remarks.if_different.is_some()
            && let Ok(result) = run(&ready, first_era(&ready), seed, false)
        {
            out.possible_cause(&ready, possible_cause(&ready, &result));
        }
        return Ok((Subject::of_file(&ready, seed, rule, set)?, name));
    }
    if era.is_some() || seed.is_some() || !rule.is_empty() {
        return Err(Problem::new(
            "--era, --seed and --rule cannot be used when the failing run is given as `era=… seed=…` arguments",
        )
        .help("replace --era, --seed and --rule with arguments, as in era=2.8.0 seed=7 rule=NAME=VALUE"));
    }
    let asked = line_reading::read(what)?;
    let name = match (name, &asked.question.properties[..]) {
        (None, [first, ..]) => Some(Failure::named(first)?.name()),
        _ => name,
    };
    let (ready, _) = from_line(&asked)?;
    out.warnings(&ready.warnings());
    let case = Case::of_file(ready.scenario(), first_era(&ready), seed_of(&ready, None));
    Ok((Subject::of_case(case.with_settings(set)?), name))
}
