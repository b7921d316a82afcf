//! Replays a recording of transactions on a real cluster.
//!
//! 1. The two internal topics have one partition each. They are created before the first step, with the recorded
//!    coordinators as their preferred leaders.
//! 2. A named producer is kept from one recorded step to the next. The replay waits for the result of each producer
//!    call, unless the call is marked `not_awaited`. The result of such a call is compared in the next step.
//! 3. A step is complete when the registered brokers are exactly the running brokers, and nothing has changed for a
//!    second. New consumers then read all partitions from the beginning. They read in a copy of the simulated
//!    cluster, so that reading does not affect later steps.

use super::answers::or_nothing;
use super::cluster::{ISOLATION_LEVELS, QUIET, latency, named_producer, reader_name};
use super::facts::{About, Facts, NOTHING};
use super::file::{Recording, Step};
use super::operation::Operation;
use super::operation_transactions::TransactionOperation;
use super::play::{PATIENCE, Player};
use super::race::{BUSIER, Race, ReadTime, SLOWER, has_delayed_effects};
use super::transaction_facts::ReaderShown;
use super::transaction_state::Asked;
use super::{observe, observe_quorum, observe_transactions};
use bytes::Bytes;
use kafka::command::{
    Delivery, NodeCommand, Placement, ProducerRecord, SendId, StartAt, TransactionCall, TransactionCommand,
};
use kafka::common::znode::ReplicaAssignment;
use kafka::config::BrokerConfig;
use kafka::ids::{BrokerId, Offset, Topic, TopicPartition};
use kafka::log::records::CONTROL;
use kafka::messages::ApiKey;
use kafka::messages::offset_commit::OffsetCommitPartition;
use kafka::messages::txn_offset_commit::ConsumerGroupMetadata;
use kafka::time::Micros;
use simulator::base::facts::{MessageFate, MessageMatch, MessageRuleId, Side};
use simulator::base::nodes::{Process, Status};
use simulator::engine::packet::Direction;
use simulator::language::check::internal_topics::{InternalTopic, of_groups, of_transactions};
use simulator::language::grammar::exceptions;
use simulator::runner::observe::ClusterView;
use simulator::simulation::World;
use std::collections::{BTreeMap, BTreeSet};

/// How long the simulator waits at most until the registered brokers are exactly the running brokers.
const EXPECTATION: Micros = Micros::from_millis(30_000);
/// An optional extra wait before the simulated cluster is compared with a recording of a real cluster. The real
/// cluster's state may have been read late.
const LATER: Micros = Micros::from_millis(5000);
/// When a recording is replayed, a consumer is assumed to have read all records once it has received nothing for this
/// long.
const READING: Micros = Micros::from_millis(2000);

/// The first version of OffsetFetch with which a consumer requires stable offsets (KIP-447).
const REQUIRES_STABLE: i16 = 7;

/// Returns the brokers that may have been the first controller of the real ZooKeeper cluster, most likely first.
///
/// If the recording names the controller, only that broker is returned. Recordings of transactions do not name it. For
/// those, the list has the first broker that is never stopped, followed by every broker that is stopped at some point.
pub(super) fn first_controllers(recording: &Recording) -> Vec<i32> {
    let shown = recording.steps.iter().find_map(|step| step.then.as_ref()?.facts.get(&About::Controller));
    let shown = shown.and_then(|id| id.parse().ok()).filter(|id| recording.brokers.contains(id));
    if recording.coordinators.is_none() || !recording.controllers.is_empty() || shown.is_some() {
        return vec![shown.unwrap_or(recording.brokers[0])];
    }
    let stopped = recording.operations().flat_map(|done| match &done.operation {
        Operation::Kill(ids) | Operation::Shutdown(ids) => ids.as_slice(),
        _ => &[],
    });
    let stopped = BTreeSet::from_iter(stopped.copied());
    let (last, mut first): (Vec<i32>, Vec<i32>) =
        recording.brokers.iter().partition(|id| stopped.contains(*id));
    first.truncate(1);
    first.into_iter().chain(last).collect()
}

