//! IncrementalAlterConfigs (API key 44): an operator changes the configuration of a topic or of running brokers. Any
//! broker accepts the request. It writes the change to ZooKeeper, or forwards the request to the KRaft controller.
//!
//! Operations on lists and `validate_only` are in [`super::complete_incremental_alter_configs`].

use crate::command::OperatorError;
use crate::era::Release;
use crate::ids::{BrokerId, Topic};
use std::collections::BTreeMap;

/// Pairs of a Kafka release and the newest IncrementalAlterConfigs version that it supports. That version also applies
/// to later releases, until the next listed release.
pub const VERSIONS: &[(Release, i16)] = &[(Release::new(2, 3, 0), 0), (Release::new(2, 4, 0), 1)];

/// The resource whose configuration is changed (`ConfigResource`).
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum ConfigResource {
    /// The configuration of a topic.
    Topic(Topic),
    /// The configuration of one broker, or the cluster-wide default if the broker is `None`.
    Broker(Option<BrokerId>),
}

/// An IncrementalAlterConfigs request.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct IncrementalAlterConfigsRequest {
    /// The topic or broker to reconfigure.
    pub resource: ConfigResource,
    /// The new value of each setting. `None` deletes the setting.
    pub settings: BTreeMap<String, Option<String>>,
}

/// An IncrementalAlterConfigs response.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct IncrementalAlterConfigsResponse {
    /// Success, or the error with which the request was rejected.
    pub outcome: Result<(), OperatorError>,
}

impl IncrementalAlterConfigsRequest {
    /// Returns the approximate size of the message on the wire, in bytes.
    pub fn wire_size(&self) -> u64 {
        48 + 32 * self.settings.len() as u64
    }
}

impl IncrementalAlterConfigsResponse {
    /// Returns the approximate size of the message on the wire, in bytes.
    pub fn wire_size(&self) -> u64 {
        48
    }
}

same_in_all_versions!(IncrementalAlterConfigsRequest);
admin_response!(IncrementalAlterConfigsResponse);
