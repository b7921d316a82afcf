//! Runs one scenario in one Kafka release with one seed.
//!
//! 1. The module `boot` starts the cluster and creates the topics. Startup is not printed. The printed timeline of the
//!    run starts afterwards, at a virtual time that is a multiple of 5 s.
//! 2. The module `steps` executes the steps in order. Virtual time passes only in steps that wait.
//! 3. After every event, the runner stores the results that clients delivered to applications, and sends the records
//!    that are due. It fires the `when` steps whose condition holds. It adds new violations of correctness properties
//!    to the timeline.
//! 4. At the end, the runner determines what happened to every record, and computes the result of the run.
//!
//! A run can stop early in two ways:
//!
//! - [`Unmet`], exit code 1: a condition is not met in time, or an `expect` fails. A run also stops this way at its
//!   limit on events, virtual time or memory.
//! - [`Aborted`], exit code 2: a step cannot be executed. For example, it refers to the leader of a leaderless
//!   partition.
//!
//! [`realise`] runs randomly generated scenarios. It skips the steps that cannot be executed, and returns the executed
//! steps as a new scenario.

mod act;
mod backlog;
pub(crate) mod boot;
pub mod budget;
pub mod calls;
pub(crate) mod client_outcome;
pub mod compare;
pub mod conditions;
mod copies;
pub mod driven;
mod elsewhere;
mod entry;
pub mod feed;
mod feed_records;
mod fork;
pub mod goals;
mod going;
mod groups;
pub mod in_progress;
pub(crate) mod key_readers;
pub mod live;
pub mod observe;
mod operate;
mod outcome;
pub mod own_applications;
pub mod own_clients;
pub mod played;
mod quiet;
pub mod record_styles;
mod recovery;
mod restarted;
pub mod result;
pub mod sends;
mod short_states;
mod stages;
pub mod step_effects;
pub mod stepper;
pub mod steps;
pub mod topic_creation;
pub mod traffic;
pub(crate) mod transforms;
mod triggers;
mod unmet_steps;
mod unmodelled;
pub mod validation;
pub(crate) mod watch;
mod without_effect;

pub(crate) use act::At;
#[cfg(feature = "cli")]
pub use boot::started_cluster;
pub use budget::Budget;
pub use copies::Copies;
pub use entry::{
    realise, run, run_kept, run_measured, run_prepared, run_probed, run_regardless, run_regardless_within,
    run_watched, run_within, run_without_links,
};
#[cfg(feature = "cli")]
pub use entry::{realise_prepared, run_charted};
pub use fork::{Fork, Keep};
pub(crate) use going::go_prepared;
pub use going::{Continuing, Going, Gone, go};
pub(crate) use recovery::Passes;
pub use result::{Aborted, RunResult, Unmet, numbers};
pub(crate) use without_effect::{EffectTracker, Needs};

use crate::base::facts::MessageRuleId;
use crate::base::spec::WorldSpec;
use crate::checkers::Checks;
use crate::engine::kernel::host::follow;
use crate::history::unmet_steps::StepProblem;
use crate::language::check::deployments::Deployments;
use crate::language::check::names::Names;
use crate::language::check::plan::{ClusterPlan, plan};
use crate::language::check::several::{one_for_each_node, targets};
use crate::language::check::validate::ValidScenario;
use crate::language::grammar::condition::Condition;
use crate::language::grammar::file::{EventOrder, Phases, Scenario};
use crate::language::grammar::step::time::When;
use crate::language::grammar::step::{Kind, Step};
use crate::language::syntax::problem::{Found, Problem};
use crate::language::syntax::source::Path;
use crate::simulation::{RunOptions, World};
use crate::story::entry::Voice;
use crate::story::outline::Headings;
use groups::Applications;
use kafka::collections::SortedMap;
use kafka::command::{Delivery, OperatorError};
use kafka::era::Era;
use kafka::ids::NodeId;
use kafka::messages::list_partition_reassignments::OngoingReassignment;
use kafka::time::Time;
use operate::Order;
use quiet::Fingerprint;
use sends::{SendResult, Sends};
use std::collections::{BTreeSet, VecDeque};
use traffic::Traffic;
use triggers::{Trigger, Triggers};
use watch::{Watch, asks_for_metrics, asks_for_quiet, asks_for_reads};

