//! Follows the transactions of a failing run. Evidence of a flaw must concern the producer whose record failed, or
//! whose transaction hangs.

use crate::causes::flaws::prelude::*;
use crate::causes::replay::can_explain;
use kafka::broker::replica::view::Role;
use kafka::collections::{SortedMap, SortedSet};
use kafka::coordinator::is_internal;
use kafka::ids::{LeaderEpoch, NodeId, Offset, TopicPartition};
use kafka::log::partition_log::{BatchInfo, PartitionLog};
use kafka::time::Time;
use kafka::transaction::metadata::TransitMetadata;
use std::sync::Arc;

/// A transaction in the log of one partition.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Transaction {
    pub partition: TopicPartition,
    pub producer: i64,
    pub first: Offset,
}

/// The transactional producers of a run, and their transactions in the partitions that can explain a violation.
pub struct Observer<'a> {
    violation: &'a Finding,
    /// The transactional id of each producer id, and the partition of `__transaction_state` that stores it.
    pub ids: SortedMap<i64, (Arc<str>, TopicPartition)>,
    /// The transactions that were open in the log of a leader.
    pub opened: SortedSet<Transaction>,
    /// The transactions that a marker has ended in the log of a leader, each with that marker. A leader that has been
    /// replaced without knowing it counts too, because it can acknowledge a marker after an unclean election.
    pub ended: Vec<(Transaction, BatchInfo)>,
    /// The end offset and the open transactions of each replica that acts as a leader, as last observed.
    led_logs: SortedMap<(NodeId, TopicPartition), (Offset, Vec<Transaction>)>,
    /// The transactions that are open in the logs of the elected leaders.
    open: Vec<Transaction>,
    /// The producers that have appended a record at the offset of the violation, each with the time of that append.
    pub authors: SortedMap<i64, Time>,
    /// For each producer id and partition, the epoch of the newest coordinator that has had it in a transaction.
    pub coordinator_epochs: SortedMap<(i64, TopicPartition), LeaderEpoch>,
}

