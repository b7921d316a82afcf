//! What a member's application is told of its group's rebalances: partitions that come and go, and what `poll` throws.

use crate::error::KafkaError;
use crate::ids::TopicPartition;

/// What is told to the application (`ConsumerRebalanceListener`).
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum RebalanceEvent {
    /// These are given up.
    Revoked(Vec<TopicPartition>),
    /// These belong to somebody else already.
    Lost(Vec<TopicPartition>),
    /// These are new; with those it kept they are all it has now.
    Assigned(Vec<TopicPartition>),
    /// Nobody has told it that these are others' by now (rule `joined-when`).
    ReadsOn(Vec<TopicPartition>),
    /// `poll` throws this.
    Threw(String),
    /// `poll` throws this error of the coordinator.
    Refused(KafkaError),
}

impl RebalanceEvent {
    /// The partitions that it is about.
    pub fn partitions(&self) -> &[TopicPartition] {
        match self {
            RebalanceEvent::Revoked(partitions)
            | RebalanceEvent::Lost(partitions)
            | RebalanceEvent::Assigned(partitions)
            | RebalanceEvent::ReadsOn(partitions) => partitions,
            RebalanceEvent::Threw(_) | RebalanceEvent::Refused(_) => &[],
        }
    }
}
