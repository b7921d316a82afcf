//! BeginQuorumEpoch (API key 53, KIP-595): the new leader of the metadata quorum announces its election to the voters.
//!
//! Left out: the cluster id, directory ids and endpoints (version 1, KIP-853).

use crate::era::Release;
use crate::error::ErrorCode;
use crate::ids::{BrokerId, LeaderEpoch};

/// Pairs of a Kafka release and the newest BeginQuorumEpoch version that it supports. That version also applies to
/// later releases, until the next listed release.
pub const VERSIONS: &[(Release, i16)] = &[(Release::new(2, 7, 0), 0), (Release::new(3, 9, 0), 1)];

/// A BeginQuorumEpoch request.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct BeginQuorumEpochRequest {
    /// The newly elected leader.
    pub leader: BrokerId,
    /// The epoch of the new leader.
    pub epoch: LeaderEpoch,
    /// The id of the voter that the request is meant for (from version 1 on).
    pub voter_id: Option<BrokerId>,
}

/// A BeginQuorumEpoch response.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct BeginQuorumEpochResponse {
    /// The error, if the voter rejects the new leader.
    pub error: Option<ErrorCode>,
    /// The leader that the voter knows, if any.
    pub leader: Option<BrokerId>,
    /// The voter's current epoch.
    pub epoch: LeaderEpoch,
}

impl super::Message for BeginQuorumEpochRequest {
    fn for_version(self, version: i16) -> BeginQuorumEpochRequest {
        BeginQuorumEpochRequest { voter_id: self.voter_id.filter(|_| version >= 1), ..self }
    }

    fn wire_size(&self) -> u64 {
        56
    }
}

impl super::Message for BeginQuorumEpochResponse {
    fn wire_size(&self) -> u64 {
        48
    }
}
