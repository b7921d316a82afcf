//! Reports each change of the committed logs of some topics, in the event that makes it.
//!
//! A batch is read when it is committed, because retention or compaction may remove it at any later time.

use super::World;
use crate::base::nodes::Nodes;
use crate::base::real_programs::log_change::LogChange;
use crate::engine::kernel::machine::Machine;
use crate::history::observation::committed_log::CommittedLog;
use kafka::collections::SortedMap;
use kafka::ids::{Topic, TopicPartition};
use kafka::log::batch::RecordBatch;
use kafka::log::partition_log::BatchInfo;
use kafka::time::Time;
use std::collections::{BTreeSet, VecDeque};

/// The watched topics, and their changes that the owner of the run has not taken yet.
#[derive(Clone, Default, Debug)]
pub(super) struct LogChanges {
    topics: BTreeSet<Topic>,
    reported: SortedMap<TopicPartition, Reported>,
    /// The change counter of the partitions' states at the last event. An election can rewrite a committed log.
    states_version: u64,
    changes: VecDeque<(Time, TopicPartition, LogChange)>,
}

/// What has been reported of one partition.
#[derive(Clone, Default, Debug)]
struct Reported {
    batches: Vec<BatchInfo>,
    rewrites: u32,
    deleted_below: i64,
    compacted_records: usize,
}

impl Reported {
    /// Returns how many of the reported batches are still at the start of the committed log.
    fn still_committed(&self, log: &CommittedLog) -> usize {
        let last = self.batches.len().checked_sub(1).and_then(|index| log.committed.get(index));
        if log.rewrites == self.rewrites && last.map(|committed| &committed.batch) == self.batches.last() {
            return self.batches.len();
        }
        let pairs = self.batches.iter().zip(log.committed.iter());
        pairs.take_while(|(reported, committed)| **reported == committed.batch).count()
    }
}

/// Reads a batch from a running replica that has it. Compaction may have removed some of its records.
pub(super) fn read_batch(
    log: &CommittedLog,
    batch: &BatchInfo,
    nodes: &Nodes,
    machines: &[Machine],
) -> Option<RecordBatch> {
    for seen in &log.replicas {
        if !seen.has(batch) {
            continue;
        }
        let Some(replica) = nodes.broker(seen.node).and_then(|broker| nodes.replica(broker, log.partition))
        else {
            continue;
        };
        // A read of the disk itself would count as work of the broker.
        let mut disk = machines[usize::from(seen.node.0)].disk.clone();
        let from = batch.base_offset.max(replica.log.start_offset());
        let read = replica.log.read(from, batch.last_offset + 1, 0, true, &mut disk);
        if let Some(stored) = read.unwrap_or_default().pop()
            && stored.is_valid()
        {
            return Some(stored);
        }
    }
    None
}

impl World {
    /// Makes [`World::next_log_change`] report these topics too, each partition from its start at its next change.
    /// This does not change the run.
    pub fn watch_topics(&mut self, topics: BTreeSet<Topic>) {
        self.log_changes.get_or_insert_default().topics.extend(topics);
    }

    /// Takes the oldest change of a watched topic, with its time.
    pub fn next_log_change(&mut self) -> Option<(Time, TopicPartition, LogChange)> {
        self.log_changes.as_mut()?.changes.pop_front()
    }

    /// Queues what the current event has changed in the watched topics. The checkers must have seen the event.
    #[inline(never)]
    pub(super) fn note_log_changes(&mut self) {
        let Some(watch) = self.log_changes.as_deref_mut() else { return };
        let history = &self.checks.history;
        let mut partitions: Vec<TopicPartition> =
            self.kernel.scratch.marks.iter().map(|(_, partition)| *partition).collect();
        if watch.states_version != history.states_version {
            watch.states_version = history.states_version;
            partitions.extend(history.partitions());
        }
        for partition in partitions {
            let Some(log) = history.get(partition).filter(|_| watch.topics.contains(&partition.topic)) else {
                continue;
            };
            let mut report = |change| watch.changes.push_back((self.nodes.now, partition, change));
            let reported = watch.reported.entry(partition).or_default();
            let kept = reported.still_committed(log);
            if let Some(first_lost) = reported.batches.get(kept) {
                report(LogChange::Lost(first_lost.base_offset));
                reported.batches.truncate(kept);
            }
            reported.rewrites = log.rewrites;
            for committed in log.committed.iter_from(kept) {
                reported.batches.push(committed.batch);
                report(match read_batch(log, &committed.batch, &self.nodes, &self.kernel.machines) {
                    Some(batch) => LogChange::Committed(batch),
                    None => LogChange::Unreadable(committed.batch.base_offset),
                });
            }
            if log.deleted.0 > reported.deleted_below {
                report(LogChange::Deleted(log.deleted));
            }
            reported.deleted_below = log.deleted.0;
            let compacted_records = self.checks.count_compacted(partition);
            if compacted_records > reported.compacted_records {
                report(LogChange::Compacted);
            }
            reported.compacted_records = compacted_records;
        }
    }
}
