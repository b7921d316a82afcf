//! A possible cause in the scenario, and the reruns that test it.

use super::adjustment::{Adjustment, adjusted};
use super::defaults::ChangedDefault;
use crate::base::damage::Damage;
use crate::causes::failing_run::FailingRun;
use crate::causes::failure::Failure;
use crate::causes::rerun::Reruns;
use crate::runner::RunResult;
use kafka::time::Micros;

/// A `send()` that has waited for less than this at the end of a run may merely be on its way.
const OVERDUE: Micros = Micros::from_millis(1_000);

/// Something in the scenario that makes the failure possible.
#[derive(Clone, PartialEq, Debug)]
pub struct ScenarioCause {
    /// Sentences that say how it leads to the failure.
    pub explanation: String,
    /// The default of the setting, if the scenario relies on it and other releases have another.
    pub changed_default: Option<ChangedDefault>,
    /// The changes with which the failure did not occur. There is at least one.
    pub remedies: Vec<Remedy>,
}

/// A change of the scenario that prevents a failure, and the result of the run with it.
#[derive(Clone, PartialEq, Debug)]
pub struct Remedy {
    /// The parts of the change.
    pub adjustments: Vec<Adjustment>,
    /// The violations and losses of the changed run.
    pub remaining: Vec<Failure>,
    /// The number of records whose `send()` fails or has no result, beyond those of the failing run.
    pub more_unacknowledged: u64,
    /// The longest time that a `send()` waits for its result, if that is much longer than in the failing run.
    pub longer_wait: Option<Micros>,
    /// Whether a partition ends without a leader although it has one at the end of the failing run.
    pub leaves_partition_offline: bool,
}

/// A possible cause that has not been tested.
pub(super) struct Suspect {
    pub explanation: String,
    pub changed_default: Option<ChangedDefault>,
    /// The changes to try. A change that extends another one comes after it.
    pub changes: Vec<Vec<Adjustment>>,
}

impl Suspect {
    pub fn new(explanation: String, changes: Vec<Vec<Adjustment>>) -> Suspect {
        Suspect { explanation, changed_default: None, changes }
    }

    /// Reruns the scenario with each change. Returns `None` if none of them prevents the failure.
    pub fn test(self, run: &FailingRun<'_>, failure: &Failure, reruns: Reruns<'_>) -> Option<ScenarioCause> {
        let mut remedies: Vec<Remedy> = Vec::new();
        for change in self.changes {
            let is_part_of_it = |remedy: &Remedy| remedy.adjustments.iter().all(|own| change.contains(own));
            if !change.is_empty() && !remedies.iter().any(is_part_of_it) {
                remedies.extend(remedy(run, failure, change, reruns));
            }
        }
        let Suspect { explanation, changed_default, .. } = self;
        (!remedies.is_empty()).then_some(ScenarioCause { explanation, changed_default, remedies })
    }
}

/// Reruns the scenario with a change. Returns `None` unless that prevents the failure.
fn remedy(
    run: &FailingRun<'_>,
    failure: &Failure,
    adjustments: Vec<Adjustment>,
    reruns: Reruns<'_>,
) -> Option<Remedy> {
    let before = run.result();
    let after = reruns.finish(&adjusted(run.case, &adjustments)?, false)?;
    if failure.is_in(&after) || is_only_hidden(failure, before, &after) {
        return None;
    }
    let longest_wait = |result: &RunResult| result.longest_wait.map_or(Micros::ZERO, |(_, wait)| wait);
    let offline_before = &before.figures.left_leaderless;
    Some(Remedy {
        adjustments,
        remaining: Failure::in_verdict(&after),
        more_unacknowledged: unacknowledged(&after).saturating_sub(unacknowledged(before)),
        longer_wait: Some(longest_wait(&after)).filter(|wait| *wait >= longest_wait(before) + OVERDUE),
        leaves_partition_offline: after.figures.left_leaderless.iter().any(|it| !offline_before.contains(it)),
    })
}

/// Returns the number of records whose `send()` has failed, or has long been without a result when the run ends.
fn unacknowledged(result: &RunResult) -> u64 {
    let overdue = result.world.checks.ledger.open().filter(|send| send.waited(result.ended) >= OVERDUE);
    result.figures.failed() + overdue.map(|send| send.count as u64).sum::<u64>()
}

/// Returns whether the changed run has the same harm as the failing run, although it does not have that failure.
fn is_only_hidden(failure: &Failure, before: &RunResult, after: &RunResult) -> bool {
    match failure {
        // With other settings, the loss of the same records has another name, or is a violation.
        Failure::Loses(loss) => {
            let is_allowed_by_it = |allowed_by: Option<&str>| allowed_by == Some(loss.name());
            let of_others = before.audit.losses().filter(|(_, allowed_by)| !is_allowed_by_it(*allowed_by));
            let of_others: u64 = of_others.map(|(record, _)| record.count).sum();
            after.audit.losses().map(|(record, _)| record.count).sum::<u64>() > of_others
        }
        // With a long timeout, the run can end before the third fetch has failed.
        Failure::Violates("fetch-progress") => after.figures.read <= before.figures.read,
        // With a longer timeout, a send that has failed is merely still waiting.
        Failure::Damage(Damage::FailedSends) => after.figures.written <= before.figures.written,
        Failure::Violates(_) | Failure::Expects(_) | Failure::NotReached(_) | Failure::Damage(_) => false,
    }
}
