//! Runs the retention and compaction checkers, which need a broker's disk or clock.
//!
//! These checkers run after all others, and only when an event has created a [`Task`] for them. Deleting or compacting
//! segments is such an event.
//!
//! The checkers read a copy of the disk, so that reading does not affect the simulation. They read a compacted log
//! whenever it rolls a segment, before the log cleaner can remove the segment's records.

use super::state::Checks;
use crate::base::facts::EventId;
use crate::base::nodes::Nodes;
use crate::checkers::judge::Moment;
use crate::checkers::properties::compaction_keeps_latest::Cleaning;
use crate::checkers::properties::retention_allows::Deletion;
use crate::checkers::properties::{
    compacted_replicas_agree, compaction_keeps_latest, derived_state, retention_allows,
};
use crate::engine::disk::SimDisk;
use crate::history::observation::cleanup::CleanupHistory;
use crate::history::observation::contents::Content;
use crate::history::observation::logical_log::Task;
use kafka::ids::{NodeId, Offset, TopicPartition};
use kafka::log::batch::RecordBatch;
use kafka::log::partition_log::{BatchInfo, PartitionLog};
use kafka::time::{Time, Timestamp};
use std::sync::Arc;

/// Returns the disk of a node, and the current reading of its wall clock.
pub(crate) type Machines<'a> = &'a dyn Fn(NodeId) -> (&'a SimDisk, Timestamp);

impl Checks {
    /// Returns whether the last event has made a change that the retention and compaction checkers must check (see
    /// [`Checks::check_stored_logs`]).
    #[inline]
    pub(crate) fn has_stored_logs_to_check(&self) -> bool {
        !self.history.cleanups.tasks.is_empty() || self.clocks.have_changed()
    }

    /// Returns the number of records that compaction has removed from a partition on any replica.
    pub(crate) fn count_compacted(&self, partition: TopicPartition) -> usize {
        self.history.cleanups.get(partition).map_or(0, |cleanup| cleanup.compacted.len())
    }

    /// Returns the offsets from `first` on whose records compaction has removed on any replica.
    pub fn compacted_from(&self, partition: TopicPartition, first: Offset) -> Vec<Offset> {
        let Some(cleanup) = self.history.cleanups.get(partition) else { return Vec::new() };
        cleanup.compacted.range((first, 0)..).map(|((offset, _), _)| *offset).collect()
    }

    /// Schedules a comparison of the replicas of every partition that has been compacted. The next call of
    /// [`Checks::check_stored_logs`] runs the comparison.
    pub(crate) fn compare_compacted_replicas(&mut self) {
        let history = &self.history;
        let cleaned = history.committed_logs().filter(|committed_log| {
            history.cleanups.get(committed_log.partition).is_some_and(|cleanup| !cleanup.cleaned.is_empty())
        });
        let led = cleaned.filter_map(|committed_log| {
            Some((committed_log.leader()?.node, committed_log.partition, Task::Isr))
        });
        self.history.cleanups.tasks = led.collect();
    }

    /// Compares the state of the nodes with their logs, at the end of a run.
    pub(crate) fn check_derived_state(
        &mut self,
        event: EventId,
        nodes: &Nodes,
        disk_of: derived_state::Disks<'_>,
    ) {
        let context = &mut self.judge.context(Moment::of(event, nodes), &self.ledger);
        derived_state::finish((&self.history, &self.quorum), disk_of, context);
        self.judge.record();
    }

    #[inline]
    pub(crate) fn has_rebuilt_state_to_check(&self) -> bool {
        self.rebuilds.are_due()
    }

    /// Compares the state that the last event has rebuilt with the logs.
    #[cold]
    pub(crate) fn check_rebuilt_state(
        &mut self,
        event: EventId,
        nodes: &Nodes,
        disk_of: derived_state::Disks<'_>,
    ) {
        let context = &mut self.judge.context(Moment::of(event, nodes), &self.ledger);
        self.rebuilds.compare(&self.history, &self.quorum, disk_of, context);
        self.judge.record();
    }

    /// Decodes the batches of a broker's compacted logs. Call this before a disk fault corrupts a batch, because a
    /// compaction cannot be checked unless the keys of all batches are known.
    pub(crate) fn read_compacted_logs(&mut self, node: NodeId, nodes: &Nodes, disk: &SimDisk) {
        let Some(broker) = nodes.broker(node) else { return };
        for partition in broker.partitions() {
            let is_compacted = self.history.cleanups.is_compacted(partition);
            if let Some(view) = nodes.replica(broker, partition).filter(|_| is_compacted) {
                read_contents(view.log, disk, self.history.cleanups.get_mut(partition), nodes.now);
            }
        }
    }

    /// Checks what retention and compaction have done in the last event. Returns the batches that a log cleaner has
    /// rewritten. Each rewritten batch is returned only once.
    #[cold]
    pub(crate) fn check_stored_logs(
        &mut self,
        event: EventId,
        nodes: &Nodes,
        machines: Machines<'_>,
    ) -> Vec<(TopicPartition, RecordBatch)> {
        let at = nodes.now;
        let mut rewritten = Vec::new();
        self.clocks.read_changed(at, |node| machines(node).1);
        for (node, partition, task) in std::mem::take(&mut self.history.cleanups.tasks) {
            let Checks { history, clocks, rebuilds, .. } = self;
            let context = &mut self.judge.context(Moment::of(event, nodes), &self.ledger);
            let log_on = |node| Some(nodes.replica(nodes.broker(node)?, partition)?.log);
            let (Some(log), Some((committed_log, cleanup))) =
                (log_on(node), history.with_cleanup_mut(partition))
            else {
                continue;
            };
            let mut read = |node, cleanup: &mut CleanupHistory| {
                let new = log_on(node).map(|log| read_contents(log, machines(node).0, cleanup, at));
                rewritten.extend(new.into_iter().flatten().map(|batch| (partition, batch)));
            };
            let (wall, config) = (machines(node).1, log.config());
            match task {
                Task::Retention { deleted, start, high_watermark } => {
                    let remaining_bytes = log.size();
                    let deletion =
                        Deletion { batches: &deleted, start, high_watermark, remaining_bytes, wall, config };
                    retention_allows::on_deletion(node, partition, &deletion, context);
                }
                Task::Segments if log.segment_count() > 1 => read(node, cleanup),
                Task::Segments => {}
                Task::Compaction { before, restarted } => {
                    rebuilds.on_compaction((node, partition), log.batches().len(), event);
                    read(node, cleanup);
                    let is_indexed = |batch: &BatchInfo, producer| {
                        let aborted = log.aborted_transactions(batch.base_offset, batch.last_offset + 1);
                        restarted || aborted.iter().any(|aborted| aborted.producer_id == producer)
                    };
                    // If the broker has just restarted, it does not know the topic's settings yet, so do not check that
                    // it respects `delete.retention.ms`. Setting `clock` to `None` disables that check.
                    let clock = clocks.get(node, wall).filter(|_| !restarted);
                    let delete_retention = cleanup
                        .stored
                        .get(&node)
                        .map_or(config.delete_retention, |stored| stored.delete_retention);
                    let cleaning =
                        Cleaning { node, before: &before, clock, delete_retention, is_indexed: &is_indexed };
                    let outcome =
                        compaction_keeps_latest::on_cleaning(&cleaning, committed_log, cleanup, context);
                    cleanup.was_compaction_checked |= outcome.is_some();
                    outcome.unwrap_or_default().store(cleanup);
                }
                Task::Isr => {
                    committed_log.replicas.iter().for_each(|seen| read(seen.node, cleanup));
                    let open_transaction = |node, producer| log_on(node)?.open_transaction(producer);
                    cleanup.were_replicas_compared =
                        compacted_replicas_agree::check(committed_log, cleanup, &open_transaction, context);
                }
            }
            // Compaction may remove a record because a later, uncommitted record has the same key. A truncation can
            // then leave the key without a value, so the check below searches for other records with that key. Read the
            // logs of all replicas first, because those records may be in another replica's active segment.
            if !cleanup.at_risk.is_empty() {
                committed_log.replicas.iter().for_each(|seen| read(seen.node, cleanup));
            }
            compaction_keeps_latest::on_truncation(committed_log, cleanup, context);
        }
        self.judge.record();
        rewritten
    }
}

/// Reads from disk and decodes the batches of a log whose records the checkers do not know yet. Returns the newly
/// decoded batches that a log cleaner has rewritten.
fn read_contents(
    log: &PartitionLog,
    disk: &SimDisk,
    cleanup: &mut CleanupHistory,
    now: Time,
) -> Vec<RecordBatch> {
    let (mut copy, mut rewritten) = (None, Vec::new());
    for info in log.batches_from(log.start_offset()) {
        if cleanup.contents.contains_key(info) {
            continue;
        }
        let (from, disk) =
            (info.base_offset.max(log.start_offset()), copy.get_or_insert_with(|| disk.clone()));
        let batch = log.read(from, info.last_offset + 1, 0, true, disk).unwrap_or_default().pop();
        let Some(batch) = batch.filter(|batch| BatchInfo::of(&batch.header) == *info) else { continue };
        let Some(content) = Content::of(&batch, now) else { continue };
        cleanup.contents.insert(*info, Arc::new(content));
        rewritten.extend(cleanup.originals.contains_key(info).then_some(batch));
    }
    rewritten
}
