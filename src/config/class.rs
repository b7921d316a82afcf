//! Decides whether a value of a setting is modelled, harmless or refused.
//!
//! The config structs accept a refused setting and ignore it, so that a stored file with one still plays. Code that
//! takes a setting from a user must therefore ask [`class_of`].

use super::partitioner::PartitionerClass;
use super::prefixed::overridden_for_listener;
use super::security::AUTHORIZERS;
use super::unmodelled::{
    DISTANT_LIMITS, HARMLESS, MESSAGE_FORMAT, ONLY_DEFAULT, PLUGINS, PREVIEWS, PROTOCOL_VERSION, REFUSED,
    TIERED_STORAGE,
};
use super::values::Values;
use super::{
    ConfigError, ConfigKind, ConfigProblem, Definition, ThreadConfig, ThrottleSide,
    affects_only_real_clients, default_of, has_an_effect, is_passed_on, parse_number,
};
use crate::era::{Era, Release, ReleaseRange};

/// The releases that ignore the configured message format, unless their inter-broker protocol is older (KIP-724).
const IGNORES_MESSAGE_FORMAT: &[ReleaseRange] = &[(Release::new(3, 0, 0), Release::NEXT)];
/// The releases in which a listener can have its own `num.network.threads` (KIP-788).
const HAS_THREADS_PER_LISTENER: &[ReleaseRange] = &[(Release::new(3, 2, 0), Release::NEXT)];
/// The versions that stand for the message formats v1 and v2.
const MESSAGE_FORMATS: [ReleaseRange; 2] =
    [(Release::new_0(10, 0, 0), Release::new_0(11, 0, 0)), (Release::new_0(11, 0, 0), Release::NEXT)];

/// What Trial does with a setting.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum SettingClass {
    /// The simulation reads the setting.
    Modelled,
    /// The simulation does not read the setting, and the outcome does not depend on it.
    Harmless {
        /// Why the outcome is the same, as a clause.
        reason: &'static str,
    },
    /// The setting can change the outcome in Kafka, and the simulation does not model it.
    Refused(Refusal),
}

/// Why Trial refuses a setting.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Refusal {
    /// What Trial lacks, as a clause.
    pub reason: &'static str,
    /// What the user can do, as an instruction.
    pub instead: String,
}

fn refused(reason: &'static str, instead: impl Into<String>) -> SettingClass {
    SettingClass::Refused(Refusal { reason, instead: instead.into() })
}

/// Returns whether the simulation reads a setting: for its own nodes, for real clients, or as a dynamic setting.
pub fn is_modelled(kind: ConfigKind, name: &str) -> bool {
    has_an_effect(kind, name)
        || (kind == ConfigKind::Broker
            && (affects_only_real_clients(name) || ThrottleSide::is_rate_setting(name)))
}

/// Returns the class of a setting with this value, or `None` if the release has no such setting.
///
/// The value is not validated. A setting that [`super::is_of_other_control_plane`] is ignored by Kafka itself, so the
/// caller must not refuse it.
pub fn class_of(kind: ConfigKind, era: &Era, name: &str, value: &str) -> Option<SettingClass> {
    if default_of(kind, era, name).is_none() && !is_passed_on(kind, name) {
        return None;
    }
    let value = value.trim();
    if is_modelled(kind, name) {
        return Some(of_unmodelled_value(kind, era, name, value).unwrap_or(SettingClass::Modelled));
    }
    if overridden_for_listener(name).is_some_and(|it| matters_for_one_listener(it, era.release)) {
        return Some(refused(
            "Trial has one value for all listeners of a broker",
            "set it for the whole broker, without the listener's prefix",
        ));
    }
    Some(match HARMLESS.iter().find(|group| group.has(kind, name)) {
        Some(group) => SettingClass::Harmless { reason: group.reason },
        None => of_unlisted(kind, era, name, value),
    })
}

