//! `start-is-told`: a consumer that asks to start at the earliest offset is not positioned after the log start offset.
//!
//! The consumer's initial position must not exceed the highest log start offset that any replica has had. Consumers
//! that ask to start at the latest offset are not checked. The checker assumes that a consumer asked for the latest
//! offset if its initial position equals the last end offset that it received. An offset that comes from a deleted
//! topic with the same name is judged by `no-silent-gap`.

use super::end_offset_monotone::EndOffsetMonotone;
use crate::checkers::findings::{Context, Property, PropertyIndex, report};
use crate::history::observation::committed_log::CommittedLog;
use crate::history::observation::history::History;
use kafka::command::Delivery;
use kafka::ids::{NodeId, Offset};

pub(crate) const INFO: Property = Property {
    name: "start-is-told",
    claim: "a consumer that requests the earliest offset never starts above the highest log start offset that any \
         replica has had",
    broken: "a consumer that requests the earliest offset receives an offset above the log start offset",
    ..Property::promise(PropertyIndex::start_is_told)
};

#[inline]
pub fn on_delivery(
    node: NodeId,
    delivery: &Delivery,
    ends: &EndOffsetMonotone,
    history: &History,
    context: &mut Context<'_>,
) {
    let Delivery::PositionReset { partition, from: None, to } = delivery else { return };
    let Some(committed_log) = history.get(*partition) else {
        return;
    };
    let start = latest_start(committed_log, history);
    if *to <= start || ends.last(node, *partition) == Some(*to) {
        return;
    }
    report!(context, &INFO, { partition: *partition, offset: *to, node },
        "{partition}: the consumer {node} starts reading at offset {offset}, but the highest log start offset of \
         any replica is {start}.");
}

/// Returns the highest log start offset that any replica of the partition has had.
fn latest_start(committed_log: &CommittedLog, history: &History) -> Offset {
    let starts = committed_log.replicas.iter().map(|seen| seen.start);
    starts.max().unwrap_or(Offset::ZERO).max(history.ever_deleted(committed_log))
}
