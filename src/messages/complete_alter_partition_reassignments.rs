//! AlterPartitionReassignments (API key 45) for real clients, whose response has a result for each partition.

use super::complete_elect_leaders::PartitionResults;
use crate::ids::{BrokerId, TopicPartition};
use std::collections::BTreeMap;

/// An AlterPartitionReassignments request that is answered with a result for each partition.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct CompleteAlterPartitionReassignmentsRequest {
    /// The target replicas of each partition. `None` cancels the partition's reassignment.
    pub partitions: BTreeMap<TopicPartition, Option<Vec<BrokerId>>>,
    /// Whether a reassignment may change the number of replicas. Always true in version 0 (KIP-860).
    pub allow_replication_factor_change: bool,
}

/// The response to a [`CompleteAlterPartitionReassignmentsRequest`].
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct CompleteAlterPartitionReassignmentsResponse {
    /// The result for each partition of the request.
    pub partitions: PartitionResults,
}

impl CompleteAlterPartitionReassignmentsRequest {
    /// Creates a request that starts or cancels the reassignments of `partitions`.
    pub fn new(
        partitions: BTreeMap<TopicPartition, Option<Vec<BrokerId>>>,
        allow_replication_factor_change: bool,
    ) -> Self {
        CompleteAlterPartitionReassignmentsRequest { partitions, allow_replication_factor_change }
    }

    /// Returns the approximate size of the message on the wire, in bytes.
    pub fn wire_size(&self) -> u64 {
        32 + 48 * self.partitions.len() as u64
    }
}

impl CompleteAlterPartitionReassignmentsResponse {
    /// Returns the approximate size of the message on the wire, in bytes.
    pub fn wire_size(&self) -> u64 {
        48 + 32 * self.partitions.len() as u64
    }
}

same_in_all_versions!(CompleteAlterPartitionReassignmentsRequest);
