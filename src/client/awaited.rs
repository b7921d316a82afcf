//! What a client waits for, so that a story can say it. Nothing is decided by this.

use crate::ids::{CallId, NodeId, Topic, TopicPartition};

/// What a client cannot go on without.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Awaited {
    /// The answer to a request.
    Answer {
        /// Of whom.
        from: NodeId,
        /// To which request.
        call: CallId,
        /// The partition that it writes to, if it does.
        written: Option<TopicPartition>,
    },
    /// A leader that it can reach, of a partition that it writes or reads.
    Leader(TopicPartition),
    /// How many partitions a topic has.
    Metadata(Topic),
    /// The coordinator of its group.
    Coordinator,
    /// The first answer of a broker that has accepted its connection.
    Versions(NodeId),
    /// Metadata of a partition with a leader epoch as new as the one that it remembers.
    Epoch(TopicPartition),
    /// The commit without which it does not join its group again.
    Commit,
}
