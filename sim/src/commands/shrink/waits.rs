//! Shrinker passes for the wait steps of a scenario. They merge waits, shorten them and round their durations. They
//! also lengthen a wait if the scenario then fails for more seeds.

use super::bench::{Bench, ROBUST, failing};
use super::edits::with_step;
use kafka::time::Micros;
use simulator::causes::executor::Executor;
use simulator::language::grammar::file::Scenario;
use simulator::language::grammar::step::{Step, When};
use simulator::language::grammar::words::Span;
use simulator::language::syntax::source::Path;

/// The round durations to which the shrinker changes waits, in milliseconds and in ascending order.
const ROUND: &[i64] =
    &[1, 5, 10, 50, 100, 200, 500, 1_000, 2_000, 5_000, 10_000, 15_000, 20_000, 30_000, 60_000, 120_000];

fn round() -> impl DoubleEndedIterator<Item = Span> {
    ROUND.iter().map(|millis| Span(Micros::from_millis(*millis)))
}

/// Rounds a duration down.
pub(super) fn in_whole_millis(span: Micros) -> Micros {
    Micros(span.0 - span.0 % 1_000)
}

/// The number of candidate scenarios that the shrinker tests between two calls of the progress callback. Each candidate
/// is run with all seeds.
const AT_ONCE: usize = 4;

/// Shrinker pass that lets a scenario run to its end on a Kafka release that fixes its failure. With the fix, a step
/// may time out waiting for a condition. The pass tries to replace each such step with a `run_for` step. The new step
/// waits at least as long as the old one did in the failing run.
pub fn not_met<C: Executor>(bench: &mut Bench<'_, C>) {
    let path = Path::default().key("steps");
    let mut index = 0;
    while index < bench.plan().steps.len() && !bench.stopped {
        if bench.unmet_when_fixed().contains(&path.index(index).to_string()) {
            let moment = |step| bench.fork_before(step).map(|fork| fork.world.now());
            let took = moment(index).zip(moment(index + 1)).map(|(from, until)| Span(until.since(from)));
            let spans = took.into_iter().flat_map(|took| round().filter(move |span| *span >= took).take(3));
            let candidates =
                Vec::from_iter(spans.map(|span| with_step(bench.plan(), index, Step::RunFor(span))));
            bench.first("waits", &candidates);
        }
        index += 1;
    }
}

/// Returns copies of a scenario in which two adjacent waits are merged.
pub(super) fn merged(plan: &Scenario) -> Vec<Scenario> {
    let mut candidates = Vec::new();
    for (index, pair) in plan.steps.windows(2).enumerate() {
        if let [Step::RunFor(one), Step::RunFor(other)] = pair {
            let mut merged = plan.clone();
            merged.steps[index] = Step::RunFor(Span(one.0 + other.0));
            merged.steps.remove(index + 1);
            candidates.push(merged);
        }
    }
    candidates
}

/// Returns copies of a scenario in which two adjacent waits are merged, or one wait is shortened or rounded.
pub fn shorter(plan: &Scenario) -> Vec<Scenario> {
    let mut candidates = merged(plan);
    for (index, step) in plan.steps.iter().enumerate() {
        let mut with = |span: Span| {
            let changed = match step {
                Step::When(when) => Step::When(When { after: Some(span), ..when.clone() }),
                _ => Step::RunFor(span),
            };
            candidates.push(with_step(plan, index, changed));
        };
        let (Step::RunFor(own) | Step::When(When { after: Some(own), .. })) = step else { continue };
        round().filter(|span| span < own).for_each(&mut with);
        if !round().any(|span| span == *own)
            && let Some(more) = round().find(|span| span > own)
        {
            with(more);
        }
    }
    candidates
}

/// Shrinker pass that lengthens a scenario's fixed-duration waits (`run_for`). A longer wait is kept only if the
/// scenario then fails for more seeds.
pub fn longer<C: Executor>(bench: &mut Bench<'_, C>) {
    let mut index = 0;
    while index < bench.plan().steps.len() && !bench.stopped && (bench.seeds.len() as u64) < ROBUST {
        if let Step::RunFor(own) = bench.plan().steps[index] {
            let spans = round().filter(|span| *span > own && span.0.0 <= own.0.0.saturating_mul(20));
            let candidates =
                Vec::from_iter(spans.map(|span| with_step(bench.plan(), index, Step::RunFor(span))));
            best(bench, "waits", &candidates, true);
        }
        index += 1;
    }
}

/// Replaces the shrinker's current scenario with the scenario in `candidates` that fails for the most seeds. That
/// candidate must fail for at least as many seeds as the current scenario, or for more if `only_more` is true. Returns
/// whether the current scenario was replaced.
pub fn best<C: Executor>(
    bench: &mut Bench<'_, C>,
    pass: &'static str,
    candidates: &[Scenario],
    only_more: bool,
) -> bool {
    if candidates.is_empty() || bench.stopped {
        return false;
    }
    let mut scores = Vec::new();
    for some in candidates.chunks(AT_ONCE) {
        let held = &*bench;
        let score = |index: usize| held.try_one(&some[index]).map(|tried| held.score(&tried, ROBUST));
        scores.extend(bench.executor.all(some.len(), &score));
        bench.count(pass, some.len() as u64);
        if bench.stopped {
            return false;
        }
    }
    let now = bench.seeds.len() as u64;
    let enough = |score: u64| score > now || (score == now && !only_more);
    let scored = scores.into_iter().enumerate().filter_map(|(index, score)| Some((score?, index)));
    let best =
        scored.filter(|(score, _)| enough(*score)).min_by_key(|(score, index)| (ROBUST - score, *index));
    let Some((_, index)) = best else { return false };
    let Some(tried) = bench.try_one(&candidates[index]) else { return false };
    if !bench.hold(tried.realised) {
        return false;
    }
    bench.seeds = failing(bench);
    true
}
