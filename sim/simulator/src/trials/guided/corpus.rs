//! The corpus: every abstract state that the search has reached, with one run that reaches it.
//!
//! The search prefers states that few trials have reached and that it has rarely continued from. The numbers of states
//! and of runs are limited, so memory is bounded however long the search runs.

use super::run::GuidedPlan;
use super::states::{Area, Moment};
use crate::engine::schedule::entropy::mix;
use crate::trials::draw::Random;
use kafka::collections::{Collect, SharedSort, SortedMap, SortedSet};
use std::sync::Arc;

/// The maximum number of states that keep a run. Beyond it, the most common states lose theirs.
pub const MOST_STARTS: usize = 20_000;

/// The maximum number of different runs that are kept. Runs take most of the memory of a search.
pub const MOST_PLANS: usize = 4_000;

/// The maximum number of states that are counted. Further states are ignored.
const MOST_STATES: usize = 1_000_000;

/// A run with more actions than this is not continued, because repeating it takes too long.
const MOST_ACTIONS: usize = 40;

/// The number of actions that are counted for a run with faults that were generated before the run.
const SCRIPT_ACTIONS: usize = 12;

/// The number of random states among which the rarest is chosen.
const TOURNAMENT: usize = 12;

/// A state that a batch can continue from.
#[derive(Clone, Debug)]
pub struct Start {
    /// The hash that identifies the state.
    pub state: u64,
    /// A run that reaches the state.
    pub plan: Arc<GuidedPlan>,
    pub moment: Moment,
    /// The number of actions before the moment.
    pub actions: usize,
}

/// How often trials have reached a state, and continued from it.
#[derive(Copy, Clone, Default, Debug)]
pub struct Counts {
    /// The number of trials that have reached the state.
    pub reached: u32,
    /// The number of trials that have continued from the state. A trial that failed counts several times.
    pub continued: u32,
}

/// The states that a search has reached.
#[derive(Default)]
pub struct Corpus {
    counts: SortedMap<u64, Counts>,
    starts: SortedMap<Area, Vec<Start>>,
    /// The index of each state in its list in `starts`.
    places: SortedMap<u64, usize>,
    /// The number of trials that have continued runs of each root, by the root's seed.
    continued_roots: SortedMap<u64, u64>,
}

impl Corpus {
    /// Returns the number of states.
    pub fn len(&self) -> usize {
        self.counts.len()
    }

    pub fn is_empty(&self) -> bool {
        self.counts.is_empty()
    }

    /// Returns the counts of all states.
    pub fn counts(&self) -> &SortedMap<u64, Counts> {
        &self.counts
    }

    /// Returns the states that have a run, rarest first. Only the first `most_plans` different runs are included.
    pub fn rarest(&self, most_plans: usize) -> Vec<&Start> {
        let mut starts: Vec<&Start> = self.starts.values().flatten().collect();
        starts.sort_by_cached_key(|start| (self.commonness(start), start.state));
        let mut plans = SortedSet::new();
        starts.retain(|start| {
            let plan = Arc::as_ptr(&start.plan);
            plans.contains(&plan) || plans.len() < most_plans && plans.insert(plan)
        });
        starts
    }

    /// Returns the number of different runs.
    pub fn plans(&self) -> usize {
        self.starts.values().flatten().map(|start| Arc::as_ptr(&start.plan)).collect_set().len()
    }

    /// Adds the states that a trial has reached. `plan` is `None` for a trial that failed, because continuing its run
    /// would mostly repeat its failure.
    pub fn add(&mut self, number: u64, plan: Option<&Arc<GuidedPlan>>, states: &SortedMap<u64, Moment>) {
        let steps = plan.iter().flat_map(|plan| &plan.steps);
        let mut actions: Vec<_> = steps.filter_map(|timed| timed.chosen_at).collect();
        actions.shared_sort();
        actions.dedup();
        for (state, moment) in states {
            if self.counts.len() >= MOST_STATES && !self.counts.contains_key(state) {
                continue;
            }
            let counts = self.counts.entry(*state).or_default();
            counts.reached = counts.reached.saturating_add(1);
            let Some(plan) = plan else { continue };
            // A run sometimes replaces an equally short one, so that a state is tried in different clusters.
            let replaces_equal = mix(number ^ state).is_multiple_of(4);
            let scripted = plan.steps.iter().any(|timed| timed.chosen_at.is_none());
            let actions =
                actions.partition_point(|at| *at < moment.at) + SCRIPT_ACTIONS * usize::from(scripted);
            let start = || Start { state: *state, plan: Arc::clone(plan), moment: *moment, actions };
            match self.places.get(state).and_then(|place| self.starts.get_mut(&moment.area)?.get_mut(*place))
            {
                Some(old) if actions < old.actions + 2 * usize::from(replaces_equal) => *old = start(),
                None if counts.reached <= 2 || replaces_equal => self.insert(start()),
                _ => {}
            }
        }
    }

    /// Adds the counts of a state from a saved corpus. Saved corpora share their history, so counts are not summed.
    pub fn restore_counts(&mut self, state: u64, saved: Counts) {
        if self.counts.len() < MOST_STATES || self.counts.contains_key(&state) {
            let counts = self.counts.entry(state).or_default();
            *counts = Counts {
                reached: counts.reached.max(saved.reached),
                continued: counts.continued.max(saved.continued),
            };
        }
    }

    /// Returns whether a state has a run.
    pub fn has_start(&self, state: u64) -> bool {
        self.places.contains_key(&state)
    }

    /// Adds a run for a state that is counted but has no run yet.
    pub fn insert(&mut self, start: Start) {
        if start.actions <= MOST_ACTIONS
            && self.counts.contains_key(&start.state)
            && !self.has_start(start.state)
        {
            let starts = self.starts.entry(start.moment.area).or_default();
            self.places.insert(start.state, starts.len());
            starts.push(start);
        }
    }

    /// Drops the runs of the most common states if there are too many runs.
    pub fn evict(&mut self) {
        if self.places.len() > MOST_STARTS || self.plans() > MOST_PLANS {
            let rarest = self.rarest(MOST_PLANS * 3 / 4);
            let kept: Vec<Start> = rarest.into_iter().take(MOST_STARTS * 3 / 4).cloned().collect();
            (self.starts, self.places) = Default::default();
            kept.into_iter().for_each(|start| self.insert(start));
        }
    }

    /// Chooses a rare state of an area. Returns `None` if the area has no state.
    pub fn choose(&self, area: Area, random: &Random) -> Option<Start> {
        let starts = self.starts.get(&area)?;
        let candidates = (0..TOURNAMENT).map(|_| &starts[random.index_in(starts)]);
        candidates.min_by_key(|start| self.commonness(start)).cloned()
    }

    /// Counts trials that have continued from a state.
    pub fn count_continued(&mut self, start: &Start, trials: u32) {
        let add = |counts: &mut Counts| counts.continued = counts.continued.saturating_add(trials);
        self.counts.entry(start.state).and_modify(add);
        if self.continued_roots.len() == MOST_STARTS {
            self.continued_roots.clear();
        }
        *self.continued_roots.entry(start.plan.seed).or_default() += u64::from(trials);
    }

    /// Returns a score that is low for a state that deserves more trials.
    fn commonness(&self, start: &Start) -> u64 {
        let Counts { reached, continued } = self.counts[&start.state];
        // Without this term, the first few clusters would get most trials, because their runs have the newest states.
        let of_root = self.continued_roots.get(&start.plan.seed).map_or(0, |trials| trials / 4);
        (u64::from(reached) + u64::from(continued) + of_root + 4) * (start.actions as u64 + 4)
    }
}
