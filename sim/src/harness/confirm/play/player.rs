//! Executes the steps of a scenario in order, and lets virtual time pass in those that wait.

use super::traffic::{Source, Style};
use crate::harness::confirm::layout::{NodeId, only_prints};
use crate::harness::confirm::real::clients::Returned;
use crate::harness::confirm::real::cluster::RealCluster;
use crate::harness::confirm::real::network::RuleId;
use crate::harness::simulated::facts::{Placements, Simulation};
use kafka::era::Era;
use kafka::group::OFFSETS_TOPIC;
use kafka::time::{Micros, Time};
use kafka::transaction::TRANSACTION_STATE_TOPIC;
use serde_json::Value;
use simulator::scenarios::condition::{CallWord, Condition};
use simulator::scenarios::problem::Problem;
use simulator::scenarios::run::Unmet;
use simulator::scenarios::several::one_for_each_node;
use simulator::scenarios::source::Path;
use simulator::scenarios::step::{Kind, PATIENCE, Step, When};
use simulator::scenarios::validate::ValidScenario;
use simulator::scenarios::words::Role;
use std::collections::BTreeMap;
use std::io;
use std::rc::Rc;

/// How long a step waits for a driver. The admin client gives up earlier.
const DRIVER_PATIENCE: Micros = Micros(130_000_000);

/// Why the steps cannot continue.
pub(super) enum Stop {
    /// Real Kafka has not done what the scenario expects. The place is empty until the step is known.
    NotReached(Unmet),
    /// The run has failed, and says nothing about Kafka.
    Failed(Problem),
}

pub(super) fn not_reached(what: String) -> Stop {
    Stop::NotReached(Unmet { what, instead: Vec::new(), place: String::new() })
}

impl From<Problem> for Stop {
    fn from(problem: Problem) -> Stop {
        Stop::Failed(problem)
    }
}

impl From<io::Error> for Stop {
    fn from(error: io::Error) -> Stop {
        Stop::Failed(Problem::new(format!("the real run has failed: {error}")))
    }
}

/// Where a step is written, and whether it may have no effect.
#[derive(Clone)]
pub(super) struct Origin {
    path: Path,
    may_miss: bool,
}

/// An admin command that a `when` step has started, and whose result is checked at the end.
pub(super) struct BackgroundCommand {
    pub id: u64,
    pub refused: Option<String>,
    pub origin: Origin,
}

/// A `when` step that has not run its steps.
struct Trigger {
    when: When,
    origin: Origin,
    expires: Time,
    /// When the steps run, once the condition has held.
    due: Time,
}

/// A step `hold`, `delay` or `drop`.
pub(super) struct MessageStep {
    pub name: Option<String>,
    pub rule: RuleId,
    pub origin: Origin,
}

/// What the steps have told the application of a client.
#[derive(Default)]
pub(super) struct Application {
    /// The last commands that say how a consumer processes and what it reads. A restarted one gets them again.
    pub processing: Option<Value>,
    pub subscription: Option<Value>,
    /// The arguments for `sendOffsetsToTransaction` that a consumer had when it was last paused.
    pub positions_at_pause: Value,
    pub style: Option<Rc<Style>>,
    /// The transactional calls of a producer, each with the id of its command.
    pub calls: Vec<(CallWord, u64)>,
}

pub(crate) struct Player<'a> {
    pub cluster: RealCluster<'a>,
    pub(super) ready: &'a ValidScenario,
    pub(super) era: &'a Era,
    pub(super) simulation: &'a Simulation,
    /// Those of the simulation that no step has used yet.
    pub(super) placements: Placements,
    pub(super) applications: BTreeMap<NodeId, Application>,
    pub(super) sources: Vec<Source>,
    pub(super) message_steps: Vec<MessageStep>,
    triggers: Vec<Trigger>,
    /// The `when` whose steps are running. They cannot wait.
    pub(super) firing: Option<Origin>,
    pub(super) background_commands: Vec<BackgroundCommand>,
    /// The steps that may have no effect, and have had none.
    pub tolerated: Vec<Unmet>,
    /// The number of commands so far that a driver answers.
    commands: u64,
    /// The number of `expect` and `run_until` steps whose conditions have held.
    pub conditions_met: u64,
}

