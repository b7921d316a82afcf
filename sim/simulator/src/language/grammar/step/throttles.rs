//! The argument of the step `throttle`, which limits the rate of reassignments.

use crate::language::grammar::short_forms::{As, List};
use crate::language::grammar::words::{Bandwidth, Table};
use crate::language::syntax::strict::objects;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// A limit on the replication traffic of partition reassignments.
#[derive(Clone, PartialEq, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, remote = "Self")]
pub struct Throttle {
    /// The bytes per second that each broker of the reassignment may send as a leader, and may fetch as a follower.
    pub rate: Bandwidth,
    /// The reassignment to start: a map from partition to broker ids, preferred leader first. If omitted, a
    /// reassignment must be in progress.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[serde(default, with = "As::<Option<Table<List<i32>>>>")]
    pub reassign: Option<Table<Vec<i32>>>,
}

objects!(Throttle);
