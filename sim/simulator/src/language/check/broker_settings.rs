//! The settings that a scenario gives to each of its brokers and controllers.

use super::eras;
use crate::language::grammar::cluster::Controllers;
use crate::language::grammar::file::Scenario;
use crate::language::grammar::words::{Setting, Table};
use kafka::config::{self, BrokerConfig, ConfigKind, LogDirsConfig};
use kafka::era::{Era, Release};
use kafka::ids::BrokerId;
use kafka::log::log_manager::LOG_DIRECTORY;
use std::sync::Arc;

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

/// Returns the log directories of a broker, including a separate `metadata.log.dir`. If the broker's directory settings
/// are invalid, returns an empty list; the error is reported when all settings are validated.
pub(crate) fn log_directories(scenario: &Scenario, broker: &str) -> Vec<Arc<str>> {
    let mut settings = all_of_broker(scenario, broker);
    settings.retain(|(name, _)| LogDirsConfig::SETTINGS.contains(&name.as_str()));
    if settings.is_empty() {
        return vec![LOG_DIRECTORY.into()];
    }
    let config = BrokerConfig::new(&Era::of(Release::new(4, 3, 0)), BrokerId(0), &settings);
    config.map_or(Vec::new(), |config| with_metadata(&config.log_dirs))
}

/// Returns the paths in `log.dirs`, and `metadata.log.dir` if it is not one of them.
pub(crate) fn with_metadata(config: &LogDirsConfig) -> Vec<Arc<str>> {
    let separate = Some(&config.metadata).filter(|path| config.position(path).is_none());
    config.paths.iter().chain(separate).cloned().collect()
}

/// Returns whether a run in the Kafka release `era` should ignore the broker setting `name` instead of rejecting it as
/// unknown. This lets one scenario file run with both ZooKeeper and KRaft. All of the following must be true:
///
/// - The setting is ZooKeeper-only or KRaft-only.
/// - The setting does not exist in `era`.
/// - The setting exists in another release for which the file gives an expected result.
pub fn is_of_others(scenario: &Scenario, era: &Era, name: &str) -> bool {
    let is_known = |era: &Era| config::default_of(ConfigKind::Broker, era, name).is_some();
    config::counterpart(name).is_some()
        && !is_known(era)
        && scenario.verdicts.names().filter_map(|verdict| eras::read(verdict).ok()).any(|era| is_known(&era))
}
