//! What a test can read of a finished run, of a trial and of a search.

use super::scenario_file::Scenario;
use super::world::World;
use kafka::era::Era;
use kafka::ids::TopicPartition;
use kafka::time::{Micros, Time};
use simulator::checkers;
use simulator::language::grammar::file::Verdict;
use simulator::runner::{self, Unmet};
use simulator::trials::{search, trial};
use std::collections::BTreeMap;

/// The result of a run.
#[derive(Clone, Debug)]
pub struct RunResult {
    /// The Kafka release in which the scenario ran.
    pub era: Era,
    /// The seed of the run.
    pub seed: u64,
    /// The hash over every event of the run. Identical runs have equal hashes.
    pub hash: u64,
    /// The number of events in the run.
    pub events: u64,
    /// The virtual time at which the run ended.
    pub ended: Time,
    /// The properties that the run violated, and the records that it lost.
    pub verdict: Verdict,
    /// All violations of properties in the run.
    pub violations: Vec<Violation>,
    /// The longest time that a producer waited for an acknowledgement, and the partition that it waited for.
    pub longest_wait: Option<(TopicPartition, Micros)>,
    /// The first step that failed: a condition that was not met and ended the run, or a step without effect.
    pub unmet: Option<Unmet>,
    /// The cluster at the end of the run.
    pub world: World,
    warnings: Vec<String>,
}

impl RunResult {
    pub(super) fn of(result: &runner::RunResult) -> RunResult {
        RunResult {
            era: result.era.clone(),
            seed: result.seed,
            hash: result.hash,
            events: result.events,
            ended: result.ended,
            verdict: result.verdict.clone(),
            violations: result.violations.iter().map(Violation::of).collect(),
            longest_wait: result.longest_wait,
            unmet: result.unmet.clone(),
            world: World::of(&result.world),
            warnings: result.warnings(),
        }
    }

    /// Returns a warning for each step that had no effect in any of the scenario's releases. Such a step fails the run,
    /// unless the run still has the violation or the loss that its file expects.
    pub fn warnings(&self) -> Vec<String> {
        self.warnings.clone()
    }
}

/// A violation of a property.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Violation {
    /// The name of the violated property.
    pub property: &'static str,
    /// The partition in which the property was violated.
    pub partition: TopicPartition,
    /// The virtual time at which the violation was detected.
    pub at: Time,
    /// The lines that explain the violation.
    pub report: Vec<String>,
}

impl Violation {
    fn of(violation: &checkers::Violation) -> Violation {
        let checkers::Violation { property, partition, at, ref report, .. } = *violation;
        Violation { property, partition, at, report: report.clone() }
    }
}

/// The combined outcome of a set of trials. It does not depend on their order.
#[derive(Clone, Default, Debug)]
#[non_exhaustive]
pub struct Summary {
    /// The number of trials.
    pub trials: u64,
    /// The number of failing trials.
    pub failing: u64,
    /// The total number of events.
    pub events: u64,
    /// A hash of the seeds and events of all trials.
    pub hash: u64,
}

impl Summary {
    pub(super) fn of(summary: &search::Summary) -> Summary {
        let search::Summary { trials, failing, events, hash, .. } = *summary;
        Summary { trials, failing, events, hash }
    }
}

/// A trial that failed.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct FailedTrial {
    /// The seed of the trial.
    pub seed: u64,
    /// A hash of all events of the trial.
    pub hash: u64,
    /// The number of events.
    pub events: u64,
    /// The violated properties, in the order of their first violation.
    pub fails_by: Vec<&'static str>,
    /// The number of records whose loss is permitted, by the reason, such as `acks=1`.
    pub declared: BTreeMap<&'static str, u64>,
    /// All violations of properties in the trial.
    pub violations: Vec<Violation>,
    /// A scenario that repeats the trial, with the steps that were executed.
    pub scenario: Scenario,
}

impl FailedTrial {
    /// Returns `None` if the trial passed.
    pub(super) fn of(outcome: trial::Outcome) -> Option<FailedTrial> {
        let trial::Outcome { seed, hash, events, fails_by, declared, failure, .. } = outcome;
        let failure = failure?;
        let violations = failure.violations.iter().map(Violation::of).collect();
        let scenario = Scenario::of(failure.scenario);
        Some(FailedTrial { seed, hash, events, fails_by, declared, violations, scenario })
    }
}
