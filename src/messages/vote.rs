//! Vote (API key 52, KIP-595): a candidate requests a vote to become the leader of the metadata quorum.
//!
//! The table lists notable fields, the first request version that has each, and its purpose.
//!
//! | field               | since       | purpose                                                                      |
//! |---------------------|-------------|------------------------------------------------------------------------------|
//! | voter_id            | 1 (KIP-853) | the voter's id, so that another node at its address cannot vote              |
//! | voter               | 1 (KIP-853) | the voter's directory id, so that a node whose disk was replaced cannot vote |
//! | candidate_directory | 1 (KIP-853) | the candidate's directory id                                                 |
//! | pre_vote            | 2 (KIP-996) | requests a non-binding vote, which is not stored and starts no new epoch     |
//!
//! Left out: the cluster id, endpoints.

use crate::common::OffsetAndEpoch;
use crate::era::Release;
use crate::error::ErrorCode;
use crate::ids::{BrokerId, DirectoryId, LeaderEpoch};

/// Pairs of a Kafka release and the newest Vote version that it supports. A release that is not listed uses the closest
/// earlier entry.
pub const VERSIONS: &[(Release, i16)] =
    &[(Release::new(2, 7, 0), 0), (Release::new(3, 9, 0), 1), (Release::new(4, 0, 0), 2)];

/// A Vote request.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct VoteRequest {
    /// The candidate that requests the vote.
    pub candidate: BrokerId,
    /// The quorum epoch in which the candidate wants to be elected. In a pre-vote, this is the candidate's current
    /// epoch.
    pub epoch: LeaderEpoch,
    /// The candidate's log end offset, and the leader epoch of its last record.
    pub log_end: OffsetAndEpoch,
    /// The id of the voter that the request is meant for.
    pub voter_id: Option<BrokerId>,
    /// The directory id of the voter that the request is meant for.
    pub voter: Option<DirectoryId>,
    /// The directory id of the candidate.
    pub candidate_directory: Option<DirectoryId>,
    /// Whether the request is a pre-vote (KIP-996), which only asks whether the voter would grant its vote.
    pub pre_vote: Option<bool>,
}

/// A Vote response.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct VoteResponse {
    /// The error, if the request was rejected.
    pub error: Option<ErrorCode>,
    /// The leader that the voter knows, if any.
    pub leader: Option<BrokerId>,
    /// The voter's current epoch.
    pub epoch: LeaderEpoch,
    /// Whether the voter granted its vote.
    pub granted: bool,
}

impl super::Message for VoteRequest {
    fn for_version(mut self, version: i16) -> VoteRequest {
        if version < 1 {
            (self.voter_id, self.voter, self.candidate_directory) = (None, None, None);
        }
        if version < 2 {
            self.pre_vote = None;
        }
        self
    }

    fn wire_size(&self) -> u64 {
        72
    }
}

impl super::Message for VoteResponse {
    fn wire_size(&self) -> u64 {
        56
    }
}
