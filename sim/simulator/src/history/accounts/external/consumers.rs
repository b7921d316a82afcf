//! What is remembered about the end offsets that external consumers have received.

use kafka::ids::{BrokerId, LeaderEpoch, Offset, TopicPartition};

/// An end offset that a client has received.
#[derive(Copy, Clone, Debug)]
pub(crate) struct EndOffset {
    pub offset: Offset,
    pub broker: BrokerId,
    /// The partition's leader epoch when the response arrived.
    pub leader_epoch: LeaderEpoch,
}

/// A request for the end offset of a partition.
#[derive(Copy, Clone, Debug)]
pub(crate) struct EndOffsetQuery {
    pub partition: TopicPartition,
    /// The end offset that the response must reach, and the broker that returned it.
    pub earlier: Option<(Offset, BrokerId)>,
}
