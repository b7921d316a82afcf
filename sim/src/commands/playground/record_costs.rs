//! The records that a session has lost, repeated or skipped, each with the time at which that happened.

use kafka::collections::{SortedMap, SortedSet};
use kafka::ids::{NodeId, Offset, TopicPartition};
use kafka::log::partition_log::BatchInfo;
use kafka::time::Time;
use serde::Serialize;
use serde_json::{Value, json};
use simulator::base::facts::EventId;
use simulator::causes::harm::Record;
use simulator::history::accounts::audit::{AuditedRecord, RecordFate};
use simulator::history::accounts::consumed::Reader;
use simulator::history::accounts::ledger::Outcome;
use simulator::history::consumption::ReaderFigures;
use simulator::language::grammar::file::DeclaredLoss;
use simulator::runner::RunResult;
use simulator::story::timeline::{Cell, Replica, ReplicaRole, Series, Timeline};
use std::ops::Range;

/// What has happened to a record.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize)]
#[serde(rename_all = "lowercase")]
pub(super) enum Fate {
    Lost,
    Failed,
    Duplicated,
    Repeated,
    Skipped,
}

/// Consecutive records to which the same thing has happened.
pub(super) struct RecordCost {
    pub kind: Fate,
    pub at: Time,
    pub partition: TopicPartition,
    /// The name that the story gives the records, if they have one of their own.
    name: Option<String>,
    /// The offset of the first record. `None` if no log has ever had it.
    offset: Option<Offset>,
    pub count: u64,
    /// A clause that says how it happened.
    reason: String,
    /// The first record, if its life can be followed.
    pub record: Option<Record>,
    /// For records that were lost or have failed, the time of their `send()`.
    sent: Option<Time>,
}

/// What identifies a record with its fate, also in a run with other faults. A loss gives its offset to another record.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Identity {
    Sent(Fate, TopicPartition, Time),
    Stored(Fate, TopicPartition, Offset),
}

impl RecordCost {
    /// Creates the cost of the records at some offsets. `reader` is the one that it matters to.
    fn of_stored(
        (kind, at): (Fate, Time),
        (partition, offsets): (TopicPartition, Range<Offset>),
        reader: Option<&Reader>,
        reason: String,
    ) -> RecordCost {
        let record = Some(Record::Stored { partition, offset: offsets.start, reader: reader.cloned() });
        let (offset, count) = (Some(offsets.start), (offsets.end - offsets.start) as u64);
        RecordCost { kind, at, partition, name: None, offset, count, reason, record, sent: None }
    }

    /// Returns what identifies the cost, also in a longer run of the same session.
    pub fn id(&self) -> String {
        let first = self.identities().next().expect("a cost has a record");
        format!("{first:?} {}", self.at.0)
    }

    pub fn identities(&self) -> impl Iterator<Item = Identity> {
        (0..self.count as i64).map(|index| match self.sent {
            Some(sent) => Identity::Sent(self.kind, self.partition, sent),
            None => Identity::Stored(
                self.kind,
                self.partition,
                self.offset.expect("a log has the record") + index,
            ),
        })
    }

    /// Returns whether the same has happened to other records of the partition.
    pub fn is_like(&self, other: &RecordCost) -> bool {
        (self.kind, self.partition, &self.reason) == (other.kind, other.partition, &other.reason)
    }

    /// Returns a clause which says that this happens to more records.
    pub fn in_words(&self) -> String {
        let fate = match self.kind {
            Fate::Lost => "lost",
            Fate::Failed => "not acknowledged",
            Fate::Duplicated => "written twice",
            Fate::Repeated => "processed again",
            Fate::Skipped => "skipped",
        };
        format!("more records of {} are {fate}", self.partition)
    }

    pub fn json(&self) -> Value {
        json!({
            "id": self.id(),
            "kind": self.kind,
            "at_us": self.at.0,
            "partition": self.partition.to_string(),
            "name": self.name,
            "offset": self.offset.map(|offset| offset.0),
            "count": self.count,
            "reason": self.reason,
        })
    }
}

/// A batch is identified by its partition, its first offset and its CRC.
type BatchKey = (TopicPartition, Offset, u32);

/// The copies of each batch in the logs, each with its broker, oldest first.
struct Copies<'a>(SortedMap<BatchKey, Vec<(NodeId, &'a Cell)>>);

