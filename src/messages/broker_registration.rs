//! BrokerRegistration (API key 62, KIP-631): a broker process registers with the active controller.
//!
//! | field              | since        | purpose                                                              |
//! |--------------------|--------------|----------------------------------------------------------------------|
//! | log_dirs           | 2 (KIP-858)  | the broker's log directories                                          |
//! | previous_epoch     | 3 (KIP-966)  | the previous broker epoch, after a clean shutdown                     |
//!
//! Left out: the cluster id, and the migration from ZooKeeper (version 1).

use crate::endpoint::Endpoints;
use crate::era::Release;
use crate::error::ErrorCode;
use crate::ids::{BrokerEpoch, BrokerId, DirectoryId, IncarnationId};
use crate::metadata::records::BrokerFeature;
use std::sync::Arc;

/// Pairs of a Kafka release and the newest BrokerRegistration version that it supports. That version also applies to
/// later releases, until the next listed release.
pub const VERSIONS: &[(Release, i16)] = &[
    (Release::new(2, 8, 0), 0),
    (Release::new(3, 4, 0), 1),
    (Release::new(3, 7, 0), 3),
    (Release::new(3, 9, 0), 4),
];

/// A BrokerRegistration request.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct BrokerRegistrationRequest {
    /// The broker that registers.
    pub broker: BrokerId,
    /// The incarnation id of the broker process.
    pub incarnation: IncarnationId,
    /// The broker's listeners.
    pub endpoints: Endpoints,
    /// The broker's rack (`broker.rack`).
    pub rack: Option<Arc<str>>,
    /// The feature levels that the broker supports.
    pub features: Vec<BrokerFeature>,
    /// The ids of the broker's log directories.
    pub log_dirs: Option<Vec<DirectoryId>>,
    /// The broker epoch of the previous incarnation, if that incarnation shut down cleanly.
    pub previous_epoch: Option<BrokerEpoch>,
}

/// A BrokerRegistration response.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct BrokerRegistrationResponse {
    /// The new broker epoch, or an error.
    pub epoch: Result<BrokerEpoch, ErrorCode>,
}

impl super::Message for BrokerRegistrationRequest {
    fn for_version(mut self, version: i16) -> BrokerRegistrationRequest {
        if version < 2 {
            self.log_dirs = None;
        }
        if version < 3 {
            self.previous_epoch = None;
        }
        self
    }

    fn wire_size(&self) -> u64 {
        160
    }
}

impl super::Message for BrokerRegistrationResponse {
    fn wire_size(&self) -> u64 {
        24
    }
}

impl super::ControllerResponse for BrokerRegistrationResponse {
    fn refused(error: ErrorCode, _message: &str) -> Self {
        BrokerRegistrationResponse { epoch: Err(error) }
    }

    fn top_level_error(&self) -> Option<ErrorCode> {
        self.epoch.as_ref().err().copied()
    }
}
