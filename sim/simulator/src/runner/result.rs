//! The result of a run, and the reasons why a run can end early or be aborted.

use crate::base::damage::Damage;
use crate::checkers::Violation;
use crate::history::accounts::audit::Audit;
use crate::language::check::effects::ONLY_A_WARNING;
use crate::language::grammar::file::Verdict;
use crate::language::syntax::problem::Problem;
use crate::simulation::World;
use crate::simulation::figures::{Experience, Figures};
use kafka::era::Era;
use kafka::ids::TopicPartition;
use kafka::time::{Micros, Time};
use std::fmt;

/// The result of a run.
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
    /// The correctness properties that the run violated, and the records that it lost.
    pub verdict: Verdict,
    /// The number of lost batches whose record values the simulator generated. `verdict.loses` lists only the lost
    /// values that are written in the scenario file, followed by this count.
    pub nameless_losses: u64,
    /// All violations of correctness properties in the run.
    pub violations: Vec<Violation>,
    /// The final state of every record that was sent.
    pub audit: Audit,
    /// Statistics of the run's producers and consumers, such as the numbers of records written, failed, lost and read.
    pub figures: Figures,
    /// The longest time that a producer waited for an acknowledgement, and the partition that it waited for.
    pub longest_wait: Option<(TopicPartition, Micros)>,
    /// The first failure of a scenario step, if any. This is either an unmet condition that ended the run early, such
    /// as a failed `expect` step, or a step that had no effect on the cluster.
    pub unmet: Option<Unmet>,
    /// The failures of the scenario's steps. If the run ended early, this is the one unmet condition that ended it.
    /// Otherwise these are the steps that had no effect on the cluster.
    pub not_reached: Vec<Unmet>,
    /// Whether the run reached the end of the scenario, but failed because some steps had no effect on the cluster. The
    /// field `not_reached` lists those steps.
    pub in_vain: bool,
    /// The scenario steps that had no effect in this run, but are tolerated. Normally such a step makes the run fail.
    /// It is tolerated in two cases:
    ///
    /// - The step has an effect in another Kafka release that the scenario file lists.
    /// - The run still produced the property violation that the file expects ([`RunResult::warnings`]).
    pub only_elsewhere: Vec<Unmet>,
    /// The problems that were reported but did not fail the run: unmet scenario conditions, and steps without effect.
    /// Both are tolerated if the scenario's settings are overridden, for example with `--set`. Unmet conditions are
    /// also tolerated by `run_regardless`.
    pub missed: Vec<Unmet>,
    /// The names of the events, such as `Truncated`, that the scenario file expects (in its `expect_notes` list) but
    /// that did not occur. They are checked only in the scenario's default Kafka release, and only if the run keeps a
    /// history of its events.
    pub unseen: Vec<String>,
    /// The first line of a stored file that Trial does not model. If there is one, the run may not be Kafka's, and no
    /// output may judge it.
    pub unmodelled: Option<Problem>,
    /// The simulated cluster at the end of the run, with the recorded events.
    pub world: World,
}

impl RunResult {
    /// Returns the virtual time at the end of the run, in milliseconds. The time includes cluster startup.
    pub fn virtual_millis(&self) -> u64 {
        self.ended.millis()
    }

    /// Computes the latency of the run's producers, and the latency, lag and progress of its consumers.
    pub fn experience(&self) -> Experience {
        Experience::of(&self.world, &self.audit)
    }

    /// Returns the kinds of damage that the run has, the most severe first.
    pub fn damage(&self) -> Vec<Damage> {
        Damage::of(&self.world, &self.audit, &self.figures, &self.experience())
    }

    /// Returns one line with the client statistics and the failures of sends, polls and commits.
    pub fn clients_in_words(&self) -> String {
        self.figures.in_words(self.figures.damage(self.experience().stuck))
    }

    /// Returns a warning for each scenario step that had no effect in any of the scenario's Kafka releases. Such a step
    /// normally fails the run. It is only a warning if the scenario still reproduces the property violation or data
    /// loss that its file expects.
    pub fn warnings(&self) -> Vec<String> {
        let steps = self
            .only_elsewhere
            .iter()
            .filter(|step| step.instead.last().is_some_and(|why| why == ONLY_A_WARNING));
        steps
            .map(|Unmet { place: file_and_line, what: problem, .. }| {
                format!(
                    "warning: {file_and_line}: {problem}; {why_not_an_error}",
                    why_not_an_error = ONLY_A_WARNING
                )
            })
            .collect()
    }
}

/// A condition of a scenario that was not met, such as the condition of an `expect` or `run_until` step.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Unmet {
    /// A description of the scenario condition that was not met.
    pub what: String,
    /// Lines of text that explain an unmet scenario condition by describing the actual state of the cluster.
    pub instead: Vec<String>,
    /// The location in the scenario file of the step whose condition was not met, as `file:line:column`.
    pub place: String,
}

impl fmt::Display for Unmet {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.place, self.what)?;
        self.instead.iter().try_for_each(|observed_state| write!(f, "\n  actual: {observed_state}"))
    }
}

/// A run that was aborted because a scenario step could not be executed when the run reached it.
pub struct Aborted {
    /// The error that aborted the run, and the location in the scenario file of the step that caused it.
    pub problem: Problem,
    /// The Kafka release in which the scenario ran.
    pub era: Era,
    /// The seed of the run.
    pub seed: u64,
    /// The simulated cluster at the time of the abort, with the recorded events.
    pub world: World,
}

impl Aborted {
    /// Returns the error that aborted the run, with an added line that gives the virtual time, Kafka release and seed.
    fn in_full(&self) -> Problem {
        let Aborted { problem, era: release, seed, world } = self;
        problem.clone().help(format!(
            "the run was aborted at {time} ms in Kafka {release}, seed {seed}",
            time = world.now().millis()
        ))
    }
}

impl fmt::Debug for Aborted {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

impl fmt::Display for Aborted {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(&self.in_full(), f)
    }
}

impl std::error::Error for Aborted {}

impl From<Box<Aborted>> for Problem {
    fn from(aborted: Box<Aborted>) -> Problem {
        aborted.in_full()
    }
}

/// Returns the figures by which runs are compared, for a run whose [`Experience`] is already computed.
pub fn numbers(result: &RunResult, experience: &Experience) -> Vec<(&'static str, u64)> {
    let (duplicates, disorder) = result.world.checks.accounts().duplicates_and_disorder();
    let mut numbers = result.figures.numbers(experience.stuck);
    numbers.extend(experience.numbers());
    numbers.extend([("duplicates", duplicates), ("records out of order", disorder)]);
    numbers
}
