//! The key `challenge` of a scenario file: what a learner must achieve in `trial play`, and what they may do.
//!
//! The doc comment of each field is shown to users in the schema and in the reference pages.

use super::condition::Condition;
use super::short_forms::{As, List};
use super::step::Step;
use super::words::{Many, Setting, Table};
use crate::language::syntax::strict::{objects, words};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The goals of a challenge, and the actions that the learner may take.
#[derive(Clone, PartialEq, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, remote = "Self")]
pub struct Challenge {
    /// The goals. The challenge is solved when all are met, and stay so if the learner does nothing more.
    #[serde(with = "As::<List<Goal>>")]
    pub goals: Vec<Goal>,
    /// A hint, which the learner can open.
    pub hint: String,
    /// The faults that the learner may inject, and end. Default: none.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[serde(with = "As::<List<FaultKind>>")]
    pub faults: Vec<FaultKind>,
    /// The nodes that those faults may hit. A link may be cut if one of its ends is listed. Default: all nodes.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[serde(with = "As::<List<String>>")]
    pub nodes: Vec<String>,
    /// If true, a broker that the learner restarts gets a new address, as a pod does in Kubernetes. Each such `restart`
    /// in `solution` needs `"address": "new"`. Default: false.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub new_addresses: bool,
    /// The settings that the learner may change, each with its values. The names are those of the `--set` option.
    #[serde(default, skip_serializing_if = "Table::is_empty")]
    pub switches: Table<Many<Setting>>,
    /// The Kafka releases that the learner may choose, besides the file's default release.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[serde(with = "As::<List<String>>")]
    pub releases: Vec<String>,
    /// How many switches may differ from the file at once. The release counts as one. Default: all.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub most_changes: Option<u32>,
    /// A solution, which the learner can watch.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub solution: Option<Solution>,
}

/// A goal of a challenge. It needs `say` and at least one other key, and is met when all its keys are.
#[derive(Clone, PartialEq, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, remote = "Self")]
pub struct Goal {
    /// The goal in words, for the learner.
    pub say: String,
    /// Conditions of which each must be true at some time.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[serde(with = "As::<List<Condition>>")]
    pub reaches: Vec<Condition>,
    /// Conditions that must be true all the time.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[serde(with = "As::<List<Condition>>")]
    pub keeps: Vec<Condition>,
    /// Conditions that must be true in the end. They count only when the goals before this one are met.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[serde(with = "As::<List<Condition>>")]
    pub ends_with: Vec<Condition>,
    /// Failures of which the run must have one: `lost-records`, a safety property, an allowed loss such as `acks=1`, or
    /// a damage such as `repeated-processing`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[serde(with = "As::<List<String>>")]
    pub causes: Vec<String>,
    /// Failures of which the run must have none, with the same names as in `causes`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[serde(with = "As::<List<String>>")]
    pub avoids: Vec<String>,
}

/// The name under which a goal refers to any loss of an acknowledged record.
pub const LOST_RECORDS: &str = "lost-records";

/// A fault that a learner can inject with a click.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(rename_all = "snake_case", remote = "Self")]
pub enum FaultKind {
    /// The step `kill`, which `restart` ends.
    Kill,
    /// The step `pause`, which `resume` ends.
    Pause,
    /// The step `shutdown`, which `restart` ends.
    Shutdown,
    /// The step `power_off`, which `restart` ends.
    PowerOff,
    /// The step `cut`, which `heal` ends.
    Cut,
}

/// The actions that solve a challenge.
#[derive(Clone, Default, PartialEq, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, remote = "Self")]
pub struct Solution {
    /// The Kafka release to choose.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub era: Option<String>,
    /// The switches to change, each with its value.
    #[serde(default, skip_serializing_if = "Table::is_empty")]
    pub set: Table<Setting>,
    /// The faults, with `run_for` steps between them. They follow the steps of the scenario.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[serde(with = "As::<List<Step>>")]
    pub steps: Vec<Step>,
}

objects!(Challenge, Goal, Solution);
words!(FaultKind);

impl FaultKind {
    pub const ALL: [FaultKind; 5] =
        [FaultKind::Kill, FaultKind::Pause, FaultKind::Shutdown, FaultKind::PowerOff, FaultKind::Cut];

    /// Returns the name of the step that injects the fault, and that of the step that ends it.
    pub fn verbs(self) -> [&'static str; 2] {
        match self {
            FaultKind::Kill => ["kill", "restart"],
            FaultKind::Pause => ["pause", "resume"],
            FaultKind::Shutdown => ["shutdown", "restart"],
            FaultKind::PowerOff => ["power_off", "restart"],
            FaultKind::Cut => ["cut", "heal"],
        }
    }
}

impl Goal {
    /// Returns the lists of conditions, each with its key.
    pub fn conditions(&self) -> [(&'static str, &[Condition]); 3] {
        [("reaches", &self.reaches), ("keeps", &self.keeps), ("ends_with", &self.ends_with)]
    }
}
