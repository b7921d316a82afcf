//! Trial's side of `trial confirm`: runs a scenario, and collects what the real run is compared with.

use super::session::Session;
use crate::harness::plan::Setup;
use crate::harness::run_history::facts::{Facts, FinalLogs, LogRecord, Read, Tally};
use crate::harness::run_history::failover::Failovers;
use kafka::collections::{SortedMap, SortedSet};
use kafka::command::{ClientError, Delivery};
use kafka::consumer::membership::RebalanceEvent;
use kafka::era::Era;
use kafka::ids::{NodeId, Offset, TopicPartition};
use kafka::time::Time;
use simulator::base::nodes::{Process, Status};
use simulator::history::accounts::audit::AuditedRecord;
use simulator::history::accounts::ledger::Outcome;
use simulator::history::accounts::share_fates::Fate;
use simulator::language::check::validate::ValidScenario;
use simulator::language::grammar::exceptions;
use simulator::language::grammar::step::Step;
use simulator::language::syntax::problem::Problem;
use simulator::runner::observe::ClusterView;
use simulator::runner::{RunResult, run_watched};
use simulator::simulation::World;
use std::collections::VecDeque;

/// The replicas with which each partition was created, once for each time.
pub(crate) type Placements = SortedMap<TopicPartition, VecDeque<Vec<i32>>>;

#[derive(Default)]
pub(crate) struct Simulation {
    pub facts: Facts,
    /// Kafka places replicas and elects its first controller at random, so the real run takes both from here.
    pub placements: Placements,
    pub first_controller: Option<String>,
    /// The seed and the nodes of the clients, from which the real run derives the same keys and tombstones.
    pub seed: u64,
    pub client_nodes: SortedMap<String, NodeId>,
    /// The places of the steps that have had no effect.
    pub without_effect: Vec<String>,
    existing: SortedSet<TopicPartition>,
    /// The records that the running process of each consumer has read.
    polled: SortedMap<NodeId, Polled>,
    assignments_version: u64,
    failovers: Failovers,
}

#[derive(Default)]
struct Polled {
    life: u32,
    /// The last record that was read at each offset.
    records: SortedMap<(TopicPartition, i64), Read>,
}

impl Simulation {
    /// The run ends early once it has passed the time `limit`.
    ///
    /// # Errors
    /// If a step cannot be executed.
    pub fn run(ready: &ValidScenario, era: &Era, seed: u64, limit: Time) -> Result<Simulation, Problem> {
        let mut simulation = Simulation { seed, ..Simulation::default() };
        let mut on_event = |world: &World| {
            simulation.note_placements(world);
            simulation.note_deliveries(world);
            simulation.note_controller(world);
            world.now() <= limit
        };
        let result = run_watched(ready, era, seed, false, &mut on_event)?;
        simulation.note_clients(ready, &result.world);
        simulation.add_sends(&ready.scenario().steps, &result);
        simulation.add_final_state(ready, &result);
        if result.in_vain {
            simulation.without_effect.extend(result.not_reached.into_iter().map(|step| step.place));
        } else {
            simulation.facts.not_reached = result.unmet;
        }
        simulation.facts.violated = result.verdict.violates;
        Ok(simulation)
    }

    /// Only starts the cluster of a service, whose validated scenario is `ready`.
    pub fn of_start(setup: &Setup, ready: &ValidScenario) -> Result<Simulation, Problem> {
        let mut simulation = Simulation { seed: setup.seed, ..Simulation::default() };
        let session = Session::start(setup, ready, &|_| (), &|_, _| ())?;
        simulation.note_placements(session.world());
        simulation.note_clients(ready, session.world());
        Ok(simulation)
    }

    fn note_clients(&mut self, ready: &ValidScenario, world: &World) {
        for client in &ready.names.clients {
            let node = world.nodes.find(&client.name).expect("a client is a node");
            self.client_nodes.insert(client.name.clone(), node);
        }
    }

    fn note_placements(&mut self, world: &World) {
        if self.first_controller.is_none() {
            self.first_controller =
                world.nodes.active_controller().map(|(node, _)| world.nodes.name(node).to_owned());
        }
        let metadata = world.nodes.control_plane();
        // With ZooKeeper, a partition gets its state after its assignment.
        let version = metadata.assignments_version() + metadata.partition_states_version();
        if std::mem::replace(&mut self.assignments_version, version) == version {
            return;
        }
        let existing = SortedSet::from_iter(metadata.partitions());
        for partition in existing.difference(&self.existing) {
            let replicas = metadata.assignment(*partition).iter().map(|broker| broker.0).collect();
            self.placements.entry(*partition).or_default().push_back(replicas);
        }
        self.existing = existing;
    }

    fn note_controller(&mut self, world: &World) {
        if world.nodes.has_zookeeper() {
            return;
        }
        if let Some((node, epoch)) = world.nodes.active_controller() {
            self.failovers.on_controller(node, epoch.0, world.now());
        }
        if let Some(node) = self.failovers.controller()
            && world.nodes.slot(node).status == Status::Down
        {
            self.failovers.on_end_of_process(node, world.now());
        }
    }

