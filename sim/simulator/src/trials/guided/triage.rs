//! Decides which failures of a guided search are analysed. A search that stays near a bug fails often. Finding the
//! cause of one failure takes a few reruns if a node has marked a flaw, and dozens otherwise.
//!
//! 1. A failure is examined if it is the 1st, 2nd, 4th, 8th, … with its signature, or if step 2 has taken less than a
//!    fiftieth of the search.
//! 2. It is rerun once with the fixes for all causes that the search has established. If it still fails, it probably
//!    has a new cause, and is analysed at once. After an analysis that finds nothing new, twice as many such failures
//!    of that property are needed.
//! 3. Other failures are analysed while steps 2 and 3 have taken less than a twentieth of the search.
//! 4. A few analyses take twenty times as long as most. An analysis that exceeds its usual cost is abandoned when steps
//!    2 and 3 reach a fifth of the search. Its failure then counts as not analysed.
//!
//! The decisions depend on counts of events, never on the clock, so they are the same on every machine. Only the end
//! of the search also abandons the analyses that are in progress.

use super::batch::Candidate;
use crate::causes::attribution::{Attribution, causes_within};
use crate::causes::case::Case;
use crate::causes::fixing_changes::Cause;
use crate::causes::known::Known;
use crate::causes::limit::Limit;
use crate::language::check::validate::ValidScenario;
use crate::language::grammar::write::write;
use crate::runner::{RunResult, seed_of};
use crate::trials::plan::GeneratedPlan;
use crate::trials::question::Question;
use crate::trials::trial::{BUDGET, Outcome};
use kafka::collections::{SortedMap, SortedSet};
use std::collections::BTreeSet;

/// The estimated cost of an analysis, as a multiple of the events of the failing run.
const RERUNS_PER_ANALYSIS: u64 = 30;

/// The runs that every analysis needs besides its reruns with a fix, which count themselves: one each to repeat the
/// failure, to find the violation, to judge the triggers, and to find what the fix leaves.
const OTHER_RUNS_PER_ANALYSIS: u64 = 4;

/// Optional reruns with the established fixes take at most one event in this many.
const RERUN_SHARE: u64 = 50;

/// Those reruns and the optional analyses take at most one event in this many.
const OPTIONAL_SHARE: u64 = 20;

/// An expensive analysis is abandoned when all reruns and analyses take more than one event in this many.
const LARGEST_SHARE: u64 = 5;

/// The cost up to which an analysis is never abandoned, as a multiple of the events of an average trial.
const TRIALS_PER_ANALYSIS: u64 = 200;

/// The maximum number of signatures that are counted. When it is reached, the counts start again.
const MOST_SIGNATURES: usize = 100_000;

/// What a search knows about its failures.
#[derive(Default)]
pub(super) struct Triage {
    /// The causes that have been established.
    causes: SortedSet<Cause>,
    /// The properties for which an analysis was completed.
    analysed: BTreeSet<&'static str>,
    /// The number of failures with each signature.
    signatures: SortedMap<u64, u64>,
    /// For each property, the failures that the established causes do not explain.
    unexplained: SortedMap<&'static str, Backoff>,
    /// The estimated number of events of the reruns with the established fixes.
    rerun_events: u64,
    /// The number of events of the analyses.
    analysis_events: u64,
}

#[derive(Default)]
struct Backoff {
    /// The number of failures to skip before the next analysis.
    to_skip: u64,
    /// The number of analyses in a row that found no new cause.
    fruitless: u32,
}

impl Triage {
    /// Counts a failure, and returns whether it should be rerun with the established fixes.
    pub fn is_worth_a_rerun(&mut self, candidate: &Candidate, search_events: u64) -> bool {
        if self.signatures.len() == MOST_SIGNATURES {
            self.signatures.clear();
        }
        let count = self.signatures.entry(candidate.signature).or_default();
        *count += 1;
        let is_worth = count.is_power_of_two() || self.rerun_events <= allowance(search_events, RERUN_SHARE);
        self.rerun_events += if is_worth { candidate.events } else { 0 };
        is_worth
    }

    /// Returns whether a failure also occurs with the fixes for all established causes.
    pub fn is_unexplained(&self, question: &Question, candidate: &Candidate) -> bool {
        let original = case(question, candidate);
        let fixed = self.causes.iter().fold(original.clone(), |case, cause| match cause {
            Cause::Rule(change) => case.with(&[change.as_override()]),
            Cause::Known(name) => {
                Known::named(name).and_then(|known| known.prevented_in(&case)).unwrap_or(case)
            }
            Cause::Release(_) => case,
        });
        let fails =
            |case: Case| case.watched(BUDGET, &mut |_| true).map(|gone| question.fails_by(&gone.result));
        fixed == original || fails(fixed).is_none_or(|failures| !failures.is_empty())
    }

