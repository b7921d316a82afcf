//! `leader-completeness`: the current leader's log holds every committed record at its offset.
//!
//! The *current* leader is the one whose epoch is stored in ZooKeeper or the metadata log. A deposed leader that does
//! not yet know of its successor may lack records that the successor committed. The checker removes each missing record
//! from its own list of committed records, so that each loss is reported only once.

use crate::checkers::findings::{Context, Property, PropertyIndex, exceptions, report};
use crate::history::observation::committed_log::{Committed, CommittedLog};
use crate::history::observation::history::{Change, History};

pub(crate) const INFO: Property = Property {
    name: "leader-completeness",
    claim: "the current leader's log has every committed record at its offset",
    broken: "the leader lacks a committed record",
    also_called: "LeaderCompleteness",
    exceptions: Exception::ALL,
    ..Property::promise(PropertyIndex::leader_completeness)
};

exceptions! {
    /// The settings allow the loss of this very batch, by an unclean leader election, or a loss of data on at least
    /// `min.insync.replicas` machines.
    PermittedLoss,
}

/// Checks the current leader's log after a replica has changed. Returns the committed batches that the leader lacks.
#[inline]
pub fn on_change(
    change: &Change,
    committed_log: &mut CommittedLog,
    context: &mut Context<'_>,
) -> Vec<Committed> {
    let grown = change.committed_from < committed_log.committed.len();
    if grown || change.cut || change.role_changed { on_state(committed_log, context) } else { Vec::new() }
}

/// Counts the permitted losses. The observation of an election has already decided them.
pub(crate) fn finish(history: &History, context: &mut Context<'_>) {
    for _ in
        history.committed_logs().flat_map(|log| log.lost.iter()).filter(|(_, declared)| declared.is_some())
    {
        context.count(Exception::PermittedLoss);
    }
}

/// Checks the current leader's log after the partition's state has changed. Returns the committed batches that the
/// leader lacks.
pub(crate) fn on_state(committed_log: &mut CommittedLog, context: &mut Context<'_>) -> Vec<Committed> {
    let Some(leader) = committed_log.current_leader() else { return Vec::new() };
    let Some(missing) = committed_log.first_missing(leader) else { return Vec::new() };
    let gone = committed_log.follow(leader, missing, None, context.at);
    let seen = &committed_log.replicas[leader];
    let partition = committed_log.partition;
    for lost in &gone {
        let record = &context.ledger.name(partition, &lost.batch);
        let promised = context.ledger.promise(committed_log, lost, context.nodes);
        let mut drops = committed_log.drops.iter().rev();
        let reason = match drops.find(|drop| drop.batch == lost.batch && drop.node == seen.node) {
            Some(drop) => {
                format!("the leader dropped the record at {} ms due to {}", drop.at.millis(), drop.why)
            }
            None => "the leader never had the record's batch".to_owned(),
        };
        report!(context, &INFO, { partition, offset: lost.batch.base_offset, record, node: seen.node },
            "{promised}: {node} is the leader in epoch {epoch}, but lacks the record; {reason}.",
            epoch = seen.leader_epoch);
    }
    gone
}
