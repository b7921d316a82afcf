//! The cluster under test: nodes, disks, network and clocks, and everything that can be done to them.

pub mod control_plane;
pub mod facts;
pub mod faults;
pub mod nodes;
pub mod phases;
pub mod spec;
mod to_files;

pub use facts::{DiskFault, EventId, MessageFate, MessageMatch, MessageRuleId, Side, Survives};

use crate::checkers::Checks;
use crate::kernel::changes::{Changes, LooksAt};
use crate::kernel::hash::RunningHash;
use crate::kernel::machine::Machine;
use crate::kernel::{Kernel, Pending, Scheduler, Scratch};
use crate::metrics::Metrics;
use crate::moments::{Moments, Scene};
use crate::net::Network;
use crate::outages::Outages;
use crate::trace::recorder::Recorder;
use kafka::admin::Operator;
use kafka::broker::Broker;
use kafka::command::Command;
use kafka::consumer::Consumer;
use kafka::ids::NodeId;
use kafka::producer::Producer;
use kafka::quorum::server::ControllerServer;
use kafka::raft::{QuorumConfig, Voter, voters};
use kafka::time::{Micros, Time};
use kafka::zookeeper::ZooKeeper;
use nodes::{NodeSlot, Nodes, Process, Status};
use spec::{NodeKind, NodeSpec, WorldSpec};
use std::sync::Arc;

/// How a run is watched. None of it changes the hash.
#[derive(Clone, Debug)]
pub struct RunOptions {
    /// The trial's seed. Seed 0 is calm: fixed latency, no jitter.
    pub seed: u64,
    /// Whether notes and messages are recorded for a story.
    pub record: bool,
    /// Whether properties are checked.
    pub check: bool,
}

/// One world. Cloning it is cheap: everything large is shared until written.
#[derive(Clone)]
pub struct World {
    /// The processes.
    pub nodes: Nodes,
    /// The properties.
    pub checks: Checks,
    /// What happened, for the story.
    pub recorder: Recorder,
    /// What clients and brokers measure, if anybody wants to know.
    pub metrics: Metrics,
    /// How long partitions were without a leader, or short of in-sync replicas.
    pub outages: Outages,
    /// What everything was at every moment, if anybody wants to know.
    pub moments: Option<Box<Moments>>,
    /// Whether the seed decides where processes are in their periods when the story begins.
    phases_are_drawn: bool,
    /// Everything else: queue, network, machines, hash.
    pub(crate) kernel: Kernel,
}

/// Why a run stopped before its condition was met.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum Stopped {
    /// Virtual time ran out.
    TimeOut,
    /// The event budget ran out.
    EventBudget,
    /// Nothing will ever happen again.
    Idle,
}

impl World {
    /// Whether a process is busy with nothing: a loop that changes nothing and waits for nothing.
    pub fn spins(&self, node: NodeId) -> bool {
        self.kernel.machines[usize::from(node.0)].spin.is_some()
    }

    /// A world in which nothing has happened yet. Nodes start as [`spec::NodeSpec::starts_at`] says.
    pub fn new(spec: &WorldSpec, options: &RunOptions) -> World {
        let brokers: Vec<NodeId> = (0..spec.nodes.len())
            .filter(|index| spec.nodes[*index].kind.is_broker())
            .map(|index| NodeId(index as u16))
            .collect();
        let quorum = quorum(spec);
        World::with_processes(spec, options, |node, node_spec| {
            process(node, node_spec, &brokers, quorum.as_ref())
        })
    }

