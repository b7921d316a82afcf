//! AllocateProducerIds (API key 67, KIP-730): a broker requests a block of producer ids from the active controller.

use crate::era::Release;
use crate::error::ErrorCode;
use crate::ids::{BrokerEpoch, BrokerId};
use std::ops::Range;

/// Pairs of a Kafka release and the newest AllocateProducerIds version that it supports. That version also applies to
/// later releases, until the next listed release.
pub const VERSIONS: &[(Release, i16)] = &[(Release::new(3, 0, 0), 0)];

/// An AllocateProducerIds request.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct AllocateProducerIdsRequest {
    /// The broker that requests a block of producer ids.
    pub broker: BrokerId,
    /// The broker epoch of the sender.
    pub epoch: BrokerEpoch,
}

/// An AllocateProducerIds response.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct AllocateProducerIdsResponse {
    /// The allocated range of producer ids, or an error.
    pub block: Result<Range<i64>, ErrorCode>,
}

impl super::Message for AllocateProducerIdsRequest {
    fn wire_size(&self) -> u64 {
        32
    }
}

impl super::Message for AllocateProducerIdsResponse {
    fn wire_size(&self) -> u64 {
        32
    }
}

impl super::ControllerResponse for AllocateProducerIdsResponse {
    fn refused(error: ErrorCode, _message: &str) -> Self {
        AllocateProducerIdsResponse { block: Err(error) }
    }

    fn top_level_error(&self) -> Option<ErrorCode> {
        self.block.as_ref().err().copied()
    }
}
