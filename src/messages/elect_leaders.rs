//! ElectLeaders (API key 43): an operator wants leaders to be elected. Any broker takes it, and hands it on to the active controller.

use crate::command::OperatorError;
use crate::era::Release;
use crate::ids::TopicPartition;

/// First release and newest version, ascending.
pub const VERSIONS: &[(Release, i16)] = &[(Release::new(2, 2, 0), 0), (Release::new(2, 4, 0), 2)];

/// A ElectLeaders request.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ElectLeadersRequest {
    /// Which partitions; all if empty.
    pub partitions: Vec<TopicPartition>,
    /// Whether anybody alive may lead (KIP-460).
    pub unclean: bool,
}

/// A ElectLeaders response.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ElectLeadersResponse {
    /// Whether it is done, or why not.
    pub outcome: Result<(), OperatorError>,
}

impl ElectLeadersRequest {
    /// About how many bytes.
    pub fn wire_size(&self) -> u64 {
        32 + 32 * self.partitions.len() as u64
    }
}

impl ElectLeadersResponse {
    /// About how many bytes.
    pub fn wire_size(&self) -> u64 {
        48
    }
}

same_in_all_versions!(ElectLeadersRequest);
admin_response!(ElectLeadersResponse);
