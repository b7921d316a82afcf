//! DeleteTopics (API key 20): an operator deletes a topic. Any broker accepts the request and forwards it to the active
//! controller.
//!
//! The form for real clients is in [`complete_delete_topics`](super::complete_delete_topics).

use crate::command::OperatorError;
use crate::era::Release;
use crate::ids::Topic;

/// Pairs of a Kafka release and the newest DeleteTopics version that it supports. That version also applies to later
/// releases, until the next listed release.
pub const VERSIONS: &[(Release, i16)] = &[
    (Release::new_0(10, 2, 0), 0),
    (Release::new_0(11, 0, 0), 1),
    (Release::new(2, 0, 0), 2),
    (Release::new(2, 1, 0), 3),
    (Release::new(2, 4, 0), 4),
    (Release::new(2, 7, 0), 5),
    (Release::new(2, 8, 0), 6),
];

/// A DeleteTopics request.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct DeleteTopicsRequest {
    /// The topic to delete.
    pub topic: Topic,
}

/// A DeleteTopics response.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct DeleteTopicsResponse {
    /// Success, or the error with which the request was rejected.
    pub outcome: Result<(), OperatorError>,
}

impl DeleteTopicsRequest {
    /// Returns the approximate size of the message on the wire, in bytes.
    pub fn wire_size(&self) -> u64 {
        48
    }
}

impl DeleteTopicsResponse {
    /// Returns the approximate size of the message on the wire, in bytes.
    pub fn wire_size(&self) -> u64 {
        48
    }
}

same_in_all_versions!(DeleteTopicsRequest);
admin_response!(DeleteTopicsResponse);
