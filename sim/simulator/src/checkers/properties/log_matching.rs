//! `log-matching`: any two replicas hold the same records at every offset below both their high watermarks.

use crate::checkers::findings::{Context, Property, PropertyIndex, exceptions, report};
use crate::history::observation::committed_log::{CommittedLog, find, first_disagreement};
use crate::history::observation::history::Change;
use kafka::ids::{NodeId, Offset};

pub(crate) const INFO: Property = Property {
    name: "log-matching",
    claim: "two replicas have the same records at every offset below both their high watermarks",
    broken: "two replicas have different committed records at the same offset",
    also_called: "LogMatching",
    exceptions: Exception::ALL,
    ..Property::promise(PropertyIndex::log_matching)
};

exceptions! {
    /// After an unclean leader election, or a loss of data on at least `min.insync.replicas` machines, a replica may
    /// not have truncated the lost records yet. One of the two replicas must be outside the ISR.
    PermittedLoss,
}

/// Compares the replicas' logs again after the partition's leader or ISR changes.
///
/// This is needed only after an allowed data loss, such as an unclean election. A replica may then join the ISR
/// with a difference that was excused until now.
pub(crate) fn on_state(committed_log: &mut CommittedLog, context: &mut Context<'_>) {
    if committed_log.has_declared_loss() {
        (0..committed_log.replicas.len()).for_each(|index| check(index, committed_log, context));
    }
}

#[inline]
pub fn on_change(change: &Change, committed_log: &mut CommittedLog, context: &mut Context<'_>) {
    let risen = change.high_watermark_before != Some(committed_log.replicas[change.index].high_watermark);
    if !risen && !change.cut && !change.role_changed {
        return;
    }
    check(change.index, committed_log, context);
}

/// Compares a replica's log with the logs of all other replicas, below both high watermarks.
fn check(index: usize, committed_log: &mut CommittedLog, context: &mut Context<'_>) {
    for other in 0..committed_log.replicas.len() {
        if other == index || !committed_log.replicas[index].alive || !committed_log.replicas[other].alive {
            continue;
        }
        let one = index.min(other);
        let two = index.max(other);
        let left = &committed_log.replicas[one];
        let right = &committed_log.replicas[two];
        let pair = (left.node, right.node);
        let limit = left.high_watermark.min(right.high_watermark).min(left.end).min(right.end);
        // Skip offsets that DeleteRecords or retention has deleted. A follower may still have different records there,
        // but they are never read.
        let from = committed_log.matched.upto(pair).max(committed_log.deleted);
        if limit <= from {
            continue;
        }
        let differs = first_disagreement(&left.batches, &right.batches, from, limit);
        let is_excused = differs.is_some()
            && context.excuses(
                Exception::PermittedLoss,
                !comparable(committed_log, one) || !comparable(committed_log, two),
            );
        // An excused difference is compared again, because the replica may rejoin the ISR with it.
        committed_log.matched.set(pair, differs.filter(|_| is_excused).unwrap_or(limit));
        if let Some(offset) = differs.filter(|_| !is_excused) {
            let [node, peer] = [index, other].map(|index| committed_log.replicas[index].node);
            report!(context, &INFO, { partition: committed_log.partition, offset, node, peer },
                "{partition}: two replicas differ at offset {offset}, which is below both high watermarks: \
                 {difference}.",
                difference = describe(committed_log, pair, offset, context));
        }
    }
}

/// Returns whether a replica's log must match the logs of the other replicas. After an unclean election or another
/// allowed data loss, only the logs of ISR members must match. A replica outside the ISR may not have truncated the
/// lost records yet.
pub(crate) fn comparable(committed_log: &CommittedLog, index: usize) -> bool {
    let seen = &committed_log.replicas[index];
    seen.alive && (!committed_log.has_declared_loss() || committed_log.in_controller_isr(seen))
}

/// Says what each of two replicas has at an offset.
fn describe(
    committed_log: &CommittedLog,
    pair: (NodeId, NodeId),
    offset: Offset,
    context: &Context<'_>,
) -> String {
    let Context { nodes, ledger, .. } = *context;
    let batch_of = |node| committed_log.replica(node).and_then(|seen| find(&seen.batches, offset));
    let name_of = |node| batch_of(node).map(|batch| ledger.name(committed_log.partition, batch));
    // A producer's retry has the same records, so only the leader epoch distinguishes the two batches.
    let has_same_records = name_of(pair.0) == name_of(pair.1);
    let side = |node: NodeId| match batch_of(node).zip(name_of(node)) {
        Some((batch, record)) if has_same_records => {
            format!("{} has {record} in leader epoch {}", nodes.name(node), batch.epoch.0)
        }
        Some((_, record)) => format!("{} has {record}", nodes.name(node)),
        None => format!("{} has a different record batch at that offset", nodes.name(node)),
    };
    format!("{}, but {}", side(pair.0), side(pair.1))
}
