//! AddRaftVoter (API key 80, KIP-853): an operator adds a voter to the metadata quorum. Any broker accepts the request
//! and forwards it to the quorum leader. Controllers that join automatically also send it.
//!
//! Version 1 adds the field `ack_when_committed` (KAFKA-19078). If it is false, the leader responds without waiting for
//! the new voter set to be committed. A controller that adds itself sets it to false: the commit may need that
//! controller's fetches, and the controller cannot fetch while it waits for the response.

use crate::command::OperatorError;
use crate::common::Voter;
use crate::era::Release;

/// Pairs of a Kafka release and the newest AddRaftVoter version that it supports. That version also applies to later
/// releases, until the next listed release.
pub const VERSIONS: &[(Release, i16)] = &[(Release::new(3, 9, 0), 0), (Release::new(4, 2, 0), 1)];

/// An AddRaftVoter request.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct AddRaftVoterRequest {
    /// The controller to add to the quorum as a voter.
    pub voter: Voter,
    /// Whether the quorum leader responds only after the new voter set is committed. `None` means the same as
    /// `Some(true)`.
    pub ack_when_committed: Option<bool>,
}

/// An AddRaftVoter response.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct AddRaftVoterResponse {
    /// Success, or the error with which the request was rejected.
    pub outcome: Result<(), OperatorError>,
}

impl super::Message for AddRaftVoterRequest {
    fn for_version(mut self, version: i16) -> AddRaftVoterRequest {
        if version < 1 {
            self.ack_when_committed = None;
        }
        self
    }

    fn wire_size(&self) -> u64 {
        96
    }
}

impl super::Message for AddRaftVoterResponse {
    fn wire_size(&self) -> u64 {
        48
    }
}

admin_response!(AddRaftVoterResponse);
