//! `bounds`: 0 <= log start offset <= high watermark <= log end offset, and recovery point <= log end offset.

use crate::checkers::findings::{Context, Property, PropertyIndex, exceptions, report};
use crate::history::observation::committed_log::CommittedLog;
use crate::history::observation::history::Change;
use kafka::broker::replica::view::{ReplicaView, Role};
use kafka::ids::Offset;

pub(crate) const INFO: Property = Property {
    name: "bounds",
    claim: "on every replica 0 <= log start <= high watermark <= log end, and recovery point <= log end",
    broken: "a replica's log start offset, high watermark and log end offset are out of order",
    also_called: "TypeOk",
    exceptions: Exception::ALL,
    ..Property::promise(PropertyIndex::bounds)
};

exceptions! {
    /// Until a replica has its first role, its high watermark comes from the checkpoint file. It may then be outside
    /// the log, but not negative.
    CheckpointedHighWatermark,
}

#[inline]
pub(crate) fn on_change(
    change: &Change,
    view: &ReplicaView<'_>,
    committed_log: &CommittedLog,
    context: &mut Context<'_>,
) {
    let Some(disorder) = disorder(view) else { return };
    if disorder == Disorder::HighWatermark
        && view.role == Role::Idle
        && context.excuses(Exception::CheckpointedHighWatermark, view.high_watermark >= Offset::ZERO)
    {
        return;
    }
    let offset = committed_log.replicas[change.index].high_watermark;
    let problem = describe(disorder, view);
    report!(context, &INFO, { partition: committed_log.partition, offset, node: change.node },
        "{partition}, {node}: {problem}.");
}

/// The offset of a replica that is outside its bounds.
#[derive(Copy, Clone, PartialEq, Eq)]
pub(crate) enum Disorder {
    LogStart,
    RecoveryPoint,
    HighWatermark,
}

/// Returns the first offset of a replica that is outside its bounds.
#[inline]
pub(crate) fn disorder(view: &ReplicaView<'_>) -> Option<Disorder> {
    let start = view.log.start_offset();
    let end = view.log.end_offset();
    if start < Offset::ZERO || start > end {
        Some(Disorder::LogStart)
    } else if view.log.recovery_point() > end {
        Some(Disorder::RecoveryPoint)
    } else if view.high_watermark < start || view.high_watermark > end {
        Some(Disorder::HighWatermark)
    } else {
        None
    }
}

fn describe(disorder: Disorder, view: &ReplicaView<'_>) -> String {
    let start = view.log.start_offset();
    let end = view.log.end_offset();
    match disorder {
        Disorder::LogStart => {
            format!("the log start offset {start} is not between 0 and the log end offset {end}")
        }
        Disorder::RecoveryPoint => {
            format!("the recovery point {} is beyond the log end offset {end}", view.log.recovery_point())
        }
        Disorder::HighWatermark => format!(
            "the high watermark {} is not between the log start offset {start} and the log end offset {end}",
            view.high_watermark
        ),
    }
}
