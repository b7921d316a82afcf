//! Runs a scenario's `when` steps, also called triggers. A `when` step waits for a condition in the background while
//! the scenario continues, and then runs its nested steps.
//!
//! The condition is evaluated after every simulated event, unless the event did not change the state that the condition
//! reads. This saves time: most events, such as heartbeats and empty fetches, change nothing, and few events change a
//! partition's leader. Debug builds always evaluate the condition, and assert that skipping the evaluation would have
//! been correct.
//!
//! A step can end a state before the next event. So the conditions of `when` steps, and that of a waiting `run_until`,
//! are also evaluated before each fault or repair.

use super::{Runner, Stop};
use crate::engine::kernel::changes::LooksAt;
use crate::language::grammar::condition::Condition;
use crate::language::grammar::step::{Kind, When};
use crate::language::syntax::source::Path;
use kafka::collections::SharedSort;
use kafka::time::{Micros, Time};
use std::sync::Arc;

/// A `when` step that has not fired yet. Such a scenario step waits for a condition in the background, and then runs
/// its nested steps.
#[derive(Clone)]
pub(super) struct Trigger {
    pub when: Arc<When>,
    pub path: Path,
    /// The time at which the `when` step started to wait for its condition.
    pub since: Time,
    /// Whether this `when` step may never fire without failing the run.
    pub allow_no_effect: bool,
    /// The time at which the `when` step expires, unless its condition has become true by then.
    pub until: Time,
    /// The time at which the steps nested in this `when` step are due. It is set when the condition becomes true.
    pub due: Option<Time>,
    /// The parts of the cluster state on which the condition of this `when` step depends. `None` if it depends on state
    /// whose changes the simulator does not track.
    looks_at: Option<LooksAt>,
    /// The value of `World::version` when the condition of this `when` step last evaluated to false. That counter
    /// tracks changes to the cluster state. The condition is not evaluated again until the counter changes.
    false_in: Option<u64>,
    /// Whether the condition has been false since the `when` step began to wait.
    was_false: bool,
    /// Whether the condition had become true before a step that may have made it false again.
    has_held: bool,
}

/// The condition that a `run_until` step is waiting for.
#[derive(Clone)]
struct Awaited {
    condition: Condition,
    began: Time,
    /// Whether the condition was true before a step of a `when` that may have made it false again.
    has_held: bool,
}

/// All `when` steps of a scenario that have not run their nested steps yet.
#[derive(Clone, Default)]
pub(super) struct Triggers {
    /// The `when` steps that can still fire, in the order in which the scenario lists them.
    pub waiting: Vec<Trigger>,
    /// The scenario's `when` steps that timed out before their condition became true. Their nested steps never ran.
    forgotten: Vec<Trigger>,
    /// The earliest time at which a delayed `when` step must run its nested steps. The delay of such a step starts when
    /// its condition becomes true.
    next_due: Option<Time>,
    /// A `(version, time)` pair that avoids evaluating the conditions of `when` steps after every event. They need not
    /// be evaluated before `time`, as long as the cluster's state change counter (`World::version`) equals `version`.
    rest: Option<(u64, Time)>,
    awaited: Option<Awaited>,
}

impl Triggers {
    /// Returns the `when` steps that are still waiting and those that expired without firing, oldest first.
    pub fn all(&self) -> impl Iterator<Item = &Trigger> {
        let mut all: Vec<&Trigger> = self.forgotten.iter().chain(&self.waiting).collect();
        all.shared_sort_by_key(|trigger| trigger.since);
        all.into_iter()
    }

    #[inline]
    pub fn next_due(&self) -> Time {
        self.next_due.unwrap_or(Time::NEVER)
    }

    fn find_next_due(&mut self) {
        self.next_due = self.waiting.iter().filter_map(|trigger| trigger.due).min();
    }

    /// Returns the earliest time at which a waiting `when` step must be checked again, assuming that the cluster state
    /// does not change. Returns `None` if one of them must be checked after every event.
    fn idle_until(&self) -> Option<Time> {
        self.waiting.iter().try_fold(Time::NEVER, |others, trigger| {
            Some(others.min(trigger.due.or(trigger.false_in.map(|_| trigger.until))?))
        })
    }
}