    /// A world of processes that need not be Kafka's: `make` gives each node its own, before it has started.
    pub fn with_processes(
        spec: &WorldSpec,
        options: &RunOptions,
        make: impl Fn(NodeId, &NodeSpec) -> Process,
    ) -> World {
        let count = spec.nodes.len();
        assert!(count <= usize::from(u16::MAX), "a node's id has 16 bits");
        let mut scheduler = Scheduler::new(count, options.seed);
        let mut machines = Vec::with_capacity(count);
        let mut slots = Vec::with_capacity(count);
        let quorum = quorum(spec);
        for (index, node_spec) in spec.nodes.iter().enumerate() {
            let node = NodeId(index as u16);
            let process = Arc::new(make(node, node_spec));
            let mut machine = Machine::new(Arc::clone(&process), spec);
            if let Some(quorum) = quorum.as_ref().filter(|quorum| quorum.has_dynamic_voters()) {
                format(node, quorum, spec, &mut machine);
            }
            machines.push(machine);
            if node_spec.starts_at != Time::NEVER {
                scheduler.schedule(node_spec.starts_at, 0, EventId::default(), Pending::Start(node));
            }
            slots.push(NodeSlot {
                name: node_spec.name.as_str().into(),
                era: node_spec.era.clone(),
                status: Status::Down,
                life: 0,
                process,
            });
        }
        let mut network = Network::new(count, &spec.network);
        let apart = |index: &usize| matches!(spec.nodes[*index].kind, NodeKind::Controller(..));
        network.rules.controllers = (0..count).filter(apart).map(|index| NodeId(index as u16)).collect();
        World {
            nodes: Nodes { slots, now: Time::ZERO, agreed: quorum.map(|_| Arc::default()) },
            checks: if options.check { Checks::new(spec, &[]) } else { Checks::none(spec) },
            recorder: Recorder::new(options.record),
            metrics: Metrics::default(),
            outages: Outages::default(),
            moments: None,
            phases_are_drawn: false,
            kernel: Kernel {
                scheduler,
                network,
                machines,
                hash: RunningHash::default(),
                step_cost: spec.step_cost,
                check: options.check,
                events: 0,
                cause: EventId::default(),
                delivered_records: 0,
                changes: Changes::default(),
                probe: None,
                scratch: Scratch::default(),
            },
        }
    }

    /// Puts another process in the place of one that has not started yet, made of it: for tests of checkers.
    ///
    /// # Panics
    /// If it has started.
    pub fn replace_process(&mut self, node: NodeId, make: impl FnOnce(&Process) -> Process) {
        let slot = &mut self.nodes.slots[usize::from(node.0)];
        assert_eq!(slot.life, 0, "{} has started already", slot.name);
        slot.process = Arc::new(make(&slot.process));
        self.kernel.machines[usize::from(node.0)].pristine = Arc::clone(&slot.process);
    }

    /// From now on simultaneous events come in an order drawn from the seed, so that exploration sees both. A channel is never
    /// reordered.
    pub fn draw_ties(&mut self) {
        self.kernel.scheduler.draw_ties();
    }

    /// From now on everything is drawn from another seed: another future of the same past.
    pub fn reseed(&mut self, seed: u64) {
        self.kernel.scheduler.reseed(seed);
    }

    /// The event that caused the one that was acted on last.
    pub fn cause(&self) -> EventId {
        self.kernel.cause
    }

    /// Virtual time.
    pub fn now(&self) -> Time {
        self.nodes.now
    }

    /// How many events have been acted on.
    pub fn events(&self) -> u64 {
        self.kernel.events
    }

    /// Grows with every change of these parts of it. Who looks at nothing else need not look again while it is the same.
    #[inline]
    pub(crate) fn version(&self, looks_at: LooksAt) -> u64 {
        // Every write to ZooKeeper is among the kernel's changes.
        self.kernel.changes.of(looks_at) + self.nodes.agreed.as_ref().map_or(0, |agreed| agreed.version())
    }

    /// From now on metrics are kept. It changes no hash.
    pub fn measure(&mut self) {
        self.metrics.keep(&self.nodes);
    }

    /// When the story begins, its moments are kept, with their metrics. It changes no hash.
    pub fn keep_moments(&mut self) {
        self.measure();
        self.moments = Some(Box::default());
    }

    /// What keeps moments, and what it looks at.
    pub(crate) fn scene(&mut self) -> Option<(&mut Moments, Scene<'_>)> {
        let World { moments, nodes, metrics, recorder, .. } = self;
        Some((moments.as_deref_mut()?, Scene { nodes, metrics, names: recorder.names() }))
    }

    /// Whether anybody wants to be told facts.
    #[inline]
    pub(crate) fn is_watched(&self) -> bool {
        self.recorder.is_on() || self.metrics.is_on()
    }

    /// Nothing is checked from now on: to measure what checking costs.
    pub fn stop_checking(&mut self) {
        self.checks.stop();
    }

    /// Nothing is hashed from now on: to measure what hashing costs.
    pub fn stop_hashing(&mut self) {
        self.kernel.hash.mute();
    }

    /// The hash over every event so far.
    pub fn hash(&self) -> u64 {
        self.kernel.hash.value()
    }

    /// What applications and operators were told in the last event.
    pub fn deliveries(&self) -> &[(NodeId, kafka::command::Delivery)] {
        &self.kernel.scratch.deliveries
    }

