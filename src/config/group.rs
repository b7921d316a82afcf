//! The settings of the group coordinator of Kafka 4.0 and later (`GroupCoordinatorConfig`), and the settings of a
//! single group (`GroupConfig`).

use super::ConfigError;
use super::values::{Values, parse_number, settings};
use crate::era::Era;
use crate::time::Micros;
use std::collections::BTreeMap;
use std::ops::RangeInclusive;

/// An assignor that runs in the group coordinator.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum ServerAssignor {
    /// Spreads all partitions evenly, and moves as few as it can.
    Uniform,
    /// Gives each member a range of each topic.
    Range,
}

impl ServerAssignor {
    /// Returns the name of the assignor in `group.remote.assignor`.
    pub fn name(self) -> &'static str {
        match self {
            ServerAssignor::Uniform => "uniform",
            ServerAssignor::Range => "range",
        }
    }

    /// Reads an entry of `group.consumer.assignors`: a name or a class.
    pub(super) fn parse(text: &str) -> Option<ServerAssignor> {
        match text.strip_prefix("org.apache.kafka.coordinator.group.assignor.").ok_or(text) {
            Ok("UniformAssignor") | Err("uniform") => Some(ServerAssignor::Uniform),
            Ok("RangeAssignor") | Err("range") => Some(ServerAssignor::Range),
            _ => None,
        }
    }
}

/// The directions in which a group with members may change its protocol (`group.consumer.migration.policy`).
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(crate) struct MigrationPolicy {
    pub upgrades: bool,
    pub downgrades: bool,
}

/// The settings of a group coordinator for consumer groups.
#[derive(Clone, PartialEq, Debug)]
pub struct CoordinatorConfig {
    /// `group.coordinator.append.linger.ms`, if the broker's settings have it. The adaptive value -1 counts as zero.
    pub(crate) linger: Option<Micros>,
    /// Whether `group.coordinator.rebalance.protocols` has `consumer`.
    pub(crate) has_consumer_protocol: bool,
    /// `group.consumer.session.timeout.ms`.
    pub session_timeout: Micros,
    /// `group.consumer.heartbeat.interval.ms`.
    pub heartbeat_interval: Micros,
    /// `group.consumer.assignment.interval.ms`.
    pub assignment_interval: Micros,
    min_session_timeout: Micros,
    max_session_timeout: Micros,
    min_heartbeat_interval: Micros,
    max_heartbeat_interval: Micros,
    min_assignment_interval: Micros,
    max_assignment_interval: Micros,
    /// `group.consumer.max.size`.
    pub(crate) max_size: usize,
    /// `group.consumer.assignors`. The first is the default.
    pub(crate) assignors: Vec<ServerAssignor>,
    pub(crate) migration: MigrationPolicy,
    /// `group.consumer.regex.refresh.interval.ms`.
    pub(crate) pattern_refresh_interval: Micros,
}

settings! {
    GROUP_SETTINGS, fn read(values) -> CoordinatorConfig {
        linger: given_span("group.coordinator.append.linger.ms") else None,
        has_consumer_protocol: has_consumer_protocol("group.coordinator.rebalance.protocols") else false,
        session_timeout: span("group.consumer.session.timeout.ms") else Micros::from_millis(45_000),
        heartbeat_interval: span("group.consumer.heartbeat.interval.ms") else Micros::from_millis(5_000),
        assignment_interval: span("group.consumer.assignment.interval.ms") else Micros::from_millis(1_000),
        min_session_timeout: span("group.consumer.min.session.timeout.ms") else Micros::from_millis(45_000),
        max_session_timeout: span("group.consumer.max.session.timeout.ms") else Micros::from_millis(60_000),
        min_heartbeat_interval: span("group.consumer.min.heartbeat.interval.ms") else Micros::from_millis(5_000),
        max_heartbeat_interval: span("group.consumer.max.heartbeat.interval.ms") else Micros::from_millis(15_000),
        min_assignment_interval: span("group.consumer.min.assignment.interval.ms") else Micros::ZERO,
        max_assignment_interval: span("group.consumer.max.assignment.interval.ms") else Micros::from_millis(15_000),
        max_size: number("group.consumer.max.size") else usize::MAX,
        assignors: server_assignors("group.consumer.assignors") else vec![ServerAssignor::Uniform, ServerAssignor::Range],
        migration: migration_policy("group.consumer.migration.policy")
            else MigrationPolicy { upgrades: true, downgrades: true },
        pattern_refresh_interval: span("group.consumer.regex.refresh.interval.ms") else Micros::from_millis(600_000),
        ..
    }
}

/// A time that a broker sets for all consumer groups, and that a group may set for itself within the broker's limits.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(crate) enum GroupTime {
    SessionTimeout,
    HeartbeatInterval,
    AssignmentInterval,
}

impl GroupTime {
    const ALL: [GroupTime; 3] =
        [GroupTime::SessionTimeout, GroupTime::HeartbeatInterval, GroupTime::AssignmentInterval];

    /// Returns the times that a group can set in a release.
    pub fn all_in(era: &Era) -> impl Iterator<Item = GroupTime> {
        let has_interval = era.rules.assignment_interval.is_limited();
        GroupTime::ALL.into_iter().filter(move |time| has_interval || *time != GroupTime::AssignmentInterval)
    }

