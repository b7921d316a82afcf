//! DescribeProducers (API key 61, KIP-664): an operator requests the active producers of a partition, and their open
//! transactions, from its leader.

use crate::era::Release;
use crate::error::ErrorCode;
use crate::ids::{Offset, ProducerIdAndEpoch, Topic, TopicPartition};
use crate::time::Timestamp;
use std::collections::BTreeSet;

/// Pairs of a Kafka release and the newest DescribeProducers version that it supports. That version also applies to
/// later releases, until the next listed release.
pub const VERSIONS: &[(Release, i16)] = &[(Release::new(2, 8, 0), 0)];

/// The state of a producer in one partition, according to the partition's leader.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct ProducerState {
    /// The id and epoch of the described producer.
    pub producer: ProducerIdAndEpoch,
    /// The sequence number of the producer's last record, or -1.
    pub last_sequence: i32,
    /// The coordinator epoch in the producer's last transaction marker, or -1.
    pub coordinator_epoch: i32,
    /// The first offset of the producer's open transaction, if it has one.
    pub transaction: Option<Offset>,
}

/// The active producers of a partition, each with the timestamp of its last batch or transaction marker.
pub type ActiveProducers = Vec<(ProducerState, Timestamp)>;

/// A DescribeProducers request.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct DescribeProducersRequest {
    /// The partitions whose producers are requested.
    pub partitions: Vec<TopicPartition>,
}

/// A DescribeProducers response.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct DescribeProducersResponse {
    /// For each partition, the active producers, or an error.
    pub partitions: Vec<(TopicPartition, Result<ActiveProducers, ErrorCode>)>,
    /// The topics of the request that the broker does not know. Their errors have a message.
    pub unknown_topics: BTreeSet<Topic>,
}

impl super::Message for DescribeProducersRequest {
    fn wire_size(&self) -> u64 {
        16 + 16 * self.partitions.len() as u64
    }
}

impl super::Message for DescribeProducersResponse {
    fn wire_size(&self) -> u64 {
        let producers = self.partitions.iter().flat_map(|(_, result)| result).flatten().count();
        16 + 16 * self.partitions.len() as u64 + 32 * producers as u64
    }
}
