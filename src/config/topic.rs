//! Topic settings (`LogConfig`), and the broker settings that provide their defaults. For example, `log.segment.bytes`
//! provides the default for `segment.bytes`.
//!
//! Left out: preallocation, compression levels and tiered storage.

use super::values::{Values, settings};
use super::{ConfigError, ConfigKind, Ratio, ThrottleSide, ThrottledReplicas};
use crate::era::Era;
use crate::log::compression::CompressionType;
use crate::rules::leader::timestamp_limit::TimestampLimit;
use crate::time::{Micros, Timestamp};

/// The name of an internal topic setting that allows segments smaller than 1 MiB. Kafka's own tests use it, because
/// `segment.bytes` must be at least 1 MiB from 4.1 on. The simulator accepts the setting in every release, so that the
/// same scenario can use small segments in all of them.
pub(super) const SMALL_SEGMENTS: &str = "internal.segment.bytes";

/// `cleanup.policy`: `delete`, `compact`, or both.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct CleanupPolicy {
    /// Whether `cleanup.policy` includes `delete`: records may be deleted from the start of the log.
    pub delete: bool,
    /// Whether `cleanup.policy` includes `compact`: the log cleaner removes records that have a newer record with the
    /// same key.
    pub compact: bool,
}

/// A topic's settings (`LogConfig`).
#[derive(Clone, PartialEq, Debug)]
pub struct TopicConfig {
    /// The topic setting `segment.bytes`.
    pub segment_bytes: u64,
    /// The topic setting `segment.ms`.
    pub segment_ms: Micros,
    /// The topic setting `segment.index.bytes`.
    pub segment_index_bytes: u64,
    /// The topic setting `index.interval.bytes`.
    pub index_interval_bytes: u64,
    /// The topic setting `max.message.bytes`.
    pub max_message_bytes: u64,
    /// The topic setting `flush.messages`.
    pub flush_messages: u64,
    /// The topic setting `flush.ms`. `None` disables time-based flushes.
    pub flush_ms: Option<Micros>,
    /// The topic setting `min.insync.replicas`.
    pub min_insync_replicas: usize,
    /// The topic setting `unclean.leader.election.enable`.
    pub unclean_leader_election: bool,
    /// Whether `message.timestamp.type` is LogAppendTime.
    pub log_append_time: bool,
    /// The topic setting `message.timestamp.after.max.ms`; `None` is no limit.
    pub timestamp_after_max: Option<Micros>,
    /// The topic setting `cleanup.policy`.
    pub cleanup: CleanupPolicy,
    /// The topic setting `message.timestamp.before.max.ms`; `None` is no limit.
    pub timestamp_before_max: Option<Micros>,
    /// The topic setting `message.timestamp.difference.max.ms` (up to 3.9); `None` is no limit.
    pub timestamp_difference_max: Option<Micros>,
    /// The topic setting `compression.type`. `None` stands for the value `producer`, which keeps the producer's codec.
    pub compression: Option<CompressionType>,
    /// The topic setting `segment.jitter.ms`.
    pub segment_jitter: Micros,
    /// The topic setting `retention.ms`; `None` is no limit.
    pub retention_ms: Option<Micros>,
    /// The topic setting `retention.bytes`; `None` is no limit.
    pub retention_bytes: Option<u64>,
    /// The topic setting `file.delete.delay.ms`.
    pub file_delete_delay: Micros,
    /// The topic setting `delete.retention.ms`.
    pub delete_retention: Micros,
    /// The topic setting `min.compaction.lag.ms`.
    pub min_compaction_lag: Micros,
    /// The topic setting `max.compaction.lag.ms` (from 2.3 on); `None` is no limit.
    pub max_compaction_lag: Option<Micros>,
    /// The topic setting `min.cleanable.dirty.ratio`.
    pub min_cleanable_ratio: Ratio,
    /// The topic setting `leader.replication.throttled.replicas`.
    pub leader_throttled: ThrottledReplicas,
    /// The topic setting `follower.replication.throttled.replicas`.
    pub follower_throttled: ThrottledReplicas,
}

