//! Maintains the *logical* log of each replica: the log as it would be without compaction. The replication checkers
//! compare logical logs, so replicas that compact at different times still look equal.
//!
//! - If compaction rewrites a batch, the logical log keeps the original batch.
//! - If compaction removes a batch, the logical log keeps the batch.
//! - Another replica's log cleaner may remove a batch before a follower fetches it. The batch is still added to the
//!   follower's logical log.
//! - If retention deletes a batch, the batch leaves the logical log too. A power failure may undo the deletion.
//!
//! This module does not check whether a removal was correct. That check needs the broker's disk and clock, so the
//! module queues a [`Task`] for the checkers.

use super::cleanup::{CleanupHistory, Removal, RemovalCause, Stored, first_at};
use super::committed_log::{CommittedLog, Log, Seen, holding};
use kafka::broker::replica::view::ReplicaView;
use kafka::collections::SortedMap;
use kafka::command::Delivery;
use kafka::coordinator::is_internal;
use kafka::ids::{LeaderEpoch, NodeId, Offset, TopicPartition};
use kafka::log::partition_log::{BatchInfo, PartitionLog};
use kafka::partition_map::PartitionMap;
use kafka::time::Time;
use std::cell::LazyCell;
use std::ops::Range;
use std::sync::Arc;

/// The minimum number of deleted batches that the checkers remove from one of their lists at once. A removal from the
/// front of a list copies the rest of the list. That is too slow to do for every batch.
pub(crate) const FORGET_AT_ONCE: usize = 1024;

/// A pending check of retention or compaction on a replica. Each variant describes the change to be checked. The check
/// needs to read the broker's disk or clock.
#[derive(Clone, Debug)]
pub enum Task {
    /// Retention has deleted the batches in `deleted`. `start` and `high_watermark` are the replica's log start offset
    /// and high watermark before the deletion.
    Retention { deleted: Vec<BatchInfo>, start: Offset, high_watermark: Offset },
    /// The log cleaner may have changed the replica's log. `before` holds the log's batches before the change.
    Compaction { before: Log, restarted: bool },
    /// The replica has rolled a segment or truncated its log.
    Segments,
    /// The replica is the leader, and has a new ISR or leader epoch.
    Isr,
}

/// What retention and compaction have done to all partitions.
#[derive(Clone, Default, Debug)]
pub struct CleanupHistories {
    partitions: PartitionMap<Arc<CleanupHistory>>,
    /// The changes to replicas that the current event has made, and that have not been checked yet.
    pub tasks: Vec<(NodeId, TopicPartition, Task)>,
}

impl CleanupHistories {
    /// Returns what retention and compaction have done to a partition.
    #[inline]
    pub fn get(&self, partition: TopicPartition) -> Option<&CleanupHistory> {
        if self.partitions.is_empty() { None } else { self.partitions.get(partition).map(Arc::as_ref) }
    }

    /// Returns whether a partition is or was compacted.
    pub fn is_compacted(&self, partition: TopicPartition) -> bool {
        self.get(partition).is_some_and(CleanupHistory::is_compacted)
    }

    /// Returns whether compaction has removed a record at this offset on any replica.
    pub fn has_compacted(&self, partition: TopicPartition, offset: Offset) -> bool {
        self.get(partition)
            .is_some_and(|cleanup| cleanup.compacted.range((offset, 0)..=(offset, u32::MAX)).next().is_some())
    }

    /// Returns what retention and compaction have done to a partition, for modification.
    pub fn get_mut(&mut self, partition: TopicPartition) -> &mut CleanupHistory {
        Arc::make_mut(self.partitions.get_or_insert_with(partition, Arc::default))
    }

    /// Forgets a partition whose topic was deleted.
    pub fn remove(&mut self, partition: TopicPartition) {
        self.partitions.remove(partition);
    }

    /// Returns a copy of the consumers' poll results with the original batch headers restored. The checkers need those
    /// headers to recognize batches that compaction has rewritten. Returns `None` if compaction has rewritten no batch
    /// of the polled partitions.
    #[inline]
    pub fn with_originals(&self, deliveries: &[(NodeId, Delivery)]) -> Option<Vec<(NodeId, Delivery)>> {
        let is_affected = |(_, delivery): &(NodeId, Delivery)| {
            let Delivery::Polled { partition, .. } = delivery else { return false };
            self.get(*partition).is_some_and(|cleanup| !cleanup.originals.is_empty())
        };
        if self.partitions.is_empty() || !deliveries.iter().any(is_affected) {
            return None;
        }
        let mut restored = deliveries.to_vec();
        for (_, delivery) in &mut restored {
            if let Delivery::Polled { partition, batches, .. } = delivery
                && let Some(cleanup) = self.get(*partition)
            {
                batches.iter_mut().for_each(|batch| cleanup.restore_identity(batch));
            }
        }
        Some(restored)
    }

