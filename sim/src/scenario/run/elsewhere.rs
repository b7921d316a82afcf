//! Reruns a scenario in its other Kafka releases when, in this release, a step had no effect or an expected event did
//! not occur.

use super::{Budget, RunResult, Unmet, run_within};
use crate::scenario::compare::fits;
use crate::scenario::validate::ValidScenario;
use kafka::era::Era;

/// The message that explains why a scenario step without effect causes a warning instead of a failure. It is the last
/// line of [`Unmet::instead`] for such a step.
pub(in crate::scenario) const ONLY_A_WARNING: &str = "the scenario still produces its expected violation";

/// Removes from `result` the reports of steps without effect and of missing events, if runs in the scenario's other
/// releases show that they are not mistakes.
pub(super) fn check_other_eras(ready: &ValidScenario, era: &Era, seed: u64, result: &mut RunResult) {
    excuse_by_other_eras(ready, era, seed, result);
    warn_if_violated(ready, era, seed, result);
    if !result.unseen.is_empty() && is_seen_elsewhere(ready, era, seed) {
        result.unseen.clear();
    }
}

/// Accepts steps that had no effect in this release but have one in another release listed in `verdicts`. For example,
/// a step that guards against the behaviour of some releases has no effect in the others. The report of the run still
/// lists such steps.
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

/// Reports steps without effect as warnings instead of failures, if the run violates a property as the scenario file
/// expects. That violation shows that the scenario does test something. If the file expects no violation in this
/// release, an expected violation in another release also counts.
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
        for mut idle in std::mem::take(&mut result.not_reached) {
            idle.instead.push(ONLY_A_WARNING.to_owned());
            result.only_elsewhere.push(idle);
        }
    }
}

/// Returns whether, in any release for which the file expects a violation or a loss, the scenario runs to its end with
/// that result.
pub(in crate::scenario) fn is_violated_as_written(ready: &ValidScenario, seed: u64) -> bool {
    ready.eras.iter().any(|era| {
        let Some(verdict) = ready.verdict(era).filter(|verdict| !verdict.holds()) else { return false };
        let result = run_within(ready, era, seed, false, Budget::default());
        result
            .is_ok_and(|result| (result.unmet.is_none() || result.in_vain) && fits(verdict, &result.verdict))
    })
}

/// Returns whether all the events that the scenario file requires (`sees`) occur in another of its Kafka releases.
/// Always false if the file names the release in which they must occur (`told`).
fn is_seen_elsewhere(ready: &ValidScenario, era: &Era, seed: u64) -> bool {
    let scenario = ready.scenario();
    let mut others = ready.eras.iter().filter(|other| other.release != era.release);
    scenario.told.is_none()
        && others.any(|other| {
            let run = run_within(ready, other, seed, true, Budget::default());
            let noted = run.as_ref().map(|result| result.world.recorder.noted());
            noted.is_ok_and(|noted| scenario.sees.iter().all(|fact| noted.contains(fact.as_str())))
        })
}
