//! The shrinker reduces a failing scenario to the smallest one that fails in the same way and for the same reason. It
//! repeatedly runs simplified copies of the scenario, called candidates.
//!
//! 1. [`simulator::causes::search`] finds the cause of the failure. The cause is a known Kafka bug, or a
//!    behaviour that a later release fixes. Every candidate must fail for the same cause, which [`mod@bench`] checks.
//! 2. [`reduce`] removes parts of the scenario, large ones first, until nothing more can be removed. A step that can no
//!    longer be executed is skipped and then dropped. The parts are:
//!    - the steps after the failure, and chunks of other [`steps`]
//!    - parts of the [`cluster`]: brokers, topics, partitions, replicas, clients, settings, network and disk options
//!    - [`records`] and [`waits`]
//! 3. Waits for a fixed duration become waits for [`conditions`]. Node names become [`roles`], such as "the leader of
//!    orders-0". The scenario must still fail in the same way, and for at least as many seeds.
//!    For real Kafka, `timing` then adds holds and conditions until it fails with every seed.
//! 4. [`report`] adds a title, remarks from the run's event log, and the expected results for all releases.
//!    For a failure that is not part of the verdict, `regression` makes the file fail instead.
//!
//! Shrinking is deterministic. The candidates and their order depend only on the scenario. The shrinker takes the first
//! failing candidate in that order, even if several run in parallel. Its limit is a number of candidates. Only an
//! additional wall-clock limit can make two runs stop at different points.

pub mod bench;
pub mod cluster;
pub mod conditions;
pub mod defaults;
mod earlier_changes;
mod edits;
mod limits;
mod network;
pub mod order;
mod orderings;
pub mod records;
pub mod reduce;
mod regression;
mod releases;
pub mod report;
pub mod roles;
mod sameness;
pub mod steps;
mod substitutes;
mod timing;
pub mod waits;

use super::shrink::order::{CountUnwanted, Order, Shrunk};
use crate::input::parse::parse;
use bench::Bench;
use simulator::causes::case::Case;
use simulator::causes::executor::Executor;
use simulator::causes::failure::Failure;
use simulator::causes::fixing_changes::{FixingChanges, Reason};
use simulator::causes::search::CauseSearch;
use simulator::language::grammar::file::Scenario;
use simulator::language::grammar::write::write;
use simulator::language::syntax::problem::Problem;
use simulator::language::syntax::source::Source;
use simulator::runner::Budget;
use simulator::runner::validation::validate;

/// Runs a test case and returns its failure, the cause of that failure, and the number of events in the run. `asked`
/// selects the failure to diagnose. Without it, that is the most severe violation or loss.
///
/// # Errors
/// If the run does not fail, or does not have the failure in `asked`.
pub fn diagnose(case: &Case, asked: Option<&Failure>) -> Result<(Failure, Reason, u64), Problem> {
    let result = case.first(false)?.result;
    let failure = match asked {
        Some(asked) if asked.is_in(&result) => asked.clone(),
        _ => Failure::chosen(&Failure::in_verdict(&result), asked.map(Failure::name))?,
    };
    let fix = fix_of(case, &failure, Case::budget(result.events));
    let reason = fix.map_or_else(|| Reason::Unattributed(failure.last_copy(&result)), Reason::MendedBy);
    Ok((failure, reason, result.events))
}

/// Searches for a change of Kafka that prevents a failure. Most damage is by design, and has none, so its search is
/// made only if the newest rules prevent it.
fn fix_of(case: &Case, failure: &Failure, budget: Budget) -> Option<FixingChanges> {
    let names = [failure.name()];
    let judge = failure.judge();
    let search = CauseSearch::new(case, &names, &judge, budget);
    if failure.is_of_verdict() || search.has_likely_fix() { search.fix() } else { None }
}

/// Shrinks a failing test case to a minimal scenario that fails for the same reason.
///
/// # Errors
/// If the case does not fail, or does not have the requested failure, or the shrunk scenario is not a valid file.
pub fn shrink<C: Executor>(order: Order<'_>, executor: &C) -> Result<Shrunk, Problem> {
    shrink_avoiding(order, None, executor)
}

/// Like [`shrink`], for a scenario that real Kafka is to play if `unwanted` is given. Removes or replaces as many of
/// those parts as the failure allows, adds none, and fixes the order of the messages that the failure depends on.
pub(crate) fn shrink_avoiding<C: Executor>(
    order: Order<'_>,
    unwanted: Option<CountUnwanted>,
    executor: &C,
) -> Result<Shrunk, Problem> {
    let Order { case, failure, most_tries, go_on } = order;
    let (failure, reason, events) = diagnose(&case, failure.as_ref())?;
    let original_steps = case.plan.steps.len();
    let mut bench = Bench::new(case, failure, reason, events, executor, most_tries, go_on)?;
    bench.unwanted = unwanted;
    substitutes::with_own_seed(&mut bench);
    if unwanted.is_some() {
        reduce::quickly(&mut bench);
    }
    reduce::all(&mut bench);
    while substitutes::with_any_seed(&mut bench) {
        reduce::all(&mut bench);
    }
    if unwanted.is_some() {
        reduce::independent_of_timing(&mut bench);
    }
    // If the cause of the failure was not found before shrinking, search again with the shrunk scenario. It often fails
    // reliably even if the original scenario failed for too few seeds to identify a cause. After an early stop, only a
    // much smaller scenario is worth the time.
    let is_halved = bench.case().plan.steps.len() * 2 <= original_steps;
    if bench.reason.fix().is_none() && (!bench.stopped || is_halved) {
        (_, bench.reason, _) = diagnose(&bench.case(), Some(&bench.failure))?;
    }
    bench.say("running the shrunk scenario in all releases and with other seeds");
    let shrunk = report::finish(bench);
    read_back(&shrunk.scenario)?;
    Ok(shrunk)
}

/// Checks that the file of a shrunk scenario can be read and is valid, so that no unusable file is written.
fn read_back(scenario: &Scenario) -> Result<(), Problem> {
    let parsed = parse(Source::of("the shrunk scenario", &write(scenario)));
    let valid = parsed.and_then(|parsed| validate(parsed, None, &[]));
    valid.map(drop).map_err(|problem| problem.help("this is a bug in Trial's shrinker; no file was changed"))
}

#[cfg(test)]
mod tests {
    use super::*;
    use simulator::language::grammar::step::Step;

    #[test]
    fn a_scenario_whose_file_would_be_rejected_is_not_returned() {
        let text = r#"{ "title": "t", "cluster": { "brokers": 2 }, "verdicts": { "3.9": "holds" },
            "steps": [{ "kill": "broker-1" }, { "run_for": "1s" }] }"#;
        let mut scenario: Scenario = serde_json::from_str(text).expect("a scenario");
        assert!(read_back(&scenario).is_ok());
        // A program can build an empty list, but no file may contain one.
        scenario.steps.push(Step::Expect(Default::default()));
        let problem = read_back(&scenario).expect_err("the list is empty");
        assert!(problem.what.contains("the list is empty"), "{problem}");
    }
}