    /// Updates the logical log (the log as it would be without compaction) of the replica at `index`. Returns the
    /// number of unchanged batches, and the batches that the replica has truncated or lost. Must be called before the
    /// replica's other state is updated.
    #[inline]
    pub fn take_log(
        &mut self,
        committed_log: &mut CommittedLog,
        index: usize,
        view: &ReplicaView<'_>,
        restarted: bool,
        at: Time,
    ) -> (usize, Vec<BatchInfo>) {
        let (seen, log) = (&mut committed_log.replicas[index], view.log);
        let known = self.get(committed_log.partition);
        let is_compacted = known.is_some_and(CleanupHistory::is_compacted)
            || log.config().cleanup.compact
                && (log.segment_count() > 1
                    || seen.role != view.role && !is_internal(committed_log.partition.topic.name()));
        let by_retention = log.start_offset() > seen.start && !restarted && is_by_retention(seen, log);
        if !(is_compacted || by_retention || restarted && known.is_some()) {
            return seen.take_log(log.batches(), log.start_offset());
        }
        if by_retention {
            self.on_retention(committed_log, index, log, at);
        }
        self.take_changed_log(committed_log, index, log, is_compacted, restarted)
    }

    /// Handles a deletion by retention on the replica at `index`: stores which batches were deleted, and queues a check
    /// of the deletion.
    #[cold]
    fn on_retention(&mut self, committed_log: &mut CommittedLog, index: usize, log: &PartitionLog, at: Time) {
        let (seen, start, config) = (&committed_log.replicas[index], log.start_offset(), log.config());
        let cleanup = self.get_mut(committed_log.partition);
        let is_deleted = |batch: &&BatchInfo| batch.last_offset < start;
        let by_size = config.retention_bytes.is_some_and(|bytes| log.size() >= bytes);
        let cause = if by_size { RemovalCause::RetentionSize } else { RemovalCause::RetentionTime };
        let readable =
            seen.batches.iter().take_while(is_deleted).filter(|batch| batch.last_offset >= seen.start);
        cleanup.on_expired(readable, Removal { at, node: seen.node, cause, was_committed: false });
        let committed_end = committed_log.committed_end().max(seen.high_watermark);
        let first_uncommitted = seen.batches.partition_point(|batch| batch.last_offset < committed_end);
        cleanup
            .expired_uncommitted
            .extend(seen.batches.iter_from(first_uncommitted).take_while(is_deleted).copied());
        cleanup.retained_from = cleanup.retained_from.max(start);
        let stored = cleanup.stored.get(&seen.node).map_or(&seen.batches, |stored| &stored.batches);
        let deleted = stored.iter().take_while(is_deleted).copied().collect();
        let task = Task::Retention { deleted, start: seen.start, high_watermark: seen.high_watermark };
        let node = seen.node;
        committed_log.deleted = committed_log.deleted.max(start);
        forget_deleted(committed_log, cleanup);
        self.tasks.push((node, committed_log.partition, task));
    }

