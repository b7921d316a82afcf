//! Runs a guided search in rounds. A round chooses its batches from the corpus, runs them in parallel, and then takes
//! their results in a fixed order. The results therefore do not depend on the number of threads.

use super::batch::{Batch, Candidate, Trial};
use super::corpus::Corpus;
use super::root::Root;
use super::states::Area;
use super::triage::{Triage, analyse, rerun};
use crate::causes::executor::Executor;
use crate::causes::limit::Limit;
use crate::runner::in_progress::begin_trial;
use crate::trials::draw::Draws;
use crate::trials::part as place;
use crate::trials::profile::Profile;
use crate::trials::progress::Progress;
use crate::trials::question::Question;
use crate::trials::trial::Outcome;
use kafka::collections::{SharedSort, SortedMap};

/// The number of trials that continue from one state, or start from one new cluster.
const BATCH: u64 = 4;

/// The same number in a search with episodes. Their plans make more safety checks decide than the search's own actions
/// do, and each of them is a batch of one trial.
const BATCH_BESIDE_EPISODES: u64 = 2;

/// How many batches in ten start from a new cluster. With only two, short searches found fewer bugs.
const NEW_IN_TEN: u64 = 7;

/// How many batches in ten start from a new cluster if each such batch is a single trial of a blind plan.
const NEW_SCRIPTS_IN_TEN: u64 = 9;

/// The limits on the number of batches in a round. Early rounds are small, because each one changes the corpus a lot.
const ROUND: (u64, u64) = (8, 128);

/// A failing trial counts as this many trials against the state that it continued from. Such a state tends to repeat
/// a failure that has already been found.
const FAILURE_PENALTY: u32 = 8;

/// A guided search in progress.
pub struct GuidedSearch<'a> {
    question: &'a Question,
    /// The number of the first trial of the whole search, and this process's share of the search.
    numbering: (u64, place::Part),
    pub(super) corpus: Corpus,
    triage: Triage,
    /// For each property, the shortest failure whose analysis was abandoned, or was skipped although the established
    /// causes do not explain it. Each has the number of its trial.
    not_analysed: SortedMap<&'static str, (u64, Candidate)>,
    /// The number of trials that have been given a number. A search that is stopped does not run the last ones.
    trials: u64,
    /// The number of trials that have run.
    completed: u64,
    events: u64,
    /// The number of states at the start, from a saved corpus.
    restored: usize,
    /// The number of trials and of states after some earlier rounds, oldest first.
    history: Vec<(u64, usize)>,
}

impl<'a> GuidedSearch<'a> {
    /// Prepares one part of a search whose first trial has the number `first`.
    pub fn new(question: &'a Question, first: u64, part: place::Part) -> GuidedSearch<'a> {
        GuidedSearch {
            question,
            numbering: (first, part),
            corpus: Corpus::default(),
            triage: Triage::default(),
            not_analysed: SortedMap::new(),
            trials: 0,
            completed: 0,
            events: 0,
            restored: 0,
            history: Vec::new(),
        }
    }

    /// Returns the number of the first trial of the whole search.
    pub fn first_trial(&self) -> u64 {
        self.numbering.0
    }

    pub fn question(&self) -> &'a Question {
        self.question
    }

    /// Returns the number of the first trial that no part has run, if all parts have come as far as this one.
    pub fn next_trial(&self) -> u64 {
        let (first, part) = self.numbering;
        first.saturating_add(self.trials * part.of)
    }

    /// Makes a search that has not started skip the trial numbers below `number`. Each part keeps its own numbers.
    pub fn skip_to(&mut self, number: u64) {
        let (first, part) = &mut self.numbering;
        *first = first.wrapping_add(number.saturating_sub(*first).div_ceil(part.of).wrapping_mul(part.of));
    }

