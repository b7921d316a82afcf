//! AssignReplicasToDirs (API key 73, KIP-858): a broker tells the active controller in which log directory its replicas are.
//!
//! Left out: several directories in one request, since a broker has only one here.

use crate::era::Release;
use crate::error::KafkaError;
use crate::ids::{BrokerEpoch, BrokerId, DirectoryId, TopicId};

/// First release and newest version, ascending.
pub const VERSIONS: &[(Release, i16)] = &[(Release::new(3, 7, 0), 0)];

/// An AssignReplicasToDirs request.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct AssignReplicasToDirsRequest {
    /// The broker.
    pub broker: BrokerId,
    /// Its epoch.
    pub epoch: BrokerEpoch,
    /// The directory.
    pub directory: DirectoryId,
    /// Whose replicas are there.
    pub partitions: Vec<(TopicId, i32)>,
}

/// An AssignReplicasToDirs response.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct AssignReplicasToDirsResponse {
    /// For each partition whether it was written down, in the order of the request; or why nothing was.
    pub partitions: Result<Vec<Option<KafkaError>>, KafkaError>,
}

impl AssignReplicasToDirsRequest {
    /// About how many bytes.
    pub fn wire_size(&self) -> u64 {
        48 + 20 * self.partitions.len() as u64
    }
}

impl AssignReplicasToDirsResponse {
    /// About how many bytes.
    pub fn wire_size(&self) -> u64 {
        32 + 6 * self.partitions.as_ref().map_or(0, Vec::len) as u64
    }
}

same_in_all_versions!(AssignReplicasToDirsRequest);

impl super::ControllerResponse for AssignReplicasToDirsResponse {
    fn refused(error: KafkaError, _message: &str) -> Self {
        AssignReplicasToDirsResponse { partitions: Err(error) }
    }

    fn top_level_error(&self) -> Option<KafkaError> {
        self.partitions.as_ref().err().copied()
    }
}
