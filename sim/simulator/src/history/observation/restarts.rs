//! Determines which batches a replica's log has lost in a restart of its broker, although the disk had to keep them.

use super::committed_log::{CommittedLog, Seen};
use kafka::broker::Broker;
use kafka::ids::{DirectoryId, Offset};
use kafka::log::partition_log::{BatchInfo, PartitionLog};

/// Returns the offset up to which a log's records must survive a restart of its broker.
pub fn safe_end(before: &Seen) -> Offset {
    if before.lost_power { before.flushed } else { before.end }
}

/// Returns the first batch that a log lost in a restart although it should have survived. A batch should survive if its
/// last offset is at or above the log start offset (`start`) and below the offset `safe`.
pub fn first_lost(dropped: &[BatchInfo], safe: Offset, start: Offset) -> Option<BatchInfo> {
    dropped.iter().copied().find(|batch| batch.last_offset >= start && batch.last_offset < safe)
}

/// What a log has lost in a restart, although the disk had to keep it.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct Loss {
    /// The first such batch. One that no truncation explains is preferred.
    pub first: BatchInfo,
    /// Whether a truncation that the failure of a log directory has interrupted can explain all such batches.
    pub may_be_truncation: bool,
}

/// Judges the batches that a restart has `dropped` from a replica whose last state was `before`, and whose log now
/// begins at `start`. `was_interrupted` says that the replica's directory failed while it was a follower.
pub fn loss(
    dropped: &[BatchInfo],
    before: &Seen,
    log: &CommittedLog,
    start: Offset,
    was_interrupted: bool,
) -> Option<Loss> {
    let is_known_committed = |batch: &BatchInfo| {
        (log.deleted..before.high_watermark).contains(&batch.last_offset)
            && log.committed_at(batch.base_offset).is_some_and(|old| old.batch == *batch)
    };
    let mut needed = dropped.to_vec();
    needed.retain(|batch| !was_interrupted || is_known_committed(batch));
    let safe = safe_end(before);
    match first_lost(&needed, safe, start) {
        Some(first) => Some(Loss { first, may_be_truncation: false }),
        None => first_lost(dropped, safe, start).map(|first| Loss { first, may_be_truncation: true }),
    }
}

/// Returns whether a log may stand in for one in an offline log directory. A KRaft broker creates such a log if the
/// controller has not recorded the replica's directory.
pub fn is_substitute(broker: &Broker, log: &PartitionLog) -> bool {
    let state = broker.metadata_image().and_then(|image| image.partition(log.partition()));
    log.end_offset() == Offset::ZERO
        && broker.offline_directories().next().is_some()
        && state.is_some_and(|state| state.directory(broker.id()) == DirectoryId::UNASSIGNED)
}
