//! AlterPartitionReassignments (API key 45): an operator moves partitions to other brokers (KIP-455). Any broker takes it, and hands it on to the active controller.

use crate::command::OperatorError;
use crate::era::Release;
use crate::ids::{BrokerId, TopicPartition};
use std::collections::BTreeMap;

/// First release and newest version, ascending.
pub const VERSIONS: &[(Release, i16)] = &[(Release::new(2, 4, 0), 0), (Release::new(4, 1, 0), 1)];

/// A AlterPartitionReassignments request.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct AlterPartitionReassignmentsRequest {
    /// The replicas that each is to have; `None` gives a move up.
    pub partitions: BTreeMap<TopicPartition, Option<Vec<BrokerId>>>,
}

/// A AlterPartitionReassignments response.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct AlterPartitionReassignmentsResponse {
    /// Whether it is done, or why not.
    pub outcome: Result<(), OperatorError>,
}

impl AlterPartitionReassignmentsRequest {
    /// About how many bytes.
    pub fn wire_size(&self) -> u64 {
        32 + 48 * self.partitions.len() as u64
    }
}

impl AlterPartitionReassignmentsResponse {
    /// About how many bytes.
    pub fn wire_size(&self) -> u64 {
        48
    }
}

same_in_all_versions!(AlterPartitionReassignmentsRequest);
admin_response!(AlterPartitionReassignmentsResponse);
