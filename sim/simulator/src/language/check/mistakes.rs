//! Finds several invalid steps of a scenario, so that the user sees them all at once.
//!
//! After each error, the invalid step is removed from a copy of the scenario, and the copy is checked again.

use crate::language::grammar::file::Scenario;
use crate::language::grammar::step::Step;
use crate::language::grammar::words::Span;
use crate::language::syntax::problem::Found;
use crate::language::syntax::source::{Path, Segment};
use kafka::time::Micros;

/// The maximum number of errors that are reported for one file.
pub const MOST: usize = 10;

/// Collects several validation errors of a scenario file, so that they can be reported together. `check` finds only one
/// error at a time. After each error, this function therefore removes the invalid step and calls `check` again.
pub fn all(
    mut scenario: Scenario,
    first: Found,
    check: impl Fn(&Scenario) -> Result<(), Found>,
) -> Vec<Found> {
    let mut found = vec![first];
    while found.len() < MOST && leave_out(&mut scenario, &found[found.len() - 1].0) {
        match check(&scenario) {
            Err(next) => found.push(next),
            Ok(()) => break,
        }
    }
    found
}

/// Replaces the invalid scenario step at `path` with a step that does nothing. Validation can then continue and find
/// further errors. Returns whether the step was replaced.
fn leave_out(scenario: &mut Scenario, path: &Path) -> bool {
    let [Segment::Key(steps), Segment::Index(index), ..] = path.segments() else { return false };
    let Some(step) = scenario.steps.get_mut(*index).filter(|_| steps == "steps") else { return false };
    // Keep an invalid `ask` or `answer` step in the scenario. Every `ask` needs a matching `answer`, so removing one of
    // the pair would produce a false error about the other.
    if matches!(step, Step::Ask(_) | Step::Answer(_)) {
        return false;
    }
    *step = Step::RunFor(Span(Micros::ZERO));
    true
}
