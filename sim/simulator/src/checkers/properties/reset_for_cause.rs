//! `reset-for-cause`: a consumer's position is not reset while it is valid in the leader's log.
//!
//! A position reset or an out-of-range error needs one of these reasons:
//!
//! - The position is outside a leader's log, either too low or too high.
//! - A leader's log lacks the last batch that the consumer read.
//! - A broker still leads the partition of a deleted topic with the same name.
//!
//! It is enough that the reason held at some time since the consumer last received records. A position that the
//! application set is not checked until the consumer has read from it.

use crate::checkers::findings::{Context, Property, PropertyIndex, exceptions, report};
use crate::history::accounts::positions::Positions;
use kafka::command::Delivery;
use kafka::ids::NodeId;

pub(crate) const INFO: Property = Property {
    name: "reset-for-cause",
    claim: "a position that a consumer has reached by reading is reset for only two reasons: it was out of range on a \
         leader, or a leader lacked the last batch that the consumer read",
    broken: "a consumer's valid position is reset",
    exceptions: Exception::ALL,
    ..Property::promise(PropertyIndex::reset_for_cause)
};

exceptions! {
    /// OffsetsForLeaderEpoch has no topic id, so a position may be validated against a deleted topic with the same
    /// name. A broker must still have led that topic when the consumer last received records.
    DeletedTopic,
}

/// Checks a reset, before `positions` has followed it.
pub fn on_delivery(node: NodeId, delivery: &Delivery, positions: &Positions, context: &mut Context<'_>) {
    let (Delivery::PositionReset { partition, from: Some(from), .. }
    | Delivery::OffsetOutOfRange { partition, position: from }) = *delivery
    else {
        return;
    };
    let Some(last) = positions.reading(node, partition).and_then(|reading| reading.last) else { return };
    if last.position == from
        && !last.was_invalid
        && !context.excuses(Exception::DeletedTopic, last.had_former_leader)
    {
        report!(context, &INFO, { partition, offset: from, node },
            "{partition}: the position of consumer {node} was reset, although that position (offset {offset}) \
             was valid on every leader.");
    }
}
