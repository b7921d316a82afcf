//! Decides whether a run may pass although a scenario step had no effect, or an expected event did not occur. A step or
//! an event may matter only in some Kafka releases, so the scenario is rerun in the other releases that its file lists.

use super::compare::fits;
use super::{Budget, RunResult, Unmet, run_within};
use crate::language::check::effects::ONLY_A_WARNING;
use crate::language::check::validate::ValidScenario;
use kafka::era::Era;

/// Removes from `result` the failures that are acceptable, rerunning the scenario in other Kafka releases where
/// necessary. These failures are acceptable:
///
/// - A step had no effect, but has one in another release that the scenario file lists.
/// - A step had no effect, but the scenario still reproduces the property violation or record loss that it expects.
/// - An event that the file requires did not occur, but all required events occur in another listed release.
pub(super) fn check_other_eras(ready: &ValidScenario, era: &Era, seed: u64, result: &mut RunResult) {
    excuse_by_other_eras(ready, era, seed, result);
    warn_if_violated(ready, era, seed, result);
    if !result.unseen.is_empty() && is_seen_elsewhere(ready, era, seed) {
        result.unseen.clear();
    }
}

/// Tolerates a scenario step without effect if the step has an effect in another of the file's Kafka releases. Such a
/// step would normally fail the run, but some steps are needed only in certain releases. The report of the run still
/// lists the tolerated steps.
fn excuse_by_other_eras(ready: &ValidScenario, era: &Era, seed: u64, result: &mut RunResult) {
    let others = ready.eras.iter().filter(|other| result.in_vain && other.release != era.release);
    for other in others.collect::<Vec<_>>() {
        let Ok(there) = run_within(ready, other, seed, false, Budget::default()) else { continue };
        if there.unmet.is_none() || there.in_vain {
            let has_no_effect =
                |unmet: &Unmet| there.not_reached.iter().any(|also| also.place == unmet.place);
            let (still, forgiven) =
                std::mem::take(&mut result.not_reached).into_iter().partition(has_no_effect);
            result.not_reached = still;
            result.only_elsewhere.extend::<Vec<Unmet>>(forgiven);
        }
        if result.not_reached.is_empty() {
            result.in_vain = false;
            break;
        }
    }
    if result.unmet.is_some() && (result.in_vain || result.not_reached.is_empty()) {
        result.unmet = result.not_reached.first().cloned();
    }
}

/// Reports scenario steps without effect as warnings instead of failures, if the scenario still tests something. That
/// is the case if it reproduces the property violation or record loss that its file expects.
///
/// The file may expect no violation or loss in the Kafka release `era`. The scenario is then rerun in the releases in
/// which the file does expect one. Reproducing it in one release is enough.
fn warn_if_violated(ready: &ValidScenario, era: &Era, seed: u64, result: &mut RunResult) {
    if !result.in_vain {
        return;
    }
    let is_violated = match ready.verdict(era).filter(|verdict| !verdict.holds()) {
        Some(verdict) => fits(verdict, &result.verdict),
        None => is_violated_as_written(ready, seed),
    };
    if is_violated {
        (result.unmet, result.in_vain) = (None, false);
        for mut step in std::mem::take(&mut result.not_reached) {
            step.instead.push(ONLY_A_WARNING.to_owned());
            result.only_elsewhere.push(step);
        }
    }
}

/// Returns whether the scenario reproduces its expected failure (a property violation or a record loss) in at least one
/// Kafka release. To find out, runs the scenario in the releases for which its file expects a failure. Only a run that
/// reaches the end of the scenario counts.
pub(crate) fn is_violated_as_written(ready: &ValidScenario, seed: u64) -> bool {
    ready.eras.iter().any(|era| {
        let Some(verdict) = ready.verdict(era).filter(|verdict| !verdict.holds()) else { return false };
        let result = run_within(ready, era, seed, false, Budget::default());
        result
            .is_ok_and(|result| (result.unmet.is_none() || result.in_vain) && fits(verdict, &result.verdict))
    })
}

/// Returns whether the events that the scenario file requires (key `expect_notes`) all occur in some other Kafka
/// release that the file lists. Reruns the scenario in those releases to find out.
///
/// Always returns false if the file names the release in which the events must occur (key `story_release`).
fn is_seen_elsewhere(ready: &ValidScenario, era: &Era, seed: u64) -> bool {
    let scenario = ready.scenario();
    let mut others = ready.eras.iter().filter(|other| other.release != era.release);
    scenario.story_release.is_none()
        && others.any(|other| {
            let run = run_within(ready, other, seed, true, Budget::default());
            let noted = run.as_ref().map(|result| result.world.recorder.noted());
            noted.is_ok_and(|noted| scenario.expect_notes.iter().all(|fact| noted.contains(fact.as_str())))
        })
}
