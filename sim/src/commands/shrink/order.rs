//! What the shrinker is asked to do, and what it returns.

use kafka::era::Era;
use simulator::causes::case::Case;
use simulator::causes::explain::of_scenario_cause;
use simulator::causes::failure::Failure;
use simulator::causes::fixing_changes::Reason;
use simulator::causes::scenario_causes::ScenarioCause;
use simulator::language::check::validate::ValidScenario;
use simulator::language::grammar::file::{Scenario, executed_steps};

/// The progress of the shrinker.
#[derive(Clone, Debug)]
pub struct Progress {
    /// The name of the shrinker pass that is running.
    pub pass: &'static str,
    /// The number of candidate scenarios that the shrinker has tried so far.
    pub tries: u64,
    /// The number of steps in the scenario that the shrinker has produced so far.
    pub steps: usize,
}

/// Counts the parts of a scenario that the result should not have, such as the steps that real Kafka cannot play.
pub(crate) type CountUnwanted = fn(&ValidScenario, &Era) -> usize;

/// The input and the limits for the shrinker.
pub struct Order<'a> {
    /// The failing test case to shrink.
    pub case: Case,
    /// The failure that the scenario must still have after shrinking. If `None`, that is the most severe
    /// violation or loss.
    pub failure: Option<Failure>,
    /// The maximum number of candidate scenarios that the shrinker tries.
    pub most_tries: u64,
    /// A callback that receives the shrinker's progress reports. It returns false to stop shrinking.
    pub go_on: &'a mut (dyn FnMut(&Progress) -> bool + Send + Sync),
}

/// The result of shrinking, which reduces a failing scenario to a minimal scenario that fails for the same reason.
#[derive(Clone, Debug)]
pub struct Shrunk {
    /// The shrunk scenario, with its title, remarks and expected results (`verdicts`).
    pub scenario: Scenario,
    /// The minimal failing test case (steps, release and seed) that the shrinker found. The field `scenario` is made
    /// from it by adding a title, remarks and expected results.
    pub case: Case,
    /// The failure that the shrunk scenario has.
    pub failure: Failure,
    /// The cause of the failure, if one was found.
    pub reason: Reason,
    /// The settings, applications and steps with which Kafka permits the failure by design.
    pub scenario_causes: Vec<ScenarioCause>,
    /// The number of candidate scenarios that the shrinker tried.
    pub tries: u64,
    /// How much work the shrinker saved by resuming runs from simulation snapshots: the number of simulator events
    /// skipped, and the number actually simulated.
    pub saved: (u64, u64),
    /// The number of tested seeds with which the shrunk scenario fails as expected in the failing Kafka release.
    pub seeds: u64,
    /// The number of seeds, starting at seed 0, with which the shrunk scenario was tested. It is [`SEEDS`], or
    /// [`FEW_SEEDS`] if shrinking was stopped early.
    pub of_seeds: u64,
    /// Whether shrinking was stopped before all simplifications had been tried.
    pub cut_short: bool,
}

impl Shrunk {
    /// Returns a two-line summary of the shrunk scenario and its failure. `before` is the number of steps that the
    /// scenario had before shrinking.
    pub fn in_words(&self, before: usize) -> Vec<String> {
        let Shrunk { scenario, case, failure, reason, .. } = self;
        let reproducibility = match (self.seeds, self.of_seeds) {
            (seeds, all) if seeds == all => {
                format!("the failure occurs with every seed from 0 to {last_seed}", last_seed = all - 1)
            }
            (failing, tested) => {
                format!("the failure depends on the seed: {failing} of {tested} seeds fail this way")
            }
        };
        let scenario_cause = self.scenario_causes.first().filter(|cause| match reason.fix() {
            Some(fix) => fix.unidentified_release().is_some() && cause.changed_default.is_some(),
            None => true,
        });
        vec![
            format!(
                "{failure} in {release}: shrunk to {step_count} steps from {original_step_count}; {reproducibility}",
                release = case.release,
                step_count = executed_steps(scenario),
                original_step_count = before,
            ),
            match (failure, reason, scenario_cause) {
                (_, _, Some(cause)) => of_scenario_cause(cause, case.release),
                (Failure::Loses(loss), Reason::Unattributed(_), None) => {
                    format!("losing records is expected with {}", loss.name())
                }
                (
                    Failure::Expects(_) | Failure::NotReached(_) | Failure::Damage(_),
                    Reason::Unattributed(_),
                    None,
                ) => "`trial run` fails on the shrunk scenario until the cause is removed".to_owned(),
                _ => reason.to_string(),
            },
        ]
    }
}

/// The number of seeds with which the shrunk scenario is tested.
pub const SEEDS: u64 = 100;

/// The number of seeds with which the shrunk scenario is tested if shrinking was stopped early.
pub const FEW_SEEDS: u64 = 20;
