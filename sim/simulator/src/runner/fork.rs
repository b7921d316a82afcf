//! Snapshots of a simulation run ([`Fork`]). A run can be resumed from a snapshot any number of times. A different
//! scenario can also be resumed from it, if that scenario starts with the same steps.
//!
//! A snapshot is taken before a scenario step, or while a step waits. A run that is resumed without changes processes
//! the same events as the original run. Snapshots have two uses:
//!
//! - Shrinking searches for a smaller scenario that still fails. Each candidate shares most steps with the failing
//!   scenario, so it resumes from the snapshot before the first step that differs.
//! - `trial why` switches to other random seeds at a snapshot, to explore alternative outcomes.
//!
//! A snapshot cannot be used for a run that starts with a different cluster, seed, Kafka release or set of clients,
//! because such a run differs from its first event on ([`Fork::is_valid_for`]).

use super::groups::Applications;
use super::in_progress::{self, Steps};
use super::operate::Order;
use super::recovery::{EarlyEnd, Passes};
use super::sends::Sends;
use super::traffic::Traffic;
use super::watch::{Watch, asks_for_quiet, asks_for_reads};
use super::{Budget, Onlooker, RunResult, Runner, Stop, Triggers, any_condition};
use crate::base::facts::MessageRuleId;
use crate::engine::kernel::host::host;
use crate::language::check::validate::ValidScenario;
use crate::language::grammar::file::Scenario;
use crate::language::grammar::step::Step;
use crate::language::grammar::step::time::PATIENCE;
use crate::language::syntax::problem::Problem;
use crate::language::syntax::source::Path;
use crate::simulation::World;
use kafka::collections::SortedMap;
use kafka::command::OperatorError;
use kafka::era::Era;
use kafka::ids::NodeId;
use kafka::messages::list_partition_reassignments::OngoingReassignment;
use kafka::time::{Micros, Time};
use std::collections::{BTreeSet, VecDeque};

/// Selects when a simulation run saves snapshots of its state ([`Fork`]). The run can later be resumed from any of
/// these snapshots.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Default)]
pub enum Keep {
    /// Keep no snapshots of the run.
    #[default]
    Nothing,
    /// Keep a snapshot of the run before each step, and one after the last step.
    Steps,
    /// Keep only the first of the snapshots of [`Keep::Steps`].
    FirstStep,
    /// Keep only the last of the snapshots of [`Keep::Steps`].
    LastStep,
    /// Keep a snapshot of the run once every this many simulated events, but only while a scenario step is waiting.
    Events(u64),
}

/// A snapshot of a run, from which the run can be resumed.
#[derive(Clone)]
pub struct Fork {
    /// The index of the next scenario step to execute. If the snapshot was taken while a step was waiting, the index of
    /// that step.
    pub step: usize,
    /// The state of the simulated cluster at the time of the snapshot.
    pub world: World,
    waits_until: Option<Time>,
    sends: Sends,
    traffic: Traffic,
    applications: Applications,
    own_clients: super::own_clients::OwnClients,
    deployments: super::Deployments,
    message_rules: Vec<(Option<String>, MessageRuleId)>,
    operator_results: SortedMap<NodeId, Result<(), OperatorError>>,
    listed: Vec<OngoingReassignment>,
    orders: VecDeque<(NodeId, Order)>,
    triggers: Triggers,
    quiet: Option<super::Fingerprint>,
    quiet_since: Time,
    violations_recorded: usize,
    skipped: Option<BTreeSet<String>>,
    unmet: BTreeSet<String>,
    unmodelled: Option<Problem>,
}

/// The options of `go`, the function that runs a randomly generated scenario from the start or from a snapshot.
#[derive(Default)]
pub struct Going<'a> {
    /// Whether to record the events of the run, so that they can be printed.
    pub record: bool,
    /// Whether to count the protocol events that nodes report, such as log truncations. The events can be counted even
    /// in a run that does not record them for printing.
    pub count_notes: bool,
    /// The resource limits of the run.
    pub budget: Budget,
    /// If true, the run skips a scenario step whose condition is not met, such as a wait that times out. If false, such
    /// a step ends the run. A step that cannot be executed at all is skipped in both cases.
    pub forgiving: bool,
    /// The snapshot of an earlier run to resume, or `None` to run from the start.
    pub from: Option<&'a Fork>,
    /// If set, the simulation switches to this random seed when it starts, or when it resumes from a snapshot.
    pub reseed: Option<u64>,
    /// Which snapshots of the run to keep for resuming it later.
    pub keep: Keep,
    /// A callback that observes the simulated cluster after every event.
    pub onlooker: Option<Onlooker<'a>>,
    /// If set, the scenario's last wait ends once the cluster is idle and this callback accepts the result.
    pub passes: Option<Passes<'a>>,
}

