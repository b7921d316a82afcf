//! Learns from two runs without faults what each id's outputs are, and compares the outputs of another run with them.

use super::finding::Breach;
use super::records::{Records, committed, is_waiting};
use super::{detours, parts};
use crate::harness::run_history::baseline::{Baseline, Expected, Output, Part};
use crate::harness::run_history::{Entry, Position, Positions, ServiceHistory};
use kafka::ids::TopicPartition;
use kafka::time::Micros;
use simulator::base::layout::{abbreviated, counted};
use simulator::language::grammar::step::expectation::{Dataset, Expectation, Guarantee};
use std::collections::{BTreeMap, BTreeSet};

/// The time within which the outputs that follow from one input are taken to be committed.
const TOGETHER: Micros = Micros(1_000_000);

/// The most outputs of one id and topic among which the most similar one is searched.
const MOST_CANDIDATES: usize = 16;

/// The most characters of an id in a sentence.
const LONGEST_ID: usize = 40;

/// Returns an id or a name of the user's, short enough for a sentence.
pub(crate) fn named(id: &str) -> String {
    abbreviated(id, LONGEST_ID).into_owned()
}

/// Returns a partition at whose end the service has neither written nor committed for suspiciously many records.
///
/// A filter may never commit the last records that it leaves out. So the records at the end count as filtered unless
/// they are far more than the service has left out in a row before.
pub(super) fn abandoned(records: &Records<'_>, positions: &Positions) -> Option<TopicPartition> {
    // For each partition: the records since its last output, and how many of those are waiting.
    let mut tails: BTreeMap<TopicPartition, (u64, u64)> = BTreeMap::new();
    let mut longest_gap = 0;
    for (id, entry) in records.first_inputs().filter(|(_, entry)| entry.is_committed()) {
        let (partition, _) = entry.position.place()?;
        let (gap, waiting) = tails.entry(partition).or_default();
        if records.outputs_of(id).is_empty() {
            *gap += 1;
            *waiting += u64::from(is_waiting(entry, positions));
        } else {
            longest_gap = longest_gap.max(*gap);
            *gap = 0;
            *waiting = 0;
        }
    }
    tails.into_iter().find(|(_, (_, waiting))| *waiting > 2 * longest_gap + 2).map(|(partition, _)| partition)
}

fn in_output<'a>(entries: &[&'a Entry], output: Dataset) -> Vec<&'a Entry> {
    entries.iter().copied().filter(|entry| entry.is_in(output)).collect()
}

/// Returns the last of the entries in each topic.
fn last_in_each_topic<'a>(entries: &[&'a Entry]) -> Vec<&'a Entry> {
    let mut last = BTreeMap::new();
    for entry in entries {
        last.insert(entry.position.dataset(), *entry);
    }
    last.into_values().collect()
}

/// Returns whether the value of an output has the id of an input as one of its words.
fn names_an_input(output: &Entry, records: &Records<'_>) -> bool {
    let text = String::from_utf8_lossy(output.value.as_deref().unwrap_or_default());
    let is_separator = |character: char| !character.is_alphanumeric() && !"-_.".contains(character);
    text.split(is_separator).any(|word| records.inputs.contains_key(word))
}

/// Returns the ids that were never fed, and that name a result which later input updates.
fn updated_ids<'a>([first, second]: [&Records<'a>; 2]) -> BTreeSet<&'a str> {
    let mut updated = BTreeSet::new();
    let mut are_events = true;
    for id in first.outputs.keys().filter(|id| !first.inputs.contains_key(*id)) {
        let one = committed(first.outputs_of(id));
        let other = committed(second.outputs_of(id));
        let times = one.iter().map(|entry| entry.at);
        let is_spread = times.clone().max() > times.min().map(|earliest| earliest + TOGETHER);
        if !one.is_empty() && !other.is_empty() && (is_spread || one.len() != other.len()) {
            updated.insert(*id);
            are_events &= one.len() == other.len() && one.iter().all(|entry| names_an_input(entry, first));
        }
    }
    // A service that only gives its records other keys has an output for each, whatever the timing is.
    if are_events { BTreeSet::new() } else { updated }
}

