//! The records that a session has lost, repeated or skipped, each with the time at which that happened.

use kafka::ids::{NodeId, Offset, TopicPartition};
use kafka::time::Time;
use serde_json::{Value, json};
use simulator::base::facts::EventId;
use simulator::base::nodes::Nodes;
use simulator::observers::checkers::accounts::audit::{AuditedRecord, RecordFate};
use simulator::observers::checkers::accounts::consumed::Reader;
use simulator::observers::checkers::accounts::ledger::{Outcome, Send};
use simulator::observers::consumption::ReaderFigures;
use simulator::observers::timeline::{Cell, Replica, ReplicaRole, Timeline};
use simulator::scenarios::file::DeclaredLoss;
use simulator::scenarios::run::RunResult;
use std::collections::BTreeSet;

/// Consecutive records to which the same thing has happened.
pub(super) struct RecordCost {
    /// `lost`, `failed`, `duplicated`, `repeated` or `skipped`.
    kind: &'static str,
    at: Time,
    partition: TopicPartition,
    /// The records as the page draws them: a value, or offsets such as `#7`. `None` if no log has ever had them.
    name: Option<String>,
    count: u64,
    /// A clause that says how it happened.
    reason: String,
}

impl RecordCost {
    pub fn json(&self) -> Value {
        let RecordCost { kind, at, partition, name, count, reason } = self;
        let partition = partition.to_string();
        json!({ "kind": kind, "at_us": at.0, "partition": partition, "name": name, "count": count, "reason": reason })
    }
}

/// Lists the costs of a run that has recorded its timeline, oldest first.
pub(super) fn all(result: &RunResult, readers: &[ReaderFigures]) -> Vec<RecordCost> {
    let timeline = result.world.moments.as_deref().expect("the run has recorded its timeline");
    let mut costs = of_sends(result, timeline);
    costs.extend(duplicates(timeline));
    costs.extend(redeliveries(timeline));
    for reader in readers {
        costs.extend(repetitions(reader));
        costs.extend(skips(reader, &result.world.nodes, timeline));
    }
    costs.sort_by_key(|cost| cost.at);
    costs
}

fn offsets_in_words(first: Offset, count: u64) -> String {
    if count == 1 { format!("#{first}") } else { format!("#{first}..#{}", first + (count as i64 - 1)) }
}

/// Lists the records that are lost, and those whose `send()` has failed.
fn of_sends(result: &RunResult, timeline: &Timeline) -> Vec<RecordCost> {
    let mut costs = Vec::new();
    for (send, record) in result.world.checks.ledger.sends().zip(result.audit.records.all()) {
        let (kind, at, reason) = match (&record.fate, &send.outcome) {
            (RecordFate::Lost { declared, .. }, _) => {
                let at = time_of_loss(send, &record, result.ended, timeline);
                ("lost", at, reason_of_loss(declared.and_then(DeclaredLoss::parse)).to_owned())
            }
            (_, Outcome::Failed(at, ..)) => {
                ("failed", *at, format!("`send()` has told the application: {}", record.result.error_name()))
            }
            _ => continue,
        };
        let first = record.offsets().map(|offsets| Offset(offsets.start));
        let name = match record.is_named {
            true => Some(record.name.to_string()),
            false => first.map(|first| offsets_in_words(first, record.count)),
        };
        costs.push(RecordCost { kind, at, partition: record.partition, name, count: record.count, reason });
    }
    costs
}

fn reason_of_loss(allowed_by: Option<DeclaredLoss>) -> &'static str {
    match allowed_by {
        Some(DeclaredLoss::AcksNone) => {
            "with acks=0, the producer does not learn whether a record has arrived"
        }
        Some(DeclaredLoss::AcksLeader) => {
            "with acks=1, the leader acknowledges a record before a follower has it"
        }
        Some(DeclaredLoss::UncleanElection) => "an unclean election has chosen a replica outside the ISR",
        Some(DeclaredLoss::PowerLoss) => "the replicas had not flushed them when their machines lost data",
        None => "no setting allows this loss, so it breaks a promise of Kafka",
    }
}

/// Returns when a replica without the record first became the leader. If none did after the record was acknowledged,
/// the record was lost from the start.
fn time_of_loss(send: &Send, record: &AuditedRecord, ended: Time, timeline: &Timeline) -> Time {
    let acknowledged = send.at + send.waited(ended);
    let Some(batch) = record.batch else { return acknowledged };
    let is_it = |cell: &&Cell| (cell.batch.base_offset, cell.batch.crc) == (batch.base_offset, batch.crc);
    let mut elections = Vec::new();
    for replica in replicas_of(timeline, record.partition) {
        for (event, (role, epoch)) in &replica.part.0 {
            let at = timeline.time(*event);
            // A former leader can acknowledge a record after the election of its successor.
            let is_later = at >= acknowledged || batch.epoch.0 >= 0 && *epoch > batch.epoch;
            let mut copies = replica.log.cells.iter().filter(is_it);
            let has_it =
                copies.any(|cell| cell.from <= *event && cell.until.is_none_or(|until| until > *event));
            if *role == ReplicaRole::Leader && is_later && !has_it {
                elections.push(at.max(acknowledged));
            }
        }
    }
    elections.into_iter().min().unwrap_or(acknowledged)
}

