//! Says why batches have left the log of a replica.

use super::committed_log::{CommittedLog, Drop};
use kafka::broker::Broker;
use kafka::broker::replica::view::{ReplicaView, Role};
use kafka::ids::{NodeId, Offset};
use std::sync::Arc;

const FAILED_DIRECTORY: &str = "a failed log directory";

impl Drop {
    /// Returns whether the batch was in a log directory that has failed. The fields of [`Drop`] are released, so this
    /// cause cannot have a field of its own.
    pub(crate) fn is_by_failed_directory(&self) -> bool {
        &*self.why == FAILED_DIRECTORY
    }
}

/// Returns a description of why a replica truncated or lost batches, and whether the cause was a power loss or disk
/// damage.
pub(super) fn drop_cause(
    committed_log: &CommittedLog,
    node: NodeId,
    broker: &Broker,
    view: &ReplicaView<'_>,
) -> (Arc<str>, bool) {
    // A KRaft broker creates a log again if its directory has failed before the controller had recorded that directory.
    let is_created_again =
        view.log.end_offset() == Offset::ZERO && broker.offline_directories().next().is_some();
    match view.last_cut {
        Some(decided) if view.role != Role::Idle => {
            (format!("rule {} {}", decided.rule, decided.value).into(), false)
        }
        _ if !committed_log.lossy.contains(&node) => {
            let why = if is_created_again { FAILED_DIRECTORY } else { "log recovery" };
            (why.into(), false)
        }
        _ if committed_log.damaged.contains(&node) => ("disk damage".into(), true),
        _ => ("a power loss".into(), true),
    }
}
