//! Diagnoses the known Kafka bug `missed-tombstone`. This module finds evidence of the bug in a failing run, and can
//! change a test case so that the bug cannot occur.
//!
//! The bug: a replica of a compacted topic copies a record, and then stops fetching. The other replicas append a
//! tombstone for the record, or the marker that ends the record's transaction. Their log cleaners remove the tombstone
//! or marker after `delete.retention.ms`. When the first replica fetches again, it therefore never receives the
//! tombstone or marker.

use super::case::Case;
use super::prevention::replace_steps;
use crate::scenarios::file::Scenario;
use crate::scenarios::step::Step;
use crate::scenarios::words::Setting;
use crate::simulation::World;
use bytes::Bytes;
use kafka::collections::{SortedMap, SortedSet};
use kafka::ids::{NodeId, Offset, TopicPartition};
use kafka::log::batch::RecordBatch;
use kafka::log::partition_log::{BatchInfo, PartitionLog};

const DELETE_RETENTION: &str = "delete.retention.ms";
const DEFAULT_DELETE_RETENTION: &str = "log.cleaner.delete.retention.ms";

/// A value of 100 years for `delete.retention.ms`, so that the log cleaner never removes a tombstone or transaction
/// marker during a simulation.
const FOREVER: &str = "3153600000000";

/// Returns whether any non-internal topic is compacted at any time in a scenario.
pub(super) fn has_compacted_topic(plan: &Scenario) -> bool {
    const POLICY: &str = "cleanup.policy";
    let compacts =
        |policy: Option<&Setting>| policy.is_some_and(|Setting(policy)| policy.contains("compact"));
    let mut topics = plan.cluster.topics.0.iter().filter(|(name, _)| !name.starts_with("__"));
    let mut is_compacted = compacts(plan.cluster.settings.get("log.cleanup.policy"))
        || topics.any(|(_, spec)| compacts(spec.settings.get(POLICY)));
    replace_steps(&plan.steps, &mut |step| {
        is_compacted |= match step.bare() {
            Step::CreateTopic(create) => compacts(create.spec.settings.get(POLICY)),
            Step::Set(change) => compacts(change.settings.get(POLICY).and_then(Option::as_ref)),
            _ => false,
        };
        Vec::new()
    });
    is_compacted
}

/// Returns whether a scenario compacts an application's topic, or sets how long the internal topics keep tombstones.
pub(super) fn relies_on_compaction(plan: &Scenario) -> bool {
    has_compacted_topic(plan) || plan.cluster.settings.get(DEFAULT_DELETE_RETENTION).is_some()
}

/// Returns a copy of the test case in which compaction keeps all tombstones and transaction markers. Returns `None` if
/// the scenario does not rely on compaction.
pub(super) fn with_tombstones_kept(case: &Case) -> Option<Case> {
    let mut plan = Some(&case.plan).filter(|plan| relies_on_compaction(plan))?.clone();
    if plan.cluster.settings.get(DEFAULT_DELETE_RETENTION).is_some() {
        plan.cluster.settings.replace(DEFAULT_DELETE_RETENTION, FOREVER);
    }
    for (_, spec) in &mut plan.cluster.topics.0 {
        spec.settings.replace(DELETE_RETENTION, FOREVER);
    }
    plan.steps = replace_steps(&plan.steps, &mut |step| {
        let mut step = step.clone();
        match step.bare_mut() {
            Step::CreateTopic(create) => create.spec.settings.replace(DELETE_RETENTION, FOREVER),
            Step::Set(change) => {
                for (_, value) in change.settings.0.iter_mut().filter(|(name, _)| name == DELETE_RETENTION) {
                    *value = Some(Setting(FOREVER.to_owned()));
                }
            }
            _ => {}
        }
        vec![step]
    });
    (plan != case.plan).then(|| Case { plan, ..case.clone() })
}

/// Identifies the key that a tombstone deletes, or the transaction that a transaction marker ends.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
enum Ended {
    /// A record key, whose value is deleted by a tombstone with the same key.
    Value(Bytes),
    /// An open transaction, identified by its producer id. A transaction marker with the same producer id ends it.
    Transaction(i64),
}

/// The state of one replica's log, as needed to detect that the replica missed a tombstone or transaction marker.
#[derive(Default)]
struct Replica {
    /// The replica's log end offset when its log was last read.
    end: Offset,
    /// The keys that have a value in this replica's log, and the transactions that are still open in it.
    open: SortedSet<Ended>,
    /// The offsets of the tombstones and transaction markers that this replica never copied. Each offset is stored
    /// under the tombstone's record key or the marker's transaction.
    missed: SortedMap<Ended, Offset>,
}

/// Watches the appends of all replicas of a partition, to find tombstones and transaction markers that a replica never
/// copied.
pub(super) struct Observer {
    partition: TopicPartition,
    /// The tombstones and transaction markers that any replica has appended, by offset.
    endings: SortedMap<Offset, Ended>,
    /// The keys of the records that any replica has appended, with their offsets.
    keys: SortedSet<(Offset, Ended)>,
    /// The name of each broker that has a replica of the partition, and the state of that replica.
    replicas: SortedMap<NodeId, (String, Replica)>,
}

