//! Compares the ids in the log of an input topic with those in the logs of its output topics.

use crate::harness::history::{Entry, Log, Logs, Place};
use crate::harness::plan::ServicePlan;
use kafka::collections::SharedSort;
use kafka::ids::{Offset, Topic, TopicPartition};
use simulator::observers::checkers::external::RecordState;
use simulator::scenarios::verbs::service::{Expectation, Guarantee};
use std::collections::BTreeMap;

/// The most ids that are kept to show what an output topic has instead of the ids of its input.
const MOST_OTHER_IDS: usize = 3;

/// What is wrong with the output for one input record.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum Breach {
    /// The record has no committed output. `is_passed` is true if its consumers have moved past it, and none of its
    /// outputs is in an open transaction.
    Missing { is_passed: bool },
    /// The record has these committed outputs, which are more than it has copies in the input.
    Duplicated(Vec<Place>),
    /// The first output of the later record `by` is at the offset `later` of `output`, before this record's.
    Overtaken { by: Box<str>, output: TopicPartition, later: Offset },
    /// The record is aborted, but has a committed output.
    Aborted,
}

/// An input record whose output does not meet an expectation.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Finding {
    pub id: Box<str>,
    pub input: Place,
    pub outputs: Vec<Topic>,
    pub breach: Breach,
}

/// The records of one expectation.
pub(crate) struct Flow {
    pub expectation: Expectation,
    /// The number of different ids that are committed in the input.
    pub records: u64,
    /// The number of those ids that have a committed output.
    pub arrived: u64,
    /// The findings, in the order in which the records were written.
    pub findings: Vec<Finding>,
    /// The first ids in the output that the input lacks. `None` stands for a record without an id.
    pub other_ids: Vec<Option<Box<str>>>,
    /// Why the logs cannot be compared. There are no findings then.
    pub unreadable: Option<String>,
}

/// The state of all input and output of a service.
pub(crate) struct Flows {
    pub all: Vec<Flow>,
    /// An input partition whose consumers have not moved past its last record.
    pub unfinished: Option<TopicPartition>,
}

impl Flows {
    pub fn of(service: &ServicePlan, logs: &Logs) -> Flows {
        let mut all = Vec::new();
        for expectation in &service.expectations {
            let mut flow = Flow::new(expectation.clone());
            match logs_of(expectation, logs) {
                Ok((input, outputs)) => flow.compare(input, &outputs, &logs.positions),
                Err(reason) => flow.unreadable = Some(reason),
            }
            all.push(flow);
        }
        Flows { all, unfinished: service.inputs().into_iter().find_map(|topic| unfinished(topic, logs)) }
    }
}

/// Returns the input and the outputs of an expectation, or why they cannot be compared.
fn logs_of<'a>(expectation: &Expectation, logs: &'a Logs) -> Result<(&'a Log, Vec<&'a Log>), String> {
    let input = logs.topics[&expectation.input].as_ref()?;
    let mut outputs = Vec::new();
    for topic in &expectation.outputs {
        let log = logs.topics[topic].as_ref()?;
        // Deleted output would look like a loss.
        if log.has_deleted {
            return Err(format!("records of {topic} were deleted"));
        }
        outputs.push(log);
    }
    Ok((input, outputs))
}

/// Returns a partition of an input topic whose consumers are not known to have moved past its last record.
fn unfinished(topic: Topic, logs: &Logs) -> Option<TopicPartition> {
    let Ok(log) = &logs.topics[&topic] else { return Some(TopicPartition { topic, partition: 0 }) };
    let is_left = |entry: &&Entry| {
        entry.state != RecordState::Aborted && entry.place.1 >= logs.positions[&entry.place.0]
    };
    log.entries.iter().find(is_left).map(|entry| entry.place.0)
}

/// Returns the entries that have each id.
fn by_id<'a>(entries: impl Iterator<Item = &'a Entry>) -> BTreeMap<&'a str, Vec<&'a Entry>> {
    let mut all: BTreeMap<&str, Vec<&Entry>> = BTreeMap::new();
    for entry in entries {
        if let Some(id) = &entry.id {
            all.entry(id).or_default().push(entry);
        }
    }
    all
}

fn committed(entries: &[&Entry]) -> Vec<Place> {
    entries.iter().filter(|entry| entry.state == RecordState::Committed).map(|entry| entry.place).collect()
}

impl Flow {
    fn new(expectation: Expectation) -> Flow {
        Flow {
            expectation,
            records: 0,
            arrived: 0,
            findings: Vec::new(),
            other_ids: Vec::new(),
            unreadable: None,
        }
    }

    /// Returns the output topics in words.
    pub fn outputs(&self) -> String {
        self.expectation.outputs.iter().map(|topic| topic.name()).collect::<Vec<_>>().join(" or ")
    }

