//! Finds out what a failure depends on, by rerunning the failing test case with one difference at a time.
//!
//! First, the test case is rerun once with each behaviour change of a later Kafka release, in release order. Then it is
//! rerun once without each step of the scenario. Steps that only let time pass are never removed, because the following
//! steps would then just run too early. Last, it is rerun without each field of the cluster that limits its
//! capacity. The results leave out the reruns for which no time was left.

use crate::input::edit::without;
use kafka::collections::Collect;
use simulator::causes::case::Case;
use simulator::causes::change::{Change, later};
use simulator::causes::executor::Executor;
use simulator::causes::failure::Failure;
use simulator::causes::purpose::Purpose;
use simulator::causes::rerun::{RerunOutcome, Reruns};
use simulator::language::grammar::step::{Kind, Step};
use simulator::runner::Copies;
use std::collections::BTreeSet;

/// The outcome of rerunning a failing test case with one behaviour change of a later Kafka release applied.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Ruled {
    /// The behaviour change of a later Kafka release that was applied for the rerun.
    pub change: Change,
    /// Whether the test case still fails with `change` applied. `None` if the case cannot run with that change.
    pub breaks: Option<bool>,
}

/// The result of rerunning a test case with one step removed.
#[derive(Clone, PartialEq, Debug)]
pub struct Spared {
    /// The index of the scenario step that was removed to test whether the failure still occurs without that step.
    pub index: usize,
    /// The scenario step that was removed to test whether the failure still occurs without that step.
    pub step: Step,
    /// Whether the test case still fails, or `None` if it cannot be run without the step.
    pub breaks: Option<bool>,
    /// The other failures of the rerun, if it does not have this one and they are known.
    pub remaining: Option<Vec<Failure>>,
}

/// Reruns the test case once for each behaviour that a later Kafka release changes, with only that change applied.
pub fn rules<C: Executor>(case: &Case, failure: &Failure, reruns: Reruns<'_>, executor: &C) -> Vec<Ruled> {
    let changes = later(case);
    let rerun = |index: usize| {
        let change = changes[index].clone();
        let outcome = reruns.outcome(&case.with(&[change.as_override()]), failure)?;
        Some(Ruled { change, breaks: outcome.breaks() })
    };
    executor.all(changes.len(), &rerun).into_iter().flatten().collect()
}

/// Reruns the test case once for each step, with that step removed. Steps that only let time pass are never removed.
/// Nor is the traffic, unless `is_thorough` or the failure is a lack of progress.
pub fn steps<C: Executor>(
    case: &Case,
    failure: &Failure,
    reruns: Reruns<'_>,
    is_thorough: bool,
    copies: &Copies,
    executor: &C,
) -> Vec<Spared> {
    let removes_traffic = is_thorough || failure.is_of_liveness();
    let rerun = |index: usize| {
        let step = &case.plan.steps[index];
        let is_traffic = step.kind() == Kind::Application && Purpose::of(step) == Purpose::Background;
        if step.kind() == Kind::Time || is_traffic && !removes_traffic || reruns.limit.is_reached() {
            return None;
        }
        let outcome = reruns.outcome_of_late_change(&without_step(case, index), failure, index, copies)?;
        Some(Spared {
            index,
            step: step.clone(),
            breaks: outcome.breaks(),
            remaining: outcome.into_remaining(),
        })
    };
    executor.all(case.plan.steps.len(), &rerun).into_iter().flatten().collect()
}

/// The result of rerunning a test case without a field of its cluster.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct WithoutField {
    /// The field: `machines`, `application` or `network.bandwidth`.
    pub field: &'static str,
    /// The result of the rerun.
    pub outcome: RerunOutcome,
}

/// Reruns the test case once without each field of its cluster that limits its capacity.
pub fn fields(case: &Case, failure: &Failure, reruns: Reruns<'_>) -> Vec<WithoutField> {
    let changed = ["machines", "application", "network.bandwidth"]
        .map(|field| (field, WithoutField::case(field, case)));
    let rerun = |(field, case)| Some(WithoutField { field, outcome: reruns.outcome(&case, failure)? });
    changed.into_iter().filter(|(_, changed)| changed != case).filter_map(rerun).collect()
}

impl WithoutField {
    /// Returns a test case without a field of its cluster.
    pub(super) fn case(field: &str, case: &Case) -> Case {
        let mut case = case.clone();
        match field {
            "machines" => case.plan.cluster.machines.0.clear(),
            "application" => case.plan.cluster.application.0.clear(),
            _ => case.plan.cluster.network.bandwidth = None,
        }
        case
    }
}

/// Returns a test case without the step at `index`. If that makes the scenario invalid, the later steps that refer to a
/// record, topic or message filter of the removed step are removed too.
fn without_step(case: &Case, index: usize) -> Case {
    let mut case = case.clone();
    let step = case.plan.steps.remove(index);
    if case.ready().is_err() {
        let (named, later_steps) = (named(&step), case.plan.steps.split_off(index));
        case.plan.steps.extend(without(&later_steps, &|name| named.contains(&name)));
    }
    case
}

/// Returns the names of the records, topics and message filters that a scenario step defines. Other steps can refer to
/// these names.
pub(super) fn named(step: &Step) -> Vec<&str> {
    let mut names: Vec<&str> = Vec::new();
    match step {
        Step::Produce(produce) => names.extend(produce.named().map(String::as_str)),
        Step::Hold(messages) | Step::Drop(messages) => names.extend(messages.name.as_deref()),
        Step::Delay(delay) => names.extend(delay.name.as_deref()),
        Step::CreateTopic(create) => names.push(&create.topic),
        _ => {}
    }
    names
}

/// Returns the indexes of all steps except those that the failure is known not to need, even when its redundant faults
/// are gone. If either of two faults is enough for the failure, neither is needed, but the result has the earlier
/// one.
pub fn sufficient(
    case: &Case,
    failure: &Failure,
    reruns: Reruns<'_>,
    spared: &[Spared],
    copies: &Copies,
) -> BTreeSet<usize> {
    let mut indexes: BTreeSet<usize> = (0..case.plan.steps.len()).collect_btree_set();
    let mut reduced = case.clone();
    // Faults are removed from last to first, so the indexes of the remaining candidates do not change.
    for needless in spared.iter().rev().filter(|spared| spared.breaks == Some(true)) {
        if simulator::causes::slice::is_fault(&needless.step) {
            let candidate = without_step(&reduced, needless.index);
            match reruns.outcome_of_late_change(&candidate, failure, needless.index, copies) {
                Some(RerunOutcome::Fails) => reduced = candidate,
                Some(RerunOutcome::Prevented { .. } | RerunOutcome::Impossible) => continue,
                None => {}
            }
        }
        indexes.remove(&needless.index);
    }
    indexes
}
