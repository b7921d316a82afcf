//! Detects scenario steps that had no effect, so that a test cannot pass without doing what its file describes.
//!
//! 1. Before a step is executed, `Act::no_effect` checks whether the step would change anything at that time.
//! 2. Some effects can only be checked later ([`Needs`]):
//!    - Virtual time must pass before another step undoes the step. If the step gives a command to a process or changes
//!      its machine, that process must run during that time.
//!    - A step that holds, delays or drops messages must match at least one message.
//!    - An injected disk fault must affect a disk operation.
//!    - A `when` step, which waits for a condition in the background, must run its nested steps.
//! 3. A step without effect fails the run with the result "not reached", and is reported with its location. A step that
//!    is marked with `allow_no_effect` is allowed to have no effect.
//!
//! These checks are off for generated scenarios, and in runs that skip the steps that cannot be executed.

use super::operate::Order;
use super::watch::asks_for_illegal_state;
use super::{At, Runner, Stop, Trigger, Unmet, any_condition};
use crate::base::facts::MessageRuleId;
use crate::base::nodes::Status;
use crate::history::unmet_steps::StepProblem;
use crate::language::grammar::step::Step;
use crate::language::grammar::words::Span;
use crate::language::syntax::source::Path;
use crate::story::entry::Voice;
use kafka::collections::SharedSort;
use kafka::command::{ClientError, Delivery, TransactionCall};
use kafka::ids::NodeId;
use kafka::time::Time;

