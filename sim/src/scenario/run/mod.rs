//! One trial: a scenario, in an era, from a seed.
//!
//! 1. The cluster comes up and topics are made (`boot`): not part of the story, which begins at a round time.
//! 2. Steps are carried out in order (`verbs`); time passes only in those that wait.
//! 3. After every event: applications' answers are noted, traffic is sent when it is due, triggers whose condition holds
//!    fire, violations go into the story where they happened.
//! 4. At the end the auditor accounts for every record, and the verdict is drawn.
//!
//! A run has a budget of events and of virtual time. It ends early when a condition is not met in time, an `expect` is
//! not so, or the budget is spent ([`Unmet`], exit code 1); and when the file asks for what cannot be at that moment, such
//! as a role that nobody holds ([`Aborted`], exit code 2). A plan that was drawn is run leniently ([`realise`]): such a
//! step is passed over, and what was carried out comes back as a scenario of its own.

mod act;
pub(in crate::scenario) mod boot;
mod budget;
mod calls;
mod elsewhere;
pub(crate) mod exceptions;
mod fork;
mod groups;
mod in_vain;
pub(crate) mod internal_topics;
pub(crate) mod look;
mod operate;
mod outcome;
pub mod plan;
mod quiet;
mod result;
pub(in crate::scenario) mod sends;
pub(in crate::scenario) mod traffic;
pub(in crate::scenario) mod transforms;
mod triggers;
pub(in crate::scenario) mod watch;

pub(in crate::scenario) use act::At;
pub use budget::Budget;
use elsewhere::look_elsewhere;
pub(in crate::scenario) use elsewhere::{ONLY_A_WARNING, is_violated_as_written};
pub use fork::{Fork, Going, Gone, Keep, go};
pub(in crate::scenario) use in_vain::{InVain, Needs, may_miss};
pub use result::{Aborted, RunResult, Unmet};

use crate::checkers::Checks;
use crate::kernel::host::{follow, host};
use crate::kernel::probe::{Chore, Probe};
use crate::scenario::condition::Condition;
use crate::scenario::file::{Phases, Scenario, Ties};
use crate::scenario::plan::plan;
use crate::scenario::source::{Found, Path};
use crate::scenario::step::{Kind, Step, When};

use crate::scenario::validate::Ready;
use crate::trace::recorder::Voice;
use crate::world::{MessageRuleId, RunOptions, World};
use groups::Applications;
use kafka::command::{Delivery, OperatorError};
use kafka::era::Era;
use kafka::ids::NodeId;
use kafka::messages::list_partition_reassignments::OngoingReassignment;
use kafka::time::Time;
use operate::Order;
use quiet::Fingerprint;
use sends::{Sends, Told};
use std::collections::{BTreeSet, VecDeque};
use std::sync::Arc;
use traffic::Traffic;
use triggers::{Trigger, Triggers};
use watch::{Watch, asks_for_metrics, asks_for_quiet, asks_for_reads};

/// Why a run ends early.
pub(in crate::scenario) enum Stop {
    /// The file asks for what cannot be: exit code 2.
    Bad(Found),
    /// A condition was not met: exit code 1.
    Unmet(Unmet),
    /// Whoever looks on has seen enough.
    Enough,
}

/// Somebody who looks at the world after every event, and says whether to go on.
pub type Onlooker<'a> = &'a mut dyn FnMut(&World) -> bool;

/// Runs a scenario. `record`: whether a story will be told; it changes nothing else.
///
/// # Errors
/// If the scenario asks for what cannot be at that moment.
pub fn run(ready: &Ready, era: &Era, seed: u64, record: bool) -> Result<RunResult, Box<Aborted>> {
    let mut result = run_within(ready, era, seed, record, Budget::default())?;
    look_elsewhere(ready, era, seed, &mut result);
    Ok(result)
}

/// Runs a scenario, and measures its clients and brokers.
///
/// # Errors
/// If the scenario asks for what cannot be at that moment.
pub fn run_measured(ready: &Ready, era: &Era, seed: u64, record: bool) -> Result<RunResult, Box<Aborted>> {
    let mut result = strictly(ready, era, seed, record, |runner| runner.world.measure())?;
    look_elsewhere(ready, era, seed, &mut result);
    Ok(result)
}

