//! One guided run: it executes steps at their times, starts and ends faults, and finally checks recovery.
//!
//! The first steps of an action run at once. Its remaining steps, which usually end a fault, either run after their
//! delays or stay *open* until the search decides to run them.
//!
//! A trial without `--guided` waits a fixed time before it checks liveness. A guided trial ends once the checks pass.

use super::root::{Root, timed};
use super::states::{Moment, Observer};
use crate::base::nodes::{Process, Status};
use crate::language::grammar::step::Step;
use crate::language::grammar::words::Role;
use crate::runner::RunResult;
use crate::runner::stepper::Stepper;
use crate::simulation::World;
use crate::trials::draw::Random;
use crate::trials::network;
use crate::trials::question::Question;
use crate::trials::random_faults::table::FaultKind;
use crate::trials::shape::node;
use crate::trials::steps::slow_link;
use crate::trials::transactions;
use crate::trials::trial::{NEVER_ENDS, PATIENCE};
use crate::trials::workload::Planned;
use kafka::collections::{Collect, SharedSort, SortedSet};
use kafka::ids::NodeId;
use kafka::time::{Micros, Time};
use std::collections::BTreeSet;
use std::sync::Arc;

/// The kinds of action.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum Action {
    /// A producer sends records.
    Write,
    /// A transactional producer makes its next call.
    Transact,
    /// An open fault ends.
    End,
    /// Leadership of a partition moves.
    MoveLeader,
    /// A partition gains or loses a replica.
    Reassign,
    /// A follower stops replicating.
    HoldReplication,
    /// A fault of a blind plan, of a kind that the profile allows.
    Fault,
    /// A fault of a KRaft controller.
    ControllerFault,
    /// A fault hits the node that reported the latest protocol event.
    HitLatestNode,
    /// The next message like a recent one is held or lost.
    Intercept,
    /// Records are deleted, up to an offset inside the log.
    DeleteRecords,
    /// A consumer starts again at the earliest offset.
    Rewind,
    /// A consumer repeatedly looks up the latest offset, while the next actions run.
    SeekToEnd,
    /// Members of the group leave or change their subscriptions.
    Resubscribe,
    /// Nothing happens before the wait.
    Wait,
    /// A client or a node acts on state that has been replaced meanwhile.
    PastReturns,
}

/// A step, and the time at which it runs.
#[derive(Clone, Debug)]
pub struct Timed {
    pub at: Time,
    /// The time of the action that the step belongs to. `None` for a step of the root's script.
    pub chosen_at: Option<Time>,
    pub step: Arc<Step>,
}

/// The steps of a finished run, from which a later run can repeat any prefix.
#[derive(Debug)]
pub struct GuidedPlan {
    /// The seed of the root.
    pub seed: u64,
    pub steps: Vec<Timed>,
    /// The number of step names and record values that the run's actions have used.
    pub names: u32,
}

/// How long a run continues after its last step before it may count as recovered.
const SHORTEST_RECOVERY: Micros = Micros::from_millis(1_200);

/// The minimum recovery time with a consumer group. It is long enough for each member to send a heartbeat.
const SHORTEST_GROUP_RECOVERY: Micros = Micros::from_millis(4_000);

/// The number of recovery checks before the scenario's final cleanup steps (`Root::ending`) run.
const OBSERVED_CHECKS: u32 = 5;

/// The time between two recovery checks during the root's ending.
const CHECK_INTERVAL: Micros = Micros::from_millis(5_000);

/// The additional recovery time after the root's ending. It is needed if an action has dropped a request, because the
/// sender then waits for the default `request.timeout.ms`.
const REQUEST_TIMEOUT: Micros = Micros::from_millis(30_000);

/// A cluster that has more events than this between two recovery checks repeats a request without a backoff.
const BUSY_EVENTS: u64 = 2_500;

/// The latency that such a cluster gets. It is less than the jitter of many plans, so it cannot prevent a recovery.
const BUSY_LATENCY_MS: u64 = 40;

const GROUP_CONVERGES: &str = "group-converges";

