//! The key `control` of a scenario file: the nearest run in which the flaw that the scenario shows does not occur.
//!
//! The doc comment of each field is shown to users in the schema and in the reference pages.

use super::short_forms::{As, List};
use super::step::Step;
use super::words::{Setting, Table};
use crate::language::syntax::strict::objects;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::num::NonZeroUsize;

/// What the control of a scenario changes. The control ends with the scenario's last `expect` step, and each condition
/// of that step must be false in it. All earlier steps must be reached.
#[derive(Clone, PartialEq, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, remote = "Self")]
pub struct Control {
    /// One sentence that says how the control differs from the scenario.
    pub say: String,
    /// The settings that the control overrides. Their names are the same as for the `--set` option.
    #[serde(default, skip_serializing_if = "Table::is_empty")]
    pub set: Table<Setting>,
    /// The steps that the control replaces or leaves out.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[serde(with = "As::<List<Replacement>>")]
    pub replace: Vec<Replacement>,
}

/// A step that differs in the control of a scenario.
#[derive(Clone, PartialEq, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, remote = "Self")]
pub struct Replacement {
    /// A copy of an entry of `steps`.
    pub step: Step,
    /// Which of several equal steps is meant, counted from 1.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub occurrence: Option<NonZeroUsize>,
    /// The steps that the control has in its place. Default: none.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[serde(with = "As::<List<Step>>")]
    pub with: Vec<Step>,
}

objects!(Control, Replacement);