/// Runs a scenario, records its story, and tells a probe what it does.
///
/// # Errors
/// If the scenario asks for what cannot be at that moment.
pub fn run_probed(
    ready: &Ready,
    era: &Era,
    seed: u64,
    probe: &Arc<Probe>,
) -> Result<RunResult, Box<Aborted>> {
    let mut result =
        strictly(ready, era, seed, true, |runner| runner.world.kernel.probe = Some(Arc::clone(probe)))?;
    look_elsewhere(ready, era, seed, &mut result);
    probe.turns_to(Chore::World);
    Ok(result)
}

/// Runs a scenario, tells its story, and keeps every moment of it. Somebody may look on.
///
/// # Errors
/// If the scenario asks for what cannot be at that moment.
pub fn run_kept<'a>(
    ready: &'a Ready,
    era: &'a Era,
    seed: u64,
    onlooker: Option<Onlooker<'a>>,
) -> Result<RunResult, Box<Aborted>> {
    let mut result = strictly(ready, era, seed, true, |runner| {
        runner.world.keep_moments();
        runner.onlooker = onlooker;
    })?;
    look_elsewhere(ready, era, seed, &mut result);
    Ok(result)
}

/// Runs a scenario on a budget.
///
/// # Errors
/// If the scenario asks for what cannot be at that moment.
pub fn run_within(
    ready: &Ready,
    era: &Era,
    seed: u64,
    record: bool,
    budget: Budget,
) -> Result<RunResult, Box<Aborted>> {
    run_prepared(ready, era, seed, record, budget, &|_| ())
}

/// Calls `prepare` on the new world, then runs the scenario: for tests of checkers.
///
/// # Errors
/// If the scenario asks for what cannot be at that moment.
pub fn run_prepared(
    ready: &Ready,
    era: &Era,
    seed: u64,
    record: bool,
    budget: Budget,
    prepare: &dyn Fn(&mut World),
) -> Result<RunResult, Box<Aborted>> {
    strictly(ready, era, seed, record, |runner| {
        runner.budget = budget;
        prepare(&mut runner.world);
    })
}

/// Runs a scenario while somebody looks on, who may end it: then nothing is said of what only the end decides.
///
/// # Errors
/// If the scenario asks for what cannot be at that moment.
pub fn run_watched<'a>(
    ready: &'a Ready,
    era: &'a Era,
    seed: u64,
    record: bool,
    onlooker: Onlooker<'a>,
) -> Result<RunResult, Box<Aborted>> {
    strictly(ready, era, seed, record, |runner| runner.onlooker = Some(onlooker))
}

/// What a run comes to that is not held to what the file expects on its way: where an `expect` is not so, or a `run_until`
/// in vain, it goes on. None if it asks for what cannot be.
pub fn run_regardless(ready: &Ready, era: &Era, seed: u64) -> Option<RunResult> {
    run_regardless_within(ready, era, seed, Budget::default())
}

/// The same on a budget: where that is spent, the run has not reached its end.
pub fn run_regardless_within(ready: &Ready, era: &Era, seed: u64, budget: Budget) -> Option<RunResult> {
    let regardless = |runner: &mut Runner<'_>| {
        (runner.regardless, runner.budget) = (true, budget);
        runner.in_vain = None;
    };
    strictly(ready, era, seed, false, regardless).ok()
}

/// Calls `set` on the runner, then runs the scenario from its beginning. What cannot be breaks it off.
fn strictly<'a>(
    ready: &'a Ready,
    era: &'a Era,
    seed: u64,
    record: bool,
    set: impl FnOnce(&mut Runner<'a>),
) -> Result<RunResult, Box<Aborted>> {
    host(seed, || {
        let mut runner = Runner::new(ready, era, seed, record);
        if ready.scenario().phases_from(seed) == Phases::Drawn {
            runner.world.draw_phases();
        }
        set(&mut runner);
        match runner.whole() {
            Some(Stop::Bad(found)) => Err(runner.abort(found, seed)),
            stopped => Ok(runner.finish(seed, stopped)),
        }
    })
}

