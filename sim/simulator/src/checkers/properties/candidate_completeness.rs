//! `candidate-completeness`: every running member of the controller's ISR has every committed record.
//!
//! The controller elects a leader from its ISR without inspecting any log, so this property is what makes a clean
//! election safe. Once it is violated, the next election can lose records.
//!
//! A broker that has lost records stays in the ISR until the controller detects the broker's failure. So a restarted
//! broker is not checked until it has heard from the controller. By then the controller has either fenced the broker or
//! elected it.

use crate::checkers::findings::{Context, Property, PropertyIndex, exceptions, report};
use crate::history::observation::committed_log::{Committed, CommittedLog, Drop};
use crate::history::observation::history::Change;
use kafka::broker::replica::view::Role;

pub(crate) const INFO: Property = Property {
    name: "candidate-completeness",
    claim: "every running member of the controller's ISR that no reassignment is removing has every committed \
         record",
    broken: "a member of the ISR lacks a committed record",
    also_called: "StrongIsr, LeaderCandidateCompleteness",
    exceptions: Exception::ALL,
    ..Property::promise(PropertyIndex::candidate_completeness)
};

exceptions! {
    /// The settings allow the loss of each batch that the replica lacks, by an unclean leader election, or a loss of
    /// data on at least `min.insync.replicas` machines.
    PermittedLoss,
    /// A broker has lost data and restarted. It may lack records only until the controller gives the replica a role.
    RestartedBroker,
}

/// The maximum number of missing records that a report names.
const MOST_NAMED: usize = 4;

pub(crate) fn on_state(committed_log: &mut CommittedLog, context: &mut Context<'_>) {
    for index in 0..committed_log.replicas.len() {
        check(index, committed_log, context);
    }
}

#[inline]
pub fn on_change(change: &Change, committed_log: &mut CommittedLog, context: &mut Context<'_>) {
    if change.committed_from < committed_log.committed.len() {
        on_state(committed_log, context);
    } else if change.cut
        || change.role_changed
        || committed_log.replicas[change.index].complete < committed_log.committed.len()
    {
        check(change.index, committed_log, context);
    }
}

fn check(index: usize, committed_log: &mut CommittedLog, context: &mut Context<'_>) {
    if !is_electable(committed_log, index) {
        return;
    }
    let Some(missing) = committed_log.first_missing(index) else { return };
    if context.excuses(Exception::RestartedBroker, awaits_controller(committed_log, index)) {
        return;
    }
    let Some(lost) = committed_log.first_unexcused(index, missing).cloned() else {
        return context.count(Exception::PermittedLoss);
    };
    let all = committed_log.missing(index, MOST_NAMED + 1);
    let seen = &committed_log.replicas[index];
    let named = &all[..all.len().min(MOST_NAMED)];
    let promise = |one: &Committed| context.ledger.promise(committed_log, one, context.nodes);
    let mut promised = named.iter().map(promise).collect::<Vec<_>>().join("; ");
    if all.len() > MOST_NAMED {
        promised += "; more records are also affected";
    }
    // The ISR member lacks committed records. For the violation report, group those records by the time and the
    // cause of their loss.
    let mut fates: Vec<(Option<_>, Vec<String>)> = Vec::new();
    for one in named {
        let dropped = |drop: &&Drop| drop.batch == one.batch && drop.node == seen.node;
        let drop = committed_log.drops.iter().rev().find(dropped);
        let fate = drop.map(|drop| (drop.at.millis().to_string(), drop.why.to_string()));
        let record = context.ledger.name(committed_log.partition, &one.batch);
        match fates.iter_mut().find(|(known, _)| *known == fate) {
            Some((_, records)) => records.push(record),
            None => fates.push((fate, vec![record])),
        }
    }
    let fates: Vec<String> = fates
        .into_iter()
        .map(|(fate, records)| {
            let records = if named.len() == 1 { "the record".to_owned() } else { records.join(" and ") };
            match fate {
                Some((time, cause)) => {
                    format!("the replica removed {records} from its log at {time} ms due to {cause}")
                }
                None if named.len() == 1 => {
                    "the replica's log lacks the batch that contained the record".to_owned()
                }
                None => format!("the replica's log lacks the batch that originally contained {records}"),
            }
        })
        .collect();
    let what_is_missing = fates.join(" and ");
    let partition = committed_log.partition;
    let record = &context.ledger.name(partition, &lost.batch);
    report!(context, &INFO, { partition, offset: lost.batch.base_offset, record, node: seen.node },
        "{promised}: {node} is in the ISR and may be elected leader, but {what_is_missing}.");
}

/// Returns whether this replica must have every committed record.
pub(crate) fn is_candidate(committed_log: &CommittedLog, index: usize) -> bool {
    is_electable(committed_log, index) && !awaits_controller(committed_log, index)
}

/// Returns whether the controller may choose this replica in a clean election.
fn is_electable(committed_log: &CommittedLog, index: usize) -> bool {
    let seen = &committed_log.replicas[index];
    seen.alive && committed_log.in_controller_isr(seen) && !committed_log.is_leaving(seen)
}

fn awaits_controller(committed_log: &CommittedLog, index: usize) -> bool {
    let seen = &committed_log.replicas[index];
    seen.role == Role::Idle && committed_log.lossy.contains(&seen.node)
}