impl Player<'_> {
    /// Creates `__transaction_state` and `__consumer_offsets`. Their leaders are the brokers that were the coordinators
    /// on the recorded real cluster.
    pub(super) fn make_coordinators(&mut self) {
        let Some(coordinators) = self.recording.coordinators else { return };
        let brokers = &self.recording.brokers;
        let config = BrokerConfig::new(&self.recording.era, BrokerId(brokers[0]), &self.recording.settings);
        let config =
            config.expect("the settings in a recording were already validated when the file was read");
        let count = brokers.len() as i16;
        let topics = [
            (of_transactions(&config, count), coordinators.transactions),
            (of_groups(&config, count), coordinators.groups),
        ];
        for (InternalTopic { name, replicas, settings, .. }, leader) in topics {
            let others = brokers.iter().filter(|id| **id != leader);
            let replicas = std::iter::once(&leader).chain(others).take(replicas.max(1) as usize);
            let replicas = replicas.map(|id| BrokerId(*id)).collect();
            let assigned = ReplicaAssignment { replicas, ..ReplicaAssignment::default() };
            self.operate(NodeCommand::CreateTopic {
                topic: Topic::new(name),
                placement: Placement::Assigned(BTreeMap::from([(0, assigned)])),
                settings: settings.into_iter().collect(),
            });
        }
        self.wait_until_stable(QUIET);
        self.watched.ends = observe_transactions::ends(&self.world);
    }

    pub(super) fn step_of_transactions(&mut self, step: &Step, race: &Race) -> Facts {
        self.run_for(race.later + race.phase);
        self.shape(race.slow, latency(self.recording) + SLOWER, BUSIER);
        let mut results = Facts::new();
        for (index, done) in step.operations.iter().enumerate() {
            let asked = self.world.now();
            if let Some(answer) = self.operation(&done.operation, race) {
                results.insert(About::Told(index), answer);
            }
            self.run_for(Micros(done.took.0.saturating_sub(self.world.now().since(asked).0)));
        }
        let is_fault = step.operations.iter().any(|done| has_delayed_effects(&done.operation));
        let is_patient = is_fault && race.read_time == ReadTime::Stable;
        self.wait_until_stable(if is_patient { QUIET + QUIET } else { QUIET });
        if race.read_time == ReadTime::Later {
            self.run_for(LATER);
        }
        self.shape(race.slow, latency(self.recording), 1);
        self.observe_transactions();
        results
    }

    /// Runs the simulated cluster until it is stable. The registered brokers must be exactly the running ones, and the
    /// state must be unchanged for the duration `quiet`.
    fn wait_until_stable(&mut self, quiet: Micros) {
        let is_known = |player: &Player<'_>| {
            let look = ClusterView(&player.world);
            player.recording.brokers.iter().all(|id| {
                let is_up = player.world.nodes.slot(player.broker(*id)).status == Status::Up;
                is_up == look.is_registered(BrokerId(*id))
            })
        };
        self.until(EXPECTATION, &is_known);
        let until = self.world.now() + PATIENCE;
        let (mut last, mut since) = (observe_quorum::activity_snapshot(&self.world), self.world.now());
        while self.world.now() < until && self.world.now() < since + quiet {
            self.run_for(super::play::CHECK_INTERVAL);
            let is = observe_quorum::activity_snapshot(&self.world);
            if is != last {
                (last, since) = (is, self.world.now());
            }
        }
    }

    fn observe_transactions(&mut self) {
        let mut shown = observe_transactions::shown(&self.world, self.watched.ends);
        shown.readers = read(&self.world);
        self.watched.ends = observe_transactions::ends(&self.world);
        let mut found = shown.facts(&mut self.watched.baselines);
        observe::alive(&self.world, &mut found);
        found.extend(self.committed());
        self.watched.shown = found;
    }

    /// Returns the simulated cluster's committed offsets for the groups and partitions that appear in the real
    /// cluster's recording.
    ///
    /// From Kafka 2.5, returns `TimeoutException` instead if an open transaction has a pending offset commit for one of
    /// those partitions. A real consumer would retry its OffsetFetch request until it timed out (KIP-447).
    fn committed(&self) -> Facts {
        let seen = self.recording.steps.iter().filter_map(|step| step.then.as_ref());
        let asked: BTreeSet<&About> = seen.flat_map(|then| then.facts.keys()).collect();
        let versions = [&self.recording.era, &self.recording.client_era]
            .map(|era| ApiKey::OffsetFetch.newest_version(era.release).unwrap_or(0));
        let asks_again = versions.iter().all(|version| *version >= REQUIRES_STABLE);
        let look = ClusterView(&self.world);
        let mut found = Facts::new();
        for about in asked {
            let About::Committed(group, of) = about else { continue };
            let is_open = |pending: &BTreeMap<TopicPartition, _>| pending.contains_key(of);
            let is_unstable =
                look.group(group).is_some_and(|(_, group)| group.pending_txn_offsets.values().any(is_open));
            if is_unstable && asks_again {
                return Facts::from([(About::CommittedOffsets, "TimeoutException".to_owned())]);
            }
            let offset = look.committed(group, *of);
            found.insert(about.clone(), offset.map_or(NOTHING.to_owned(), |offset| offset.to_string()));
        }
        found
    }

    /// Performs a transaction operation. Returns its result, if it has one.
    pub(super) fn transaction(&mut self, operation: &TransactionOperation) -> Option<String> {
        match operation {
            TransactionOperation::Producer { name, settings } => {
                let node = self
                    .world
                    .nodes
                    .find(&named_producer(name, settings))
                    .expect("every producer has a node");
                self.world.kill(node);
                self.world.restart(node);
                self.watched.producers.insert(name.clone(), node);
                None
            }
            TransactionOperation::HoldMarkers(brokers) => {
                for broker in brokers {
                    let matches = MessageMatch {
                        api: Some(ApiKey::WriteTxnMarkers),
                        side: Side::Request,
                        from: None,
                        to: Some(self.broker(*broker)),
                        count: None,
                    };
                    let rule = self.world.add_message_rule(matches, MessageFate::Hold);
                    self.watched.held.push((*broker, rule));
                }
                None
            }
            TransactionOperation::ReleaseMarkers(brokers) => {
                let released =
                    Vec::from_iter(self.watched.held.extract_if(.., |(id, _)| brokers.contains(id)));
                self.drop_markers_of_dead_coordinators(&released);
                released.into_iter().for_each(|(_, rule)| self.world.remove_message_rule(rule));
                None
            }
            TransactionOperation::NotAwaited(asked) => {
                let by = asked.by().expect("only producer calls can be `not_awaited`").to_owned();
                let asked = self.ask_all(asked);
                self.watched.late.entry(by).or_default().extend(asked);
                None
            }
            TransactionOperation::Answer(by) => {
                let asked = self.watched.late.remove(by).unwrap_or_default();
                Some(asked.into_iter().map(|one| self.answer(one)).collect::<Vec<_>>().join(", "))
            }
            TransactionOperation::Send(by, records) => {
                let mut results = Vec::new();
                for (to, value) in records {
                    let asked = self.ask_to_send(by, *to, value);
                    results.push(self.answer(asked));
                }
                Some(results.join(", "))
            }
            call => {
                let asked = self.ask_all(call);
                Some(or_nothing(asked.into_iter().map(|one| self.answer(one)).collect()))
            }
        }
    }

    /// Starts the producer calls for one recorded operation, such as one `send()` for each record. Does not wait for
    /// their results.
    fn ask_all(&mut self, operation: &TransactionOperation) -> Vec<Asked> {
        let (by, command) = match operation {
            TransactionOperation::Send(by, records) => {
                return records.iter().map(|(to, value)| self.ask_to_send(by, *to, value)).collect();
            }
            TransactionOperation::Call(by, TransactionCall::Init) => (by, TransactionCommand::Init),
            TransactionOperation::Call(by, TransactionCall::Begin) => (by, TransactionCommand::Begin),
            TransactionOperation::Call(by, TransactionCall::Abort) => (by, TransactionCommand::Abort),
            TransactionOperation::Call(by, _) => (by, TransactionCommand::Commit),
            TransactionOperation::SendOffsets { by, group, offsets } => {
                let commit = |(partition, offset): &(TopicPartition, i64)| OffsetCommitPartition {
                    partition: *partition,
                    offset: Offset(*offset),
                    leader_epoch: None,
                    metadata: "".into(),
                };
                let group = ConsumerGroupMetadata::of(&group.as_str().into());
                (by, TransactionCommand::SendOffsets(group, offsets.iter().map(commit).collect()))
            }
            other => unreachable!("{other:?} is not a producer call"),
        };
        let node = self.watched.producers[by];
        let asked = Asked::Call(node, command.call());
        self.watched.open.insert(asked, None);
        self.world.submit(node, NodeCommand::Transaction(command));
        vec![asked]
    }

    fn ask_to_send(&mut self, by: &str, partition: TopicPartition, value: &str) -> Asked {
        self.sends += 1;
        let send = SendId(self.sends);
        let value = Some(Bytes::copy_from_slice(value.as_bytes()));
        let records = vec![ProducerRecord { key: None, value, headers: Vec::new() }];
        self.watched.open.insert(Asked::Send(send), None);
        self.world.submit(
            self.watched.producers[by],
            NodeCommand::Produce { send, partition, records, timestamp: None },
        );
        Asked::Send(send)
    }

    /// Waits for the result of a producer call.
    fn answer(&mut self, asked: Asked) -> String {
        let until = self.world.now() + PATIENCE;
        loop {
            if let Some(result) = self.watched.open.get_mut(&asked).and_then(Option::take) {
                self.watched.open.remove(&asked);
                return result;
            }
            if self.world.step(until).is_none() {
                let timeout_seconds = PATIENCE.0 / 1_000_000;
                return format!("the producer call returned no result within {timeout_seconds} s");
            }
            self.collect_results();
        }
    }

    /// Stores the result of each pending producer call that completed while the simulator processed its latest event.
    pub(super) fn collect_results(&mut self) {
        if self.watched.open.is_empty() {
            return;
        }
        let class = |error| exceptions::class(error, &self.recording.client_era);
        for (node, delivery) in self.world.deliveries() {
            let (asked, answer) = match delivery {
                Delivery::Acked { send, base_offset, .. } => {
                    let offset = base_offset.map_or(-1, |offset| offset.0);
                    (Asked::Send(*send), format!("offset {offset}"))
                }
                Delivery::Failed { send, error, .. } => (Asked::Send(*send), class(*error)),
                Delivery::Transaction { call, result } => {
                    (Asked::Call(*node, *call), result.map_or_else(class, |()| NOTHING.to_owned()))
                }
                _ => continue,
            };
            if let Some(open) = self.watched.open.get_mut(&asked) {
                *open = Some(answer);
            }
        }
    }

    /// Drops the WriteTxnMarkers requests that are being held back in the network, if the transaction coordinator that
    /// sent them is down. `held` lists the injected network faults that hold back the requests.
    fn drop_markers_of_dead_coordinators(&mut self, held: &[(i32, MessageRuleId)]) {
        let nodes = &self.world.nodes;
        let connections = &mut self.world.kernel.network.connections;
        for id in connections.ids(|connection| nodes.slot(connection.opener).status == Status::Down) {
            let Some(connection) = connections.get(id) else { continue };
            let is_held = |rule: MessageRuleId| held.iter().any(|(_, held)| *held == rule);
            connection.lane(Direction::Forward).backlog.retain(|parked| !parked.held_by.is_some_and(is_held));
        }
    }
}

