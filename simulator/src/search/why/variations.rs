//! Finds out what a failure depends on, by rerunning the failing test case with one difference at a time.
//!
//! First, the test case is rerun once with each behaviour change of a later Kafka release, in release order. Then it is
//! rerun once without each step of the scenario. Steps that only let time pass are never removed, because the following
//! steps would then just run too early. Last, it is rerun without the cluster's `machines`, and without its
//! `application`.

use super::case::Case;
use super::change::{Change, later};
use super::executor::Executor;
use super::failure::Failure;
use crate::scenarios::edit::without;
use crate::scenarios::run::Budget;
use crate::scenarios::step::{Kind, Step};
use kafka::collections::Collect;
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
}

/// Reruns the test case once for each behaviour that a later Kafka release changes, with only that change applied.
pub fn rules<C: Executor>(case: &Case, failure: &Failure, budget: Budget, executor: &C) -> Vec<Ruled> {
    let changes = later(case);
    let breaks = executor
        .all(changes.len(), &|index| case.with(&[changes[index].as_override()]).fails(failure, budget));
    changes.into_iter().zip(breaks).map(|(change, breaks)| Ruled { change, breaks }).collect()
}

/// Reruns the test case once for each step, with that step removed. Steps that only let time pass are never removed.
pub fn steps<C: Executor>(case: &Case, failure: &Failure, budget: Budget, executor: &C) -> Vec<Spared> {
    let all: Vec<(usize, &Step)> = case.plan.steps.iter().enumerate().collect();
    let left_out: Vec<&(usize, &Step)> = all.iter().filter(|(_, step)| step.kind() != Kind::Time).collect();
    let breaks =
        executor.all(left_out.len(), &|place| without_step(case, left_out[place].0).fails(failure, budget));
    let spared = left_out.into_iter().zip(breaks);
    spared.map(|((index, step), breaks)| Spared { index: *index, step: (*step).clone(), breaks }).collect()
}

/// The result of rerunning a test case without a field of its cluster.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct WithoutField {
    /// The field: `machines` or `application`.
    pub field: &'static str,
    /// Whether the test case still fails, or `None` if it cannot be run without the field.
    pub breaks: Option<bool>,
}

/// Reruns the test case once without each of the fields `machines` and `application` that its cluster has.
#[cfg(feature = "cli")]
pub fn fields(case: &Case, failure: &Failure, budget: Budget) -> Vec<WithoutField> {
    let (mut unlimited, mut plain) = (case.clone(), case.clone());
    unlimited.plan.cluster.machines.0.clear();
    plain.plan.cluster.application.0.clear();
    let changed = [("machines", unlimited), ("application", plain)].into_iter().filter(|(_, it)| it != case);
    changed.map(|(field, case)| WithoutField { field, breaks: case.fails(failure, budget) }).collect()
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
fn named(step: &Step) -> Vec<&str> {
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

/// Returns the indexes of the scenario steps that are needed to reproduce a failure. A step is needed if, without it,
/// the test case does not fail or cannot be run.
pub fn needed(spared: &[Spared]) -> BTreeSet<usize> {
    spared.iter().filter(|spared| spared.breaks != Some(true)).map(|spared| spared.index).collect_set()
}

/// Returns the indexes of the [`needed`] steps, and of the faults that the failure needs when its redundant faults are
/// gone. If either of two faults is enough for the failure, neither is needed, but the result has the earlier one.
#[cfg(feature = "cli")]
pub fn sufficient(case: &Case, failure: &Failure, budget: Budget, spared: &[Spared]) -> BTreeSet<usize> {
    let (mut indexes, mut reduced) = (needed(spared), case.clone());
    // Faults are removed from last to first, so the indexes of the remaining candidates do not change.
    for fault in spared
        .iter()
        .rev()
        .filter(|spared| spared.breaks == Some(true) && super::slice::is_fault(&spared.step))
    {
        let candidate = without_step(&reduced, fault.index);
        if candidate.fails(failure, budget) == Some(true) {
            reduced = candidate;
        } else {
            indexes.insert(fault.index);
        }
    }
    indexes
}
