//! The variations that a scenario file lists under its `what_if` key.

use super::words::{Setting, Table};
use crate::language::syntax::strict::objects;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// A variation of the scenario: an additional run with a different Kafka release, different settings, or different
/// release-dependent behaviour.
#[derive(Clone, PartialEq, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, remote = "Self")]
pub struct WhatIf {
    /// A description of this variation of the scenario. It is the label of the variation's row in the table of results.
    pub say: String,
    /// The Kafka release in which this variation runs. If omitted, it is the scenario's default release, whose run
    /// Trial prints.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub era: Option<String>,
    /// The settings that this variation overrides. Their names are the same as for the `--set` option, such as
    /// `max.poll.records` or `consumer-1.threads`.
    #[serde(default, skip_serializing_if = "Table::is_empty")]
    pub set: Table<Setting>,
    /// The rules that this variation overrides: a map from rule name to value.
    #[serde(default, skip_serializing_if = "Table::is_empty")]
    pub rules: Table<String>,
}

objects!(WhatIf);
