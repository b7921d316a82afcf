//! `one-leader-per-epoch`: at most one broker ever appends as leader of one partition in one epoch.

use crate::checkers::findings::{Context, Property, PropertyIndex, report};
use crate::history::observation::committed_log::CommittedLog;
use crate::history::observation::history::Change;
use kafka::broker::replica::view::Role;

pub(crate) const INFO: Property = Property {
    name: "one-leader-per-epoch",
    claim: "in one leader epoch at most one broker appends to a partition as its leader",
    broken: "two brokers append as leader in the same leader epoch",
    also_called: "OneLeaderPerEpoch, ElectionSafety",
    ..Property::promise(PropertyIndex::one_leader_per_epoch)
};

#[inline]
pub fn on_change(change: &Change, committed_log: &mut CommittedLog, context: &mut Context<'_>) {
    let seen = &committed_log.replicas[change.index];
    // Check only the batches that a leader has appended. Skip a replica that has only just become leader: after a
    // broker restart, all the old batches in its log look newly appended to the checkers.
    if seen.role != Role::Leader || change.role_changed {
        return;
    }
    let Some(first) = seen.batches.get(change.kept) else { return };
    let epoch = seen.leader_epoch;
    match committed_log.appenders.iter().rev().find(|(known, _)| *known == epoch) {
        None => committed_log.appenders.push((epoch, change.node)),
        Some((_, node)) if *node == change.node => {}
        Some((_, other)) => {
            report!(context, &INFO, {
                    partition: committed_log.partition,
                    offset: first.base_offset,
                    node: change.node,
                    peer: *other,
                },
                "{partition}: both {peer} and {node} have appended as leader in epoch {epoch}.");
        }
    }
}
