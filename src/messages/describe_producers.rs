//! DescribeProducers (API key 61): who writes to a partition, and whose transaction is open there (KIP-664)? An operator asks its
//! leader.

use crate::era::Release;
use crate::error::KafkaError;
use crate::ids::{Offset, ProducerIdAndEpoch, TopicPartition};

/// First release and newest version, ascending.
pub const VERSIONS: &[(Release, i16)] = &[(Release::new(2, 8, 0), 0)];

/// A DescribeProducers request.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct DescribeProducersRequest {
    /// Which partitions.
    pub partitions: Vec<TopicPartition>,
}

/// A producer, as the leader of a partition knows it.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct ProducerState {
    /// Who.
    pub producer: ProducerIdAndEpoch,
    /// The sequence number of its last record, or -1.
    pub last_sequence: i32,
    /// The epoch of the coordinator in its last marker, or -1.
    pub coordinator_epoch: i32,
    /// Where its open transaction begins.
    pub transaction: Option<Offset>,
}

/// A DescribeProducers response.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct DescribeProducersResponse {
    /// Partition by partition.
    pub partitions: Vec<(TopicPartition, Result<Vec<ProducerState>, KafkaError>)>,
}

impl DescribeProducersRequest {
    /// About how many bytes.
    pub fn wire_size(&self) -> u64 {
        16 + 16 * self.partitions.len() as u64
    }
}

impl DescribeProducersResponse {
    /// About how many bytes.
    pub fn wire_size(&self) -> u64 {
        let producers =
            |(_, told): &(_, Result<Vec<ProducerState>, _>)| told.as_ref().map_or(0, Vec::len) as u64;
        16 + self.partitions.iter().map(|told| 16 + 32 * producers(told)).sum::<u64>()
    }
}

same_in_all_versions!(DescribeProducersRequest);
