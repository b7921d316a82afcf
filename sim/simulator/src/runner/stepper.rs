//! A run whose steps are chosen while it is in progress. The guided search uses it to react to protocol events.
//!
//! [`Stepper::steps`] returns the executed steps and the waits between them. A scenario with those steps has the same
//! events, and so the same hash. As in other generated runs, a step that cannot be executed is skipped.

use super::in_progress::{self, Executed, Steps, with_waits};
use super::{Budget, RunResult, Runner};
use crate::engine::signals::Signal;
use crate::language::check::names::Names;
use crate::language::check::validate::ValidScenario;
use crate::language::grammar::step::Step;
use crate::language::syntax::source::Path;
use crate::simulation::World;
use kafka::time::{Micros, Time};
use std::sync::Arc;

/// A run that executes one step at a time. A clone continues independently from the same state.
pub struct Stepper<'a> {
    runner: Runner<'a>,
    seed: u64,
    executed: Executed,
    /// The time at which the latest step ended.
    idle_since: Time,
    has_reached_limit: bool,
}

impl<'a> Stepper<'a> {
    /// Starts the cluster of a scenario. The scenario's steps are not executed. Returns `None` if the cluster does not
    /// come up.
    pub fn boot(ready: &'a ValidScenario, seed: u64, budget: Budget) -> Option<Stepper<'a>> {
        in_progress::begin_run(ready, &ready.eras[0], seed, Steps::Chosen(Executed::default(), Micros::ZERO));
        let mut runner = Runner::new(ready, &ready.eras[0], seed, false);
        (runner.budget, runner.tracker, runner.skipped) = (budget, None, Some(Default::default()));
        runner.world.recorder.count_notes();
        runner.boot().ok()?;
        runner.world.kernel.signals = Some(Box::default());
        runner.extended_names = Some(names_after(ready, &[]));
        let idle_since = runner.world.now();
        Some(Stepper { runner, seed, executed: Executed::default(), idle_since, has_reached_limit: false })
    }

    pub fn world(&self) -> &World {
        &self.runner.world
    }

    /// Returns whether the run has reached its limit on events, virtual time or memory. It cannot continue then.
    pub fn has_reached_limit(&self) -> bool {
        self.has_reached_limit
    }

    /// Executes a step. Returns false, and does nothing, if the step is invalid, for example because it reuses a
    /// record value.
    pub fn execute(&mut self, step: &Arc<Step>) -> bool {
        let path = Path::default().key("steps").index(self.executed.len());
        let names = self.runner.extended_names.as_mut().expect("a stepper has its own names");
        if step.names(names, &path).and_then(|()| step.check(names, &path)).is_err() {
            // The step may have added record values or message rules. Later steps must not refer to them.
            *names = names_after(self.runner.ready, &self.executed);
            return false;
        }
        let waited = self.runner.world.now().since(self.idle_since);
        Arc::make_mut(&mut self.executed).push((waited, Arc::clone(step)));
        self.note_progress(Micros::ZERO);
        self.has_reached_limit |= self.runner.attempt(step, path, false).is_err();
        self.idle_since = self.runner.world.now();
        true
    }

    /// Advances virtual time to `until`. Calls `on_signals` after each event that has signals or violates a property.
    /// If that call returns false, the wait ends after the other events of the same microsecond.
    pub fn wait(&mut self, mut until: Time, on_signals: &mut dyn FnMut(&World, &[Signal]) -> bool) {
        // A scenario handles no events between two steps unless time passes, so a wait cannot end when it begins.
        let earliest = self.world().now() + Micros(1);
        if until < earliest {
            return;
        }
        self.note_progress(until.since(self.idle_since));
        let mut signals = Vec::new();
        while !self.has_reached_limit {
            let violations = self.world().checks.violations().len();
            let has_news = |Runner { world, .. }: &Runner<'_>| {
                world.kernel.signals.as_ref().is_some_and(|signals| signals.has_news())
                    || world.checks.violations().len() > violations
            };
            match self.runner.advance(until, &Path::default(), &has_news) {
                Ok(false) => return,
                Ok(true) => {}
                Err(_) => self.has_reached_limit = true,
            }
            let world = &mut self.runner.world;
            world.kernel.signals.as_mut().expect("a stepper collects signals").read(&mut signals);
            if !on_signals(world, &signals) {
                until = world.now().max(earliest);
            }
        }
    }

    /// Notes the executed steps and the wait after them, for the report of a panic.
    fn note_progress(&self, wait: Micros) {
        let steps = Steps::Chosen(Arc::clone(&self.executed), wait);
        in_progress::begin_run(self.runner.ready, self.runner.era, self.seed, steps);
        in_progress::skip(self.runner.skipped.iter().flatten().cloned());
    }

    /// Returns the result that the run would have if it ended now.
    pub fn result(&self) -> RunResult {
        self.runner.copy().finish(self.seed, None)
    }

    /// Returns the steps of a scenario that repeats the run up to now.
    pub fn steps(&self) -> Vec<Step> {
        with_waits(&self.executed, self.world().now().since(self.idle_since), &|_, step| Some(step.clone()))
    }
}

/// Returns the names that a step may refer to: those of the scenario's cluster, and those of the executed steps.
fn names_after(ready: &ValidScenario, executed: &[(Micros, Arc<Step>)]) -> Names {
    let mut names = ready.names.before_steps(ready.scenario());
    for (index, (_, step)) in executed.iter().enumerate() {
        step.names(&mut names, &Path::default().key("steps").index(index))
            .expect("an executed step is valid");
    }
    names
}

impl Clone for Stepper<'_> {
    fn clone(&self) -> Self {
        let mut runner = self.runner.copy();
        runner.budget = self.runner.budget;
        runner.extended_names.clone_from(&self.runner.extended_names);
        Stepper { runner, executed: self.executed.clone(), ..*self }
    }
}
