//! The variations that a scenario file lists under its `what_if` key.

use crate::scenarios::eras;
use crate::scenarios::file::Scenario;
use crate::scenarios::problem::Problem;
use crate::scenarios::strict::objects;
use crate::scenarios::syntax::parsed::Parsed;
use crate::scenarios::validate::{ValidScenario, validate_with};
use crate::scenarios::words::{Setting, Table};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::sync::Arc;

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

/// Applies one variation from a scenario's `what_if` list, such as a changed setting, to a copy of the scenario.
/// Validates the copy for the variation's Kafka release.
///
/// # Errors
/// If the variation names an invalid release, setting or release-dependent behaviour.
pub fn changed(parsed: &Parsed, change: &WhatIf) -> Result<ValidScenario, Problem> {
    let first = parsed
        .scenario
        .verdicts
        .names()
        .next()
        .expect("a valid scenario lists at least one release in `verdicts`");
    let era = eras::read(change.era.as_deref().unwrap_or(first))?;
    let given: Vec<(String, String)> =
        change.set.0.iter().map(|(name, Setting(value))| (name.clone(), value.clone())).collect();
    let scenario = Arc::new(Scenario { what_if: Vec::new(), challenge: None, ..(*parsed.scenario).clone() });
    validate_with(Parsed { scenario, ..parsed.clone() }, Some(&era), &change.rules.0, &given)
}
