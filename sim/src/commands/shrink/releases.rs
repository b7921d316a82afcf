//! Runs a shrunk scenario in other releases, as its file would be run.

use crate::input::parse::parse;
use kafka::era::{Era, Release};
use simulator::causes::case::era_of;
use simulator::causes::executor::Executor;
use simulator::language::check::validate::ValidScenario;
use simulator::language::grammar::file::{Scenario, Verdict};
use simulator::language::grammar::words::Table;
use simulator::language::grammar::write::write;
use simulator::language::syntax::source::Source;
use simulator::runner::run;
use simulator::runner::validation::validate;

/// Returns the result (violated properties and lost records) of running the scenario in each of `releases`.
pub(super) fn outcomes<C: Executor>(
    scenario: &Scenario,
    releases: &[Release],
    executor: &C,
) -> Vec<Option<Verdict>> {
    let seed = scenario.seed.unwrap_or(0);
    executor.all(releases.len(), &|index| verdict(scenario, releases[index], seed))
}

/// Runs the scenario in a release and returns the result. Returns `None` if the release cannot run the scenario, or
/// an `expect` step fails.
pub(super) fn verdict(scenario: &Scenario, release: Release, seed: u64) -> Option<Verdict> {
    let ready = ready(scenario, release)?;
    let result = run(&ready, era_of(&ready), seed, false).ok()?;
    result.unmet.is_none().then_some(result.verdict)
}

/// Serializes the scenario to JSON, parses that JSON, and validates the result for the Kafka release `release`. Returns
/// `None` if parsing or validation fails.
pub(super) fn ready(scenario: &Scenario, release: Release) -> Option<ValidScenario> {
    let mut scenario = scenario.clone();
    if scenario.verdicts.0.is_empty() || scenario.verdicts.0.len() == 1 {
        scenario.verdicts = Table(vec![(name_of(release), Verdict::default())]);
    }
    let parsed = parse(Source::of("shrunk.json", &write(&scenario))).ok()?;
    validate(parsed, Some(&Era::of(release)), &[]).ok()
}

/// Returns the name of a release for use in a scenario file. The latest patch release of a minor version is named by
/// that version alone, such as `2.8`.
pub(super) fn name_of(release: Release) -> String {
    match Era::parse(&release.line()) {
        Ok(era) if era.release == release => release.line(),
        _ => release.to_string(),
    }
}
