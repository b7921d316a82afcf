//! Compares the ids in the log of an input topic with those in the logs of its output topics.

use kafka::group::metadata::Group;
use kafka::ids::{Offset, Topic, TopicPartition};
use simulator::observers::checkers::external::{RecordId, RecordState, log_records};
use simulator::observers::checkers::share::account::ShareAccount;
use simulator::scenarios::observe::ClusterView;
use simulator::scenarios::step::Service;
use simulator::scenarios::verbs::service::{Expectation, Guarantee};
use simulator::simulation::World;
use std::collections::{BTreeMap, BTreeSet};

/// The most ids that are kept to show what an output topic has instead of the ids of its input.
const MOST_OTHER_IDS: usize = 3;

/// A partition and an offset in it.
pub(crate) type Place = (TopicPartition, Offset);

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
    /// Whether a group has committed an offset for an input topic, or a share group reads one.
    pub has_commits: bool,
}

/// A record in a log.
#[derive(Clone, Debug)]
struct Entry {
    id: Option<Box<str>>,
    place: Place,
    state: RecordState,
    timestamp: i64,
}

/// The records of a topic, by partition and offset.
struct Log {
    entries: Vec<Entry>,
    has_deleted: bool,
}

impl Log {
    /// # Errors
    /// Why the topic cannot be read now.
    fn read(topic: Topic, record_id: &RecordId, world: &World) -> Result<Log, String> {
        let (view, mut log) = (ClusterView(world), Log { entries: Vec::new(), has_deleted: false });
        for partition in partitions(topic, world) {
            let (node, leader) =
                view.leader_replica(partition).ok_or_else(|| format!("{partition} has no leader"))?;
            let batches = view.batches_on_disk(node, partition);
            log.has_deleted |= leader.log.start_offset() > Offset::ZERO;
            log.entries.extend(log_records(&batches, leader.high_watermark).map(|(record, state)| Entry {
                id: record_id.read(&record),
                place: (partition, record.offset),
                state,
                timestamp: record.timestamp.0,
            }));
        }
        Ok(log)
    }
}

/// Returns the partitions of a topic in their order.
pub(crate) fn partitions(topic: Topic, world: &World) -> impl Iterator<Item = TopicPartition> {
    let all = (0..i32::MAX).map(move |partition| TopicPartition { topic, partition });
    all.take_while(|of| !ClusterView(world).assigned(*of).is_empty())
}

/// Returns the groups that have committed an offset, as their coordinators know them.
pub(crate) fn committing_groups(world: &World) -> impl Iterator<Item = &Group> {
    let known = world.nodes.brokers().flat_map(|(_, broker)| broker.groups().groups());
    let names: BTreeSet<&str> = known.map(|group| &*group.name).collect();
    let current = names.into_iter().filter_map(|name| ClusterView(world).group(name));
    current.map(|(_, group)| group).filter(|group| !group.offsets.is_empty())
}

/// Returns, for each partition of `topic`, the offset up to which its consumers are finished, and whether a broker has
/// stored that. It is the lowest of the groups that commit in the topic or share it, or else the one being fetched.
fn positions(
    topic: Topic,
    shares: &[ShareAccount],
    world: &World,
) -> (BTreeMap<TopicPartition, Offset>, bool) {
    let groups: Vec<&Group> =
        committing_groups(world).filter(|group| group.offsets.keys().any(|of| of.topic == topic)).collect();
    let position = |partition| {
        let committed =
            groups.iter().map(|group| group.offsets.get(&partition).map(|it| it.committed.offset));
        let shared = shares.iter().filter(|it| it.partition == partition).map(|it| Some(it.finished_below()));
        committed
            .chain(shared)
            .min()
            .unwrap_or(world.instances.fetch_offset(partition))
            .unwrap_or(Offset::ZERO)
    };
    let is_stored = !groups.is_empty() || shares.iter().any(|it| it.partition.topic == topic);
    (partitions(topic, world).map(|partition| (partition, position(partition))).collect(), is_stored)
}

