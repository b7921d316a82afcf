//! How Kafka's container images turn environment variables into settings, and which release an image's tag stands for.
//!
//! The sources are `KafkaDockerWrapper` for `apache/kafka`, `kafka.properties.template` for Confluent's images, and
//! `libkafka.sh` for `bitnami/kafka`. The variables that the first two exclude, such as `KAFKA_HEAP_OPTS`, need no list
//! here, because none of them is named like a setting.

use crate::commands::new::notes::Notes;
use crate::formats::properties::{Place, Property, last_of_each_name};
use kafka::config::{ConfigKind, Definition, is_missing_from};
use kafka::era::{RELEASES, Release};
use simulator::language::check::eras;

const PREFIX: &str = "KAFKA_";
const BITNAMI_PREFIX: &str = "KAFKA_CFG_";

/// The settings for which Bitnami's image also reads the variable without `CFG_`, which then takes precedence.
const BITNAMI_SHORT: &[&str] = &[
    "advertised.listeners",
    "auto.create.topics.enable",
    "broker.id",
    "controller.quorum.voters",
    "default.replication.factor",
    "delete.topic.enable",
    "inter.broker.listener.name",
    "listener.security.protocol.map",
    "listeners",
    "log.dirs",
    "log.flush.interval.messages",
    "log.flush.interval.ms",
    "log.message.format.version",
    "log.retention.bytes",
    "log.retention.hours",
    "log.segment.bytes",
    "message.max.bytes",
    "node.id",
    "num.io.threads",
    "num.network.threads",
    "num.partitions",
    "num.recovery.threads.per.data.dir",
    "offsets.topic.replication.factor",
    "process.roles",
    "socket.receive.buffer.bytes",
    "socket.request.max.bytes",
    "socket.send.buffer.bytes",
    "ssl.endpoint.identification.algorithm",
    "transaction.state.log.min.isr",
    "transaction.state.log.replication.factor",
    "zookeeper.connect",
    "zookeeper.connection.timeout.ms",
];

/// Older variables that Bitnami's image still reads, each with its setting.
const BITNAMI_RENAMED: [(&str, &str); 4] = [
    ("KAFKA_LOGS_DIRS", "log.dirs"),
    ("KAFKA_MAX_MESSAGE_BYTES", "message.max.bytes"),
    ("KAFKA_SEGMENT_BYTES", "log.segment.bytes"),
    ("KAFKA_ZOOKEEPER_CONNECT_TIMEOUT_MS", "zookeeper.connection.timeout.ms"),
];

/// The settings that are 1 in Kafka's sample `server.properties`, unlike their defaults.
const ONE_IN_THE_SAMPLE: [&str; 5] = [
    "offsets.topic.replication.factor",
    "share.coordinator.state.topic.replication.factor",
    "share.coordinator.state.topic.min.isr",
    "transaction.state.log.replication.factor",
    "transaction.state.log.min.isr",
];

/// The values of `listeners` and `advertised.listeners` in the images that run as a single node by default.
const LISTENERS_OF_APACHE: (&str, &str) =
    ("PLAINTEXT://:9092,CONTROLLER://:9093", "PLAINTEXT://localhost:9092");
const LISTENERS_OF_CONFLUENT_LOCAL: (&str, &str) = (
    "PLAINTEXT://localhost:29092,CONTROLLER://localhost:29093,PLAINTEXT_HOST://0.0.0.0:9092",
    "PLAINTEXT://localhost:29092,PLAINTEXT_HOST://localhost:9092",
);

/// The first version of each series of Confluent Platform, and the Kafka release in it. From there on, the minor
/// versions of both rise together.
const CONFLUENT: [((u32, u32), (u32, u32)); 5] =
    [((4, 0), (1, 0)), ((5, 0), (2, 0)), ((6, 0), (2, 6)), ((7, 0), (3, 0)), ((8, 0), (4, 0))];

/// The name of a container image, such as `docker.io/bitnami/kafka:3.7.0-debian-12`.
#[derive(Copy, Clone)]
pub(super) struct Image<'a> {
    /// The registry and the owner: `docker.io/bitnami`.
    owner: &'a str,
    name: &'a str,
    tag: &'a str,
}

