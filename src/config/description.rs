//! Lists the settings of a topic or a broker for DescribeConfigs (`ConfigHelper`).
//!
//! A setting has its value from the first of these sources that has one: the topic, the broker's dynamic settings, the
//! cluster-wide dynamic defaults, the broker's static settings, and the defaults of the release.

use super::dynamic::broker_setting_for;
use super::internal::is_internal;
use super::{
    BrokerConfig, ConfigKind, DefaultValue, Definition, Reconfiguration, StoredSettings, TopicConfig,
    has_dynamic_broker_settings, names, reconfiguration,
};
use crate::collections::{Collect, SortedSet};
use crate::era::Era;
use crate::messages::describe_configs::{ConfigEntry, ConfigSource, ConfigSynonym, ConfigType};
use crate::time::Micros;

/// The broker settings that provide the same value, in order of precedence (`brokerConfigSynonyms`).
const SYNONYMS: &[&[&str]] = &[
    &["log.roll.ms", "log.roll.hours"],
    &["log.roll.jitter.ms", "log.roll.jitter.hours"],
    &["log.flush.interval.ms", "log.flush.scheduler.interval.ms"],
    &["log.retention.ms", "log.retention.minutes", "log.retention.hours"],
];

/// The current settings of one broker, by source.
pub(crate) struct ConfigDescriber<'a> {
    era: &'a Era,
    is_kraft: bool,
    /// The broker's dynamic settings, the cluster-wide dynamic defaults and the static settings, in this order.
    sources: [(ConfigSource, StoredSettings); 3],
    /// The config that the broker uses for a topic without overrides.
    topic_defaults: TopicConfig,
}