    #[inline(never)]
    fn take_changed_log(
        &mut self,
        committed_log: &mut CommittedLog,
        index: usize,
        log: &PartitionLog,
        is_compacted: bool,
        restarted: bool,
    ) -> (usize, Vec<BatchInfo>) {
        let cleanup =
            Arc::make_mut(self.partitions.get_or_insert_with(committed_log.partition, Arc::default));
        let (seen, now) = (&committed_log.replicas[index], log.batches());
        let (node, offsets) = (seen.node, (log.start_offset(), log.end_offset()));
        if !is_compacted {
            return match restarted {
                true => rebuild(cleanup, committed_log, index, now, offsets, Cleaning::None),
                false => committed_log.replicas[index].take_log(now, offsets.0),
            };
        }
        let before = cleanup.stored.remove(&node).filter(|_| seen.life > 0);
        let current = log.config().delete_retention;
        let delete_retention = before.as_ref().map_or(current, |before| before.delete_retention.min(current));
        let unchanged = || Stored {
            batches: seen.batches.clone(),
            replacements: 0,
            active_base: Offset::ZERO,
            delete_retention,
        };
        let Stored { mut batches, replacements, active_base, .. } = before.unwrap_or_else(unchanged);
        let cleaning = match restarted {
            true if seen.lost_power || committed_log.damaged.contains(&node) => Cleaning::OrLoss(active_base),
            true => Cleaning::Below(active_base),
            false if replacements != log.replacements() => Cleaning::Below(log.active_segment().base),
            false => Cleaning::None,
        };
        let has_only_grown = cleaning == Cleaning::None
            && offsets.0 == seen.start
            && offsets.1 >= seen.end
            && batches.last().is_none_or(|last| now.get(batches.len() - 1) == Some(last));
        let mut task =
            (active_base != log.active_segment().base || !has_only_grown).then_some(Task::Segments);
        let result = if has_only_grown {
            let appended = &now[batches.len()..];
            batches.extend(appended.iter().copied());
            (append(cleanup, committed_log, index, appended), Vec::new())
        } else {
            let before = std::mem::replace(&mut batches, now.iter().copied().collect());
            if cleaning != Cleaning::None {
                task = Some(Task::Compaction { before, restarted });
            }
            rebuild(cleanup, committed_log, index, now, offsets, cleaning)
        };
        let (replacements, active_base) = (log.replacements(), log.active_segment().base);
        cleanup.stored.insert(node, Stored { batches, replacements, active_base, delete_retention });
        self.tasks.extend(task.map(|task| (node, committed_log.partition, task)));
        result
    }
}

/// Returns whether retention caused an increase of a running replica's log start offset. Retention is taken to be the
/// cause if both conditions hold:
///
/// - The log now starts at a segment boundary. DeleteRecords, or a follower that adopts its leader's log start offset,
///   raises the offset without deleting a segment.
/// - The log end offset is unchanged, which rules out a truncation of the whole log.
fn is_by_retention(before: &Seen, log: &PartitionLog) -> bool {
    log.end_offset() == before.end
        && log.segments().next().is_some_and(|first| first.base == log.start_offset())
}

/// Frees the checkers' data about batches that retention has deleted on all running replicas. Does nothing until enough
/// of those batches have accumulated.
fn forget_deleted(committed_log: &mut CommittedLog, cleanup: &mut CleanupHistory) {
    let lowest_start = |of_running_only: bool| {
        let starts = committed_log
            .replicas
            .iter()
            .filter(|seen| seen.alive || !of_running_only)
            .map(|seen| seen.start);
        starts.fold(committed_log.deleted, Offset::min)
    };
    let (of_running, of_all) = (lowest_start(true), lowest_start(false));
    // Count the committed batches that retention has deleted on all running replicas, so that their entries can be
    // freed. Keep the last entry, which the checkers may still need to find the end of the committed log.
    let count =
        committed_log.committed.partition_point(|old| old.batch.last_offset < of_running).saturating_sub(1);
    if count < FORGET_AT_ONCE.max(committed_log.committed.len() / 2) {
        return;
    }
    committed_log.committed.drop_front(count);
    committed_log.by_crc = Default::default();
    committed_log.replicas.iter_mut().for_each(|seen| seen.complete = seen.complete.saturating_sub(count));
    let links = committed_log.links.partition_point(|link| link.batch.base_offset < of_running);
    committed_log.links.drop_front(links);
    cleanup.forget_below(of_all);
}

/// Whether compaction on the replica itself may have changed the replica's log since the checkers last observed that
/// log.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum Cleaning {
    /// The log cleaner has not changed the replica's log.
    None,
    /// The log cleaner may have run. Any change to the replica's log below this offset is attributed to compaction.
    Below(Offset),
    /// The broker has restarted after a power failure or disk damage. A change to its log below this offset has two
    /// possible causes: files were lost, or log recovery completed an interrupted compaction by swapping in the cleaned
    /// segments.
    OrLoss(Offset),
}

/// Adds a replica's newly stored batches to its logical log (the log as it would be without compaction). Returns the
/// number of unchanged batches.
fn append(
    cleanup: &CleanupHistory,
    committed_log: &mut CommittedLog,
    index: usize,
    stored: &[BatchInfo],
) -> usize {
    let mut kept = committed_log.replicas[index].batches.len();
    for original in stored.iter().map(|batch| cleanup.original(batch)) {
        let seen = &committed_log.replicas[index];
        let next = seen.batches.last().map_or(seen.start, |last| last.last_offset + 1);
        let gap =
            removed_elsewhere(cleanup, committed_log, next..original.base_offset, seen.batches.is_empty());
        if let Some(first) = gap.first().filter(|first| first.base_offset < next) {
            let below = seen.batches.partition_point(|batch| batch.last_offset < first.base_offset);
            committed_log.replicas[index].batches.truncate(below);
            kept = kept.min(below);
        }
        committed_log.replicas[index].batches.extend(gap.into_iter().chain([original]));
    }
    kept
}