impl Image<'_> {
    pub fn parse(text: &str) -> Image<'_> {
        let text = text.split_once('@').map_or(text, |(named, _digest)| named);
        let (owner, last) = text.rsplit_once('/').unwrap_or(("", text));
        let (name, tag) = last.split_once(':').unwrap_or((last, "latest"));
        Image { owner, name, tag }
    }

    fn is_confluent(self) -> bool {
        matches!(self.name, "cp-kafka" | "cp-server" | "cp-enterprise-kafka" | "confluent-local")
    }

    /// Returns whether the image contains a Kafka server.
    pub fn is_kafka(self) -> bool {
        matches!(self.name, "kafka" | "kafka-native") || self.is_confluent()
    }

    /// Returns the Kafka release or release line that the tag stands for, if it names one.
    pub fn release(self) -> Option<String> {
        let mut words = self.tag.split(['-', '_']);
        let version = match self.owner.rsplit('/').next() {
            _ if !self.is_kafka() => None,
            // These tags are Debezium's own version, `SCALA-KAFKA`, and `STRIMZI-kafka-KAFKA`.
            Some("debezium") => None,
            Some("wurstmeister") => words.next_back(),
            Some("strimzi") => words.nth(2),
            _ => words.next(),
        }?;
        let mut numbers = version.split('.').map(|number| number.parse::<u16>().ok().map(u32::from));
        let major = numbers.next()??;
        let Some(minor) = numbers.next() else {
            // A tag such as `2` follows the last release of its series.
            let is_of_series =
                |release: &&Release| !self.is_confluent() && release.line().starts_with(&format!("{major}."));
            return RELEASES.iter().rfind(is_of_series).map(|release| release.line());
        };
        let minor = minor?;
        if !self.is_confluent() {
            return Some(version.to_owned());
        }
        match (major, minor) {
            (3, 2) => Some("0.10.2".to_owned()),
            (3, 3) => Some("0.11.0".to_owned()),
            _ => CONFLUENT
                .iter()
                .find(|((series, _), _)| *series == major)
                .map(|(_, (kafka_major, first))| format!("{kafka_major}.{}", first + minor)),
        }
    }
}

/// Returns the setting that the images of Apache and Confluent make of a variable: `_` becomes `.`, `__` becomes `_`,
/// and `___` becomes `-`.
fn setting(variable: &str) -> Option<String> {
    let dotted = variable.strip_prefix(PREFIX)?.to_ascii_lowercase().replace('_', ".");
    Some(dotted.replace("...", "-").replace("..", "_"))
}

fn bitnami_setting(variable: &str) -> Option<String> {
    if let Some(name) = variable.strip_prefix(BITNAMI_PREFIX) {
        return Some(name.to_ascii_lowercase().replace('_', "."));
    }
    let renamed =
        BITNAMI_RENAMED.iter().find(|(old, _)| *old == variable).map(|(_, name)| (*name).to_owned());
    renamed.or_else(|| setting(variable).filter(|name| BITNAMI_SHORT.contains(&name.as_str())))
}

/// Returns whether a variable's name may be printed. Other text before a `=` may be part of a password or a key.
fn is_printable(name: &str) -> bool {
    name.contains('_') && name.chars().all(|c| c.is_ascii_uppercase() || c.is_ascii_digit() || c == '_')
}

/// Returns the settings that an image makes of these variables. Without a known image, `KAFKA_CFG_` means Bitnami's.
pub(super) fn settings(
    mut variables: Vec<Property>,
    image: Option<Image<'_>>,
    notes: &mut Notes,
) -> Vec<Property> {
    let is_bitnami = match image {
        Some(image) if image.is_kafka() && image.owner.contains("bitnami") => true,
        Some(image) if image.is_confluent() || (image.is_kafka() && image.owner.ends_with("apache")) => false,
        _ => variables.iter().any(|variable| variable.name.starts_with(BITNAMI_PREFIX)),
    };
    variables.sort_by_key(|variable| !variable.name.starts_with(BITNAMI_PREFIX));
    let mut all: Vec<Property> = Vec::new();
    for variable in variables {
        let (own, other) = match is_bitnami {
            true => (bitnami_setting(&variable.name), setting(&variable.name)),
            false => (setting(&variable.name), bitnami_setting(&variable.name)),
        };
        let is_setting = |name: &Option<String>| {
            name.iter().any(|name| Definition::find(ConfigKind::Broker, name).is_some())
        };
        let remark = match own {
            _ if is_setting(&other) && !is_setting(&own) && is_bitnami => {
                "ignored by Bitnami's image, which needs the prefix KAFKA_CFG_ for them"
            }
            _ if is_setting(&other) && !is_setting(&own) => {
                "ignored, because only Bitnami's image reads them"
            }
            Some(name) => {
                all.push(Property { name, variable: Some(variable.name), ..variable });
                continue;
            }
            None if is_printable(&variable.name) => "not broker settings, and not copied",
            None if Definition::find(ConfigKind::Broker, &variable.name).is_some() => {
                "ignored, because the images read only variables that start with KAFKA_"
            }
            None => {
                notes.skip(&variable.place);
                continue;
            }
        };
        notes.list(&variable.place, remark, &variable.name);
    }
    let mut used = last_of_each_name(all.clone());
    for unused in
        all.iter().filter(|it| is_bitnami && BITNAMI_SHORT.contains(&&*it.name) && !used.contains(it))
    {
        notes.list(&unused.place, "overridden by the variable without CFG_", unused.written_name());
    }
    let understood = used.iter().find(|it| Definition::find(ConfigKind::Broker, &it.name).is_some());
    if let Some(first) = understood.filter(|_| is_bitnami).map(|it| it.place.clone()) {
        add_sample(&mut used, image, &first, notes);
    }
    used
}

