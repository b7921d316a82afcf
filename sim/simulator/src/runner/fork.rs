//! Snapshots of a simulation run ([`Fork`]). A run can be resumed from a snapshot any number of times. A different
//! scenario can also be resumed from it, if that scenario starts with the same steps.
//!
//! A snapshot is taken before a scenario step, or while a step waits. A run that is resumed without changes processes
//! the same events as the original run. Snapshots have two uses:
//!
//! - A changed scenario resumes from a snapshot before its first changed step ([`super::copies`]).
//! - `trial why` and the search for a cause switch to other random seeds at a snapshot, to explore other outcomes.
//!
//! A snapshot cannot be used for a run that starts with a different cluster, seed, Kafka release or set of clients,
//! because such a run differs from its first event on ([`Fork::is_valid_for`]).

use super::groups::Applications;
use super::operate::Order;
use super::sends::Sends;
use super::traffic::Traffic;
use super::watch::{Watch, asks_for_metrics, asks_for_quiet, asks_for_reads};
use super::{Runner, Stop, Triggers, any_condition};
use crate::base::facts::MessageRuleId;
use crate::language::check::internal_topics::Uses;
use crate::language::check::names::Names;
use crate::language::check::validate::ValidScenario;
use crate::language::grammar::file::Scenario;
use crate::language::grammar::step::Step;
use crate::language::grammar::step::time::PATIENCE;
use crate::language::syntax::problem::Problem;
use crate::language::syntax::source::Path;
use crate::simulation::World;
use kafka::collections::SortedMap;
use kafka::command::OperatorError;
use kafka::coordinator::is_internal;
use kafka::era::Era;
use kafka::ids::NodeId;
use kafka::messages::list_partition_reassignments::OngoingReassignment;
use kafka::time::{Micros, Time};
use std::collections::{BTreeSet, VecDeque};

/// The least number of events between two snapshots of [`Keep::Spaced`]. Each snapshot makes the run copy every process
/// that it changes afterwards.
const LEAST_SPACING: u64 = 1_000;

/// Selects when a simulation run saves snapshots of its state ([`Fork`]). The run can later be resumed from any of
/// these snapshots.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Default)]
pub enum Keep {
    /// Keep no snapshots of the run.
    #[default]
    Nothing,
    /// Keep a snapshot of the run before each step, and one after the last step.
    Steps,
    /// Keep a few of the snapshots of [`Keep::Steps`], so that a run can continue near any moment of this one.
    Spaced,
    /// Keep only the snapshot before the step with this index.
    BeforeStep(usize),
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

impl Fork {
    /// Returns whether the scenario `other` can be resumed from this snapshot, which was taken in a run of the scenario
    /// `of`. The caller must use the same seed and Kafka release as that run. In addition:
    ///
    /// - Both scenarios must have the same cluster, start and options, and the same steps up to the snapshot.
    /// - Both or neither must have a condition on an idle cluster (`quiet`), on consumed records or the result of a
    ///   transactional call, and on metrics. A run tracks the state for those only if its scenario uses them.
    pub fn is_valid_for(&self, of: &ValidScenario, other: &ValidScenario) -> bool {
        let (a, b) = (of.scenario(), other.scenario());
        let past = self.step + usize::from(self.is_waiting());
        let watched = |scenario: &Scenario| {
            [asks_for_quiet, asks_for_reads, asks_for_metrics]
                .map(|asks| any_condition(&scenario.steps, &asks))
        };
        b.steps.len() >= past
            && a.steps[..past] == b.steps[..past]
            && a.cluster == b.cluster
            && (&a.rules, &a.also_check, a.event_order, a.phases)
                == (&b.rules, &b.also_check, b.event_order, b.phases)
            && start_alike(&of.names, &other.names)
            && watched(a) == watched(b)
    }

    /// Returns whether the snapshot was taken during a step, and not between two.
    pub(super) fn is_waiting(&self) -> bool {
        self.waits_until.is_some()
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
    pub(super) fn into_runner<'a>(self, ready: &'a ValidScenario, era: &'a Era) -> Runner<'a> {
        let operator = self.world.nodes.find("operator").expect("every world has an operator");
        Runner {
            at_step: self.step,
            waits_until: self.waits_until,
            sends: self.sends,
            traffic: self.traffic,
            applications: self.applications,
            own_clients: self.own_clients,
            deployments: self.deployments,
            message_rules: self.message_rules,
            operator_results: self.operator_results,
            listed: self.listed,
            orders: self.orders,
            triggers: self.triggers,
            quiet: self.quiet,
            quiet_since: self.quiet_since,
            violations_recorded: self.violations_recorded,
            skipped: self.skipped,
            unmet: self.unmet,
            unmodelled: self.unmodelled,
            tracker: None,
            ..Runner::of_world(ready, era, self.world, operator)
        }
    }
}

/// Returns whether two scenarios start with the same nodes and internal topics. Any step can add one of those.
fn start_alike(one: &Names, other: &Names) -> bool {
    fn internal_topics(names: &Names) -> impl Iterator<Item = &String> {
        names.undeclared_topics.keys().filter(|topic| is_internal(topic))
    }
    (&one.brokers, &one.clients, &one.added_nodes) == (&other.brokers, &other.clients, &other.added_nodes)
        && Uses::at_start(one) == Uses::at_start(other)
        && internal_topics(one).eq(internal_topics(other))
}

impl<'a> Runner<'a> {
    /// Continues a run that was restored from a snapshot, by executing the scenario's steps from index `from` to the
    /// end. If the snapshot was taken while step `from` was waiting, that wait is finished first.
    pub(super) fn rest(&mut self, from: usize) -> Result<(), Stop> {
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
            Keep::LastStep => self.forks = vec![self.fork()],
            Keep::BeforeStep(step) if step == self.at_step => self.forks.push(self.fork()),
            Keep::Spaced if self.is_far_from_last_fork() => self.forks.push(self.fork()),
            Keep::BeforeStep(_) | Keep::Spaced | Keep::Nothing | Keep::Events(_) => {}
        }
    }

    /// The spacing grows with the run, so that a long one has few snapshots too.
    fn is_far_from_last_fork(&self) -> bool {
        let last = self.forks.last().map_or(0, |fork| fork.world.events());
        self.world.events() >= last + LEAST_SPACING.max(last / 4)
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
        self.fork().into_runner(self.ready, self.era)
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
