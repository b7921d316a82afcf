//! CreatePartitions (API key 37) as real clients send it: with several topics, `validate_only` and a timeout.
//!
//! To reject the whole request, a KRaft controller sends the single-topic `CreatePartitionsResponse` with the error.

use super::api_error::ApiError;
use super::create_partitions::CreatePartitionsRequest;
use crate::ids::Topic;
use crate::time::Micros;
use std::collections::BTreeMap;

/// A CreatePartitions request of a real client.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
#[non_exhaustive]
pub struct CompleteCreatePartitionsRequest {
    /// The partitions to add, by the name of their topic.
    pub topics: BTreeMap<Topic, CreatePartitionsRequest>,
    /// How long a controller in ZooKeeper mode waits for the leaders of the new partitions.
    pub timeout: Micros,
    /// Whether the controller only validates the request.
    pub validate_only: bool,
}

/// The response to a real client's CreatePartitions request.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct CompleteCreatePartitionsResponse {
    /// The result for each topic of the request.
    pub topics: BTreeMap<Topic, Result<(), ApiError>>,
}

impl CompleteCreatePartitionsRequest {
    /// Returns the approximate size of the message on the wire, in bytes.
    pub fn wire_size(&self) -> u64 {
        24 + 32 * self.topics.len() as u64
    }
}

impl CompleteCreatePartitionsResponse {
    /// Returns the approximate size of the message on the wire, in bytes.
    pub fn wire_size(&self) -> u64 {
        16 + 32 * self.topics.len() as u64
    }
}

same_in_all_versions!(CompleteCreatePartitionsRequest);
