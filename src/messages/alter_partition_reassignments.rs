//! AlterPartitionReassignments (API key 45, KIP-455): an operator reassigns partitions to other brokers. Any broker
//! accepts the request and forwards it to the active controller.

use super::elect_leaders::PartitionResults;
use crate::command::OperatorError;
use crate::era::Release;
use crate::ids::{BrokerId, TopicPartition};
use std::collections::BTreeMap;

/// Pairs of a Kafka release and the newest AlterPartitionReassignments version that it supports. That version also
/// applies to later releases, until the next listed release.
pub const VERSIONS: &[(Release, i16)] = &[(Release::new(2, 4, 0), 0), (Release::new(4, 1, 0), 1)];

/// An AlterPartitionReassignments request.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct AlterPartitionReassignmentsRequest {
    /// The target replicas of each partition. `None` cancels the partition's reassignment.
    pub partitions: BTreeMap<TopicPartition, Option<Vec<BrokerId>>>,
    /// Whether a reassignment may change the number of replicas. Always true in version 0 (KIP-860).
    pub allow_replication_factor_change: bool,
}

/// An AlterPartitionReassignments response.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct AlterPartitionReassignmentsResponse {
    /// The error, if the whole request is rejected. The response then has no other results.
    pub error: Option<OperatorError>,
    /// The result for each partition of the request.
    pub partitions: PartitionResults,
}

impl super::Message for AlterPartitionReassignmentsRequest {
    fn wire_size(&self) -> u64 {
        32 + 48 * self.partitions.len() as u64
    }
}

impl super::Message for AlterPartitionReassignmentsResponse {
    fn wire_size(&self) -> u64 {
        48
    }
}

admin_response!(AlterPartitionReassignmentsResponse, error);
