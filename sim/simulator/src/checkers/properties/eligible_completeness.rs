//! `eligible-completeness`: every eligible leader replica has every committed record.
//!
//! The controller elects such a replica as cleanly as a member of the ISR. That is safe because the high watermark does
//! not advance while the ISR is smaller than `min.insync.replicas`, and because a broker leaves the set when it
//! registers after an unclean shutdown.

use crate::checkers::findings::{Context, Property, PropertyIndex, exceptions, report};
use crate::history::observation::committed_log::CommittedLog;
use crate::history::observation::history::{Change, may_be_unclean};
use kafka::broker::replica::view::Role;
use kafka::era::Release;

pub(crate) const INFO: Property = Property {
    name: "eligible-completeness",
    claim: "every running eligible leader replica (ELR) that no reassignment is removing has every committed record",
    broken: "an eligible leader replica lacks a committed record",
    source: "KIP-966",
    exceptions: Exception::ALL,
    ..Property::mechanism(PropertyIndex::eligible_completeness, Release::NEXT)
};

exceptions! {
    /// The settings allow the loss of each batch that the replica lacks, by an unclean leader election, or a loss of
    /// data on at least `min.insync.replicas` machines. An unclean election need only be allowed, because the checkers
    /// do not see one whose leader is fenced before its record is committed.
    PermittedLoss,
    /// A broker has restarted, and leaves the ELR only when it registers. It may lack records only until the replica
    /// has a role.
    RestartedBroker,
}

#[inline]
pub(crate) fn on_change(change: &Change, committed_log: &mut CommittedLog, context: &mut Context<'_>) {
    if change.committed_from < committed_log.committed.len() || change.cut || change.role_changed {
        on_state(committed_log, context);
    }
}

#[inline]
pub(crate) fn on_state(committed_log: &mut CommittedLog, context: &mut Context<'_>) {
    // The set is empty while the ISR is large enough, and reading it is slower than this test.
    let is_complete =
        committed_log.state.as_ref().is_none_or(|state| state.isr.len() >= state.assigned.len());
    if is_complete || !context.in_force(&INFO) {
        return;
    }
    let nodes = context.nodes;
    let eligible = nodes.control_plane().eligible(committed_log.partition);
    for index in 0..committed_log.replicas.len() {
        let seen = &committed_log.replicas[index];
        if !eligible.contains(&seen.broker) || !seen.alive || committed_log.is_leaving(seen) {
            continue;
        }
        let node = seen.node;
        let Some(missing) = committed_log.first_missing(index) else { continue };
        if context.excuses(Exception::RestartedBroker, committed_log.replicas[index].role == Role::Idle) {
            continue;
        }
        let partition = committed_log.partition;
        let lacking =
            committed_log.first_unexcused(index, missing).filter(|_| !may_be_unclean(partition, nodes));
        let Some(offset) = lacking.map(|lacking| lacking.batch.base_offset) else {
            context.count(Exception::PermittedLoss);
            continue;
        };
        report!(context, &INFO, { partition, offset, node },
            "{partition}: {node} is an eligible leader replica, but lacks the committed offset {offset}.");
    }
}
