//! CreateTopics (API key 19): an operator creates a topic, or a broker creates an internal topic. Any broker accepts
//! the request and forwards it to the active controller.
//!
//! The form for real clients is in [`complete_create_topics`](super::complete_create_topics).

use crate::command::{OperatorError, Placement};
use crate::era::Release;
use crate::ids::Topic;
use std::collections::BTreeMap;

/// Pairs of a Kafka release and the newest CreateTopics version that it supports. That version also applies to later
/// releases, until the next listed release.
pub const VERSIONS: &[(Release, i16)] = &[
    (Release::new_0(10, 2, 0), 1),
    (Release::new_0(11, 0, 0), 2),
    (Release::new(2, 0, 0), 3),
    (Release::new(2, 4, 0), 5),
    (Release::new(2, 7, 0), 6),
    (Release::new(2, 8, 0), 7),
];

/// A CreateTopics request.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct CreateTopicsRequest {
    /// The name of the new topic.
    pub topic: Topic,
    /// The explicit replica assignment, or the number of partitions and the replication factor.
    pub placement: Placement,
    /// The topic's configuration, as a map from Kafka's config names to values.
    pub settings: BTreeMap<String, String>,
}

/// A CreateTopics response.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct CreateTopicsResponse {
    /// Success, or the error with which the request was rejected.
    pub outcome: Result<(), OperatorError>,
}

impl CreateTopicsRequest {
    /// Returns the approximate size of the message on the wire, in bytes.
    pub fn wire_size(&self) -> u64 {
        64 + 32 * self.settings.len() as u64
    }
}

impl CreateTopicsResponse {
    /// Returns the approximate size of the message on the wire, in bytes.
    pub fn wire_size(&self) -> u64 {
        48
    }
}

same_in_all_versions!(CreateTopicsRequest);
admin_response!(CreateTopicsResponse);
