//! Vote (API key 52, KIP-595): a voter of the metadata quorum wants to lead it.
//!
//! | field              | since        | why                                                                  |
//! |--------------------|--------------|----------------------------------------------------------------------|
//! | voter              | 1 (KIP-853)  | the disk whose vote is wanted: a new one has none to give            |
//! | candidate_directory | 1 (KIP-853) | the candidate's disk                                                 |
//! | pre_vote           | 2 (KIP-996)  | "would you vote for me?": nothing is stored, no epoch begins         |
//!
//! Left out: the cluster id, endpoints.

use crate::common::OffsetAndEpoch;
use crate::era::Release;
use crate::error::KafkaError;
use crate::ids::{BrokerId, DirectoryId, LeaderEpoch};

/// First release and newest version, ascending.
pub const VERSIONS: &[(Release, i16)] =
    &[(Release::new(2, 7, 0), 0), (Release::new(3, 9, 0), 1), (Release::new(4, 0, 0), 2)];

/// A Vote request.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct VoteRequest {
    /// Who wants to lead.
    pub candidate: BrokerId,
    /// In which epoch; of a pre-vote the one that it is in.
    pub epoch: LeaderEpoch,
    /// Where its log ends.
    pub log_end: OffsetAndEpoch,
    /// The disk of whoever is asked.
    pub voter: Option<DirectoryId>,
    /// The disk of the candidate.
    pub candidate_directory: Option<DirectoryId>,
    /// Whether it only asks.
    pub pre_vote: Option<bool>,
}

/// A Vote response.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct VoteResponse {
    /// Why there is no answer.
    pub error: Option<KafkaError>,
    /// The leader that the voter knows.
    pub leader: Option<BrokerId>,
    /// Its epoch.
    pub epoch: LeaderEpoch,
    /// Whether the candidate has its vote.
    pub granted: bool,
}

impl VoteRequest {
    /// Drops what `version` does not carry.
    pub fn for_version(mut self, version: i16) -> VoteRequest {
        if version < 1 {
            (self.voter, self.candidate_directory) = (None, None);
        }
        if version < 2 {
            self.pre_vote = None;
        }
        self
    }

    /// About how many bytes.
    pub fn wire_size(&self) -> u64 {
        72
    }
}

impl VoteResponse {
    /// About how many bytes.
    pub fn wire_size(&self) -> u64 {
        56
    }
}
