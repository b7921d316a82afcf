//! Shrinker passes for the steps of a scenario. They drop the steps after the failure, then chunks of steps (delta
//! debugging), then single steps, including those nested in `when` steps. They also simplify the remaining steps.

use super::bench::Bench;
use super::edits::in_sequence;
use super::network;
use simulator::causes::executor::Executor;
use simulator::language::grammar::file::Scenario;
use simulator::language::grammar::step::{Machines, Messages, Step, SurvivesWord, When};

/// Removes the steps at the end of a scenario that are not needed for its failure. A binary search finds how many steps
/// must be kept. Each attempt resumes from a snapshot of the simulation, so the steps before the snapshot are not run
/// again.
pub fn cut_the_end<C: Executor>(bench: &mut Bench<'_, C>) {
    let (mut fails, mut holds) = (bench.plan().steps.len(), 0);
    while holds + 1 < fails && !bench.stopped {
        let middle = holds + (fails - holds) / 2;
        let candidate = prefix(bench.plan(), middle);
        match bench.first("the end", &[candidate]) {
            Some(_) => fails = bench.plan().steps.len().min(middle),
            None => holds = middle,
        }
    }
}

fn prefix(plan: &Scenario, length: usize) -> Scenario {
    Scenario { steps: plan.steps[..length.min(plan.steps.len())].to_vec(), ..plan.clone() }
}

/// Shrinker pass that removes chunks of consecutive steps from a scenario, as long as the scenario still fails. The
/// first chunks tried are the two halves of the scenario.
pub fn drop_chunks<C: Executor>(bench: &mut Bench<'_, C>) {
    let mut size = bench.plan().steps.len() / 2;
    while size > 0 && !bench.stopped {
        let mut from = 0;
        while from < bench.plan().steps.len() {
            let plan = bench.plan();
            let starts: Vec<usize> = (from..plan.steps.len()).step_by(size).collect();
            let without = |start: &usize| {
                let mut steps = plan.steps.clone();
                steps.drain(*start..(*start + size).min(plan.steps.len()));
                Scenario { steps, ..plan.clone() }
            };
            let candidates: Vec<Scenario> = starts.iter().map(without).collect();
            match bench.first("steps", &candidates) {
                Some(index) => from = starts[index],
                None => break,
            }
        }
        size /= 2;
    }
}

/// Returns simpler copies of a scenario, each with one of these changes:
///
/// - one step is simplified;
/// - a `when` step (which runs nested steps once a condition is met) is shortened, or is replaced with its nested
///   steps;
/// - two steps are removed, of which the second undoes the first.
pub fn plainer(plan: &Scenario) -> Vec<Scenario> {
    let mut candidates = Vec::new();
    let mut replaced = |index: usize, steps: Vec<Step>| {
        let mut plan = plan.clone();
        plan.steps.splice(index..=index, steps);
        candidates.push(plan);
    };
    for (index, step) in plan.steps.iter().enumerate() {
        network::plainer(step).into_iter().for_each(|plain| replaced(index, vec![plain]));
        match step {
            Step::When(when) => {
                replaced(index, when.steps.clone());
                for inner in 0..when.steps.len() {
                    let mut fewer = when.clone();
                    fewer.steps.remove(inner);
                    if !fewer.steps.is_empty() {
                        replaced(index, vec![Step::When(fewer)]);
                    }
                }
                if when.within.is_some() {
                    replaced(index, vec![Step::When(When { within: None, ..when.clone() })]);
                }
                if when.after.is_some() {
                    replaced(index, vec![Step::When(When { after: None, ..when.clone() })]);
                }
            }
            Step::PowerOff(off) => {
                replaced(index, vec![Step::Kill(off.node.clone())]);
                if off.survives != SurvivesWord::Nothing {
                    let mut plain = off.clone();
                    plain.survives = SurvivesWord::Nothing;
                    replaced(index, vec![Step::PowerOff(plain)]);
                }
            }
            Step::Delay(delay) => {
                replaced(index, vec![Step::Hold(Messages { name: None, ..delay.messages() })]);
            }
            Step::Hold(messages) | Step::Drop(messages) => {
                let is_hold = matches!(step, Step::Hold(_));
                for plain in with_less(messages) {
                    replaced(index, vec![if is_hold { Step::Hold(plain) } else { Step::Drop(plain) }]);
                }
                if !is_hold {
                    replaced(index, vec![Step::Hold(messages.clone())]);
                }
            }
            Step::Release(name) if name != "all" => replaced(index, vec![Step::Release("all".to_owned())]),
            Step::Cut(cut) if cut.one_way => {
                let mut plain = cut.clone();
                plain.one_way = false;
                replaced(index, vec![Step::Cut(plain)]);
            }
            Step::Cut(cut) => {
                for (from, to) in fewer_pairs(&cut.from.0, &cut.to.0) {
                    let mut plain = cut.clone();
                    (plain.from.0, plain.to.0) = (from, to);
                    replaced(index, vec![Step::Cut(plain)]);
                }
            }
            Step::RunUntil(until) if until.within.is_some() => {
                let mut plain = until.clone();
                plain.within = None;
                replaced(index, vec![Step::RunUntil(plain)]);
            }
            _ => plainer_capacity(step).into_iter().for_each(|plain| replaced(index, vec![plain])),
        }
    }
    candidates.extend(awaited(plan));
    // To shrink the scenario, find pairs of steps in which the second undoes the first, such as killing and restarting
    // a broker. Such a pair can be removed together.
    let undoes = |one: &Step, other: &Step| {
        matches!(
            (one, other),
            (Step::Kill(_) | Step::PowerOff(_) | Step::Shutdown(_), Step::Restart(_))
                | (Step::Pause(_), Step::Resume(_))
                | (Step::Cut(_), Step::Heal(_))
                | (Step::Hold(_) | Step::Drop(_) | Step::Delay(_), Step::Release(_))
        )
    };
    for (first, one) in plan.steps.iter().enumerate() {
        for (second, other) in plan.steps.iter().enumerate().skip(first + 1) {
            if undoes(one, other) {
                let mut plan = plan.clone();
                plan.steps.remove(second);
                plan.steps.remove(first);
                candidates.push(plan);
            }
        }
    }
    candidates
}

