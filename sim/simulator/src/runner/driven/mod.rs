//! A run whose steps come from a Rust test, one at a time.
//!
//! Each step is validated and executed as in a scenario file. A wait for a condition in Rust is stored as a `run_for`
//! step with the time that it took. [`DrivenRun::scenario`] therefore has the same events, and the same hash.

pub mod callers;
mod progress;
mod reading;
pub mod received;
mod view;

pub use reading::READER;
pub use view::DrivenView;

use super::quiet::Fingerprint;
use super::watch::{asks_for_illegal_state, asks_for_metrics, asks_for_quiet};
use super::{RunResult, Runner, Stop, Unmet, any_condition};
use crate::language::check::internal_topics::has_transactions;
use crate::language::check::names::Names;
use crate::language::check::next_step::{StepValidator, with_closed_narration};
use crate::language::check::plan::plan_with;
use crate::language::check::validate::ValidScenario;
use crate::language::grammar::condition::Condition;
use crate::language::grammar::condition::measured::MetricIs;
use crate::language::grammar::file::{Phases, Scenario};
use crate::language::grammar::step::Step;
use crate::language::grammar::words::{Many, Role, Span};
use crate::language::syntax::problem::Problem;
use crate::language::syntax::source::{Path, Segment};
use crate::metrics::Value;
use kafka::era::Era;
use kafka::time::{Micros, Time};
use received::Received;
use std::collections::BTreeSet;

/// The shortest wait. A scenario handles no events between two steps unless time passes.
const INSTANT: Micros = Micros(1);

/// A run that executes the steps of a Rust test.
pub struct DrivenRun<'a> {
    runner: Runner<'a>,
    seed: u64,
    steps: Vec<Step>,
    validator: StepValidator,
    tracking: Tracking,
    /// Whether the test has looked for an `IllegalStateException`, whose call then counts as a step with an effect.
    pub expects_illegal_state: bool,
}

/// The state that a run follows only if a condition needs it, because that is slow. It changes no event.
#[derive(Copy, Clone, PartialEq, Eq, Default, Debug)]
pub struct Tracking {
    quiet: bool,
    metrics: bool,
}

/// The reason why a step did not complete.
#[derive(Debug)]
pub enum StepError {
    /// The step is invalid, or is impossible in the present state of the cluster.
    Invalid(Problem),
    /// A condition was not met, or the run has reached one of its limits.
    Unmet(Unmet),
}

/// The end of a [`DrivenRun`].
pub struct Ended {
    pub result: RunResult,
    /// The steps that have had no effect, each with its index in [`DrivenRun::steps`].
    pub without_effect: Vec<(usize, Unmet)>,
}

impl From<Stop> for StepError {
    fn from(stop: Stop) -> StepError {
        match stop {
            Stop::Bad((_, problem)) => StepError::Invalid(problem),
            Stop::Unmet(unmet) => StepError::Unmet(unmet),
            Stop::Enough => unreachable!("a driven run has no onlooker"),
        }
    }
}

