//! The argument of the step `set_broker`, which changes dynamic broker settings.

use super::Sentence;
use crate::language::grammar::words::{Role, Setting, Table};
use crate::language::syntax::strict::objects;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// A change of dynamic broker settings.
#[derive(Clone, PartialEq, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, remote = "Self")]
pub struct SetBroker {
    /// The broker whose settings are changed. If omitted, the step changes the cluster-wide default settings, which
    /// per-broker settings override.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub broker: Option<Role>,
    /// The settings to change, by their Kafka names. `null` removes a setting.
    pub settings: Table<Option<Setting>>,
    /// The name of the Kafka error that the request must fail with, or a map from release to error name.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub refused: Option<Sentence>,
}

objects!(SetBroker);
