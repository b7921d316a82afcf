//! ListGroups (API key 16): lists the groups that a broker coordinates. An admin client sends it to every broker.
//!
//! Version 4 (KIP-518) adds the filter by state, and version 5 (KIP-848) the filter by group type.

use crate::era::Release;
use crate::error::ErrorCode;
use std::sync::Arc;

/// Pairs of a Kafka release and the newest ListGroups version that it supports. That version also applies to
/// later releases, until the next listed release.
pub const VERSIONS: &[(Release, i16)] = &[
    (Release::new_0(10, 2, 0), 0),
    (Release::new_0(11, 0, 0), 1),
    (Release::new(2, 0, 0), 2),
    (Release::new(2, 4, 0), 3),
    (Release::new(2, 6, 0), 4),
    (Release::new(3, 8, 0), 5),
];

/// The type of a group that uses JoinGroup and SyncGroup, or that only commits offsets. Every simulated group has it.
pub const CLASSIC: &str = "classic";
/// The type of a group that uses the consumer protocol of KIP-848.
pub(crate) const CONSUMER: &str = "consumer";

/// A ListGroups request.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct ListGroupsRequest {
    /// The names of the group states to list (from version 4 on). An empty list means all states.
    pub states: Vec<Arc<str>>,
    /// The names of the group types to list (from version 5 on). An empty list means all types.
    pub types: Vec<Arc<str>>,
}

/// A ListGroups response.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct ListGroupsResponse {
    /// The error, if the coordinator is still loading a partition of `__consumer_offsets`.
    pub error: Option<ErrorCode>,
    /// The groups that pass the filters.
    pub groups: Vec<ListedGroup>,
}

/// A group in a ListGroups response.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct ListedGroup {
    /// The group id.
    pub group: Arc<str>,
    /// The protocol type, such as `consumer`. It is empty for a group that only commits offsets.
    pub protocol_type: Arc<str>,
    /// The name of the group's state.
    pub state: &'static str,
    /// The type of the group: `classic` or `consumer`.
    pub group_type: &'static str,
}

impl super::Message for ListGroupsRequest {
    fn for_version(mut self, version: i16) -> ListGroupsRequest {
        if version < 4 {
            self.states.clear();
        }
        if version < 5 {
            self.types.clear();
        }
        self
    }

    fn wire_size(&self) -> u64 {
        16 + 16 * (self.states.len() + self.types.len()) as u64
    }
}

impl super::Message for ListGroupsResponse {
    fn wire_size(&self) -> u64 {
        16 + self.groups.iter().map(|listed| 32 + listed.group.len() as u64).sum::<u64>()
    }
}