/// Runs a plan that nobody has tried yet: a step that cannot be carried out at its moment (a restart of what is up, a
/// role that nobody holds) is passed over. Beside the result comes the realised plan: the steps that were carried out,
/// which run as a scenario to the same hash.
pub fn realise<'a>(
    ready: &'a Ready,
    era: &'a Era,
    seed: u64,
    record: bool,
    budget: Budget,
    onlooker: Option<Onlooker<'a>>,
) -> (RunResult, Scenario) {
    let going = Going { record, count_notes: true, budget, onlooker, ..Going::default() };
    let Gone { result, realised, .. } = go(ready, era, seed, going);
    (result, realised)
}

/// A run in progress.
pub(in crate::scenario) struct Runner<'a> {
    pub ready: &'a Ready,
    pub era: &'a Era,
    pub world: World,
    pub operator: NodeId,
    pub sends: Sends,
    pub traffic: Traffic,
    pub applications: Applications,
    pub message_rules: Vec<(Option<String>, MessageRuleId)>,
    /// What the operator's last command came to.
    pub operator_said: Option<Result<(), OperatorError>>,
    /// The partitions that a tool has listed last, since they move.
    pub listed: Vec<OngoingReassignment>,
    /// What the operator has yet to answer.
    pub orders: VecDeque<Order>,
    /// What has come of the steps, if anybody asks.
    pub in_vain: Option<InVain>,
    /// Whether the step that is carried out need not come to anything.
    may_miss: bool,
    /// Every reason for which the run has not reached what its file is about.
    not_reached: Vec<Unmet>,
    triggers: Triggers,
    quiet: Option<Fingerprint>,
    quiet_since: Time,
    reads_wanted: bool,
    violations_told: usize,
    budget: Budget,
    onlooker: Option<Onlooker<'a>>,
    /// Paths of the steps that were passed over, if such steps are.
    passed_over: Option<BTreeSet<String>>,
    /// Whether it goes on where the file expected something else.
    regardless: bool,
    /// Whether a condition that is not met is passed over, too; paths of those that were.
    forgiving: bool,
    unmet: BTreeSet<String>,
    missed: Vec<Unmet>,
    /// The step of the scenario that is carried out, and until when it waits.
    at_step: usize,
    waits_until: Option<Time>,
    /// Which forks are kept.
    keep: Keep,
    forks: Vec<Fork>,
}

