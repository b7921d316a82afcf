//! The changes to a scenario that can fix the order of its messages and steps:
//!
//! - A `hold` keeps back a kind of message that arrives too early in a passing run, and does not in the failing one.
//! - A wait begins with a condition, so that the next step follows an event and not the clock.
//! - A wait is added or becomes longer, so that the messages before a step have arrived. A `hold` can keep back the
//!   others meanwhile.
//! - The steps of a `when` move into the sequence of the other steps.

use super::bench::Bench;
use super::edits::{in_sequence, wait_for, with_step};
use super::waits::in_whole_millis;
use super::{cluster, conditions};
use kafka::time::Micros;
use simulator::causes::arrivals::MessageKind;
use simulator::causes::executor::Executor;
use simulator::language::grammar::file::Scenario;
use simulator::language::grammar::step::Step;
use simulator::language::grammar::words::Span;
use std::collections::BTreeSet;
use std::ops::Range;

/// The number of passing runs that are compared with the failing one.
const COMPARED_RUNS: usize = 3;

/// This is enough for an exchange of messages on real Kafka, including a new connection and a fetch that waits.
pub(super) const MARGIN: Micros = Micros::from_millis(1_000);

/// The kinds of messages that arrive during each step.
type Arrivals = Vec<BTreeSet<MessageKind>>;

/// A copy of the scenario, in which the step at `index` is a new or changed wait.
pub(super) struct NewWait {
    plan: Scenario,
    index: usize,
}

/// Returns the copies of the current scenario that are cheap to find. It passes with the seeds in `passing`.
pub(super) fn single_changes<C: Executor>(
    bench: &Bench<'_, C>,
    passing: &[u64],
    anchored: &[NewWait],
) -> Vec<Scenario> {
    let plan = bench.plan();
    let mut candidates = [cluster::plainer(plan), with_steps_in_sequence(plan)].concat();
    let wanted = bench.arrivals(plan, plan.seed.unwrap_or(0));
    if let Some(wanted) = &wanted {
        candidates.extend(with_holds(bench, plan, wanted, passing, None));
    }
    for longer in longer_waits(plan) {
        if let Some(wanted) = &wanted {
            candidates.extend(with_holds(bench, &longer.plan, wanted, passing, Some(longer.index)));
        }
        candidates.push(longer.plan);
    }
    let added = [Micros(MARGIN.0 / 10), MARGIN].into_iter().flat_map(|wait| added_waits(plan, wait));
    candidates.extend(anchored.iter().map(|new| new.plan.clone()));
    candidates.extend(added.map(|new| new.plan));
    candidates.extend(with_scaled_waits(plan));
    candidates
}

/// Returns copies with both a new wait and a hold, of which neither may help alone.
pub(super) fn waits_with_holds<C: Executor>(
    bench: &Bench<'_, C>,
    passing: &[u64],
    anchored: Vec<NewWait>,
) -> Vec<Scenario> {
    let own_seed = bench.plan().seed.unwrap_or(0);
    let mut candidates = Vec::new();
    for NewWait { plan, index } in added_waits(bench.plan(), MARGIN).into_iter().chain(anchored) {
        if bench.has_failure(&plan, own_seed)
            && let Some(wanted) = bench.arrivals(&plan, own_seed)
        {
            candidates.extend(with_holds(bench, &plan, &wanted, passing, None));
        }
        // The decisive request may be of a kind of which the failing run has harmless ones during the same wait.
        let Some(arrivals) = bench.arrivals(&plan, passing[0]) else { continue };
        for kind in arrivals[index].iter().filter(|kind| kind.is_request()) {
            candidates.push(with_hold(&plan, kind, index..index + 1));
        }
    }
    candidates
}

pub(super) fn with_wait(plan: &Scenario, index: usize, wait: Micros) -> Scenario {
    with_step(plan, index, Step::RunFor(Span(wait)))
}

/// Returns the index and the duration of each `run_for` step.
fn waits_of(plan: &Scenario) -> impl Iterator<Item = (usize, Micros)> {
    plan.steps.iter().enumerate().filter_map(|(index, step)| match step {
        Step::RunFor(Span(wait)) => Some((index, *wait)),
        _ => None,
    })
}

fn longer_waits(plan: &Scenario) -> Vec<NewWait> {
    let longer = |wait: Micros| in_whole_millis(wait + wait + MARGIN);
    waits_of(plan)
        .map(|(index, wait)| NewWait { plan: with_wait(plan, index, longer(wait)), index })
        .collect()
}

fn with_scaled_waits(plan: &Scenario) -> Vec<Scenario> {
    let mut candidates = Vec::new();
    for (index, wait) in waits_of(plan) {
        for percent in [25, 50, 80, 125, 200] {
            let scaled = in_whole_millis(Micros(wait.0 * percent / 100));
            if scaled > Micros::ZERO {
                candidates.push(with_wait(plan, index, scaled));
            }
        }
    }
    candidates
}

