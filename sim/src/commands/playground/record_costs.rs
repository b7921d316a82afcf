//! The records that a session has lost, repeated or skipped, each with the time at which that happened.

use kafka::collections::{SortedMap, SortedSet};
use kafka::ids::{NodeId, Offset, TopicPartition};
use kafka::log::partition_log::BatchInfo;
use kafka::time::Time;
use serde_json::{Value, json};
use simulator::base::facts::EventId;
use simulator::history::accounts::audit::{AuditedRecord, RecordFate};
use simulator::history::accounts::consumed::Reader;
use simulator::history::accounts::ledger::Outcome;
use simulator::history::consumption::ReaderFigures;
use simulator::language::grammar::file::DeclaredLoss;
use simulator::runner::RunResult;
use simulator::story::timeline::{Cell, Replica, ReplicaRole, Series, Timeline};

/// Consecutive records to which the same thing has happened.
pub(super) struct RecordCost {
    /// `lost`, `failed`, `duplicated`, `repeated` or `skipped`.
    kind: &'static str,
    at: Time,
    partition: TopicPartition,
    /// The name that the story gives the records, if they have one of their own.
    name: Option<String>,
    /// The offset of the first record. `None` if no log has ever had it.
    offset: Option<Offset>,
    count: u64,
    /// A clause that says how it happened.
    reason: String,
    /// For lost records, the leader that had appended them.
    leader: Option<NodeId>,
}

impl RecordCost {
    pub fn json(&self) -> Value {
        json!({
            "kind": self.kind,
            "at_us": self.at.0,
            "partition": self.partition.to_string(),
            "name": self.name,
            "offset": self.offset.map(|offset| offset.0),
            "count": self.count,
            "reason": self.reason,
            "leader": self.leader.map(|node| node.0),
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
                ("lost", at, reason_of_loss(declared.and_then(DeclaredLoss::parse)).to_owned())
            }
            (_, Outcome::Failed(at, ..)) => {
                ("failed", *at, format!("`send()` has told the application: {}", record.result.error_name()))
            }
            _ => continue,
        };
        let offset = record.offsets().map(|offsets| Offset(offsets.start));
        let name = record.is_named.then(|| record.name.to_string());
        let AuditedRecord { partition, count, batch, .. } = record;
        let leader = batch.and_then(|batch| Some(copies.of(partition, &batch).first()?.0));
        costs.push(RecordCost { kind, at, partition, name, offset, count, reason, leader });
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
            costs.push(RecordCost {
                kind: "duplicated",
                at: timeline.time(cell.from),
                partition: *partition,
                name: None,
                offset: Some(batch.info.base_offset),
                count: (batch.info.last_offset - batch.info.base_offset + 1) as u64,
                reason: "the producer has sent them again, although the log had them".to_owned(),
                leader: None,
            });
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
            name: None,
            offset: Some(repetition.offsets.start),
            count,
            reason: format!("{} had processed them before", reader.name),
            leader: None,
        }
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
                costs.extend(new.map(|offset| RecordCost {
                    kind: "repeated",
                    at: timeline.time(*event),
                    partition: *partition,
                    name: None,
                    offset: Some(Offset(offset)),
                    count: 1,
                    reason: format!(
                        "share group {group} had delivered them before, without an acknowledgement"
                    ),
                    leader: None,
                }));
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
                let count = (range.end - range.start) as u64;
                costs.push(RecordCost {
                    kind: "skipped",
                    at: passed
                        .into_iter()
                        .chain(deleted)
                        .min()
                        .map_or(result.ended, |event| timeline.time(event)),
                    partition: *partition,
                    name: None,
                    offset: Some(range.start),
                    count,
                    reason: match is_deleted_first {
                        true => format!("they were deleted before {} read them", reader.name),
                        false => format!("{} has moved past them without processing them", reader.name),
                    },
                    leader: None,
                });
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
