//! CreatePartitions (API key 37): an operator wants more partitions in a topic. Any broker takes it, and hands it on to the active controller.
//!
//! Left out: several topics at once, `validate_only`.

use crate::command::OperatorError;
use crate::era::Release;
use crate::ids::{BrokerId, Topic};

/// First release and newest version, ascending.
pub const VERSIONS: &[(Release, i16)] = &[
    (Release::new(1, 0, 0), 0),
    (Release::new(2, 0, 0), 1),
    (Release::new(2, 5, 0), 2),
    (Release::new(2, 7, 0), 3),
];

/// A CreatePartitions request.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct CreatePartitionsRequest {
    /// Which topic.
    pub topic: Topic,
    /// How many in all.
    pub count: i32,
    /// The replicas of the new ones; placed by the controller if left out.
    pub assignment: Option<Vec<Vec<BrokerId>>>,
}

/// A CreatePartitions response.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct CreatePartitionsResponse {
    /// Whether it is done, or why not.
    pub outcome: Result<(), OperatorError>,
}

impl CreatePartitionsRequest {
    /// About how many bytes.
    pub fn wire_size(&self) -> u64 {
        56
    }
}

impl CreatePartitionsResponse {
    /// About how many bytes.
    pub fn wire_size(&self) -> u64 {
        48
    }
}

same_in_all_versions!(CreatePartitionsRequest);
admin_response!(CreatePartitionsResponse);
