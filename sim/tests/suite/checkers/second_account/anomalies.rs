//! Finds the anomalies of `docs/concepts/stories.md` in what the applications saw.

use super::seen::{Place, Record, RecordId, Seen};
use kafka::ids::{NodeId, TopicPartition};
use regex::Regex;
use serde_json::Value;
use simulator::history::accounts::audit::RecordFate;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;
use std::sync::LazyLock;

pub const KINDS: [&str; 7] = [
    "lost-write",
    "duplicate",
    "poll-skip",
    "nonmonotonic-poll",
    "nonmonotonic-send",
    "inconsistent-offsets",
    "unseen",
];

/// The label of any record whose value is not a name.
const UNNAMED: &str = "(unnamed)";

/// For each kind of anomaly, the labels that Trial must report, and those that it may report.
#[derive(Default)]
pub struct Anomalies {
    certain: BTreeMap<&'static str, Vec<String>>,
    possible: BTreeMap<&'static str, Vec<String>>,
    ambiguous: u64,
}

pub fn of(seen: &Seen<'_>) -> Anomalies {
    let mut anomalies = Anomalies { ambiguous: seen.ambiguous, ..Anomalies::default() };
    let mut places_of = BTreeMap::<RecordId, BTreeSet<Place>>::new();
    for poll in &seen.polls {
        for (offset, id) in &poll.records {
            places_of.entry(*id).or_default().insert((poll.partition, *offset));
        }
    }
    for (id, _) in places_of.iter().filter(|(_, places)| places.len() > 1) {
        anomalies.add_record("duplicate", &seen.records[*id], true);
    }
    anomalies.find_unread(seen, &places_of);
    anomalies.find_inconsistent_offsets(seen, &places_of);
    anomalies.find_nonmonotonic_sends(seen);
    anomalies.find_jumps(seen);
    anomalies
}

/// Returns whether a record certainly belongs to the topic that has its name when the run ends.
fn is_of_current_topic(seen: &Seen<'_>, record: &Record) -> bool {
    !seen.deleted_topics.contains(&record.topic)
        || record.acknowledged_at().is_some()
            && record.send.as_ref().is_some_and(|send| send.fate != RecordFate::TopicDeleted)
}

/// Returns the labels of `all` that are left when each label of `others` has been removed once.
fn without(all: &[String], others: &[String]) -> Vec<String> {
    let mut counts = BTreeMap::<&String, i64>::new();
    all.iter().for_each(|label| *counts.entry(label).or_default() += 1);
    others.iter().for_each(|label| *counts.entry(label).or_default() -= 1);
    counts.into_iter().flat_map(|(label, count)| vec![label.clone(); count.max(0) as usize]).collect()
}

impl Anomalies {
    fn add(&mut self, kind: &'static str, label: String, is_certain: bool) {
        if is_certain {
            self.certain.entry(kind).or_default().push(label.clone());
        }
        self.possible.entry(kind).or_default().push(label);
    }

    fn add_record(&mut self, kind: &'static str, record: &Record, is_certain: bool) {
        self.add(kind, record.name().unwrap_or(UNNAMED).to_owned(), is_certain);
    }

    fn add_places(&mut self, kind: &'static str, places: BTreeMap<Place, bool>) {
        for ((partition, offset), is_certain) in places {
            self.add(kind, format!("{partition} offset {offset}"), is_certain);
        }
    }

    /// Finds `lost-write` and `unseen`.
    fn find_unread(&mut self, seen: &Seen<'_>, places_of: &BTreeMap<RecordId, BTreeSet<Place>>) {
        // The highest position in each partition. The two differ only if a topic was deleted.
        let mut possibly_reached = BTreeMap::<TopicPartition, i64>::new();
        let mut certainly_reached = BTreeMap::<TopicPartition, i64>::new();
        for poll in &seen.polls {
            let reach = |reached: &mut BTreeMap<_, i64>| {
                let highest = reached.entry(poll.partition).or_default();
                *highest = poll.positions.end.max(*highest);
            };
            reach(&mut possibly_reached);
            if !seen.deleted_topics.contains(&poll.partition.topic)
                || poll.records.iter().any(|(_, id)| is_of_current_topic(seen, &seen.records[*id]))
            {
                reach(&mut certainly_reached);
            }
        }
        for (id, record, send) in seen.sends() {
            let Some((partition, offset)) = record.acknowledged_at() else { continue };
            let Some(possibly) = possibly_reached.get(&partition) else { continue };
            if places_of.contains_key(&id) || !seen.is_committed(send) {
                continue;
            }
            let certainly = certainly_reached.get(&partition);
            // The audit does not say whether compaction has removed a record that a marker has wrongly aborted.
            let may_be_removed = send.is_removed_by_cleanup
                || matches!(send.fate, RecordFate::Torn(_)) && record.key.is_some();
            let is_due = certainly.is_some() && !may_be_removed && is_of_current_topic(seen, record);
            let is_certainly_passed = certainly.is_some_and(|position| offset < *position);
            if offset < *possibly {
                self.add_record("lost-write", record, is_due && is_certainly_passed);
            }
            if !is_certainly_passed {
                self.add_record("unseen", record, is_due && offset >= *possibly);
            }
        }
    }

