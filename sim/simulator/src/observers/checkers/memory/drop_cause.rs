//! Says why batches have left the log of a replica.

use super::committed_log::CommittedLog;
use kafka::broker::replica::view::{ReplicaView, Role};
use kafka::ids::NodeId;
use std::sync::Arc;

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
