//! Decides whether Kafka's guarantees allow a partition to lose committed records.

use super::committed_log::{Committed, CommittedLog, Declared, Drop};
use kafka::collections::Collect;
use kafka::ids::{BrokerId, NodeId, Offset};
use kafka::log::partition_log::BatchInfo;
use std::collections::BTreeSet;

impl CommittedLog {
    /// Returns why this partition may currently lose data without a violation, or `None` if it may not. The reason is
    /// an unclean election, or a power loss on all replicas or on at least `min.insync.replicas` machines. If
    /// `min.insync.replicas` has changed during the run, its lowest value applies.
    pub fn declared(&self) -> Option<Declared> {
        self.declared_of(self.lowest_minimum.min(self.min_insync_replicas))
    }

    /// Returns the reason, if any, for which the record at `offset` may now be lost without a violation. The reason is
    /// an unclean election or a power loss. Also works for a record that is already lost.
    pub fn declared_at(&self, offset: Offset) -> Option<Declared> {
        let covers = |old: &Committed| old.batch.base_offset <= offset && offset <= old.batch.last_offset;
        let index = self.committed.partition_point(|old| old.batch.last_offset < offset);
        let committed = self.committed.get(index).filter(|old| covers(old));
        let known = committed.or_else(|| self.lost.iter().rev().map(|(old, _)| old).find(|old| covers(old)));
        self.declared_of(known.map_or(self.min_insync_replicas, |old| old.minimum))
    }

    /// Returns the reason, if any, for which a record may now be lost without a violation. `minimum` is the value that
    /// `min.insync.replicas` had when the record was committed.
    fn declared_of(&self, minimum: usize) -> Option<Declared> {
        if self.unclean_pending {
            Some(Declared::UncleanElection)
        } else if self.exceeds_guarantee(&self.lossy, minimum) {
            Some(Declared::PowerLoss)
        } else {
            None
        }
    }

    /// Returns whether the partition ever had an unclean election, or a loss of committed records that was allowed.
    #[inline]
    pub fn has_declared_loss(&self) -> bool {
        self.unclean.is_some()
            || !self.lost.is_empty() && self.lost.iter().any(|(_, declared)| declared.is_some())
    }

    /// Returns why this batch may be lost without a violation, or `None` if it may not. The possible reasons are:
    ///
    /// - An unclean election or a power loss currently allows the partition to lose data.
    /// - All replicas, or at least `min.insync.replicas` machines, lost the batch earlier, even if they have since
    ///   recovered.
    /// - The batch was committed only by a leader that an unclean election had already replaced.
    /// - A replica has compacted the batch away because of records that an unclean election has since removed.
    pub fn excuse(&self, batch: &BatchInfo) -> Option<Declared> {
        let by_deposition = || self.is_of_a_deposed_leader(batch).then_some(Declared::UncleanElection);
        self.excuse_of(batch, self.minimum_of(batch)).or_else(by_deposition)
    }

    /// Returns the unclean election that explains why a batch at a deleted offset is missing. The elected replica may
    /// have deleted other records at that offset, and an election lists no batch there as lost.
    pub(crate) fn excuse_at_deleted_offset(&self, batch: &BatchInfo) -> Option<Declared> {
        let is_before_election = self.unclean.is_some_and(|unclean| batch.epoch < unclean);
        let is_listed = self.lost.iter().any(|(old, _)| old.batch == *batch);
        (is_before_election && batch.last_offset < self.deleted && !is_listed)
            .then_some(Declared::UncleanElection)
    }

    /// Returns whether the loss of this batch is allowed because all replicas, or at least `min.insync.replicas`
    /// machines, lost power. If the batch was lost in such a power failure, the result stays true after the machines
    /// have recovered.
    pub fn is_lost_to_power(&self, batch: &BatchInfo) -> bool {
        self.excuse(batch) == Some(Declared::PowerLoss)
            || self
                .lost
                .iter()
                .any(|(old, declared)| old.batch == *batch && *declared == Some(Declared::PowerLoss))
    }

    pub(super) fn excuse_of(&self, batch: &BatchInfo, minimum: usize) -> Option<Declared> {
        let by_power = || {
            let lost = self.drops.iter().filter(|drop| drop.by_loss && drop.batch == *batch);
            let machines: BTreeSet<NodeId> = lost.map(|drop| drop.node).collect_btree_set();
            self.exceeds_guarantee(&machines, minimum).then_some(Declared::PowerLoss)
        };
        let by_compaction = || {
            let mut drops = self.drops.iter().filter(|drop| drop.batch == *batch);
            drops.any(Drop::is_by_compaction).then_some(Declared::UncleanElection)
        };
        self.declared_of(minimum).or_else(by_power).or_else(by_compaction)
    }

    /// Returns `min.insync.replicas` at the time when a batch was committed, or the current value if it never was.
    fn minimum_of(&self, batch: &BatchInfo) -> usize {
        let committed = self.committed_at(batch.base_offset).filter(|old| old.batch == *batch);
        let lost = || self.lost.iter().rev().map(|(old, _)| old).find(|old| old.batch == *batch);
        committed.or_else(lost).map_or(self.min_insync_replicas, |old| old.minimum)
    }

    /// Called before the partition gets the replicas `assigned`. A replica that is added has no records yet, so the
    /// committed records are guaranteed no more copies than the partition has had replicas until now.
    pub(super) fn limit_guarantee_before(&mut self, assigned: &[BrokerId]) {
        let replicas = self.state.as_ref().map_or(0, |state| state.assigned.len());
        if replicas == 0 || assigned.len() <= replicas {
            return;
        }
        self.lowest_minimum = self.lowest_minimum.min(replicas);
        for index in 0..self.committed.len() {
            let committed = self.committed.get_mut(index).expect("the index is in the list");
            committed.minimum = committed.minimum.min(replicas);
        }
    }

    /// Returns whether a loss of data on `machines` is more than a record is guaranteed to survive. They must number at
    /// least `minimum`, or have all replicas: a reassignment can leave fewer replicas than `min.insync.replicas`.
    fn exceeds_guarantee(&self, machines: &BTreeSet<NodeId>, minimum: usize) -> bool {
        let is_affected = |broker: &BrokerId| {
            self.replicas.iter().any(|seen| seen.broker == *broker && machines.contains(&seen.node))
        };
        let assigned = self.state.as_ref().map_or(&[][..], |state| &state.assigned);
        machines.len() >= minimum.max(1) || !assigned.is_empty() && assigned.iter().all(is_affected)
    }
}