/// Lists the batches that a log has received while it already had a batch with the same records.
fn duplicates(timeline: &Timeline) -> Vec<RecordCost> {
    let batches = &timeline.details.batches;
    let mut costs: Vec<RecordCost> = Vec::new();
    for (partition, all) in &batches.all {
        for copy in all {
            let Some(original) = copy.duplicates.map(|index| &all[index]) else { continue };
            let appended = replicas_of(timeline, *partition).filter_map(|replica| {
                let cell = replica.log.cells.iter().find(|cell| cell.batch == copy.info)?;
                replica.log.at(cell.from).iter().any(|other| other.batch == original.info).then_some(cell)
            });
            costs.extend(appended.min_by_key(|cell| cell.from).map(|cell| RecordCost {
                kind: "duplicated",
                at: timeline.time(cell.from),
                partition: *partition,
                name: Some(cell.name.to_string()),
                count: (copy.info.last_offset - copy.info.base_offset + 1) as u64,
                reason: "the producer has sent them again, although the log had them".to_owned(),
            }));
        }
    }
    costs
}

/// Lists the records that a reader has processed again.
fn repetitions(reader: &ReaderFigures) -> impl Iterator<Item = RecordCost> {
    reader.repetitions.iter().map(|repetition| {
        let count = (repetition.offsets.end - repetition.offsets.start) as u64;
        RecordCost {
            kind: "repeated",
            at: repetition.at,
            partition: repetition.partition,
            name: Some(offsets_in_words(repetition.offsets.start, count)),
            count,
            reason: format!("{} had processed them before", reader.name),
        }
    })
}

/// Lists the records that a member of a share group has acquired for the second time or more.
fn redeliveries(timeline: &Timeline) -> Vec<RecordCost> {
    let mut costs = Vec::new();
    for ((_, group, partition), windows) in &timeline.details.shares.windows {
        let mut known = BTreeSet::new();
        for (event, window) in &windows.0 {
            let ranges = window.iter().flat_map(|window| &window.ranges);
            for range in ranges.filter(|range| range.holder.is_some() && range.count > 1) {
                let new = (range.first..=range.last).filter(|offset| known.insert((*offset, range.count)));
                costs.extend(new.map(|offset| RecordCost {
                    kind: "repeated",
                    at: timeline.time(*event),
                    partition: *partition,
                    name: Some(offsets_in_words(Offset(offset), 1)),
                    count: 1,
                    reason: format!(
                        "share group {group} had delivered them before, without an acknowledgement"
                    ),
                }));
            }
        }
    }
    costs
}

/// Lists the records that a reader will never process. They count from when its position was first beyond them.
fn skips(reader: &ReaderFigures, nodes: &Nodes, timeline: &Timeline) -> Vec<RecordCost> {
    let consumers = &timeline.details.consumers.all;
    let mut costs = Vec::new();
    for (partition, offsets) in &reader.skips.offsets {
        let appended = last_append(timeline, *partition, offsets.start);
        let mut passed = Vec::new();
        for (_, consumer) in consumers.iter().filter(|(node, _)| Reader::on(**node, nodes) == reader.reader) {
            let Some(positions) = consumer.positions.get(partition) else { continue };
            let is_beyond = |position: &Option<Offset>| position.is_some_and(|at| at > offsets.start);
            passed.extend(positions.at(appended).is_some_and(is_beyond).then_some(appended));
            let later = positions.0.iter().find(|(event, position)| *event > appended && is_beyond(position));
            passed.extend(later.map(|(event, _)| *event));
        }
        let count = (offsets.end - offsets.start) as u64;
        costs.push(RecordCost {
            kind: "skipped",
            at: timeline.time(passed.into_iter().min().unwrap_or(appended)),
            partition: *partition,
            name: Some(offsets_in_words(offsets.start, count)),
            count,
            reason: format!("{} has moved past them without processing them", reader.name),
        });
    }
    costs
}

/// Returns the event in which a log first received the last batch that a leader has written at an offset.
fn last_append(timeline: &Timeline, partition: TopicPartition, offset: Offset) -> EventId {
    let mut batches =
        timeline.details.batches.all.get(&partition).into_iter().flatten().map(|batch| batch.info);
    let batch = batches.rfind(|batch| (batch.base_offset..=batch.last_offset).contains(&offset));
    let cells = replicas_of(timeline, partition).flat_map(|replica| &replica.log.cells);
    cells.filter(|cell| Some(cell.batch) == batch).map(|cell| cell.from).min().unwrap_or(timeline.first)
}

fn replicas_of(timeline: &Timeline, partition: TopicPartition) -> impl Iterator<Item = &Replica> {
    let replicas = timeline.replicas.range((partition, NodeId(0))..=(partition, NodeId(u16::MAX)));
    replicas.map(|(_, replica)| replica)
}
