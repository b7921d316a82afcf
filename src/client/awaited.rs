//! What a client is waiting for. Only stories use this; it has no effect on the client's behaviour.

use crate::ids::{CallId, NodeId, Topic, TopicPartition};

/// Something that a client needs before it can make progress.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Awaited {
    /// The response to a request.
    Answer {
        /// The node that the request was sent to.
        from: NodeId,
        /// The id of the request.
        call: CallId,
        /// The partition that the request writes to, if any.
        written: Option<TopicPartition>,
    },
    /// A reachable leader for a partition that the client writes to or reads from.
    Leader(TopicPartition),
    /// The partition count of a topic.
    Metadata(Topic),
    /// The coordinator of the client's group.
    Coordinator,
    /// The ApiVersions response of a broker that has accepted the client's connection.
    Versions(NodeId),
    /// Partition metadata whose leader epoch is at least the last epoch that the client has seen.
    Epoch(TopicPartition),
    /// An offset commit that must complete before the consumer rejoins its group.
    Commit,
}