impl Runner<'_> {
    /// Registers a `when` step, which starts to wait for its condition.
    pub fn arm(&mut self, when: &When, path: Path) {
        let since = self.world.now();
        let was_false = !self.watch_since(since).holds(&when.condition);
        self.triggers.rest = None;
        self.triggers.waiting.push(Trigger {
            when: Arc::new(when.clone()),
            path,
            since,
            allow_no_effect: false,
            until: when.within.map_or(Time::NEVER, |span| since + span.0),
            due: None,
            looks_at: when.condition.looks_at(),
            false_in: None,
            was_false,
            has_held: false,
        });
    }

    /// Waits for the condition of a `run_until` step that began at the time `began`. Returns whether it was met.
    pub(crate) fn await_condition(
        &mut self,
        condition: &Condition,
        began: Time,
        deadline: Time,
        path: &Path,
    ) -> Result<bool, Stop> {
        // A fork that was taken during this wait continues it.
        let resumed = self
            .triggers
            .awaited
            .take()
            .filter(|awaited| awaited.began == began && awaited.condition == *condition);
        let has_held = resumed.is_some_and(|awaited| awaited.has_held);
        self.triggers.awaited = Some(Awaited { condition: condition.clone(), began, has_held });
        let is_met = self.advance(deadline, path, &|runner| {
            runner.triggers.awaited.as_ref().is_some_and(|awaited| awaited.has_held)
                || runner.watch_since(began).has_held(condition, began)
        });
        self.triggers.awaited = None;
        is_met
    }

    /// Remembers which awaited conditions have become true, because the next step may end that state.
    pub(super) fn remember_met_conditions(&mut self) {
        if let Some(Awaited { condition, began, has_held: false }) = &self.triggers.awaited {
            let has_held = self.watch_since(*began).has_held(condition, *began);
            self.triggers.awaited.as_mut().expect("a step is waiting").has_held = has_held;
        }
        for index in 0..self.triggers.waiting.len() {
            let holds = self.condition_holds(&self.triggers.waiting[index]);
            let trigger = &mut self.triggers.waiting[index];
            // A `when` whose condition is true at first usually waits for it to return after the next step.
            if holds && trigger.was_false {
                trigger.has_held = true;
                trigger.false_in = None;
                self.triggers.rest = None;
            }
            trigger.was_false |= !holds;
        }
    }

    /// Runs the nested steps of each `when` step in the scenario that is due. A `when` step is due once its condition
    /// has become true and its optional delay has elapsed.
    #[inline]
    pub(super) fn fire_due_triggers(&mut self) -> Result<(), Stop> {
        let rests =
            |(version, until)| version == self.world.version(LooksAt::ALL) && self.world.now() < until;
        if self.triggers.waiting.is_empty() || self.triggers.rest.is_some_and(rests) {
            let waits = |trigger: &Trigger| trigger.due.is_some() || !self.condition_holds(trigger);
            if cfg!(feature = "slow-assertions") {
                assert!(
                    self.triggers.waiting.iter().all(waits),
                    "the condition of a `when` step became true, but no change of the cluster state was counted"
                );
            }
            return Ok(());
        }
        self.triggers.rest = None;
        let fired = self.check_triggers();
        self.triggers.find_next_due();
        // If no `when` step fired, skip further checks until the cluster state changes or a waiting step is due. If a
        // step fired, check again after the next event. Its actions may have made the condition of another `when` step
        // true.
        if !fired? {
            self.triggers.rest =
                self.triggers.idle_until().map(|until| (self.world.version(LooksAt::ALL), until));
        }
        Ok(())
    }

    fn condition_holds(&self, trigger: &Trigger) -> bool {
        trigger.has_held || self.watch_since(trigger.since).has_held(&trigger.when.condition, trigger.since)
    }

    /// Checks the condition of every waiting `when` step. Returns whether any of those steps fired.
    fn check_triggers(&mut self) -> Result<bool, Stop> {
        let now = self.world.now();
        let mut fired = false;
        let mut index = 0;
        while let Some(trigger) = self.triggers.waiting.get(index) {
            let holds = || self.condition_holds(trigger);
            let version = trigger.looks_at.map(|looks_at| self.world.version(looks_at));
            let due = match trigger.due {
                Some(due) => Some(due),
                None if now > trigger.until => {
                    self.triggers.forgotten.push(self.triggers.waiting.remove(index));
                    continue;
                }
                None if version.is_some() && trigger.false_in == version => {
                    if cfg!(feature = "slow-assertions") {
                        assert!(
                            !holds(),
                            "`{}` became true, but no change of the cluster state was counted",
                            trigger.when.condition
                        );
                    }
                    None
                }
                None => holds().then(|| now + trigger.when.after.map_or(Micros::ZERO, |span| span.0)),
            };
            if due.is_some_and(|due| due <= now) {
                self.fire(index)?;
                fired = true;
            } else {
                let trigger = &mut self.triggers.waiting[index];
                trigger.due = due;
                trigger.false_in = version;
                trigger.was_false |= due.is_none();
                index += 1;
            }
        }
        Ok(fired)
    }

    fn fire(&mut self, index: usize) -> Result<(), Stop> {
        let waits_until = self.waits_until;
        let Trigger { when, path, .. } = self.triggers.waiting.remove(index);
        self.triggers.find_next_due();
        let condition = &when.condition;
        let heading = match when.after {
            Some(delay) => format!("when {condition}, after a delay of {delay}"),
            None => format!("when {condition}"),
        };
        self.world.recorder.step(self.world.now(), &heading);
        if when.steps.iter().any(|step| step.kind() == Kind::Operator) {
            // If all operators are busy, the commands wait for one of them.
            self.choose_idle_operator();
        }
        for (number, step) in when.steps.iter().enumerate() {
            self.show(super::live::Observed::Triggered(step));
            self.attempt(step, path.key("do").index(number), true)?;
        }
        self.waits_until = waits_until;
        Ok(())
    }
}