/// Returns simpler forms of a scenario step: a `machines` step with one hardware parameter omitted, or a throttled
/// reassignment without its throttle. Returns nothing for any other step.
fn plainer_capacity(step: &Step) -> Vec<Step> {
    match step.bare() {
        Step::Throttle(throttle) => Vec::from_iter(throttle.reassign.clone().map(Step::Reassign)),
        Step::Machines(machines) => {
            let omissions: [fn(&mut Machines); 12] = [
                |plain| *plain.costs = Default::default(),
                |plain| plain.cores = None,
                |plain| plain.network = None,
                |plain| plain.disk = None,
                |plain| plain.seek = None,
                |plain| plain.page_cache = None,
                |plain| plain.heap = None,
                |plain| plain.costs.produce_handler = Default::default(),
                |plain| plain.costs.fetch_handler = Default::default(),
                |plain| plain.costs.other_handler = Default::default(),
                |plain| plain.costs.connection = None,
                |plain| plain.costs.partition_change = None,
            ];
            let without = |omit: fn(&mut Machines)| {
                let mut plain = machines.clone();
                omit(&mut plain);
                (plain != *machines).then_some(Step::Machines(plain))
            };
            omissions.into_iter().filter_map(without).collect()
        }
        _ => Vec::new(),
    }
}

/// Returns copies of a scenario in which one `when` step is replaced with sequential steps.
///
/// A `when` step waits for a condition in the background. Its replacement is a `run_until` step with the same
/// condition, followed by the nested steps. Each copy puts the replacement just before one of the later `run_for`
/// steps.
fn awaited(plan: &Scenario) -> Vec<Scenario> {
    let mut candidates = Vec::new();
    for (index, step) in plan.steps.iter().enumerate() {
        let Step::When(when) = step else { continue };
        for (later, wait) in plan.steps.iter().enumerate().skip(index + 1) {
            let Step::RunFor(_) = wait else { continue };
            let mut plan = plan.clone();
            plan.steps.splice(later..later, in_sequence(when));
            plan.steps.remove(index);
            candidates.push(plan);
        }
    }
    candidates
}

/// Returns copies of a network partition that each have one node fewer on one of the two sides.
fn fewer_pairs<T: Clone>(from: &[T], to: &[T]) -> Vec<(Vec<T>, Vec<T>)> {
    let mut pairs = Vec::new();
    let less = |all: &[T], index: usize| {
        let mut left = all.to_vec();
        left.remove(index);
        left
    };
    if from.len() > 1 {
        pairs.extend((0..from.len()).map(|index| (less(from, index), to.to_vec())));
    }
    if to.len() > 1 {
        pairs.extend((0..to.len()).map(|index| (from.to_vec(), less(to, index))));
    }
    pairs
}

/// Returns simpler copies of the filter with which a scenario step selects network messages. One copy has no limit on
/// the number of messages (`count`), and one has no `name`. A copy is returned only if the filter has that field set.
fn with_less(messages: &Messages) -> Vec<Messages> {
    let mut all = Vec::new();
    if messages.count.is_some() {
        all.push(Messages { count: None, ..messages.clone() });
    }
    if messages.name.is_some() {
        all.push(Messages { name: None, ..messages.clone() });
    }
    all
}
