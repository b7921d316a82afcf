//! Which nodes of a KRaft cluster are controllers, and the settings of those that are separate nodes.

use crate::scenarios::cluster::{Cluster, Controllers};
use crate::scenarios::words::{Setting, Table};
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

impl Cluster {
    /// Returns whether a broker is also a controller, if the cluster uses KRaft.
    ///
    /// Internal: not covered by the compatibility promise.
    #[doc(hidden)]
    pub fn is_combined(&self, broker: &str) -> bool {
        self.controllers == Some(Controllers::Combined)
            && self.brokers.0.get(broker).is_some()
            && (self.combined_brokers.is_empty() || self.combined_brokers.iter().any(|name| name == broker))
    }

    /// Returns the broker that starts first, so that it becomes the controller if a broker can.
    ///
    /// Internal: not covered by the compatibility promise.
    #[doc(hidden)]
    pub fn first_to_start(&self) -> &str {
        let chosen = self.controller_at.as_ref().or(self.combined_brokers.first());
        chosen.unwrap_or(&self.brokers.0.0[0].0)
    }

    /// Returns the settings of a controller that is a separate node.
    pub(crate) fn settings_of_controller(&self, controller: &str) -> Table<Setting> {
        if self.controller_settings.0.is_empty() {
            return self.settings.clone();
        }
        let mut all = Table::default();
        let entries = self.controller_settings.0.iter().filter(|entry| entry.applies_to(controller));
        for (name, value) in entries.flat_map(|entry| &entry.settings.0) {
            all.put(name, value.clone());
        }
        all
    }

    /// Gives every broker and every controller this value of a setting.
    pub(crate) fn set_on_all_servers(&mut self, name: &str, value: &str) {
        self.settings.replace(name, value);
        for (_, own) in &mut self.brokers.0.0 {
            own.0.retain(|(known, _)| known != name);
        }
        let entries = &mut self.controller_settings.0;
        if !entries.is_empty() && entries.iter().all(|entry| entry.of.is_some()) {
            entries.insert(0, ControllerSettings::default());
        }
        entries.iter_mut().for_each(|entry| entry.settings.replace(name, value));
    }
}
