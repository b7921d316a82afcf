//! A run whose steps are chosen while it is in progress. The guided search uses it to react to protocol events.
//!
//! [`Stepper::steps`] returns the executed steps and the waits between them. A scenario with those steps has the same
//! events, and so the same hash. As in other generated runs, a step that cannot be executed is skipped.

use super::{Budget, RunResult, Runner};
use crate::kernel::signals::Signal;
use crate::scenario::names::Doers;
use crate::scenario::source::Path;
use crate::scenario::step::Step;
use crate::scenario::validate::ValidScenario;
use crate::scenario::words::Span;
use crate::world::World;
use kafka::time::{Micros, Time};
use std::sync::Arc;

/// A run that executes one step at a time. A clone continues independently from the same state.
pub(crate) struct Stepper<'a> {
    runner: Runner<'a>,
    seed: u64,
    /// The executed steps, each with the wait before it.
    executed: Vec<(Micros, Arc<Step>)>,
    /// The time at which the latest step ended.
    idle_since: Time,
    has_reached_limit: bool,
}

impl<'a> Stepper<'a> {
    /// Starts the cluster of a scenario. The scenario's steps are not executed. Returns `None` if the cluster does not
    /// come up.
    pub fn boot(ready: &'a ValidScenario, seed: u64, budget: Budget) -> Option<Stepper<'a>> {
        let mut runner = Runner::new(ready, &ready.eras[0], seed, false);
        (runner.budget, runner.in_vain, runner.skipped) = (budget, None, Some(Default::default()));
        runner.world.recorder.count_notes();
        runner.boot().ok()?;
        runner.world.kernel.signals = Some(Box::default());
        let mut names = ready.names.clone();
        names.values.clear();
        names.message_rules.clear();
        names.doers = Doers::default();
        runner.extended_names = Some(names);
        let idle_since = runner.world.now();
        Some(Stepper { runner, seed, executed: Vec::new(), idle_since, has_reached_limit: false })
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
        let message_rules = names.message_rules.clone();
        if step.names(names, &path).and_then(|()| step.check(names, &path)).is_err() {
            // A later `release` step must not refer to this step.
            names.message_rules = message_rules;
            return false;
        }
        self.executed.push((self.runner.world.now().since(self.idle_since), Arc::clone(step)));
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

    /// Returns the result that the run would have if it ended now.
    pub fn result(&self) -> RunResult {
        self.runner.fork().runner(self.runner.ready, self.runner.era).finish(self.seed, None)
    }

    /// Returns the steps of a scenario that repeats the run up to now.
    pub fn steps(&self) -> Vec<Step> {
        let run_for = |wait: Micros| (wait > Micros::ZERO).then_some(Step::RunFor(Span(wait)));
        let steps = self.executed.iter().flat_map(|(wait, step)| [run_for(*wait), Some((**step).clone())]);
        steps.chain([run_for(self.world().now().since(self.idle_since))]).flatten().collect()
    }
}

impl Clone for Stepper<'_> {
    fn clone(&self) -> Self {
        let mut runner = self.runner.fork().runner(self.runner.ready, self.runner.era);
        runner.budget = self.runner.budget;
        runner.extended_names.clone_from(&self.runner.extended_names);
        Stepper { runner, executed: self.executed.clone(), ..*self }
    }
}
