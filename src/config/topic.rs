//! Topic settings (`LogConfig`), and the broker's defaults for them, which have other names (`log.segment.bytes`).
//!
//! Left out: retention by age and size, compaction, compression (a batch is opaque), and timestamp limits other than
//! `message.timestamp.after.max.ms`.

use super::values::{Values, settings};
use super::{ConfigError, ConfigKind};
use crate::era::Era;
use crate::time::{Micros, Timestamp};

/// `cleanup.policy`: `delete`, `compact`, or both.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct CleanupPolicy {
    /// Whether the policy includes `delete`: records may be deleted from the start of the log.
    pub delete: bool,
    /// Whether the policy includes `compact`: records are retained by key, not by the broker's segment retention.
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
}

settings! {
    TOPIC_SETTINGS, fn overlay(values, base: &TopicConfig) -> TopicConfig {
        segment_bytes: number("segment.bytes") else base.segment_bytes,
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
        ..
    }
}

impl TopicConfig {
    /// Returns a copy of these defaults, overridden by the `settings` of a topic.
    ///
    /// # Errors
    /// Returns an error for the first invalid setting.
    pub fn with(&self, era: &Era, settings: &[(String, String)]) -> Result<TopicConfig, ConfigError> {
        overlay(&Values::given(ConfigKind::Topic, era, settings)?, self)
    }

    /// Returns whether a leader whose clock shows `wall` rejects `timestamp` as too far in the future (KIP-937).
    pub fn is_too_far_ahead(&self, timestamp: Timestamp, wall: Timestamp) -> bool {
        let exceeds = |limit: Micros| timestamp.0.abs_diff(wall.0) > limit.millis();
        timestamp > wall && !self.log_append_time && self.timestamp_after_max.is_some_and(exceeds)
    }

    /// Reads the defaults for topic settings from the settings of a broker.
    pub(super) fn of_broker(values: &Values<'_>) -> Result<TopicConfig, ConfigError> {
        defaults(values)
    }
}