/// Adds the parts in which each of `some` differs from the most similar one of `others`.
fn add_varying(some: &[&Entry], others: &[&Entry], varying: &mut BTreeSet<Part>) {
    for (index, entry) in some.iter().enumerate() {
        let first =
            index.saturating_sub(MOST_CANDIDATES / 2).min(others.len().saturating_sub(MOST_CANDIDATES));
        let differences =
            others[first..].iter().take(MOST_CANDIDATES).map(|other| parts::differing(entry, other));
        let closest = differences.min_by_key(|parts| (parts.contains(&Part::Value), parts.len()));
        varying.extend(closest.unwrap_or_default());
    }
}

/// The committed outputs of one id in the two runs without faults.
struct Pair<'a> {
    runs: [Vec<&'a Entry>; 2],
    is_updated: bool,
}

/// Returns the number of each feed that is a command, with the number of ids that it has sent in both runs.
fn calls(runs: [&ServiceHistory; 2]) -> Vec<(usize, u64)> {
    let mut all = Vec::new();
    for (number, feed) in runs[0].plan.feeds().into_iter().enumerate() {
        if matches!(feed, Dataset::Calls(_)) {
            let [one, other] = runs.map(|run| run.observed.logs[&feed].entries.len() as u64);
            all.push((number, one.min(other)));
        }
    }
    all
}

/// Returns the baseline of an expectation, from two runs without faults that have ended in time.
pub(crate) fn learn(expectation: &Expectation, runs: [&ServiceHistory; 2]) -> Baseline {
    let [first, second] = runs.map(|run| Records::of(expectation, &run.observed.logs));
    for (records, run) in [&first, &second].into_iter().zip(runs) {
        if let Some(partition) = abandoned(records, &run.positions) {
            return Baseline::unusable(format!(
                "even without faults, the service does not finish {partition}"
            ));
        }
        let mut detours = detours::of(expectation, records, run).into_iter();
        if let Some((id, detour)) =
            detours.find(|(_, detour)| detour.is_waiting && detour.has_commits && !detour.has_output)
        {
            let (partition, _) = detour.place;
            return Baseline::unusable(format!(
                "even without faults, {} still waits in {partition} at the end; --catch-up gives it more time",
                named(id)
            ));
        }
    }
    let updated = updated_ids([&first, &second]);
    let mut baseline = Baseline { inputs: first.count_inputs(), calls: calls(runs), ..Baseline::default() };
    let mut pairs = BTreeMap::new();
    for id in first.outputs.keys().chain(second.outputs.keys()).filter(|id| !baseline.is_beyond(id)) {
        let mut runs = [&first, &second].map(|records| committed(records.outputs_of(id)));
        let is_updated = updated.contains(id);
        if is_updated {
            runs = runs.map(|entries| last_in_each_topic(&entries));
        }
        pairs.insert(*id, Pair { runs, is_updated });
    }
    for output in &expectation.outputs {
        let varying = baseline.varying.entry(output.whole().name().to_owned()).or_default();
        for Pair { runs: [one, other], .. } in pairs.values() {
            add_varying(&in_output(one, *output), &in_output(other, *output), varying);
        }
    }
    for (id, pair) in pairs {
        let [mut one, mut other] = pair.runs.map(|entries| baseline.outputs(&entries));
        one.sort_unstable();
        other.sort_unstable();
        if let Some(reason) = disagreement(id, [&one, &other], expectation.guarantee) {
            return Baseline::unusable(reason);
        }
        // Where repeats are allowed, the run with fewer outputs has fewer of them.
        let outputs = if one.len() <= other.len() { one } else { other };
        if pair.is_updated {
            baseline.has_updates = true;
            baseline.by_id.insert(id.into(), Expected::Last(outputs));
        } else if !outputs.is_empty() {
            baseline.by_id.insert(id.into(), Expected::All(outputs));
        }
    }
    baseline
}

/// Says how the sorted outputs of an id differ between the two runs, if they do.
fn disagreement(id: &str, [one, other]: [&[Output]; 2], guarantee: Guarantee) -> Option<String> {
    let has_same_outputs = BTreeSet::from_iter(one) == BTreeSet::from_iter(other);
    if one == other || has_same_outputs && guarantee == Guarantee::AtLeastAsWithoutFaults {
        return None;
    }
    let id = named(id);
    let how = if one.len() == other.len() {
        format!("{id} has different outputs in two runs")
    } else {
        format!(
            "{id} has {} in one run, and {} in another",
            counted(one.len() as u64, "output", "outputs"),
            other.len()
        )
    };
    let help = if has_same_outputs { "; `at-least-as-without-faults` allows that" } else { "" };
    Some(format!("the output varies even without faults: {how}{help}"))
}

