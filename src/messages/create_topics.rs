//! CreateTopics (API key 19): an operator makes a topic, or a broker the one of groups. Any broker takes it, and hands it on to the active controller.
//!
//! Left out: several topics at once, `validate_only`.

use crate::command::{OperatorError, Placement};
use crate::era::Release;
use crate::ids::Topic;
use std::collections::BTreeMap;

/// First release and newest version, ascending.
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
    /// Its name.
    pub topic: Topic,
    /// Its replicas, or how many partitions and replicas to place.
    pub placement: Placement,
    /// Its settings, by Kafka's names.
    pub settings: BTreeMap<String, String>,
}

/// A CreateTopics response.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct CreateTopicsResponse {
    /// Whether it is done, or why not.
    pub outcome: Result<(), OperatorError>,
}

impl CreateTopicsRequest {
    /// About how many bytes.
    pub fn wire_size(&self) -> u64 {
        64 + 32 * self.settings.len() as u64
    }
}

impl CreateTopicsResponse {
    /// About how many bytes.
    pub fn wire_size(&self) -> u64 {
        48
    }
}

same_in_all_versions!(CreateTopicsRequest);
admin_response!(CreateTopicsResponse);
