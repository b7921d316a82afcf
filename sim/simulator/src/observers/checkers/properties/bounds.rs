//! `bounds`: 0 <= log start offset <= high watermark <= log end offset, and recovery point <= log end offset.

use super::{Context, PropertyClass, PropertyInfo, PropertyKind};
use crate::observers::checkers::memory::committed_log::CommittedLog;
use crate::observers::checkers::memory::history::Change;
use kafka::broker::replica::view::{ReplicaView, Role};
use kafka::era::Release;
use kafka::ids::Offset;

pub(in crate::observers::checkers) const INFO: PropertyInfo = PropertyInfo {
    number: super::PropertyIndex::bounds as usize,
    name: "bounds",
    claim: "on every replica 0 <= log start <= high watermark <= log end, and recovery point <= log end",
    broken: "a replica's log start offset, high watermark and log end offset are out of order",
    also_called: "TypeOk",
    kind: PropertyKind::Promise,
    since: Release::FIRST,
    source: "",
    excused: "this property does not apply to a replica that has received no partition state from the \
         controller since its broker started",
};

pub(in crate::observers::checkers) const CLASS: PropertyClass = PropertyClass::Cluster;

#[inline]
pub(in crate::observers::checkers) fn on_change(
    change: &Change,
    view: &ReplicaView<'_>,
    committed_log: &mut CommittedLog,
    context: &mut Context<'_>,
) {
    let Some(bounds_violation) = problem(view) else { return };
    let (offset, broker) =
        (committed_log.replicas[change.index].high_watermark, context.nodes.name(change.node).to_owned());
    let partition = committed_log.partition;
    context
        .find(&INFO, committed_log, offset, || vec![format!("{partition}, {broker}: {bounds_violation}.")]);
}

/// Checks that a replica has `log start offset <= high watermark <= log end offset` and `recovery point <= log end
/// offset`. Describes the violation if there is one.
#[inline]
pub(in crate::observers::checkers) fn problem(view: &ReplicaView<'_>) -> Option<String> {
    let (start, end) = (view.log.start_offset(), view.log.end_offset());
    let high_watermark = view.high_watermark;
    let recovery_point = view.log.recovery_point();
    // The high watermark of a replica that is not yet a leader or follower may exceed the log end offset. That high
    // watermark comes from the checkpoint file.
    let idle = view.role == Role::Idle;
    if start < Offset::ZERO || start > end {
        Some(format!("the log start offset {start} is not between 0 and the log end offset {end}"))
    } else if !idle && (high_watermark < start || high_watermark > end) {
        Some(format!(
            "the high watermark {high_watermark} is not between the log start offset {start} and the \
             log end offset {end}"
        ))
    } else if recovery_point > end {
        Some(format!("the recovery point {recovery_point} is beyond the log end offset {end}"))
    } else {
        None
    }
}
