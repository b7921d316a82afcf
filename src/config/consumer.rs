//! The consumer settings (`ConsumerConfig`) that the simulation uses.
//!
//! The settings that only apply to a group member are in [`GroupConfig`].

use super::values::{Values, settings};
use super::{BootstrapConfig, ConfigError, ConfigKind};
use crate::common::Assignor;
use crate::era::{Era, Release};
use crate::messages::fetch::IsolationLevel;
use crate::time::Micros;
use std::sync::Arc;

/// A consumer's settings.
#[derive(Clone, PartialEq, Debug)]
pub struct ConsumerConfig {
    /// The consumer setting `fetch.min.bytes`.
    pub fetch_min_bytes: u32,
    /// The consumer setting `fetch.max.bytes`.
    pub fetch_max_bytes: u32,
    /// The consumer setting `max.partition.fetch.bytes`.
    pub max_partition_fetch_bytes: u32,
    /// The consumer setting `fetch.max.wait.ms`.
    pub fetch_max_wait: Micros,
    /// The consumer setting `request.timeout.ms`.
    pub request_timeout: Micros,
    /// The consumer setting `retry.backoff.ms`.
    pub retry_backoff: Micros,
    /// The consumer setting `retry.backoff.max.ms`. Equal to `retry.backoff.ms` before 3.7 (KIP-580).
    pub retry_backoff_max: Micros,
    /// The consumer setting `metadata.max.age.ms`.
    pub metadata_max_age: Micros,
    /// The consumer setting `reconnect.backoff.ms`.
    pub reconnect_backoff: Micros,
    /// The consumer setting `reconnect.backoff.max.ms`. Equal to `reconnect.backoff.ms` before 0.11 (KIP-144).
    pub reconnect_backoff_max: Micros,
    /// The consumer setting `socket.connection.setup.timeout.ms`; absent before 2.7 (KIP-601).
    pub connection_setup_timeout: Option<Micros>,
    /// The consumer setting `socket.connection.setup.timeout.max.ms`.
    pub connection_setup_timeout_max: Option<Micros>,
    /// The settings with which the consumer finds the brokers.
    pub bootstrap: BootstrapConfig,
    /// The consumer setting `metadata.recovery.strategy`; absent before 3.8 (KIP-899).
    pub recovery: Option<Arc<str>>,
    /// The consumer setting `metadata.recovery.rebootstrap.trigger.ms`; absent before 4.0 (KIP-1102).
    pub rebootstrap_trigger: Option<Micros>,
    /// The consumer setting `connections.max.idle.ms`; `None` keeps idle connections open.
    pub connections_max_idle: Option<Micros>,
    /// The consumer setting `auto.offset.reset`.
    pub auto_offset_reset: OffsetReset,
    /// The consumer setting `allow.auto.create.topics` (KIP-361).
    pub allow_auto_create_topics: bool,
    /// Whether the consumer can make a broker create a topic. Unlike the setting, `false` works with any broker.
    pub creates_topics: bool,
    /// The consumer setting `client.rack` (KIP-392).
    pub client_rack: Option<Arc<str>>,
    /// The consumer setting `isolation.level`.
    pub isolation: IsolationLevel,
    /// Whether `share.acknowledgement.mode` is `explicit`.
    pub acknowledges_explicitly: bool,
    /// Whether `share.acquire.mode` is `record_limit`.
    pub has_record_limit: bool,
    /// The settings that apply when the consumer is a member of a group.
    pub group: GroupConfig,
}

/// A consumer's settings as a member of a group.
#[derive(Clone, PartialEq, Debug)]
pub struct GroupConfig {
    /// The consumer setting `group.id`.
    pub id: Option<Arc<str>>,
    /// The consumer setting `group.instance.id` (KIP-345).
    pub instance: Option<Arc<str>>,
    /// The consumer setting `client.id`.
    pub client: Option<Arc<str>>,
    /// `partition.assignment.strategy`: the assignors, in order of preference.
    pub assignors: Vec<Assignor>,
    /// The consumer setting `session.timeout.ms`.
    pub session_timeout: Micros,
    /// The consumer setting `heartbeat.interval.ms`.
    pub heartbeat_interval: Micros,
    /// The consumer setting `max.poll.interval.ms`.
    pub max_poll_interval: Micros,
    /// The consumer setting `max.poll.records`.
    pub max_poll_records: u32,
    /// The consumer setting `enable.auto.commit`.
    pub auto_commit: bool,
    /// The consumer setting `auto.commit.interval.ms`.
    pub auto_commit_interval: Micros,
    /// The consumer setting `default.api.timeout.ms`; absent before 2.0 (KIP-266).
    pub api_timeout: Option<Micros>,
    /// Whether `group.protocol` is `consumer` (KIP-848).
    pub has_consumer_protocol: bool,
    /// The consumer setting `group.remote.assignor`.
    pub remote_assignor: Option<Arc<str>>,
}