    /// Returns whether an analysis of a failure of `property` was completed.
    pub fn has_analysed(&self, property: &str) -> bool {
        self.analysed.contains(property)
    }

    /// Decides whether to analyse a failure of `property`, after the trials have simulated `search_events` events.
    pub fn should_analyse(
        &mut self,
        (property, candidate): (&'static str, &Candidate),
        is_unexplained: bool,
        search_events: u64,
    ) -> bool {
        let is_new_property = !self.unexplained.contains_key(property);
        let backoff = self.unexplained.entry(property).or_default();
        let is_urgent = is_new_property || is_unexplained && backoff.to_skip == 0;
        backoff.to_skip = backoff.to_skip.saturating_sub(u64::from(is_unexplained));
        let cost = RERUNS_PER_ANALYSIS * candidate.events;
        is_urgent || self.events() + cost <= allowance(search_events, OPTIONAL_SHARE)
    }

    /// Returns the number of events after which each of a round's `analyses` is abandoned. There is no limit in the
    /// first round that has any.
    pub fn analysis_limit(&self, search_events: u64, trials: u64, analyses: usize) -> u64 {
        if self.analysis_events == 0 {
            return u64::MAX;
        }
        let unused_share = allowance(search_events, LARGEST_SHARE).saturating_sub(self.events());
        (unused_share / analyses.max(1) as u64).max(TRIALS_PER_ANALYSIS * search_events / trials.max(1))
    }

    fn events(&self) -> u64 {
        self.rerun_events + self.analysis_events
    }

    /// Takes the result of an analysis, and the number of its events.
    pub fn learn(&mut self, property: &'static str, was_unexplained: bool, outcome: &Outcome, events: u64) {
        self.analysis_events += events;
        let attribution = outcome.failure.as_ref().and_then(|failure| failure.attribution.as_ref());
        self.analysed.extend(attribution.map(|_| property));
        let known = self.causes.len();
        self.causes.extend(attribution.iter().flat_map(|attribution| attribution.causes()).cloned());
        let backoff = self.unexplained.entry(property).or_default();
        if self.causes.len() > known {
            *backoff = Backoff::default();
        } else if was_unexplained {
            *backoff = Backoff { to_skip: 1 << backoff.fruitless.min(20), fruitless: backoff.fruitless + 1 };
        }
    }
}

/// Returns the number of events that are one in `share` of all, if the trials have simulated `search_events`.
fn allowance(search_events: u64, share: u64) -> u64 {
    search_events / (share - 1)
}

fn case(question: &Question, candidate: &Candidate) -> Case {
    let scenario = &candidate.generated.scenario;
    Case::of(scenario, &question.era, scenario.seed.expect("a generated scenario has a seed"))
}

/// Runs the scenario of a failure from the start, and returns the outcome of that run.
pub(super) fn rerun(question: &Question, candidate: &Candidate) -> Outcome {
    let GeneratedPlan { scenario, .. } = &candidate.generated;
    let validated = ValidScenario::of(scenario.clone(), "guided trial")
        .unwrap_or_else(|problem| panic!("the scenario of a guided trial must be valid: {problem}"));
    let (outcome, _) =
        question.run_plan((&candidate.generated, &validated), seed_of(&validated, None), false, None);
    assert!(outcome.fails(), "the scenario of a failing guided trial must fail too:\n{}", write(scenario));
    outcome
}

/// Runs the scenario of a failure from the start, and looks for its causes for at most `most_events` events, and
/// until `limit` is reached. Returns the outcome of that run, and the number of events of the analysis.
pub fn analyse(
    question: &Question,
    candidate: &Candidate,
    most_events: u64,
    limit: Limit<'_>,
) -> (Outcome, u64) {
    let mut outcome = rerun(question, candidate);
    let mut left = most_events;
    if let Some(failure) = &mut outcome.failure {
        let judge = |result: &RunResult| question.fails_by(result);
        let mut causes_of = |case: &Case| causes_within(case, &outcome.fails_by, &judge, &mut left, limit);
        // The generated plan comes first, because a rerun with a fix may need a step that the failing run skipped. Such
        // a step can also keep the failure from recurring, so the saved plan, which lacks it, may still have a cause.
        let generated = case(question, candidate);
        let saved = Case::of(&failure.scenario, &question.era, generated.seed);
        failure.attribution = causes_of(&generated);
        if failure.attribution.as_ref().is_some_and(|found| !found.is_complete())
            && saved.plan.steps != generated.plan.steps
            && let Some(complete) = causes_of(&saved).filter(Attribution::is_complete)
        {
            failure.attribution = Some(complete);
        }
    }
    let events = most_events - left + OTHER_RUNS_PER_ANALYSIS * outcome.events;
    (outcome, events)
}