    fn find_inconsistent_offsets(
        &mut self,
        seen: &Seen<'_>,
        places_of: &BTreeMap<RecordId, BTreeSet<Place>>,
    ) {
        let mut read_at = BTreeMap::<Place, BTreeSet<RecordId>>::new();
        for (id, places) in places_of {
            for place in places {
                read_at.entry(*place).or_default().insert(*id);
            }
        }
        let mut seen_at = read_at.clone();
        for (id, record, _) in seen.sends() {
            if let Some(records) = record.acknowledged_at().and_then(|place| seen_at.get_mut(&place)) {
                records.insert(id);
            }
        }
        let is_current = |id: &&RecordId| is_of_current_topic(seen, &seen.records[**id]);
        let places = seen_at.iter().filter(|(_, records)| records.len() > 1).map(|(place, records)| {
            let is_current_read = read_at[place].iter().any(|id| is_current(&id));
            (*place, is_current_read && records.iter().filter(is_current).count() > 1)
        });
        self.add_places("inconsistent-offsets", places.collect());
    }

    fn find_nonmonotonic_sends(&mut self, seen: &Seen<'_>) {
        let mut highest = BTreeMap::<(NodeId, TopicPartition), i64>::new();
        let mut highest_in_current_topic = highest.clone();
        for (_, record, send) in seen.sends() {
            let Some((partition, offset)) = record.acknowledged_at() else { continue };
            let is_below = |highest: &mut BTreeMap<_, i64>| {
                let highest = highest.entry((send.producer, partition)).or_insert(offset);
                *highest = offset.max(*highest);
                offset < *highest
            };
            let is_certain = is_of_current_topic(seen, record) && is_below(&mut highest_in_current_topic);
            if is_below(&mut highest) {
                self.add_record("nonmonotonic-send", record, is_certain);
            }
        }
    }

    /// Finds `poll-skip` and `nonmonotonic-poll`. Offsets without a record need not be a skip, because transaction
    /// markers, aborted records and compaction leave such offsets.
    fn find_jumps(&mut self, seen: &Seen<'_>) {
        let kept: BTreeSet<Place> = seen
            .sends()
            .filter(|(_, _, send)| send.fate == RecordFate::Kept && !send.is_removed_by_cleanup)
            .filter(|(_, _, send)| seen.is_committed(send))
            .filter_map(|(_, record, _)| record.acknowledged_at())
            .collect();
        let mut skips = BTreeMap::<Place, bool>::new();
        let mut returns = BTreeMap::<Place, bool>::new();
        let mut positions = BTreeMap::<(NodeId, TopicPartition), i64>::new();
        for poll in &seen.polls {
            let partition = poll.partition;
            let from = poll.positions.start;
            let is_one_topic = !seen.deleted_topics.contains(&partition.topic);
            let is_certain = is_one_topic && !seen.retriers.contains(&poll.entry.node);
            let previous = positions.insert((poll.entry.node, partition), poll.positions.end);
            match previous.filter(|_| !poll.starts_anew) {
                Some(previous) if previous < from => {
                    *skips.entry((partition, previous)).or_default() |= is_certain
                }
                Some(previous) if previous > from => {
                    *returns.entry((partition, from)).or_default() |= is_certain
                }
                _ => {}
            }
            let mut next = from;
            for (offset, _) in &poll.records {
                if next < *offset {
                    let has_record = kept.range((partition, next)..(partition, *offset)).next().is_some();
                    *skips.entry((partition, next)).or_default() |= is_one_topic && has_record;
                }
                next = offset + 1;
            }
        }
        self.add_places("poll-skip", skips);
        self.add_places("nonmonotonic-poll", returns);
    }

    /// Returns the bounds for the number of anomalies of a kind.
    pub fn count(&self, kind: &str) -> RangeInclusive<u64> {
        let count = |labels: &BTreeMap<&str, Vec<String>>| labels.get(kind).map_or(0, Vec::len) as u64;
        count(&self.certain).saturating_sub(self.ambiguous)..=count(&self.possible) + self.ambiguous
    }

    /// Compares the labels with the field `clients_see` of the JSON.
    pub fn compare(&self, reported: &Value) -> Vec<String> {
        static OF_UNNAMED: LazyLock<Regex> =
            LazyLock::new(|| Regex::new(r"^((\S+ )?#\d+|a tombstone)$").expect("a valid pattern"));
        let mut kinds = reported.as_object().expect("the anomalies are an object").keys();
        assert!(kinds.all(|kind| KINDS.contains(&kind.as_str())), "the account lacks a kind of {reported}");
        let mut differences = Vec::new();
        for kind in KINDS {
            let labels = reported[kind].as_array().into_iter().flatten().filter_map(Value::as_str);
            let labels = labels.map(|label| if OF_UNNAMED.is_match(label) { UNNAMED } else { label });
            let labels: Vec<String> = labels.map(str::to_owned).collect();
            let lacking = without(self.certain.get(kind).map_or(&[], Vec::as_slice), &labels);
            let excess = without(&labels, self.possible.get(kind).map_or(&[], Vec::as_slice));
            if lacking.len() as u64 > self.ambiguous {
                differences.push(format!("JSON: {kind} lacks {:?}", &lacking[..lacking.len().min(8)]));
            }
            if excess.len() as u64 > self.ambiguous {
                differences.push(format!("JSON: {kind} has {:?} in excess", &excess[..excess.len().min(8)]));
            }
        }
        differences
    }
}
