//! IncrementalAlterConfigs (API key 44): an operator changes settings of a topic, or of brokers that run. Any broker takes it, and hands it on to the active controller.
//!
//! Left out: several topics or brokers at once, appending to lists.

use crate::command::OperatorError;
use crate::era::Release;
use crate::ids::{BrokerId, Topic};
use std::collections::BTreeMap;

/// First release and newest version, ascending.
pub const VERSIONS: &[(Release, i16)] = &[(Release::new(2, 3, 0), 0), (Release::new(2, 4, 0), 1)];

/// Whose settings (`ConfigResource`).
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum ConfigResource {
    /// Those of a topic.
    Topic(Topic),
    /// Those of a broker; of all of the cluster, if none is named.
    Broker(Option<BrokerId>),
}

/// A IncrementalAlterConfigs request.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct IncrementalAlterConfigsRequest {
    /// Whose.
    pub resource: ConfigResource,
    /// What changes; `None` removes a setting.
    pub settings: BTreeMap<String, Option<String>>,
}

/// A IncrementalAlterConfigs response.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct IncrementalAlterConfigsResponse {
    /// Whether it is done, or why not.
    pub outcome: Result<(), OperatorError>,
}

impl IncrementalAlterConfigsRequest {
    /// About how many bytes.
    pub fn wire_size(&self) -> u64 {
        48 + 32 * self.settings.len() as u64
    }
}

impl IncrementalAlterConfigsResponse {
    /// About how many bytes.
    pub fn wire_size(&self) -> u64 {
        48
    }
}

same_in_all_versions!(IncrementalAlterConfigsRequest);
admin_response!(IncrementalAlterConfigsResponse);
