//! The arguments and the output that `trial disk` and `trial follow` share. Both inspect one run of one scenario.

use super::files::read_all;
use super::options::{Overrides, Settings, Which};
use super::out::Out;
use crate::output::run_report::hash_line;
use clap::Args;
use kafka::era::Era;
use serde_json::{Value, json};
use simulator::language::check::eras;
use simulator::language::check::validate::ValidScenario;
use simulator::language::syntax::problem::Problem;
use simulator::runner::{RunResult, first_era, seed_of};
use std::path::PathBuf;

/// The command-line arguments that define one run: the scenario, the Kafka release, the seed and any overrides.
#[derive(Args, Debug)]
pub struct OneRun {
    /// A scenario file, or the name of a built-in scenario (see `trial course`).
    #[arg(value_name = "FILE")]
    pub file: PathBuf,
    /// The release and seed of the run.
    #[command(flatten)]
    pub which: Which,
    /// The rules to override.
    #[command(flatten)]
    pub overrides: Overrides,
    /// The Kafka settings to override.
    #[command(flatten)]
    pub settings: Settings,
}

impl OneRun {
    /// Reads the scenario and prints its warnings. Returns it with the release and the seed that `trial run` uses.
    pub fn read(&self, out: &Out) -> Result<(ValidScenario, Era, u64), Problem> {
        let asked = self.which.era.as_deref().map(eras::read).transpose()?;
        let files = std::slice::from_ref(&self.file);
        let all = read_all(files, asked.as_ref(), &self.overrides.rule, &self.settings.set)?;
        let [ready] = <[ValidScenario; 1]>::try_from(all).map_err(|all| {
            let (path, scenario_count) = (self.file.display(), all.len());
            Problem::new(format!("{path} is a directory with {scenario_count} scenarios"))
                .help("expected one scenario file")
        })?;
        out.warnings(&ready.warnings());
        let (era, seed) = (first_era(&ready).clone(), seed_of(&ready, self.which.seed));
        Ok((ready, era, seed))
    }
}

/// Returns the last line of the output, which shows the run's hash. If a condition in the scenario file was not met,
/// the line is preceded by a message about that condition.
pub fn last_line(ready: &ValidScenario, result: &RunResult) -> String {
    let unmet = result
        .unmet
        .as_ref()
        .map(|unmet| format!("\nthe run did not go as its scenario file describes: {unmet}\n"));
    format!("{}\n{}", unmet.unwrap_or_default(), hash_line(ready, result))
}

/// Returns the JSON output for one run: the run's scenario, Kafka release, seed and hash, merged with the command's own
/// `fields`.
pub fn json_of_run(ready: &ValidScenario, result: &RunResult, fields: Value) -> String {
    let mut object = json!({
        "version": env!("CARGO_PKG_VERSION"),
        "scenario": ready.parsed.source.name,
        "era": result.era.to_string(),
        "seed": result.seed,
        "hash": format!("{:016x}", result.hash),
        "unmet": result.unmet.as_ref().map(ToString::to_string),
    });
    if let (Value::Object(object), Value::Object(fields)) = (&mut object, fields) {
        object.extend(fields);
    }
    object.to_string()
}