impl<'a> DrivenRun<'a> {
    /// Starts the cluster of a scenario that has one release and no steps. If `tracking` lacks something that a later
    /// condition needs, the run up to that condition is executed once more.
    pub fn start(
        ready: &'a ValidScenario,
        seed: u64,
        tracking: Tracking,
    ) -> Result<DrivenRun<'a>, StepError> {
        assert!(ready.scenario().steps.is_empty(), "the test supplies all steps");
        let runner = started_runner(ready, seed, ready.names.clone(), tracking)?;
        let validator = StepValidator::new(ready);
        Ok(DrivenRun { runner, seed, steps: Vec::new(), validator, tracking, expects_illegal_state: false })
    }

    pub fn view(&self) -> DrivenView<'_> {
        DrivenView::of(&self.runner)
    }

    pub fn era(&self) -> &'a Era {
        self.runner.era
    }

    pub fn seed(&self) -> u64 {
        self.seed
    }

    /// Returns what the conditions so far have needed.
    pub fn tracking(&self) -> Tracking {
        self.tracking
    }

    /// Returns the steps that have been executed, including one that was not met.
    pub fn steps(&self) -> &[Step] {
        &self.steps
    }

    /// Returns the settings in the steps that have no effect in the simulation.
    pub fn unused_settings(&self) -> &BTreeSet<String> {
        self.validator.unused_settings()
    }

    /// Returns a scenario that repeats the run up to now. Its verdict is that of the scenario that started the run.
    pub fn scenario(&self) -> Scenario {
        let start = self.runner.ready.scenario();
        Scenario {
            seed: Some(self.seed),
            phases: start.phases_from(self.seed),
            // The run may stop before a step has had its effect.
            allow_no_effect: true,
            steps: with_closed_narration(
                self.steps_with_calls().into_iter().map(|(_, step)| step.clone()).collect(),
            ),
            ..start.clone()
        }
    }

    /// Validates a step, and executes it.
    pub fn execute(&mut self, mut step: Step) -> Result<(), StepError> {
        self.prepare(&mut step)?;
        let path = path_of(self.steps.len());
        let events_before = self.runner.world.events();
        self.runner.at_step = self.steps.len();
        self.steps.push(step);
        let step = self.steps.last().expect("the step was just added");
        let result = self.runner.attempt(step, path, false);
        if matches!(result, Err(Stop::Bad(_))) && self.runner.world.events() == events_before {
            // A scenario with this step would be aborted.
            self.steps.pop();
        }
        Ok(result?)
    }

    /// Executes a step that need not have an effect. Returns false, and does nothing, if it is invalid or impossible.
    pub fn execute_if_possible(&mut self, step: Step) -> Result<bool, StepError> {
        let tracker = self.runner.tracker.take();
        let result = self.execute(step);
        self.runner.tracker = tracker;
        match result {
            Err(StepError::Invalid(_)) => Ok(false),
            other => other.map(|()| true),
        }
    }

    /// Returns the present value of a node's metric, or `None` if it has none.
    pub fn metric(&mut self, at: Role, name: &str) -> Result<Option<Value>, StepError> {
        let metric = MetricIs { at, name: name.to_owned(), at_least: Some(0), at_most: None };
        self.holds(&Condition::Metric(metric.clone()))?;
        Ok(self.runner.watch().metric(&metric))
    }

    /// Validates a condition, and returns whether it holds now.
    pub fn holds(&mut self, condition: &Condition) -> Result<bool, StepError> {
        self.prepare(&mut Step::Expect(Many(vec![condition.clone()])))?;
        Ok(self.runner.watch().holds(condition))
    }

    /// Advances virtual time until `is_done` returns true, and at most by `within`. Returns whether it did.
    ///
    /// `is_done` is called at once, and then for every state. The wait ends after all events of that microsecond,
    /// because a `run_for` step cannot end between those.
    pub fn wait(
        &mut self,
        within: Micros,
        is_done: &mut dyn FnMut(DrivenView<'_>) -> bool,
    ) -> Result<bool, StepError> {
        if is_done(self.view()) {
            return Ok(true);
        }
        let began = self.runner.world.now();
        let deadline = began + within.max(INSTANT);
        let index = self.steps.len();
        self.runner.at_step = index;
        let path = path_of(index);
        let wait_until = |end: Time| Step::RunFor(Span(end.since(began)));
        self.steps.push(wait_until(deadline));
        loop {
            self.take_one_event(deadline, &path)?;
            let now = self.runner.world.now().max(began + INSTANT);
            // The step is correct at all times, because both `is_done` and the next events may end the test.
            self.steps[index] = wait_until(now);
            let mut was_done = self.is_or_was(is_done, began);
            while self.take_one_event(now, &path)? {
                was_done = was_done || self.is_or_was(is_done, began);
            }
            if was_done {
                return Ok(true);
            }
            if now == deadline {
                return Ok(false);
            }
            self.steps[index] = wait_until(deadline);
        }
    }

    /// Advances to the next event or turn of the callers, or else to the time `until`. Returns whether anything has
    /// changed.
    fn take_one_event(&mut self, until: Time, path: &Path) -> Result<bool, Stop> {
        let progress = |runner: &Runner<'_>| {
            runner.world.events() + runner.callers.as_ref().map_or(0, |calling| calling.turns)
        };
        let earlier = progress(&self.runner);
        let before = self.runner.world.now();
        let has_event = self.runner.advance(until, path, &|runner| progress(runner) > earlier)?;
        Ok(has_event || self.runner.world.now() > before)
    }

    /// Returns whether `is_done` accepts the present state, or one that a commit of metadata has just passed through.
    fn is_or_was(&self, is_done: &mut dyn FnMut(DrivenView<'_>) -> bool, began: Time) -> bool {
        let world = &self.runner.world;
        let was_done = world.now() > began
            && world.with_replaced_metadata().any(|earlier| is_done(self.view().with_world(&earlier)));
        was_done || is_done(self.view())
    }

    /// Returns a copy that continues independently from the same state.
    pub fn fork(&self) -> DrivenRun<'a> {
        let original = &self.runner;
        assert!(original.callers.is_none(), "the code of a test cannot be copied");
        let mut runner = original.copy();
        runner.tracker.clone_from(&original.tracker);
        runner.extended_names.clone_from(&original.extended_names);
        runner.received.clone_from(&original.received);
        runner.reads_wanted = original.reads_wanted;
        DrivenRun { runner, steps: self.steps.clone(), validator: self.validator.clone(), ..*self }
    }

    /// Returns the result that the run has if it ends now.
    pub fn ended(&self) -> Ended {
        let mut runner = self.runner.copy();
        runner.tracker.clone_from(&self.runner.tracker);
        if let Some(tracker) = runner.tracker.as_mut().filter(|_| self.expects_illegal_state) {
            tracker.accept_illegal_calls();
        }
        let mut without_effect = Vec::new();
        for (path, unmet) in runner.steps_without_effect() {
            let [_, Segment::Index(index), ..] = path.segments() else {
                unreachable!("the path of a step begins with `steps` and its index");
            };
            without_effect.push((*index, unmet));
        }
        without_effect.sort_by_key(|(index, _)| *index);
        Ended { result: runner.finish(self.seed, None), without_effect }
    }

    /// Validates the next step, and gives the run what a scenario with that step would have from its start.
    fn prepare(&mut self, step: &mut Step) -> Result<(), StepError> {
        let names = self.runner.extended_names.as_mut().expect("a driven run has its own names");
        let added_brokers = names.added_brokers.len();
        let checked = self.validator.check(step, &self.steps, self.runner.ready, names);
        checked.map_err(|(_, problem)| StepError::Invalid(problem))?;
        self.runner.reads_wanted = can_ask_for_reads(names);
        let alone = std::slice::from_ref(step);
        self.expects_illegal_state |= any_condition(alone, &asks_for_illegal_state);
        let tracking = Tracking {
            quiet: self.tracking.quiet || any_condition(alone, &asks_for_quiet),
            metrics: self.tracking.metrics || any_condition(alone, &asks_for_metrics),
        };
        if tracking != self.tracking || names.added_brokers.len() > added_brokers {
            self.tracking = tracking;
            self.execute_again()?;
        }
        Ok(())
    }

    /// Executes the steps so far in a new cluster, which has the present tracking and a machine for each added broker.
    fn execute_again(&mut self) -> Result<(), StepError> {
        let names = self.runner.names().clone();
        let mut runner = started_runner(self.runner.ready, self.seed, names, self.tracking)?;
        for (index, step) in self.steps_with_calls() {
            runner.attempt(step, index.map_or_else(Path::default, path_of), false)?;
        }
        // Describing the machine of an added broker is one more event, although that broker is not running yet.
        let is_same = runner.world.hash() == self.runner.world.hash();
        assert!(
            is_same || runner.world.kernel.has_described_machines,
            "the same steps must give the same events"
        );
        assert_eq!(runner.world.now(), self.runner.world.now(), "the same steps must take the same time");
        runner.callers = self.runner.callers.take();
        self.runner = runner;
        Ok(())
    }
}

fn path_of(index: usize) -> Path {
    Path::default().key("steps").index(index)
}

/// Returns whether a condition could refer to a record that was read, or to the result of a transactional call.
fn can_ask_for_reads(names: &Names) -> bool {
    !names.values.is_empty() || has_transactions(names)
}

fn started_runner(
    ready: &ValidScenario,
    seed: u64,
    names: Names,
    tracking: Tracking,
) -> Result<Runner<'_>, Stop> {
    let era = &ready.eras[0];
    let mut runner = Runner::of_plan(ready, era, seed, false, &plan_with(ready.scenario(), &names, era));
    if ready.scenario().phases_from(seed) == Phases::Drawn {
        runner.world.draw_phases();
    }
    if tracking.metrics {
        runner.world.measure();
    }
    runner.quiet = tracking.quiet.then(Fingerprint::default);
    runner.reads_wanted = can_ask_for_reads(&names);
    runner.extended_names = Some(names);
    runner.received = Some(Received::default());
    runner.boot()?;
    Ok(runner)
}
