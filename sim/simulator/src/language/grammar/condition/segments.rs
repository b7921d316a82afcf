//! The argument of the condition `segments`: how a replica's log is divided into segments.

use crate::language::grammar::short_forms::{As, List};
use crate::language::grammar::words::quantities::ByteSize;
use crate::language::grammar::words::{Partition, Role};
use crate::language::syntax::strict::objects;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The expected segments of a replica's log, including the active segment. Omitted keys are not checked.
#[derive(Clone, PartialEq, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, remote = "Self")]
pub struct SegmentsAre {
    /// The partition that the log belongs to.
    pub of: Partition,
    /// The broker that hosts the replica. Default: the leader.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub at: Option<Role>,
    /// The exact number of segments.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub count: Option<u64>,
    /// The minimum number of segments.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub at_least: Option<u64>,
    /// The maximum number of segments.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub at_most: Option<u64>,
    /// The base offsets of all segments, in ascending order. They are the numbers in the names of the `.log` files.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[serde(default, with = "As::<Option<List<i64>>>")]
    pub base_offsets: Option<Vec<i64>>,
    /// The exact total size of the `.log` files, in bytes.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[serde(default, with = "As::<Option<ByteSize>>")]
    pub bytes: Option<u64>,
    /// The minimum total size of the `.log` files, in bytes.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[serde(default, with = "As::<Option<ByteSize>>")]
    pub bytes_at_least: Option<u64>,
    /// The maximum total size of the `.log` files, in bytes.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[serde(default, with = "As::<Option<ByteSize>>")]
    pub bytes_at_most: Option<u64>,
}

objects!(SegmentsAre);
