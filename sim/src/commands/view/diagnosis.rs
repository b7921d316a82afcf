//! The cause of a run's violation and its fix, as `trial why` finds them, for the page of that run.

use crate::commands::subject::Subject;
use serde_json::{Value, json};
use simulator::causes::case::Case;
use simulator::causes::explain::sentences;
use simulator::causes::failing_run::FailingRun;
use simulator::causes::failure::Failure;
use simulator::causes::finding::findings;
use simulator::causes::limit::Limit;
use simulator::causes::rerun::Reruns;
use simulator::language::check::validate::ValidScenario;
use simulator::language::grammar::step::Step;
use simulator::language::syntax::problem::Problem;
use simulator::runner::RunResult;

/// Returns the most severe violation of a run, unless the scenario tells its own story.
pub fn unexplained(ready: &ValidScenario, result: &RunResult) -> Option<Failure> {
    let narrates = |step: &Step| matches!(step, Step::Say(_) | Step::Ask(_) | Step::Show(_));
    let worst = Failure::in_verdict(result).into_iter().next();
    worst
        .filter(|worst| matches!(worst, Failure::Violates(_)) && !ready.scenario().steps.iter().any(narrates))
}

/// Searches for the cause of a violation, and returns the field `diagnosis` of the trace.
///
/// # Errors
/// If the scenario cannot be run again.
pub fn diagnosis(subject: &Subject, failure: &Failure, limit: Limit<'_>) -> Result<Value, Problem> {
    let case = subject.case();
    let run = FailingRun::record(&case)?;
    let reruns = Reruns { budget: Case::budget(run.result().events), limit };
    let finding = findings(&run, std::slice::from_ref(failure), reruns, false).remove(0);
    let performed = finding.fix.as_ref().and_then(|fix| fix.performed.as_ref());
    let mut losses = Failure::in_verdict(run.result());
    losses.retain(|other| matches!(other, Failure::Loses(_)));
    Ok(json!({
        "property": failure.name(),
        "cause": sentences(&finding, case.release),
        "event": performed.map(|it| json!({ "at_us": it.at.0, "who": it.who, "text": it.text })),
        "allowed_losses": Value::from_iter(losses.iter().map(Failure::name)),
    }))
}
