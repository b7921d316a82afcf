//! AlterConfigs (API key 33, since 0.11, KIP-133): an admin client replaces all dynamic settings of a topic or of
//! brokers. With ZooKeeper, the broker that receives the request writes the settings. With KRaft, it forwards the
//! request to the active controller.
//!
//! A request on the wire that names several resources becomes one of these requests for each resource.

use super::incremental_alter_configs::ConfigResource;
use crate::command::OperatorError;
use crate::era::Release;
use std::collections::BTreeMap;

/// Pairs of a Kafka release and the newest AlterConfigs version that it supports. That version also applies to later
/// releases, until the next listed release.
pub const VERSIONS: &[(Release, i16)] =
    &[(Release::new_0(11, 0, 0), 0), (Release::new(2, 0, 0), 1), (Release::new(2, 8, 0), 2)];

/// An AlterConfigs request.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct AlterConfigsRequest {
    /// The topic or broker to reconfigure.
    pub resource: ConfigResource,
    /// The new settings. Every dynamic setting of the resource that is not listed is deleted.
    pub settings: BTreeMap<String, String>,
    /// Whether the settings are only validated, and not stored.
    pub validate_only: bool,
}

/// An AlterConfigs response.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct AlterConfigsResponse {
    /// Success, or the error with which the request was rejected.
    pub outcome: Result<(), OperatorError>,
}

impl super::Message for AlterConfigsRequest {
    fn wire_size(&self) -> u64 {
        48 + 32 * self.settings.len() as u64
    }
}

impl super::Message for AlterConfigsResponse {
    fn wire_size(&self) -> u64 {
        48
    }
}

admin_response!(AlterConfigsResponse);