    /// Returns the end of the names of the settings.
    fn suffix(self) -> &'static str {
        &self.name()["consumer.".len()..]
    }

    /// Returns the name of the group's setting.
    pub fn name(self) -> &'static str {
        match self {
            GroupTime::SessionTimeout => "consumer.session.timeout.ms",
            GroupTime::HeartbeatInterval => "consumer.heartbeat.interval.ms",
            GroupTime::AssignmentInterval => "consumer.assignment.interval.ms",
        }
    }
}

impl CoordinatorConfig {
    /// Reads the settings for consumer groups from the settings of a broker.
    pub(super) fn of_broker(values: &Values<'_>) -> Result<CoordinatorConfig, ConfigError> {
        let config = read(values)?;
        if !config.has_consumer_protocol {
            return Ok(config);
        }
        for time in GroupTime::ALL {
            let ((own, allowed), suffix) = (config.time_and_limits(time), time.suffix());
            let [name, least, most] =
                ["", "min.", "max."].map(|limit| format!("group.consumer.{limit}{suffix}"));
            if !allowed.contains(&own) {
                let (start, end, own) = (allowed.start().millis(), allowed.end().millis(), own.millis());
                return Err(match [&least, &most].into_iter().find(|limit| values.is_given(limit)) {
                    Some(limit) if !values.is_given(&name) => {
                        values.refuse(limit, format!("a limit that allows `{name}` ({own} ms)"))
                    }
                    _ => values
                        .refuse(&name, format!("a value from `{least}` ({start} ms) to `{most}` ({end} ms)")),
                });
            }
        }
        if config.heartbeat_interval >= config.session_timeout {
            let names = ["group.consumer.heartbeat.interval.ms", "group.consumer.session.timeout.ms"];
            return Err(values.refuse_conflict(&names, format!("a `{}` below `{}`", names[0], names[1])));
        }
        Ok(config)
    }

    /// Returns the broker's value of a time, and the values that a group may set.
    pub(crate) fn time_and_limits(&self, time: GroupTime) -> (Micros, RangeInclusive<Micros>) {
        match time {
            GroupTime::SessionTimeout => {
                (self.session_timeout, self.min_session_timeout..=self.max_session_timeout)
            }
            GroupTime::HeartbeatInterval => {
                (self.heartbeat_interval, self.min_heartbeat_interval..=self.max_heartbeat_interval)
            }
            GroupTime::AssignmentInterval => {
                (self.assignment_interval, self.min_assignment_interval..=self.max_assignment_interval)
            }
        }
    }

    /// Returns why Kafka refuses these settings for a group, if it does (`GroupConfig.validate`).
    pub(crate) fn objection(
        &self,
        own: &BTreeMap<String, String>,
        share: &super::ShareConfig,
        era: &Era,
    ) -> Option<String> {
        let of_setting = |(name, value): (&String, &String)| {
            if name.starts_with("share.") {
                return share.objection(name, own, era);
            }
            let Some(time) = GroupTime::all_in(era).find(|time| time.name() == name) else {
                let is_of_other_groups =
                    ["streams.", "errors."].iter().any(|prefix| name.starts_with(prefix));
                return Some(match is_of_other_groups {
                    true => format!(
                        "Trial has no streams groups and no dead-letter topics, so it does not store {name}."
                    ),
                    false => format!("Unknown group config name: {name}"),
                });
            };
            let allowed = self.time_and_limits(time).1;
            let (least, most) = (allowed.start().millis() as i32, allowed.end().millis() as i32);
            let is_valid = parse_number::<i32>(value).is_some_and(|value| (least..=most).contains(&value));
            (!is_valid).then(|| format!("{name} must be a whole number from {least} to {most}."))
        };
        let [session, heartbeat] = [GroupTime::SessionTimeout, GroupTime::HeartbeatInterval];
        let is_too_short = || self.time(session, Some(own)) <= self.time(heartbeat, Some(own));
        own.iter().find_map(of_setting).or_else(|| {
            is_too_short().then(|| format!("{} must be greater than {}.", session.name(), heartbeat.name()))
        })
    }

    /// Returns a time for a group with these settings of its own.
    pub(crate) fn time(&self, time: GroupTime, own: Option<&BTreeMap<String, String>>) -> Micros {
        let (of_broker, allowed) = self.time_and_limits(time);
        let own = own.and_then(|own| parse_number(own.get(time.name())?)).map(Micros::from_millis);
        own.map_or(of_broker, |own| own.clamp(*allowed.start(), *allowed.end()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::BrokerConfig;
    use crate::ids::BrokerId;

    fn config(name: &str, value: &str) -> Result<CoordinatorConfig, ConfigError> {
        let era = Era::parse("4.4.0").unwrap();
        BrokerConfig::new(&era, BrokerId(1), &[(name.into(), value.into())]).map(|config| config.groups)
    }

    #[test]
    fn a_time_must_be_within_the_limits_of_the_broker() {
        assert!(config("group.consumer.session.timeout.ms", "50000").is_ok());
        for (name, value) in [("session.timeout", "10000"), ("min.heartbeat.interval", "6000")] {
            let name = format!("group.consumer.{name}.ms");
            assert!(config(&name, value).unwrap_err().to_string().contains(&name));
        }
    }

    #[test]
    fn assignors_are_named_by_name_or_class() {
        let both = "org.apache.kafka.coordinator.group.assignor.RangeAssignor, uniform";
        let assignors = config("group.consumer.assignors", both).unwrap().assignors;
        assert_eq!(assignors, [ServerAssignor::Range, ServerAssignor::Uniform]);
        assert!(config("group.consumer.assignors", "com.example.Own").is_err());
    }
}
