//! The settings of share groups: those of a broker (`ShareGroupConfig`, `ShareCoordinatorConfig`), and those that a
//! group sets for itself (`GroupConfig`).

use super::values::{Values, parse_boolean, parse_number, settings};
use super::{ConfigError, ConfigKind, Definition, StoredSettings};
use crate::era::Era;
use crate::messages::describe_configs::ConfigType;
use crate::time::Micros;

/// The settings of a broker for share groups.
#[derive(Clone, PartialEq, Debug)]
pub struct ShareConfig {
    /// `group.share.enable`, which enables share groups regardless of `share.version`.
    pub is_forced: bool,
    pub(crate) max_size: usize,
    pub(crate) max_sessions: usize,
    pub(crate) initialize_retry: Micros,
    /// `share.coordinator.state.topic.num.partitions`.
    pub state_partitions: i32,
    /// `share.coordinator.state.topic.replication.factor`.
    pub state_replication_factor: i16,
    /// `share.coordinator.state.topic.min.isr`.
    pub state_min_isr: u32,
    /// `share.coordinator.state.topic.segment.bytes`.
    pub state_segment_bytes: u32,
    pub(crate) linger: Micros,
    pub(crate) write_timeout: Micros,
    pub(crate) updates_per_snapshot: u32,
    pub(crate) prune_interval: Micros,
    pub(crate) cold_snapshot_interval: Micros,
    /// The value and the limits of each of [`BOUNDED`].
    bounded: [Bounded; 6],
}

settings! {
    SHARE_SETTINGS, fn read(values, bounded: &[Bounded; 6]) -> ShareConfig {
        is_forced: boolean("group.share.enable") else false,
        max_size: number("group.share.max.size") else 200,
        max_sessions: number("group.share.max.share.sessions") else 2_000,
        initialize_retry: span("group.share.initialize.retry.interval.ms") else Micros::from_millis(30_000),
        state_partitions: number("share.coordinator.state.topic.num.partitions") else 50,
        state_replication_factor: number("share.coordinator.state.topic.replication.factor") else 3,
        state_min_isr: number("share.coordinator.state.topic.min.isr") else 2,
        state_segment_bytes: number("share.coordinator.state.topic.segment.bytes") else 100 << 20,
        linger: span("share.coordinator.append.linger.ms") else Micros::ZERO,
        write_timeout: span("share.coordinator.write.timeout.ms") else Micros::from_millis(5_000),
        updates_per_snapshot: number("share.coordinator.snapshot.update.records.per.snapshot") else 500,
        prune_interval: span("share.coordinator.state.topic.prune.interval.ms") else Micros::from_millis(300_000),
        cold_snapshot_interval: span("share.coordinator.cold.partition.snapshot.interval.ms")
            else Micros::from_millis(300_000),
        ..
        bounded: *bounded,
    }
}

/// A number that a broker sets for all share groups, and that a group may set for itself within the broker's limits.
#[derive(Copy, Clone, PartialEq, Debug)]
struct Bounded {
    value: i32,
    /// `None` if no group can set the number in this release.
    limits: Option<(i32, i32)>,
}

/// For each such number: the broker's setting, and those of its limits. A group's setting lacks the prefix `group.`.
pub(super) const BOUNDED: [[&str; 3]; 6] = [
    [
        "group.share.session.timeout.ms",
        "group.share.min.session.timeout.ms",
        "group.share.max.session.timeout.ms",
    ],
    [
        "group.share.heartbeat.interval.ms",
        "group.share.min.heartbeat.interval.ms",
        "group.share.max.heartbeat.interval.ms",
    ],
    [
        "group.share.assignment.interval.ms",
        "group.share.min.assignment.interval.ms",
        "group.share.max.assignment.interval.ms",
    ],
    [
        "group.share.record.lock.duration.ms",
        "group.share.min.record.lock.duration.ms",
        "group.share.max.record.lock.duration.ms",
    ],
    [
        "group.share.delivery.count.limit",
        "group.share.min.delivery.count.limit",
        "group.share.max.delivery.count.limit",
    ],
    [
        "group.share.partition.max.record.locks",
        "group.share.min.partition.max.record.locks",
        "group.share.max.partition.max.record.locks",
    ],
];

const RESET: &str = "share.auto.offset.reset";
const ISOLATION: &str = "share.isolation.level";
const RENEWALS: &str = "share.renew.acknowledge.enable";

