//! The argument of the condition `share`: what has become of a partition's records in a share group.

use crate::base::layout::counted;
use crate::language::grammar::words::{Partition, Table};
use crate::language::syntax::strict::objects;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::fmt;

/// The argument of `share`. With only `group` and `of`, it holds once a leader has loaded the share-partition.
#[derive(Clone, PartialEq, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, remote = "Self")]
pub struct ShareIs {
    /// The `group.id` of the share group.
    pub group: String,
    /// The partition.
    pub of: Partition,
    /// The start offset of the share-partition.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub start: Option<i64>,
    /// The number of records with each fate: `accepted`, `rejected`, `archived` (at the delivery limit), `skipped`,
    /// `deleted`, `compacted`, `unfinished`, `aborted` or `before_start`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub records: Option<Table<u64>>,
    /// Some record has been delivered at least this often, by all leaders together.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub deliveries: Option<u32>,
}

objects!(ShareIs);

impl ShareIs {
    pub(crate) fn counts(&self) -> impl Iterator<Item = &(String, u64)> {
        self.records.iter().flat_map(|table| &table.0)
    }
}

impl fmt::Display for ShareIs {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let start = self.start.map(|start| format!("the start offset {start}"));
        let counts = self.counts().map(|(word, count)| format!("{count} {}", word.replace('_', " ")));
        let deliveries = self
            .deliveries
            .map(|least| format!("a record with {}", counted(least.into(), "delivery", "deliveries")));
        match Vec::from_iter(start.into_iter().chain(counts).chain(deliveries)).join(", ") {
            parts if parts.is_empty() => write!(f, "share group {} reads {}", self.group, self.of.0),
            parts => write!(f, "in {}, share group {} has {parts}", self.of.0, self.group),
        }
    }
}
