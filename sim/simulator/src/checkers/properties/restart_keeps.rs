//! `restart-keeps`: a restart loses no record that the disk must keep.
//!
//! If only the process died, the log must still have all its records. If the machine lost power, the log must still
//! have all flushed records. The disk guarantees both, and log recovery discards no intact batch.
//!
//! The flushed records are those below the recovery point, which a truncation lowers. Records that retention or
//! DeleteRecords has deleted may be missing.
//!
//! Before 3.0 Kafka does not flush directories, so a file may be missing although its content was flushed (KAFKA-3968).

use crate::checkers::findings::{Context, Property, PropertyIndex, exceptions, report};
use crate::history::observation::committed_log::CommittedLog;
use crate::history::observation::history::Change;
use crate::history::observation::restarts;
use kafka::era::Release;

pub(crate) const INFO: Property = Property {
    name: "restart-keeps",
    claim: "after a restart a log still has all its records that were not deleted; if the machine lost power, the log \
         still has all its flushed records",
    broken: "a restart loses records that were safely on disk",
    source: "KAFKA-3968",
    exceptions: Exception::ALL,
    ..Property::mechanism(PropertyIndex::restart_keeps, Release::new(3, 0, 0))
};

exceptions! {
    /// The disk of this very replica was damaged.
    DamagedDisk,
    /// A KRaft broker creates a log in place of one that may be in an offline directory. That log must be empty, and
    /// the controller must not have recorded the replica's directory.
    SubstituteLog,
    /// The failure of a log directory has interrupted a follower, which may have been truncating. The lost batches must
    /// be uncommitted, or not below that follower's high watermark.
    InterruptedTruncation,
}

#[inline]
pub fn on_change(
    change: &Change,
    may_be_truncation: bool,
    committed_log: &CommittedLog,
    context: &mut Context<'_>,
) {
    let Some(lost) = change.lost_over_restart else { return };
    let is_substitute = context.nodes.broker(change.node).is_some_and(|broker| {
        broker.replica(committed_log.partition).is_some_and(|view| restarts::is_substitute(broker, view.log))
    });
    if context.excuses(Exception::DamagedDisk, committed_log.damaged.contains(&change.node))
        || context.excuses(Exception::SubstituteLog, is_substitute)
        || context.excuses(Exception::InterruptedTruncation, may_be_truncation)
    {
        return;
    }
    report!(context, &INFO, { partition: committed_log.partition, offset: lost.base_offset, node: change.node },
        "{partition}: the record at offset {offset} was safely on the disk of {node}, but is missing after the \
         broker's restart.");
}
