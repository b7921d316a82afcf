//! How far each follower in the ISR is behind its leader.

use kafka::ids::{BrokerId, LeaderEpoch, NodeId, Offset};
use kafka::time::Time;

/// The offset that a follower must reach in time to stay in the ISR. It is the log end offset that the leader had at
/// the time `since`. If the follower takes too long to reach it, the leader must remove the follower from the ISR.
#[derive(Clone, Debug)]
pub struct Behind {
    pub(crate) leader: NodeId,
    pub(crate) member: BrokerId,
    /// The incarnation number of the leader's broker process. The number changes when the broker restarts.
    pub(crate) incarnation: u32,
    pub(crate) epoch: LeaderEpoch,
    /// The leader's log end offset at the time `since`. The follower must reach this offset to stay in the ISR.
    pub(crate) end: Offset,
    pub(crate) since: Time,
    /// Whether the follower had already reached `end` at the time `since`. A delayed Fetch request can later lower the
    /// log end offset that the leader stores for the follower.
    pub(crate) reached: bool,
}