/// The reason why a simulation run ends before the scenario's last step has completed.
pub enum Stop {
    /// A scenario step cannot be executed in the current state of the cluster, for example because it restarts a
    /// running node. The program exits with code 2.
    Bad(Found),
    /// A scenario condition was not met, such as that of an `expect` step. The program exits with code 1.
    Unmet(Unmet),
    /// The run was stopped by its [`Onlooker`] callback. That callback is called after every simulated event, and
    /// returns false to stop the run.
    Enough,
}

/// A callback that observes the simulated cluster after every event and returns whether the run should continue.
pub type Onlooker<'a> = &'a mut dyn FnMut(&World) -> bool;

/// Executes the steps of a scenario on a simulated cluster, and holds the state of that run.
pub struct Runner<'a> {
    pub ready: &'a ValidScenario,
    pub era: &'a Era,
    pub world: World,
    /// The node that runs the next admin command.
    pub operator: NodeId,
    pub sends: Sends,
    pub traffic: Traffic,
    pub applications: Applications,
    /// The calls that the code of a Rust test makes on its own clients.
    own_clients: own_clients::OwnClients,
    pub deployments: Deployments,
    /// The description of the cluster at the start of the run. It is built for the first deployment.
    pub initial_spec: Option<WorldSpec>,
    pub message_rules: Vec<(Option<String>, MessageRuleId)>,
    /// The results of admin commands that their steps have not taken yet, by operator.
    operator_results: SortedMap<NodeId, Result<(), OperatorError>>,
    /// The ongoing partition reassignments, as the admin tool most recently listed them.
    pub listed: Vec<OngoingReassignment>,
    /// The admin commands that have not completed yet, each with its operator.
    orders: VecDeque<(NodeId, Order)>,
    /// The stages that the step that is being executed has added.
    stages: Vec<stages::Stage>,
    /// Tracks whether each scenario step has an effect on the cluster, because a step without effect fails the run.
    /// `None` if this check is disabled for the run.
    pub tracker: Option<EffectTracker>,
    /// Whether the current scenario step may have no effect on the cluster without failing the run.
    allow_no_effect: bool,
    /// The scenario steps that fail the run because they had no effect on the cluster. Filled in after the last step.
    not_reached: Vec<Unmet>,
    triggers: Triggers,
    quiet: Option<Fingerprint>,
    quiet_since: Time,
    reads_wanted: bool,
    violations_recorded: usize,
    budget: Budget,
    onlooker: Option<Onlooker<'a>>,
    early_end: Option<recovery::EarlyEnd<'a>>,
    /// The JSON paths of the scenario steps that were skipped because they could not be executed. `None` if this run
    /// does not skip such steps, and is aborted by them instead.
    skipped: Option<BTreeSet<String>>,
    /// Whether the run reports an unmet scenario condition, such as a failed `expect` step, and continues. Normally an
    /// unmet condition ends the run.
    regardless: bool,
    /// If true, the run skips a scenario step whose condition is not met, such as a wait that times out. Normally such
    /// a step ends the run. The field `unmet` collects the JSON paths of the skipped steps.
    forgiving: bool,
    unmet: BTreeSet<String>,
    missed: Vec<Unmet>,
    /// Why the run of a stored file is not judged: the first line that Trial does not model.
    unmodelled: Option<Problem>,
    /// The index of the scenario step that is being executed. If that step is waiting, the next field (`waits_until`)
    /// holds the time at which its wait ends.
    at_step: usize,
    waits_until: Option<Time>,
    /// Selects when the run saves snapshots of its state, from which it can be resumed later.
    keep: Keep,
    forks: Vec<Fork>,
    story_lengths: Vec<usize>,
    /// The state that only a run for real clients has.
    live: Option<live::Live<'a>>,
    /// In a run that receives further steps, the names that the scenario and those steps define.
    pub(crate) extended_names: Option<Names>,
    /// In the run of a Rust test, the records that each consumer has received.
    received: Option<driven::received::Received>,
    /// In the run of a Rust test, the test's own code that calls clients.
    callers: Option<driven::callers::Calling>,
    /// In a run of `trial play`, what is noted for the learner.
    played: Option<Box<played::Playing>>,
}

