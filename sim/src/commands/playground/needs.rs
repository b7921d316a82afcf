//! The request `needs`: runs a session without each of its faults, to find the costs that need that fault.

use super::costs::{Costs, words_of};
use super::record_costs::RecordCost;
use super::search::Tell;
use super::session::Session;
use crate::output::waits::in_words;
use kafka::collections::SortedMap;
use kafka::time::{Micros, Time};
use serde_json::{Value, json};
use simulator::causes::longest_waits::NOTABLE;
use simulator::history::waits::Wait;
use simulator::language::syntax::problem::Problem;
use simulator::runner::played::Played;

/// Two waits are the same harm unless they differ by this percentage, and by a notable time. Less comes from the
/// phases of heartbeats and retries, which any fault shifts.
const LEAST_DIFFERENCE_PERCENT: u64 = 20;

/// Reports for each step with a card, the newest first, how the run without it differs.
pub(super) fn needs(session: &Session, report: Tell<'_>) -> Result<Value, Problem> {
    let prepared = session.prepare()?;
    let played = prepared.record_without(&[])?;
    let costs = Costs::of(&played.result);
    let mut steps = Vec::new();
    for action in played.actions.iter().rev().filter(|action| action.at >= prepared.begins(&played)) {
        if steps.contains(&action.step) {
            continue;
        }
        steps.push(action.step);
        let mut data = match prepared.record_without(&[action.step]) {
            Ok(other) => {
                let align = |time| aligned(time, action.step, &other, &played);
                difference(&costs, &Costs::of(&other.result), action.at, &align)
            }
            Err(problem) => json!({ "needs": [], "problem": problem.what }),
        };
        data["step"] = action.step.into();
        data["until_us"] = played.result.ended.0.into();
        if !report(&data) {
            break;
        }
    }
    Ok(Value::Null)
}

/// Converts a time of the run that lacks a step to that of the whole run. Steps that wait for a condition can take
/// another time in it.
fn aligned(time: Time, lacking: usize, other: &Played, whole: &Played) -> Time {
    let Some(index) = other.step_times.iter().rposition(|began| *began <= time) else { return time };
    whole.step_times[if index < lacking { index } else { index + 1 }] + time.since(other.step_times[index])
}

/// Compares a run with the `other` one, which lacks the step that has `acted` at a time. `needs` has the costs that
/// need the step, `with` the failures at the end that do, and `without` one harm that only the other run has.
fn difference(own: &Costs<'_>, other: &Costs<'_>, acted: Time, align: &dyn Fn(Time) -> Time) -> Value {
    let (unchanged, nodes) = (|time| time, &other.result.world.nodes);
    let mut needs = Vec::new();
    for wait in &own.waits {
        // Both runs have a wait until the step. If its record is then lost or skipped, it is not listed.
        let common =
            Some(acted.max(wait.began).since(wait.began).min(wait.lasted)).filter(|it| *it >= NOTABLE);
        let without = longest_like((wait, wait.began), own, other, align).max(common);
        if is_clearly_longer(wait.lasted, without) {
            let from = wait.began + without.unwrap_or(Micros::ZERO);
            needs.push(
                json!({ "id": own.id_of(wait), "from_us": from.0, "without_us": without.map(|it| it.0) }),
            );
        }
    }
    needs
        .extend(surplus(&own.records, &other.records).map(|it| json!({ "id": it.id(), "from_us": it.at.0 })));
    let mut with = Vec::new();
    for (failure, at) in own.failures.iter().filter(|(own, _)| other.failures.iter().all(|(it, _)| it != own))
    {
        match at {
            Some(at) => needs.push(json!({ "id": failure.name(), "from_us": at.0 })),
            None => with.push(words_of(failure)),
        }
    }

    let is_longer = |wait: &&Wait| {
        is_clearly_longer(wait.lasted, longest_like((wait, align(wait.began)), other, own, &unchanged))
    };
    let wait =
        other.waits.iter().filter(is_longer).max_by_key(|wait| wait.lasted).map(|it| in_words(it, nodes));
    let record = surplus(&other.records, &own.records).next().map(RecordCost::in_words);
    let failure = other.failures.iter().find(|(other, _)| own.failures.iter().all(|(it, _)| it != other));
    let without = wait.or(record).or(failure.map(|(failure, _)| words_of(failure)));
    json!({ "needs": needs, "with": with, "without": without })
}

/// Returns the length of the longest wait in the `other` run that has the victim of `wait`, and overlaps it.
fn longest_like(
    (wait, began): (&Wait, Time),
    own: &Costs<'_>,
    other: &Costs<'_>,
    align: &dyn Fn(Time) -> Time,
) -> Option<Micros> {
    let victim = own.victim(wait);
    let overlaps = |it: &&Wait| align(it.began) < began + wait.lasted && began < align(it.began) + it.lasted;
    let same = other.waits.iter().filter(|it| it.partition == wait.partition && it.kind() == wait.kind());
    same.filter(overlaps).filter(|it| other.victim(it) == victim).map(|it| it.lasted).max()
}

fn is_clearly_longer(one: Micros, other: Option<Micros>) -> bool {
    other.is_none_or(|other| {
        one >= other + NOTABLE && other.0 * 100 <= one.0 * (100 - LEAST_DIFFERENCE_PERCENT)
    })
}

/// Returns the costs that `others` lack. As many other records with the same fate in a partition are the same harm.
fn surplus<'a>(own: &'a [RecordCost], others: &[RecordCost]) -> impl Iterator<Item = &'a RecordCost> {
    let mut excess: SortedMap<_, i64> = SortedMap::new();
    let mut unmatched: SortedMap<_, u64> = SortedMap::new();
    for cost in own {
        *excess.entry((cost.kind, cost.partition)).or_default() += cost.count as i64;
    }
    for cost in others {
        *excess.entry((cost.kind, cost.partition)).or_default() -= cost.count as i64;
        cost.identities().for_each(|record| *unmatched.entry(record).or_default() += 1);
    }
    own.iter().filter(move |cost| {
        let mut has_own_record = false;
        for record in cost.identities() {
            match unmatched.get_mut(&record) {
                Some(count @ 1..) => *count -= 1,
                _ => has_own_record = true,
            }
        }
        has_own_record && excess.get(&(cost.kind, cost.partition)) > Some(&0)
    })
}