impl<'a> Player<'a> {
    pub fn new(
        cluster: RealCluster<'a>,
        ready: &'a ValidScenario,
        era: &'a Era,
        simulation: &'a Simulation,
    ) -> Player<'a> {
        Player {
            cluster,
            ready,
            era,
            simulation,
            placements: simulation.placements.clone(),
            applications: BTreeMap::new(),
            sources: Vec::new(),
            message_steps: Vec::new(),
            triggers: Vec::new(),
            firing: None,
            background_commands: Vec::new(),
            tolerated: Vec::new(),
            commands: 0,
            conditions_met: 0,
        }
    }

    /// Starts the cluster and plays all steps. Returns the step that was not reached, or has had no effect.
    pub fn play(&mut self) -> Result<Option<Unmet>, Problem> {
        match self.boot() {
            Ok(()) => {}
            Err(Stop::Failed(problem)) => return Err(problem),
            Err(Stop::NotReached(unmet)) => {
                return Err(Problem::new(format!("real Kafka has not started: {}", unmet.what)));
            }
        }
        match self.steps(&self.ready.scenario().steps, &Path::default().key("steps")) {
            Ok(()) => Ok(self.step_without_effect()),
            Err(Stop::NotReached(unmet)) => Ok(Some(unmet)),
            Err(Stop::Failed(problem)) => Err(problem),
        }
    }

    fn place(&self, path: &Path) -> String {
        let parsed = &self.ready.parsed;
        let (line, column) = parsed.source.line_and_column(parsed.positions.find(path).start);
        format!("{}:{line}:{column}", parsed.source.name)
    }

    /// Returns a step that must have an effect, and has had one only in the simulation.
    fn step_without_effect(&mut self) -> Option<Unmet> {
        let mut idle = Vec::new();
        // A step for several nodes has one rule for each.
        for rules in self.message_steps.chunk_by(|one, next| one.origin.path == next.origin.path) {
            if !rules.iter().any(|step| self.cluster.network.has_matched(step.rule)) {
                idle.push((&rules[0].origin, "no message has matched the step".to_owned()));
            }
        }
        for trigger in &self.triggers {
            idle.push((&trigger.origin, "the steps of `when` have never run".to_owned()));
        }
        for command in &self.background_commands {
            let complaint = match self.cluster.clients.returned.get(&command.id) {
                Some(returned) => returned.complaint(command.refused.as_deref()),
                None => Some("the admin command has not returned".to_owned()),
            };
            idle.extend(complaint.map(|what| (&command.origin, what)));
        }
        for (origin, what) in idle {
            let unmet = Unmet { what, instead: Vec::new(), place: self.place(&origin.path) };
            if origin.may_miss || self.ready.scenario().may_miss {
                self.tolerated.push(unmet);
            } else if !self.simulation.without_effect.contains(&unmet.place) {
                return Some(unmet);
            }
        }
        None
    }

    fn steps(&mut self, steps: &[Step], list: &Path) -> Result<(), Stop> {
        for (index, step) in steps.iter().enumerate().filter(|(_, step)| !only_prints(step.bare())) {
            let origin = Origin { path: list.index(index), may_miss: matches!(step, Step::MayMiss(_)) };
            let text = serde_json::to_string(step.bare()).expect("a step can be written");
            self.cluster.log(format_args!("── {text}"));
            let each = one_for_each_node(step, &|role| self.each_node(role))?;
            for step in each.unwrap_or_else(|| vec![step.clone()]) {
                match self.step(step.bare(), &origin) {
                    // With a place, the step that has failed is that of a `when` during this one.
                    Err(Stop::NotReached(unmet)) if unmet.place.is_empty() => {
                        let unmet = Unmet { place: self.place(&origin.path), ..unmet };
                        if !origin.may_miss {
                            return Err(Stop::NotReached(unmet));
                        }
                        self.tolerated.push(unmet);
                    }
                    other => other?,
                }
            }
        }
        Ok(())
    }

    /// Returns the nodes of a rack or a list by their names, because a fault of one can change the roles of the others.
    fn each_node(&self, several: &Role) -> Result<Vec<Role>, Problem> {
        let mut nodes = Vec::new();
        for role in self.ready.names.each_node(several)? {
            let named =
                self.find(&role).map_or(role, |node| Role::Node(self.cluster.layout.name(node).to_owned()));
            if !nodes.contains(&named) {
                nodes.push(named);
            }
        }
        Ok(nodes)
    }

    fn step(&mut self, step: &Step, origin: &Origin) -> Result<(), Stop> {
        use Step::{Close, PauseReading, PollAgain, ReadOn, StopPolling, Unsubscribe};
        let now = self.cluster.now();
        match step {
            Step::RunFor(span) => self.run_until(now + span.0),
            Step::Skip(skip) => self.run_until(now + skip.span.0),
            Step::RunUntil(until) => {
                let within = until.within.map_or(PATIENCE, |span| span.0);
                self.require(
                    &until.condition,
                    within,
                    &format!("timed out after {} ms waiting until", within.millis()),
                )
            }
            Step::Expect(all) => {
                self.require(&Condition::All(all.0.clone()), Micros::ZERO, "expectation not met:")
            }
            Step::When(when) => {
                let expires = when.within.map_or(Time::NEVER, |span| now + span.0);
                self.triggers.push(Trigger {
                    when: when.clone(),
                    origin: origin.clone(),
                    expires,
                    due: Time::NEVER,
                });
                Ok(())
            }
            StopPolling(_) | PollAgain(_) | PauseReading(_) | ReadOn(_) | Close(_) | Unsubscribe(_) => {
                self.use_client(step, &origin.path)
            }
            _ => match step.kind() {
                Kind::Application => self.use_client(step, &origin.path),
                Kind::Operator => self.operate(step),
                _ => self.inject(step, origin),
            },
        }
    }

    fn require(&mut self, condition: &Condition, within: Micros, complaint: &str) -> Result<(), Stop> {
        let condition = Condition::All(condition.in_era(self.era));
        let mut last = Ok(());
        self.wait(self.cluster.now() + within, &mut |player| {
            last = player.evaluate(&condition);
            last.is_ok()
        })?;
        if let Err(actual) = last {
            let what = format!("{complaint} {condition}");
            return Err(Stop::NotReached(Unmet { what, instead: vec![actual], place: String::new() }));
        }
        self.conditions_met += 1;
        Ok(())
    }

    pub(super) fn run_until(&mut self, until: Time) -> Result<(), Stop> {
        self.wait(until, &mut |_| false).map(drop)
    }

    /// Lets time pass until `goal` holds, but at most until `until`. Returns whether it holds.
    pub(super) fn wait(
        &mut self,
        until: Time,
        goal: &mut dyn FnMut(&mut Self) -> bool,
    ) -> Result<bool, Stop> {
        loop {
            if goal(self) {
                return Ok(true);
            }
            if self.cluster.now() >= until {
                return Ok(false);
            }
            self.send_due_records();
            let timers = self
                .sources
                .iter()
                .map(|source| source.next)
                .chain(self.triggers.iter().map(|trigger| trigger.due));
            self.cluster.advance(timers.fold(until, Time::min))?;
            self.fire_triggers()?;
        }
    }

    pub(super) fn send_due_records(&mut self) {
        for source in &mut self.sources {
            while source.turns_left > 0 && source.next <= self.cluster.now() {
                source.take_turn(&mut self.cluster);
            }
        }
        self.sources.retain(|source| source.turns_left > 0);
    }

    fn fire_triggers(&mut self) -> Result<(), Stop> {
        for mut trigger in std::mem::take(&mut self.triggers) {
            let is_waiting = trigger.due == Time::NEVER && self.cluster.now() <= trigger.expires;
            if is_waiting && self.evaluate(&trigger.when.condition).is_ok() {
                trigger.due = self.cluster.now() + trigger.when.after.map_or(Micros::ZERO, |span| span.0);
            }
            if trigger.due > self.cluster.now() {
                self.triggers.push(trigger);
                continue;
            }
            let may_miss = trigger.origin.may_miss
                || trigger.when.steps.iter().any(|step| matches!(step, Step::MayMiss(_)));
            let outer = self.firing.replace(Origin { may_miss, ..trigger.origin.clone() });
            let result = self.steps(&trigger.when.steps, &trigger.origin.path.key("when").key("do"));
            self.firing = outer;
            result?;
        }
        Ok(())
    }

    /// Sends a command that the driver answers, and returns its id.
    pub(super) fn begin_command(&mut self, node: NodeId, mut command: Value) -> u64 {
        self.commands += 1;
        command["id"] = self.commands.into();
        self.cluster.command(node, &command);
        self.commands
    }

    pub(super) fn await_command(&mut self, node: NodeId, command: Value) -> Result<Returned, Stop> {
        let id = self.begin_command(node, command);
        self.wait(self.cluster.now() + DRIVER_PATIENCE, &mut |player| {
            player.cluster.clients.returned.contains_key(&id)
        })?;
        let returned = self.cluster.clients.returned.remove(&id);
        returned.ok_or_else(|| {
            not_reached(format!("the call of {} has not returned", self.cluster.layout.name(node)))
        })
    }

    /// Returns the node that has a role at this moment.
    pub(super) fn find(&self, role: &Role) -> Result<NodeId, String> {
        let cluster = &self.cluster;
        let coordinator = |topic, id| cluster.leader(cluster.metadata.coordinator_partition(topic, id)?);
        let node = match role {
            Role::Node(name) => cluster.layout.find(name),
            Role::Leader(partition) => cluster.leader(*partition),
            Role::Follower(partition, index) => cluster.metadata.state(*partition).and_then(|state| {
                let followers = state.replicas.iter().filter(|broker| **broker != state.leader);
                followers
                    .filter_map(|broker| cluster.layout.with_id(*broker))
                    .filter(|node| cluster.is_running(*node))
                    .nth(*index)
            }),
            Role::Controller => cluster.controller(),
            Role::GroupCoordinator(group) => coordinator(OFFSETS_TOPIC, group),
            Role::TransactionCoordinator(id) => coordinator(TRANSACTION_STATE_TOPIC, id),
            Role::Rack(_) | Role::List(_) => None,
        };
        node.ok_or_else(|| format!("there is no {role} at this moment"))
    }

    pub(super) fn running(&self, role: &Role) -> Result<NodeId, Stop> {
        let node = self.find(role).map_err(not_reached)?;
        if !self.cluster.is_running(node) {
            return Err(not_reached(format!("{} is down", self.cluster.layout.name(node))));
        }
        Ok(node)
    }

    pub(super) fn client_setting(&self, node: NodeId, name: &str) -> Option<&'a str> {
        let client = self.ready.names.client(self.cluster.layout.name(node))?;
        client.spec.settings.get(name).map(|value| value.0.as_str())
    }
}
