//! Makes a regression test of a shrunk scenario whose failure is not part of its verdict. `trial run` fails on the
//! file until the cause is removed.

use super::releases::{name_of, ready};
use simulator::causes::case::{Case, era_of};
use simulator::causes::executor::Executor;
use simulator::causes::failure::Failure;
use simulator::language::grammar::file::Scenario;
use simulator::language::grammar::step::Step;
use simulator::language::grammar::words::{Many, Table};
use simulator::runner::{RunResult, run};

/// Adds the expectation that damage makes false, and the verdict.
pub(super) fn complete(scenario: &mut Scenario, case: &Case, failure: &Failure) {
    if let Failure::Damage(damage) = failure {
        scenario.steps.push(Step::ExpectNoDamage(Many(vec![damage.name().to_owned()])));
    }
    // A violation or a loss in the same run is another failure, which would hide the end of this one.
    let verdict = run_file(scenario, case, case.seed).map(|result| result.verdict).unwrap_or_default();
    scenario.verdicts = Table(vec![(name_of(case.release), verdict)]);
}

/// Returns with how many of the first seeds the file has the failure.
pub(super) fn failing_seeds<C: Executor>(
    scenario: &Scenario,
    case: &Case,
    failure: &Failure,
    seeds: u64,
    executor: &C,
) -> u64 {
    let fails =
        |seed: usize| run_file(scenario, case, seed as u64).is_some_and(|result| failure.is_in(&result));
    executor.all(seeds as usize, &fails).into_iter().filter(|fails| *fails).count() as u64
}

fn run_file(scenario: &Scenario, case: &Case, seed: u64) -> Option<RunResult> {
    let ready = ready(scenario, case.release)?;
    run(&ready, era_of(&ready), seed, false).ok()
}
