//! ListPartitionReassignments (API key 46): an operator asks which partitions move (KIP-455). Any broker takes it, and hands it on to
//! the active controller.
//!
//! Left out: asking about some partitions only.

use crate::command::OperatorError;
use crate::era::Release;
use crate::ids::{BrokerId, TopicPartition};

/// First release and newest version, ascending.
pub const VERSIONS: &[(Release, i16)] = &[(Release::new(2, 4, 0), 0)];

/// A ListPartitionReassignments request.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct ListPartitionReassignmentsRequest {}

/// A partition that moves.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct OngoingReassignment {
    /// Which.
    pub partition: TopicPartition,
    /// All its replicas, old and new.
    pub replicas: Vec<BrokerId>,
    /// Those that come.
    pub adding: Vec<BrokerId>,
    /// Those that go.
    pub removing: Vec<BrokerId>,
}

/// A ListPartitionReassignments response.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ListPartitionReassignmentsResponse {
    /// The partitions that move, or why nobody can say.
    pub outcome: Result<Vec<OngoingReassignment>, OperatorError>,
}

impl ListPartitionReassignmentsRequest {
    /// About how many bytes.
    pub fn wire_size(&self) -> u64 {
        32
    }
}

impl ListPartitionReassignmentsResponse {
    /// About how many bytes.
    pub fn wire_size(&self) -> u64 {
        48 + 64 * self.outcome.as_ref().map_or(0, |moving| moving.len() as u64)
    }
}

same_in_all_versions!(ListPartitionReassignmentsRequest);
admin_response!(ListPartitionReassignmentsResponse);