impl Flows {
    pub fn of(service: &Service, world: &World) -> Flows {
        let (expectations, record_id) = (Vec::from_iter(service.expectations()), service.record_id());
        let inputs: BTreeSet<Topic> = service.fed().chain(expectations.iter().map(|one| one.input)).collect();
        let topics = inputs.iter().chain(expectations.iter().flat_map(|one| &one.outputs));
        let logs: BTreeMap<Topic, _> = BTreeSet::from_iter(topics)
            .into_iter()
            .map(|topic| (*topic, Log::read(*topic, &record_id, world)))
            .collect();
        let mut flows = Flows { all: Vec::new(), unfinished: None, has_commits: false };
        let (mut all_positions, shares) = (BTreeMap::new(), world.checks.share_accounts(&world.nodes));
        for topic in inputs {
            let (positions, are_committed) = positions(topic, &shares, world);
            let is_left = |entry: &&Entry| {
                entry.state != RecordState::Aborted && entry.place.1 >= positions[&entry.place.0]
            };
            let unfinished = match &logs[&topic] {
                Ok(log) => log.entries.iter().find(is_left).map(|entry| entry.place.0),
                Err(_) => partitions(topic, world).next(),
            };
            (flows.unfinished, flows.has_commits) =
                (flows.unfinished.or(unfinished), flows.has_commits || are_committed);
            all_positions.extend(positions);
        }
        for expectation in expectations {
            let output = |topic: &Topic| match &logs[topic] {
                Ok(log) if log.has_deleted => Err(format!("records of {topic} were deleted")),
                log => log.as_ref().map_err(String::clone),
            };
            let outputs: Result<Vec<&Log>, String> = expectation.outputs.iter().map(output).collect();
            let input = logs[&expectation.input].as_ref().map_err(String::clone);
            let mut flow = Flow::new(expectation);
            match input.and_then(|input| Ok((input, outputs?))) {
                Ok((input, outputs)) => flow.compare(input, &outputs, &all_positions),
                Err(reason) => flow.unreadable = Some(reason),
            }
            flows.all.push(flow);
        }
        flows
    }
}

/// Returns the entries that have each id.
fn by_id<'a>(entries: impl Iterator<Item = &'a Entry>) -> BTreeMap<&'a str, Vec<&'a Entry>> {
    let mut all: BTreeMap<&str, Vec<&Entry>> = BTreeMap::new();
    entries.for_each(|entry| entry.id.iter().for_each(|id| all.entry(id).or_default().push(entry)));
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
        let (inputs, outputs) = (by_id(input.entries.iter()), by_id(output_entries()));
        let others =
            output_entries().filter(|entry| entry.id.as_deref().is_none_or(|id| !inputs.contains_key(id)));
        self.other_ids = others.take(MOST_OTHER_IDS).map(|entry| entry.id.clone()).collect();
        self.other_ids.dedup();
        // For each pair of an input and an output partition: the latest first output so far, and its record.
        let mut latest: BTreeMap<(TopicPartition, TopicPartition), (Offset, &Entry)> = BTreeMap::new();
        let mut findings = Vec::new();
        for entry in &input.entries {
            let Some(id) = entry.id.as_deref() else { continue };
            let (own, written) = (&inputs[id], outputs.get(id).map_or(&[][..], Vec::as_slice));
            let first = own.iter().find(|one| one.state == RecordState::Committed).unwrap_or(&own[0]);
            if first.place != entry.place {
                continue;
            }
            let (sent, copies) = (committed(own), committed(written));
            if sent.is_empty() {
                let is_aborted = own.iter().all(|one| one.state == RecordState::Aborted);
                findings.extend((is_aborted && !copies.is_empty()).then_some((entry, Breach::Aborted)));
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
        findings.sort_by_key(|(entry, _)| (entry.timestamp, entry.place));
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
        Log { entries: words.map(entry).collect(), has_deleted: false }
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
