//! ListPartitionReassignments (API key 46, KIP-455): an operator lists the ongoing reassignments. Any broker accepts
//! the request and forwards it to the active controller.
//!
//! Left out: restricting the request to some partitions.

use crate::command::OperatorError;
use crate::era::Release;
use crate::ids::{BrokerId, TopicPartition};

/// Pairs of a Kafka release and the newest ListPartitionReassignments version that it supports. That version also
/// applies to later releases, until the next listed release.
pub const VERSIONS: &[(Release, i16)] = &[(Release::new(2, 4, 0), 0)];

/// A ListPartitionReassignments request.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct ListPartitionReassignmentsRequest {}

/// The reassignment in progress for one partition.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct OngoingReassignment {
    /// The partition that is being reassigned.
    pub partition: TopicPartition,
    /// All replicas of the partition, old and new.
    pub replicas: Vec<BrokerId>,
    /// The replicas that are being added.
    pub adding: Vec<BrokerId>,
    /// The replicas that are being removed.
    pub removing: Vec<BrokerId>,
}

/// A ListPartitionReassignments response.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ListPartitionReassignmentsResponse {
    /// The ongoing reassignments, or an error.
    pub outcome: Result<Vec<OngoingReassignment>, OperatorError>,
}

impl super::Message for ListPartitionReassignmentsRequest {
    fn wire_size(&self) -> u64 {
        32
    }
}

impl super::Message for ListPartitionReassignmentsResponse {
    fn wire_size(&self) -> u64 {
        48 + 64 * self.outcome.as_ref().map_or(0, |moving| moving.len() as u64)
    }
}

admin_response!(ListPartitionReassignmentsResponse);
