//! BeginQuorumEpoch (API key 53, KIP-595): the new leader of the metadata quorum makes itself known to voters.
//!
//! Left out: the cluster id, directory ids and endpoints (version 1, KIP-853).

use crate::era::Release;
use crate::error::KafkaError;
use crate::ids::{BrokerId, LeaderEpoch};

/// First release and newest version, ascending.
pub const VERSIONS: &[(Release, i16)] = &[(Release::new(2, 7, 0), 0), (Release::new(3, 9, 0), 1)];

/// A BeginQuorumEpoch request.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct BeginQuorumEpochRequest {
    /// The leader.
    pub leader: BrokerId,
    /// Its epoch.
    pub epoch: LeaderEpoch,
}

/// A BeginQuorumEpoch response.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct BeginQuorumEpochResponse {
    /// Why the voter does not follow.
    pub error: Option<KafkaError>,
    /// The leader that it knows.
    pub leader: Option<BrokerId>,
    /// Its epoch.
    pub epoch: LeaderEpoch,
}

impl BeginQuorumEpochRequest {
    /// About how many bytes.
    pub fn wire_size(&self) -> u64 {
        56
    }
}

impl BeginQuorumEpochResponse {
    /// About how many bytes.
    pub fn wire_size(&self) -> u64 {
        48
    }
}

same_in_all_versions!(BeginQuorumEpochRequest);
