//! Decides which failures of a guided search are analysed. A search that stays near a bug fails often, and finding the
//! cause of one failure takes as long as about a hundred trials.
//!
//! 1. A failure is looked at if it is the 1st, 2nd, 4th, 8th, … with its signature.
//! 2. It is rerun once with the fixes for all causes that the search has established. If it still fails, it probably
//!    has a new cause, and is analysed at once. After an analysis that finds nothing new, twice as many such failures
//!    of that property are needed.
//! 3. Other failures are analysed while the analyses have taken less than a fifth of the search.
//!
//! The decisions depend on counts of events, never on the clock, so they are the same on every machine.

use super::batch::Candidate;
use crate::explore::plan::Drawn;
use crate::explore::trial::{BUDGET, Outcome, Question};
use crate::scenario::run::{RunResult, seed_of};
use crate::scenario::validate::ValidScenario;
use crate::scenario::write::write;
use crate::why::case::Case;
use crate::why::causes::causes;
use crate::why::cure::Cause;
use crate::why::known::Known;
use std::collections::{BTreeMap, BTreeSet};

/// The estimated cost of an analysis, as a multiple of the events of the failing run.
const RERUNS_PER_ANALYSIS: u64 = 80;

/// The maximum number of signatures that are counted. When it is reached, the counts start again.
const MOST_SIGNATURES: usize = 100_000;

/// What a search knows about its failures.
#[derive(Default)]
pub(super) struct Triage {
    /// The causes that have been established.
    causes: BTreeSet<Cause>,
    /// The number of failures with each signature.
    signatures: BTreeMap<u64, u64>,
    /// For each property, the failures that the established causes do not explain.
    unexplained: BTreeMap<&'static str, Backoff>,
    /// The estimated number of events of all reruns.
    events: u64,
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
    pub fn is_worth_a_rerun(&mut self, candidate: &Candidate) -> bool {
        if self.signatures.len() == MOST_SIGNATURES {
            self.signatures.clear();
        }
        let count = self.signatures.entry(candidate.signature).or_default();
        *count += 1;
        self.events += if count.is_power_of_two() { candidate.events } else { 0 };
        count.is_power_of_two()
    }

    /// Returns whether a failure also occurs with the fixes for all established causes.
    pub fn is_unexplained(&self, question: &Question, candidate: &Candidate) -> bool {
        let original = case(question, candidate);
        let fixed = self.causes.iter().fold(original.clone(), |case, cause| match cause {
            Cause::Rule(change) => case.with(&[change.as_override()]),
            Cause::Known(name) => Known::named(name).and_then(|known| known.without(&case)).unwrap_or(case),
            Cause::Release(_) => case,
        });
        let fails =
            |case: Case| case.watched(BUDGET, &mut |_| true).map(|gone| question.fails_by(&gone.result));
        fixed == original || fails(fixed).is_none_or(|failures| !failures.is_empty())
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
        let should = is_urgent || (self.events + cost) * 4 <= search_events;
        self.events += if should { cost } else { 0 };
        should
    }

    /// Takes the result of an analysis.
    pub fn learn(&mut self, property: &'static str, was_unexplained: bool, outcome: &Outcome) {
        let attribution = outcome.failure.as_ref().and_then(|failure| failure.attribution.as_ref());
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

fn case(question: &Question, candidate: &Candidate) -> Case {
    let scenario = &candidate.drawn.scenario;
    Case::of(scenario, &question.era, scenario.seed.expect("a generated scenario has a seed"))
}

/// Runs the scenario of a failure from the start, and returns the outcome of that run.
pub(super) fn rerun(question: &Question, candidate: &Candidate) -> Outcome {
    let Drawn { scenario, .. } = &candidate.drawn;
    let ready = ValidScenario::of(scenario.clone(), "guided trial")
        .unwrap_or_else(|problem| panic!("the scenario of a guided trial must be valid: {problem}"));
    let (outcome, _) = question.run_plan(&candidate.drawn, &ready, seed_of(&ready, None), None);
    assert!(outcome.fails(), "the scenario of a failing guided trial must fail too:\n{}", write(scenario));
    outcome
}

/// Runs the scenario of a failure from the start, and finds its causes. Returns the outcome of that run.
pub(super) fn analyse(question: &Question, candidate: &Candidate) -> Outcome {
    let mut outcome = rerun(question, candidate);
    if let Some(failure) = &mut outcome.failure {
        let judge = |result: &RunResult| question.fails_by(result);
        failure.attribution = Some(causes(&case(question, candidate), &outcome.fails_by, &judge));
    }
    outcome
}