/// How the outputs of one id compare with those without faults.
#[derive(Default)]
pub(super) struct Comparison {
    /// What is wrong, and how many of the outputs concerned the id has without faults.
    pub breach: Option<(Breach, usize)>,
    /// Whether an output is there more often than without faults.
    pub has_repeats: bool,
}

impl Baseline {
    fn output(&self, entry: &Entry) -> Output {
        let nothing = BTreeSet::new();
        parts::without(entry, self.varying.get(entry.position.dataset().name()).unwrap_or(&nothing))
    }

    fn outputs(&self, entries: &[&Entry]) -> Vec<Output> {
        entries.iter().map(|entry| self.output(entry)).collect()
    }

    /// Compares the committed outputs of an id. `is_passed` says whether no further output is to be expected.
    pub(super) fn compare(&self, id: &str, written: &[&Entry], is_passed: bool) -> Comparison {
        match self.by_id.get(id) {
            Some(Expected::Last(wanted)) => self.compare_last(wanted, written, is_passed),
            Some(Expected::All(wanted)) => self.compare_all(wanted, written, is_passed),
            None => self.compare_all(&[], written, is_passed),
        }
    }

    fn compare_last(&self, wanted: &[Output], written: &[&Entry], is_passed: bool) -> Comparison {
        let got = self.outputs(&last_in_each_topic(written));
        let Some(absent) = wanted.iter().find(|output| !got.contains(output)) else {
            return Comparison::default();
        };
        let breach = match got.iter().find(|output| output.topic == absent.topic) {
            Some(last) => {
                let how =
                    format!("ends differently in {}: {}", last.topic, parts::first_difference(last, absent));
                Breach::EndsDifferently { is_passed, how }
            }
            None => Breach::Missing { is_passed },
        };
        Comparison { breach: Some((breach, 1)), has_repeats: false }
    }

    fn compare_all(&self, wanted: &[Output], written: &[&Entry], is_passed: bool) -> Comparison {
        let mut counts: BTreeMap<&Output, usize> = BTreeMap::new();
        for output in wanted {
            *counts.entry(output).or_default() += 1;
        }
        let mut got: BTreeMap<Output, Vec<Position>> = BTreeMap::new();
        for entry in written {
            got.entry(self.output(entry)).or_default().push(entry.position);
        }
        let is_lacking = |output: &&Output| got.get(*output).map_or(0, Vec::len) < counts[output];
        let repeated = got.iter().find_map(|(output, places)| {
            let count = *counts.get(output).filter(|count| places.len() > **count)?;
            Some((Breach::Duplicated(places.clone()), count))
        });
        let has_repeats = repeated.is_some();
        let breach = if let Some(other) = got.keys().find(|output| !counts.contains_key(output)) {
            let topic = &other.topic;
            let in_same_topic = || wanted.iter().filter(|output| output.topic == *topic);
            let how = match (in_same_topic().find(is_lacking).or(in_same_topic().next()), wanted.first()) {
                (Some(similar), _) => {
                    format!("has another output in {topic}: {}", parts::first_difference(other, similar))
                }
                (None, Some(usual)) => format!("reached {topic}, and without faults {}", usual.topic),
                (None, None) => format!("reached {topic}, but has no output without faults"),
            };
            Some((Breach::Differs(how), wanted.len()))
        } else if wanted.iter().any(|output| is_lacking(&output)) {
            Some((Breach::Missing { is_passed }, wanted.len()))
        } else {
            repeated
        };
        Comparison { breach, has_repeats }
    }

    /// Returns a sentence for each thing that a comparison leaves out.
    pub(super) fn left_out(&self) -> Vec<String> {
        let mut lines = Vec::new();
        for (topic, parts) in self.varying.iter().filter(|(_, parts)| !parts.is_empty()) {
            lines.push(format!(
                "not compared in {topic}, because it varies even without faults: {}",
                parts::in_words(parts)
            ));
        }
        let mut updated = self.by_id.iter().filter(|(_, expected)| matches!(expected, Expected::Last(_)));
        if let Some((first, _)) = updated.next() {
            lines.push(format!(
                "only the last output is compared for {} that the service keeps updating, such as {}",
                counted(1 + updated.count() as u64, "id", "ids"),
                named(first)
            ));
        }
        lines
    }
}