    /// Runs one round of at most `most` trials, and returns their outcomes in order. An outcome's seed is the trial's
    /// number. Only the failures that were analysed have details. The round ends early if `stop` returns true, but
    /// its analyses continue until `limit` is reached.
    pub fn round(
        &mut self,
        most: u64,
        executor: &impl Executor,
        stop: &(dyn Fn() -> bool + Sync),
        limit: Limit<'_>,
    ) -> Vec<Outcome> {
        if self.history.is_empty() {
            self.restored = self.corpus.len();
            self.history.push((0, self.restored));
        }
        let mut trials = self.run_batches(most, executor, stop);
        tracing::info!(target: "trial::search", trials = trials.len(), "trials ended");
        self.analyse_failures(&mut trials, executor, stop, limit);
        tracing::info!(target: "trial::search", "analyses ended");
        self.completed += trials.len() as u64;
        // Record a sample whenever the number of trials has grown by 1 %.
        if self.history.last().is_some_and(|(trials, _)| self.completed > trials + trials / 100) {
            self.history.push((self.completed, self.corpus.len()));
        }
        trials.into_iter().map(|trial| trial.outcome).collect()
    }

    /// Runs the batches of one round, and adds their states to the corpus.
    pub fn run_batches(
        &mut self,
        most: u64,
        executor: &impl Executor,
        stop: &(dyn Fn() -> bool + Sync),
    ) -> Vec<Trial> {
        let (batches, question) = (self.choose_batches(most), self.question);
        let results = executor.all(batches.len(), &|index| batches[index].run(question, stop));
        let mut trials = Vec::new();
        for (batch, results) in batches.iter().zip(results) {
            let failures = results.iter().filter(|trial| trial.failure.is_some()).count() as u32;
            batch
                .start
                .iter()
                .for_each(|start| self.corpus.count_continued(start, FAILURE_PENALTY * failures));
            trials.extend(results);
        }
        for Trial { outcome, plan, states, .. } in &trials {
            self.corpus.add(outcome.seed, (!outcome.fails()).then_some(plan), states);
            self.events += outcome.events;
        }
        self.corpus.evict();
        trials
    }

    fn choose_batches(&mut self, most: u64) -> Vec<Batch> {
        let (first, part) = self.numbering;
        let (mut batches, end) = (Vec::new(), self.trials.saturating_add(most));
        let count = (self.trials / 200).clamp(ROUND.0, ROUND.1);
        let new_in_ten = if Root::needs_script(self.question) { NEW_SCRIPTS_IN_TEN } else { NEW_IN_TEN };
        let largest = if self.question.has_episodes() { BATCH_BESIDE_EPISODES } else { BATCH };
        while self.trials < end && (batches.len() as u64) < count {
            let number = |index: u64| first.wrapping_add(part.in_whole(index));
            let random = &Draws::new(number(self.trials)).stream("start");
            let area = (!random.in_ten(new_in_ten)).then(|| random.weighed(&areas(self.question.profile)));
            let start = area.and_then(|area| self.corpus.choose(area, random));
            // Several trials of one blind plan would differ too little.
            let is_scripted = start.is_none() && Root::keeps_script(self.question, number(self.trials));
            let size = if is_scripted { 1 } else { largest.min(end - self.trials) };
            start.iter().for_each(|start| self.corpus.count_continued(start, size as u32));
            batches.push(Batch { start, numbers: (self.trials..self.trials + size).map(number).collect() });
            self.trials += size;
        }
        batches
    }

