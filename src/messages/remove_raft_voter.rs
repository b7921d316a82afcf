//! RemoveRaftVoter (API key 81, KIP-853): an operator removes a voter from the metadata quorum. Any broker accepts the
//! request and forwards it to the quorum leader.

use crate::command::OperatorError;
use crate::era::Release;
use crate::ids::{BrokerId, DirectoryId};

/// Pairs of a Kafka release and the newest RemoveRaftVoter version that it supports. That version also applies to later
/// releases, until the next listed release.
pub const VERSIONS: &[(Release, i16)] = &[(Release::new(3, 9, 0), 0)];

/// A RemoveRaftVoter request.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct RemoveRaftVoterRequest {
    /// The node id of the voter to remove.
    pub voter: BrokerId,
    /// The directory id of the voter to remove.
    pub directory: DirectoryId,
}

/// A RemoveRaftVoter response.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct RemoveRaftVoterResponse {
    /// Success, or the error with which the request was rejected.
    pub outcome: Result<(), OperatorError>,
}

impl super::Message for RemoveRaftVoterRequest {
    fn wire_size(&self) -> u64 {
        56
    }
}

impl super::Message for RemoveRaftVoterResponse {
    fn wire_size(&self) -> u64 {
        48
    }
}

admin_response!(RemoveRaftVoterResponse);