impl<'a> Runner<'a> {
    fn new(ready: &'a Ready, era: &'a Era, seed: u64, record: bool) -> Runner<'a> {
        let plan = plan(ready, era);
        let options = RunOptions { seed, record, check: true };
        let mut world = World::new(&plan.spec, &options);
        let in_force = &ready.scenario().in_force;
        if !in_force.is_empty() {
            world.checks = Checks::new(&plan.spec, in_force);
        }
        if ready.scenario().ties == Ties::Drawn {
            world.draw_ties();
        }
        if ready.scenario().phases == Phases::Drawn {
            world.draw_phases();
        }
        if any_condition(&ready.scenario().steps, &asks_for_metrics) {
            world.measure();
        }
        Runner {
            ready,
            era,
            world,
            operator: plan.operator,
            sends: Sends::default(),
            traffic: Traffic::default(),
            applications: Applications::default(),
            message_rules: Vec::new(),
            operator_said: None,
            listed: Vec::new(),
            orders: VecDeque::new(),
            in_vain: (!may_miss(ready.scenario())).then(InVain::default),
            may_miss: false,
            not_reached: Vec::new(),
            triggers: Triggers::default(),
            quiet: any_condition(&ready.scenario().steps, &asks_for_quiet).then(Fingerprint::default),
            quiet_since: Time::ZERO,
            reads_wanted: any_condition(&ready.scenario().steps, &asks_for_reads),
            violations_told: 0,
            budget: Budget::default(),
            onlooker: None,
            passed_over: None,
            regardless: !ready.set.is_empty(),
            forgiving: false,
            unmet: BTreeSet::new(),
            missed: Vec::new(),
            at_step: 0,
            waits_until: None,
            keep: Keep::Nothing,
            forks: Vec::new(),
        }
    }

    /// From the start of the first process to the last step. Says why it ended before.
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
            self.keep_boundary();
            self.attempt(step, path.index(index), false)?;
        }
        self.at_step = ready.scenario().steps.len();
        self.keep_boundary();
        Ok(())
    }

    /// Carries out a step, and asks what comes of it. In a lenient run it is passed over if it cannot be carried out now, in a
    /// forgiving one also if its condition is not met; one that goes on regardless says so.
    fn attempt(&mut self, step: &Step, path: Path, in_trigger: bool) -> Result<(), Stop> {
        if let Step::MayMiss(step) = step {
            return self.attempt_perhaps(step, path, in_trigger);
        }
        self.may_miss = false;
        let acts = self.look_before(step, &path);
        let at = At::new(step, &path, in_trigger);
        let result = step.act(self, &at);
        self.waits_until = None;
        if acts && result.is_ok() {
            self.look_after(step, &at);
        }
        match (result, &mut self.passed_over) {
            (Err(Stop::Bad(_)), Some(passed_over)) => {
                passed_over.insert(path.to_string());
                Ok(())
            }
            (Err(Stop::Unmet(unmet)), _) => self.not_met(unmet, &path),
            (result, _) => result,
        }
    }

    /// Carries out a step of which nothing need come. If it cannot be, the story says so and goes on.
    fn attempt_perhaps(&mut self, step: &Step, path: Path, in_trigger: bool) -> Result<(), Stop> {
        self.may_miss = true;
        let result = step.act(self, &At::new(step, &path, in_trigger));
        self.may_miss = false;
        self.waits_until = None;
        match (step, self.triggers.waiting.last_mut(), self.orders.back_mut()) {
            (Step::When(_), Some(trigger), _) => trigger.may_miss = true,
            (step, _, Some(order)) if in_trigger && step.kind() == Kind::Operator => *order = Order::GivenUp,
            _ => {}
        }
        let why = match result {
            Err(Stop::Bad((_, problem))) => problem.what,
            Err(Stop::Unmet(unmet)) if self.check_budget(&path).is_ok() => unmet.what,
            result => return result,
        };
        self.world.recorder.say(Voice::Says, &format!("That comes to nothing: {why}."));
        if let Some(passed_over) = &mut self.passed_over {
            passed_over.insert(path.to_string());
        }
        Ok(())
    }

    /// A condition of a step is not met: that ends the run, unless it goes on all the same and has the means to.
    fn not_met(&mut self, unmet: Unmet, path: &Path) -> Result<(), Stop> {
        if !(self.regardless || self.forgiving) || self.check_budget(path).is_err() {
            return Err(Stop::Unmet(unmet));
        }
        if self.regardless {
            self.world.recorder.say(Voice::Says, &format!("Not as the file has it: {}.", unmet.what));
            self.missed.push(unmet);
        }
        self.unmet.insert(path.to_string());
        Ok(())
    }

    /// The scenario without the steps that were passed over and the triggers that never fired.
    fn realised(&self) -> Scenario {
        let mut gone = self.passed_over.clone().unwrap_or_default();
        gone.extend(self.triggers.all().map(|trigger| trigger.path.to_string()));
        let scenario = self.ready.scenario();
        let steps = without(&scenario.steps, &Path::default().key("steps"), &gone);
        // What is left need not do anything: it was drawn, or is about to be tried without its neighbours.
        Scenario { steps, may_miss: true, ..scenario.clone() }
    }

    fn abort(mut self, found: Found, seed: u64) -> Box<Aborted> {
        self.world.recorder.finish();
        let problem = self.ready.place(found);
        Box::new(Aborted { problem, era: self.era.clone(), seed, world: self.world })
    }

    /// Whether what cannot be carried out is passed over.
    pub fn is_lenient(&self) -> bool {
        self.passed_over.is_some()
    }

    /// What conditions are decided by.
    pub fn watch(&self) -> Watch<'_> {
        Watch { world: &self.world, sends: &self.sends, era: self.era, quiet_since: self.quiet_since }
    }

    /// The same for who has waited since `began`.
    pub fn watch_since(&self, began: Time) -> Watch<'_> {
        Watch { quiet_since: self.quiet_since.max(began), ..self.watch() }
    }

    /// Lets time pass until `until`, or until `goal` holds. Says whether it does.
    pub fn advance(
        &mut self,
        until: Time,
        path: &Path,
        goal: &dyn Fn(&Runner<'_>) -> bool,
    ) -> Result<bool, Stop> {
        let reached = self.take_events(until, path, goal);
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
            let traffic = self.traffic.next().unwrap_or(Time::NEVER);
            let due = self.triggers.next_due();
            if self.world.step_unfollowed(until.min(traffic).min(due)).is_some() {
                self.after_event()?;
                self.check_budget(path)?;
            } else if self.world.now() >= traffic {
                for (node, command) in self.traffic.due(self.world.now(), &mut self.sends) {
                    self.world.command(node, command);
                }
            } else if self.world.now() >= due {
                self.pull_triggers()?;
            } else {
                return Ok(goal(self));
            }
        }
    }

    fn after_event(&mut self) -> Result<(), Stop> {
        let now = self.world.now();
        let mut operator_said = Vec::new();
        for (node, delivery) in self.world.deliveries() {
            if self.reads_wanted {
                self.sends.on_delivery(*node, delivery);
            }
            if let Some(in_vain) = &mut self.in_vain {
                in_vain.on_delivery(*node, delivery);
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
                operator_said.push(outcome.clone());
            }
        }
        operator_said.iter().for_each(|outcome| self.on_operator(outcome));
        self.go_on_with_transforms();
        if self.quiet.as_mut().is_some_and(|before| before.has_changed(&self.world)) {
            self.quiet_since = now;
        }
        self.tell_violations();
        if let Some(onlooker) = &mut self.onlooker
            && !onlooker(&self.world)
        {
            return Err(Stop::Enough);
        }
        self.pull_triggers()?;
        self.keep_moment();
        Ok(())
    }

    /// New violations go into the story.
    fn tell_violations(&mut self) {
        let World { checks, recorder, .. } = &mut self.world;
        for violation in &checks.violations()[self.violations_told..] {
            recorder.violated(violation.at, violation.property, &violation.report);
        }
        self.violations_told = checks.violations().len();
    }

    /// Where a step stands in its file.
    pub fn place(&self, path: &Path) -> String {
        let parsed = &self.ready.parsed;
        let (line, column) = parsed.source.line_and_column(parsed.positions.find(path).start);
        format!("{}:{line}:{column}", parsed.source.name)
    }

    /// A condition that is not met ends the run.
    pub fn unmet(&self, what: String, conditions: &[Condition], path: &Path) -> Stop {
        let mut instead = Vec::new();
        for line in conditions.iter().flat_map(|condition| self.watch().what_is(condition)) {
            if !instead.contains(&line) {
                instead.push(line);
            }
        }
        // What is recorded says more: why a record is not acknowledged yet.
        let awaited = conditions.iter().flat_map(|condition| match condition {
            Condition::Acked(values) => values.0.as_slice(),
            _ => &[],
        });
        for value in awaited.filter(|value| matches!(self.watch().told(value), Some(Told::Open))) {
            if let Some(refused) = self.world.recorder.refused(value) {
                instead.push(format!("{value} was refused last: {refused}"));
            }
        }
        Stop::Unmet(Unmet { what, instead, place: self.place(path) })
    }
}