/// Completes the settings of an image that runs as a single node unless its variables configure it.
pub(super) fn add_single_node(all: &mut Vec<Property>, image: Image<'_>, place: &Place, notes: &mut Notes) {
    // `apache/kafka` uses its own `server.properties` only if no variable is a setting.
    let is_configured = all.iter().any(|it| Definition::find(ConfigKind::Broker, &it.name).is_some());
    if image.name == "confluent-local" || (image.owner.ends_with("apache") && !is_configured) {
        let (bound, advertised) = match image.name {
            "confluent-local" => LISTENERS_OF_CONFLUENT_LOCAL,
            _ => LISTENERS_OF_APACHE,
        };
        let single = [
            ("process.roles", "broker,controller"),
            ("node.id", "1"),
            ("listeners", bound),
            ("advertised.listeners", advertised),
            ("controller.listener.names", "CONTROLLER"),
        ];
        all.splice(..0, single.map(|(name, value)| Property::new(name, value, place)));
        if image.name == "confluent-local" {
            all.insert(0, Property::new("group.initial.rebalance.delay.ms", "0", place));
        }
        *all = last_of_each_name(std::mem::take(all));
        add_sample(all, Some(image), place, notes);
    }
}

/// Adds the settings that an image has because it starts from Kafka's sample `server.properties`.
fn add_sample(all: &mut Vec<Property>, image: Option<Image<'_>>, place: &Place, notes: &mut Notes) {
    let era = image.and_then(Image::release).and_then(|release| eras::read(&release).ok());
    for name in ONE_IN_THE_SAMPLE {
        let is_too_new = era.as_ref().is_some_and(|era| is_missing_from(ConfigKind::Broker, era, name));
        if !is_too_new && all.iter().all(|property| property.name != name) {
            notes.list(
                place,
                "set to 1 by the image's own server.properties, since no variable sets them",
                name,
            );
            all.push(Property::new(name, "1", place));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn underscores_stand_for_dots_underscores_and_dashes() {
        assert_eq!(setting("KAFKA_A_B__C___D").as_deref(), Some("a.b_c-d"));
        assert_eq!(bitnami_setting("KAFKA_CFG_MIN_INSYNC_REPLICAS").as_deref(), Some("min.insync.replicas"));
        assert_eq!(bitnami_setting("KAFKA_MIN_INSYNC_REPLICAS"), None);
        let renamed = BITNAMI_RENAMED.iter().map(|(_, name)| name);
        for name in BITNAMI_SHORT.iter().chain(renamed).chain(&ONE_IN_THE_SAMPLE) {
            assert!(Definition::find(ConfigKind::Broker, name).is_some(), "{name}");
        }
    }

    #[test]
    fn a_tag_gives_the_release() {
        for (image, release) in [
            ("apache/kafka:3.7.1@sha256:0a", Some("3.7.1")),
            ("registry:5000/bitnami/kafka:3.6-debian-11", Some("3.6")),
            ("confluentinc/cp-kafka:7.5.3.arm64", Some("3.5")),
            ("confluentinc/cp-server:6.2.1-1-ubi8", Some("2.8")),
            ("wurstmeister/kafka:2.13-2.8.1", Some("2.8.1")),
            ("quay.io/strimzi/kafka:0.40.0-kafka-3.7.0", Some("3.7.0")),
            ("quay.io/debezium/kafka:2.5", None),
            ("bitnami/kafka:3", Some("3.9")),
            ("apache/kafka", None),
            ("example/broker:2.0", None),
        ] {
            assert_eq!(Image::parse(image).release().as_deref(), release, "{image}");
        }
    }
}