    fn note_deliveries(&mut self, world: &World) {
        for (node, delivery) in world.deliveries() {
            let name = || world.nodes.name(*node).to_owned();
            match delivery {
                Delivery::Polled { partition, batches, from, position, .. } => {
                    let consumed = self.facts.consumers.entry(name()).or_default();
                    let life = world.nodes.slot(*node).life;
                    let polled = self.polled.entry(*node).or_default();
                    if polled.life != life {
                        *polled = Polled { life, records: SortedMap::new() };
                        consumed.reads_of_ended_processes = consumed.reads.len();
                    }
                    for record in LogRecord::all_of(batches) {
                        if (*from..*position).contains(&record.offset) && !record.is_marker() {
                            let read = record.as_read(*partition);
                            polled.records.insert((read.partition, read.offset), read.clone());
                            consumed.reads.push(read);
                        }
                    }
                }
                Delivery::Worked(range) => {
                    let offsets = (range.partition, range.from.0)..(range.partition, range.to.0);
                    let records = self.polled.entry(*node).or_default().records.range(offsets);
                    let consumed = self.facts.consumers.entry(name()).or_default();
                    consumed.processed.extend(records.map(|(_, read)| read.clone()));
                }
                Delivery::Rebalanced(RebalanceEvent::Assigned(_)) => {
                    self.facts.consumers.entry(name()).or_default().assigned_at = Some(world.now());
                }
                Delivery::Rebalanced(RebalanceEvent::Refused(error)) => {
                    let class = exceptions::class(ClientError::Kafka(*error), &world.nodes.slot(*node).era);
                    self.note_exception(world, *node, &class);
                }
                Delivery::Rebalanced(RebalanceEvent::Threw(_)) => {
                    self.note_exception(world, *node, "an exception in a rebalance");
                }
                Delivery::OffsetOutOfRange { position: Offset::NONE, .. } => {
                    self.note_exception(world, *node, "NoOffsetForPartitionException");
                }
                Delivery::OffsetOutOfRange { .. } => {
                    self.note_exception(world, *node, "OffsetOutOfRangeException")
                }
                Delivery::LogTruncated { .. } => self.note_exception(world, *node, "LogTruncationException"),
                _ => {}
            }
        }
    }

    fn note_exception(&mut self, world: &World, node: NodeId, exception: &str) {
        if matches!(&*world.nodes.slot(node).process, Process::Consumer(consumer) if consumer.has_ended()) {
            self.facts
                .uncaught
                .entry(world.nodes.name(node).to_owned())
                .or_insert_with(|| exception.to_owned());
        }
    }

    fn add_sends(&mut self, steps: &[Step], result: &RunResult) {
        let values = named_values(steps);
        let positions = SortedMap::from_iter(
            values.iter().enumerate().map(|(position, value)| (value.as_str(), position)),
        );
        // The audit knows a batch by its first value. The others follow that value in the scenario.
        let add = |tally: &mut Tally, record: &AuditedRecord| match positions.get(&*record.name) {
            Some(first) => tally.named.extend(values[*first..].iter().take(record.count as usize).cloned()),
            None => tally.generated += record.count,
        };
        for record in result.audit.records.all() {
            match record.result.outcome() {
                Outcome::Acked(..) => add(&mut self.facts.acknowledged, &record),
                Outcome::Failed(..) => add(&mut self.facts.failed, &record),
                Outcome::Open => {}
            }
        }
        for (record, _) in result.audit.losses() {
            add(&mut self.facts.lost, record);
        }
        self.facts.longest_wait = result.longest_wait.map(|(_, wait)| wait);
    }

    fn add_final_state(&mut self, ready: &ValidScenario, result: &RunResult) {
        let view = ClusterView(&result.world);
        let nodes = &result.world.nodes;
        self.facts.hash = result.hash;
        self.facts.ended = result.ended;
        self.facts.without_controller = self.failovers.longest(result.ended);
        let refused = result.world.all_failed_logins();
        self.facts.refused_logins = refused.map(|(user, count)| (user.to_owned(), count)).collect();
        let killed = result.world.killed_after_grace_period.iter();
        self.facts.killed_late = killed.map(|node| nodes.name(*node).to_owned()).collect();
        for (name, consumed) in &mut self.facts.consumers {
            let node = nodes.find(name).expect("a consumer is a node");
            consumed.owned = view.owned(node).to_vec();
            if self.polled.get(&node).is_some_and(|polled| polled.life != nodes.slot(node).life) {
                consumed.reads_of_ended_processes = consumed.reads.len();
            }
            let Some(group) = ready.names.group_of(name) else { continue };
            for partition in SortedSet::from_iter(consumed.reads.iter().map(|read| read.partition)) {
                if let Some(offset) = result.world.checks.accounts().committed_offset(group, partition) {
                    self.facts.committed.insert((group.to_owned(), partition), offset.0);
                }
            }
        }
        for partition in nodes.control_plane().partitions() {
            if kafka::coordinator::is_internal(partition.topic.name()) {
                continue;
            }
            let mut logs =
                FinalLogs { leader: view.leader(partition).map(|id| view.name(id)), ..FinalLogs::default() };
            logs.isr = view
                .state(partition)
                .iter()
                .flat_map(|(state, _)| &state.isr)
                .map(|broker| broker.0)
                .collect();
            for node in view.assigned(partition).iter().filter_map(|broker| nodes.broker_node(*broker)) {
                let records = LogRecord::all_of(&view.batches_on_disk(node, partition));
                logs.replicas.insert(nodes.name(node).to_owned(), records);
            }
            self.facts.partitions.insert(partition, logs);
        }
        for account in &result.audit.shares {
            let counts = Fate::ALL.map(|fate| (fate, account.count(|entry| entry.fate == fate)));
            self.facts.shares.insert((account.group.to_string(), account.partition), counts.into());
        }
    }
}

fn named_values(steps: &[Step]) -> Vec<String> {
    let mut values = Vec::new();
    for step in steps {
        match step.bare() {
            Step::Produce(produce) => values.extend(produce.named().cloned()),
            Step::When(when) => values.extend(named_values(&when.steps)),
            _ => {}
        }
    }
    values
}
