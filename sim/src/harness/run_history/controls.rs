//! What a run knows for its controls, which show that the service works before and after the faults, and that the test
//! can fail.

use super::calm::Calm;
use kafka::collections::SortedMap;
use kafka::time::{Micros, Time};
use serde::{Deserialize, Serialize};
use simulator::language::grammar::step::expectation::Dataset;

#[derive(Clone, Default)]
pub(crate) struct Controls {
    /// Whether a warm-up has ended, so that the faults could begin.
    pub has_warmed_up: bool,
    pub last_round: Option<LastRound>,
    pub without_services: WithoutServices,
    pub calm: Calm,
    /// The time without progress after which the service counts as stuck.
    pub longest_stall: Option<Micros>,
    /// The longest stall of a partition that has ended, if it was long enough to be reported.
    pub stall: Option<PartitionStall>,
    /// The waits of partitions that were much longer than their usual ones.
    pub unusual_waits: Vec<PartitionStall>,
    pub slowness: Option<Slowness>,
}

/// The round in which the feeds have sent again after the faults. It is repeated while an output gets none of its ids.
#[derive(Clone, Debug)]
pub(crate) struct LastRound {
    pub began: Time,
    /// When each repetition has begun.
    pub repetitions: Vec<Time>,
    /// For each feed that is a command, the number of its calls before the round.
    pub earlier_calls: SortedMap<Dataset, usize>,
}

/// What has passed in a run of a system without its services.
#[derive(Clone, PartialEq, Eq, Default, Debug, Deserialize, Serialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct WithoutServices {
    /// The expectations that need output, and whose ids have all arrived.
    pub kept: Vec<String>,
    pub has_passed_check: bool,
}

/// The rates of a topic that the service reads more slowly than it is written, in records per hour.
#[derive(Clone, PartialEq, Eq, Debug, Deserialize, Serialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Slowness {
    pub topic: String,
    pub handled_per_hour: u64,
    pub written_per_hour: u64,
}

/// A time in which the service did not advance a partition, although it could work.
#[derive(Clone, PartialEq, Eq, Debug, Deserialize, Serialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct PartitionStall {
    pub partition: String,
    /// When the first record began to wait, and when the partition advanced again.
    pub since_ms: u64,
    pub until_ms: u64,
    /// The part of that time in which the service could work.
    pub waited_ms: u64,
}