impl Observer {
    pub(super) fn new(partition: TopicPartition) -> Observer {
        Observer { partition, endings: SortedMap::new(), keys: SortedSet::new(), replicas: SortedMap::new() }
    }

    /// Reads the records that the partition's replicas have appended since the last call, to detect missed tombstones
    /// and transaction markers. Call this after each simulation event.
    pub(super) fn observe(&mut self, world: &World) {
        for (node, broker) in world.nodes.brokers() {
            let Some(view) = broker.replica(self.partition) else { continue };
            let (_, replica) = self
                .replicas
                .entry(node)
                .or_insert_with(|| (world.nodes.name(node).to_string(), Replica::default()));
            let (start, end) = (view.log.start_offset(), view.log.end_offset());
            if end == replica.end {
                continue;
            }
            if !(start + 1..end).contains(&replica.end) {
                // The replica's log may have been truncated or emptied since it was last read. A tombstone or
                // transaction marker may have been removed, so discard the tracked state and read the log again from
                // its start.
                *replica = Replica { end: start, ..Replica::default() };
            }
            for batch in batches_from(world, node, view.log, replica.end) {
                replica.append(&batch, &mut self.endings);
                let records = batch.records().map_while(Result::ok);
                self.keys
                    .extend(records.filter_map(|record| Some((record.offset, Ended::Value(record.key?)))));
            }
            replica.skip_to(end, &self.endings);
        }
    }

    /// Describes a tombstone or transaction marker that a replica never copied, for the failure report. Returns `None`
    /// if no replica missed one.
    ///
    /// A missed tombstone does not count if the replica has a later non-transactional record with the same key. With
    /// `differing`, it must have the key of the record at that offset. A missed marker can affect any key.
    pub(super) fn evidence(&self, differing: Option<Offset>) -> Option<String> {
        let is_related = |ended: &Ended| {
            matches!(ended, Ended::Transaction(_))
                || differing.is_none_or(|at| self.keys.contains(&(at, ended.clone())))
        };
        self.replicas.values().find_map(|(broker, replica)| {
            let (ended, offset) = replica.missed.iter().find(|(ended, _)| is_related(ended))?;
            let tombstone_or_marker = match ended {
                Ended::Value(key) => {
                    format!("tombstone of the key {key}", key = String::from_utf8_lossy(key))
                }
                Ended::Transaction(producer) => format!("transaction marker of producer id {producer}"),
            };
            Some(format!(
                "{broker} never copied the {tombstone_or_marker} at offset {offset} of {partition}: the \
                 leader's cleaner had removed it.",
                partition = self.partition,
            ))
        })
    }
}

impl Replica {
    /// Advances the replica's tracked log end offset to `offset`, across a gap in its log.
    ///
    /// Also records the tombstones and transaction markers that the replica missed in the gap. A tombstone counts only
    /// if the replica still has a value for its key. A marker counts only if its transaction is still open on the
    /// replica.
    fn skip_to(&mut self, offset: Offset, endings: &SortedMap<Offset, Ended>) {
        for (at, ended) in endings.range(self.end.min(offset)..offset) {
            if self.open.contains(ended) {
                self.missed.entry(ended.clone()).or_insert(*at);
            }
        }
        self.end = offset;
    }

    fn append(&mut self, batch: &RecordBatch, endings: &mut SortedMap<Offset, Ended>) {
        let (info, transaction) =
            (BatchInfo::of(&batch.header), Ended::Transaction(batch.header.producer_id));
        for record in batch.records().map_while(Result::ok) {
            self.skip_to(record.offset, endings);
            self.end = record.offset + 1;
            endings.remove(&record.offset);
            if info.is_control {
                self.open.remove(&transaction);
                endings.insert(record.offset, transaction.clone());
                continue;
            }
            if info.is_transactional {
                self.open.insert(transaction.clone());
            }
            let Some(value) = record.key.map(Ended::Value) else { continue };
            if record.value.is_none() {
                endings.insert(record.offset, value.clone());
            } else {
                self.open.insert(value.clone());
            }
            // Only a non-transactional record is sure to replace the earlier value of its key. A transactional record
            // may still be aborted.
            if !info.is_transactional {
                self.missed.remove(&value);
                if record.value.is_none() {
                    self.open.remove(&value);
                }
            }
        }
    }
}

/// Reads the batches of a replica's log, starting at offset `from`. Reads from a copy of the simulated disk, so that
/// the read cannot affect the simulation.
fn batches_from(world: &World, node: NodeId, log: &PartitionLog, mut from: Offset) -> Vec<RecordBatch> {
    let mut disk = world.disk(node).without_read_faults();
    let mut all = Vec::new();
    while let Ok(batches) = log.read(from, log.end_offset(), u32::MAX, true, &mut disk)
        && let Some(next) = batches.last().map(|last| last.header.next_offset()).filter(|next| *next > from)
    {
        from = next;
        all.extend(batches);
    }
    all
}
