//! AllocateProducerIds (API key 67, KIP-730): a broker asks the active controller for a block of producer ids.

use crate::era::Release;
use crate::error::KafkaError;
use crate::ids::{BrokerEpoch, BrokerId};
use std::ops::Range;

/// First release and newest version, ascending.
pub const VERSIONS: &[(Release, i16)] = &[(Release::new(3, 0, 0), 0)];

/// An AllocateProducerIds request.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct AllocateProducerIdsRequest {
    /// The broker.
    pub broker: BrokerId,
    /// Its epoch.
    pub epoch: BrokerEpoch,
}

/// An AllocateProducerIds response.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct AllocateProducerIdsResponse {
    /// The ids, or why not.
    pub block: Result<Range<i64>, KafkaError>,
}

impl AllocateProducerIdsRequest {
    /// About how many bytes.
    pub fn wire_size(&self) -> u64 {
        32
    }
}

impl AllocateProducerIdsResponse {
    /// About how many bytes.
    pub fn wire_size(&self) -> u64 {
        32
    }
}

same_in_all_versions!(AllocateProducerIdsRequest);

impl super::ControllerResponse for AllocateProducerIdsResponse {
    fn refused(error: KafkaError, _message: &str) -> Self {
        AllocateProducerIdsResponse { block: Err(error) }
    }

    fn top_level_error(&self) -> Option<KafkaError> {
        self.block.as_ref().err().copied()
    }
}
