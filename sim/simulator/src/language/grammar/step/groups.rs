//! The arguments of the steps for consumers and group members: subscribing, processing, pausing, seeking and leaving.

use super::StartWord;
use crate::language::grammar::groups::CommitsWord;
use crate::language::grammar::words::{Many, Partition, Span};
use crate::language::syntax::strict::objects;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Consumers subscribe to topics and join their consumer group.
#[derive(Clone, PartialEq, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, remote = "Self")]
pub struct Subscribe {
    /// The names of the consumers.
    pub by: Many<String>,
    /// The topics to subscribe to.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub to: Option<Many<String>>,
    /// Instead of `to`: a regular expression that must match the whole topic name. It also matches topics that are
    /// created later.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub pattern: Option<String>,
}

/// A change to how applications process records. Omitted keys keep their values.
#[derive(Clone, PartialEq, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, remote = "Self")]
pub struct Process {
    /// The consumers whose record processing this step changes.
    pub by: Many<String>,
    /// The processing time for each record.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub each: Option<Span>,
    /// Whether the application commits offsets itself, and if so, whether before or after it processes the records.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub commits: Option<CommitsWord>,
}

/// Consumers, and the partitions that they pause or resume.
#[derive(Clone, PartialEq, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, remote = "Self")]
pub struct PartitionsOf {
    /// The names of the consumers.
    pub by: Many<String>,
    /// The partitions to pause or resume. Each consumer ignores the partitions that it does not own.
    pub of: Many<Partition>,
}

/// A new position for a consumer in a partition that it owns.
#[derive(Clone, PartialEq, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, remote = "Self")]
pub struct Seek {
    /// The name of the consumer.
    pub by: String,
    /// The partition to seek in.
    pub of: Partition,
    /// The new position: `earliest`, `latest`, an offset, or a time such as `{"ago": "10s"}`.
    pub to: StartWord,
}

objects!(Subscribe, Process, PartitionsOf, Seek);
