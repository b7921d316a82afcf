//! Runs the checkers that apply when one replica changes, for example its log, role or high watermark.

use super::memory::history::{Change, CommittedLog};
use super::*;
use kafka::broker::view::ReplicaView;

#[inline]
pub(super) fn check_change(
    change: &Change,
    view: &ReplicaView<'_>,
    ghost: &mut CommittedLog,
    ever_deleted: Offset,
    context: &mut Context<'_>,
) {
    bounds::on_change(change, view, ghost, context);
    restart_keeps::on_change(change, ghost, context);
    isr_entry::on_change(change, view, ghost, context);
    appended_once::on_change(change, ghost, context);
    completable_produce::on_change(change, ghost, context);
    start_as_ordered::on_change(change, ghost, ever_deleted, context);
    high_watermark_monotone::on_change(change, ghost, context);
    min_isr_high_watermark::on_change(change, ghost, context);
    one_leader_per_epoch::on_change(change, ghost, context);
    epoch_monotone::on_change(change, view, ghost, ever_deleted, context);
    prefix_per_epoch::on_change(change, ghost, context);
    log_matching::on_change(change, ghost, context);
    weak_isr::on_change(change, ghost, context);
    candidate_completeness::on_change(change, ghost, context);
    quorum_superset::on_change(change, view, ghost, context);
    let lost_before = ghost.lost.len();
    let missing = leader_completeness::on_change(change, ghost, context);
    consistent_read::on_leader_without(&missing, ghost, context);
    acked_durable::on_change(change, ghost, context);
    exactly_once_append::on_change(change, ghost, context);
    recheck_isr_members(lost_before, ghost, context);
}

/// Repeats the check that every ISR member has all committed records. This is needed in two cases:
///
/// - The partition has just lost committed records.
/// - A replica that had lost data is in the ISR and has all committed records again. While that replica lacked data,
///   the checker may have excused missing records on other replicas too.
pub(super) fn recheck_isr_members(lost_before: usize, ghost: &mut CommittedLog, context: &mut Context<'_>) {
    let mut healed = false;
    if !ghost.lossy.is_empty() {
        for index in 0..ghost.replicas.len() {
            healed |= ghost.heal_lossy(index);
        }
    }
    if healed {
        weak_isr::on_state(ghost, context);
    }
    if healed || ghost.lost.len() > lost_before {
        candidate_completeness::on_state(ghost, context);
    }
}
