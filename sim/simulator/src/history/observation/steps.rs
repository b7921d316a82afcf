//! The step in which a process has handled one input.

use crate::base::nodes::Process;
use crate::engine::disk::SimDisk;
use kafka::era::Era;
use kafka::ids::{NodeId, TopicPartition};
use kafka::node::Effect;
use kafka::time::{Time, Timestamp};

/// What a process has done with one input.
pub struct FinishedStep<'a> {
    /// The node of the process.
    pub node: NodeId,
    /// The release and the rules of the process.
    pub era: &'a Era,
    /// The process after the step.
    pub process: &'a Process,
    /// The virtual time of the step.
    pub now: Time,
    /// The time of the step on the node's wall clock.
    pub wall: Timestamp,
    /// The messages and results of the step, in their order.
    pub effects: &'a [Effect],
    /// The partitions whose replica on this node has changed.
    pub changed: &'a [TopicPartition],
    /// The disk of the node.
    pub disk: &'a SimDisk,
}
