//! The argument of the condition `latest`: the latest value that a consumer reads for a key.

use crate::language::grammar::words::{Partition, Role};
use crate::language::syntax::strict::objects;
use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::{Deserialize, Serialize};

/// The expected latest value of a record key in one replica. The replica is read from its log start offset, as a
/// `read_committed` consumer would read it.
#[derive(Clone, PartialEq, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, remote = "Self")]
pub struct LatestIs {
    /// The partition to read.
    pub of: Partition,
    /// The broker whose replica is read, up to its own high watermark. Default: the leader.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub at: Option<Role>,
    /// The record key whose latest value is checked.
    pub key: String,
    /// The expected value of the last record with this key. `null` expects a tombstone, or no record with this key.
    #[serde(deserialize_with = "Option::deserialize")]
    #[schemars(schema_with = "value_or_null")]
    pub is: Option<String>,
}

objects!(LatestIs);

fn value_or_null(_: &mut SchemaGenerator) -> Schema {
    json_schema!({ "type": ["string", "null"] })
}