impl<'a> Copies<'a> {
    fn new(timeline: &'a Timeline) -> Copies<'a> {
        let mut copies: SortedMap<_, Vec<(NodeId, &Cell)>> = SortedMap::new();
        for ((partition, node), replica) in &timeline.replicas {
            for cell in &replica.log.cells {
                copies
                    .entry((*partition, cell.batch.base_offset, cell.batch.crc))
                    .or_default()
                    .push((*node, cell));
            }
        }
        copies.values_mut().for_each(|all| all.sort_by_key(|(_, cell)| cell.from));
        Copies(copies)
    }

    fn of(&self, partition: TopicPartition, batch: &BatchInfo) -> &[(NodeId, &'a Cell)] {
        self.0.get(&(partition, batch.base_offset, batch.crc)).map_or(&[], Vec::as_slice)
    }

    /// Returns whether the log of a broker had a batch after an event.
    fn had(&self, node: NodeId, partition: TopicPartition, batch: &BatchInfo, event: EventId) -> bool {
        let mut own = self.of(partition, batch).iter().filter(|(holder, _)| *holder == node);
        own.any(|(_, cell)| cell.from <= event && cell.until.is_none_or(|until| until > event))
    }
}

/// Lists the costs of a run that has recorded its timeline, oldest first.
pub(super) fn all(result: &RunResult, readers: &[ReaderFigures]) -> Vec<RecordCost> {
    let timeline = result.world.moments.as_deref().expect("the run has recorded its timeline");
    let mut costs = redeliveries(timeline);
    costs.extend(readers.iter().flat_map(repetitions));
    let has_skips = readers.iter().any(|reader| !reader.skips.offsets.is_empty());
    let has_copies = timeline.details.batches.all.values().flatten().any(|batch| batch.duplicates.is_some());
    // Most runs have nothing that needs the index.
    if has_skips || has_copies || result.audit.losses().next().is_some() || result.figures.failed() > 0 {
        let copies = Copies::new(timeline);
        costs.extend(of_sends(result, timeline, &copies));
        costs.extend(duplicates(timeline, &copies));
        costs.extend(readers.iter().flat_map(|reader| skips(reader, result, timeline, &copies)));
    }
    costs.sort_by_key(|cost| cost.at);
    costs
}

/// Lists the records that are lost, and those whose `send()` has failed.
fn of_sends(result: &RunResult, timeline: &Timeline, copies: &Copies<'_>) -> Vec<RecordCost> {
    let mut costs = Vec::new();
    for (send, record) in result.world.checks.ledger.sends().zip(result.audit.records.all()) {
        let (kind, at, reason) = match (&record.fate, &send.outcome) {
            (RecordFate::Lost { declared, .. }, _) => {
                let at = time_of_loss(send.at + send.waited(result.ended), &record, timeline, copies);
                (Fate::Lost, at, reason_of_loss(declared.and_then(DeclaredLoss::parse)).to_owned())
            }
            (_, Outcome::Failed(at, ..)) => (
                Fate::Failed,
                *at,
                format!("`send()` has told the application: {}", record.result.error_name()),
            ),
            _ => continue,
        };
        let offset = record.offsets().map(|offsets| Offset(offsets.start));
        let name = record.is_named.then(|| record.name.to_string());
        let AuditedRecord { partition, count, .. } = record;
        let (record, sent) = (Some(Record::Sent(send.id)), Some(send.at));
        costs.push(RecordCost { kind, at, partition, name, offset, count, reason, record, sent });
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
fn time_of_loss(
    acknowledged: Time,
    record: &AuditedRecord,
    timeline: &Timeline,
    copies: &Copies<'_>,
) -> Time {
    let Some(batch) = record.batch else { return acknowledged };
    let mut elections = Vec::new();
    for (node, replica) in replicas_of(timeline, record.partition) {
        for (event, (role, epoch)) in &replica.part.0 {
            let at = timeline.time(*event);
            // A former leader can acknowledge a record after the election of its successor.
            let is_later = at >= acknowledged || batch.epoch.0 >= 0 && *epoch > batch.epoch;
            if *role == ReplicaRole::Leader && is_later && !copies.had(node, record.partition, &batch, *event)
            {
                elections.push(at.max(acknowledged));
            }
        }
    }
    elections.into_iter().min().unwrap_or(acknowledged)
}

/// Lists the batches that a leader has appended while its log already had a batch with the same records.
fn duplicates(timeline: &Timeline, copies: &Copies<'_>) -> Vec<RecordCost> {
    let mut costs = Vec::new();
    for (partition, all) in &timeline.details.batches.all {
        for batch in all {
            let Some(original) = batch.duplicates.map(|index| &all[index].info) else { continue };
            let Some((leader, cell)) = copies.of(*partition, &batch.info).first() else { continue };
            // A retry can also replace a copy that was truncated, at the same offset.
            if original.base_offset == batch.info.base_offset
                || !copies.had(*leader, *partition, original, cell.from)
            {
                continue;
            }
            let records = (*partition, batch.info.base_offset..batch.info.last_offset + 1);
            let reason = "the producer has sent them again, although the log had them".to_owned();
            costs.push(RecordCost::of_stored(
                (Fate::Duplicated, timeline.time(cell.from)),
                records,
                None,
                reason,
            ));
        }
    }
    costs
}

/// Lists the records that a reader has processed again.
fn repetitions(reader: &ReaderFigures) -> impl Iterator<Item = RecordCost> {
    reader.repetitions.iter().map(|repetition| {
        let records = (repetition.partition, repetition.offsets.clone());
        let reason = format!("{} had processed them before", reader.name);
        RecordCost::of_stored((Fate::Repeated, repetition.at), records, Some(&reader.reader), reason)
    })
}

/// Lists the records that a member of a share group has acquired for the second time or more.
fn redeliveries(timeline: &Timeline) -> Vec<RecordCost> {
    let mut costs = Vec::new();
    for ((_, group, partition), windows) in &timeline.details.shares.windows {
        let mut known = SortedSet::new();
        for (event, window) in &windows.0 {
            let ranges = window.iter().flat_map(|window| &window.ranges);
            for range in ranges.filter(|range| range.holder.is_some() && range.count > 1) {
                let new = (range.first..=range.last).filter(|offset| known.insert((*offset, range.count)));
                for offset in new {
                    let records = (*partition, Offset(offset)..Offset(offset + 1));
                    let reason =
                        format!("share group {group} had delivered them before, without an acknowledgement");
                    let cost =
                        RecordCost::of_stored((Fate::Repeated, timeline.time(*event)), records, None, reason);
                    // The life of a record has no share groups.
                    costs.push(RecordCost { record: None, ..cost });
                }
            }
        }
    }
    costs
}

/// Lists the records that a reader will never process, batch by batch.
fn skips(
    reader: &ReaderFigures,
    result: &RunResult,
    timeline: &Timeline,
    copies: &Copies<'_>,
) -> Vec<RecordCost> {
    let nodes = &result.world.nodes;
    let all = timeline.details.consumers.all.iter();
    let consumers = Vec::from_iter(all.filter(|(node, _)| Reader::on(**node, nodes) == reader.reader));
    let mut costs = Vec::new();
    for (partition, batches) in &timeline.details.batches.all {
        let ranges =
            Vec::from_iter(reader.skips.offsets.iter().filter(|(of, _)| of == partition).map(|it| &it.1));
        let positions = Vec::from_iter(consumers.iter().filter_map(|(_, it)| it.positions.get(partition)));
        // After a loss, several batches have had the same offsets. The reader has skipped the last of them.
        let mut replaced_from = Offset(i64::MAX);
        for batch in batches.iter().rev().map(|batch| &batch.info).filter(|_| !ranges.is_empty()) {
            let end = (batch.last_offset + 1).min(replaced_from);
            replaced_from = replaced_from.min(batch.base_offset);
            let appended = copies.of(*partition, batch).first().map_or(timeline.first, |(_, cell)| cell.from);
            for range in ranges.iter().map(|range| range.start.max(batch.base_offset)..range.end.min(end)) {
                if range.is_empty() {
                    continue;
                }
                let is_beyond = |offset: &Offset| *offset > range.start;
                let has_passed = |position: &Option<Offset>| position.as_ref().is_some_and(is_beyond);
                let passed = positions.iter().filter_map(|it| first_event(it, appended, &has_passed)).min();
                let starts = replicas_of(timeline, *partition).map(|(_, replica)| &replica.start);
                let deleted = starts.filter_map(|start| first_event(start, appended, &is_beyond)).min();
                let is_deleted_first =
                    deleted.is_some_and(|deleted| passed.is_none_or(|passed| deleted <= passed));
                let at = passed
                    .into_iter()
                    .chain(deleted)
                    .min()
                    .map_or(result.ended, |event| timeline.time(event));
                let reason = match is_deleted_first {
                    true => format!("they were deleted before {} read them", reader.name),
                    false => format!("{} has moved past them without processing them", reader.name),
                };
                let records = (*partition, range);
                costs.push(RecordCost::of_stored((Fate::Skipped, at), records, Some(&reader.reader), reason));
            }
        }
    }
    costs.reverse();
    costs
}

/// Returns the first event from `since` on after which a value passes a test.
fn first_event<T: PartialEq>(
    series: &Series<T>,
    since: EventId,
    passes: &dyn Fn(&T) -> bool,
) -> Option<EventId> {
    let current = series.0.partition_point(|(event, _)| *event <= since).saturating_sub(1);
    series.0[current..].iter().find(|(_, value)| passes(value)).map(|(event, _)| since.max(*event))
}

fn replicas_of(timeline: &Timeline, partition: TopicPartition) -> impl Iterator<Item = (NodeId, &Replica)> {
    let replicas = timeline.replicas.range((partition, NodeId(0))..=(partition, NodeId(u16::MAX)));
    replicas.map(|((_, node), replica)| (*node, replica))
}
