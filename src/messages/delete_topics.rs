//! DeleteTopics (API key 20): an operator deletes topics. Any broker accepts the request and forwards it to the active
//! controller.

use super::api_error::ApiError;
use crate::command::OperatorError;
use crate::era::Release;
use crate::ids::{Topic, TopicId};
use crate::time::Micros;
use std::collections::{BTreeMap, BTreeSet};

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

/// The name or the id by which a request identifies a topic.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum TopicKey {
    /// The topic's id (from version 6 on).
    Id(TopicId),
    /// The topic's name.
    Name(Topic),
}

/// A DeleteTopics request.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct DeleteTopicsRequest {
    /// The topics to delete.
    pub topics: BTreeSet<TopicKey>,
    /// How long a controller in ZooKeeper mode waits for the deletion.
    pub timeout: Micros,
}

/// A DeleteTopics response.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct DeleteTopicsResponse {
    /// The error, if the whole request is rejected. The response then has no other results.
    pub error: Option<OperatorError>,
    /// For each topic of the request, the name and the id of the deleted topic, or the error.
    pub topics: BTreeMap<TopicKey, Result<(Topic, Option<TopicId>), ApiError>>,
    /// The names of the topics that the client may describe, but not delete.
    pub(crate) denied_names: BTreeMap<TopicKey, Topic>,
}

impl DeleteTopicsRequest {
    /// Creates a request for the topic with this name.
    pub fn of_one(topic: Topic) -> Self {
        DeleteTopicsRequest { topics: [TopicKey::Name(topic)].into(), ..Self::default() }
    }
}

impl super::Message for DeleteTopicsRequest {
    fn wire_size(&self) -> u64 {
        24 + 24 * self.topics.len() as u64
    }
}

impl super::Message for DeleteTopicsResponse {
    fn wire_size(&self) -> u64 {
        16 + 32 * self.topics.len().max(1) as u64
    }
}

admin_response!(DeleteTopicsResponse, error);
