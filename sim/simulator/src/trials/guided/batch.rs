//! A batch: several trials that continue from the same state. The cluster starts once, runs to that state once, and is
//! copied for each trial.

use super::corpus::Start;
use super::root::Root;
use super::run::{GuidedPlan, Run};
use super::states::{Moment, combine};
use crate::engine::kernel::host::host;
use crate::language::check::challenge::is_liveness;
use crate::language::grammar::file::Scenario;
use crate::language::grammar::step::Step;
use crate::language::grammar::words::Span;
use crate::runner::in_progress;
use crate::trials::draw::Draws;
use crate::trials::plan::GeneratedPlan;
use crate::trials::question::Question;
use crate::trials::trial::Outcome;
use kafka::collections::SortedMap;
use kafka::time::{Micros, Time};
use std::sync::Arc;

/// The trials to run from one state.
pub struct Batch {
    /// The state to continue from. `None` starts a new cluster.
    pub start: Option<Start>,
    /// The numbers of the trials. A trial's number is the seed of its random choices.
    pub numbers: Vec<u64>,
}

/// The result of one guided trial.
pub struct Trial {
    /// The outcome, without the details of a failure. Its seed is the trial's number. Its events are only those that
    /// were simulated for this trial.
    pub outcome: Outcome,
    pub plan: Arc<GuidedPlan>,
    /// The states that the trial reached.
    pub states: SortedMap<u64, Moment>,
    pub failure: Option<Candidate>,
}

/// A failure whose cause has not been searched for.
pub struct Candidate {
    /// A scenario that repeats the failure from the start.
    pub generated: GeneratedPlan,
    /// A hash of the violated property and the state of the affected partition. Failures with the same signature
    /// usually have the same cause.
    pub signature: u64,
    /// The number of events from the start of the run to the failure.
    pub events: u64,
}

/// How long the scenario of a failure continues after the violation. With other timing, the violation may come later.
const AFTER_VIOLATION: Micros = Micros::from_millis(3_000);

/// The virtual time after which a trial starts no action, so that the cluster has time to recover within the limit.
const LAST_ACTION: Time = Time(150_000_000);

impl Batch {
    /// Runs the trials. Stops early if `stop` returns true.
    pub fn run(&self, question: &Question, stop: &(dyn Fn() -> bool + Sync)) -> Vec<Trial> {
        if stop() {
            return Vec::new();
        }
        in_progress::begin_trial(self.numbers[0]);
        let root = Root::of(question, self.root_seed(question));
        host(root.seed, || {
            let Some(mut run) = Run::boot(&root, question) else {
                return self.numbers.iter().map(|number| failed_boot(question, &root, *number)).collect();
            };
            if let Some(start) = &self.start {
                run.repeat(&start.plan, &start.moment);
                run.observer.last_node = Some(start.moment.node);
            }
            // The events up to the shared state are counted once, in the first trial.
            let shared = |index: usize| if index == 0 { 0 } else { run.world().events() };
            let numbers = self.numbers.iter().enumerate().take_while(|(index, _)| *index == 0 || !stop());
            numbers.map(|(index, number)| self.trial(question, run.clone(), *number, shared(index))).collect()
        })
    }

    /// Returns the seed of the batch's root. Half of the new batches take the smallest cluster of their trials' seeds,
    /// because a small cluster runs faster and its faults are more likely to affect the same partition.
    fn root_seed(&self, question: &Question) -> u64 {
        let first = self.numbers[0];
        match &self.start {
            Some(start) => start.plan.seed,
            None if question.base.cluster.is_some() => first,
            None if Draws::new(first).stream("size").one_in(2) => first,
            None => {
                let seeds = self.numbers.iter().copied().filter(|seed| !Root::keeps_script(question, *seed));
                seeds.min_by_key(|seed| Root::size(question, *seed)).unwrap_or(first)
            }
        }
    }

    fn trial(&self, question: &Question, mut run: Run<'_>, number: u64, shared_events: u64) -> Trial {
        in_progress::begin_trial(number);
        let draws = Draws::new(number);
        let random = &draws.stream("trial");
        run.observer.start();
        let actions = match &self.start {
            Some(Start { moment, .. }) => {
                // One trial in five only inserts actions, and keeps the rest of the repeated run.
                if !random.one_in(5) {
                    run.branch(moment.at + Micros(u64::from(moment.message.is_some())), random);
                }
                moment.message.into_iter().for_each(|message| run.intercept_next(message, random));
                random.between(1, 12)
            }
            None if run.root.script.is_empty() => random.between(8, 24),
            None => {
                // Add a few actions at a random time of the blind plan.
                run.advance(run.now() + Micros(random.up_to(run.root.script_length.0 * 3 / 4)), usize::MAX);
                random.between(0, 4)
            }
        };
        for ordinal in 0..actions as usize {
            if !run.has_failed() && run.now() < LAST_ACTION {
                run.act(&draws, ordinal);
            }
        }
        let mut result = None;
        if !run.has_failed() {
            run.end_faults();
            if random.in_ten(if run.root.shape.members.is_empty() { 5 } else { 10 }) {
                run.write_everywhere(random);
            }
            if random.one_in(4) {
                run.rewind();
            }
            result = run.await_recovery();
        }
        let (states, plan) = (run.observer.stop(), Arc::new(run.plan()));
        // Some trials run to the very end, to find violations that occur after the cluster seems to have recovered.
        let may_stop_early = !random.one_in(32);
        let result = match result {
            Some(result) if may_stop_early => result,
            _ => run.finish(may_stop_early),
        };
        let mut outcome = question.outcome(&result, &run.observer.moves, &run.faults);
        (outcome.seed, outcome.events) = (number, result.events - shared_events);
        if run.has_failed() {
            outcome.fails_by = Vec::from_iter(run.failure_before_end());
        }
        let failure = outcome.fails_by.first().map(|property| {
            let violation = result.violations.iter().find(|violation| violation.property == *property);
            let state = violation.map_or(0, |violation| run.observer.partition_state(violation.partition));
            let signature = combine(&[xxhash_rust::xxh3::xxh3_64(property.as_bytes()), state]);
            Candidate { generated: failing_scenario(&run), signature, events: result.events }
        });
        Trial { outcome, plan, states, failure }
    }
}

/// Returns a scenario that repeats a failing run.
fn failing_scenario(run: &Run<'_>) -> GeneratedPlan {
    let root = run.root.validated.scenario();
    let mut scenario = Scenario { steps: run.scenario_steps(), ..root.clone() };
    if run.has_failed() {
        scenario.steps.push(Step::RunFor(Span(AFTER_VIOLATION)));
        // The faults have not ended, so liveness cannot be judged.
        scenario.also_check.retain(|name| !is_liveness(name));
    }
    GeneratedPlan { heals_at: scenario.steps.len(), scenario, kinds: run.faults.clone() }
}

/// Returns the trial of a cluster that does not come up.
fn failed_boot(question: &Question, root: &Root, number: u64) -> Trial {
    let scenario = root.validated.scenario().clone();
    let generated = GeneratedPlan { scenario, kinds: Default::default(), heals_at: 0 };
    let outcome = Outcome {
        seed: number,
        failure: None,
        ..question.run_plan((&generated, &root.validated), root.seed, false, None).0
    };
    let failure = outcome.fails().then_some(Candidate { generated, signature: 0, events: outcome.events });
    let plan = Arc::new(GuidedPlan { seed: root.seed, steps: Vec::new(), names: 0 });
    Trial { outcome, plan, states: SortedMap::new(), failure }
}
