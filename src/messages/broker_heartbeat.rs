//! BrokerHeartbeat (API key 63, KIP-631): a broker reports that it is alive, and how far it has read the metadata log.
//! It also says whether it wants to be fenced or to shut down.

use crate::era::Release;
use crate::error::ErrorCode;
use crate::ids::{BrokerEpoch, BrokerId, DirectoryId, Offset};

/// Pairs of a Kafka release and the newest BrokerHeartbeat version that it supports. That version also applies to later
/// releases, until the next listed release.
pub const VERSIONS: &[(Release, i16)] =
    &[(Release::new(2, 8, 0), 0), (Release::new(3, 7, 0), 1), (Release::new(4, 3, 0), 2)];

/// A BrokerHeartbeat request.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct BrokerHeartbeatRequest {
    /// The broker that sends the heartbeat.
    pub broker: BrokerId,
    /// The broker epoch of the sender.
    pub epoch: BrokerEpoch,
    /// The last offset of the metadata log that the broker has applied.
    pub metadata_offset: Offset,
    /// Whether the broker wants to be fenced, or to stay fenced.
    pub want_fence: bool,
    /// Whether the broker wants to shut down.
    pub want_shut_down: bool,
    /// The broker's log directories that have failed (version 1, KIP-858).
    pub offline_log_dirs: Vec<DirectoryId>,
    /// The broker's log directories that accept no new replicas (version 2, KIP-1066). `None` until the broker has
    /// loaded the cluster metadata.
    pub cordoned_log_dirs: Option<Vec<DirectoryId>>,
}

/// A BrokerHeartbeat response.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct BrokerHeartbeatResponse {
    /// The broker's state according to the controller, or an error.
    pub state: Result<BrokerState, ErrorCode>,
}

/// The state of a broker, as the controller reports it in a heartbeat response.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct BrokerState {
    /// Whether the broker has read the metadata log up to its own registration.
    pub is_caught_up: bool,
    /// Whether the broker is fenced, and so cannot lead partitions.
    pub is_fenced: bool,
    /// Whether the broker may shut down.
    pub should_shut_down: bool,
}

impl super::Message for BrokerHeartbeatRequest {
    fn wire_size(&self) -> u64 {
        48
    }
}

impl super::Message for BrokerHeartbeatResponse {
    fn wire_size(&self) -> u64 {
        24
    }
}

impl super::ControllerResponse for BrokerHeartbeatResponse {
    fn refused(error: ErrorCode, _message: &str) -> Self {
        BrokerHeartbeatResponse { state: Err(error) }
    }

    fn top_level_error(&self) -> Option<ErrorCode> {
        self.state.as_ref().err().copied()
    }
}