settings! {
    TOPIC_SETTINGS, fn overlay(values, base: &TopicConfig) -> TopicConfig {
        segment_bytes: number("internal.segment.bytes", "segment.bytes") else base.segment_bytes,
        segment_ms: span("segment.ms") else base.segment_ms,
        segment_index_bytes: number("segment.index.bytes") else base.segment_index_bytes,
        index_interval_bytes: number("index.interval.bytes") else base.index_interval_bytes,
        max_message_bytes: number("max.message.bytes") else base.max_message_bytes,
        flush_messages: number("flush.messages") else base.flush_messages,
        flush_ms: span_or_never("flush.ms") else base.flush_ms,
        min_insync_replicas: number("min.insync.replicas") else base.min_insync_replicas,
        unclean_leader_election: boolean("unclean.leader.election.enable") else base.unclean_leader_election,
        log_append_time: log_append_time("message.timestamp.type") else base.log_append_time,
        timestamp_after_max: span_or_never("message.timestamp.after.max.ms") else base.timestamp_after_max,
        cleanup: cleanup_policy("cleanup.policy") else base.cleanup,
        timestamp_before_max: span_or_never("message.timestamp.before.max.ms") else base.timestamp_before_max,
        timestamp_difference_max: span_or_never("message.timestamp.difference.max.ms")
            else base.timestamp_difference_max,
        compression: topic_compression("compression.type") else base.compression,
        segment_jitter: span("segment.jitter.ms") else base.segment_jitter,
        retention_ms: span_limit("retention.ms") else base.retention_ms,
        retention_bytes: limit("retention.bytes") else base.retention_bytes,
        file_delete_delay: span("file.delete.delay.ms") else base.file_delete_delay,
        delete_retention: span("delete.retention.ms") else base.delete_retention,
        min_compaction_lag: span("min.compaction.lag.ms") else base.min_compaction_lag,
        max_compaction_lag: span_or_never("max.compaction.lag.ms") else base.max_compaction_lag,
        min_cleanable_ratio: ratio("min.cleanable.dirty.ratio") else base.min_cleanable_ratio,
        leader_throttled: replicas("leader.replication.throttled.replicas") else base.leader_throttled.clone(),
        follower_throttled: replicas("follower.replication.throttled.replicas") else base.follower_throttled.clone(),
        ..
    }
}

settings! {
    TOPIC_DEFAULT_SETTINGS, fn defaults(values) -> TopicConfig {
        segment_bytes: number("log.segment.bytes") else 0,
        segment_ms: span("log.roll.ms", "log.roll.hours") else Micros::ZERO,
        segment_index_bytes: number("log.index.size.max.bytes") else 0,
        index_interval_bytes: number("log.index.interval.bytes") else 0,
        max_message_bytes: number("message.max.bytes") else 0,
        flush_messages: number("log.flush.interval.messages") else 0,
        flush_ms: span_or_never("log.flush.interval.ms", "log.flush.scheduler.interval.ms") else None,
        min_insync_replicas: number("min.insync.replicas") else 1,
        unclean_leader_election: boolean("unclean.leader.election.enable") else false,
        log_append_time: log_append_time("log.message.timestamp.type") else false,
        timestamp_after_max: span_or_never("log.message.timestamp.after.max.ms") else None,
        cleanup: cleanup_policy("log.cleanup.policy") else CleanupPolicy { delete: true, compact: false },
        timestamp_before_max: span_or_never("log.message.timestamp.before.max.ms") else None,
        timestamp_difference_max: span_or_never("log.message.timestamp.difference.max.ms") else None,
        compression: topic_compression("compression.type") else None,
        segment_jitter: span("log.roll.jitter.ms", "log.roll.jitter.hours") else Micros::ZERO,
        retention_ms: span_limit("log.retention.ms", "log.retention.minutes", "log.retention.hours") else None,
        retention_bytes: limit("log.retention.bytes") else None,
        file_delete_delay: span("log.segment.delete.delay.ms") else Micros::ZERO,
        delete_retention: span("log.cleaner.delete.retention.ms") else Micros::ZERO,
        min_compaction_lag: span("log.cleaner.min.compaction.lag.ms") else Micros::ZERO,
        max_compaction_lag: span_or_never("log.cleaner.max.compaction.lag.ms") else None,
        min_cleanable_ratio: ratio("log.cleaner.min.cleanable.ratio") else Ratio::percent(50),
        ..
        leader_throttled: ThrottledReplicas::None,
        follower_throttled: ThrottledReplicas::None,
    }
}

