//! AssignReplicasToDirs (API key 73, KIP-858): a broker reports to the active controller which log directory holds its
//! replicas.
//!
//! Left out: several directories in one request. A simulated broker sends one request for each directory.

use crate::era::Release;
use crate::error::ErrorCode;
use crate::ids::{BrokerEpoch, BrokerId, DirectoryId, TopicId};

/// Pairs of a Kafka release and the newest AssignReplicasToDirs version that it supports. That version also applies to
/// later releases, until the next listed release.
pub const VERSIONS: &[(Release, i16)] = &[(Release::new(3, 7, 0), 0)];

/// An AssignReplicasToDirs request.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct AssignReplicasToDirsRequest {
    /// The broker that sends the request.
    pub broker: BrokerId,
    /// The broker epoch of the sender.
    pub epoch: BrokerEpoch,
    /// The id of the log directory.
    pub directory: DirectoryId,
    /// The partitions whose replicas are in the reported log directory, each as topic id and partition number.
    pub partitions: Vec<(TopicId, i32)>,
}

/// An AssignReplicasToDirs response.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct AssignReplicasToDirsResponse {
    /// The error of each partition, if any, in request order; or the error of the whole request.
    pub partitions: Result<Vec<Option<ErrorCode>>, ErrorCode>,
}

impl super::Message for AssignReplicasToDirsRequest {
    fn wire_size(&self) -> u64 {
        48 + 20 * self.partitions.len() as u64
    }
}

impl super::Message for AssignReplicasToDirsResponse {
    fn wire_size(&self) -> u64 {
        32 + 6 * self.partitions.as_ref().map_or(0, Vec::len) as u64
    }
}

impl super::ControllerResponse for AssignReplicasToDirsResponse {
    fn refused(error: ErrorCode, _message: &str) -> Self {
        AssignReplicasToDirsResponse { partitions: Err(error) }
    }

    fn top_level_error(&self) -> Option<ErrorCode> {
        self.partitions.as_ref().err().copied()
    }
}
