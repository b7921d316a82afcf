//! BrokerRegistration (API key 62, KIP-631): the process of a broker tells the active controller that it is there.
//!
//! | field              | since        | why                                                                  |
//! |--------------------|--------------|----------------------------------------------------------------------|
//! | log_dirs           | 2 (KIP-858)  | its log directories                                                  |
//! | previous_epoch     | 3 (KIP-966)  | of its last life, if that has stopped in order                       |
//!
//! Left out: the cluster id, the move from ZooKeeper (version 1).

use crate::era::Release;
use crate::error::KafkaError;
use crate::ids::{BrokerEpoch, BrokerId, DirectoryId, IncarnationId, NodeId};
use crate::metadata::records::BrokerFeature;
use std::sync::Arc;

/// First release and newest version, ascending.
pub const VERSIONS: &[(Release, i16)] = &[
    (Release::new(2, 8, 0), 0),
    (Release::new(3, 4, 0), 1),
    (Release::new(3, 7, 0), 3),
    (Release::new(3, 9, 0), 4),
];

/// A BrokerRegistration request.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct BrokerRegistrationRequest {
    /// The broker.
    pub broker: BrokerId,
    /// Its process.
    pub incarnation: IncarnationId,
    /// Where it listens.
    pub node: NodeId,
    /// `broker.rack`.
    pub rack: Option<Arc<str>>,
    /// The levels of features that it supports.
    pub features: Vec<BrokerFeature>,
    /// Its log directories.
    pub log_dirs: Option<Vec<DirectoryId>>,
    /// Its epoch in its last life, if that has stopped in order.
    pub previous_epoch: Option<BrokerEpoch>,
}

/// A BrokerRegistration response.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct BrokerRegistrationResponse {
    /// Its epoch from now on, or why not.
    pub epoch: Result<BrokerEpoch, KafkaError>,
}

impl BrokerRegistrationRequest {
    /// Drops what `version` does not carry.
    pub fn for_version(mut self, version: i16) -> BrokerRegistrationRequest {
        if version < 2 {
            self.log_dirs = None;
        }
        if version < 3 {
            self.previous_epoch = None;
        }
        self
    }

    /// About how many bytes.
    pub fn wire_size(&self) -> u64 {
        160
    }
}

impl BrokerRegistrationResponse {
    /// About how many bytes.
    pub fn wire_size(&self) -> u64 {
        24
    }
}

impl super::ControllerResponse for BrokerRegistrationResponse {
    fn refused(error: KafkaError, _message: &str) -> Self {
        BrokerRegistrationResponse { epoch: Err(error) }
    }

    fn top_level_error(&self) -> Option<KafkaError> {
        self.epoch.as_ref().err().copied()
    }
}