/// The return value of [`go`], the function that runs a randomly generated scenario from the start or from a snapshot.
pub struct Gone {
    /// The result of the run.
    pub result: RunResult,
    /// A copy of the scenario without the steps that the run could not execute. It also omits the `when` steps that
    /// were still waiting when the run ended.
    pub realised: Scenario,
    /// The JSON paths of the scenario steps that were skipped because their condition was not met. An example is a wait
    /// that timed out.
    pub unmet: BTreeSet<String>,
    /// The snapshots that were saved during the run, from which it can be resumed. The option [`Going::keep`] selects
    /// when they are saved.
    pub forks: Vec<Fork>,
    /// The number of the story's entries before each step that this run has begun, and after the last step.
    pub story_lengths: Vec<usize>,
}

/// Runs a randomly generated scenario, either from the start or from a snapshot of an earlier run ([`Fork`]). Steps
/// that cannot be executed are skipped.
///
/// # Panics
/// If the fork does not fit the scenario (see [`Fork::is_valid_for`]).
pub fn go<'a>(ready: &'a ValidScenario, era: &'a Era, seed: u64, going: Going<'a>) -> Gone {
    go_prepared(ready, era, seed, going, &|_| ())
}

/// Like [`go`]. Calls `prepare` on the simulated cluster before its first event.
pub(crate) fn go_prepared<'a>(
    ready: &'a ValidScenario,
    era: &'a Era,
    seed: u64,
    going: Going<'a>,
    prepare: &dyn Fn(&mut World),
) -> Gone {
    let steps = if going.reseed.is_some() { Steps::AfterSnapshot } else { Steps::OfScenario };
    in_progress::begin_run(ready, era, seed, steps);
    host(seed, || {
        let mut runner = match going.from {
            Some(fork) => fork.runner(ready, era),
            None => Runner::new(ready, era, seed, going.record),
        };
        prepare(&mut runner.world);
        runner.budget = going.budget;
        runner.onlooker = going.onlooker;
        runner.early_end = going.passes.map(|passes| EarlyEnd { seed, passes });
        runner.forgiving = going.forgiving;
        runner.tracker = None;
        runner.keep = going.keep;
        if going.count_notes {
            runner.world.recorder.count_notes();
        }
        in_progress::skip(runner.skipped.get_or_insert_default().iter().cloned());
        if let Some(seed) = going.reseed {
            runner.world.reseed(seed);
            runner.world.draw_ties();
        }
        let stopped = match going.from {
            Some(fork) => runner.rest(fork.step).err(),
            None => runner.whole(),
        };
        // Steps that cannot be executed are skipped, but a shrunk cluster may be unable to start.
        let stopped = stopped.map(|stop| match stop {
            Stop::Bad((path, problem)) => {
                tracing::debug!("the run cannot start: {}", problem.what);
                Stop::Unmet(super::result::Unmet {
                    what: problem.what,
                    instead: Vec::new(),
                    place: runner.place(&path),
                })
            }
            other => other,
        });
        let realised = runner.realised();
        let unmet = std::mem::take(&mut runner.unmet);
        let forks = std::mem::take(&mut runner.forks);
        let story_lengths = std::mem::take(&mut runner.story_lengths);
        Gone { result: runner.finish(seed, stopped), realised, unmet, forks, story_lengths }
    })
}

impl Fork {
    /// Returns whether the scenario `other` can be resumed from this snapshot, which was taken in a run of the scenario
    /// `of`. The caller must use the same seed and Kafka release as that run. In addition:
    ///
    /// - Both scenarios must have the same cluster, clients and simulation options, and the same steps up to the
    ///   snapshot.
    /// - If one scenario has a condition that waits for an idle cluster (`quiet`), the other must have one too.
    /// - If one has a condition on consumed records or on a transactional call's result, the other must have one too.
    ///
    /// The last two points matter because a run tracks the state for those conditions only if its scenario uses them.
    pub fn is_valid_for(&self, of: &ValidScenario, other: &ValidScenario) -> bool {
        let (a, b) = (of.scenario(), other.scenario());
        let past = self.step + usize::from(self.waits_until.is_some());
        let watched = |scenario: &Scenario| {
            (any_condition(&scenario.steps, &asks_for_quiet), any_condition(&scenario.steps, &asks_for_reads))
        };
        b.steps.len() >= past
            && a.steps[..past] == b.steps[..past]
            && a.cluster == b.cluster
            && (&a.rules, &a.also_check, a.event_order, a.phases)
                == (&b.rules, &b.also_check, b.event_order, b.phases)
            && of.names.clients == other.names.clients
            && watched(a) == watched(b)
    }