/// These steps without those whose path is in `gone`, and without triggers that have nothing left to do.
/// What is left of one that may come to nothing did not.
fn without(steps: &[Step], path: &Path, gone: &BTreeSet<String>) -> Vec<Step> {
    let mut left = Vec::new();
    for (index, step) in steps.iter().enumerate() {
        let path = path.index(index);
        match step.bare() {
            Step::When(when) => {
                let path = path.key("when");
                let steps = without(&when.steps, &path.key("do"), gone);
                if !gone.contains(&path.to_string()) && !steps.is_empty() {
                    left.push(Step::When(When { steps, ..when.clone() }));
                }
            }
            step if !gone.contains(&path.to_string()) => left.push(step.clone()),
            _ => {}
        }
    }
    left
}

/// Whether any condition of these steps is one that `is` looks for.
fn any_condition(steps: &[Step], is: &dyn Fn(&Condition) -> bool) -> bool {
    steps.iter().any(|step| {
        let within = matches!(step.bare(), Step::When(when) if any_condition(&when.steps, is));
        within || step.conditions().iter().any(is)
    })
}

/// The seed of a run: the one asked for, that of the scenario, or 0.
pub fn seed_of(ready: &Ready, asked: Option<u64>) -> u64 {
    asked.or(ready.scenario().seed).unwrap_or(0)
}

/// The era to run first: the one asked for, or the first of the verdicts.
pub fn first_era(ready: &Ready) -> &Era {
    ready.asked.as_ref().unwrap_or(&ready.eras[0])
}
