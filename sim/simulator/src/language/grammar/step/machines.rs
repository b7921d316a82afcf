//! The arguments of the steps that slow down CPUs, or make wall clocks jump or drift.

use crate::language::grammar::words::{Jump, Role};
use crate::language::syntax::strict::{is_default, objects};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// A slowdown of a node's CPU.
#[derive(Clone, PartialEq, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, remote = "Self")]
pub struct SlowCpu {
    /// The node to slow down.
    pub node: Role,
    /// The factor by which the node's CPU time is multiplied. 1 is normal speed.
    #[schemars(range(min = 1, max = 1_000_000))]
    pub factor: u32,
}

/// A jump of a node's wall clock.
#[derive(Clone, PartialEq, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, remote = "Self")]
pub struct StepClock {
    /// The node whose clock jumps.
    pub node: Role,
    /// How far the clock jumps, such as `2m`. Must be a whole number of milliseconds. A negative duration sets the
    /// clock back.
    pub by: Jump,
    /// For a client: the jump changes only the timestamps that it uses, and not its timeouts. Trial does not model a
    /// jump of those, so a running client needs this key, unless it is an idle producer whose clock jumps forward.
    #[serde(default, skip_serializing_if = "is_default")]
    pub timestamps_only: bool,
}

/// A drift of a node's wall clock.
#[derive(Clone, PartialEq, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, remote = "Self")]
pub struct SkewClock {
    /// The node whose clock drifts.
    pub node: Role,
    /// The drift in parts per million. The clock runs fast if it is positive, and slow if it is negative.
    #[schemars(range(min = -900_000, max = 1_000_000))]
    pub parts_per_million: i64,
}

objects!(SlowCpu, StepClock, SkewClock);