/// Returns whether Kafka reads a setting for each listener, and its value there can change an outcome.
fn matters_for_one_listener(name: &str, release: Release) -> bool {
    match name {
        "num.network.threads" => release.is_in(HAS_THREADS_PER_LISTENER),
        "connections.max.reauth.ms" => true,
        _ => ThreadConfig::CONNECTION_LIMITS.contains(&name),
    }
}

/// Returns why Trial refuses a setting that an admin request gives to a topic or a broker, if it does.
///
/// An invalid value is left to the broker, which answers as Kafka does. So is tiered storage: no broker has it, and
/// Kafka then rejects or ignores its settings.
pub fn refusal_in_request(kind: ConfigKind, era: &Era, name: &str, value: &str) -> Option<Refusal> {
    let is_invalid = Definition::find(kind, name).is_some_and(|it| !it.accepts(era.release, value));
    match class_of(kind, era, name, value)? {
        SettingClass::Refused(refusal) if !is_invalid && !TIERED_STORAGE.has(kind, name) => Some(refusal),
        _ => None,
    }
}

/// Refuses a value that the simulation lacks, of a setting that it reads.
fn of_unmodelled_value(kind: ConfigKind, era: &Era, name: &str, value: &str) -> Option<SettingClass> {
    let read_by = |reason, read: fn(&Values<'_>, &[&str]) -> Option<ConfigError>| {
        let given = [(name.to_owned(), value.to_owned())];
        match read(&Values::given(kind, era, &given).ok()?, &[name])?.problem {
            ConfigProblem::NotSimulated { expected, .. } => {
                Some(refused(reason, format!("write {expected}")))
            }
            _ => None,
        }
    };
    match name {
        "bootstrap.servers" if super::bootstrap::servers(value).is_none() => Some(SettingClass::Harmless {
            reason: "the hosts of a real cluster stand for all simulated brokers",
        }),
        "auto.offset.reset" => {
            read_by("a simulated consumer cannot reset by duration", |it, name| it.offset_reset(name).err())
        }
        "partition.assignment.strategy" => read_by(PLUGINS.reason, |it, name| it.assignors(name).err()),
        "group.consumer.assignors" => read_by(PLUGINS.reason, |it, name| it.server_assignors(name).err()),
        "replica.selector.class" => read_by(PLUGINS.reason, |it, name| it.by_rack(name).err()),
        "partitioner.class" if !value.is_empty() && PartitionerClass::named(value, era.release).is_none() => {
            let own =
                Vec::from_iter(PartitionerClass::names_in(era.release).map(|class| format!("`{class}`")));
            let instead =
                format!("remove the setting and name each record's partition, or write {}", own.join(" or "));
            Some(refused("Trial has only the partitioners that come with the release", instead))
        }
        "authorizer.class.name" if !value.is_empty() && !AUTHORIZERS.contains(&value) => {
            Some(refused(PLUGINS.reason, format!("remove the setting, or write `{}`", AUTHORIZERS[0])))
        }
        "group.coordinator.rebalance.protocols" if !era.rules.group_coordinator.is_new() => {
            let has_preview =
                value.split(',').any(|protocol| !protocol.trim().eq_ignore_ascii_case("classic"));
            has_preview.then(|| refused(PREVIEWS.reason, "write `classic`, or run Kafka 4.0 or later"))
        }
        _ => None,
    }
}

