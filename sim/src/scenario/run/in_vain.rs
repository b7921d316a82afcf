//! Steps that came to nothing: whoever reads that a test has passed believes that what it says has happened.
//!
//! 1. Before a step is carried out it is asked whether it would change anything at this moment
//!    (`Verb::idle`).
//! 2. What it is to bring about is looked at later ([`Needs`]): time has to pass after it, while whoever is asked runs, and before
//!    another step undoes it; a rule about messages has to take one; somebody has to use the disk that is out of order; a trigger
//!    has to fire.
//! 3. A step of which nothing came makes the run "not reached", at its place. `may_miss` allows it.
//!
//! Nobody asks in a plan that was drawn, nor in a run that is lenient.

use super::operate::Order;
use super::watch::asks_for_illegal_state;
use super::{At, Runner, Stop, Trigger, Unmet, any_condition};
use crate::scenario::file::{Scenario, Ties};
use crate::scenario::source::Path;
use crate::scenario::step::Step;
use crate::scenario::words::Span;
use crate::trace::recorder::Voice;
use crate::world::MessageRuleId;
use crate::world::nodes::Status;
use kafka::command::{ClientError, Delivery, TransactionCall};
use kafka::ids::NodeId;
use kafka::time::Time;

/// Where a step stands in its file, and its verb.
type Written = (Path, &'static str);

/// What has come of the steps so far.
#[derive(Default)]
pub(in crate::scenario) struct InVain {
    open: Vec<Open>,
    missed: Vec<Miss>,
    /// Calls about transactions that have not returned, oldest first: whose, which, and the step if something has to come of it.
    calls: Vec<(NodeId, TransactionCall, Option<Written>)>,
    /// How many times links were watched.
    watches: u32,
    /// Whether the file is about calls in the wrong state, once somebody has looked.
    is_about_illegal_state: Option<bool>,
}

/// A step of which something has yet to come.
struct Open {
    path: Path,
    verb: &'static str,
    needs: Needs,
    /// Since when time can do the rest; none while whoever is asked stands still.
    since: Option<Time>,
}

/// What a step needs, so that something comes of it.
#[derive(Clone, PartialEq)]
pub(in crate::scenario) enum Needs {
    /// Time.
    Time,
    /// Time, in which this process stands still.
    Standstill(NodeId),
    /// That this process runs: what it was told goes with its memory.
    Process(NodeId),
    /// That a process runs on this machine.
    Machine(NodeId),
    /// That a process on this machine feels what is wrong with its disk: how often it had before.
    Disk(NodeId, u64),
    /// That this rule takes a message.
    Message(MessageRuleId),
    /// That anybody sends something on one of these links: under which number they are watched.
    Links(u32, Vec<(NodeId, NodeId)>),
    /// That one of these applications works on a record.
    Work(Vec<NodeId>),
    /// That one of these applications is given a record.
    Input(Vec<NodeId>),
    /// What cannot be any more: this process was gone too soon.
    Gone(NodeId),
}

impl Needs {
    /// That anybody sends something on one of these links.
    pub fn links(links: Vec<(NodeId, NodeId)>) -> Needs {
        Needs::Links(0, links)
    }

    /// The process that this is about, if it is about one.
    fn whom(&self) -> Option<NodeId> {
        match self {
            Needs::Standstill(node) | Needs::Process(node) | Needs::Machine(node) => Some(*node),
            _ => None,
        }
    }
}

/// A step of which nothing came.
struct Miss {
    path: Path,
    what: String,
    instead: Vec<String>,
}

impl Miss {
    fn new(path: &Path, verb: &str, why: &str) -> Miss {
        Miss { path: path.clone(), what: format!("`{verb}` came to nothing: {why}"), instead: Vec::new() }
    }
}

impl InVain {
    /// A process stops running; perhaps its memory goes, too.
    pub fn stops(&mut self, node: NodeId, now: Time, with_memory: bool) {
        self.calls.retain(|(by, ..)| !with_memory || *by != node);
        self.open.retain_mut(|open| {
            let is_disks = matches!(open.needs, Needs::Disk(of, _) if of == node);
            if !is_disks && ![Needs::Process(node), Needs::Machine(node)].contains(&open.needs) {
                return true;
            }
            // A disk may be felt by the next process.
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

    /// It goes on, or another one starts on its machine.
    pub fn goes_on(&mut self, node: NodeId, now: Time) {
        for open in &mut self.open {
            let is_disks = matches!(open.needs, Needs::Disk(of, _) if of == node);
            if is_disks || [Needs::Process(node), Needs::Machine(node)].contains(&open.needs) {
                open.since.get_or_insert(now);
            }
        }
    }

    /// Takes what an application was told.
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
                    let why =
                        "the producer threw IllegalStateException, since the call does not fit its state";
                    self.missed.push(Miss::new(&path, verb, why));
                }
            }
            _ => {}
        }
    }
}