impl<'a> ConfigDescriber<'a> {
    /// Collects the settings of a broker. `dynamic` has the cluster-wide dynamic defaults, then the broker's own
    /// dynamic settings. `topic_defaults` are the broker's current defaults for topics.
    pub fn new(
        era: &'a Era,
        config: &BrokerConfig,
        is_kraft: bool,
        [of_cluster, of_broker]: [StoredSettings; 2],
        topic_defaults: &TopicConfig,
    ) -> ConfigDescriber<'a> {
        let mut fixed: StoredSettings =
            config.given.iter().map(|(name, value)| (name.clone(), value.clone())).collect_btree_map();
        fixed.insert("broker.id".to_owned(), config.id.to_string());
        fixed.insert("log.dirs".to_owned(), config.log_dirs.paths.join(","));
        if is_kraft {
            fixed.insert("node.id".to_owned(), config.id.to_string());
        }
        let sources = [
            (ConfigSource::DynamicBroker, of_broker),
            (ConfigSource::DynamicDefaultBroker, of_cluster),
            (ConfigSource::StaticBroker, fixed),
        ];
        let topic_defaults = topic_defaults.for_topic(era, era.rules.timestamp_limit, &[]);
        ConfigDescriber { era, is_kraft, sources, topic_defaults }
    }

    /// Adds a static broker setting that is derived from how the broker was started, such as `process.roles`.
    pub fn add_static(&mut self, name: &str, value: &str) {
        self.sources[2].1.insert(name.to_owned(), value.to_owned());
    }

    /// Removes `streams` from the default of `group.coordinator.rebalance.protocols`, because a simulated broker has no
    /// streams groups.
    pub fn leave_out_streams_protocol(&mut self) {
        const PROTOCOLS: &str = "group.coordinator.rebalance.protocols";
        let default = self.default_of(ConfigKind::Broker, PROTOCOLS);
        if let Some(others) = default.as_deref().and_then(|all| all.strip_suffix(",streams")) {
            self.sources[2].1.entry(PROTOCOLS.to_owned()).or_insert_with(|| others.to_owned());
        }
    }

    /// Lists the settings of a topic whose overrides are `own`.
    pub fn topic(&self, own: &StoredSettings) -> Vec<ConfigEntry> {
        let entry = |name: &str| {
            let config_type = self.type_of(ConfigKind::Topic, name);
            let normalized = |value: &str| self.normalized(ConfigKind::Topic, name, value);
            let of_topic = own
                .get(name)
                .map(|value| synonym(name, &normalized(value), ConfigSource::Topic, config_type));
            let of_broker = broker_setting_for(name, self.era).map(|name| self.synonyms(name, config_type));
            let synonyms: Vec<_> = of_topic.into_iter().chain(of_broker.into_iter().flatten()).collect();
            let value = own
                .get(name)
                .cloned()
                .or_else(|| self.default_duration(name))
                .or_else(|| synonyms.first()?.value.clone())
                .or_else(|| self.default_of(ConfigKind::Topic, name));
            config_entry(name, value.as_deref().map(normalized), config_type, false, synonyms)
        };
        self.listed(ConfigKind::Topic, own.keys()).into_iter().map(entry).collect()
    }

    /// Lists the settings of a new topic for a CreateTopics response. A KRaft controller repeats the overrides as they
    /// were given.
    pub fn new_topic(&self, own: &StoredSettings) -> Vec<ConfigEntry> {
        let mut entries = self.topic(own);
        for entry in &mut entries {
            entry.synonyms = Vec::new();
            if let Some(given) = own.get(&entry.name).filter(|_| self.is_kraft) {
                entry.value = Some(given.clone());
            }
        }
        entries
    }

    /// Lists the settings of the broker.
    pub fn broker(&self) -> Vec<ConfigEntry> {
        let entry = |name: &str| {
            let config_type = self.type_of(ConfigKind::Broker, name);
            let synonyms = self.synonyms(name, config_type);
            let value = synonyms.first().and_then(|first| first.value.as_deref());
            let value = value.map(|value| self.normalized(ConfigKind::Broker, name, value));
            config_entry(name, value, config_type, self.is_read_only(name), synonyms)
        };
        let set = self.sources.iter().flat_map(|(_, settings)| settings.keys());
        self.listed(ConfigKind::Broker, set).into_iter().map(entry).collect()
    }

    /// Returns the settings of a group. `own` has those that are set for the group.
    pub fn group(&self, own: &StoredSettings) -> Vec<ConfigEntry> {
        let entry = |(name, config_type, default): (&str, ConfigType, Option<&str>)| {
            let of_group =
                own.get(name).map(|value| synonym(name, value.trim(), ConfigSource::Group, config_type));
            let others = match default {
                Some(value) => vec![synonym(name, value, ConfigSource::Default, config_type)],
                None => self.synonyms(&format!("group.{name}"), config_type),
            };
            let synonyms: Vec<_> = of_group.into_iter().chain(others).collect();
            config_entry(
                name,
                synonyms.first().and_then(|first| first.value.clone()),
                config_type,
                false,
                synonyms,
            )
        };
        let times = super::GroupTime::all_in(self.era).map(|time| (time.name(), ConfigType::Int, None));
        times.chain(super::ShareConfig::group_settings(self.era)).map(entry).collect()
    }

    /// Lists the cluster-wide dynamic defaults.
    pub fn cluster_defaults(&self) -> Vec<ConfigEntry> {
        let (source, settings) = &self.sources[1];
        let entry = |(name, value): (&String, &String)| {
            let config_type = self.type_of(ConfigKind::Broker, name);
            let synonyms = vec![synonym(name, value, *source, config_type)];
            let value = self.normalized(ConfigKind::Broker, name, value);
            config_entry(name, Some(value), config_type, self.is_read_only(name), synonyms)
        };
        settings.iter().map(entry).collect()
    }

    /// Returns the names of the release's public settings, and of the settings in `set`.
    fn listed<'s>(&self, kind: ConfigKind, set: impl Iterator<Item = &'s String>) -> SortedSet<&'s str> {
        let mut listed: SortedSet<&str> = set.map(String::as_str).collect_set();
        for name in names(kind, self.era) {
            if !is_internal(name, self.era.release) {
                listed.insert(name);
            }
        }
        listed
    }

    /// Returns the synonyms that DescribeConfigs lists for a broker setting, starting with the setting's own value. The
    /// list is empty if the setting itself has no value, even if a synonym has one.
    fn synonyms(&self, name: &str, config_type: ConfigType) -> Vec<ConfigSynonym> {
        let only = [name];
        let group = SYNONYMS.iter().find(|group| group.contains(&name)).map_or(&only[..], |group| *group);
        let mut all = Vec::new();
        for (source, settings) in &self.sources {
            let set = group.iter().filter_map(|name| settings.get_key_value(*name));
            all.extend(set.map(|(name, value)| synonym(name, value, *source, config_type)));
        }
        all.extend(group.iter().filter_map(|name| {
            let value = self.default_of(ConfigKind::Broker, name)?;
            Some(synonym(name, &value, ConfigSource::Default, config_type))
        }));
        all.into_iter().skip_while(|synonym| synonym.name != name).collect()
    }

    /// Returns the broker's default, in milliseconds, for a topic setting that several broker settings can provide.
    fn default_duration(&self, name: &str) -> Option<String> {
        let defaults = &self.topic_defaults;
        let (duration, unlimited) = match name {
            "retention.ms" => (defaults.retention_ms, -1),
            "segment.ms" => (Some(defaults.segment_ms), i64::MAX),
            "segment.jitter.ms" => (Some(defaults.segment_jitter), i64::MAX),
            "flush.ms" => (defaults.flush_ms, i64::MAX),
            "message.timestamp.before.max.ms" => (defaults.timestamp_before_max, i64::MAX),
            "message.timestamp.after.max.ms" => (defaults.timestamp_after_max, i64::MAX),
            _ => return None,
        };
        match duration {
            None => Some(unlimited.to_string()),
            // The configured duration overflowed `Micros`. `None` makes the caller report the value as it was
            // configured.
            Some(Micros(u64::MAX)) => None,
            Some(duration) => Some(duration.millis().to_string()),
        }
    }

    fn default_of(&self, kind: ConfigKind, name: &str) -> Option<String> {
        super::default_of(kind, self.era, name).and_then(DefaultValue::text)
    }

    fn type_of(&self, kind: ConfigKind, name: &str) -> ConfigType {
        let definition = Definition::find(kind, name);
        definition.map_or(ConfigType::Unknown, |definition| definition.config_type_in(self.era.release))
    }

    fn normalized(&self, kind: ConfigKind, name: &str, value: &str) -> String {
        let definition = Definition::find(kind, name);
        definition.map_or_else(|| value.trim().to_owned(), |it| it.normalized(self.era.release, value))
    }

    fn is_read_only(&self, name: &str) -> bool {
        !has_dynamic_broker_settings(self.era) || reconfiguration(name) == Reconfiguration::Refused
    }
}

fn synonym(name: &str, value: &str, source: ConfigSource, config_type: ConfigType) -> ConfigSynonym {
    let value = (!config_type.is_sensitive()).then(|| value.to_owned());
    ConfigSynonym { name: name.to_owned(), value, source }
}

fn config_entry(
    name: &str,
    value: Option<String>,
    config_type: ConfigType,
    read_only: bool,
    synonyms: Vec<ConfigSynonym>,
) -> ConfigEntry {
    let value = value.filter(|_| !config_type.is_sensitive());
    let source = synonyms.first().map_or(ConfigSource::Default, |first| first.source);
    ConfigEntry { name: name.to_owned(), value, source, config_type, read_only, synonyms }
}
