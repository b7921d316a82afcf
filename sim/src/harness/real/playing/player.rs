//! The state of the steps on a real cluster, and the means by which a step finds its nodes and waits.

use super::service_state::ServiceState;
use super::traffic::{Generator, Source};
use crate::harness::observe::fault_spans::{Faults, FaultyNodes};
use crate::harness::real::layout::NodeKind;
use crate::harness::real::running::clients::Returned;
use crate::harness::real::running::cluster::RealCluster;
use crate::harness::real::running::network::RuleId;
use crate::harness::simulated::facts::{Placements, Simulation};
use kafka::collections::{SortedMap, SortedSet};
use kafka::era::Era;
use kafka::group::OFFSETS_TOPIC;
use kafka::ids::{NodeId, TopicPartition};
use kafka::time::{Micros, Time};
use kafka::transaction::TRANSACTION_STATE_TOPIC;
use serde_json::Value;
use simulator::base::facts::MessageRuleId;
use simulator::engine::schedule::entropy::Entropy;
use simulator::language::check::validate::ValidScenario;
use simulator::language::grammar::condition::CallWord;
use simulator::language::grammar::step::{Step, When};
use simulator::language::grammar::words::Role;
use simulator::language::syntax::problem::Problem;
use simulator::language::syntax::source::Path;
use simulator::runner::Unmet;
use simulator::runner::record_styles::Styles;
use simulator::runner::step_effects::StepPlace;
use std::collections::VecDeque;
use std::io;

/// How long a step waits for a driver. The admin client gives up earlier.
pub(super) const DRIVER_PATIENCE: Micros = Micros(130_000_000);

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
    pub path: Path,
    pub allow_no_effect: bool,
    /// Its place in a list that the harness has posted.
    pub posted: Option<StepPlace>,
}

/// An admin command that a `when` step has started, and whose result is checked at the end.
pub(super) struct BackgroundCommand {
    pub id: u64,
    pub refused: Option<String>,
    pub origin: Origin,
}

/// A `when` step that has not run its steps.
pub(super) struct Trigger {
    pub when: When,
    pub origin: Origin,
    pub expires: Time,
    /// When the steps run, once the condition has held.
    pub due: Time,
}

/// The error says what is the case instead.
pub(super) type Holds = Result<(), String>;