/// Whether any step of a scenario may come to nothing: it says so, or it is a plan that `explore` wrote down before there was
/// a word for that.
pub(in crate::scenario) fn may_miss(scenario: &Scenario) -> bool {
    let is_found = |line: &String| line.starts_with("trial replay era=");
    scenario.may_miss || scenario.ties == Ties::Drawn && scenario.about.first().is_some_and(is_found)
}

impl Runner<'_> {
    /// A step is about to be carried out. Whether it would change anything at this moment, if anybody asks.
    pub(super) fn look_before(&mut self, step: &Step, path: &Path) -> bool {
        let Some(mut in_vain) = self.in_vain.take() else { return true };
        step.ends(self, &mut in_vain);
        let idle = step.idle(self);
        in_vain.missed.extend(idle.iter().map(|why| Miss::new(path, step.verb(), why)));
        self.in_vain = Some(in_vain);
        idle.is_none()
    }

    /// A step has been carried out: something has to come of it.
    pub(super) fn look_after(&mut self, step: &Step, at: &At<'_>) {
        if self.in_vain.is_none() || !step.needs_time() {
            return;
        }
        let needs = step.needs(self, at);
        let (Some(in_vain), Some(mut needs)) = (&mut self.in_vain, needs) else { return };
        if let Needs::Links(watch, links) = &mut needs {
            in_vain.watches += 1;
            *watch = in_vain.watches;
            self.world.kernel.network.links.watch(*watch, links);
        }
        let stands_still = match &needs {
            Needs::Process(node) | Needs::Machine(node) | Needs::Disk(node, _) => {
                self.world.nodes.slot(*node).status != Status::Up
            }
            _ => false,
        };
        let since = (!stands_still).then_some(self.world.now());
        in_vain.open.push(Open { path: at.step.clone(), verb: at.verb, needs, since });
    }

    /// A step is about to undo what another with this verb has done to the same process: if that was at this moment, nothing has
    /// come of it.
    pub fn undo(&self, in_vain: &mut InVain, verb: &str, whom: Option<NodeId>) {
        let now = self.world.now();
        self.look_at(in_vain, |open| {
            open.verb == verb && open.since == Some(now) && whom.is_some() && open.needs.whom() == whom
        });
    }

    /// Looks at what has come by now of the steps that need such a thing.
    pub fn settle(&self, in_vain: &mut InVain, ends: impl Fn(&Needs) -> bool) {
        self.look_at(in_vain, |open| ends(&open.needs));
    }

    fn look_at(&self, in_vain: &mut InVain, ends: impl Fn(&Open) -> bool) {
        let (ending, open): (Vec<Open>, Vec<Open>) =
            std::mem::take(&mut in_vain.open).into_iter().partition(&ends);
        in_vain.open = open;
        let missed =
            ending.iter().filter_map(|open| Some(Miss::new(&open.path, open.verb, &self.why(open)?)));
        in_vain.missed.extend(missed);
    }

    /// Why nothing has come of a step, if so.
    fn why(&self, open: &Open) -> Option<String> {
        let network = &self.world.kernel.network;
        let name = |node: &NodeId| self.world.nodes.name(*node);
        // A process that starts uses its disk at once.
        let was_felt =
            matches!(open.needs, Needs::Disk(node, before) if self.world.disk(node).felt() > before);
        if was_felt {
            return None;
        }
        if open.since == Some(self.world.now()) {
            return Some("no time passed after it".to_owned());
        }
        match &open.needs {
            Needs::Gone(node) => Some(format!("{} was gone before it could do it", name(node))),
            Needs::Process(node) | Needs::Machine(node) | Needs::Disk(node, _) if open.since.is_none() => {
                Some(format!("{} did not run from then on", name(node)))
            }
            Needs::Time | Needs::Standstill(_) | Needs::Process(_) | Needs::Machine(_) => None,
            Needs::Disk(node, _) => Some(format!("{} has not used what was wrong with its disk", name(node))),
            Needs::Message(rule) => {
                (network.rules.taken(*rule) == 0).then(|| "no message matched".to_owned())
            }
            Needs::Links(watch, _) => {
                network.links.is_silent(*watch).then(|| "nobody sent anything there meanwhile".to_owned())
            }
            Needs::Work(_) => Some("nobody worked on a record after it".to_owned()),
            Needs::Input(_) => Some("no instance was given a record".to_owned()),
        }
    }

    /// A step makes a call about transactions. It has to fit the state of the producer, unless the file is about what it throws then.
    pub(in crate::scenario) fn calls(&mut self, by: NodeId, call: TransactionCall, at: &At<'_>) {
        let Some(in_vain) = &mut self.in_vain else { return };
        let look = || any_condition(&self.ready.scenario().steps, &asks_for_illegal_state);
        let is_meant = self.may_miss || *in_vain.is_about_illegal_state.get_or_insert_with(look);
        in_vain.calls.push((by, call, (!is_meant).then(|| (at.step.clone(), at.verb))));
    }

    /// Nothing came of a step.
    pub(in crate::scenario) fn miss(&mut self, path: &Path, verb: &str, why: &str) {
        if let Some(in_vain) = &mut self.in_vain {
            in_vain.missed.push(Miss::new(path, verb, why));
        }
    }

    /// The last step is done: what has come to nothing by now has come to nothing.
    pub(super) fn conclude(&mut self) -> Result<(), Stop> {
        let Some(mut in_vain) = self.in_vain.take() else { return Ok(()) };
        self.settle(&mut in_vain, |_| true);
        for order in &self.orders {
            if let Order::ByTheWay { path, verb, .. } = order {
                in_vain.missed.push(Miss::new(path, verb, "it was not done before the end"));
            }
        }
        for trigger in std::mem::take(&mut self.triggers).all() {
            in_vain.missed.extend(self.never_fired(trigger));
        }
        let positions = &self.ready.parsed.positions;
        in_vain.missed.sort_by_key(|miss| positions.find(&miss.path).start);
        let missed = in_vain.missed.into_iter();
        let mut missed: Vec<Unmet> = missed
            .map(|Miss { path, what, instead }| Unmet { what, instead, place: self.place(&path) })
            .collect();
        if self.regardless || self.ready.is_changed {
            for unmet in &missed {
                self.world.recorder.say(Voice::Says, &format!("Not as the file has it: {}.", unmet.what));
            }
            self.missed.append(&mut missed);
        }
        let Some(first) = missed.first().cloned() else { return Ok(()) };
        self.not_reached = missed;
        Err(Stop::Unmet(first))
    }

    /// A trigger that is left in the end. Where it had only so much time, the story says that it has lapsed.
    fn never_fired(&mut self, trigger: &Trigger) -> Option<Miss> {
        let Trigger { when, path, due, may_miss, .. } = trigger;
        let condition = &when.condition;
        let why = match (due, when.within) {
            (Some(_), _) => {
                let after = when.after.unwrap_or(Span(kafka::time::Micros::ZERO));
                format!("the run ended before it was {after} after {condition}")
            }
            (None, Some(within)) if self.world.now() < trigger.until => {
                format!("the run ended before {within} were over, and it was never so: {condition}")
            }
            (None, Some(within)) => {
                let text = format!("This was not so within {within}, and nothing is done: {condition}.");
                self.world.recorder.say(Voice::Says, &text);
                return None;
            }
            (None, None) => format!("it was never so: {condition}"),
        };
        let instead = if due.is_none() { self.watch().what_is(condition) } else { Vec::new() };
        (!may_miss).then(|| Miss { instead, ..Miss::new(path, "when", &why) })
    }
}

#[cfg(test)]
#[path = "in_vain_tests.rs"]
mod tests;
