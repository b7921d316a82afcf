//! Diagnoses the known Kafka bug `missed-epoch-start`. This module finds evidence of the bug in a failing run, and can
//! disable the log cleaner in a test case so that the bug cannot occur.
//!
//! The bug: a follower takes the start offset of a leader epoch from the first batch of that epoch that it fetches. If
//! compaction has removed the epoch's first batches, the follower stores too high a start offset. If that follower
//! later becomes leader, it reports too high an end offset for the previous epoch. A returning replica then fails to
//! truncate its uncommitted records.

use super::case::Case;
use super::missed_tombstone::relies_on_compaction;
use super::prevention::without_cleaner;
use crate::simulation::World;
use kafka::broker::replica::view::Role;
use kafka::collections::SortedMap;
use kafka::ids::{LeaderEpoch, Offset, TopicPartition};

/// Returns a copy of the test case with the log cleaner disabled, or `None` if it does not rely on compaction. A
/// failure that depends on compaction does not occur in the copy.
pub(super) fn without_compaction(case: &Case) -> Option<Case> {
    if relies_on_compaction(&case.plan) { without_cleaner(case) } else { None }
}

/// Looks for evidence of the known Kafka bug `missed-epoch-start`, and describes it in a sentence.
///
/// The evidence is a start offset in a leader's epoch cache that is too high. It is too high because the leader's log
/// lacks the first batches of that epoch.
///
/// Call this after each simulation event. It collects the true start offset of each leader epoch in `starts`. With
/// `differing`, the missing batches must reach that offset.
pub(super) fn evidence(
    world: &World,
    partition: TopicPartition,
    differing: Option<Offset>,
    starts: &mut SortedMap<LeaderEpoch, Offset>,
) -> Option<String> {
    world.nodes.brokers().find_map(|(node, broker)| {
        let view = broker.replica(partition).filter(|view| view.role == Role::Leader)?;
        starts.entry(view.leader_epoch).or_insert(view.log.end_offset());
        starts.iter().find_map(|(epoch, start)| {
            let recorded = view.log.epochs().iter().find(|entry| entry.epoch >= *epoch)?.start;
            let is_gap =
                view.log.batches_from(*start).first().is_some_and(|next| next.base_offset >= recorded);
            let is_related = differing.is_none_or(|offset| (*start..=recorded).contains(&offset));
            (view.log.start_offset() <= *start && *start < recorded && is_gap && is_related).then(|| {
                format!(
                    "Leader epoch {epoch} of {partition} started at offset {start}, but the leader epoch \
                     cache of the current leader, {broker}, says offset {recorded}. That broker \
                     replicated the log after compaction had removed the first batches of the epoch.",
                    broker = world.nodes.name(node)
                )
            })
        })
    })
}