/// Returns the class of a setting that is neither modelled nor on the list of harmless ones.
fn of_unlisted(kind: ConfigKind, era: &Era, name: &str, value: &str) -> SettingClass {
    let release = era.release;
    let definition = Definition::find(kind, name);
    let default = definition.and_then(|it| it.default_in(release)?.text()).unwrap_or_default();
    let is_default = |it: &Definition| {
        it.normalized(release, value).eq_ignore_ascii_case(&it.normalized(release, &default))
    };
    if definition.is_some_and(is_default) {
        return SettingClass::Harmless { reason: "the value is Kafka's default" };
    }
    let group = REFUSED.iter().find(|group| group.has(kind, name)).unwrap_or(&ONLY_DEFAULT);
    let harmless_if = |is_harmless: bool, reason, instead: String| match is_harmless {
        true => SettingClass::Harmless { reason },
        false => refused(group.reason, instead),
    };
    if *group == PROTOCOL_VERSION {
        let instead = "remove the setting. For an older protocol, start the brokers in that release";
        harmless_if(line_of(value) == release.line(), "it is the broker's own release", instead.to_owned())
    } else if *group == MESSAGE_FORMAT {
        let instead = "remove the setting. For message format v1, run the brokers in release 0.10.2";
        harmless_if(has_own_format(release, value), "the message format stays the same", instead.to_owned())
    } else if *group == DISTANT_LIMITS {
        let is_higher = parse_number::<i64>(value) >= parse_number(&default);
        harmless_if(
            is_higher,
            "a run stays below the default",
            format!("remove the setting, or write at least {default}"),
        )
    } else if default.is_empty() {
        refused(group.reason, "remove the setting")
    } else {
        refused(group.reason, format!("remove the setting, or write Kafka's default, `{default}`"))
    }
}

/// Returns the release line that a version such as `2.8.1` or `0.10.2.0` stands for. An internal version such as
/// `2.8-IV0` stays as it is, because it may precede the release.
fn line_of(version: &str) -> &str {
    let parts = if version.starts_with("0.") { 3 } else { 2 };
    version.match_indices('.').nth(parts - 1).map_or(version, |(dot, _)| &version[..dot])
}

