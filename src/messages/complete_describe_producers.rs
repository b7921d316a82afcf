//! DescribeProducers (API key 61) for real clients, whose response also has the last timestamp of each producer.

use super::describe_producers::{DescribeProducersRequest, ProducerState};
use crate::error::KafkaError;
use crate::ids::{Topic, TopicPartition};
use crate::time::Timestamp;
use std::collections::BTreeSet;

/// The active producers of a partition, each with the timestamp of its last batch or transaction marker.
pub type ActiveProducers = Vec<(ProducerState, Timestamp)>;

/// A DescribeProducers request that is answered with the producers' last timestamps.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct CompleteDescribeProducersRequest {
    /// The partitions whose producers are requested.
    pub request: DescribeProducersRequest,
}

/// The response to a [`CompleteDescribeProducersRequest`].
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct CompleteDescribeProducersResponse {
    /// For each partition, the active producers, or an error.
    pub partitions: Vec<(TopicPartition, Result<ActiveProducers, KafkaError>)>,
    /// The topics of the request that the broker does not know. Their errors have a message.
    pub unknown_topics: BTreeSet<Topic>,
}

impl CompleteDescribeProducersRequest {
    /// Creates a request for the producers of `partitions`.
    pub fn new(partitions: Vec<TopicPartition>) -> Self {
        CompleteDescribeProducersRequest { request: DescribeProducersRequest { partitions } }
    }

    /// Returns the approximate size of the message on the wire, in bytes.
    pub fn wire_size(&self) -> u64 {
        self.request.wire_size()
    }
}

impl CompleteDescribeProducersResponse {
    /// Returns the approximate size of the message on the wire, in bytes.
    pub fn wire_size(&self) -> u64 {
        let producers = self.partitions.iter().flat_map(|(_, result)| result).flatten().count();
        16 + 16 * self.partitions.len() as u64 + 40 * producers as u64
    }
}

same_in_all_versions!(CompleteDescribeProducersRequest);
