//! RemoveRaftVoter (API key 81, KIP-853): an operator wants one voter less in the metadata quorum. Any broker takes it, and hands it on to
//! the leader of the quorum.

use crate::command::OperatorError;
use crate::era::Release;
use crate::ids::{BrokerId, DirectoryId};

/// First release and newest version, ascending.
pub const VERSIONS: &[(Release, i16)] = &[(Release::new(3, 9, 0), 0)];

/// A RemoveRaftVoter request.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct RemoveRaftVoterRequest {
    /// The voter.
    pub voter: BrokerId,
    /// Its disk.
    pub directory: DirectoryId,
}

/// A RemoveRaftVoter response.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct RemoveRaftVoterResponse {
    /// Whether it is done, or why not.
    pub outcome: Result<(), OperatorError>,
}

impl RemoveRaftVoterRequest {
    /// About how many bytes.
    pub fn wire_size(&self) -> u64 {
        56
    }
}

impl RemoveRaftVoterResponse {
    /// About how many bytes.
    pub fn wire_size(&self) -> u64 {
        48
    }
}

same_in_all_versions!(RemoveRaftVoterRequest);
