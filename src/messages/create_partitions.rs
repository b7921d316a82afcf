//! CreatePartitions (API key 37): an operator adds partitions to topics. Any broker accepts the request and forwards
//! it to the active controller.

use super::api_error::ApiError;
use crate::command::OperatorError;
use crate::era::Release;
use crate::ids::{BrokerId, Topic};
use crate::time::Micros;
use std::collections::BTreeMap;

/// Pairs of a Kafka release and the newest CreatePartitions version that it supports. That version also applies to
/// later releases, until the next listed release.
pub const VERSIONS: &[(Release, i16)] = &[
    (Release::new(1, 0, 0), 0),
    (Release::new(2, 0, 0), 1),
    (Release::new(2, 5, 0), 2),
    (Release::new(2, 7, 0), 3),
];

/// The partitions to add to one topic (`CreatePartitionsTopic`).
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct NewPartitions {
    /// The topic to add partitions to.
    pub topic: Topic,
    /// The new total number of partitions.
    pub count: i32,
    /// The replicas of each new partition. If `None`, the controller places them.
    pub assignment: Option<Vec<Vec<BrokerId>>>,
}

/// A CreatePartitions request.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct CreatePartitionsRequest {
    /// The partitions to add, by the name of their topic.
    pub topics: BTreeMap<Topic, NewPartitions>,
    /// How long a controller in ZooKeeper mode waits for the leaders of the new partitions.
    pub timeout: Micros,
    /// Whether the controller only validates the request.
    pub validate_only: bool,
}

/// A CreatePartitions response.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct CreatePartitionsResponse {
    /// The error, if the whole request is rejected. The response then has no other results.
    pub error: Option<OperatorError>,
    /// The result for each topic of the request.
    pub topics: BTreeMap<Topic, Result<(), ApiError>>,
}

impl CreatePartitionsRequest {
    /// Creates a request for one topic.
    pub fn of_one(added: NewPartitions) -> Self {
        CreatePartitionsRequest { topics: [(added.topic, added)].into(), ..Self::default() }
    }
}

impl super::Message for CreatePartitionsRequest {
    fn wire_size(&self) -> u64 {
        24 + 32 * self.topics.len() as u64
    }
}

impl super::Message for CreatePartitionsResponse {
    fn wire_size(&self) -> u64 {
        16 + 32 * self.topics.len().max(1) as u64
    }
}

admin_response!(CreatePartitionsResponse, error);
