//! BrokerHeartbeat (API key 63, KIP-631): a broker is alive, says how far it has read the metadata log, and what it wants.
//!
//! Left out: log directories that have failed (version 1, KIP-858).

use crate::era::Release;
use crate::error::KafkaError;
use crate::ids::{BrokerEpoch, BrokerId, DirectoryId, Offset};

/// First release and newest version, ascending.
pub const VERSIONS: &[(Release, i16)] =
    &[(Release::new(2, 8, 0), 0), (Release::new(3, 7, 0), 1), (Release::new(4, 3, 0), 2)];

/// A BrokerHeartbeat request.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct BrokerHeartbeatRequest {
    /// The broker.
    pub broker: BrokerId,
    /// Its epoch.
    pub epoch: BrokerEpoch,
    /// The last offset of the metadata log that it has taken in.
    pub metadata_offset: Offset,
    /// Whether it wants to be fenced, or to stay so.
    pub want_fence: bool,
    /// Whether it wants to stop.
    pub want_shut_down: bool,
    /// Its log directories that take no new replicas (version 2, KIP-1066); `None` until it has taken in the cluster.
    pub cordoned_log_dirs: Option<Vec<DirectoryId>>,
}

/// A BrokerHeartbeat response.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct BrokerHeartbeatResponse {
    /// What it is now, or why there is no answer.
    pub state: Result<BrokerState, KafkaError>,
}

/// What a broker is to the controller.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct BrokerState {
    /// It has read as far as its own registration.
    pub is_caught_up: bool,
    /// It may lead nothing.
    pub is_fenced: bool,
    /// It may stop now.
    pub should_shut_down: bool,
}

impl BrokerHeartbeatRequest {
    /// About how many bytes.
    pub fn wire_size(&self) -> u64 {
        48
    }
}

impl BrokerHeartbeatResponse {
    /// About how many bytes.
    pub fn wire_size(&self) -> u64 {
        24
    }
}

same_in_all_versions!(BrokerHeartbeatRequest);

impl super::ControllerResponse for BrokerHeartbeatResponse {
    fn refused(error: KafkaError, _message: &str) -> Self {
        BrokerHeartbeatResponse { state: Err(error) }
    }

    fn top_level_error(&self) -> Option<KafkaError> {
        self.state.as_ref().err().copied()
    }
}
