//! The events that a consumer's application sees during rebalances: assignment changes, and exceptions from `poll`.

use crate::error::ErrorCode;
use crate::ids::TopicPartition;

/// A rebalance event that a consumer reports to its application (`ConsumerRebalanceListener`).
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum RebalanceEvent {
    /// These partitions are revoked (`onPartitionsRevoked`).
    Revoked(Vec<TopicPartition>),
    /// These partitions are lost, and may already belong to another member (`onPartitionsLost`).
    Lost(Vec<TopicPartition>),
    /// The group has added these partitions to the consumer's assignment. Partitions that the consumer kept during the
    /// rebalance are not listed.
    Assigned(Vec<TopicPartition>),
    /// The consumer did not rejoin after a lost SyncGroup request. It keeps reading these partitions although other
    /// members now own them. This happens only with the bug KAFKA-5154 (release-dependent rule `joined-when`).
    ReadsOn(Vec<TopicPartition>),
    /// `poll` throws an exception with this message.
    Threw(String),
    /// `poll` throws the exception for this error. It also occurs outside of rebalances, and without a group.
    Refused(ErrorCode),
}

impl RebalanceEvent {
    /// Returns the partitions that this rebalance event lists. The list is empty if the event is an exception.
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
