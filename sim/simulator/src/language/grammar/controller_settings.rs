//! The entries of the cluster's field `controller_settings`.

use super::words::{Setting, Table};
use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use std::borrow::Cow;

/// The key that limits an entry of `controller_settings` to one controller.
const OF: &str = "of";

/// An entry of `controller_settings`: Kafka settings for all separate controllers, or for one.
#[derive(Clone, PartialEq, Debug, Default)]
pub struct ControllerSettings {
    /// The name of the controller that the entry applies to. `None` if it applies to all.
    pub of: Option<String>,
    /// The settings, by their Kafka names.
    pub settings: Table<Setting>,
}

impl ControllerSettings {
    /// Returns whether the entry applies to the controller with this name.
    pub fn applies_to(&self, controller: &str) -> bool {
        self.of.as_deref().is_none_or(|of| of == controller)
    }
}

impl<'de> Deserialize<'de> for ControllerSettings {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let mut settings = Table::<Setting>::deserialize(deserializer)?;
        let of = settings.0.extract_if(.., |(name, _)| name == OF).next().map(|(_, Setting(name))| name);
        Ok(ControllerSettings { of, settings })
    }
}

impl Serialize for ControllerSettings {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let of = self.of.iter().map(|name| (OF.to_owned(), Setting(name.clone())));
        serializer.collect_map(of.chain(self.settings.0.iter().cloned()))
    }
}

impl JsonSchema for ControllerSettings {
    fn schema_name() -> Cow<'static, str> {
        "ControllerSettings".into()
    }
    fn json_schema(generator: &mut SchemaGenerator) -> Schema {
        json_schema!({
            "type": "object",
            "description": "Kafka settings of the separate KRaft controllers.",
            "properties": {
                OF: { "type": "string", "description": "The controller that has these settings. Default: all." }
            },
            "additionalProperties": generator.subschema_for::<Setting>()
        })
    }
}
