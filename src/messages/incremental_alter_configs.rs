//! IncrementalAlterConfigs (API key 44): an operator changes the configuration of a topic or of running brokers. Any
//! broker accepts the request. It writes the change to ZooKeeper, or forwards the request to the KRaft controller.
//!
//! A request on the wire that names several resources becomes one of these requests for each resource.

use crate::collections::Collect;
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

/// A change of one setting (`AlterConfigOp`).
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum ConfigOperation {
    /// Sets the value.
    Set(String),
    /// Deletes the value, so that the default applies.
    Delete,
    /// Adds these comma-separated elements to a list, unless the list has them.
    Append(String),
    /// Removes these comma-separated elements from a list.
    Subtract(String),
}

impl ConfigOperation {
    /// Returns the operations that give settings these values. `None` deletes a setting.
    pub(crate) fn of_settings(
        settings: BTreeMap<String, Option<String>>,
    ) -> BTreeMap<String, ConfigOperation> {
        let operation = |value: Option<String>| value.map_or(ConfigOperation::Delete, ConfigOperation::Set);
        settings.into_iter().map(|(name, value)| (name, operation(value))).collect_btree_map()
    }
}

/// An IncrementalAlterConfigs request.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct IncrementalAlterConfigsRequest {
    /// The topic or broker to reconfigure.
    pub resource: ConfigResource,
    /// The change of each setting, by name.
    pub operations: BTreeMap<String, ConfigOperation>,
    /// Whether the changes are only validated, and not stored.
    pub validate_only: bool,
    /// Whether a KRaft broker forwards a change of broker settings without validating it first. The simulated tools
    /// leave that to the controller.
    pub is_left_to_controller: bool,
}

/// An IncrementalAlterConfigs response.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct IncrementalAlterConfigsResponse {
    /// Success, or the error with which the request was rejected.
    pub outcome: Result<(), OperatorError>,
}

impl IncrementalAlterConfigsRequest {
    /// Creates a request that applies `operations` to the dynamic settings of `resource`.
    pub fn new(
        resource: ConfigResource,
        operations: BTreeMap<String, ConfigOperation>,
        validate_only: bool,
    ) -> Self {
        IncrementalAlterConfigsRequest { resource, operations, validate_only, is_left_to_controller: false }
    }

    /// Creates the request of a simulated tool. `None` deletes a setting.
    pub fn of_settings(resource: ConfigResource, settings: BTreeMap<String, Option<String>>) -> Self {
        let request =
            IncrementalAlterConfigsRequest::new(resource, ConfigOperation::of_settings(settings), false);
        IncrementalAlterConfigsRequest { is_left_to_controller: true, ..request }
    }

    /// Returns the settings that the request sets or deletes, without those of operations on lists.
    pub fn settings(&self) -> BTreeMap<String, Option<String>> {
        let setting = |(name, operation): (&String, &ConfigOperation)| match operation {
            ConfigOperation::Set(value) => Some((name.clone(), Some(value.clone()))),
            ConfigOperation::Delete => Some((name.clone(), None)),
            ConfigOperation::Append(_) | ConfigOperation::Subtract(_) => None,
        };
        self.operations.iter().filter_map(setting).collect_btree_map()
    }
}

impl super::Message for IncrementalAlterConfigsRequest {
    fn wire_size(&self) -> u64 {
        48 + 32 * self.operations.len() as u64
    }
}

impl super::Message for IncrementalAlterConfigsResponse {
    fn wire_size(&self) -> u64 {
        48
    }
}

admin_response!(IncrementalAlterConfigsResponse);
