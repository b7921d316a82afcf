//! The arguments of the conditions on measurements: acknowledgement latency, metrics, and inactivity.

use crate::language::grammar::words::{Partition, Role, Span};
use crate::language::syntax::strict::objects;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Bounds on the longest time that a producer has waited, or is still waiting, for an acknowledgement from a partition.
/// This measures how long the partition was unavailable for writes. A record that names only a topic counts for the
/// partition that its producer has chosen, and until then for all. The condition is false while no record was sent.
#[derive(Clone, PartialEq, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, remote = "Self")]
pub struct WaitIs {
    /// The partition that the records were sent to.
    pub of: Partition,
    /// The minimum for a producer's longest wait for an acknowledgement, inclusive.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub at_least: Option<Span>,
    /// The maximum for a producer's longest wait for an acknowledgement, inclusive.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub at_most: Option<Span>,
}

/// The expected range of a Kafka metric on a running node. A metric without samples (`NaN`) is never in range. A gauge
/// of the KRaft metadata log reports -1 if its value is unknown.
#[derive(Clone, PartialEq, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, remote = "Self")]
pub struct MetricIs {
    /// The broker, client or KRaft controller that reports the metric.
    pub at: Role,
    /// The name of the metric, such as `records-lag-max` or `IsrShrinksPerSec.Count`.
    pub name: String,
    /// The lower bound on the metric, inclusive.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub at_least: Option<u64>,
    /// The upper bound on the metric, inclusive.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub at_most: Option<u64>,
}

objects!(WaitIs, MetricIs);