    /// Returns the snapshot for a caller that knows itself how long the current step still waits.
    pub(super) fn without_its_wait(self) -> Fork {
        Fork { waits_until: None, ..self }
    }

    /// Returns whether a scenario's `condition` is true of the simulation state saved in this snapshot.
    pub fn meets(&self, era: &Era, condition: &super::Condition) -> bool {
        let Fork { world, sends, quiet_since, .. } = self;
        Watch { world, sends, era, quiet_since: *quiet_since }.holds(condition)
    }

    /// Creates a `Runner`, which executes scenario steps, from this snapshot of an earlier run. The runner continues
    /// where the snapshot was taken.
    pub(super) fn runner<'a>(&self, ready: &'a ValidScenario, era: &'a Era) -> Runner<'a> {
        let operator = self.world.nodes.find("operator").expect("every world has an operator");
        let fork = self.clone();
        Runner {
            at_step: fork.step,
            waits_until: fork.waits_until,
            sends: fork.sends,
            traffic: fork.traffic,
            applications: fork.applications,
            own_clients: fork.own_clients,
            deployments: fork.deployments,
            message_rules: fork.message_rules,
            operator_results: fork.operator_results,
            listed: fork.listed,
            orders: fork.orders,
            triggers: fork.triggers,
            quiet: fork.quiet,
            quiet_since: fork.quiet_since,
            violations_recorded: fork.violations_recorded,
            skipped: fork.skipped,
            unmet: fork.unmet,
            unmodelled: fork.unmodelled,
            tracker: None,
            ..Runner::of_world(ready, era, fork.world, operator)
        }
    }
}

impl<'a> Runner<'a> {
    /// Continues a run that was restored from a snapshot, by executing the scenario's steps from index `from` to the
    /// end. If the snapshot was taken while step `from` was waiting, that wait is finished first.
    fn rest(&mut self, from: usize) -> Result<(), Stop> {
        let Some(until) = self.waits_until else { return self.steps(from) };
        let ready = self.ready;
        let path = Path::default().key("steps").index(from);
        let waited = match ready.scenario().steps[from].bare() {
            Step::RunUntil(wanted) => {
                let condition = &wanted.condition;
                let began = Time(until.0 - wanted.within.map_or(PATIENCE, |span| span.0).0);
                self.await_condition(condition, began, until, &path).and_then(|met| match met {
                    true => Ok(()),
                    false => Err(self.unmet(
                        "the step's condition was not met before its timeout".to_owned(),
                        std::slice::from_ref(condition),
                        &path,
                    )),
                })
            }
            _ => self.wait_until(until, &path),
        };
        self.waits_until = None;
        match waited {
            Err(Stop::Unmet(unmet)) => self.not_met(unmet, &path)?,
            waited => waited?,
        }
        self.steps(from + 1)
    }

    /// Starts a wait of duration `span` for the current scenario step, and returns the time at which the wait ends.
    /// That time is also stored, so that a run resumed from a snapshot can finish the wait.
    pub(crate) fn wait(&mut self, span: Micros) -> Time {
        let until = self.world.now() + span;
        self.waits_until = Some(until);
        until
    }

    pub(super) fn fork_between_steps(&mut self) {
        self.story_lengths.push(self.world.recorder.entries().len());
        match self.keep {
            Keep::Steps => self.forks.push(self.fork()),
            Keep::FirstStep if self.forks.is_empty() => self.forks.push(self.fork()),
            Keep::LastStep => self.forks = vec![self.fork()],
            Keep::FirstStep | Keep::Nothing | Keep::Events(_) => {}
        }
    }

    pub(super) fn fork_during_wait(&mut self) {
        if let Keep::Events(every) = self.keep
            && self.waits_until.is_some()
            && self.world.events().is_multiple_of(every)
        {
            self.forks.push(self.fork());
        }
    }

    /// Returns a runner that continues from a snapshot of this one.
    pub(super) fn copy(&self) -> Runner<'a> {
        self.fork().runner(self.ready, self.era)
    }

    pub(super) fn fork(&self) -> Fork {
        Fork {
            step: self.at_step,
            world: self.world.clone(),
            waits_until: self.waits_until,
            sends: self.sends.clone(),
            traffic: self.traffic.clone(),
            applications: self.applications.clone(),
            own_clients: self.own_clients.clone(),
            deployments: self.deployments.clone(),
            message_rules: self.message_rules.clone(),
            operator_results: self.operator_results.clone(),
            listed: self.listed.clone(),
            orders: self.orders.clone(),
            triggers: self.triggers.clone(),
            quiet: self.quiet,
            quiet_since: self.quiet_since,
            violations_recorded: self.violations_recorded,
            skipped: self.skipped.clone(),
            unmet: self.unmet.clone(),
            unmodelled: self.unmodelled.clone(),
        }
    }
}
