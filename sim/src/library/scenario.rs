//! The builder with which a Rust test configures and runs a scenario file, and the types of its results.
//! [`crate::scenario()`] returns this builder.

use super::aftermath::{Aftermath, Failed, FailedRun, Finding, PanicGuard, failure_files};
use super::{problem, results, seeds};
use crate::input::parse;
use crate::output::run_report;
use kafka::era::Era;
use simulator::base::layout::harmless;
use simulator::causes::failure::Failure;
use simulator::language::check::eras::{self, Override};
use simulator::language::check::given::{self, Given};
use simulator::language::check::validate::ValidScenario;
use simulator::language::grammar::file::{Scenario, Verdict};
use simulator::language::grammar::words::Table;
use simulator::language::syntax::problem::Problem;
use simulator::runner::compare::{differences, differences_with_cause};
use simulator::runner::{RunResult, run, seed_of};
use std::collections::BTreeSet;
use std::ops::Range;
use std::panic::Location;
use std::path::{Path, PathBuf};

/// A builder with which a Rust test runs a scenario file and checks the results. [`crate::scenario()`] creates it.
#[derive(Clone, Debug)]
#[must_use = "this scenario check does not run until you call `check`, `try_check` or `run`"]
pub struct ScenarioCheck {
    file: PathBuf,
    era: Option<String>,
    rules: Vec<Override>,
    settings: Vec<Given>,
    seeds: Option<Range<u64>>,
    holds: bool,
    aftermath: Aftermath,
}

/// The result of one run of a scenario.
pub struct ScenarioRun {
    /// Describes how the run's result differs from the expected result, with one line for each difference. Empty if the
    /// result is as expected.
    pub differences: Vec<String>,
    /// The full result of running the scenario with one Kafka release and one seed.
    pub result: results::RunResult,
}

impl ScenarioCheck {
    pub(super) fn new(file: &Path, caller: &'static Location<'static>) -> ScenarioCheck {
        ScenarioCheck {
            file: file.to_owned(),
            era: None,
            rules: Vec::new(),
            settings: Vec::new(),
            seeds: None,
            holds: false,
            aftermath: Aftermath::new(caller),
        }
    }

    /// Runs the scenario only with the Kafka release `era`. The run must match the result that the scenario file
    /// expects for that release. If the file has no such result, the run must violate no property.
    pub fn era(mut self, era: &str) -> Self {
        self.era = Some(era.to_owned());
        self
    }

    /// Overrides one rule. The scenario file's expected results then do not apply, and the run must violate no
    /// property.
    pub fn rule(mut self, rule: &str, value: &str) -> Self {
        self.rules.push((kafka::rules::original_name(rule).to_owned(), value.to_owned()));
        self
    }

    /// Overrides a setting of the file, such as `min.insync.replicas`, `orders.retention.ms` or
    /// `broker-1.log.flush.interval.messages`. The file's expected results then do not apply, and the run must violate
    /// no property.
    pub fn set(mut self, setting: &str, value: &str) -> Self {
        self.settings.push(given::of(setting, value));
        self
    }

    /// Requires that no run violates a property, regardless of the file's expected results (`verdicts`).
    pub fn holds(mut self) -> Self {
        self.holds = true;
        self
    }

    /// Sets the seeds to use. The scenario runs with each seed in each Kafka release.
    pub fn seeds(mut self, seeds: Range<u64>) -> Self {
        self.seeds = Some(seeds);
        self
    }

    failure_files!();

    /// Runs the check, and panics with a report at the first failure, like an assertion.
    ///
    /// # Panics
    /// If a run fails, or if the check's parameters are invalid.
    #[track_caller]
    pub fn check(&self) {
        if let Err(failed) = self.try_check() {
            panic!("{failed}");
        }
    }

    /// Runs the scenario with each selected Kafka release and seed, and stops at the first run with an unexpected
    /// result. If every result is as expected, returns the number of runs.
    ///
    /// # Errors
    /// Returns the first run with an unexpected result, after its scenario was shrunk and written to a file. Also
    /// returns an error if a parameter that was set on this builder is invalid.
    pub fn try_check(&self) -> Result<u64, Failed> {
        let mut finding = None;
        let runs = self.each(|validated, differences, result| {
            finding = (!differences.is_empty()).then(|| self.finding(validated, &differences, result));
            finding.is_none()
        });
        let runs = runs.map_err(Failed::bad_input)?;
        finding.map_or(Ok(runs), |finding| Err(Failed::Run(Box::new(finding))))
    }

    /// Runs the scenario with every selected Kafka release and seed, and continues after a failure. A failing scenario
    /// is neither shrunk nor written to a file.
    ///
    /// # Errors
    /// If the parameters that were given to this builder are invalid.
    pub fn run(&self) -> Result<Vec<ScenarioRun>, problem::Problem> {
        let mut runs = Vec::new();
        self.each(|_, differences, result| {
            runs.push(ScenarioRun { differences, result: results::RunResult::of(result) });
            true
        })
        .map_err(problem::Problem::of)?;
        Ok(runs)
    }