impl TopicConfig {
    /// Returns a topic's configuration: these broker defaults, overridden by the topic's `settings`.
    ///
    /// # Errors
    /// Returns an error for the first invalid setting.
    pub fn with(&self, era: &Era, settings: &[(String, String)]) -> Result<TopicConfig, ConfigError> {
        let values = Values::given(ConfigKind::Topic, era, settings)?;
        let config = overlay(&values, self)?;
        let (min_lag, max_lag) = ("min.compaction.lag.ms", "max.compaction.lag.ms");
        let is_too_high = config.max_compaction_lag.is_some_and(|most| config.min_compaction_lag > most);
        if is_too_high && values.is_given(min_lag) && values.is_given(max_lag) {
            return Err(values.refuse(min_lag, "a lag no longer than `max.compaction.lag.ms`"));
        }
        Ok(config)
    }

    /// Returns the configuration of a topic: these broker defaults, overridden by the topic's validated `settings`.
    /// `rule` selects the release-dependent behaviour: whether the broker's limit for record timestamps overrides the
    /// topic's own.
    pub(crate) fn for_topic(
        &self,
        era: &Era,
        rule: TimestampLimit,
        settings: &[(String, String)],
    ) -> TopicConfig {
        let mut defaults = self.clone();
        let default_limit = rule.default_limit(self.timestamp_difference_max);
        defaults.timestamp_before_max = self.timestamp_before_max.or(default_limit);
        defaults.timestamp_after_max = self.timestamp_after_max.or(default_limit);
        let values = Values::given(ConfigKind::Topic, era, settings);
        values.and_then(|values| overlay(&values, &defaults)).unwrap_or(defaults)
    }

    /// Checks that `retention.ms` is valid as a broker's default, which unlike a topic's own value must not be 0. The
    /// error describes the valid values.
    pub(crate) fn check_default_retention(&self) -> Result<(), &'static str> {
        if self.retention_ms == Some(Micros::ZERO) { Err("-1 (no limit) or at least 1") } else { Ok(()) }
    }

    /// Returns whether a partition leader rejects a record's `timestamp` as too far in the future (KIP-937). `wall` is
    /// the leader's wall-clock time.
    pub fn is_too_far_ahead(&self, timestamp: Timestamp, wall: Timestamp) -> bool {
        let exceeds = |limit: Micros| timestamp.0.abs_diff(wall.0) > limit.millis();
        timestamp > wall
            && !self.log_append_time
            && self.timestamp_after_max.or(self.timestamp_difference_max).is_some_and(exceeds)
    }

    /// Returns how far a record's timestamp may be behind the leader's clock, or `None` if there is no limit.
    pub fn max_timestamp_age(&self) -> Option<Micros> {
        self.timestamp_before_max.or(self.timestamp_difference_max).filter(|_| !self.log_append_time)
    }

    /// Returns the topic's replicas to which the leader throttle or the follower throttle applies.
    pub fn throttled_replicas(&self, side: ThrottleSide) -> &ThrottledReplicas {
        match side {
            ThrottleSide::Leader => &self.leader_throttled,
            ThrottleSide::Follower => &self.follower_throttled,
        }
    }

    /// Returns the time after which a segment is rolled. In a compacted topic, `max.compaction.lag.ms` limits
    /// `segment.ms`, because the active segment is never compacted (KIP-354).
    pub fn max_segment_age(&self) -> Micros {
        match self.max_compaction_lag {
            Some(lag) if self.cleanup.compact => lag.min(self.segment_ms),
            _ => self.segment_ms,
        }
    }

    /// Reads the defaults for topic settings from the settings of a broker.
    pub(super) fn of_broker(values: &Values<'_>) -> Result<TopicConfig, ConfigError> {
        defaults(values)
    }

    /// Reads the broker's defaults for topic settings like [`TopicConfig::of_broker`], but ignores synonyms such as
    /// `log.retention.hours` for `log.retention.ms`. A broker with the bug KAFKA-17584 does this after a dynamic change
    /// of its log settings (release-dependent rule `log-setting-synonyms`).
    pub(super) fn of_broker_without_synonyms(values: &Values<'_>) -> Result<TopicConfig, ConfigError> {
        const WEEK: Micros = Micros::from_millis(7 * 24 * 3600 * 1000);
        Ok(TopicConfig {
            segment_ms: values.span(&["log.roll.ms"])?.unwrap_or(WEEK),
            segment_jitter: values.span(&["log.roll.jitter.ms"])?.unwrap_or(Micros::ZERO),
            retention_ms: values.span_limit(&["log.retention.ms"])?.unwrap_or(Some(WEEK)),
            flush_ms: values.span_or_never(&["log.flush.interval.ms"])?.flatten(),
            ..defaults(values)?
        })
    }
}
