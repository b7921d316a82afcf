//! The argument of the condition `lag`. Those of the other conditions on consumer groups are in `grammar::groups`.

use crate::language::grammar::words::Partition;
use crate::language::syntax::strict::objects;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The argument of the condition `lag`.
#[derive(Clone, PartialEq, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, remote = "Self")]
pub struct LagIs {
    /// The group id.
    pub group: String,
    /// The partition.
    pub of: Partition,
    /// The exact lag.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub is: Option<u64>,
    /// The lowest lag.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub at_least: Option<u64>,
    /// The highest lag.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub at_most: Option<u64>,
}

objects!(LagIs);
