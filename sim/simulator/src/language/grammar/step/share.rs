//! The arguments of the steps `share_subscribe` and `set_group`.

use crate::language::grammar::words::{Many, Setting, Span, Table};
use crate::language::syntax::strict::objects;
use kafka::time::Micros;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The settings that a share consumer refuses (`ShareConsumerConfig`).
pub const REFUSED_SETTINGS: &[&str] = &[
    "auto.offset.reset",
    "enable.auto.commit",
    "group.instance.id",
    "isolation.level",
    "partition.assignment.strategy",
    "session.timeout.ms",
    "heartbeat.interval.ms",
    "group.protocol",
    "group.remote.assignor",
];

/// How long a process stays down after a record of `dies_on` has killed it.
pub const RESTART_DELAY: Micros = Micros::from_millis(1_000);

/// The argument of `share_subscribe`.
#[derive(Clone, PartialEq, Default, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, remote = "Self")]
pub struct ShareSubscribe {
    /// The consumers. Each needs a `group.id`.
    pub by: Many<String>,
    /// The topics.
    pub to: Many<String>,
    /// The processing time of each record. By default it takes no time.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub processing: Option<Span>,
    /// The records that take another time, such as `{"m1": "40s"}`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub slow: Option<Table<Span>>,
    /// The records that the application releases at each delivery. Needs `share.acknowledgement.mode=explicit`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub releases: Option<Many<String>>,
    /// The records that the application rejects. Needs `share.acknowledgement.mode=explicit`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub rejects: Option<Many<String>>,
    /// The records that kill the process. It starts again after 1 s, as a new member.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub dies_on: Option<Many<String>>,
    /// Whether the application renews its locks when half of their duration has passed. Needs
    /// `share.acknowledgement.mode=explicit` and Kafka 4.2.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub renews: Option<bool>,
    /// Whether the application calls `commitSync` before each poll.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub commits: Option<bool>,
    /// Whether `__share_group_state` is created only when it is needed, and not before the first step. A Rust test
    /// sets this.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub late_state_topic: Option<bool>,
}

/// The argument of `set_group`.
#[derive(Clone, PartialEq, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, remote = "Self")]
pub struct SetGroup {
    /// The `group.id`. The group need not exist yet.
    pub group: String,
    /// The settings to change, such as `share.auto.offset.reset`. `null` removes a setting.
    pub settings: Table<Option<Setting>>,
}

objects!(ShareSubscribe, SetGroup);