    /// Passes each run to `take`, with its differences from the expected result, until `take` returns false. Returns
    /// the number of runs.
    fn each(
        &self,
        mut take: impl FnMut(&ValidScenario, Vec<String>, &RunResult) -> bool,
    ) -> Result<u64, Problem> {
        let asked = self.era.as_deref().map(eras::read).transpose();
        let asked = asked.map_err(|problem| self.aftermath.bad_input(problem))?;
        let validated = parse::read_with(&self.file, asked.as_ref(), &self.rules, &self.settings)
            .map_err(|problem| self.aftermath.bad_input(problem))?;
        let mut printed = BTreeSet::new();
        let mut warn = |lines: Vec<String>| {
            let new = lines.into_iter().filter(|line| printed.insert(line.clone()));
            new.for_each(|line| eprintln!("trial: {}", harmless(&line)));
        };
        warn(validated.warnings());
        let own = seed_of(&validated, None);
        let seeds = match &self.seeds {
            Some(seeds) => {
                seeds::asked_or(seeds.clone()).map_err(|problem| self.aftermath.bad_input(problem))?
            }
            None => seeds::asked()?.unwrap_or(own..=own),
        };
        let mut runs = 0;
        let mut has_reported_damage = false;
        for era in validated.asked.as_ref().map_or(&validated.eras[..], std::slice::from_ref) {
            for seed in seeds.clone() {
                let _panic_guard = PanicGuard(self.line(era, seed));
                let result = run(&validated, era, seed, false)?;
                warn(result.warnings());
                if !has_reported_damage && let Some(damage) = run_report::damage_despite_verdict(&result) {
                    let file = self.file.display();
                    warn(vec![format!("{file} breaks no promise in {era} with seed {seed}, {damage}")]);
                    has_reported_damage = true;
                }
                runs += 1;
                if !take(&validated, self.differences(&validated, era, &result), &result) {
                    return Ok(runs);
                }
            }
        }
        Ok(runs)
    }

    fn differences(&self, validated: &ValidScenario, era: &Era, result: &RunResult) -> Vec<String> {
        let is_own = !self.holds && self.rules.is_empty() && self.settings.is_empty();
        match validated.verdict(era).filter(|_| is_own) {
            Some(verdict) => differences_with_cause(validated, Some(verdict), result),
            None if run_report::is_broken(result) => differences(Some(&Verdict::default()), result),
            // The scenario file's expected result does not apply to this run, for example because the test overrides a
            // setting. The conditions in the scenario's steps, such as `expect` steps, still apply. Report those that
            // the run did not meet.
            None => run_report::left_the_file_in_words(result),
        }
    }

    fn line(&self, era: &Era, seed: u64) -> String {
        let mut line = format!("trial run {} --era {} --seed {seed}", self.file.display(), era.release);
        self.rules.iter().for_each(|(rule, value)| line += &format!(" --rule {rule}={value}"));
        self.settings.iter().for_each(|(setting, value)| line += &format!(" --set {setting}={value}"));
        line
    }

    fn finding(&self, validated: &ValidScenario, differences: &[String], result: &RunResult) -> Finding {
        let (era, seed) = (&result.era, result.seed);
        let demanded = validated.verdict(era).filter(|_| !self.holds);
        let is_new = |failure: &&Failure| {
            demanded.is_none_or(|verdict| !verdict.violates.iter().any(|known| known == failure.name()))
        };
        let mut all = Failure::all(result);
        // Damage fails a test only through an expectation.
        all.retain(|failure| !matches!(failure, Failure::Damage(_)));
        let failure = all.iter().find(is_new).cloned();
        let mut heading =
            format!("{} does not give the expected result in {era} with seed {seed}:", self.file.display());
        differences.iter().for_each(|line| heading += &format!("\n  {line}"));
        let mut rules = validated.scenario().rules.clone();
        for (rule, value) in &self.rules {
            rules.put(rule, value.clone());
        }
        let scenario = Scenario {
            seed: Some(seed),
            phases: validated.scenario().phases_from(seed),
            rules,
            story_release: None,
            impossible_since: Table::default(),
            challenge: None,
            trace: None,
            verdicts: Table(vec![(era.release.to_string(), result.verdict.clone())]),
            ..validated.scenario().clone()
        };
        let stem = self.file.file_stem().unwrap_or_default().to_string_lossy();
        self.aftermath.of(FailedRun {
            heading,
            why: None,
            fails_by: all
                .iter()
                .filter(|failure| failure.is_of_verdict())
                .map(|failure| failure.name().to_owned())
                .collect(),
            seed,
            hash: result.hash,
            line: self.line(era, seed),
            name: format!("{stem}-{}-{seed}", era.release),
            to_shrink: failure.map(|failure| (failure.case_of(&scenario, result), Some(failure))),
            scenario,
            era: era.clone(),
        })
    }
}
