//! The settings that a scenario gives to each of its brokers and controllers.

use super::worlds::is_of_others;
use crate::scenarios::cluster::Controllers;
use crate::scenarios::file::Scenario;
use crate::scenarios::words::{Setting, Table};
use kafka::config::{self, ConfigKind};
use kafka::era::Era;

/// Converts settings to the name-value pairs that the config constructors take.
pub fn pairs(settings: &Table<Setting>) -> Vec<(String, String)> {
    settings.0.iter().map(|(name, Setting(value))| (name.clone(), value.clone())).collect()
}

/// Returns the settings of a broker or a separate controller for a run in one Kafka release. ZooKeeper-only settings
/// are omitted if the run uses KRaft, and KRaft-only settings if it uses ZooKeeper.
pub fn of_broker(scenario: &Scenario, era: &Era, broker: &str) -> Vec<(String, String)> {
    let mut settings = all_of_broker(scenario, broker);
    settings.retain(|(name, _)| !is_of_others(scenario, era, name));
    // A declared topic describes one that exists, so its cluster must have what that topic needs.
    if has_tiered_topic(scenario)
        && !config::is_missing_from(ConfigKind::Broker, era, TIERED_STORAGE)
        && settings.iter().all(|(name, _)| name != TIERED_STORAGE)
    {
        settings.push((TIERED_STORAGE.to_owned(), "true".to_owned()));
    }
    if Controllers::id(broker).is_some() {
        // A controller may take its settings from `cluster.settings`, but has its own id and may run another release.
        settings.retain(|(name, _)| {
            name != "broker.id" && !config::is_missing_from(ConfigKind::Broker, era, name)
        });
    }
    settings
}

/// The broker setting without which Kafka rejects `remote.storage.enable=true` for a topic.
const TIERED_STORAGE: &str = "remote.log.storage.system.enable";

fn has_tiered_topic(scenario: &Scenario) -> bool {
    let mut values =
        scenario.cluster.topics.0.iter().filter_map(|(_, topic)| topic.settings.get("remote.storage.enable"));
    values.any(|Setting(value)| value.trim().eq_ignore_ascii_case("true"))
}

/// Removes the ZooKeeper-only or KRaft-only broker settings that `era` ignores. Validation accepts such a setting only
/// if some release in the scenario's `verdicts` has it, so a copy with fewer verdicts must not keep it.
pub fn remove_ignored(scenario: &mut Scenario, era: &Era) {
    let mut cluster = scenario.cluster.clone();
    let of_brokers = cluster.brokers.0.0.iter_mut().map(|(_, settings)| settings);
    for settings in of_brokers.chain([&mut cluster.settings]) {
        settings.0.retain(|(name, _)| !is_of_others(scenario, era, name));
    }
    scenario.cluster = cluster;
}

/// Returns all of a broker's settings in the file: `cluster.settings`, overridden by the broker's own entry. Also
/// accepts the name of a separate controller.
pub fn all_of_broker(scenario: &Scenario, broker: &str) -> Vec<(String, String)> {
    if Controllers::id(broker).is_some() {
        return pairs(&scenario.cluster.settings_of_controller(broker));
    }
    let mut settings = pairs(&scenario.cluster.settings);
    let own = scenario.cluster.brokers.0.get(broker).map_or(Vec::new(), pairs);
    settings.retain(|(name, _)| own.iter().all(|(other, _)| other != name));
    settings.extend(own);
    settings
}