/// Where a share group starts in a partition for which it has no start offset.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(crate) enum ShareReset {
    Earliest,
    Latest,
    /// At the first record that is at most this many milliseconds old.
    ByDuration(i64),
}

impl ShareReset {
    fn parse(text: &str) -> Option<ShareReset> {
        match text.trim() {
            "earliest" => Some(ShareReset::Earliest),
            "latest" => Some(ShareReset::Latest),
            other => parse_duration(other.strip_prefix("by_duration:")?).map(ShareReset::ByDuration),
        }
    }

    pub fn name(self) -> &'static str {
        match self {
            ShareReset::Earliest => "earliest",
            ShareReset::Latest => "latest",
            ShareReset::ByDuration(_) => "by_duration",
        }
    }
}

/// Returns the milliseconds of a duration in the form `PnDTnHnMn.nS` (`Duration.parse`).
fn parse_duration(text: &str) -> Option<i64> {
    const FORM: &str = r"(?i)^P(?:(\d+)D)?(?:T(?:(\d+)H)?(?:(\d+)M)?(?:(\d+)(?:[.,](\d{0,9}))?S)?)?$";
    let parts = regex_lite::Regex::new(FORM).expect("the pattern is valid").captures(text)?;
    if text.ends_with(['P', 'p', 'T', 't']) {
        return None;
    }
    let mut millis: i64 =
        parts.get(5).map_or(Ok(0), |digits| format!("{:0<3.3}", digits.as_str()).parse()).ok()?;
    for (index, unit) in [(1, 86_400_000), (2, 3_600_000), (3, 60_000), (4, 1_000)] {
        let count: i64 = parts.get(index).map_or(Ok(0), |digits| digits.as_str().parse()).ok()?;
        millis = millis.checked_add(count.checked_mul(unit)?)?;
    }
    Some(millis)
}

/// The settings that apply to one share group.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct ShareGroupConfig {
    /// How long a member may be silent before it is removed.
    pub session_timeout: Micros,
    /// The time between two heartbeats of a member.
    pub heartbeat_interval: Micros,
    pub(crate) assignment_interval: Micros,
    /// How long a member holds a record that it has acquired.
    pub lock_duration: Micros,
    /// How often a record is delivered before it is archived.
    pub delivery_limit: i16,
    /// How many records of a share-partition may be in flight.
    pub max_locks: i64,
    pub(crate) reset: ShareReset,
    /// Whether the group reads only committed records.
    pub reads_committed: bool,
    pub(crate) allows_renewals: bool,
}

impl ShareConfig {
    /// Reads the settings for share groups from the settings of a broker.
    pub(super) fn of_broker(values: &Values<'_>) -> Result<ShareConfig, ConfigError> {
        let mut all = [Bounded { value: 0, limits: None }; 6];
        for (bounded, [name, least, most]) in all.iter_mut().zip(BOUNDED) {
            bounded.value = values.number(&[name])?.unwrap_or(0);
            bounded.limits = values.number(&[least])?.zip(values.number(&[most])?);
            if let Some((start, end)) =
                bounded.limits.filter(|(start, end)| !(start..=end).contains(&&bounded.value))
            {
                let expected = format!("a `{name}` from `{least}` ({start}) to `{most}` ({end})");
                return Err(values.refuse_conflict(&[name, least, most], expected));
            }
        }
        let [session, heartbeat] = [0, 1].map(|index| BOUNDED[index][0]);
        if all[0].limits.is_some() && all[1].value >= all[0].value {
            let expected = format!("a `{heartbeat}` below `{session}`");
            return Err(values.refuse_conflict(&[heartbeat, session], expected));
        }
        read(values, &all)
    }

    /// Returns the numbers that a group can set, each with its limits.
    fn limits(&self) -> impl Iterator<Item = (&'static str, (i32, i32))> {
        BOUNDED
            .iter()
            .zip(self.bounded)
            .filter_map(|([name, ..], it)| Some((&name["group.".len()..], it.limits?)))
    }

    /// Returns the settings that a group can have in a release. Each has its type, and its default unless that is a
    /// setting of the broker.
    pub(crate) fn group_settings(era: &Era) -> Vec<(&'static str, ConfigType, Option<&'static str>)> {
        let exists = |name: &str| {
            Definition::find(ConfigKind::Broker, name).is_some_and(|it| it.default_in(era.release).is_some())
        };
        let numbers = BOUNDED.iter().filter(|[_, least, _]| exists(least));
        let mut all: Vec<_> =
            numbers.map(|[name, ..]| (&name["group.".len()..], ConfigType::Int, None)).collect();
        all.extend([
            (RESET, ConfigType::String, Some("latest")),
            (ISOLATION, ConfigType::String, Some("read_uncommitted")),
        ]);
        // KIP-1240 added this setting together with a group's own delivery limit.
        all.extend(exists(BOUNDED[4][1]).then_some((RENEWALS, ConfigType::Boolean, Some("true"))));
        all
    }