/// The JSON path of a step in its scenario file, and the step's keyword, such as `kill`.
type StepLocation = (Path, &'static str);

/// Tracks whether the scenario steps executed so far have had an effect.
#[derive(Clone, Default)]
pub struct EffectTracker {
    open: Vec<Open>,
    missed: Vec<Miss>,
    /// The calls on transactional producers, such as `commitTransaction`, that have not returned yet, oldest first.
    /// Each entry has the producer, the call, and the scenario step to report if the call throws
    /// `IllegalStateException`. The step is `None` if that exception is acceptable.
    calls: Vec<(NodeId, TransactionCall, Option<StepLocation>)>,
    /// A counter that gives a unique id to each scenario step that changes network links. The id is later used to ask
    /// the simulated network whether any message was sent on those links. If none was, the step had no effect.
    watches: u32,
    /// Whether the scenario expects a call on a transactional producer to throw `IllegalStateException`. `None` until
    /// the answer is first needed.
    is_about_illegal_state: Option<bool>,
    /// The steps that name several nodes, each with the number of its nodes.
    several: Vec<(Path, usize)>,
}

/// A scenario step that was executed, but whose effect on the run has not been observed yet.
#[derive(Clone)]
struct Open {
    path: Path,
    verb: &'static str,
    needs: Needs,
    /// The virtual time from which the scenario step could take effect. This is the time of the step, or the time at
    /// which the step's target process later resumed or restarted. `None` while that process is not running.
    since: Option<Time>,
}

/// What must happen after a scenario step for the step to have an effect. For example, a step that drops messages needs
/// a matching message to be sent.
#[derive(Clone, PartialEq)]
pub enum Needs {
    /// The scenario step has an effect only if the simulation continues for some virtual time after the step.
    Time,
    /// The scenario step has an effect only if simulated time advances while the process on the given node is paused.
    Standstill(NodeId),
    /// The scenario step gave a command to the process on the given node. The step has an effect only if that process
    /// runs afterwards. If the process dies first, the command is lost.
    Process(NodeId),
    /// The scenario step changes the machine of the given node, for example by moving its clock. The step has an effect
    /// only if the node's process runs afterwards.
    Machine(NodeId),
    /// The scenario step injects a fault into the given node's disk. The step has an effect only if the fault affects a
    /// later disk operation. To detect that, the `u64` stores the disk's count of affected operations at the time of
    /// the step.
    Disk(NodeId, u64),
    /// The scenario step holds, delays or drops the network messages that match a filter. It has an effect only if some
    /// message matches.
    Message(MessageRuleId),
    /// The scenario step changes the network links between these pairs of nodes. The step has an effect only if a
    /// message is later sent on one of the links. The `u32` is an id with which to ask the simulated network whether a
    /// message was sent.
    Links(u32, Vec<(NodeId, NodeId)>),
    /// The scenario step has an effect only if the consumer application on one of the given nodes then processes a
    /// record.
    Work(Vec<NodeId>),
    /// The scenario step has an effect only if the consumer application on one of the given nodes then receives a
    /// record from `poll`.
    Input(Vec<NodeId>),
    /// The step has an effect only if this node has started more often than this number.
    Start(NodeId, u32),
    /// The step has an effect only if a process looks up a name from the first time until the second.
    Lookup(Time, Time),
    /// The step has an effect only if more logins of this user fail than this number.
    Login(String, u64),
    /// The scenario step gave a command to this process, but the process died before it could execute the command. The
    /// step can therefore never have an effect.
    Gone(NodeId),
}

impl Needs {
    /// Creates the requirement that a message is sent on one of `links` after the scenario step. Otherwise, the step
    /// has no effect.
    pub fn links(links: Vec<(NodeId, NodeId)>) -> Needs {
        Needs::Links(0, links)
    }

    /// Returns the node whose process must run, or stay paused, for the scenario step to have an effect. Returns `None`
    /// for the other kinds of requirement.
    fn target(&self) -> Option<NodeId> {
        match self {
            Needs::Standstill(node) | Needs::Process(node) | Needs::Machine(node) => Some(*node),
            _ => None,
        }
    }
}

/// A scenario step that had no effect.
#[derive(Clone)]
struct Miss {
    path: Path,
    what: String,
    instead: Vec<String>,
    /// Whether the step was a transactional call that has thrown `IllegalStateException`.
    is_illegal_call: bool,
}

impl Miss {
    fn new(path: &Path, verb: &str, why: &str) -> Miss {
        let what = format!("`{verb}` had no effect: {why}");
        Miss { path: path.clone(), what, instead: Vec::new(), is_illegal_call: false }
    }
}

impl EffectTracker {
    /// Records that the step at `path` stands for `count` steps. It has an effect if one of them has.
    pub fn stands_for(&mut self, path: &Path, count: usize) {
        self.several.push((path.clone(), count));
    }

    /// Accepts the calls that have thrown `IllegalStateException`, for a test that has since asked for that result.
    pub(super) fn accept_illegal_calls(&mut self) {
        self.missed.retain(|miss| !miss.is_illegal_call);
    }

    /// Keeps one miss for a step that had no effect on any of its nodes, and none for a step that had one.
    fn combine_misses(&mut self) {
        for (path, count) in std::mem::take(&mut self.several) {
            let own: Vec<Miss> =
                self.missed.extract_if(.., |miss| miss.path.segments() == path.segments()).collect();
            if own.len() >= count {
                self.missed.extend(own.into_iter().next());
            }
        }
    }

    /// Called when the process of `node` is paused or dies. Determines whether the process has run since each scenario
    /// step that acted on it, because such a step has no effect otherwise. `with_memory` is true if the process died
    /// and lost its in-memory state, and false if it was only paused.
    pub fn stops(&mut self, node: NodeId, now: Time, with_memory: bool) {
        self.calls.retain(|(by, ..)| !with_memory || *by != node);
        self.open.retain_mut(|open| {
            let is_disks = matches!(open.needs, Needs::Disk(of, _) if of == node);
            if !is_disks && ![Needs::Process(node), Needs::Machine(node)].contains(&open.needs) {
                return true;
            }
            // The process is about to stop. If it has run for some virtual time since the scenario step, the step has
            // had its effect. Only a disk fault needs further tracking, because it must also affect a disk operation.
            // That may not happen until the process runs again.
            if open.since.is_some_and(|since| since < now) {
                return is_disks;
            }
            open.since = None;
            if with_memory && open.needs == Needs::Process(node) {
                open.needs = Needs::Gone(node);
            }
            true
        });
    }

    /// Called when the process of `node` resumes or restarts. Scenario steps that need that process to run can take
    /// effect from `now` on.
    pub fn goes_on(&mut self, node: NodeId, now: Time) {
        for open in &mut self.open {
            let is_disks = matches!(open.needs, Needs::Disk(of, _) if of == node);
            if is_disks || [Needs::Process(node), Needs::Machine(node)].contains(&open.needs) {
                open.since.get_or_insert(now);
            }
        }
    }

    /// Called when a Kafka client reports a result to its application, such as the records from a `poll`. Some scenario
    /// steps (such as `process` and `transform`) have an effect only once an application receives or processes a
    /// record. This function marks those steps as having had an effect.
    #[inline]
    pub fn on_delivery(&mut self, node: NodeId, delivery: &Delivery) {
        match delivery {
            Delivery::Worked(_) => {
                self.open.retain(|open| !matches!(&open.needs, Needs::Work(nodes) if nodes.contains(&node)));
            }
            Delivery::Polled { batches, .. } if !batches.is_empty() => {
                self.open.retain(|open| !matches!(&open.needs, Needs::Input(nodes) if nodes.contains(&node)));
            }
            Delivery::Transaction { call, result } => {
                let made = self.calls.iter().position(|(by, own, _)| (*by, own) == (node, call));
                if let Some((.., Some((path, verb)))) = made.map(|place| self.calls.remove(place))
                    && *result == Err(ClientError::IllegalState)
                {
                    let why = "the producer threw IllegalStateException, because the call is invalid in its current state";
                    self.missed.push(Miss { is_illegal_call: true, ..Miss::new(&path, verb, why) });
                }
            }
            _ => {}
        }
    }
}

impl Runner<'_> {
    /// Returns whether a scenario step that is about to be executed would change anything. If not, adds the step to the
    /// list of steps without effect. Always returns true in a run that does not check for such steps.
    pub(crate) fn check_before_step(&mut self, step: &Step, path: &Path) -> bool {
        let Some(mut tracker) = self.tracker.take() else { return true };
        step.ends(self, &mut tracker);
        let no_effect = step.no_effect(self);
        tracker.missed.extend(no_effect.iter().map(|why| Miss::new(path, step.verb(), why)));
        self.tracker = Some(tracker);
        no_effect.is_none()
    }

    /// Starts to track whether a scenario step that was just executed has an effect. The effect may come later. For
    /// example, a step that drops messages has an effect only when a message is actually dropped.
    pub(crate) fn track_after_step(&mut self, step: &Step, at: &At<'_>) {
        if self.tracker.is_none() || !step.needs_time() {
            return;
        }
        let needs = step.needs(self, at);
        let (Some(tracker), Some(mut needs)) = (&mut self.tracker, needs) else { return };
        if let Needs::Links(watch, links) = &mut needs {
            tracker.watches += 1;
            *watch = tracker.watches;
            self.world.kernel.network.links.watch(*watch, links);
        }
        let is_stopped = match &needs {
            Needs::Process(node) | Needs::Machine(node) | Needs::Disk(node, _) => {
                self.world.nodes.slot(*node).status != Status::Up
            }
            _ => false,
        };
        let since = (!is_stopped).then_some(self.world.now());
        tracker.open.push(Open { path: at.step.clone(), verb: at.verb, needs, since });
    }

    /// Handles a scenario step that undoes an earlier step, such as resuming a paused process. If no virtual time has
    /// passed between the two steps, reports the earlier one as having no effect.
    ///
    /// Call this just before the later step. `verb` is the keyword of the earlier step, and `target` is the process
    /// that both steps act on.
    pub fn undo(&self, tracker: &mut EffectTracker, verb: &str, target: Option<NodeId>) {
        let now = self.world.now();
        self.check_pending(tracker, |open| {
            open.verb == verb && open.since == Some(now) && target.is_some() && open.needs.target() == target
        });
    }

    /// Stops waiting for some earlier scenario steps to take effect, and reports those that have had no effect. For
    /// example, the wait for a step that holds messages ends when the hold is released.
    ///
    /// The predicate `ends` selects the steps, by what each one needs in order to take effect ([`Needs`]).
    pub fn check_ended(&self, tracker: &mut EffectTracker, ends: impl Fn(&Needs) -> bool) {
        self.check_pending(tracker, |open| ends(&open.needs));
    }

    fn check_pending(&self, tracker: &mut EffectTracker, ends: impl Fn(&Open) -> bool) {
        let ending = tracker.open.extract_if(.., |open| ends(open));
        let missed = ending.filter_map(|open| Some(Miss::new(&open.path, open.verb, &self.why(&open)?)));
        tracker.missed.extend(missed);
    }

    /// Returns why a step had no effect, or `None` if it had one.
    fn why(&self, open: &Open) -> Option<String> {
        let network = &self.world.kernel.network;
        let name = |node: &NodeId| self.world.nodes.name(*node);
        // An injected disk fault has had an effect once it has affected a disk operation. Check this first, because it
        // can happen without any virtual time passing. A process that starts right after the scenario step accesses its
        // disk at once.
        let was_felt =
            matches!(open.needs, Needs::Disk(node, before) if self.world.disk(node).felt() > before);
        if was_felt {
            return None;
        }
        if open.since == Some(self.world.now()) {
            return Some("no simulated time passed after the step".to_owned());
        }
        match &open.needs {
            Needs::Gone(node) => {
                Some(format!("{process} stopped before it could execute the step", process = name(node)))
            }
            Needs::Process(node) | Needs::Machine(node) | Needs::Disk(node, _) if open.since.is_none() => {
                Some(format!("{process} was not running at any time after the step", process = name(node)))
            }
            Needs::Time | Needs::Standstill(_) | Needs::Process(_) | Needs::Machine(_) => None,
            Needs::Disk(node, _) => Some(format!(
                "no disk operation of {process} was affected by the disk fault",
                process = name(node)
            )),
            Needs::Message(rule) => {
                (!self.world.has_applied(*rule)).then(|| "no message matched the step's filter".to_owned())
            }
            Needs::Links(watch, _) => network
                .links
                .is_silent(*watch)
                .then(|| "no message was sent on the affected network links".to_owned()),
            Needs::Start(node, life) => (self.world.nodes.slot(*node).life == *life)
                .then(|| format!("{process} did not start after the step", process = name(node))),
            Needs::Lookup(from, until) => (!network.addresses.dns.was_needed(*from..*until)).then(|| {
                "no process looked up a name during the outage; open connections need none".to_owned()
            }),
            Needs::Login(user, before) => (self.world.failed_logins(user) == *before)
                .then(|| format!("{user} did not try to log in afterwards")),
            Needs::Work(_) => {
                Some("the consumers that the step applies to processed no record afterwards".to_owned())
            }
            Needs::Input(_) => {
                Some("the consumers that the step applies to received no record afterwards".to_owned())
            }
        }
    }

    /// Remembers that the scenario step `at` made a call on a transactional producer. If the call later throws
    /// `IllegalStateException`, the step is reported as having no effect. The step is not reported if the scenario
    /// expects that exception, or if the step is marked `allow_no_effect`.
    pub(crate) fn calls(&mut self, by: NodeId, call: TransactionCall, at: &At<'_>) {
        let Some(tracker) = &mut self.tracker else { return };
        let observed = || any_condition(&self.ready.scenario().steps, &asks_for_illegal_state);
        let is_meant = self.allow_no_effect || *tracker.is_about_illegal_state.get_or_insert_with(observed);
        tracker.calls.push((by, call, (!is_meant).then(|| (at.step.clone(), at.verb))));
    }

    /// Adds a scenario step to the list of steps that had no effect.
    pub(crate) fn miss(&mut self, path: &Path, verb: &str, why: &str) {
        if let Some(tracker) = &mut self.tracker {
            tracker.missed.push(Miss::new(path, verb, why));
        }
    }

    /// Ends the tracking of effects, and returns each step that has had none, with its path.
    pub(super) fn steps_without_effect(&mut self) -> Vec<(Path, Unmet)> {
        let Some(mut tracker) = self.tracker.take() else { return Vec::new() };
        self.check_ended(&mut tracker, |_| true);
        for (_, order) in &self.orders {
            if let Order::Background { path, verb, .. } = order {
                tracker.missed.push(Miss::new(
                    path,
                    verb,
                    "the step's command did not complete before the run ended",
                ));
            }
        }
        for trigger in std::mem::take(&mut self.triggers).all() {
            tracker.missed.extend(self.never_fired(trigger));
        }
        tracker.combine_misses();
        let positions = &self.ready.parsed.positions;
        tracker.missed.shared_sort_by_key(|miss| positions.find(&miss.path).start);
        let mut steps = Vec::new();
        for Miss { path, what, instead, .. } in tracker.missed {
            let unmet = Unmet { what, instead, place: self.place(&path) };
            steps.push((path, unmet));
        }
        steps
    }

    /// Reports every scenario step that has had no effect on the cluster by the end of the run. Called after the last
    /// step.
    pub(super) fn conclude(&mut self) -> Result<(), Stop> {
        let mut missed: Vec<Unmet> = Vec::new();
        for (path, unmet) in self.steps_without_effect() {
            self.record_step(StepProblem::NoEffect, &path, &unmet.what, &unmet.instead);
            missed.push(unmet);
        }
        if self.regardless || self.ready.is_changed {
            for Unmet { what: problem, .. } in &missed {
                let text = format!("An expectation of the scenario was not met: {problem}.");
                self.world.recorder.say(Voice::Says, &text);
            }
            self.missed.append(&mut missed);
        }
        let Some(first) = missed.first().cloned() else { return Ok(()) };
        self.not_reached = missed;
        Err(Stop::Unmet(first))
    }

    /// Returns the failure to report for a `when` step whose nested steps have not run by the end of the scenario. A
    /// `when` step waits in the background for a condition, and then runs its nested steps.
    ///
    /// Returns `None` if the step is allowed to have no effect (`allow_no_effect`). Also returns `None`, and only
    /// prints a message, if the step's own timeout (`within`) has expired.
    fn never_fired(&mut self, trigger: &Trigger) -> Option<Miss> {
        let Trigger { when, path, due, allow_no_effect, .. } = trigger;
        let condition = &when.condition;
        let why = match (due, when.within) {
            (Some(_), _) => {
                let after = when.after.unwrap_or(Span(kafka::time::Micros::ZERO));
                format!(
                    "its condition ({condition}) held, but the run ended during the step's delay of {after}"
                )
            }
            (None, Some(within)) if self.world.now() < trigger.until => {
                format!(
                    "the run ended before the step's timeout of {within} expired, and its condition never \
                     held: {condition}"
                )
            }
            (None, Some(within)) => {
                let text = format!(
                    "The `when` step did not fire, because its condition did not hold within {within}: {condition}."
                );
                self.world.recorder.say(Voice::Says, &text);
                return None;
            }
            (None, None) => format!("the step's condition never held: {condition}"),
        };
        let instead = if due.is_none() { self.watch().what_is(condition) } else { Vec::new() };
        (!allow_no_effect).then(|| Miss { instead, ..Miss::new(path, "when", &why) })
    }
}
