//! The arguments of the steps for transactional producers.

use crate::language::grammar::words::{Destination, Table};
use crate::language::syntax::strict::objects;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The group offsets to commit in a transaction: the positions of a consumer, or explicit offsets.
#[derive(Clone, PartialEq, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, remote = "Self")]
pub struct SendOffsets {
    /// The name of the transactional producer.
    pub by: String,
    /// The consumer whose current positions are committed. Its member id and generation are sent to the group
    /// coordinator.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub of: Option<String>,
    /// The consumer group whose offsets are committed, if the step names no consumer in `of`. The request then has no
    /// member id or generation.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub group: Option<String>,
    /// The offsets to commit for `group`: the next offset to read, per partition.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub offsets: Option<Table<i64>>,
}

/// An exactly-once application that reads one topic and writes another.
#[derive(Clone, PartialEq, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, remote = "Self")]
pub struct Transform {
    /// The instances of the application: a map from each consumer to its transactional producer.
    pub by: Table<String>,
    /// The topic to consume.
    pub from: String,
    /// The partition or topic to produce to.
    pub to: Destination,
}

objects!(SendOffsets, Transform);

/// The suffix that is appended to the value of an input record to form the value of its output record.
pub(crate) const RESULT: char = '\'';