/// Returns whether a broker writes its own message format although it is configured with that of `version`.
fn has_own_format(release: Release, version: &str) -> bool {
    let line = line_of(version.split_once("-IV").map_or(version, |(line, _)| line));
    Release::line_range(line).is_some_and(|(first, _)| {
        let is_same =
            MESSAGE_FORMATS.iter().any(|format| first.is_in(&[*format]) && release.is_in(&[*format]));
        release.is_in(&[(first, Release::NEXT)]) && (is_same || release.is_in(IGNORES_MESSAGE_FORMAT))
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use ConfigKind::{Broker, Consumer, Producer, Topic};

    fn class(kind: ConfigKind, release: &str, setting: &str) -> &'static str {
        let (name, value) = setting.split_once('=').expect("NAME=VALUE");
        match class_of(kind, &Era::parse(release).expect("a release"), name, value) {
            None => "unknown",
            Some(SettingClass::Modelled) => "modelled",
            Some(SettingClass::Harmless { .. }) => "harmless",
            Some(SettingClass::Refused(_)) => "refused",
        }
    }

    #[test]
    fn the_class_depends_on_the_kind_the_release_and_the_value() {
        for (kind, release, setting, expected) in [
            (Producer, "4.4", "acks=1", "modelled"),
            (Producer, "4.4", "colour=blue", "unknown"),
            (Producer, "4.4", "timeout.ms=1", "unknown"),
            (Producer, "4.4", "ssl.keystore.password=x", "harmless"),
            (Producer, "4.4", "socket.connection.setup.timeout.ms=5", "modelled"),
            (Broker, "4.4", "socket.connection.setup.timeout.ms=5", "modelled"),
            (Producer, "4.4", "bootstrap.servers=broker-0:9092", "modelled"),
            (Producer, "4.4", "bootstrap.servers=kafka:9092", "harmless"),
            (Broker, "4.4", "ssl.client.auth=required", "modelled"),
            (Broker, "4.4", "listener.name.inner.ssl.client.auth=required", "harmless"),
            (Broker, "4.4", "listener.name.inner.max.connections=5", "refused"),
            (Broker, "3.1", "listener.name.inner.num.network.threads=8", "harmless"),
            (Broker, "3.2", "listener.name.inner.num.network.threads=8", "refused"),
            (Broker, "4.4", "listener.name.inner.num.io.threads=8", "harmless"),
            (Broker, "4.4", "listener.name.inner.plain.connections.max.reauth.ms=1000", "refused"),
            (Broker, "4.4", "socket.request.max.bytes=204857600", "harmless"),
            (Broker, "4.4", "socket.request.max.bytes=1000", "refused"),
            (Broker, "4.4", "log.cleaner.io.max.bytes.per.second=1.7976931348623157e308", "harmless"),
            (Broker, "4.4", "log.cleaner.io.max.bytes.per.second=1000", "refused"),
            (Broker, "4.4", "metadata.log.segment.bytes=1073741824", "harmless"),
            (Broker, "4.4", "metadata.log.segment.bytes=8388608", "refused"),
            (Broker, "4.4", "internal.metadata.log.segment.bytes=1000", "refused"),
            (Broker, "1.1", "transaction.state.log.load.buffer.size=100", "refused"),
            (Broker, "4.4", "offsets.topic.compression.codec=0", "harmless"),
            (Broker, "4.4", "offsets.topic.compression.codec=1", "refused"),
            (Broker, "4.4", "authorizer.class.name=", "modelled"),
            (Broker, "4.4", "authorizer.class.name=com.example.Own", "refused"),
            (Broker, "3.9", "group.coordinator.rebalance.protocols=classic,consumer", "refused"),
            (Broker, "4.0", "group.coordinator.rebalance.protocols=classic,consumer", "modelled"),
            (Topic, "4.4", "remote.storage.enable= FALSE", "harmless"),
            (Topic, "4.4", "remote.storage.enable=true", "refused"),
            (Consumer, "4.4", "auto.offset.reset=by_duration:PT1H", "refused"),
            (Consumer, "4.4", "partition.assignment.strategy=com.example.Own", "refused"),
            (
                Producer,
                "2.4",
                "partitioner.class=org.apache.kafka.clients.producer.RoundRobinPartitioner",
                "modelled",
            ),
            (
                Producer,
                "2.3",
                "partitioner.class=org.apache.kafka.clients.producer.RoundRobinPartitioner",
                "refused",
            ),
            (Producer, "4.4", "partitioner.class=com.example.Own", "refused"),
        ] {
            assert_eq!(class(kind, release, setting), expected, "{kind:?} {release} {setting}");
        }
    }

    #[test]
    fn a_version_is_harmless_if_it_selects_what_the_release_does_anyway() {
        for (release, version, of_protocol, of_format) in [
            ("2.8", "2.8", "harmless", "harmless"),
            ("2.8", "2.8.1", "harmless", "harmless"),
            ("2.8", "2.8-IV1", "harmless", "harmless"),
            ("2.8", "2.8-IV0", "refused", "harmless"),
            ("2.8", "0.11.0", "refused", "harmless"),
            ("2.8", "0.10.2", "refused", "refused"),
            ("2.8", "3.0", "refused", "refused"),
            ("2.8", "newest", "refused", "refused"),
            ("3.0", "0.10.2", "refused", "harmless"),
            ("0.10.2", "0.10.2.0", "harmless", "harmless"),
            ("0.10.2", "0.9.0", "refused", "refused"),
        ] {
            let of = |name| class(Broker, release, &format!("{name}={version}"));
            let classes = (of("inter.broker.protocol.version"), of("log.message.format.version"));
            assert_eq!(classes, (of_protocol, of_format), "{version} in {release}");
        }
    }

    #[test]
    fn a_request_is_refused_only_where_kafka_would_apply_the_setting() {
        let era = Era::parse("3.9").expect("a release");
        let is_refused = |name, value| refusal_in_request(Topic, &era, name, value).is_some();
        assert!(is_refused("message.downconversion.enable", "false"));
        assert!(!is_refused("message.downconversion.enable", "perhaps"));
        assert!(!is_refused("remote.storage.enable", "true"));
    }
}