    fn compare(&mut self, input: &Log, outputs: &[&Log], positions: &BTreeMap<TopicPartition, Offset>) {
        let output_entries = || outputs.iter().flat_map(|log| &log.entries);
        let inputs = by_id(input.entries.iter());
        let outputs = by_id(output_entries());
        let others =
            output_entries().filter(|entry| entry.id.as_deref().is_none_or(|id| !inputs.contains_key(id)));
        self.other_ids = others.take(MOST_OTHER_IDS).map(|entry| entry.id.clone()).collect();
        self.other_ids.dedup();
        // For each pair of an input and an output partition: the latest first output so far, and its record.
        let mut latest: BTreeMap<(TopicPartition, TopicPartition), (Offset, &Entry)> = BTreeMap::new();
        let mut findings = Vec::new();
        for entry in &input.entries {
            let Some(id) = entry.id.as_deref() else { continue };
            let own = &inputs[id];
            let written = outputs.get(id).map_or(&[][..], Vec::as_slice);
            let first = own.iter().find(|one| one.state == RecordState::Committed).unwrap_or(&own[0]);
            if first.place != entry.place {
                continue;
            }
            let sent = committed(own);
            let copies = committed(written);
            if sent.is_empty() {
                let is_aborted = own.iter().all(|one| one.state == RecordState::Aborted);
                if is_aborted && !copies.is_empty() {
                    findings.push((entry, Breach::Aborted));
                }
                continue;
            }
            self.records += 1;
            self.arrived += u64::from(!copies.is_empty());
            match (self.expectation.guarantee, copies.first()) {
                (_, None) => {
                    let is_passed = sent.iter().all(|(partition, offset)| positions[partition] > *offset)
                        && written.iter().all(|one| one.state == RecordState::Aborted);
                    findings.push((entry, Breach::Missing { is_passed }));
                }
                (Guarantee::ExactlyOnce, _) if copies.len() > sent.len() => {
                    findings.push((entry, Breach::Duplicated(copies)));
                }
                // Offsets do not show which of the copies in several partitions was the first.
                (Guarantee::InOrder, Some(&(output, offset)))
                    if copies.iter().all(|(of, _)| *of == output) =>
                {
                    match latest.get(&(entry.place.0, output)).filter(|(latest, _)| *latest > offset) {
                        Some((_, earlier)) => findings
                            .push((*earlier, Breach::Overtaken { by: id.into(), output, later: offset })),
                        None => _ = latest.insert((entry.place.0, output), (offset, entry)),
                    }
                }
                _ => {}
            }
        }
        findings.shared_sort_by_key(|(entry, _)| (entry.timestamp, entry.place));
        findings.dedup_by_key(|(entry, _)| entry.place);
        let finding = |(entry, breach): (&Entry, Breach)| {
            Some(Finding {
                id: entry.id.clone()?,
                input: entry.place,
                outputs: self.expectation.outputs.clone(),
                breach,
            })
        };
        self.findings = findings.into_iter().filter_map(finding).collect();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns a log from one text for each partition. An aborted id ends with `!`, and an open one with `?`.
    fn log(topic: &str, partitions: &[&str]) -> Log {
        let entry = |(partition, offset, word): (i32, i64, &str)| Entry {
            id: Some(word.trim_end_matches(['!', '?']).into()),
            place: (TopicPartition::new(topic, partition), Offset(offset)),
            state: match word.chars().last() {
                Some('!') => RecordState::Aborted,
                Some('?') => RecordState::Open,
                _ => RecordState::Committed,
            },
            timestamp: offset,
        };
        let words = (0..).zip(partitions).flat_map(|(partition, text)| {
            (0..).zip(text.split_whitespace()).map(move |(offset, word)| (partition, offset, word))
        });
        Log { entries: words.map(entry).collect(), ..Log::default() }
    }

    /// Returns the findings in words, for consumers that have moved past the first two records of each partition.
    fn findings(guarantee: &str, input: &[&str], output: &[&str]) -> String {
        let mut flow = Flow::new(format!("in:out:{guarantee}").parse().unwrap());
        let positions = (0..2).map(|partition| (TopicPartition::new("in", partition), Offset(2))).collect();
        flow.compare(&log("in", input), &[&log("out", output)], &positions);
        let word = |finding: &Finding| match &finding.breach {
            Breach::Missing { is_passed: true } => format!("{} lost", finding.id),
            Breach::Missing { is_passed: false } => format!("{} pending", finding.id),
            Breach::Duplicated(copies) => format!("{} x{}", finding.id, copies.len()),
            Breach::Overtaken { by, .. } => format!("{} after {by}", finding.id),
            Breach::Aborted => format!("{} aborted", finding.id),
        };
        flow.findings.iter().map(word).collect::<Vec<_>>().join(", ")
    }

    #[test]
    fn only_committed_output_counts() {
        assert_eq!(findings("at-least-once", &["a b c"], &["b a a", "c"]), "");
        assert_eq!(findings("at-least-once", &["a b c"], &["a! b"]), "a lost, c pending");
        assert_eq!(findings("at-least-once", &["a b"], &["a? b"]), "a pending");
        assert_eq!(findings("exactly-once", &["a b"], &["a! a b b?"]), "");
        assert_eq!(findings("exactly-once", &["a b"], &["a b", "a"]), "a x2");
    }

    #[test]
    fn an_input_counts_as_often_as_it_is_committed() {
        assert_eq!(findings("exactly-once", &["a a b! b"], &["a a b"]), "");
        assert_eq!(findings("exactly-once", &["a a"], &["a a a"]), "a x3");
        assert_eq!(findings("at-least-once", &["a! b c?"], &["b"]), "");
        assert_eq!(findings("at-least-once", &["a! b"], &["a b"]), "a aborted");
    }

    #[test]
    fn order_is_that_of_first_occurrences_within_one_input_and_one_output_partition() {
        assert_eq!(findings("in-order", &["a b c"], &["a b a b c"]), "");
        assert_eq!(findings("in-order", &["a", "b"], &["b a"]), "");
        assert_eq!(findings("in-order", &["a b"], &["b", "a"]), "");
        assert_eq!(findings("in-order", &["a b"], &["b a", "a"]), "");
        assert_eq!(findings("in-order", &["a b"], &["b! a b"]), "");
        assert_eq!(findings("in-order", &["a b c d"], &["b c a d"]), "a after b");
    }
}
