//! Settings that Kafka accepts although no `ConfigDef` lists them: overrides for one listener, and settings that Kafka
//! passes on to plugins.
//!
//! Only the settings of the authorizer and the name of a client's user affect the simulation. The values of the others
//! are not validated.

use super::{ConfigKind, Definition};

/// `listener.name.LISTENER.SETTING` and `listener.name.LISTENER.MECHANISM.SETTING` override a setting for one listener.
pub(super) const LISTENER_PREFIX: &str = "listener.name.";

/// Prefixes of the settings that brokers and clients pass on to config providers and metrics reporters.
const COMMON_PREFIXES: &[&str] = &["config.providers.", "metrics.context.", "metrics.jmx."];

/// Prefixes of the settings that brokers pass on to authorizers and to tiered storage plugins.
const BROKER_PREFIXES: &[&str] =
    &["authorizer.zookeeper.", "remote.log.metadata.", "rlmm.config.", "rsm.config."];

/// The settings that Kafka's authorizers read.
const AUTHORIZER_SETTINGS: &[&str] = &["allow.everyone.if.no.acl.found", "super.users"];

/// The user of a simulated producer or consumer. The name is librdkafka's: Java's setting also holds the password.
pub const USER_SETTING: &str = "sasl.username";

/// The producer settings that Kafka's `StringSerializer` reads to choose a character encoding.
const SERIALIZER_SETTINGS: &[&str] =
    &["key.serializer.encoding", "serializer.encoding", "value.serializer.encoding"];

/// The consumer settings that Kafka's `StringDeserializer` reads to choose a character encoding.
const DESERIALIZER_SETTINGS: &[&str] =
    &["deserializer.encoding", "key.deserializer.encoding", "value.deserializer.encoding"];

/// Returns whether Kafka accepts a setting although no `ConfigDef` lists it. Such a setting is either an override for
/// one listener, or a setting that Kafka passes on to a plugin.
pub fn is_passed_on(kind: ConfigKind, name: &str) -> bool {
    let has_prefix = |prefixes: &[&str]| prefixes.iter().any(|prefix| name.starts_with(prefix));
    let is_common = name == "config.providers" || has_prefix(COMMON_PREFIXES);
    let is_read = match kind {
        ConfigKind::Broker => {
            is_common
                || has_prefix(BROKER_PREFIXES)
                || AUTHORIZER_SETTINGS.contains(&name)
                || overridden_for_listener(name).is_some()
        }
        ConfigKind::Producer => is_common || name == USER_SETTING || SERIALIZER_SETTINGS.contains(&name),
        ConfigKind::Consumer => is_common || name == USER_SETTING || DESERIALIZER_SETTINGS.contains(&name),
        ConfigKind::Topic => false,
    };
    is_read && Definition::find(kind, name).is_none()
}

/// Returns the broker setting that `name` overrides for one listener, if it is such an override.
pub(super) fn overridden_for_listener(name: &str) -> Option<&str> {
    let rest = name.strip_prefix(LISTENER_PREFIX)?;
    // The text after `listener.name.` has the form `<listener>.<setting>` or `<listener>.<SASL mechanism>.<setting>`.
    // So look for a known broker setting after the first dot and after the second.
    let mut settings = rest.match_indices('.').take(2).map(|(dot, _)| &rest[dot + 1..]);
    settings.find(|setting| Definition::find(ConfigKind::Broker, setting).is_some())
}
