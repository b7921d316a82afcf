//! The arguments of the steps for single log directories: faults of their disks, and moving a replica between them.

use super::Sentence;
use crate::language::grammar::short_forms::As;
use crate::language::grammar::words::{Bandwidth, ByteSize, Partition, Role};
use crate::language::syntax::strict::{WordOrEntry, objects, written};
use schemars::JsonSchema;
use serde::{Deserialize, Deserializer, Serialize};

/// A fault of the disk of one log directory.
#[derive(Clone, PartialEq, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, remote = "Self")]
pub struct LogDirStep {
    /// The broker that has the log directory.
    pub at: Role,
    /// The path of the directory, as in `log.dirs`. May be omitted if the broker has only one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub dir: Option<String>,
    /// The fault: `broken` (EIO), `full` (ENOSPC), `repaired`, `wipe`, or an object with `capacity`.
    pub fault: LogDirFault,
}

/// A disk fault to inject into one log directory, or the repair of that disk.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(rename_all = "snake_case", remote = "Self")]
pub enum LogDirFault {
    /// Every operation in the directory fails with EIO.
    Broken,
    /// Writes to the directory fail with ENOSPC.
    Full,
    /// Ends the `broken` and `full` faults, and removes the `capacity` limit. If the broker has marked the directory as
    /// failed, it uses the directory again only after a restart.
    Repaired,
    /// The directory's disk is replaced by an empty one that is neither broken nor full.
    Wipe,
    /// The disk has this size, such as `10MB`. A write that does not fit fails with ENOSPC.
    #[serde(with = "As::<ByteSize>")]
    Capacity(u64),
}

/// The move of a replica to another log directory of its broker.
#[derive(Clone, PartialEq, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, remote = "Self")]
pub struct MoveReplica {
    /// The partition that the replica belongs to.
    pub of: Partition,
    /// The broker that hosts the replica.
    pub at: Role,
    /// The path of the target directory, as in `log.dirs`. Giving the replica's current directory cancels a move in
    /// progress.
    pub to: String,
    /// The maximum rate, in bytes per second, for all replica moves between the log directories of this broker.
    /// Default: no limit.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(extend("minimum" = 1))]
    #[serde(default, with = "As::<Option<Bandwidth>>")]
    pub throttle: Option<u64>,
    /// The name of the Kafka error that the request must fail with, or a map from release to error name.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub refused: Option<Sentence>,
}

objects!(LogDirStep, MoveReplica);
written!(LogDirFault);

impl<'de> Deserialize<'de> for LogDirFault {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        LogDirFault::deserialize(WordOrEntry(deserializer))
    }
}
