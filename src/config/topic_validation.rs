//! Validates the settings of a topic for a broker or a controller, in Kafka's order and with Kafka's messages
//! (`LogConfig.validate`): first the names, then each value, then the conditions on several values.

use super::topic::SMALL_SEGMENTS;
use super::{
    BrokerConfig, ConfigError, ConfigKind, ConfigProblem, Definition, StoredSettings, ThrottledReplicas,
    TopicConfig, parse_boolean, parse_number,
};
use crate::collections::SharedSort;
use crate::command::OperatorError;
use crate::era::{Era, Release};
use crate::error::ErrorCode;

/// The order in which Kafka defines topic settings, and therefore finds invalid values. Other settings follow by name.
const ORDER: &[&str] = &[
    "segment.bytes",
    "segment.ms",
    "segment.jitter.ms",
    "segment.index.bytes",
    "flush.messages",
    "flush.ms",
    "retention.bytes",
    "retention.ms",
    "max.message.bytes",
    "max.decompressed.message.bytes",
    "index.interval.bytes",
    "delete.retention.ms",
    "min.compaction.lag.ms",
    "max.compaction.lag.ms",
    "file.delete.delay.ms",
    "min.cleanable.dirty.ratio",
    "cleanup.policy",
    "unclean.leader.election.enable",
    "min.insync.replicas",
    "compression.type",
    "compression.gzip.level",
    "compression.lz4.level",
    "compression.zstd.level",
    "preallocate",
    "message.format.version",
    "message.timestamp.type",
    "message.timestamp.difference.max.ms",
    "message.timestamp.before.max.ms",
    "message.timestamp.after.max.ms",
    "leader.replication.throttled.replicas",
    "follower.replication.throttled.replicas",
    "message.downconversion.enable",
    "remote.storage.enable",
    "local.retention.ms",
    "local.retention.bytes",
];

/// Why the settings of a topic are invalid, with Kafka's message.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum InvalidTopicConfig {
    /// A name is unknown, or two settings conflict (`InvalidConfigurationException`).
    Settings(String),
    /// One value is invalid (`ConfigException`).
    Value(String),
}

impl From<InvalidTopicConfig> for OperatorError {
    fn from(invalid: InvalidTopicConfig) -> OperatorError {
        let (InvalidTopicConfig::Settings(message) | InvalidTopicConfig::Value(message)) = invalid;
        OperatorError::new(ErrorCode::INVALID_CONFIG, message)
    }
}

impl TopicConfig {
    /// Validates all settings of a topic that has these defaults.
    pub(crate) fn validate(&self, era: &Era, settings: &StoredSettings) -> Result<(), InvalidTopicConfig> {
        let mut known = Vec::new();
        for (name, value) in settings {
            let exists = |it: &&Definition| it.default_in(era.release).is_some() || name == SMALL_SEGMENTS;
            let definition = Definition::find(ConfigKind::Topic, name).filter(exists);
            known.push((definition.ok_or_else(|| unknown(name, era))?, value));
        }
        known.shared_sort_by_key(|(it, _)| {
            ORDER.iter().position(|name| *name == it.name).unwrap_or(ORDER.len())
        });
        if let Some(message) = known.into_iter().find_map(|(it, value)| objection(it, era.release, value)) {
            return Err(InvalidTopicConfig::Value(message));
        }
        let lags = ["min.compaction.lag.ms", "max.compaction.lag.ms"];
        if let [Some(least), Some(most)] = lags.map(|name| parse_number::<i64>(settings.get(name)?))
            && least > most
        {
            return Err(InvalidTopicConfig::Settings(format!(
                "conflict topic config setting min.compaction.lag.ms ({least}) > max.compaction.lag.ms ({most})"
            )));
        }
        // The simulation also rejects a few values that Kafka fails on only when it uses them.
        let settings: Vec<(String, String)> = settings.clone().into_iter().collect();
        self.with(era, &settings).map(drop).map_err(|ConfigError { name, problem }| match problem {
            ConfigProblem::BadValue { given, expected } | ConfigProblem::NotSimulated { given, expected } => {
                InvalidTopicConfig::Value(format!(
                    "Invalid value {given} for configuration {name}: expected {expected}"
                ))
            }
            ConfigProblem::Unknown { .. } | ConfigProblem::NotInThisRelease { .. } => unknown(&name, era),
        })
    }
}

/// Whether a broker accepts topics that use tiered storage.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(crate) enum TieredStorage {
    /// `remote.storage.enable=true` is accepted, and has no effect.
    Accepted,
    /// `remote.storage.enable=true` is invalid.
    Disabled,
}

