//! `epoch-monotone`: leader epochs never decrease along a log, and the leader epoch cache has each epoch's start
//! offset.

use crate::checkers::findings::{Breach, Context, Property, PropertyIndex, breach, report};
use crate::history::observation::committed_log::CommittedLog;
use crate::history::observation::history::Change;
use kafka::broker::replica::view::{ReplicaView, Role};
use kafka::era::{Era, Release};
use kafka::ids::{LeaderEpoch, Offset};
use kafka::log::leader_epochs::EpochEntry;
use kafka::log::partition_log::BatchInfo;
use kafka::rules::replica::epoch_cache::enters_on_election;
use kafka::rules::replica::truncation::batches_carry_epochs;

pub(crate) const INFO: Property = Property {
    name: "epoch-monotone",
    claim: "leader epochs never decrease along a log. The leader epoch cache is in order, has the epoch of every \
         batch that was not deleted, and has no entry beyond the log end offset",
    broken: "leader epochs decrease along a log, or the leader epoch cache does not match the log",
    also_called: "EpochMonotone",
    source: "KIP-101",
    ..Property::mechanism(PropertyIndex::epoch_monotone, Release::new_0(11, 0, 0))
};

pub(crate) fn on_change(
    change: &Change,
    view: &ReplicaView<'_>,
    committed_log: &mut CommittedLog,
    ever_deleted: Offset,
    context: &mut Context<'_>,
) {
    let partition = committed_log.partition;
    let nodes = context.nodes;
    let mut report = |problem: Option<Breach>| {
        if let Some(Breach { subject, clause }) = problem {
            report!(context, &INFO, { partition, node: change.node, ..subject },
                "{partition}, {node}: {clause}.");
        }
    };
    report(missing_leader_epoch(view, &nodes.slot(change.node).era));
    report(entry_left_by_truncation(change, view));
    // Choose the batches whose leader epochs must be checked: normally the newly appended batches and the one before
    // them. If the log was truncated or the leader epoch cache changed, check all batches.
    let from = match change.cut || change.epochs_changed {
        true => 0,
        false if change.kept == committed_log.replicas[change.index].batches.len() => return,
        // Find the first batch to check by counting from the end of the broker's log. An index counted from the start
        // would be wrong: the checkers keep their own copy of the log, and that copy still has the batches that
        // compaction has removed.
        false => view
            .log
            .batches()
            .len()
            .saturating_sub(committed_log.replicas[change.index].batches.len() - change.kept + 1),
    };
    report(problem(view, from, ever_deleted));
}

/// Returns a violation if a newly elected leader has not added its epoch to its leader epoch cache. Applies only to the
/// releases in which leaders add the epoch on election.
fn missing_leader_epoch(view: &ReplicaView<'_>, era: &Era) -> Option<Breach> {
    let enters = enters_on_election(era.rules.epoch_cache) && batches_carry_epochs(era);
    let newest = view.log.latest_epoch().unwrap_or(LeaderEpoch::NONE);
    let lacks = enters && view.role == Role::Leader && newest < view.leader_epoch;
    lacks.then(|| {
        breach!({ offset: view.log.end_offset() },
            "the broker is the leader in epoch {epoch}, but the latest epoch in its leader epoch cache is \
             {newest}",
            epoch = view.leader_epoch)
    })
}

/// Checks that a follower also truncated its leader epoch cache when it truncated its log. If a cache entry still
/// starts at or beyond the new log end offset, returns a description of the violation.
fn entry_left_by_truncation(change: &Change, view: &ReplicaView<'_>) -> Option<Breach> {
    let is_cut = change.cut && change.high_watermark_before.is_some();
    if is_cut && matches!(view.role, Role::Follower(_)) { entry_at_log_end(view) } else { None }
}

/// Describes an entry of the leader epoch cache that starts at or beyond the log end offset, if there is one.
pub(crate) fn entry_at_log_end(view: &ReplicaView<'_>) -> Option<Breach> {
    let end = view.log.end_offset();
    let EpochEntry { epoch, start } = *view.log.epochs().last().filter(|entry| entry.start >= end)?;
    Some(breach!({ offset: start },
        "the log was truncated to offset {end}, but the leader epoch cache still has an entry for epoch {epoch}"))
}

/// Checks that the leader epochs in a replica's log never decrease and match the leader epoch cache. Starts at the
/// batch with index `from`, and returns a description of the first violation.
///
/// Batches below offset `deleted` are not compared with the cache. Deleting records also removes their cache entries,
/// and after a crash the records may reappear without those entries.
pub(crate) fn problem(view: &ReplicaView<'_>, from: usize, deleted: Offset) -> Option<Breach> {
    let batches = view.log.batches().get(from..).unwrap_or_default();
    let there = batches.partition_point(|batch| batch.base_offset < deleted);
    along_the_log(batches)
        .or_else(|| cache(view.log.epochs(), &batches[there..]))
        .or_else(|| entry_beyond_log_end(view.log.epochs(), view.log.end_offset()))
}

/// Describes an epoch cache entry that starts beyond the log end, if there is one.
fn entry_beyond_log_end(entries: &[EpochEntry], end: Offset) -> Option<Breach> {
    let EpochEntry { epoch, start } = *entries.last().filter(|entry| entry.start > end)?;
    Some(breach!({ offset: start },
        "the leader epoch cache says that epoch {epoch} starts at offset {offset}, but the log ends at offset \
         {end}"))
}

fn along_the_log(batches: &[BatchInfo]) -> Option<Breach> {
    let pair = batches.windows(2).find(|pair| pair[1].epoch < pair[0].epoch)?;
    Some(breach!({ offset: pair[1].base_offset },
        "the leader epoch decreases in the log: epoch {epoch} at offset {offset} follows epoch {previous}",
        epoch = pair[1].epoch, previous = pair[0].epoch))
}

fn cache(entries: &[EpochEntry], batches: &[BatchInfo]) -> Option<Breach> {
    if let Some([one, two]) =
        entries.windows(2).find(|pair| pair[1].epoch <= pair[0].epoch || pair[1].start < pair[0].start)
    {
        return Some(breach!({ offset: two.start },
            "the leader epoch cache is out of order: epoch {epoch} (start offset {offset}) follows epoch \
             {previous} (start offset {previous_start})",
            epoch = two.epoch, previous = one.epoch, previous_start = one.start));
    }
    let cached_for = |batch: &BatchInfo| {
        entries.iter().rfind(|entry| entry.start <= batch.base_offset).map(|entry| entry.epoch)
    };
    let batch = batches.iter().find(|batch| cached_for(batch) != Some(batch.epoch))?;
    let cached = cached_for(batch).map_or("no epoch".to_owned(), |epoch| format!("epoch {epoch}"));
    Some(breach!({ offset: batch.base_offset },
        "the batch at offset {offset} has leader epoch {epoch}, but the leader epoch cache has {cached} for that \
         offset",
        epoch = batch.epoch))
}
