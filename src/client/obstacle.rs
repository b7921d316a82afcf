//! What holds a client back although none of its requests may be overdue, such as a retry loop or a backlog. The
//! simulator looks for the cause in the cluster, and prints both. It has no effect on the client's behaviour.

use crate::ids::{NodeId, TopicPartition};
use std::sync::Arc;

/// Something that delays a client at this moment.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Obstacle {
    /// Batches have waited for at least a second behind other Produce requests on the connection to this broker.
    Queue(NodeId),
    /// The client sends nothing to this broker until its throttle time is over.
    Throttle(NodeId),
    /// The producer is retrying a batch for this partition with `acks=all`.
    Retries(TopicPartition),
    /// A request for the transaction coordinator is queued or in flight.
    TransactionRequest,
    /// A TxnOffsetCommit request for this group is queued or in flight.
    GroupRequest(Arc<str>),
    /// The producer needs a producer id.
    ProducerId,
    /// An admin tool is running.
    Tool {
        /// The component that must handle the tool's request.
        target: ToolTarget,
        /// The node whose response the tool is waiting for, if any.
        peer: Option<NodeId>,
    },
}

/// The component that must handle the request of an admin tool.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum ToolTarget {
    /// ZooKeeper, which the tool contacts directly.
    ZooKeeper,
    /// The active controller.
    Controller,
    /// The leader of this partition.
    Leader(TopicPartition),
    /// One or more brokers.
    Brokers,
}
