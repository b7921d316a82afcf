//! AddRaftVoter (API key 80, KIP-853): an operator wants another voter in the metadata quorum. Any broker takes it, and hands it on to the
//! leader of the quorum. Controllers that join by themselves send it, too.
//!
//! | field              | since          | why                                                              |
//! |--------------------|----------------|------------------------------------------------------------------|
//! | ack_when_committed | 1 (KAFKA-19078) | who needs a majority for the change that it is part of cannot wait |

use crate::command::OperatorError;
use crate::common::Voter;
use crate::era::Release;

/// First release and newest version, ascending.
pub const VERSIONS: &[(Release, i16)] = &[(Release::new(3, 9, 0), 0), (Release::new(4, 2, 0), 1)];

/// An AddRaftVoter request.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct AddRaftVoterRequest {
    /// The new voter.
    pub voter: Voter,
    /// Whether the answer waits until the change is committed; it does where nothing is said.
    pub ack_when_committed: Option<bool>,
}

/// An AddRaftVoter response.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct AddRaftVoterResponse {
    /// Whether it is done, or why not.
    pub outcome: Result<(), OperatorError>,
}

impl AddRaftVoterRequest {
    /// Drops what `version` does not carry.
    pub fn for_version(mut self, version: i16) -> AddRaftVoterRequest {
        if version < 1 {
            self.ack_when_committed = None;
        }
        self
    }

    /// About how many bytes.
    pub fn wire_size(&self) -> u64 {
        96
    }
}

impl AddRaftVoterResponse {
    /// About how many bytes.
    pub fn wire_size(&self) -> u64 {
        48
    }
}
