//! EndQuorumEpoch (API key 54, KIP-595): the leader of the metadata quorum gives up, and says who should come next.
//!
//! Left out: the cluster id, directory ids and endpoints (version 1, KIP-853).

use crate::era::Release;
use crate::error::KafkaError;
use crate::ids::{BrokerId, LeaderEpoch};

/// First release and newest version, ascending.
pub const VERSIONS: &[(Release, i16)] = &[(Release::new(2, 7, 0), 0), (Release::new(3, 9, 0), 1)];

/// An EndQuorumEpoch request.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct EndQuorumEpochRequest {
    /// The leader that gives up.
    pub leader: BrokerId,
    /// Its epoch.
    pub epoch: LeaderEpoch,
    /// The other voters, the one with the longest log first.
    pub preferred_successors: Vec<BrokerId>,
}

/// An EndQuorumEpoch response.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct EndQuorumEpochResponse {
    /// Why the voter does not care.
    pub error: Option<KafkaError>,
    /// The leader that it knows.
    pub leader: Option<BrokerId>,
    /// Its epoch.
    pub epoch: LeaderEpoch,
}

impl EndQuorumEpochRequest {
    /// About how many bytes.
    pub fn wire_size(&self) -> u64 {
        56 + 4 * self.preferred_successors.len() as u64
    }
}

impl EndQuorumEpochResponse {
    /// About how many bytes.
    pub fn wire_size(&self) -> u64 {
        48
    }
}

same_in_all_versions!(EndQuorumEpochRequest);