impl<'a> Runner<'a> {
    fn new(ready: &'a ValidScenario, era: &'a Era, seed: u64, record: bool) -> Runner<'a> {
        Runner::of_plan(ready, era, seed, record, &plan(ready, era))
    }

    fn of_plan(
        ready: &'a ValidScenario,
        era: &'a Era,
        seed: u64,
        record: bool,
        plan: &ClusterPlan,
    ) -> Runner<'a> {
        let options = RunOptions { seed, record, check: true };
        let mut world = World::new(&plan.spec, &options);
        let also_check = &ready.scenario().also_check;
        if !also_check.is_empty() {
            world.checks = Checks::new(&plan.spec, also_check);
        }
        world.report_on_request(&ready.scenario().expect_notes);
        if ready.scenario().event_order == EventOrder::Drawn {
            world.draw_ties();
        }
        if ready.scenario().phases == Phases::Drawn {
            world.draw_phases();
        }
        if any_condition(&ready.scenario().steps, &asks_for_metrics) {
            world.measure();
        }
        Runner::of_world(ready, era, world, plan.operator)
    }

    fn of_world(ready: &'a ValidScenario, era: &'a Era, world: World, operator: NodeId) -> Runner<'a> {
        Runner {
            ready,
            era,
            world,
            operator,
            sends: Sends::default(),
            traffic: Traffic::default(),
            applications: Applications::default(),
            own_clients: Default::default(),
            deployments: Deployments::default(),
            initial_spec: None,
            message_rules: Vec::new(),
            operator_results: SortedMap::new(),
            stages: Vec::new(),
            listed: Vec::new(),
            orders: VecDeque::new(),
            tracker: (!ready.scenario().allow_no_effect).then(EffectTracker::default),
            allow_no_effect: false,
            not_reached: Vec::new(),
            triggers: Triggers::default(),
            quiet: any_condition(&ready.scenario().steps, &asks_for_quiet).then(Fingerprint::default),
            quiet_since: Time::ZERO,
            reads_wanted: any_condition(&ready.scenario().steps, &asks_for_reads),
            violations_recorded: 0,
            budget: Budget::default(),
            onlooker: None,
            early_end: None,
            skipped: None,
            regardless: !ready.set.is_empty(),
            forgiving: false,
            unmet: BTreeSet::new(),
            missed: Vec::new(),
            unmodelled: ready.unmodelled.clone(),
            at_step: 0,
            waits_until: None,
            keep: Keep::Nothing,
            forks: Vec::new(),
            story_lengths: Vec::new(),
            live: None,
            extended_names: None,
            received: None,
            callers: None,
            played: None,
        }
    }

    /// Starts the cluster and executes all steps. Returns the reason if the run ended early.
    fn whole(&mut self) -> Option<Stop> {
        match self.boot() {
            Ok(()) => self.steps(0).and_then(|()| self.conclude()).err(),
            Err(stop) => Some(stop),
        }
    }

    fn steps(&mut self, from: usize) -> Result<(), Stop> {
        let ready = self.ready;
        let path = Path::default().key("steps");
        for (index, step) in ready.scenario().steps.iter().enumerate().skip(from) {
            self.at_step = index;
            self.fork_between_steps();
            self.attempt(step, path.index(index), false)?;
        }
        self.at_step = ready.scenario().steps.len();
        self.fork_between_steps();
        Ok(())
    }

    /// Executes a scenario step and tracks whether it has an effect. A step that fails ends the run, except in these
    /// cases:
    ///
    /// - The step cannot be executed, and the run skips such steps, as runs of randomly generated scenarios do.
    /// - The step's condition is not met, and the runner is configured to continue anyway (see [`Self::not_met`]).
    fn attempt(&mut self, step: &Step, path: Path, in_trigger: bool) -> Result<(), Stop> {
        if let Ok(Some(each)) = one_for_each_node(step, &|role| self.each_node(role)) {
            if let Some(tracker) = &mut self.tracker {
                tracker.stands_for(&path, each.len());
            }
            let first = self.world.recorder.outline().items().len();
            return each.iter().try_for_each(|step| {
                let headings = Headings::AlsoFor { node: targets(step).join(" → "), first };
                self.with_headings(headings, |run| run.attempt(step, path.clone(), in_trigger))
            });
        }
        if let Step::AllowNoEffect(step) = step {
            return self.attempt_allowing_no_effect(step, path, in_trigger);
        }
        self.allow_no_effect = false;
        let acts = self.check_before_step(step, &path);
        let at = At::new(step, &path, in_trigger);
        let result = self.act(step, &at);
        self.waits_until = None;
        if acts && result.is_ok() {
            self.track_after_step(step, &at);
        }
        match (result, &mut self.skipped) {
            (Err(Stop::Bad((_, problem))), Some(skipped)) => {
                in_progress::skip([path.to_string()]);
                skipped.insert(path.to_string());
                self.note_impossible(&path, &problem);
                Ok(())
            }
            (Err(Stop::Unmet(unmet)), _) => self.not_met(unmet, &path),
            (result, _) => result,
        }
    }

    /// Executes a step with its stages. A live run leaves the stages to the step's list.
    fn act(&mut self, step: &Step, at: &At<'_>) -> Result<(), Stop> {
        self.check_topics(step, at.step)?;
        if step.kind() == Kind::Fault {
            self.remember_met_conditions();
        }
        if matches!(step.kind(), Kind::Fault | Kind::Operator) {
            self.world.on_intervention();
        }
        let outer = self.world.replace_linked_step(|| act::linked(step, at.step));
        let result = self.act_with_stages(step, at);
        self.world.replace_linked_step(|| outer);
        result
    }

    fn act_with_stages(&mut self, step: &Step, at: &At<'_>) -> Result<(), Stop> {
        let before = self.before_step();
        step.act(self, at).inspect_err(|_| self.stages.clear())?;
        self.note_action(step, at.step, before);
        self.fail_calls_of_ended_clients();
        if self.live.is_some() { Ok(()) } else { self.complete_stages(at.step, at.verb) }
    }

    fn say_no_effect(&mut self, why: &str, path: &Path) {
        self.world.recorder.say(Voice::Says, &format!("The step has no effect: {why}."));
        let Some(live) = &mut self.live else { return };
        match live.effects.current {
            Some(step) => live.effects.withdraw(step),
            None => {
                let place = self.place(path);
                self.world.programs.missed_steps.push(place);
            }
        }
    }

    /// Executes a scenario step that is marked as allowed to have no effect (`allow_no_effect`). If the step fails, the
    /// run prints the reason and continues.
    fn attempt_allowing_no_effect(&mut self, step: &Step, path: Path, in_trigger: bool) -> Result<(), Stop> {
        self.allow_no_effect = true;
        let result = self.act(step, &At::new(step, &path, in_trigger));
        self.allow_no_effect = false;
        self.waits_until = None;
        match (step, self.triggers.waiting.last_mut(), self.orders.back_mut()) {
            (Step::When(_), Some(trigger), _) => trigger.allow_no_effect = true,
            (step, _, Some((_, order))) if in_trigger && step.kind() == Kind::Operator => {
                *order = Order::Ignored
            }
            _ => {}
        }
        // An admin command that failed has still sent its requests, so its step does not count as skipped.
        let has_run = step.kind() == Kind::Operator && matches!(result, Err(Stop::Unmet(_)));
        let why = match result {
            Err(Stop::Bad((_, problem))) => problem.what,
            Err(Stop::Unmet(unmet)) if self.check_budget(&path).is_ok() => unmet.what,
            result => return result,
        };
        self.say_no_effect(&why, &path);
        if let Some(skipped) = self.skipped.as_mut().filter(|_| !has_run) {
            in_progress::skip([path.to_string()]);
            skipped.insert(path.to_string());
        }
        Ok(())
    }

    /// Handles a scenario step whose condition was not met. This ends the run, unless one of two flags of the runner is
    /// set: `regardless` reports the failure and continues, and `forgiving` continues without a report. A run that has
    /// reached its limit of events, virtual time or memory always ends.
    fn not_met(&mut self, unmet: Unmet, path: &Path) -> Result<(), Stop> {
        if self.check_budget(path).is_err() {
            return Err(Stop::Unmet(unmet));
        }
        self.record_unmet(&unmet, path);
        if !(self.regardless || self.forgiving) {
            return Err(Stop::Unmet(unmet));
        }
        if self.regardless {
            let problem = &unmet.what;
            let text = format!("An expectation of the scenario was not met: {problem}.");
            self.world.recorder.say(Voice::Says, &text);
            self.missed.push(unmet);
        }
        self.unmet.insert(path.to_string());
        Ok(())
    }

    /// Returns a copy of the scenario with only the steps that this run executed. The copy omits skipped steps, and
    /// `when` steps (which wait for a condition in the background) that never fired.
    fn realised(&self) -> Scenario {
        let mut gone = self.skipped.clone().unwrap_or_default();
        gone.extend(self.triggers.all().map(|trigger| trigger.path.to_string()));
        let scenario = self.ready.scenario();
        let steps = without(&scenario.steps, &Path::default().key("steps"), &gone);
        // Allow the steps of the returned scenario to have no effect (`allow_no_effect`); normally a step without
        // effect fails the run. Randomly generated steps often have no effect. Also, when a failing scenario is
        // minimised, removing one step can leave another step without an effect.
        Scenario { steps, allow_no_effect: true, ..scenario.clone() }
    }

    fn abort(mut self, found: Found, seed: u64) -> Box<Aborted> {
        self.world.recorder.finish();
        self.record_step(StepProblem::Impossible, &found.0, &found.1.what, &[]);
        let problem = self.ready.parsed.with_possible_cause(self.ready.place(found));
        Box::new(Aborted { problem, era: self.era.clone(), seed, world: self.world })
    }

    /// Returns whether this run skips a scenario step that cannot be executed, such as restarting a node that is
    /// running. If false, such a step aborts the run.
    pub fn is_lenient(&self) -> bool {
        self.skipped.is_some()
    }

    /// Returns a read-only view of the simulated cluster and of the records sent so far. Scenario conditions, such as
    /// that of an `expect` step, are evaluated against this view.
    pub fn watch(&self) -> Watch<'_> {
        Watch { world: &self.world, sends: &self.sends, era: self.era, quiet_since: self.quiet_since }
    }

    /// Returns a read-only view of the run, for evaluating the conditions of a wait that started at `began`. The
    /// `quiet` condition requires the cluster to be idle for a given time. It counts only the idle time after `began`.
    pub fn watch_since(&self, began: Time) -> Watch<'_> {
        Watch { quiet_since: self.quiet_since.max(began), ..self.watch() }
    }

    /// Runs the simulation until the virtual time `until`. Stops earlier if the predicate `goal` becomes true. Returns
    /// whether `goal` became true.
    pub fn advance(
        &mut self,
        until: Time,
        path: &Path,
        goal: &dyn Fn(&Runner<'_>) -> bool,
    ) -> Result<bool, Stop> {
        assert!(self.live.is_none(), "the owner of a live run handles its events");
        // What the applications do meanwhile does not belong to the step that waits.
        let step = self.world.replace_linked_step(|| None);
        let reached = self.take_events(until, path, goal);
        self.world.replace_linked_step(|| step);
        follow(self.world.now());
        reached
    }

    fn take_events(
        &mut self,
        until: Time,
        path: &Path,
        goal: &dyn Fn(&Runner<'_>) -> bool,
    ) -> Result<bool, Stop> {
        loop {
            if goal(self) {
                return Ok(true);
            }
            if self.world.step_unfollowed(until.min(self.next_timed_work())).is_some() {
                self.after_event()?;
                self.check_budget(path)?;
            } else if !self.do_timed_work()? {
                return Ok(goal(self));
            }
        }
    }

    /// Returns when a workload next sends records, a delayed `when` step fires, a Rust test's code makes calls, or a
    /// crashed consumer restarts.
    #[inline]
    fn next_timed_work(&self) -> Time {
        let of_applications =
            self.traffic.next().unwrap_or(Time::NEVER).min(self.applications.restarts.next());
        of_applications.min(self.triggers.next_due()).min(self.next_calls_at())
    }

    /// Does the first kind of work of [`Self::next_timed_work`] that is due. Returns whether any was.
    fn do_timed_work(&mut self) -> Result<bool, Stop> {
        let now = self.world.now();
        if self.traffic.next().is_some_and(|due| now >= due) {
            for (node, style, mut command) in self.traffic.due(now, &mut self.sends) {
                self.sends.apply_style(style, &mut command, &self.world);
                self.world.submit(node, command);
            }
        } else if now >= self.triggers.next_due() {
            self.fire_due_triggers()?;
        } else if now >= self.next_calls_at() {
            self.make_due_calls();
        } else if now >= self.applications.restarts.next() {
            self.restart_crashed_consumer();
        } else {
            return Ok(false);
        }
        Ok(true)
    }

    fn after_event(&mut self) -> Result<(), Stop> {
        let now = self.world.now();
        let mut operator_results = Vec::new();
        let has_own_values = self.received.is_some() && self.names().has_own_values;
        for (node, delivery) in self.world.deliveries() {
            if self.reads_wanted {
                self.sends.on_delivery(*node, delivery, &self.world.nodes);
            }
            if let Some(received) = &mut self.received {
                received.on_delivery(*node, delivery, has_own_values);
            }
            if let Some(feed) = self.live.as_mut().and_then(|live| live.feed.as_mut()) {
                feed.on_delivery(*node, delivery);
            }
            if let Some(tracker) = &mut self.tracker {
                tracker.on_delivery(*node, delivery);
            }
            for transform in &mut self.applications.transforms {
                transform.on_delivery(*node, delivery);
            }
            if let Delivery::Rebalanced(_) = delivery
                && let Some((member, _)) = self.to_commit(*node)
            {
                self.applications.joined.insert(*node, member);
            }
            if let Delivery::TransactionsListed(all) = delivery {
                self.applications.listed.clone_from(all);
            }
            if let Delivery::Moving(moving) = delivery {
                self.listed.clone_from(moving);
            }
            if let Delivery::Done(outcome) = delivery {
                operator_results.push((*node, outcome.clone()));
            }
        }
        if self.own_clients.is_used() {
            self.collect_results();
        }
        if let Some(received) = &mut self.received {
            received.after_event(&self.world, has_own_values);
        }
        operator_results.iter().for_each(|(operator, outcome)| self.on_operator(*operator, outcome));
        self.end_crashed_consumers()?;
        self.advance_transforms();
        if !self.world.kernel.network.idle.newly_dropped.is_empty() {
            self.report_dropped_connections();
        }
        if self.quiet.as_mut().is_some_and(|before| before.has_changed(&self.world)) {
            self.quiet_since = now;
        }
        self.record_violations();
        if self.played.is_some() {
            self.watch_goals();
        }
        self.call_onlooker()?;
        self.fire_due_triggers()?;
        self.fork_during_wait();
        Ok(())
    }

    #[inline]
    fn call_onlooker(&mut self) -> Result<(), Stop> {
        if let Some(onlooker) = &mut self.onlooker
            && !onlooker(&self.world)
        {
            return Err(Stop::Enough);
        }
        Ok(())
    }

    /// Adds each new violation of a correctness property to the printed output of the run. A violation is new if it was
    /// found after the previous call of this function.
    fn record_violations(&mut self) {
        let World { checks, recorder, .. } = &mut self.world;
        for violation in &checks.violations()[self.violations_recorded..] {
            recorder.violated(violation.at, violation.property, &violation.report);
        }
        self.violations_recorded = checks.violations().len();
    }

    /// Returns the location of a step as `file:line:column`.
    pub fn place(&self, path: &Path) -> String {
        if let Some(place) = live::place_of_posted(path) {
            return place;
        }
        let parsed = &self.ready.parsed;
        let (line, column) = parsed.source.line_and_column(parsed.positions.find(path).start);
        format!("{}:{line}:{column}", parsed.source.name)
    }

    /// Builds the error ([`Stop`]) that ends a run because the scenario's `conditions` were not met. The error also
    /// describes the actual state of the cluster.
    pub fn unmet(&self, what: String, conditions: &[Condition], path: &Path) -> Stop {
        let mut instead = Vec::new();
        for line in conditions.iter().flat_map(|condition| self.watch().what_is(condition)) {
            if !instead.contains(&line) {
                instead.push(line);
            }
        }
        // The step may be waiting for the acknowledgement of records that are still pending. Show the error with which
        // each of them was last rejected. That error is known only if the run keeps a history of its events.
        let awaited = conditions.iter().flat_map(|condition| match condition {
            Condition::Acked(values) => values.0.as_slice(),
            _ => &[],
        });
        for value in awaited.filter(|value| matches!(self.watch().result_of(value), Some(SendResult::Open))) {
            if let Some(refused) = self.world.recorder.refused(value) {
                instead
                    .push(format!("the most recent rejection of record {value} had this error: {refused}"));
            }
        }
        Stop::Unmet(Unmet { what, instead, place: self.place(path) })
    }
}

/// Returns a copy of the scenario steps `steps`, with some steps removed. `gone` holds the JSON paths of the steps to
/// remove. A `when` step is also removed if none of its nested steps remain. The copy drops each step's
/// `allow_no_effect` flag (which allows the step to have no effect).
fn without(steps: &[Step], path: &Path, gone: &BTreeSet<String>) -> Vec<Step> {
    steps.iter().enumerate().filter_map(|(index, step)| rest_of(step, &path.index(index), gone)).collect()
}

/// Returns what is left of one step without the steps that are `gone`.
fn rest_of(step: &Step, path: &Path, gone: &BTreeSet<String>) -> Option<Step> {
    match step.bare() {
        Step::When(when) => {
            let path = path.key("when");
            let steps = without(&when.steps, &path.key("do"), gone);
            let is_left = !gone.contains(&path.to_string()) && !steps.is_empty();
            is_left.then(|| Step::When(When { steps, ..when.clone() }))
        }
        _ if gone.contains(&path.to_string()) => None,
        // An admin command that is allowed to fail stays so, because its failure would otherwise end the run.
        bare if bare.kind() == Kind::Operator => Some(step.clone()),
        bare => Some(bare.clone()),
    }
}

/// Returns whether any condition in `steps`, including those nested in `when` steps, matches the predicate `is`.
fn any_condition(steps: &[Step], is: &dyn Fn(&Condition) -> bool) -> bool {
    steps.iter().any(|step| {
        let within = matches!(step.bare(), Step::When(when) if any_condition(&when.steps, is));
        within || step.conditions().iter().any(is)
    })
}

/// Returns the random seed for a run. The requested seed `asked` takes precedence over the seed in the scenario file.
/// The default is 0.
pub fn seed_of(ready: &ValidScenario, asked: Option<u64>) -> u64 {
    asked.or(ready.scenario().seed).unwrap_or(0)
}

/// Returns the Kafka release to run first: the release that the user requested, else the first release for which the
/// scenario file gives an expected result.
pub fn first_era(ready: &ValidScenario) -> &Era {
    ready.asked.as_ref().unwrap_or(&ready.eras[0])
}