/// Returns a copy for each pair of steps without a `run_for` between them, and one for the end of the scenario.
fn added_waits(plan: &Scenario, wait: Micros) -> Vec<NewWait> {
    let is_wait = |index: usize| matches!(plan.steps.get(index), Some(Step::RunFor(_)));
    let mut all = Vec::new();
    for index in (1..=plan.steps.len()).filter(|index| !is_wait(index - 1) && !is_wait(*index)) {
        let mut separated = plan.clone();
        separated.steps.insert(index, Step::RunFor(Span(wait)));
        all.push(NewWait { plan: separated, index });
    }
    all
}

/// Returns copies in which one wait begins with a condition that becomes true during it. The wait of each ends when it
/// did, or right after the condition.
pub(super) fn anchored_waits<C: Executor>(bench: &Bench<'_, C>) -> Vec<NewWait> {
    let mut all = Vec::new();
    for (index, wait) in waits_of(bench.plan()) {
        // Conditions that become true together are equally good, and the first is the most readable.
        let mut delays = BTreeSet::new();
        for condition in conditions::becoming_true(bench, index) {
            let mut plan = with_step(bench.plan(), index, wait_for(condition));
            let Some(delay) = bench.duration_of(&plan, index) else { continue };
            if !delays.insert(delay) {
                continue;
            }
            all.push(NewWait { plan: plan.clone(), index });
            let rest = in_whole_millis(Micros(wait.0.saturating_sub(delay.0)));
            if rest > Micros::ZERO {
                plan.steps.insert(index + 1, Step::RunFor(Span(rest)));
                all.push(NewWait { plan, index });
            }
        }
    }
    all
}

/// Returns copies in which a `when` step is replaced by a wait for its condition and its steps, at the same place or at
/// a later one. Those steps then no longer race with the others.
fn with_steps_in_sequence(plan: &Scenario) -> Vec<Scenario> {
    let mut candidates = Vec::new();
    for (index, step) in plan.steps.iter().enumerate() {
        let Step::When(when) = step else { continue };
        for place in index..plan.steps.len() {
            let mut moved = plan.clone();
            moved.steps.remove(index);
            moved.steps.splice(place..place, in_sequence(when));
            candidates.push(moved);
        }
    }
    candidates
}

/// Returns copies of `plan` for each kind of message that a passing run of it has at a time when the `wanted` run has
/// none. With `during`, only the holds that last through that step are returned.
fn with_holds<C: Executor>(
    bench: &Bench<'_, C>,
    plan: &Scenario,
    wanted: &Arrivals,
    passing: &[u64],
    during: Option<usize>,
) -> Vec<Scenario> {
    let mut holds = BTreeSet::new();
    for seed in passing.iter().filter(|seed| !bench.has_failure(plan, **seed)).take(COMPARED_RUNS) {
        for (index, kinds) in bench.arrivals(plan, *seed).unwrap_or_default().iter().enumerate() {
            for kind in kinds.difference(&wanted[index]) {
                let Range { start, end } = steps_without(kind, wanted, index);
                if during.is_none_or(|step| (start..end).contains(&step)) {
                    holds.insert((kind.clone(), start, end));
                    // A client chooses the broker for some requests at random.
                    holds.insert((kind.with_any_server(), start, end));
                }
            }
        }
    }
    holds.into_iter().map(|(kind, start, end)| with_hold(plan, &kind, start..end)).collect()
}

/// Returns the longest sequence of steps around `index` during which no message of a kind arrives.
fn steps_without(kind: &MessageKind, arrivals: &Arrivals, index: usize) -> Range<usize> {
    let has_kind = |step: &usize| arrivals[*step].contains(kind);
    let start = (0..index).rev().find(has_kind).map_or(0, |step| step + 1);
    let end = (index..arrivals.len()).find(has_kind).unwrap_or(arrivals.len());
    start..end
}

fn with_hold(plan: &Scenario, kind: &MessageKind, steps: Range<usize>) -> Scenario {
    let used = BTreeSet::from_iter(plan.steps.iter().filter_map(|step| step.bare().rule_name()?.as_ref()));
    let mut names = (1..).map(|number| format!("late-{number}"));
    let name = names.find(|name| !used.contains(name)).expect("only some names are used");
    // With a seed that has the right order by itself, the hold finds no message.
    let mut changed = Scenario { allow_no_effect: true, ..plan.clone() };
    if steps.end < plan.steps.len() {
        changed.steps.insert(steps.end, Step::Release(name.clone()));
    }
    changed.steps.insert(steps.start, Step::Hold(kind.filter(&name)));
    changed
}
