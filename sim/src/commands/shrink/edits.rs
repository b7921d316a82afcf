//! The parts of a scenario that several passes of the shrinker read or change.

use simulator::language::grammar::condition::Condition;
use simulator::language::grammar::file::Scenario;
use simulator::language::grammar::step::{RunUntil, Step, When};

/// Returns a copy of a scenario with another step at `index`.
pub(super) fn with_step(plan: &Scenario, index: usize, step: Step) -> Scenario {
    let mut changed = plan.clone();
    changed.steps[index] = step;
    changed
}

pub(super) fn wait_for(condition: Condition) -> Step {
    Step::RunUntil(RunUntil { condition, within: None })
}

/// Returns the steps that do in the foreground what a `when` step does in the background.
pub(super) fn in_sequence(when: &When) -> Vec<Step> {
    let mut steps = vec![wait_for(when.condition.clone())];
    steps.extend(when.after.map(Step::RunFor));
    steps.extend_from_slice(&when.steps);
    steps
}

/// Returns the explicit values of the records that the steps send, in their order.
pub(super) fn record_names(steps: &[Step]) -> Vec<String> {
    let of_step = |step: &Step| match step {
        Step::Produce(produce) => produce.named().cloned().collect(),
        Step::When(when) => record_names(&when.steps),
        _ => Vec::new(),
    };
    steps.iter().flat_map(of_step).collect()
}
