//! FindCoordinator (API key 10, GroupCoordinator up to 0.10.2): which broker coordinates this group, or this transactional id?
//!
//! Any broker can be asked. It is the leader of the partition of `__consumer_offsets`, or of `__transaction_state`, that the name
//! belongs to; a broker that finds no such topic has it made, and answers COORDINATOR_NOT_AVAILABLE until it has a leader.
//!
//! Version 1 (KIP-98) says whose coordinator: a group's or a transaction's. Left out: version 4 (KIP-699), which asks for several
//! at once.

use crate::era::Release;
use crate::error::KafkaError;
use crate::ids::{BrokerId, NodeId};
use std::sync::Arc;

/// First release and newest version, ascending.
pub const VERSIONS: &[(Release, i16)] = &[
    (Release::new_0(10, 2, 0), 0),
    (Release::new_0(11, 0, 0), 1),
    (Release::new(2, 0, 0), 2),
    (Release::new(2, 4, 0), 3),
    (Release::new(3, 0, 0), 4),
    (Release::new(3, 8, 0), 5),
    (Release::new(3, 9, 0), 6),
];

/// Whose coordinator is looked for.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum CoordinatorType {
    /// That of a consumer group.
    Group,
    /// That of a transactional id.
    Transaction,
}

/// A FindCoordinator request.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct FindCoordinatorRequest {
    /// `group.id`, or `transactional.id`.
    pub key: Arc<str>,
    /// Which of the two.
    pub key_type: CoordinatorType,
}

/// A FindCoordinator response.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct FindCoordinatorResponse {
    /// The coordinator, and where it is.
    pub coordinator: Result<(BrokerId, NodeId), KafkaError>,
}

impl FindCoordinatorRequest {
    /// Looks for the coordinator of a group.
    pub fn of_group(group: &Arc<str>) -> FindCoordinatorRequest {
        FindCoordinatorRequest { key: group.clone(), key_type: CoordinatorType::Group }
    }

    /// Looks for the coordinator of a transactional id.
    pub fn of_transactional_id(id: &Arc<str>) -> FindCoordinatorRequest {
        FindCoordinatorRequest { key: id.clone(), key_type: CoordinatorType::Transaction }
    }

    /// About how many bytes.
    pub fn wire_size(&self) -> u64 {
        16 + self.key.len() as u64
    }
}

impl FindCoordinatorResponse {
    /// About how many bytes.
    pub fn wire_size(&self) -> u64 {
        40
    }
}

same_in_all_versions!(FindCoordinatorRequest);