    /// How many records have been returned to consumers, for the benchmark.
    pub fn delivered_records(&self) -> u64 {
        self.kernel.delivered_records
    }

    /// The CPU time that a node has taken so far.
    pub fn cpu_time(&self, node: NodeId) -> Micros {
        self.kernel.machines[usize::from(node.0)].cpu
    }

    /// The wall clock of a node, as it would read it now.
    pub fn wall_clock(&self, node: NodeId) -> kafka::time::Timestamp {
        self.kernel.machines[usize::from(node.0)].clock.read(self.nodes.now)
    }

    /// The disk of a node.
    pub fn disk(&self, node: NodeId) -> &crate::disk::SimDisk {
        &self.kernel.machines[usize::from(node.0)].disk
    }

    /// How many connections there are, half-open ones included.
    pub fn connections(&self) -> usize {
        self.kernel.network.connection_count()
    }

    /// How much is on its way: packets, commands and time-outs.
    pub fn pending(&self) -> usize {
        self.kernel.scheduler.queue.len()
    }

    /// Gives a node a command, now. A process that is down does not hear it.
    pub fn command(&mut self, node: NodeId, command: Command) {
        let now = self.nodes.now;
        let cause = self.kernel.scheduler.cause;
        self.kernel.scheduler.schedule(now, 0, cause, Pending::Command(node, Box::new(command)));
    }

    /// Gives a node a command at a later time: what a workload is made of. A time that is past means now.
    pub fn command_at(&mut self, at: Time, node: NodeId, command: Command) {
        let key = self.kernel.scheduler.key(at.max(self.nodes.now), 0);
        self.kernel.scheduler.calendar.add(key, node, command);
    }
}

/// The quorum of controllers, if there are any.
fn quorum(spec: &WorldSpec) -> Option<Arc<QuorumConfig>> {
    let voter = |(index, node): (usize, &NodeSpec)| match &node.kind {
        NodeKind::Controller(id, _) => Some(Voter::fixed(*id, NodeId(index as u16))),
        NodeKind::Combined(config) => Some(Voter::fixed(config.id, NodeId(index as u16))),
        _ => None,
    };
    let voters: Vec<Voter> = spec.nodes.iter().enumerate().filter_map(voter).collect();
    let config = QuorumConfig { features: spec.features.clone(), ..QuorumConfig::new(voters) };
    (!config.voters.is_empty()).then(|| Arc::new(config))
}

/// Formats the disk of a controller that votes from the beginning.
fn format(node: NodeId, quorum: &QuorumConfig, spec: &WorldSpec, machine: &mut Machine) {
    let is_first =
        |voter: &&Voter| spec.initial_controllers.is_empty() || spec.initial_controllers.contains(&voter.id);
    let on_its_disk = |voter: &Voter| Voter { directory: voters::first_directory(voter.id), ..*voter };
    let first: Vec<Voter> = quorum.voters.iter().filter(is_first).map(on_its_disk).collect();
    if let Some(own) = first.iter().find(|voter| voter.node == node) {
        voters::format(own.id, &first, &mut machine.disk).expect("a new disk works");
        machine.disk.take_cost();
    }
}

/// The process that a specification asks for.
fn process(node: NodeId, spec: &NodeSpec, brokers: &[NodeId], quorum: Option<&Arc<QuorumConfig>>) -> Process {
    let era = spec.era.clone();
    match &spec.kind {
        NodeKind::ZooKeeper => Process::ZooKeeper(ZooKeeper::new()),
        NodeKind::Broker(config) | NodeKind::Combined(config) => {
            let config = (**config).clone();
            Process::Broker(Box::new(match quorum {
                Some(quorum) => Broker::in_quorum(config, era, node, quorum),
                None => Broker::new(config, era, node),
            }))
        }
        NodeKind::Controller(id, config) => {
            let quorum = quorum.expect("it is one of them");
            let server = ControllerServer::new(*id, (**config).clone(), Arc::clone(quorum), era);
            Process::Controller(Box::new(server))
        }
        NodeKind::Producer(config) => {
            Process::Producer(Box::new(Producer::new(config.clone(), era, brokers.to_vec())))
        }
        NodeKind::Consumer(config) => {
            Process::Consumer(Box::new(Consumer::new(config.clone(), era, brokers.to_vec())))
        }
        NodeKind::Operator => Process::Operator(Box::new(match quorum {
            Some(_) => Operator::in_quorum(era, brokers.to_vec()),
            None => Operator::new(era, brokers.to_vec()),
        })),
    }
}