    /// Returns why Kafka refuses a setting of a share group, if it does (`GroupConfig.validate`).
    pub(crate) fn objection(&self, name: &str, own: &StoredSettings, era: &Era) -> Option<String> {
        if ShareConfig::group_settings(era).iter().all(|(known, ..)| *known != name) {
            return Some(format!("Unknown group config name: {name}"));
        }
        let value = own[name].trim();
        let (is_valid, expected) = match self.limits().find(|(known, _)| *known == name) {
            Some((_, (least, most))) => (
                parse_number::<i32>(value).is_some_and(|value| (least..=most).contains(&value)),
                format!("a whole number from {least} to {most}"),
            ),
            None if name == RESET => {
                (ShareReset::parse(value).is_some(), "earliest, latest or by_duration:PnDTnHnMn.nS".into())
            }
            None if name == ISOLATION => (
                ["read_committed", "read_uncommitted"].contains(&value),
                "read_committed or read_uncommitted".into(),
            ),
            None => (["true", "false"].contains(&&*value.to_ascii_lowercase()), "true or false".into()),
        };
        let group = self.of_group(Some(own));
        match is_valid {
            false => Some(format!("{name} must be {expected}.")),
            true => (group.session_timeout <= group.heartbeat_interval)
                .then(|| "share.session.timeout.ms must be greater than share.heartbeat.interval.ms.".into()),
        }
    }

    /// Returns what applies to a group with these settings of its own.
    pub fn of_group(&self, own: Option<&StoredSettings>) -> ShareGroupConfig {
        let text = |name: &str| own.and_then(|own| own.get(name)).map(|text| text.trim());
        let [session, heartbeat, assignment, lock, deliveries, locks] = std::array::from_fn(|index| {
            let Bounded { value, limits } = self.bounded[index];
            let own = text(&BOUNDED[index][0]["group.".len()..]).and_then(parse_number::<i32>);
            own.zip(limits).map_or(value, |(own, (least, most))| own.clamp(least, most))
        });
        let span = |millis: i32| Micros::from_millis(millis.into());
        ShareGroupConfig {
            session_timeout: span(session),
            heartbeat_interval: span(heartbeat),
            assignment_interval: span(assignment),
            lock_duration: span(lock),
            delivery_limit: deliveries as i16,
            max_locks: locks.into(),
            reset: text(RESET).and_then(ShareReset::parse).unwrap_or(ShareReset::Latest),
            reads_committed: text(ISOLATION) == Some("read_committed"),
            allows_renewals: text(RENEWALS).is_none_or(parse_boolean),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::BrokerConfig;
    use crate::ids::BrokerId;

    fn objection(release: &str, name: &str, value: &str) -> Option<String> {
        let era = Era::parse(release).unwrap();
        let config = BrokerConfig::new(&era, BrokerId(1), &[]).unwrap().share;
        config.objection(name, &[(name.into(), value.into())].into(), &era)
    }

    #[test]
    fn a_group_sets_what_its_release_allows() {
        assert_eq!(objection("4.3", "share.delivery.count.limit", "3"), None);
        assert!(objection("4.3", "share.delivery.count.limit", "11").unwrap().contains("from 2 to 10"));
        assert!(objection("4.2", "share.delivery.count.limit", "3").unwrap().starts_with("Unknown"));
        assert!(objection("4.2", RESET, "none").unwrap().contains("earliest"));
    }

    #[test]
    fn durations_have_the_form_of_java() {
        let read =
            ["P1DT1H1M1.5S", "pt0.0019s", "P", "P1DT", "PT-1S", "P99999999999999999D"].map(parse_duration);
        assert_eq!(read, [Some(90_061_500), Some(1), None, None, None, None]);
    }

    #[test]
    fn a_number_of_the_broker_must_be_within_its_limits() {
        let given = [("group.share.record.lock.duration.ms".into(), "2000".into())];
        let error = BrokerConfig::new(&Era::parse("4.4").unwrap(), BrokerId(1), &given).unwrap_err();
        assert!(error.to_string().contains("group.share.min.record.lock.duration.ms"), "{error}");
    }
}