/// Reads all partitions from the beginning with one new consumer per isolation level.
fn read(world: &World) -> BTreeMap<(String, TopicPartition), ReaderShown> {
    let mut world = world.clone();
    let partitions = observe_transactions::partitions(&world);
    let readers = ISOLATION_LEVELS.map(|isolation| {
        let node =
            world.nodes.find(&reader_name(isolation)).expect("every isolation level has a consumer node");
        (node, isolation)
    });
    let mut found: BTreeMap<(String, TopicPartition), ReaderShown> = BTreeMap::new();
    for start in [StartAt::Earliest, StartAt::Latest] {
        for (node, _) in readers {
            world.kill(node);
            world.restart(node);
            world.submit(node, NodeCommand::Assign(partitions.iter().map(|of| (*of, start)).collect()));
        }
        let mut until = world.now() + READING;
        while world.step(until).is_some() {
            let mut has_come = false;
            for (node, delivery) in world.deliveries() {
                let Delivery::Polled { partition, from, position, batches, .. } = delivery else { continue };
                let Some((_, isolation)) = readers.iter().find(|(reader, _)| reader == node) else {
                    continue;
                };
                let reader = found.entry(((*isolation).to_owned(), *partition)).or_default();
                let data = batches.iter().filter(|batch| batch.header.attributes & CONTROL == 0);
                for record in data.flat_map(|batch| batch.records().map_while(Result::ok)) {
                    if record.offset >= *from && record.offset < *position {
                        let value = record.value.unwrap_or_default();
                        reader.records.push(format!("{}={}", record.offset, String::from_utf8_lossy(&value)));
                    }
                }
                has_come = true;
            }
            if has_come {
                until = world.now() + READING;
            }
        }
        for (node, isolation) in readers {
            let Process::Consumer(consumer) = &*world.nodes.slot(node).process else { continue };
            for of in &partitions {
                let position = consumer.position(*of).map_or(-1, |offset| offset.0);
                let reader = found.entry((isolation.to_owned(), *of)).or_default();
                match start {
                    StartAt::Earliest => reader.position = position,
                    _ => reader.end = position,
                }
            }
        }
    }
    found
}
