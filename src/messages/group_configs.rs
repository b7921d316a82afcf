//! The settings of a group, in DescribeConfigs and in the two APIs that alter configs. Brokers have them from Kafka 4.0
//! on (KIP-848). Only real clients send these requests.

use super::describe_configs::ConfigEntry;
use super::incremental_alter_configs::ConfigOperation;
use crate::command::OperatorError;
use std::collections::BTreeMap;
use std::sync::Arc;

/// A request for the settings of a group, which need not exist.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct DescribeGroupConfigsRequest {
    /// The group id.
    pub group: Arc<str>,
}

/// The settings of a group.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct DescribeGroupConfigsResponse {
    /// The settings, each with its synonyms.
    pub entries: Vec<ConfigEntry>,
}

/// A request that changes the settings of a group, which need not exist.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct AlterGroupConfigsRequest {
    /// The group id.
    pub group: Arc<str>,
    /// The operation on each setting.
    pub operations: BTreeMap<String, ConfigOperation>,
    /// Whether the group's other settings are deleted, as by AlterConfigs.
    pub deletes_others: bool,
    /// Whether the changes are only validated.
    pub validate_only: bool,
}

/// The result of changing the settings of a group.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct AlterGroupConfigsResponse {
    /// The error, if the changes were refused.
    pub outcome: Result<(), OperatorError>,
}

small!(DescribeGroupConfigsRequest DescribeGroupConfigsResponse AlterGroupConfigsRequest AlterGroupConfigsResponse);