impl<'a> Observer<'a> {
    pub fn new(violation: &'a Finding) -> Observer<'a> {
        Observer {
            violation,
            ids: SortedMap::new(),
            opened: SortedSet::new(),
            ended: Vec::new(),
            led_logs: SortedMap::new(),
            open: Vec::new(),
            authors: SortedMap::new(),
            coordinator_epochs: SortedMap::new(),
        }
    }

    pub fn observe(&mut self, world: &World) {
        for (_, broker) in world.nodes.brokers() {
            let Some(coordinator) = broker.transactions() else { continue };
            for (id, metadata) in coordinator.transactions() {
                let (producer, stored_in) = (metadata.now.producer.0, coordinator.partition_of(id));
                self.ids.entry(producer).or_insert_with(|| (id.clone(), stored_in));
                let Some(leader) = broker.replica(stored_in) else { continue };
                for partition in &metadata.now.partitions {
                    let newest =
                        self.coordinator_epochs.entry((producer, *partition)).or_insert(leader.leader_epoch);
                    *newest = leader.leader_epoch.max(*newest);
                }
            }
        }
        self.open.clear();
        let before = std::mem::take(&mut self.led_logs);
        for log in
            world.checks.history.committed_logs().filter(|log| can_explain(log.partition, self.violation))
        {
            let partition = log.partition;
            for seen in log.replicas.iter().filter(|seen| seen.alive && seen.role == Role::Leader) {
                let Some(view) = world.nodes.broker(seen.node).and_then(|broker| broker.replica(partition))
                else {
                    continue;
                };
                let open: Vec<Transaction> = view
                    .log
                    .open_transactions()
                    .map(|(producer, _, first)| Transaction { partition, producer, first })
                    .collect();
                if let Some((earlier_end, earlier_open)) = before.get(&(seen.node, partition)) {
                    for ended in earlier_open.iter().filter(|transaction| !open.contains(transaction)) {
                        let markers =
                            view.log.batches_from(*earlier_end).iter().filter(|batch| batch.is_control);
                        self.ended.extend(markers.map(|marker| (*ended, *marker)));
                    }
                }
                if log.leader().is_some_and(|elected| elected.node == seen.node) {
                    self.opened.extend(&open);
                    self.open.extend(&open);
                }
                // A leader whose epoch is outdated counts too. If it is elected again, it keeps what it has appended.
                if partition == self.violation.partition() {
                    self.find_authors(view.log, world.now());
                }
                self.led_logs.insert((seen.node, partition), (view.log.end_offset(), open));
            }
        }
    }

    fn find_authors(&mut self, log: &PartitionLog, now: Time) {
        let offset = self.violation.offset().0;
        for (producer, entry) in log.producers().known() {
            let mut offsets = entry
                .batches
                .iter()
                .map(|batch| batch.last_offset.0 - i64::from(batch.offset_delta)..=batch.last_offset.0);
            if entry.transaction.is_some() && offsets.any(|offsets| offsets.contains(&offset)) {
                self.authors.entry(*producer).or_insert(now);
            }
        }
    }

    pub fn is_about_record(&self) -> bool {
        ["committed-read", "whole-transaction", "stable-offset-arrives"].contains(&self.violation.property)
            && !is_internal(self.violation.partition().topic.name())
    }

    /// Returns when a producer appended the record that the violation is about, if it is about one.
    pub fn appended_at(&self, producer: i64) -> Option<Time> {
        self.authors.get(&producer).copied().filter(|_| self.is_about_record())
    }

    /// Returns whether a mistake in a producer's transaction in `partition` can explain the violation. If the violation
    /// is about a record, only that record's producer and partition can.
    pub fn is_involved(&self, producer: i64, partition: TopicPartition) -> bool {
        if self.is_about_record() {
            partition == self.violation.partition()
                && (self.authors.contains_key(&producer) || self.blocks_readers(producer))
        } else {
            self.opened.iter().any(|it| (it.producer, it.partition) == (producer, partition))
        }
    }

    /// Returns whether the violation is a hanging transaction of this producer. If its first records have been deleted,
    /// the violation names the log start offset, where the record may be that of another producer.
    pub fn blocks_readers(&self, producer: i64) -> bool {
        let partition = self.violation.partition();
        let offset = self.violation.offset();
        let mut open = self.open.iter();
        self.violation.property == "stable-offset-arrives"
            && open.any(|it| it.producer == producer && it.partition == partition && it.first <= offset)
    }
}

/// Returns the oldest open transaction of each partition that can explain a violation.
pub fn hanging(world: &World, violation: &Finding) -> impl Iterator<Item = Transaction> {
    // A hanging transaction in an application's topic is itself the subject of this property.
    let is_reported =
        violation.property == "stable-offset-arrives" && !is_internal(violation.partition().topic.name());
    let is_related = move |partition| {
        partition == violation.partition() || !is_reported && can_explain(partition, violation)
    };
    world.checks.history.committed_logs().filter(move |log| is_related(log.partition)).filter_map(|log| {
        let view = world.nodes.broker(log.leader()?.node)?.replica(log.partition)?;
        let (producer, _, first) = view.log.open_transactions().min_by_key(|(.., first)| *first)?;
        Some(Transaction { partition: log.partition, producer, first })
    })
}

/// Returns the coordinator that still has to end a transaction, and its state of the transaction.
pub fn coordinator_of(world: &World, transaction: Transaction) -> Option<(NodeId, &TransitMetadata)> {
    world.nodes.brokers().find_map(|(node, broker)| {
        let mut states = broker.transactions()?.transactions().map(|(_, metadata)| &metadata.now);
        let state = states.find(|state| {
            state.producer.0 == transaction.producer && state.partitions.contains(&transaction.partition)
        })?;
        Some((node, state))
    })
}