impl TieredStorage {
    /// Returns how a broker treats such topics.
    pub fn of(config: &BrokerConfig, era: &Era) -> TieredStorage {
        let is_enabled =
            config.given.get("remote.log.storage.system.enable").is_some_and(|it| parse_boolean(it));
        if era.rules.disabled_tiered_storage.rejects_remote_storage() && !is_enabled {
            TieredStorage::Disabled
        } else {
            TieredStorage::Accepted
        }
    }

    /// Rejects the valid settings of a topic if they need tiered storage that is disabled.
    pub fn check(self, settings: &StoredSettings) -> Result<(), InvalidTopicConfig> {
        let is_needed = settings.get("remote.storage.enable").is_some_and(|it| parse_boolean(it));
        if self == TieredStorage::Accepted || !is_needed {
            return Ok(());
        }
        let message = "Tiered Storage functionality is disabled in the broker. Topic cannot be configured with \
                       remote log storage.";
        Err(InvalidTopicConfig::Value(message.to_owned()))
    }
}

fn unknown(name: &str, era: &Era) -> InvalidTopicConfig {
    const NAMES_TOPIC: &[(Release, Release)] = &[(Release::new_0(11, 0, 0), Release::NEXT)];
    InvalidTopicConfig::Settings(match era.release.is_in(NAMES_TOPIC) {
        true => format!("Unknown topic config name: {name}"),
        false => format!("Unknown Log configuration {name}."),
    })
}

fn objection(definition: &Definition, release: Release, value: &str) -> Option<String> {
    if !definition.lists_replicas() {
        return definition.objection(release, value);
    }
    ThrottledReplicas::parse(value).is_none().then(|| {
        let (name, elements) = (definition.name, definition.normalized(release, value).replace(',', ", "));
        format!(
            "Invalid value [{elements}] for configuration {name}: {name} must be the literal '*' or a list of \
             replicas in the following format: [partitionId]:[brokerId],[partitionId]:[brokerId],..."
        )
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ids::BrokerId;

    fn settings(all: &[(&str, &str)]) -> StoredSettings {
        all.iter().map(|(name, value)| (name.to_string(), value.to_string())).collect()
    }

    fn broker(release: &str, all: &[(&str, &str)]) -> (BrokerConfig, Era) {
        let (era, all) = (Era::parse(release).expect("a release"), Vec::from_iter(settings(all)));
        (BrokerConfig::new(&era, BrokerId(1), &all).expect("valid settings"), era)
    }

    #[test]
    fn the_first_mistake_in_the_order_of_kafka_gets_its_message() {
        let (config, era) = broker("4.4", &[]);
        let message = |all: &[(&str, &str)]| {
            let invalid = config.topic_defaults.validate(&era, &settings(all)).expect_err("a mistake");
            OperatorError::from(invalid).message
        };
        for (name, value, shown, why) in [
            ("retention.ms", "", "", "Not a number of type LONG"),
            ("retention.ms", "-2", "-2", "Value must be at least -1"),
            ("segment.bytes", "4294967296", "4294967296", "Not a number of type INT"),
            ("min.cleanable.dirty.ratio", "1.50", "1.5", "Value must be no more than 1"),
            ("preallocate", "0", "0", "Expected value to be either true or false"),
            ("compression.gzip.level", "0", "0", "Value must be between 1 and 9 or equal to -1"),
            ("cleanup.policy", "delete, Compact", "Compact", "String must be one of: compact, delete"),
        ] {
            assert_eq!(
                message(&[(name, value)]),
                format!("Invalid value {shown} for configuration {name}: {why}")
            );
        }
        let throttled = message(&[("leader.replication.throttled.replicas", "*,0:1")]);
        assert!(throttled.starts_with("Invalid value [*, 0:1] for configuration leader."), "{throttled}");
        assert!(message(&[("retention.bytes", "1e9"), ("segment.ms", "0")]).contains("segment.ms"));
        assert_eq!(message(&[("flush.ms", "-1"), ("no.such", "1")]), "Unknown topic config name: no.such");
        assert_eq!(
            message(&[("min.compaction.lag.ms", "5"), ("max.compaction.lag.ms", "1")]),
            "conflict topic config setting min.compaction.lag.ms (5) > max.compaction.lag.ms (1)"
        );
    }

    #[test]
    fn tiered_storage_must_be_enabled_in_the_broker_from_3_6() {
        let accepts = |release, of_broker: &[(&str, &str)]| {
            let (config, era) = broker(release, of_broker);
            TieredStorage::of(&config, &era).check(&settings(&[("remote.storage.enable", "true")])).is_ok()
        };
        let enabled = [("remote.log.storage.system.enable", "true")];
        assert_eq!([accepts("3.5", &[]), accepts("3.6", &[]), accepts("3.6", &enabled)], [true, false, true]);
    }

    #[test]
    fn every_ordered_name_is_a_topic_setting() {
        assert!(ORDER.iter().all(|name| Definition::find(ConfigKind::Topic, name).is_some()));
    }
}
