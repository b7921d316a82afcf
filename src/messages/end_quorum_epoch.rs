//! EndQuorumEpoch (API key 54, KIP-595): the leader of the metadata quorum resigns, and lists its preferred successors.
//!
//! Left out: the cluster id, directory ids and endpoints (version 1, KIP-853).

use crate::era::Release;
use crate::error::ErrorCode;
use crate::ids::{BrokerId, LeaderEpoch};

/// Pairs of a Kafka release and the newest EndQuorumEpoch version that it supports. That version also applies to later
/// releases, until the next listed release.
pub const VERSIONS: &[(Release, i16)] = &[(Release::new(2, 7, 0), 0), (Release::new(3, 9, 0), 1)];

/// An EndQuorumEpoch request.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct EndQuorumEpochRequest {
    /// The leader that resigns.
    pub leader: BrokerId,
    /// The epoch of the resigning leader.
    pub epoch: LeaderEpoch,
    /// The preferred successors of the resigning leader: the other voters, sorted by descending log end offset.
    pub preferred_successors: Vec<BrokerId>,
}

/// An EndQuorumEpoch response.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct EndQuorumEpochResponse {
    /// The error, if the receiving voter rejected the EndQuorumEpoch request.
    pub error: Option<ErrorCode>,
    /// The current quorum leader, if the responding voter knows one.
    pub leader: Option<BrokerId>,
    /// The current quorum epoch, as the responding voter knows it.
    pub epoch: LeaderEpoch,
}

impl super::Message for EndQuorumEpochRequest {
    fn wire_size(&self) -> u64 {
        56 + 4 * self.preferred_successors.len() as u64
    }
}

impl super::Message for EndQuorumEpochResponse {
    fn wire_size(&self) -> u64 {
        48
    }
}
