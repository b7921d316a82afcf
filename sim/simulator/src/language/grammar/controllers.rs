//! Which nodes of a KRaft cluster are controllers, and which settings they get.

use super::cluster::{Cluster, Controllers};
use super::controller_settings::ControllerSettings;
use super::words::{Setting, Table};

impl Cluster {
    /// Returns whether a broker is also a controller, if the cluster uses KRaft.
    pub fn is_combined(&self, broker: &str) -> bool {
        self.controllers == Some(Controllers::Combined)
            && self.brokers.0.get(broker).is_some()
            && (self.combined_brokers.is_empty() || self.combined_brokers.iter().any(|name| name == broker))
    }

    /// Returns the broker that starts first, so that it becomes the controller if a broker can.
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