type Goal = Box<dyn FnMut(&mut Player<'_>) -> Holds>;
type Continuation = Box<dyn FnOnce(&mut Player<'_>) -> Result<(), Stop>>;

/// A part of a step that follows its beginning.
pub(super) enum Stage {
    Sleep(Micros),
    /// The step is not reached, with the `complaint`, unless the goal holds in time.
    Until {
        goal: Goal,
        within: Micros,
        complaint: String,
    },
    Then(Continuation),
}

/// Who has given a list of steps.
pub(super) enum Owner {
    File,
    Harness(u64),
    When(Origin),
}

/// A list of steps that is being executed. While one list waits, the others continue.
pub(super) struct List {
    pub owner: Owner,
    pub steps: VecDeque<(Step, Origin)>,
    /// The current step, and what is left of it.
    pub origin: Option<Origin>,
    pub stages: VecDeque<Stage>,
    /// When the wait of the first stage ends, once it has begun.
    pub wait_ends: Option<Time>,
}

#[derive(Copy, Clone)]
pub(super) enum AnyRule {
    OfNetwork(RuleId),
    OfPrograms(MessageRuleId),
}

/// A step that waits for messages.
pub(super) struct MessageStep {
    pub name: Option<String>,
    pub rule: AnyRule,
    pub origin: Origin,
}

/// What the steps have told the application of a client.
#[derive(Default)]
pub(super) struct Application {
    /// The last commands that say how a consumer processes and what it reads. A restarted one gets them again.
    pub processing: Option<Value>,
    pub subscription: Option<Value>,
    /// The subscription that a `close` step has ended. The next process has it again.
    pub closed_subscription: Option<Value>,
    /// The last `assign` of a consumer without a group. Only a process that has died by itself gets it again.
    pub assignment: Option<Value>,
    /// The commands for its worker threads and for all its `application` steps.
    pub behaviours: Vec<Value>,
    /// The arguments for `sendOffsetsToTransaction` that a consumer had when it was last paused.
    pub positions_at_pause: Value,
    /// The transactional calls of a producer, each with the id of its command.
    pub calls: Vec<(CallWord, u64)>,
}

/// One instance of a `transform` step.
#[derive(Clone)]
pub(super) struct Transformer {
    pub consumer: NodeId,
    pub producer: NodeId,
    pub from: String,
    pub to: TopicPartition,
    pub is_running: bool,
    /// The first record of the run that the instance has not flushed.
    pub unflushed_from: usize,
    pub awaits: Option<Awaits>,
}

/// What the consumer of a `transform` waits for.
#[derive(Copy, Clone)]
pub(super) enum Awaits {
    /// A transactional call, with the id of its command.
    Call(CallWord, u64),
    /// The return of a `send()`, with the id of the command that follows it.
    Send(u64),
    Flush,
}

/// How far a real run has come.
#[derive(Copy, Clone)]
pub(crate) enum Progress {
    Starting,
    /// Steps that only print are not counted.
    Step {
        number: usize,
        of: usize,
        at: Time,
    },
    /// No step of the file is waiting, or the user's programs decide when the run ends.
    Serving {
        at: Time,
    },
}

pub(crate) struct Player<'a> {
    pub cluster: RealCluster<'a>,
    pub ready: &'a ValidScenario,
    pub era: &'a Era,
    pub(super) simulation: &'a Simulation,
    /// Those of the simulation that no step has used yet.
    pub(super) placements: Placements,
    pub(super) applications: SortedMap<NodeId, Application>,
    pub(super) transforms: Vec<Transformer>,
    pub(super) sources: Vec<Source>,
    pub(super) generator: Generator,
    pub(super) message_steps: Vec<MessageStep>,
    pub(super) triggers: Vec<Trigger>,
    /// The users whose logins fail.
    pub(super) invalid_users: SortedSet<String>,
    /// When each process that is shutting down gets killed.
    pub(super) grace_periods: SortedMap<NodeId, Time>,
    /// The names of those that were killed.
    pub(super) killed_late: SortedSet<String>,
    pub(super) lists: Vec<List>,
    /// The stages that the running step has added.
    pub(super) added_stages: Vec<Stage>,
    /// When the last step of the file has ended, and the step at which the file has stopped.
    pub file_steps_ended: Option<Time>,
    pub not_reached: Option<Unmet>,
    /// The steps of posted lists that have begun and have not failed.
    pub(super) executed: SortedSet<StepPlace>,
    pub service: ServiceState,
    pub faults: Faults,
    /// A hash of all that the condition `quiet` looks at, and since when it is the same.
    pub(super) unchanged: (u64, Time),
    /// How the effects of steps on real Kafka have differed from those in Trial.
    pub deviations: SortedSet<&'static str>,
    /// The `when` whose steps are running. They cannot wait.
    pub(super) firing: Option<Origin>,
    pub(super) background_commands: Vec<BackgroundCommand>,
    /// The steps that may have no effect, and have had none.
    pub tolerated: Vec<Unmet>,
    /// The number of commands so far that a driver answers.
    commands: u64,
    /// The number of `expect` and `run_until` steps whose conditions have held.
    pub conditions_met: u64,
    pub has_booted: bool,
    pub(super) on_progress: &'a dyn Fn(Progress),
}

impl<'a> Player<'a> {
    pub fn new(
        cluster: RealCluster<'a>,
        ready: &'a ValidScenario,
        era: &'a Era,
        simulation: &'a Simulation,
        on_progress: &'a dyn Fn(Progress),
    ) -> Player<'a> {
        Player {
            cluster,
            ready,
            era,
            simulation,
            placements: simulation.placements.clone(),
            applications: SortedMap::new(),
            transforms: Vec::new(),
            sources: Vec::new(),
            generator: Generator { styles: Styles::default(), entropy: Entropy::new(simulation.seed) },
            message_steps: Vec::new(),
            triggers: Vec::new(),
            invalid_users: SortedSet::new(),
            grace_periods: SortedMap::new(),
            killed_late: SortedSet::new(),
            lists: Vec::new(),
            added_stages: Vec::new(),
            file_steps_ended: None,
            not_reached: None,
            executed: SortedSet::new(),
            service: ServiceState::default(),
            faults: Faults::default(),
            unchanged: (0, Time::ZERO),
            deviations: SortedSet::new(),
            firing: None,
            background_commands: Vec::new(),
            tolerated: Vec::new(),
            commands: 0,
            conditions_met: 0,
            has_booted: false,
            on_progress,
        }
    }

    pub(super) fn then(&mut self, work: impl FnOnce(&mut Player<'_>) -> Result<(), Stop> + 'static) {
        self.added_stages.push(Stage::Then(Box::new(work)));
    }

    pub(super) fn then_sleep(&mut self, span: Micros) {
        self.added_stages.push(Stage::Sleep(span));
    }

    pub(super) fn then_wait_until(
        &mut self,
        what: &str,
        within: Micros,
        mut goal: impl FnMut(&mut Player<'_>) -> bool + 'static,
    ) {
        let complaint = format!("timed out after {} ms waiting until {what}", within.millis());
        let goal =
            Box::new(move |player: &mut Player<'_>| if goal(player) { Ok(()) } else { Err(String::new()) });
        self.added_stages.push(Stage::Until { goal, within, complaint });
    }

    /// Sends a command that the driver answers, and returns its id.
    pub(super) fn begin_command(&mut self, node: NodeId, mut command: Value) -> u64 {
        self.commands += 1;
        command["id"] = self.commands.into();
        self.cluster.command(node, &command);
        self.commands
    }

    /// No list continues meanwhile, so this is only for a question that a driver answers at once.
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

impl FaultyNodes for Player<'_> {
    fn with_role(&self, role: &Role) -> Option<NodeId> {
        self.find(role).ok()
    }

    fn serves(&self, node: NodeId) -> bool {
        !self.cluster.layout.kind(node).is_broker() || self.cluster.is_serving(node)
    }

    fn real_clients(&self) -> Vec<NodeId> {
        self.cluster.layout.select(|kind| kind == NodeKind::Outside)
    }
}
