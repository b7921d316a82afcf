//! Says why batches have left the log of a replica.

use super::cleanup::CleanupHistory;
use super::committed_log::{CommittedLog, Drop};
use kafka::broker::replica::view::{ReplicaView, Role};
use kafka::ids::NodeId;
use std::sync::Arc;

/// The cause that [`mark_drops_by_compaction`] gives.
const BY_COMPACTION: &str = "compaction and an unclean election";

impl Drop {
    /// Returns whether the replica had compacted the batch away for later records that an unclean election has removed.
    pub(super) fn is_by_compaction(&self) -> bool {
        &*self.why == BY_COMPACTION
    }
}

/// Returns a description of why a replica truncated or lost batches, and whether the cause was a power loss or a fault
/// of its disk. `is_substitute` says that the broker has just replaced a log that is in a failed directory.
pub(super) fn drop_cause(
    committed_log: &CommittedLog,
    node: NodeId,
    view: &ReplicaView<'_>,
    is_substitute: bool,
) -> (Arc<str>, bool) {
    match view.last_cut {
        _ if is_substitute => ("a failed log directory".into(), true),
        Some(decided) if view.role != Role::Idle => {
            (format!("rule {} {}", decided.rule, decided.value).into(), false)
        }
        _ if !committed_log.lossy.contains(&node) => ("log recovery".into(), false),
        _ if committed_log.damaged.contains(&node) => ("disk damage".into(), true),
        _ => ("a power loss".into(), true),
    }
}

/// Corrects the cause of the batches that `node` has lost in a restart, which start at index `first` of the drops.
///
/// An unclean election can truncate a log to batches that its cleaner has removed because of the truncated records. The
/// log keeps its end offset until the broker restarts, and then ends before those batches.
pub(super) fn mark_drops_by_compaction(
    committed_log: &mut CommittedLog,
    node: NodeId,
    first: usize,
    cleanup: &CleanupHistory,
) {
    let Some(unclean) = committed_log.unclean else { return };
    let truncated = committed_log.drops.iter().filter(|drop| drop.node == node && drop.batch.epoch < unclean);
    let Some(last_truncated) = truncated.map(|drop| drop.batch.base_offset).max() else { return };
    for index in first..committed_log.drops.len() {
        let drop = committed_log.drops.get_mut(index).expect("the index is in the list");
        if drop.batch.last_offset < last_truncated && cleanup.cleaned.get(&drop.batch) == Some(&true) {
            drop.why = BY_COMPACTION.into();
        }
    }
}