/// Returns the batches in the offset range `gap` that compaction has removed on some replica. The range is a gap in one
/// replica's log. After a truncation, several batches may have had the same offsets. The current leader's batches are
/// then preferred, followed by the committed ones.
///
/// `starts_log` is true if the gap is at the start of the log. The first batch may then begin below the gap, because
/// DeleteRecords can put the log start offset inside a batch. The same applies if all lower offsets are deleted.
/// A follower may still store diverged batches there. The caller must remove those that overlap the first batch.
fn removed_elsewhere(
    cleanup: &CleanupHistory,
    committed_log: &CommittedLog,
    gap: Range<Offset>,
    starts_log: bool,
) -> Vec<BatchInfo> {
    if gap.is_empty() {
        return Vec::new();
    }
    let lowest_base = if starts_log || gap.start <= committed_log.deleted { Offset::ZERO } else { gap.start };
    let within = cleanup.cleaned.range(first_at(lowest_base)..first_at(gap.end));
    let removed = within.filter(|(batch, is_whole)| **is_whole && gap.contains(&batch.last_offset));
    let mut removed: Vec<BatchInfo> = removed.map(|(batch, _)| *batch).collect();
    let leader = committed_log.leader();
    let is_of_leader = |batch: &BatchInfo| leader.is_some_and(|leader| leader.has(batch));
    let is_committed = |batch: &BatchInfo| {
        committed_log.committed_at(batch.base_offset).is_some_and(|old| old.batch == *batch)
    };
    if removed.windows(2).any(|pair| pair[1].base_offset <= pair[0].last_offset) {
        if removed.iter().any(is_of_leader) {
            removed.retain(is_of_leader);
        } else if removed.iter().any(is_committed) {
            removed.retain(is_committed);
        }
        removed.dedup_by(|next, previous| next.base_offset <= previous.last_offset);
    }
    removed
}

/// Returns whether `stored` could be the result of compacting the batch `original`. In message format v2, compaction
/// keeps a batch's offset range. In older formats, it shrinks a compressed message set to the offsets of the remaining
/// records.
fn can_become(original: &BatchInfo, stored: &BatchInfo) -> bool {
    let range = |batch: &BatchInfo| (batch.base_offset, batch.last_offset);
    let kind = |batch: &BatchInfo| (batch.epoch, batch.is_transactional, batch.is_control);
    kind(original) == kind(stored)
        && match original.epoch {
            LeaderEpoch::NONE => {
                original.base_offset < original.last_offset && stored.last_offset <= original.last_offset
            }
            _ => range(original) == range(stored),
        }
}

