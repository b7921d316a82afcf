//! CreatePartitions (API key 37): an operator adds partitions to a topic. Any broker accepts the request and forwards
//! it to the active controller.
//!
//! The form for real clients is in [`complete_create_partitions`](super::complete_create_partitions).

use crate::command::OperatorError;
use crate::era::Release;
use crate::ids::{BrokerId, Topic};

/// Pairs of a Kafka release and the newest CreatePartitions version that it supports. That version also applies to
/// later releases, until the next listed release.
pub const VERSIONS: &[(Release, i16)] = &[
    (Release::new(1, 0, 0), 0),
    (Release::new(2, 0, 0), 1),
    (Release::new(2, 5, 0), 2),
    (Release::new(2, 7, 0), 3),
];

/// A CreatePartitions request.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct CreatePartitionsRequest {
    /// The topic to add partitions to.
    pub topic: Topic,
    /// The new total number of partitions.
    pub count: i32,
    /// The replicas of each new partition. If `None`, the controller places them.
    pub assignment: Option<Vec<Vec<BrokerId>>>,
}

/// A CreatePartitions response.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct CreatePartitionsResponse {
    /// Success, or the error with which the request was rejected.
    pub outcome: Result<(), OperatorError>,
}

impl CreatePartitionsRequest {
    /// Returns the approximate size of the message on the wire, in bytes.
    pub fn wire_size(&self) -> u64 {
        56
    }
}

impl CreatePartitionsResponse {
    /// Returns the approximate size of the message on the wire, in bytes.
    pub fn wire_size(&self) -> u64 {
        48
    }
}

same_in_all_versions!(CreatePartitionsRequest);
admin_response!(CreatePartitionsResponse);