/// Where a consumer starts when it has no valid position (`auto.offset.reset`).
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum OffsetReset {
    /// `auto.offset.reset=earliest`: the consumer starts at the log start offset.
    Earliest,
    /// `auto.offset.reset=latest`: the consumer starts at the end of the log.
    Latest,
    /// `auto.offset.reset=none`: the consumer reports an error to the application.
    None,
}

settings! {
    GROUP_SETTINGS, fn read_group(values) -> GroupConfig {
        id: text("group.id") else None,
        instance: text("group.instance.id") else None,
        client: text("client.id") else None,
        assignors: assignors("partition.assignment.strategy") else Vec::new(),
        session_timeout: span("session.timeout.ms") else Micros::ZERO,
        heartbeat_interval: span("heartbeat.interval.ms") else Micros::ZERO,
        max_poll_interval: span("max.poll.interval.ms") else Micros::ZERO,
        max_poll_records: number("max.poll.records") else 1,
        auto_commit: boolean("enable.auto.commit") else true,
        auto_commit_interval: span("auto.commit.interval.ms") else Micros::ZERO,
        api_timeout: span_if_known("default.api.timeout.ms") else None,
        has_consumer_protocol: has_consumer_protocol("group.protocol") else false,
        remote_assignor: text("group.remote.assignor") else None,
        ..
    }
}

settings! {
    CONSUMER_SETTINGS, fn read(values, group: &GroupConfig) -> ConsumerConfig {
        fetch_min_bytes: number("fetch.min.bytes") else 0,
        fetch_max_bytes: number("fetch.max.bytes") else 0,
        max_partition_fetch_bytes: number("max.partition.fetch.bytes") else 0,
        fetch_max_wait: span("fetch.max.wait.ms") else Micros::ZERO,
        request_timeout: span("request.timeout.ms") else Micros::ZERO,
        retry_backoff: span("retry.backoff.ms") else Micros::ZERO,
        retry_backoff_max: span("retry.backoff.max.ms", "retry.backoff.ms") else Micros::ZERO,
        metadata_max_age: span("metadata.max.age.ms") else Micros::ZERO,
        reconnect_backoff: span("reconnect.backoff.ms") else Micros::ZERO,
        reconnect_backoff_max: span("reconnect.backoff.max.ms", "reconnect.backoff.ms") else Micros::ZERO,
        connection_setup_timeout: span_if_known("socket.connection.setup.timeout.ms") else None,
        connection_setup_timeout_max: span_if_known("socket.connection.setup.timeout.max.ms") else None,
        recovery: text("metadata.recovery.strategy") else None,
        rebootstrap_trigger: span_if_known("metadata.recovery.rebootstrap.trigger.ms") else None,
        connections_max_idle: span_limit("connections.max.idle.ms") else None,
        auto_offset_reset: offset_reset("auto.offset.reset") else OffsetReset::Latest,
        allow_auto_create_topics: boolean("allow.auto.create.topics") else true,
        client_rack: text("client.rack") else None,
        isolation: isolation("isolation.level") else IsolationLevel::ReadUncommitted,
        acknowledges_explicitly: is_strict_mode("share.acknowledgement.mode") else false,
        has_record_limit: is_strict_mode("share.acquire.mode") else false,
        ..
        creates_topics: true,
        bootstrap: BootstrapConfig::of_client(values)?,
        group: group.clone(),
    }
}

/// The names of the consumer settings that affect the simulation.
pub(super) fn effective() -> impl Iterator<Item = &'static str> {
    CONSUMER_SETTINGS.iter().chain(GROUP_SETTINGS).copied()
}

