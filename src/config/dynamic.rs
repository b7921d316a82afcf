//! Settings of brokers that change while they run (`DynamicBrokerConfig`, KIP-226).
//!
//! Most of them are what topics without settings of their own get. Those have an effect here from the moment a broker hears of them.

use super::prefixed::LISTENER_PREFIX;
use super::values::Values;
use super::{ConfigError, ConfigKind, TransactionConfig};
use crate::era::Era;

const VERIFICATION: &str = "transaction.partition.verification.enable";
const PRODUCER_EXPIRATION: &str = "producer.id.expiration.ms";

/// Those that have an effect here: as brokers have them, and as topics do (`ServerTopicConfigSynonyms`).
const OF_TOPICS: &[(&str, &str)] = &[
    ("log.segment.bytes", "segment.bytes"),
    ("log.roll.ms", "segment.ms"),
    ("log.index.size.max.bytes", "segment.index.bytes"),
    ("log.index.interval.bytes", "index.interval.bytes"),
    ("message.max.bytes", "max.message.bytes"),
    ("log.flush.interval.messages", "flush.messages"),
    ("log.flush.interval.ms", "flush.ms"),
    ("min.insync.replicas", "min.insync.replicas"),
    ("unclean.leader.election.enable", "unclean.leader.election.enable"),
    ("log.message.timestamp.type", "message.timestamp.type"),
    ("log.message.timestamp.after.max.ms", "message.timestamp.after.max.ms"),
    ("log.cleanup.policy", "cleanup.policy"),
];

/// Those that Kafka changes, too, and nothing does here.
const OTHERS: &[&str] = &[
    "background.threads",
    "compression.gzip.level",
    "compression.lz4.level",
    "compression.type",
    "compression.zstd.level",
    "log.cleaner.backoff.ms",
    "log.cleaner.dedupe.buffer.size",
    "log.cleaner.delete.retention.ms",
    "log.cleaner.io.buffer.load.factor",
    "log.cleaner.io.buffer.size",
    "log.cleaner.io.max.bytes.per.second",
    "log.cleaner.max.compaction.lag.ms",
    "log.cleaner.min.cleanable.ratio",
    "log.cleaner.min.compaction.lag.ms",
    "log.cleaner.threads",
    "log.local.retention.bytes",
    "log.local.retention.ms",
    "log.message.downconversion.enable",
    "log.message.timestamp.before.max.ms",
    "log.message.timestamp.difference.max.ms",
    "log.preallocate",
    "log.retention.bytes",
    "log.retention.ms",
    "log.roll.jitter.ms",
    "log.segment.delete.delay.ms",
    "max.connection.creation.rate",
    "max.connections",
    "max.connections.per.ip",
    "max.connections.per.ip.overrides",
    "metric.reporters",
    "num.io.threads",
    "num.network.threads",
    "num.recovery.threads.per.data.dir",
    "num.replica.fetchers",
];

/// Prefixes of the settings of listeners and their security, which Kafka also changes while a broker runs.
const OTHER_PREFIXES: &[&str] = &[
    LISTENER_PREFIX,
    "listeners",
    "listener.security.",
    "sasl.enabled.mechanisms",
    "sasl.jaas.config",
    "sasl.kerberos.",
    "sasl.login.refresh.",
    "sasl.mechanism.inter.broker.protocol",
    "ssl.",
];

/// What comes of a change while a broker runs.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum Reconfiguration {
    /// It is in force at once; topics call the setting so.
    OfTopics(&'static str),
    /// It is in force at once, for the producers of all partitions (`DynamicProducerStateManagerConfig`).
    OfProducers,
    /// Kafka does it, and nothing here does.
    NotHere,
    /// Kafka refuses it: the broker has to start again.
    Refused,
}

/// What comes of changing a broker's setting while it runs.
pub fn reconfiguration(name: &str) -> Reconfiguration {
    match OF_TOPICS.iter().find(|(of_broker, _)| *of_broker == name) {
        Some((_, of_topic)) => Reconfiguration::OfTopics(of_topic),
        None if [VERIFICATION, PRODUCER_EXPIRATION].contains(&name) => Reconfiguration::OfProducers,
        None if OTHERS.contains(&name) => Reconfiguration::NotHere,
        None if OTHER_PREFIXES.iter().any(|prefix| name.starts_with(prefix)) => Reconfiguration::NotHere,
        None => Reconfiguration::Refused,
    }
}

impl TransactionConfig {
    /// These settings, with the dynamic broker settings that are [`Reconfiguration::OfProducers`] applied.
    pub(crate) fn reconfigured(
        &self,
        era: &Era,
        settings: &[(String, String)],
    ) -> Result<TransactionConfig, ConfigError> {
        let values = Values::given(ConfigKind::Broker, era, settings)?;
        Ok(TransactionConfig {
            verifies: values.boolean(&[VERIFICATION])?.unwrap_or(self.verifies),
            producer_expiration: values.span(&[PRODUCER_EXPIRATION])?.unwrap_or(self.producer_expiration),
            ..self.clone()
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::Definition;

    #[test]
    fn kafka_knows_them_all() {
        let of_brokers = OF_TOPICS.iter().map(|(name, _)| *name).chain(OTHERS.iter().copied());
        for name in of_brokers {
            assert!(Definition::find(ConfigKind::Broker, name).is_some(), "{name}");
        }
        for (_, name) in OF_TOPICS {
            assert!(Definition::find(ConfigKind::Topic, name).is_some(), "{name}");
        }
    }

    #[test]
    fn what_a_broker_must_start_again_for_is_refused() {
        assert_eq!(reconfiguration("log.segment.bytes"), Reconfiguration::OfTopics("segment.bytes"));
        assert_eq!(reconfiguration("num.io.threads"), Reconfiguration::NotHere);
        assert_eq!(reconfiguration("num.partitions"), Reconfiguration::Refused);
        assert_eq!(reconfiguration("sasl.jaas.config"), Reconfiguration::NotHere);
        assert_eq!(reconfiguration("sasl.server.max.receive.size"), Reconfiguration::Refused);
    }
}
