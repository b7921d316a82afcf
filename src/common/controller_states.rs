//! The states of the ZooKeeper controller's partition and replica state machines, and their valid transitions.

use PartitionState::{NewPartition, NonExistentPartition, OfflinePartition, OnlinePartition};
use ReplicaState::{
    NewReplica, NonExistentReplica, OfflineReplica, OnlineReplica, ReplicaDeletionIneligible,
    ReplicaDeletionStarted, ReplicaDeletionSuccessful,
};
use std::fmt;

/// The state of a partition in the controller's `PartitionStateMachine`.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
#[allow(clippy::enum_variant_names, reason = "Kafka's names")]
pub enum PartitionState {
    /// The partition was never created, or is deleted.
    NonExistentPartition,
    /// The partition has assigned replicas, but no leader yet.
    NewPartition,
    /// The partition has a leader.
    OnlinePartition,
    /// The partition's leader is offline.
    OfflinePartition,
}

impl PartitionState {
    /// Returns Kafka's name for the partition state.
    pub fn name(self) -> &'static str {
        match self {
            NonExistentPartition => "NonExistentPartition",
            NewPartition => "NewPartition",
            OnlinePartition => "OnlinePartition",
            OfflinePartition => "OfflinePartition",
        }
    }

    /// Returns whether a partition may enter this state from `previous` (`validPreviousStates`).
    pub fn may_follow(self, previous: PartitionState) -> bool {
        match self {
            NewPartition => previous == NonExistentPartition,
            OnlinePartition | OfflinePartition => previous != NonExistentPartition,
            NonExistentPartition => previous == OfflinePartition,
        }
    }
}

impl fmt::Display for PartitionState {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.name())
    }
}

/// The state of a replica in the controller's `ReplicaStateMachine`.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum ReplicaState {
    /// The replica is not assigned, or is deleted.
    NonExistentReplica,
    /// The replica has just been assigned.
    NewReplica,
    /// The replica's broker is up.
    OnlineReplica,
    /// The replica's broker or log directory is down, or the replica is about to be deleted.
    OfflineReplica,
    /// The controller has sent the broker a request to delete the replica.
    ReplicaDeletionStarted,
    /// The broker has deleted the replica.
    ReplicaDeletionSuccessful,
    /// The replica cannot be deleted at present.
    ReplicaDeletionIneligible,
}

impl ReplicaState {
    /// Returns Kafka's name for the replica state.
    pub fn name(self) -> &'static str {
        match self {
            NonExistentReplica => "NonExistentReplica",
            NewReplica => "NewReplica",
            OnlineReplica => "OnlineReplica",
            OfflineReplica => "OfflineReplica",
            ReplicaDeletionStarted => "ReplicaDeletionStarted",
            ReplicaDeletionSuccessful => "ReplicaDeletionSuccessful",
            ReplicaDeletionIneligible => "ReplicaDeletionIneligible",
        }
    }

    /// Returns whether a replica may enter this state from `previous` (`validPreviousStates`).
    pub fn may_follow(self, previous: ReplicaState) -> bool {
        match self {
            NewReplica => previous == NonExistentReplica,
            OnlineReplica | OfflineReplica => {
                matches!(previous, NewReplica | OnlineReplica | OfflineReplica | ReplicaDeletionIneligible)
            }
            ReplicaDeletionStarted => previous == OfflineReplica,
            ReplicaDeletionSuccessful => previous == ReplicaDeletionStarted,
            ReplicaDeletionIneligible => matches!(previous, OfflineReplica | ReplicaDeletionStarted),
            NonExistentReplica => previous == ReplicaDeletionSuccessful,
        }
    }
}

impl fmt::Display for ReplicaState {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.name())
    }
}