/// Refuses the settings that the consumer's group protocol does not have (`checkUnsupportedConfigsPostProcess`).
fn check_protocol(values: &Values<'_>, group: &GroupConfig, era: &Era) -> Result<(), ConfigError> {
    const CLASSIC_ONLY: &[&str] =
        &["partition.assignment.strategy", "heartbeat.interval.ms", "session.timeout.ms"];
    if group.has_consumer_protocol && !era.rules.group_coordinator.is_new() {
        let expected =
            "`classic`, or a client of Kafka 4.0 or later: before, the consumer protocol was a preview";
        return Err(values.not_simulated("group.protocol", expected));
    }
    let (unsupported, expected) = match group.has_consumer_protocol {
        true => (
            CLASSIC_ONLY,
            "no value with `group.protocol=consumer`, where the broker decides this (in a step, `null` removes a setting)",
        ),
        false if !era.rules.group_coordinator.is_new() => return Ok(()),
        false => (&["group.remote.assignor"][..], "no value, unless `group.protocol` is `consumer`"),
    };
    let is_set = |name: &&&str| {
        values.all_given().iter().any(|(given, value)| given == **name && !value.trim().is_empty())
    };
    unsupported.iter().find(is_set).map_or(Ok(()), |name| Err(values.refuse(name, expected)))
}

impl ConsumerConfig {
    /// Builds the settings of a consumer: the defaults of its release, overridden by `settings`.
    ///
    /// # Errors
    /// Returns an error for the first invalid setting.
    pub fn new(era: &Era, settings: &[(String, String)]) -> Result<ConsumerConfig, ConfigError> {
        let values = Values::over_defaults(ConfigKind::Consumer, era, settings)?;
        let group = read_group(&values)?;
        check_protocol(&values, &group, era)?;
        // From 4.0 on, the constructors of all consumers throw InvalidGroupIdException.
        const NEEDS_NAME: &[(Release, bool)] = &[(Release::FIRST, false), (Release::new(4, 0, 0), true)];
        if values.is_given("group.id") && group.id.is_none() && era.release.look_up(NEEDS_NAME) == Some(&true)
        {
            return Err(values.refuse("group.id", "a name that is not empty, or no `group.id` at all"));
        }
        if group.instance.as_deref().is_some_and(|id| !crate::ids::Topic::is_legal_name(id)) {
            let expected = "at most 249 letters, digits, `.`, `_` and `-`, as in the name of a topic";
            return Err(values.refuse("group.instance.id", expected));
        }
        if group.id.is_some() && group.heartbeat_interval >= group.session_timeout {
            // Kafka's `Heartbeat` class throws IllegalArgumentException unless the heartbeat interval is less than the
            // session timeout.
            let expected = format!(
                "a `heartbeat.interval.ms` ({} ms) below `session.timeout.ms` ({} ms)",
                group.heartbeat_interval.millis(),
                group.session_timeout.millis()
            );
            return Err(values.refuse_conflict(&["heartbeat.interval.ms", "session.timeout.ms"], expected));
        }
        let config = read(&values, &group)?;
        // Before Kafka 2.0 (KAFKA-7050), the `KafkaConsumer` constructor throws ConfigException unless
        // `request.timeout.ms` is greater than both `session.timeout.ms` and `fetch.max.wait.ms`.
        const CHECKS_TIMEOUT: &[(Release, bool)] = &[(Release::FIRST, true), (Release::new(2, 0, 0), false)];
        if era.release.look_up(CHECKS_TIMEOUT) == Some(&true)
            && config.request_timeout <= group.session_timeout.max(config.fetch_max_wait)
        {
            let (longer, span) = match group.session_timeout >= config.fetch_max_wait {
                true => ("session.timeout.ms", group.session_timeout),
                false => ("fetch.max.wait.ms", config.fetch_max_wait),
            };
            let (own_ms, longer_ms) = (config.request_timeout.millis(), span.millis());
            let expected = format!("a `request.timeout.ms` ({own_ms} ms) above `{longer}` ({longer_ms} ms)");
            return Err(values.refuse_conflict(&["request.timeout.ms", longer], expected));
        }
        Ok(config)
    }
}
