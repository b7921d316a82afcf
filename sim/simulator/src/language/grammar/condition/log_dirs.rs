//! The arguments of the conditions on a broker's log directories.

use crate::language::grammar::words::{Partition, Role};
use crate::language::syntax::strict::objects;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// A log directory that a running broker has taken offline.
#[derive(Clone, PartialEq, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, remote = "Self")]
pub struct OfflineDirIs {
    /// The broker that has the log directory.
    pub at: Role,
    /// The path of the directory, as in `log.dirs`.
    pub dir: String,
}

/// The log directory that contains a replica.
#[derive(Clone, PartialEq, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, remote = "Self")]
pub struct ReplicaDirIs {
    /// The partition that the replica belongs to.
    pub of: Partition,
    /// The broker that hosts the replica.
    pub at: Role,
    /// The path of the directory, as in `log.dirs`.
    pub is: String,
    /// Whether the replica is being moved to another log directory. Not checked if omitted.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub moving: Option<bool>,
}

objects!(OfflineDirIs, ReplicaDirIs);