/// A guided run in progress. A clone continues independently from the same state.
#[derive(Clone)]
pub struct Run<'a> {
    pub root: &'a Root,
    question: &'a Question,
    stepper: Stepper<'a>,
    pub observer: Observer,
    /// The executed steps.
    pub done: Vec<Timed>,
    /// The steps that have a time, earliest first.
    pub due: Vec<Timed>,
    /// The remaining steps of each action that the search has yet to end. Only their relative times count.
    pub open: Vec<Vec<Timed>>,
    /// The kinds of fault that the run has injected.
    pub faults: BTreeSet<FaultKind>,
    names: u32,
    /// The kind of the latest action.
    pub last_action: Option<Action>,
    /// The time before which the run cannot count as recovered, because a step or a delayed message is pending.
    busy_until: Time,
}

impl<'a> Run<'a> {
    /// Starts the root's cluster, and runs its warm-up. Returns `None` if the cluster does not come up.
    pub fn boot(root: &'a Root, question: &'a Question) -> Option<Run<'a>> {
        let mut stepper = Stepper::boot(&root.validated, root.seed, PATIENCE)?;
        let booted = stepper.world().now();
        for (after, step) in &root.warm_up {
            stepper.wait(booted + *after, &mut |_, _| true);
            stepper.execute(&Arc::new(step.clone()));
        }
        let start = stepper.world().now();
        let timed = |(after, step): &Planned| Timed {
            at: start + *after,
            chosen_at: None,
            step: step.clone().into(),
        };
        Some(Run {
            root,
            question,
            stepper,
            observer: Observer::default(),
            done: Vec::new(),
            due: root.script.iter().map(timed).collect(),
            open: Vec::new(),
            faults: root.script_faults.clone(),
            names: 0,
            last_action: None,
            busy_until: start + root.script_length,
        })
    }

    pub fn world(&self) -> &World {
        self.stepper.world()
    }

    pub fn now(&self) -> Time {
        self.world().now()
    }

    /// Repeats an earlier run of the same root up to a moment. The earlier run's later steps become due.
    pub fn repeat(&mut self, plan: &GuidedPlan, moment: &Moment) {
        (self.due, self.names) = (plan.steps.clone(), plan.names);
        // To intercept a message, the run must stop before the event that sends it.
        self.advance(moment.at - Micros(u64::from(moment.message.is_some())), usize::MAX);
    }

    /// Drops the steps of the repeated run that were chosen at `from` or later. Each fault that is in progress either
    /// ends as it did in that run, or stays open.
    pub fn branch(&mut self, from: Time, random: &Random) {
        self.due.retain(|timed| timed.chosen_at.is_none_or(|at| at < from));
        let now = self.now();
        let actions: SortedSet<Time> = self.due.iter().filter_map(|timed| timed.chosen_at).collect_set();
        for action in actions.into_iter().filter(|action| *action < now) {
            if random.in_ten(8) {
                self.open.push(self.due.extract_if(.., |timed| timed.chosen_at == Some(action)).collect());
            }
        }
    }

    /// Returns a name that no step or record of the run has yet.
    pub fn new_name(&mut self) -> String {
        format!("g{}", self.new_number())
    }

    /// Returns a number that no earlier call in the run has returned.
    pub fn new_number(&mut self) -> u32 {
        self.names += 1;
        self.names
    }

    /// Starts an action. If `stays_open` is true, its delayed steps wait for [`Run::end`].
    pub fn start(&mut self, mut planned: Vec<Planned>, stays_open: bool) {
        let now = self.now();
        self.observer.forget_released();
        planned.shared_sort_by_key(|(after, _)| *after);
        let timed =
            |(after, step): Planned| Timed { at: now + after, chosen_at: Some(now), step: step.into() };
        let (first, rest): (Vec<Timed>, Vec<Timed>) =
            planned.into_iter().map(timed).partition(|it| it.at == now);
        first.into_iter().for_each(|timed| self.execute(timed));
        match stays_open && !rest.is_empty() {
            true => self.open.push(rest),
            false => self.schedule(rest),
        }
    }

    /// Runs the remaining steps of the open action `index`, starting now.
    pub fn end(&mut self, index: usize) {
        self.observer.forget_released();
        let (rest, now) = (self.open.remove(index), self.now());
        let first = rest[0].at;
        self.schedule(
            rest.into_iter().map(|timed| Timed { at: now + timed.at.since(first), ..timed }).collect(),
        );
    }

    fn schedule(&mut self, steps: Vec<Timed>) {
        self.due.extend(steps);
        self.due.shared_sort_by_key(|timed| timed.at);
    }

    fn execute(&mut self, timed: Timed) {
        let at = self.now();
        let pending = match &*timed.step {
            Step::Delay(delay) => delay.by.0,
            Step::When(when) => when.after.map_or(Micros::ZERO, |after| after.0),
            _ => Micros::ZERO,
        };
        self.busy_until = self.busy_until.max(at + pending);
        if self.stepper.execute(&timed.step) {
            self.observer.after_step(self.stepper.world());
            self.done.push(Timed { at, ..timed });
        }
    }

    /// Advances to `until`, and executes the steps that are due before then. Stops earlier after `events` protocol
    /// events, or if the run fails.
    pub fn advance(&mut self, until: Time, mut events: usize) {
        while self.now() < until && events > 0 && !self.has_failed() {
            while self.due.first().is_some_and(|timed| timed.at <= self.now()) {
                let timed = self.due.remove(0);
                self.execute(timed);
            }
            let next = self.due.first().map_or(until, |timed| timed.at.min(until));
            let Run { stepper, observer, question, .. } = self;
            stepper.wait(next, &mut |world, signals| {
                if violates(question, world) {
                    return false;
                }
                observer.on_signals(world, signals);
                events = events.saturating_sub(1);
                events > 0
            });
        }
    }

    /// Returns whether the run has violated a property that the search checks, or has reached a limit.
    pub fn has_failed(&self) -> bool {
        violates(self.question, self.world()) || self.stepper.has_reached_limit()
    }

    /// Returns how a run that has stopped early has failed. Its faults have not ended, so its liveness is not judged.
    pub fn failure_before_end(&self) -> Option<&'static str> {
        let properties = self.world().checks.violations().iter().map(|violation| violation.property);
        let limit = self.stepper.has_reached_limit().then_some(NEVER_ENDS);
        properties.chain(limit).find(|property| is_checked(self.question, property))
    }

    /// Runs the remaining steps of all actions and of the script, which ends the faults.
    pub fn end_faults(&mut self) {
        while !self.open.is_empty() {
            self.end(0);
        }
        let last = self.due.last().map_or(self.now(), |timed| timed.at);
        self.advance(last.max(self.busy_until) + Micros(1000), usize::MAX);
        // An open transaction would excuse a last stable offset that is stuck.
        let steps = [Step::Release("all".to_owned())].into_iter().chain(transactions::heal(&self.root.shape));
        self.start(steps.map(|step| (Micros::ZERO, step)).collect(), false);
    }

    /// Waits some seconds for the cluster to recover, and restarts brokers and controllers that have exited. Returns
    /// the run's result if the cluster recovers.
    pub fn await_recovery(&mut self) -> Option<RunResult> {
        let has_group = !self.root.shape.members.is_empty();
        let wait = if has_group { SHORTEST_GROUP_RECOVERY } else { SHORTEST_RECOVERY };
        for _ in 0..OBSERVED_CHECKS {
            self.restart_stopped_servers();
            self.advance(self.now() + wait, usize::MAX);
            if let Some(result) = self.result_if_recovered() {
                return Some(result);
            }
        }
        None
    }

    /// Runs the root's ending, and returns the run's result. If `may_stop_early` is true, the run ends as soon as the
    /// cluster has recovered.
    pub fn finish(&mut self, may_stop_early: bool) -> RunResult {
        let (ending, length) = timed(&self.root.ending);
        let has_dropped = self.done.iter().any(|timed| matches!(*timed.step, Step::Drop(_)));
        let chosen = self.done.iter().filter(|timed| timed.chosen_at.is_some()).map(|timed| &*timed.step);
        let cluster = &self.root.validated.scenario().cluster;
        let aftermath = network::aftermath(cluster, chosen, self.now().since(Time::ZERO));
        let end = self.now() + length + aftermath + if has_dropped { REQUEST_TIMEOUT } else { Micros::ZERO };
        if !self.has_failed() {
            self.start(ending, false);
            // A server that was paused during its shutdown exits only after the ending has resumed it.
            self.advance(end.min(self.now() + SHORTEST_RECOVERY), usize::MAX);
            self.restart_stopped_servers();
        }
        let mut may_slow_links = self.root.is_generated;
        while self.now() < end && !self.has_failed() {
            let events_before = self.world().events();
            self.advance(end.min(self.now() + CHECK_INTERVAL), usize::MAX);
            if let Some(result) = may_stop_early.then(|| self.result_if_recovered()).flatten() {
                return result;
            }
            if may_slow_links && self.world().events() - events_before > BUSY_EVENTS {
                may_slow_links = false;
                self.slow_all_links();
            }
        }
        self.stepper.result()
    }

    /// Raises the latency of all links to servers. Kafka repeats some failed requests without a backoff, such as a
    /// fetch with a stale leader epoch. In a cluster that does not recover, such a loop would be most of the work of
    /// the trial, and of each rerun that looks for its cause.
    fn slow_all_links(&mut self) {
        let servers = self.root.shape.servers();
        let clients = self.root.validated.scenario().cluster.clients.0.iter().map(|(name, _)| node(name));
        let all = clients.chain(servers.clone()).collect();
        let links = slow_link(all, servers, BUSY_LATENCY_MS, None);
        self.start(vec![(Micros::ZERO, Step::SlowLink(links))], false);
    }

    fn restart_stopped_servers(&mut self) {
        let restarts = self.stopped_servers().map(|server| (Micros::ZERO, Step::restart(server))).collect();
        self.start(restarts, false);
    }

    fn stopped_servers(&self) -> impl Iterator<Item = Role> {
        let nodes = &self.world().nodes;
        let brokers = nodes.broker_nodes().map(|(_, node)| node);
        let servers: BTreeSet<NodeId> =
            brokers.chain(nodes.controllers().map(|(node, _)| node)).collect_btree_set();
        let stopped =
            servers.into_iter().map(|node| nodes.slot(node)).filter(|slot| slot.status == Status::Down);
        stopped.map(|slot| Role::Node(slot.name.to_string()))
    }

    fn result_if_recovered(&self) -> Option<RunResult> {
        let has_group = !self.root.shape.members.is_empty();
        if self.has_failed()
            || self.stopped_servers().next().is_some()
            || has_group && !self.has_group_caught_up()
        {
            return None;
        }
        let mut result = self.stepper.result();
        // `group-converges` asks for 15 seconds without a rebalance. The search does not wait for them.
        result.violations.retain(|violation| violation.property != GROUP_CONVERGES);
        self.question.fails_by(&result).is_empty().then_some(result)
    }

    /// Returns whether no group is rebalancing, and a member has read each partition to its end. The liveness
    /// properties cannot tell this yet, because they report a stuck group only after 30 seconds.
    fn has_group_caught_up(&self) -> bool {
        let (world, shape) = (self.world(), &self.root.shape);
        let has_read = |name: &str, partition, end| {
            let process = world.nodes.find(name).map(|node| &*world.nodes.slot(node).process);
            matches!(process, Some(Process::Consumer(consumer)) if consumer.position(partition) >= Some(end))
        };
        let mut logs =
            shape.partitions.iter().filter_map(|(partition, _)| world.checks.history.get(*partition));
        !self.observer.is_rebalancing
            && logs.all(|log| {
                shape.members.iter().any(|(name, _)| has_read(name, log.partition, log.committed_end()))
            })
    }

    /// Returns the steps that have run so far, as a plan that later runs can repeat.
    pub fn plan(&self) -> GuidedPlan {
        let steps = self.done.iter().chain(&self.due).chain(self.open.iter().flatten());
        let mut steps: Vec<Timed> = steps.cloned().collect();
        // The steps of an open action have not run, whatever their time says.
        let now = self.now();
        steps[self.done.len()..].iter_mut().for_each(|timed| timed.at = timed.at.max(now));
        steps.shared_sort_by_key(|timed| timed.at);
        GuidedPlan { seed: self.root.seed, steps, names: self.names }
    }

    /// Returns the steps of a scenario that repeats the run up to now.
    pub fn scenario_steps(&self) -> Vec<Step> {
        self.stepper.steps()
    }
}

/// Returns whether a run has violated a property that the search checks.
fn violates(question: &Question, world: &World) -> bool {
    world.checks.violations().iter().any(|violation| is_checked(question, violation.property))
}

fn is_checked(question: &Question, property: &str) -> bool {
    question.properties.is_empty() || question.properties.iter().any(|name| name == property)
}