    /// Finds the causes of the failures that the triage selects, at most one for each property.
    fn analyse_failures(
        &mut self,
        trials: &mut [Trial],
        executor: &impl Executor,
        stop: &(dyn Fn() -> bool + Sync),
        limit: Limit<'_>,
    ) {
        let (question, triage) = (self.question, &mut self.triage);
        let failures = trials.iter().enumerate().filter_map(|(index, trial)| {
            Some((index, *trial.outcome.fails_by.first()?, trial.failure.as_ref()?))
        });
        let failures: Vec<_> =
            failures.filter(|(.., candidate)| triage.is_worth_a_rerun(candidate, self.events)).collect();
        let unexplained = executor.all(failures.len(), &|index| {
            let (trial, _, candidate) = failures[index];
            begin_trial(trials[trial].outcome.seed);
            !stop() && triage.is_unexplained(question, candidate)
        });
        let mut failures: Vec<_> = failures.into_iter().zip(unexplained).collect();
        failures.shared_sort_by_key(|((.., candidate), is_unexplained)| (!is_unexplained, candidate.events));
        let (mut selected, mut skipped) = (Vec::new(), Vec::new());
        for failure @ ((index, property, candidate), is_unexplained) in failures {
            if selected.iter().all(|((_, other, _), _)| *other != property)
                && triage.should_analyse((property, candidate), is_unexplained, self.events)
            {
                selected.push(failure);
            } else if is_unexplained {
                skipped.push((index, property));
            }
        }
        let most_events = triage.analysis_limit(self.events, self.trials, selected.len());
        let outcomes = executor.all(selected.len(), &|index| {
            let ((trial, _, candidate), _) = selected[index];
            begin_trial(trials[trial].outcome.seed);
            analyse(question, candidate, most_events, limit)
        });
        let selected: Vec<_> =
            selected.into_iter().map(|((index, property, _), was)| (index, property, was)).collect();
        for ((index, property, was_unexplained), (outcome, cost)) in selected.into_iter().zip(outcomes) {
            tracing::info!(target: "trial::search", property, was_unexplained, events = cost, "analysed");
            triage.learn(property, was_unexplained, &outcome, cost);
            if outcome.failure.as_ref().is_some_and(|failure| failure.attribution.is_none()) {
                skipped.push((index, property));
                continue;
            }
            let Outcome { seed, events, .. } = trials[index].outcome;
            trials[index].outcome = Outcome { seed, events, ..outcome };
        }
        for (index, property) in skipped {
            let Trial { outcome, failure, .. } = &mut trials[index];
            let kept = self.not_analysed.get(property).map_or(u64::MAX, |(_, kept)| kept.events);
            if let Some(candidate) = failure.take().filter(|candidate| candidate.events < kept) {
                self.not_analysed.insert(property, (outcome.seed, candidate));
            }
        }
    }

    /// Returns failures that were not analysed, although they also occur with the fixes for all established causes, or
    /// no failure of their property was analysed. There is at most one for each property.
    pub fn unexplained_failures(&self) -> Vec<Outcome> {
        let failures = self.not_analysed.iter();
        let failures = failures.filter(|(property, (_, candidate))| {
            !self.triage.has_analysed(property) || self.triage.is_unexplained(self.question, candidate)
        });
        failures
            .map(|(_, (number, candidate))| Outcome { seed: *number, ..rerun(self.question, candidate) })
            .collect()
    }

    /// Returns how many states the search has reached, and how many of them recently.
    pub fn progress(&self) -> Progress {
        let before =
            self.history.iter().rfind(|(trials, _)| *trials <= self.completed - self.completed.div_ceil(10));
        let (trials, states) = before.copied().unwrap_or((0, self.corpus.len()));
        Progress {
            states: self.corpus.len() as u64,
            restored: self.restored as u64,
            recent_trials: self.completed - trials,
            recent_states: (self.corpus.len() - states) as u64,
        }
    }
}

/// Returns how often a profile continues from each kind of state.
fn areas(profile: Profile) -> [(Area, u32); 7] {
    let [replica, pair, control, client, held, message] = match profile {
        Profile::Groups | Profile::Transactions => [0, 0, 1, 12, 2, 5],
        Profile::Clients => [3, 2, 1, 6, 3, 5],
        Profile::Quorum => [6, 6, 3, 0, 3, 3],
        _ => [6, 7, 1, 1, 3, 3],
    };
    [
        (Area::Replica, replica),
        (Area::ReplicaPair, pair),
        (Area::Control, control),
        (Area::Client, client),
        (Area::HeldMessage, held),
        (Area::Message, message),
        (Area::SafetyCheck, 15),
    ]
}
