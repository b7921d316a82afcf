//! `start-as-ordered`: a log start offset never rises further than a DeleteRecords request or retention justifies.
//!
//! A log start offset rises only through DeleteRecords, through retention, or when a follower adopts its leader's log
//! start offset. A separate property, `retention-allows`, checks that retention was allowed to delete the records.

use crate::checkers::findings::{Context, Property, PropertyIndex, exceptions, report};
use crate::history::observation::committed_log::CommittedLog;
use crate::history::observation::history::Change;
use kafka::ids::Offset;

pub(crate) const INFO: Property = Property {
    name: "start-as-ordered",
    claim: "a log start offset advances only as far as an operator has requested with DeleteRecords, or as far as \
         retention has deleted segments",
    broken: "a log start offset exceeds the offset that DeleteRecords requested",
    source: "KIP-107",
    exceptions: Exception::ALL,
    ..Property::promise(PropertyIndex::start_as_ordered)
};

exceptions! {
    /// A log can lose its first segments. A replica of the partition must have a damaged disk, or have lost data and
    /// not caught up again.
    LostSegments,
}

#[inline]
pub fn on_change(
    change: &Change,
    committed_log: &CommittedLog,
    ever_deleted: Offset,
    context: &mut Context<'_>,
) {
    let start = committed_log.replicas[change.index].start;
    let requested_offset = committed_log.ordered;
    if !change.start_rose || start <= requested_offset.max(ever_deleted) {
        return;
    }
    let has_lost_data = !committed_log.lossy.is_empty() || !committed_log.damaged.is_empty();
    if !context.excuses(Exception::LostSegments, has_lost_data) {
        report!(context, &INFO, { partition: committed_log.partition, offset: start, node: change.node },
            "{partition}: the log of {node} starts at offset {offset}, but the operator only requested the \
             deletion of records below offset {requested_offset}.");
    }
}
