//! FindCoordinator (API key 10, GroupCoordinator up to 0.10.2): finds the coordinator of a group or a transactional id.
//!
//! Any broker can handle the request. The coordinator is the leader of the partition of `__consumer_offsets` or
//! `__transaction_state` that the key maps to. If the topic does not exist, the broker triggers its creation, and
//! returns COORDINATOR_NOT_AVAILABLE until the partition has a leader.
//!
//! Version 1 (KIP-98) adds the key type: group or transaction. Left out: several keys in one request (version 4,
//! KIP-699).

use crate::endpoint::Endpoint;
use crate::era::Release;
use crate::error::ErrorCode;
use crate::ids::BrokerId;
use std::sync::Arc;

/// Pairs of a Kafka release and the newest FindCoordinator version that it supports. That version also applies to later
/// releases, until the next listed release.
pub const VERSIONS: &[(Release, i16)] = &[
    (Release::new_0(10, 2, 0), 0),
    (Release::new_0(11, 0, 0), 1),
    (Release::new(2, 0, 0), 2),
    (Release::new(2, 4, 0), 3),
    (Release::new(3, 0, 0), 4),
    (Release::new(3, 8, 0), 5),
    (Release::new(3, 9, 0), 6),
];

/// The type of coordinator to find.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum CoordinatorType {
    /// The coordinator of a consumer group.
    Group,
    /// The coordinator of a transactional id.
    Transaction,
    /// The share coordinator of a share-partition.
    Share,
}

/// A FindCoordinator request.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct FindCoordinatorRequest {
    /// The `group.id` or `transactional.id` whose coordinator is requested.
    pub key: Arc<str>,
    /// Whether the key is a group id or a transactional id.
    pub key_type: CoordinatorType,
}

/// A FindCoordinator response.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct FindCoordinatorResponse {
    /// The coordinator's broker id and its listener for clients, or an error.
    pub coordinator: Result<(BrokerId, Endpoint), ErrorCode>,
}

impl FindCoordinatorRequest {
    /// Creates a request for the coordinator of a group.
    pub fn of_group(group: &Arc<str>) -> FindCoordinatorRequest {
        FindCoordinatorRequest { key: group.clone(), key_type: CoordinatorType::Group }
    }
}

impl super::Message for FindCoordinatorRequest {
    fn wire_size(&self) -> u64 {
        16 + self.key.len() as u64
    }
}

impl super::Message for FindCoordinatorResponse {
    fn wire_size(&self) -> u64 {
        40
    }
}
