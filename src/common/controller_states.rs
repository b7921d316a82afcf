//! The states of the ZooKeeper controller's partition and replica state machines, and their valid transitions.

use PartitionState::{NewPartition, NonExistentPartition, OfflinePartition, OnlinePartition};
use ReplicaState::{
    NewReplica, NonExistentReplica, OfflineReplica, OnlineReplica, ReplicaDeletionIneligible,
    ReplicaDeletionStarted, ReplicaDeletionSuccessful,
};
use std::fmt;

/// A partition's state, in Kafka's words.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
#[allow(clippy::enum_variant_names, reason = "Kafka's names")]
pub enum PartitionState {
    /// Never created, or deleted.
    NonExistentPartition,
    /// Assigned, without a leader yet.
    NewPartition,
    /// It has a leader.
    OnlinePartition,
    /// Its leader has gone.
    OfflinePartition,
}

impl PartitionState {
    /// The name.
    pub fn name(self) -> &'static str {
        match self {
            NonExistentPartition => "NonExistentPartition",
            NewPartition => "NewPartition",
            OnlinePartition => "OnlinePartition",
            OfflinePartition => "OfflinePartition",
        }
    }

    /// Whether a partition may come to this state from `previous` (`validPreviousStates`).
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

/// A replica's state, in Kafka's words.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum ReplicaState {
    /// Not assigned, or deleted.
    NonExistentReplica,
    /// Assigned just now.
    NewReplica,
    /// Its broker is up.
    OnlineReplica,
    /// Its broker or its log directory is down, or it is about to be deleted.
    OfflineReplica,
    /// Its broker has been told to delete it.
    ReplicaDeletionStarted,
    /// It is deleted.
    ReplicaDeletionSuccessful,
    /// It cannot be deleted at present.
    ReplicaDeletionIneligible,
}

impl ReplicaState {
    /// The name.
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

    /// Whether a replica may come to this state from `previous` (`validPreviousStates`).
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
