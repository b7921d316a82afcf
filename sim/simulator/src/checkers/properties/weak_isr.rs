//! `weak-isr`: a broker that acts as leader has the same records below its high watermark as every ISR member. The ISR
//! in question is that broker's own view of the ISR.

use crate::checkers::findings::{Context, Property, PropertyIndex, exceptions, report};
use crate::history::observation::committed_log::{
    CommittedLog, Log, Seen, find, first_disagreement, goes_on_alike,
};
use crate::history::observation::history::Change;
use kafka::broker::replica::view::Role;
use kafka::era::Release;
use kafka::ids::Offset;

pub(crate) const INFO: Property = Property {
    name: "weak-isr",
    claim: "below a leader's high watermark, every running member of its ISR that no reassignment is removing has the \
         same records as the leader. This applies to every broker that believes it is the leader",
    broken: "a leader's ISR contains a follower whose records differ from the leader's",
    also_called: "WeakIsr",
    source: "KIP-320",
    exceptions: Exception::ALL,
    ..Property::mechanism(PropertyIndex::weak_isr, Release::new(2, 1, 0))
};

exceptions! {
    /// The settings allow the loss of the leader's batch at the first difference, by an unclean leader election, or a
    /// loss of data on at least `min.insync.replicas` machines. This includes a batch that was compacted away because
    /// of records that such an election has removed.
    PermittedLoss,
    /// The member has lost data, and is not yet in the controller's ISR with every committed record. Or its replica was
    /// deleted in this leader's epoch or later.
    RecoveringMember,
}

pub fn on_change(change: &Change, committed_log: &mut CommittedLog, context: &mut Context<'_>) {
    if !context.in_force(&INFO) {
        return;
    }
    let risen = change.high_watermark_before != Some(committed_log.replicas[change.index].high_watermark);
    if !risen && !change.cut && !change.role_changed && !change.isr_changed {
        return;
    }
    for leader in 0..committed_log.replicas.len() {
        if committed_log.replicas[leader].role != Role::Leader {
            continue;
        }
        for member in 0..committed_log.replicas.len() {
            if leader != change.index && member != change.index {
                continue;
            }
            check(leader, member, committed_log, context);
        }
    }
}

/// Compares every leader's log with the log of every member of its ISR. Called when a replica that had lost records has
/// all committed records again.
pub(crate) fn on_state(committed_log: &mut CommittedLog, context: &mut Context<'_>) {
    if !context.in_force(&INFO) {
        return;
    }
    for leader in 0..committed_log.replicas.len() {
        (0..committed_log.replicas.len()).for_each(|member| check(leader, member, committed_log, context));
    }
}

fn check(leader: usize, member: usize, committed_log: &mut CommittedLog, context: &mut Context<'_>) {
    let leads = &committed_log.replicas[leader];
    let follows = &committed_log.replicas[member];
    if leader == member || !is_member(committed_log, leads, follows) {
        return;
    }
    let pair = (leads.node, follows.node);
    let from = committed_log.weakly_matched.upto(pair);
    let limit = leads.high_watermark;
    if limit <= from {
        return;
    }
    let differs = first_missing(&leads.batches, &follows.batches, from.max(committed_log.deleted), limit);
    let Some(offset) = differs else { return committed_log.weakly_matched.set(pair, limit) };
    let is_recovering =
        context.excuses(Exception::RecoveringMember, is_recovering(committed_log, leads, follows));
    let is_excused =
        is_recovering || context.excuses(Exception::PermittedLoss, is_declared(committed_log, leads, offset));
    // A difference that is excused only for now is compared again.
    let is_temporary = is_recovering || committed_log.declared_at(offset).is_some();
    committed_log.weakly_matched.set(pair, if is_temporary { offset } else { limit });
    if is_excused {
        return;
    }
    let epoch = committed_log.replicas[leader].leader_epoch;
    report!(context, &INFO, { partition: committed_log.partition, offset, node: pair.1, peer: pair.0 },
        "{partition}: {peer} is the leader in epoch {epoch}, with high watermark {limit}. {node} is in that \
         leader's ISR, but does not have the leader's record at offset {offset}.");
}

/// Returns whether the Kafka settings allow other replicas to have lost the batch that `leader` has at `offset`. A
/// deposed leader can still have a batch that the other replicas have lost.
pub(crate) fn is_declared(committed_log: &CommittedLog, leader: &Seen, offset: Offset) -> bool {
    let Some(batch) = find(&leader.batches, offset) else { return false };
    committed_log.excuse(batch).is_some()
        || committed_log.lost.iter().any(|(old, declared)| declared.is_some() && old.batch == *batch)
}

/// Returns whether the checker must compare the log of this ISR member with the log of this leader. The `weak-isr`
/// property requires the two logs to match below the leader's high watermark.
pub(crate) fn applies(committed_log: &CommittedLog, leader: usize, member: usize) -> bool {
    let leads = &committed_log.replicas[leader];
    let follows = &committed_log.replicas[member];
    is_member(committed_log, leads, follows) && !is_recovering(committed_log, leads, follows)
}

fn is_member(committed_log: &CommittedLog, leads: &Seen, follows: &Seen) -> bool {
    leads.role == Role::Leader
        && leads.alive
        && follows.alive
        && leads.isr.contains(&follows.broker)
        && !committed_log.is_leaving(follows)
}

fn is_recovering(committed_log: &CommittedLog, leads: &Seen, follows: &Seen) -> bool {
    committed_log.lossy.contains(&follows.node) || committed_log.has_left_since(follows, leads)
}

/// Compares two replica logs in the offset range `[from, limit)`. Returns the offset of the first batch of the log
/// `here` that is missing or different in the log `there`.
pub fn first_missing(here: &Log, there: &Log, from: Offset, limit: Offset) -> Option<Offset> {
    if goes_on_alike(here, there, from, limit) {
        return None;
    }
    if let Some(offset) = first_disagreement(here, there, from, limit) {
        return Some(offset);
    }
    let first = here.partition_point(|batch| batch.last_offset < from);
    let below = here.iter_from(first).take_while(|batch| batch.last_offset < limit);
    below.map(|batch| batch.base_offset).find(|offset| find(there, *offset).is_none())
}
