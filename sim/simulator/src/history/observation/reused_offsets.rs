//! Tracks deleted offsets that a new leader uses again.
//!
//! The checkers ignore the offsets below [`CommittedLog::deleted`]. After an unclean election or a power loss, the new
//! leader may never have had the deleted records, and writes new records at their offsets. Those records must be
//! checked, so `deleted` falls to the first such offset. Other replicas may still have the earlier log start offset.

use super::committed_log::{CommittedLog, Deletion};
use kafka::collections::SortedMap;
use kafka::ids::{LeaderEpoch, NodeId, Offset, TopicPartition};
use kafka::log::partition_log::BatchInfo;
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
    pub(crate) fn had_deleted(&self, batch: &BatchInfo) -> bool {
        batch.epoch < self.epoch && batch.last_offset < self.offsets.end
    }
}

/// The elections in which a leader was allowed to lack records, by partition. The offsets of an election are empty
/// until a replica deletes records that the leader lacks, which a deposed leader can still do afterwards.
#[derive(Clone, Default, Debug)]
pub(crate) struct ReusedOffsets(SortedMap<TopicPartition, Vec<Reuse>>);

impl ReusedOffsets {
    /// Returns the reuses of a partition, oldest first.
    pub fn of(&self, partition: TopicPartition) -> impl DoubleEndedIterator<Item = &Reuse> {
        self.0.get(&partition).map_or(&[][..], Vec::as_slice).iter().filter(|reuse| !reuse.offsets.is_empty())
    }

    /// Returns the offset after the highest reused offset of a partition, or 0 if no offset was reused.
    #[inline]
    pub(crate) fn end(&self, partition: TopicPartition) -> Offset {
        self.of(partition).map(|reuse| reuse.offsets.end).fold(Offset::ZERO, Offset::max)
    }

    /// Returns the highest offset below which any replica has deleted records, even if the offsets were reused since.
    #[inline]
    pub(super) fn ever_deleted(&self, committed_log: &CommittedLog) -> Offset {
        committed_log.deleted.max(self.end(committed_log.partition))
    }

    /// Returns whether a batch was written after a reuse of offsets, and was lost before any replica deleted it.
    pub(crate) fn has_lost_new_batch(&self, committed_log: &CommittedLog, batch: &BatchInfo) -> bool {
        let was_deleted = || self.of(committed_log.partition).any(|reuse| reuse.had_deleted(batch));
        self.of(committed_log.partition).any(|reuse| batch.epoch >= reuse.epoch)
            && committed_log.committed_at(batch.base_offset).is_none_or(|old| old.batch != *batch)
            && committed_log
                .lost
                .iter()
                .any(|(old, declared)| old.batch == *batch && (declared.is_none() || !was_deleted()))
    }

    /// Forgets a partition whose topic was deleted.
    pub(super) fn remove(&mut self, partition: TopicPartition) {
        self.0.remove(&partition);
    }

    /// Corrects `committed_log.deleted`, which the log start offset of the replica at `index` has just raised from
    /// `before`. The increase does not apply to the new records if the replica deleted its records before it learned of
    /// the election. `is_new` is false if the replica already had this log start offset.
    pub(super) fn on_deletion(
        &mut self,
        committed_log: &mut CommittedLog,
        index: usize,
        before: Offset,
        is_new: bool,
    ) {
        let (epoch, raised) = (committed_log.replicas[index].leader_epoch, committed_log.deleted);
        for reuse in self.0.get_mut(&committed_log.partition).into_iter().flatten() {
            if epoch < reuse.epoch || !is_new && raised <= reuse.offsets.end {
                reuse.offsets.end = reuse.offsets.end.max(raised);
                committed_log.deleted = committed_log.deleted.min(before.max(reuse.offsets.start));
            }
        }
    }

    /// Lowers `committed_log.deleted` if the new leader, the replica at `index`, reuses deleted offsets and the
    /// settings allow it to lack records. Returns whether it does; the committed log must then follow the leader.
    pub(super) fn on_election(&mut self, committed_log: &mut CommittedLog, index: usize) -> bool {
        let leader = &committed_log.replicas[index];
        if committed_log.deletion == Deletion::Begun || committed_log.declared().is_none() {
            return false;
        }
        let first = committed_log.committed.partition_point(|old| old.batch.last_offset < leader.start);
        let is_lacked = |batch: &BatchInfo| !leader.has(batch);
        let lacked = committed_log.committed.iter_from(first).map(|old| old.batch).find(is_lacked);
        let from = lacked.map_or(leader.end, |batch| batch.base_offset.min(leader.end)).max(leader.start);
        let reuse =
            Reuse { leader: leader.node, epoch: leader.leader_epoch, offsets: from..committed_log.deleted };
        self.0.entry(committed_log.partition).or_default().push(reuse);
        if from >= committed_log.deleted {
            return false;
        }
        committed_log.deleted = from;
        for seen in &committed_log.replicas {
            committed_log.matched.cut(seen.node, from);
            committed_log.weakly_matched.cut(seen.node, from);
        }
        true
    }
}
