//! Runs the checkers that apply when one replica changes, for example its log, role or high watermark.

use super::state::Checks;
use crate::checkers::findings::Context;
use crate::checkers::judge::Moment;
use crate::checkers::properties::*;
use crate::history::observation::committed_log::CommittedLog;
use crate::history::observation::history::{Change, Observed};
use kafka::broker::replica::view::{ReplicaView, Role};
use kafka::ids::{NodeId, Offset, TopicPartition};

impl Checks {
    /// Observes a replica that has changed, and checks the change.
    pub(super) fn check_replica(&mut self, node: NodeId, partition: TopicPartition, moment: Moment<'_>) {
        let observed = self.history.on_replica_changed(node, partition, moment.nodes, moment.at);
        let Some(Observed { change, view, committed_log, ever_deleted, may_be_truncation }) = observed else {
            self.last_event.role_or_isr_changed.push((node, partition));
            let context = &mut self.judge.context(moment, &self.ledger);
            return stopped_in_turn::on_deletion(self.history.committed_log_mut(partition), context);
        };
        if change.role_changed || change.isr_changed || change.minimum_changed {
            self.last_event.role_or_isr_changed.push((node, partition));
        }
        let appended = || committed_log.replicas[change.index].batches.iter_from(change.kept);
        if view.role == Role::Leader && !change.cut {
            appended().for_each(|batch| self.ledger.rewritten.on_append(node, view.log, batch));
        }
        if view.role == Role::Leader && self.ledger.awaits_appends(partition) {
            self.ledger.on_append(partition, appended());
        }
        let context = &mut self.judge.context(moment, &self.ledger);
        isr_shrinks::on_change(&change, &view, &self.checkers.moved_clocks, committed_log, context);
        bounds::on_change(&change, &view, committed_log, context);
        restart_keeps::on_change(&change, may_be_truncation, committed_log, context);
        check_change(&change, &view, committed_log, ever_deleted, context);
        self.rebuilds.on_change(partition, &change, &view, context);
        self.positions.on_change(&change, committed_log);
        self.checkers.stable_offset_monotone.on_change(&change, &view, committed_log, context);
        if committed_log.rewrites > 0 {
            self.history.first_losses.entry(partition).or_insert(moment.at);
        }
    }
}

#[inline]
fn check_change(
    change: &Change,
    view: &ReplicaView<'_>,
    committed_log: &mut CommittedLog,
    ever_deleted: Offset,
    context: &mut Context<'_>,
) {
    isr_entry::on_change(change, view, committed_log, context);
    appended_once::on_change(change, committed_log, context);
    completable_produce::on_change(change, committed_log, context);
    start_as_ordered::on_change(change, committed_log, ever_deleted, context);
    high_watermark_monotone::on_change(change, committed_log, context);
    min_isr_high_watermark::on_change(change, committed_log, context);
    one_leader_per_epoch::on_change(change, committed_log, context);
    epoch_monotone::on_change(change, view, committed_log, ever_deleted, context);
    prefix_per_epoch::on_change(change, committed_log, context);
    log_matching::on_change(change, committed_log, context);
    weak_isr::on_change(change, committed_log, context);
    candidate_completeness::on_change(change, committed_log, context);
    eligible_completeness::on_change(change, committed_log, context);
    quorum_superset::on_change(change, view, committed_log, context);
    let lost_before = committed_log.lost.len();
    let missing = leader_completeness::on_change(change, committed_log, context);
    consistent_read::on_leader_without(&missing, committed_log, context);
    acked_durable::on_change(change, committed_log, context);
    exactly_once_append::on_change(change, committed_log, context);
    recheck_isr_members(lost_before, committed_log, context);
}

/// Repeats the check that every ISR member has all committed records. This is needed in two cases:
///
/// - The partition has just lost committed records.
/// - A replica that had lost data is in the ISR and has all committed records again. While that replica lacked data,
///   the checker may have excused missing records on other replicas too.
pub(super) fn recheck_isr_members(
    lost_before: usize,
    committed_log: &mut CommittedLog,
    context: &mut Context<'_>,
) {
    let mut healed = false;
    if !committed_log.lossy.is_empty() {
        for index in 0..committed_log.replicas.len() {
            healed |= committed_log.heal_lossy(index);
        }
    }
    if healed {
        weak_isr::on_state(committed_log, context);
    }
    if healed || committed_log.lost.len() > lost_before {
        candidate_completeness::on_state(committed_log, context);
    }
}