/// Recomputes the logical log of the replica at `index` from its stored batches. The logical log is the log as it would
/// be without compaction. `start` and `end` are the log start and end offsets.
///
/// Returns the number of unchanged batches, and the batches that the replica has truncated or lost.
pub fn rebuild(
    cleanup: &mut CleanupHistory,
    committed_log: &mut CommittedLog,
    index: usize,
    stored: &[BatchInfo],
    (start, end): (Offset, Offset),
    cleaning: Cleaning,
) -> (usize, Vec<BatchInfo>) {
    let old = committed_log.replicas[index].batches.clone();
    let old_end = old.last().map_or(Offset::ZERO, |last| last.last_offset + 1);
    let cleaned_below = match cleaning {
        Cleaning::None => Offset::ZERO,
        Cleaning::Below(offset) | Cleaning::OrLoss(offset) => offset,
    };
    for batch in stored.iter().take_while(|batch| batch.last_offset < cleaned_below) {
        let Some(original) = holding(&old, batch.base_offset).filter(|original| *original != batch) else {
            continue;
        };
        // A power failure can undo a truncation and bring back an old batch. That batch can have the same offsets and
        // leader epoch as `original`, which replaced it. Do not mistake it for a compacted version of `original`.
        let is_back = || committed_log.last_drop(batch).is_some();
        if can_become(original, batch) && !cleanup.originals.contains_key(batch) && !is_back() {
            cleanup.originals.insert(*batch, *original);
            cleanup.cleaned.entry(*original).or_insert(false);
        }
    }

    let (mut new, mut removed) = (Vec::with_capacity(old.len()), Vec::new());
    let known = &*cleanup;
    let last_offsets = LazyCell::new(|| last_offsets_of_keys(known, cleaned_below));
    let is_removed = |batch: &&BatchInfo| {
        let is_cleanable = batch.last_offset < cleaned_below;
        known.cleaned.get(batch) == Some(&true)
            || is_cleanable
                && (matches!(cleaning, Cleaning::Below(_)) || is_removable(batch, known, &last_offsets))
    };
    let mut next = start;
    for original in stored.iter().map(|batch| Some(known.original(batch))).chain([None]) {
        let gap_end = original.map_or(end, |original| original.base_offset);
        if next < gap_end {
            let from = old.partition_point(|batch| batch.last_offset < next);
            let within = old.iter_from(from).take_while(|batch| batch.last_offset < gap_end);
            let is_after_last = |batch: &&BatchInfo| {
                new.is_empty() || next <= committed_log.deleted || batch.base_offset >= next
            };
            let (mut own, lost): (Vec<&BatchInfo>, Vec<_>) =
                within.filter(is_after_last).partition(is_removed);
            // A missing batch that compaction cannot have removed suggests a lost segment file, such as after a power
            // failure. The adjacent missing batches may have been in the same file. So count them as compacted only if
            // some replica's log cleaner is known to have removed them.
            if lost.first().is_some_and(|batch| batch.last_offset < cleaned_below) {
                own.retain(|batch| known.cleaned.get(batch) == Some(&true));
            }
            let own: Vec<BatchInfo> = own.into_iter().copied().collect();
            extend_replacing(&mut new, &own);
            removed.extend(own);
            if original.is_some() {
                let starts_log = new.is_empty() && old_end <= next;
                let gap = removed_elsewhere(known, committed_log, next.max(old_end)..gap_end, starts_log);
                extend_replacing(&mut new, &gap);
            }
        }
        next = original.map_or(end, |original| original.last_offset + 1);
        new.extend(original);
    }
    drop(last_offsets);
    cleanup.cleaned.extend(removed.into_iter().map(|batch| (batch, true)));
    replace(&mut committed_log.replicas[index], new, start)
}

/// Appends `batches` to `log`, and removes the batches of `log` that they overlap.
fn extend_replacing(log: &mut Vec<BatchInfo>, batches: &[BatchInfo]) {
    let Some(first) = batches.first() else { return };
    log.truncate(log.partition_point(|batch| batch.last_offset < first.base_offset));
    log.extend(batches);
}

/// Replaces a replica's logical log (the log as it would be without compaction) with `new`. Returns the number of
/// unchanged batches, and the batches that the replica has truncated or lost.
///
/// Batches below the log start offset normally do not count as truncated or lost. They do count if the replica has
/// discarded its whole log and started an empty one above its old log end offset.
fn replace(seen: &mut Seen, new: Vec<BatchInfo>, start: Offset) -> (usize, Vec<BatchInfo>) {
    let is_restarted_above = new.is_empty() && start > seen.end;
    let is_dropped = |old: &&BatchInfo| {
        new.binary_search(old).is_err() && (old.last_offset >= start || is_restarted_above)
    };
    let dropped: Vec<BatchInfo> = seen.batches.iter().filter(is_dropped).copied().collect();
    let is_kept = |batch: &&BatchInfo| {
        let is_restored = seen.batches.get(0).is_some_and(|first| batch.last_offset < first.base_offset);
        (is_restored || seen.has(batch))
            && dropped.first().is_none_or(|first| batch.base_offset < first.base_offset)
    };
    let kept = new.iter().take_while(is_kept).count();
    seen.batches = new.into_iter().collect();
    (kept, dropped)
}

/// Returns, for each record key, the highest offset below `end` at which a record with that key was written.
fn last_offsets_of_keys(cleanup: &CleanupHistory, end: Offset) -> SortedMap<&[u8], Offset> {
    let mut last = SortedMap::new();
    for entry in
        cleanup.contents.values().flat_map(|content| &content.records).filter(|entry| entry.offset < end)
    {
        let Some(key) = entry.key.as_deref() else { continue };
        let known = last.entry(key).or_insert(entry.offset);
        *known = entry.offset.max(*known);
    }
    last
}

/// Returns whether compaction could have removed all records of a batch, given as the leader originally appended it.
fn is_removable(
    batch: &BatchInfo,
    cleanup: &CleanupHistory,
    last_offsets: &SortedMap<&[u8], Offset>,
) -> bool {
    let Some(content) = cleanup.contents.get(batch) else { return false };
    batch.is_transactional
        || content.records.iter().all(|entry| {
            entry.is_tombstone || entry.key.as_deref().is_none_or(|key| last_offsets[key] > entry.offset)
        })
}
