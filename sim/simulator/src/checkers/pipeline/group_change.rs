//! Runs the checkers that apply when a partition of `__consumer_offsets` changes.

use super::state::Checks;
use crate::checkers::findings::{Breach, Context, report};
use crate::checkers::judge::Moment;
use crate::checkers::properties::*;
use crate::history::observation::committed_log::CommittedLog;
use crate::history::observation::consumer_groups_seen::ConsumerGroupChange;
use kafka::ids::{NodeId, Offset, TopicPartition};

impl Checks {
    /// Observes the groups of a changed replica of `__consumer_offsets`, and checks their changes.
    pub(super) fn check_groups(&mut self, node: NodeId, partition: TopicPartition, moment: Moment<'_>) {
        let context = &mut self.judge.context(moment, &self.ledger);
        // A load is compared with the state that the previous coordinator had.
        coordinator_loads::on_replica_changed(node, partition, &self.groups, &self.history, context);
        committed_group_state::on_replica_changed(node, partition, context);
        for change in self.groups.on_replica_changed(node, partition, &self.history, moment.nodes) {
            let log =
                self.history.get(partition).expect("a consumer group is observed only in a known partition");
            check_consumer_group(&change, node, log, context);
        }
        self.checkers.at_least_once.on_commits(&self.groups, &self.history, context);
    }
}

/// Checks the change of a consumer group (KIP-848). `log` is the group's partition of `__consumer_offsets`.
fn check_consumer_group(
    change: &ConsumerGroupChange<'_>,
    coordinator: NodeId,
    log: &CommittedLog,
    context: &mut Context<'_>,
) {
    let ConsumerGroupChange { view, newest, .. } = *change;
    let committed = change.committed_before.as_deref().zip(change.committed);
    let fallen = committed.and_then(|(before, now)| group_epoch_monotone::fallen(before, now));
    let fallen = fallen
        .filter(|_| !context.excuses(group_epoch_monotone::Exception::LostRecords, !log.lost.is_empty()));
    let previous = change.previous.as_deref();
    let unfit = change.has_changed.then(|| complete_target::check(view, previous, newest, context)).flatten();
    let not_loaded = committed
        .filter(|_| !change.has_same_coordinator)
        .and_then(|(before, now)| coordinator_loads::other_targets(before, now))
        .filter(|_| !context.excuses(coordinator_loads::Exception::LostTarget, !log.lost.is_empty()));
    let mut report = |property, breach: Option<Breach>| {
        let Some(Breach { subject, clause }) = breach else { return };
        let partition = subject.partition.unwrap_or(log.partition);
        let place = (log.partition, Offset(i64::from(newest.epoch)));
        report!(context, property, { partition, group: view.name(), node: coordinator, place, ..subject },
            "group {group}: {clause}.");
    };
    if change.has_changed {
        report(&single_owner::INFO, single_owner::at_coordinator(view, previous, newest));
        report(&complete_target::INFO, unfit);
        report(&group_epoch_monotone::INFO, group_epoch_monotone::out_of_order(newest));
    }
    // Only committed states follow from each other: a failed append can take back the end of a revocation.
    let Some((before, now)) = committed else { return };
    report(&group_epoch_monotone::INFO, fallen);
    report(&coordinator_loads::INFO, not_loaded);
    if change.has_same_coordinator && before != now {
        report(&needed_revocation::INFO, needed_revocation::check(view, before, now));
    }
}
