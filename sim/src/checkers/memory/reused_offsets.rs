//! Tracks deleted offsets that a new leader uses again.
//!
//! The checkers ignore the offsets below [`CommittedLog::deleted`]. After an unclean election or a power loss, the new
//! leader may never have had the deleted records, and writes new records at their offsets. Those records must be
//! checked, so `deleted` falls to the first such offset. Other replicas may still have the earlier log start offset.

use super::ghost::{CommittedLog, Deletion, find};
use kafka::ids::{LeaderEpoch, NodeId, Offset, TopicPartition};
use kafka::log::partition_log::BatchInfo;
use kafka::time::Time;
use std::collections::BTreeMap;
use std::ops::Range;

/// The election of a leader that lacked records which another replica had deleted.
#[derive(Clone, Debug)]
pub(crate) struct Reuse {
    pub leader: NodeId,
    pub epoch: LeaderEpoch,
    /// The deleted offsets at which the leader has other records, or will write them.
    pub offsets: Range<Offset>,
}

impl Reuse {
    /// Returns whether `batch` was deleted before this election.
    pub(in crate::checkers) fn had_deleted(&self, batch: &BatchInfo) -> bool {
        batch.epoch < self.epoch && batch.last_offset < self.offsets.end
    }
}

/// The reuses of deleted offsets in all partitions.
#[derive(Clone, Default, Debug)]
pub(crate) struct ReusedOffsets(BTreeMap<TopicPartition, Vec<Reuse>>);

impl ReusedOffsets {
    /// Returns the reuses of a partition, oldest first.
    #[inline]
    pub fn of(&self, partition: TopicPartition) -> &[Reuse] {
        self.0.get(&partition).map_or(&[], Vec::as_slice)
    }

    /// Returns the offset after the highest reused offset of a partition, or 0 if no offset was reused.
    #[inline]
    pub(in crate::checkers) fn end(&self, partition: TopicPartition) -> Offset {
        self.of(partition).iter().map(|reuse| reuse.offsets.end).max().unwrap_or(Offset::ZERO)
    }

    /// Forgets a partition whose topic was deleted.
    pub(super) fn remove(&mut self, partition: TopicPartition) {
        self.0.remove(&partition);
    }

    /// Corrects `ghost.deleted`, which the log start offset of the replica at `index` has just raised from `before`.
    /// The increase does not apply to the new records if the replica deleted its records before it learned of the
    /// election.
    pub(super) fn on_deletion(
        &mut self,
        ghost: &mut CommittedLog,
        index: usize,
        before: Offset,
        is_new: bool,
    ) {
        let Some(reuse) = self.0.get_mut(&ghost.partition).and_then(|all| all.last_mut()) else { return };
        if !is_new || ghost.replicas[index].leader_epoch < reuse.epoch {
            reuse.offsets.end = reuse.offsets.end.max(ghost.deleted);
            ghost.deleted = before;
        }
    }

    /// Lowers `ghost.deleted` if the new leader, the replica at `index`, reuses deleted offsets and the settings allow
    /// it to lack records.
    pub(super) fn on_election(&mut self, ghost: &mut CommittedLog, index: usize, at: Time) {
        let leader = &ghost.replicas[index];
        if leader.start >= ghost.deleted || ghost.deletion == Deletion::Begun || ghost.declared().is_none() {
            return;
        }
        let first = ghost.committed.partition_point(|old| old.batch.last_offset < leader.start);
        let is_lacked = |batch: &BatchInfo| find(&leader.batches, batch.base_offset) != Some(batch);
        let lacked = ghost.committed.iter_from(first).map(|old| old.batch).find(is_lacked);
        let from = lacked.map_or(leader.end, |batch| batch.base_offset.min(leader.end)).max(leader.start);
        if from >= ghost.deleted {
            return;
        }
        let reuse = Reuse { leader: leader.node, epoch: leader.leader_epoch, offsets: from..ghost.deleted };
        self.0.entry(ghost.partition).or_default().push(reuse);
        ghost.deleted = from;
        for seen in &ghost.replicas {
            ghost.matched.cut(seen.node, from);
            ghost.weakly_matched.cut(seen.node, from);
        }
        ghost.follow(index, ghost.common_prefix(index), ghost.declared(), at);
    }
}
