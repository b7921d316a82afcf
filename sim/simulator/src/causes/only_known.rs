//! Checks whether a randomly generated scenario fails only because of known, unfixed Kafka bugs ([`super::known`]).
//! Trial's own randomized tests report a failure of that kind, but still pass.
//!
//! Finding the causes of a failure ([`super::attribution`]) takes many reruns. As a shortcut, the scenario is first
//! rerun once with the behaviour of the newest Kafka release. If that rerun passes, the failure is not due only to
//! unfixed bugs, and the randomized test fails without further analysis.

use super::attribution::{Attribution, causes};
use super::case::Case;
use super::change::{later, overrides, up_to_date};
use super::failure::{BUDGET, NEVER_ENDS};
use super::fixing_changes::Cause;
use super::search::Judge;
use crate::simulation::World;

impl Attribution {
    /// Returns whether every failure of the test run was traced to a known Kafka bug that no release fixes. Returns
    /// `false` if a failure has no identified cause, or has a cause that a later release fixes.
    pub fn is_only_known(&self) -> bool {
        self.is_complete() && self.causes().iter().all(|cause| matches!(cause, Cause::Known(_)))
    }
}

/// Finds out why a randomly generated test case fails. The caller can then check whether all causes are known, unfixed
/// Kafka bugs. `fails_by` holds the names of the failures.
///
/// Returns `None` if Kafka has fixed the failure, that is, if the case passes with the newest release's behaviour.
pub fn unless_fixed(case: &Case, fails_by: &[&'static str], judge: Judge<'_>) -> Option<Attribution> {
    let changes = later(case);
    if !changes.is_empty() && holds(&case.with(&overrides(&up_to_date(case, &changes))), fails_by, judge) {
        return None;
    }
    Some(causes(case, fails_by, judge))
}

/// Returns whether a test case runs to its end without any of the failures in `fails_by`.
fn holds(case: &Case, fails_by: &[&'static str], judge: Judge<'_>) -> bool {
    let mut known = 0;
    let mut onlooker = |world: &World| {
        let violations = world.checks.violations();
        let is_broken = violations[known..].iter().any(|violation| fails_by.contains(&violation.property));
        known = violations.len();
        !is_broken
    };
    let Some(gone) = case.watched(BUDGET, &mut onlooker) else { return false };
    let names = judge(&gone.result);
    !names.iter().any(|name| *name == NEVER_ENDS || fails_by.contains(name))
}
