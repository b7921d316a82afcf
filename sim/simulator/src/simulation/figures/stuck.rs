//! Tells the records that are stuck when a run ends from those that are merely in flight.
//!
//! A run can end at any moment, so even a healthy producer leaves records without a result, records in an open
//! transaction, and records that a step has not sent yet. Only those that are stuck are damage.

use super::LONG_WAIT;
use crate::base::nodes::{Process, Status};
use crate::history::accounts::audit::{Audit, RecordFate};
use crate::history::accounts::ledger::{Outcome, Send};
use crate::history::accounts::transactions::End;
use crate::simulation::World;
use kafka::collections::{SortedMap, SortedSet};
use kafka::config::ProducerConfig;
use kafka::ids::{BrokerId, NodeId, TopicPartition};
use kafka::time::{Micros, Time};

/// An upper bound of the messages that follow each other in a healthy call. The first `send()` needs the most: for
/// connections, API versions, metadata, the producer id and replication.
const MOST_MESSAGES: u64 = 30;

/// Numbers of records that are not finished when a run ends. [`super::Figures`] describes each field.
#[derive(Copy, Clone, PartialEq, Eq, Default, Debug)]
pub struct Unfinished {
    pub unanswered: u64,
    pub under_way: u64,
    pub never_sent: u64,
    pub open: u64,
}

impl Unfinished {
    /// Returns the unfinished records of a run that are stuck.
    pub(super) fn stuck(world: &World, audit: &Audit) -> Unfinished {
        let ledger = &world.checks.ledger;
        let mut stuck = Unfinished::default();
        let unanswered = ledger.open_with_partitions(&world.nodes);
        let blocked = blocked_destinations(world, &unanswered);
        for (send, partition) in unanswered {
            if send.is_orphan || blocked.contains(&(send.producer, partition)) {
                stuck.unanswered += send.count as u64;
            }
        }
        let mut overdue = SortedSet::new();
        for send in ledger.sends_under_way() {
            let Outcome::Acked(left_at, _) = send.outcome else { continue };
            if is_overdue(world, send.producer, left_at) || !has_running_leader(world, send.partition) {
                overdue.insert((send.producer, send.partition));
            }
            if overdue.contains(&(send.producer, send.partition)) {
                stuck.under_way += send.count as u64;
            }
        }
        for missing in &audit.never_sent {
            // A producer that has restarted has missed the records that were due while it was down.
            let has_restarted = world.nodes.slot(missing.producer).life > 1;
            if has_restarted || running_producer(world, missing.producer).is_none() {
                stuck.never_sent += missing.records;
            }
        }
        if ledger.transactions.are_possible() {
            for (id, record) in audit.records.ids().zip(audit.records.all()) {
                let is_in_progress = || ledger.get(id).is_some_and(|send| transaction_proceeds(world, send));
                if record.fate == RecordFate::Open && !is_in_progress() {
                    stuck.open += record.count;
                }
            }
        }
        stuck
    }
}

/// Returns the producers and partitions whose `send()` calls make no progress. `unanswered` has the oldest call first.
fn blocked_destinations(
    world: &World,
    unanswered: &[(&Send, TopicPartition)],
) -> SortedSet<(NodeId, TopicPartition)> {
    let mut waiting_since = SortedMap::<(NodeId, TopicPartition), Time>::new();
    for (send, partition) in unanswered.iter().filter(|(send, _)| !send.is_orphan) {
        waiting_since.entry((send.producer, *partition)).or_insert(send.at);
    }
    if waiting_since.is_empty() {
        return SortedSet::new();
    }
    // A long queue is not stuck as long as acknowledgements keep arriving.
    for send in world.checks.ledger.sends() {
        let Outcome::Acked(acknowledged_at, _) = send.outcome else { continue };
        let whole_topic = TopicPartition { topic: send.partition.topic, partition: TopicPartition::UNKNOWN };
        for destination in [send.partition, whole_topic] {
            if let Some(since) = waiting_since.get_mut(&(send.producer, destination)) {
                *since = acknowledged_at.max(*since);
            }
        }
    }
    let mut blocked = SortedSet::new();
    for ((producer, partition), since) in waiting_since {
        let linger = running_producer(world, producer).map_or(Micros::ZERO, |config| config.linger);
        let is_unavailable = partition.is_known() && !has_running_leader(world, partition);
        if is_unavailable || is_overdue(world, producer, since + linger) {
            blocked.insert((producer, partition));
        }
    }
    blocked
}

/// Returns whether the open transaction of a `send()` call can still end in the usual way.
fn transaction_proceeds(world: &World, send: &Send) -> bool {
    let transactions = &world.checks.ledger.transactions;
    let Some(transaction) = transactions.of(send.id) else { return false };
    let Some(config) = running_producer(world, transaction.producer) else { return false };
    if transaction.end == End::Unknown || transaction.was_struck || transactions.is_given_up(transaction) {
        return false;
    }
    match transaction.end_called_at {
        Some(called_at) => !is_overdue(world, transaction.producer, called_at),
        None => world.now().since(send.at) < config.transaction_timeout,
    }
}

/// Returns whether a healthy cluster would have completed what a producer began at the time `since`.
fn is_overdue(world: &World, producer: NodeId, since: Time) -> bool {
    if running_producer(world, producer).is_none() {
        return true;
    }
    let links = &world.kernel.network.links;
    let latencies = world.nodes.brokers().map(|(broker, _)| links.latency(producer, broker));
    let latency = latencies.map(|(latency, jitter)| latency + jitter).min().unwrap_or_default();
    world.now() >= since + LONG_WAIT + Micros(latency.0 * MOST_MESSAGES)
}

/// Returns the settings of a simulated producer that is neither down nor paused.
fn running_producer(world: &World, node: NodeId) -> Option<&ProducerConfig> {
    let slot = world.nodes.slot(node);
    match &*slot.process {
        Process::Producer(producer) if slot.status == Status::Up => Some(producer.config()),
        _ => None,
    }
}

/// Returns false if a partition exists, and has no leader or one that is down or paused.
fn has_running_leader(world: &World, partition: TopicPartition) -> bool {
    let nodes = &world.nodes;
    let Some((state, _)) = nodes.control_plane().partition_state(partition) else { return true };
    state.leader != BrokerId::NONE
        && nodes.broker_node(state.leader).is_some_and(|leader| nodes.slot(leader).status == Status::Up)
}
