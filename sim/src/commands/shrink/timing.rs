//! The shrinker passes of `--for-confirm` that make a failure independent of Trial's timing.
//!
//! A failure that needs its seed usually needs a step to fall between two messages. `orderings` has the changes that
//! can fix such an order. Each round takes the change with which the most seeds fail, until all do.

use super::bench::{Bench, ROBUST, SLOW_SEEDS, failing_among};
use super::edits::wait_for;
use super::order::SEEDS;
use super::orderings::{self, MARGIN, with_wait};
use super::waits::in_whole_millis;
use kafka::time::Micros;
use simulator::causes::executor::Executor;
use simulator::language::grammar::condition::Condition;
use simulator::language::grammar::file::Scenario;
use simulator::language::grammar::step::Step;
use simulator::language::grammar::words::Span;

const PASS: &str = "the order of messages";

/// A candidate is dropped if it fails with none of the first so many seeds, which have passed before.
const PROBED_SEEDS: usize = 6;

/// The number of candidates between two progress reports.
const AT_ONCE: usize = 8;

/// Adds holds and conditions as long as they make more seeds fail. Returns whether the scenario has changed.
/// [`Bench::seeds`] then has the seeds that must keep failing.
pub(super) fn fix_order<C: Executor>(bench: &mut Bench<'_, C>) -> bool {
    let before = bench.plan().clone();
    let mut seeds = Vec::from_iter((0..ROBUST).chain(SLOW_SEEDS));
    seeds.extend(bench.seeds.iter().filter(|seed| (ROBUST..SEEDS).contains(seed)));
    while !bench.stopped {
        bench.seeds = failing_among(bench, PASS, &seeds);
        if seeds.iter().all(|seed| SLOW_SEEDS.contains(seed) || bench.seeds.contains(seed)) {
            // The further seeds of the final report are tested only once these all fail.
            let further = Vec::from_iter((ROBUST..SEEDS).filter(|seed| !seeds.contains(seed)));
            let failing = failing_among(bench, PASS, &further);
            seeds.extend(further.into_iter().filter(|seed| !failing.contains(seed)).take(PROBED_SEEDS));
        }
        seeds.sort_by_key(|seed| bench.seeds.contains(seed));
        let passing = &seeds[..(seeds.len() - bench.seeds.len()).min(PROBED_SEEDS)];
        if passing.is_empty() {
            break;
        }
        let anchored = orderings::anchored_waits(bench);
        let single = orderings::single_changes(bench, passing, &anchored);
        if take_best(bench, &single, &seeds) {
            continue;
        }
        let double = orderings::waits_with_holds(bench, passing, anchored);
        if !take_best(bench, &double, &seeds) {
            break;
        }
    }
    *bench.plan() != before
}

/// Lengthens the waits as far as the same seeds fail in the same way. The other passes leave each wait as short as
/// Trial allows, and real Kafka often needs a little more.
pub(super) fn add_margins<C: Executor>(bench: &mut Bench<'_, C>) {
    for index in (0..bench.plan().steps.len()).rev() {
        let plan = bench.plan();
        let Some(Step::RunFor(Span(own))) = plan.steps.get(index) else { continue };
        // The wait that is taken lies between two with which the failure occurs.
        for extra in [MARGIN + Micros(own.0 / 2), Micros(own.0 / 2), Micros(own.0 / 5)] {
            let with = |extra: Micros| with_wait(plan, index, in_whole_millis(*own + extra));
            if !bench.stopped && bench.try_one(&with(extra + extra)).is_some() {
                let candidate = with(extra);
                bench.first(PASS, &[candidate]);
                break;
            }
        }
    }
}

/// Lets each `restart` that follows a `shutdown` wait until the process has ended. A shutdown takes the same time with
/// every seed, and a longer one on real Kafka.
pub(super) fn wait_for_exits<C: Executor>(bench: &mut Bench<'_, C>) {
    for index in (0..bench.plan().steps.len()).rev() {
        let mut plan = bench.plan().clone();
        let Some(Step::Restart(restart)) = plan.steps.get(index) else { continue };
        let exit = wait_for(Condition::Not(Box::new(Condition::Alive(restart.node.clone()))));
        let earlier = &plan.steps[..index];
        if earlier.iter().any(|step| matches!(step, Step::Shutdown(_))) && earlier.last() != Some(&exit) {
            plan.steps.insert(index, exit);
            bench.first(PASS, &[plan]);
        }
    }
}

/// Returns a seed with which a candidate has the failure, if it has it with more than `to_beat` seeds. This costs one
/// run for each seed, and most candidates need only a few.
fn promising_seed<C: Executor>(
    bench: &Bench<'_, C>,
    plan: &Scenario,
    seeds: &[u64],
    to_beat: usize,
) -> Option<u64> {
    let mut failing = Vec::new();
    for (tried, seed) in seeds.iter().enumerate() {
        let is_hopeless = tried == PROBED_SEEDS && failing.is_empty();
        if is_hopeless || failing.len() + seeds.len() - tried <= to_beat {
            return None;
        }
        if bench.has_failure(plan, *seed) {
            failing.push(*seed);
        }
    }
    if failing.len() <= to_beat {
        return None;
    }
    let own = plan.seed.unwrap_or(0);
    if bench.has_failure(plan, own) {
        Some(own)
    } else {
        failing.into_iter().filter(|seed| *seed < SEEDS).min()
    }
}

/// Continues with the candidate that fails for the same reason with the most of `seeds`, which begin with the passing
/// ones. Returns false if none has more than the current scenario.
fn take_best<C: Executor>(bench: &mut Bench<'_, C>, candidates: &[Scenario], seeds: &[u64]) -> bool {
    let mut best = None;
    let mut to_beat = bench.seeds.len();
    for some in candidates.chunks(AT_ONCE) {
        if bench.stopped || to_beat == seeds.len() {
            break;
        }
        let held = &*bench;
        let score = |index: usize| {
            let seed = promising_seed(held, &some[index], seeds, to_beat)?;
            let plan = Scenario { seed: (seed != 0).then_some(seed), ..some[index].clone() };
            let tried = held.try_with_own_seed(&plan)?;
            let case = held.case_of(tried.realised.clone());
            let failing = seeds.iter().filter(|seed| held.fails_from(&case, **seed, &tried.verdict));
            Some((failing.count(), tried.realised))
        };
        for (score, plan) in bench.executor.all(some.len(), &score).into_iter().flatten() {
            if score > to_beat {
                to_beat = score;
                best = Some(plan);
            }
        }
        bench.count(PASS, some.len() as u64);
    }
    best.is_some_and(|plan| bench.hold(plan))
}
