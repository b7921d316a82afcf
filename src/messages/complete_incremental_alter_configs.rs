//! IncrementalAlterConfigs (API key 44, KIP-339) for real clients, with operations on lists and `validate_only`.
//!
//! A request on the wire that names several resources becomes one of these requests for each resource.

use super::incremental_alter_configs::ConfigResource;
use crate::command::OperatorError;
use std::collections::BTreeMap;

/// A change of one setting (`AlterConfigOp`).
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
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

/// An IncrementalAlterConfigs request with all operations.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct CompleteIncrementalAlterConfigsRequest {
    /// The topic or broker to reconfigure.
    pub resource: ConfigResource,
    /// The change of each setting, by name.
    pub operations: BTreeMap<String, ConfigOperation>,
    /// Whether the changes are only validated, and not stored.
    pub validate_only: bool,
}

/// The response to a [`CompleteIncrementalAlterConfigsRequest`].
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct CompleteIncrementalAlterConfigsResponse {
    /// Success, or the error with which the request was rejected.
    pub outcome: Result<(), OperatorError>,
}

impl CompleteIncrementalAlterConfigsRequest {
    /// Creates a request that applies `operations` to the dynamic settings of `resource`.
    pub fn new(
        resource: ConfigResource,
        operations: BTreeMap<String, ConfigOperation>,
        validate_only: bool,
    ) -> Self {
        CompleteIncrementalAlterConfigsRequest { resource, operations, validate_only }
    }

    /// Returns the approximate size of the message on the wire, in bytes.
    pub fn wire_size(&self) -> u64 {
        48 + 32 * self.operations.len() as u64
    }
}

impl CompleteIncrementalAlterConfigsResponse {
    /// Returns the approximate size of the message on the wire, in bytes.
    pub fn wire_size(&self) -> u64 {
        48
    }
}

same_in_all_versions!(CompleteIncrementalAlterConfigsRequest);
