//! ElectLeaders (API key 43) for real clients, whose response has a result for each partition.

use crate::command::OperatorError;
use crate::ids::TopicPartition;

/// For each partition of an admin request: success, or the error with which the controller rejected the partition.
pub type PartitionResults = Vec<(TopicPartition, Result<(), OperatorError>)>;

/// An ElectLeaders request that is answered with a result for each partition.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct CompleteElectLeadersRequest {
    /// The partitions to elect leaders for, or `None` for all partitions.
    pub partitions: Option<Vec<TopicPartition>>,
    /// Whether the election is unclean: any live replica may become the leader (KIP-460).
    pub unclean: bool,
}

/// The response to a [`CompleteElectLeadersRequest`].
#[derive(Clone, PartialEq, Eq, Default, Debug)]
#[non_exhaustive]
pub struct CompleteElectLeadersResponse {
    /// The result of each election. If the request was for all partitions, those that needed no election are omitted.
    pub partitions: PartitionResults,
}

impl CompleteElectLeadersRequest {
    /// Creates a request for preferred or unclean elections.
    pub fn new(partitions: Option<Vec<TopicPartition>>, unclean: bool) -> Self {
        CompleteElectLeadersRequest { partitions, unclean }
    }

    /// Returns the approximate size of the message on the wire, in bytes.
    pub fn wire_size(&self) -> u64 {
        32 + 32 * self.partitions.as_ref().map_or(0, Vec::len) as u64
    }
}

impl CompleteElectLeadersResponse {
    /// Returns the approximate size of the message on the wire, in bytes.
    pub fn wire_size(&self) -> u64 {
        48 + 32 * self.partitions.len() as u64
    }
}

same_in_all_versions!(CompleteElectLeadersRequest);
