//! `high-watermark-monotone`: a leader's high watermark never decreases within one leader epoch.
//!
//! A *new* leader may start with a lower high watermark than the previous leader had, because followers learn it one
//! fetch late. `leader-completeness` checks that the new leader still has the records, and `end-offset-monotone` checks
//! what clients see.

use crate::checkers::findings::{Context, Part, Property, PropertyIndex, report};
use crate::history::observation::committed_log::CommittedLog;
use crate::history::observation::history::Change;
use kafka::broker::replica::view::Role;

pub(crate) const INFO: Property = Property {
    name: "high-watermark-monotone",
    claim: "a leader's high watermark never decreases within one leader epoch",
    broken: "a leader's high watermark decreases",
    also_called: "TrueHwMonotone",
    judges: Some(Part::Committing),
    ..Property::promise(PropertyIndex::high_watermark_monotone)
};

#[inline]
pub fn on_change(change: &Change, committed_log: &mut CommittedLog, context: &mut Context<'_>) {
    let seen = &committed_log.replicas[change.index];
    let Some(before) = change.high_watermark_before else { return };
    if seen.role == Role::Leader && !change.role_changed && seen.high_watermark < before {
        report!(context, &INFO,
            { partition: committed_log.partition, offset: seen.high_watermark, node: change.node },
            "{partition}: the high watermark of the leader {node} decreased from {before} to {offset} within \
             leader epoch {epoch}.",
            epoch = seen.leader_epoch);
    }
}
