//! Completes the measurements of each reader when the run ends, with the acknowledged records that are not processed.
//!
//! Such a record is *skipped* if the reader will never receive it: the reader has moved past it, or it was deleted.
//! Otherwise it is *unprocessed*, and its time so far counts in the reader's latency. Records before the reader's first
//! position, and records that were lost, aborted or replaced by compaction, are neither.

use super::stall::{self, Stall};
use super::{Measurements, Progress, RebalanceFigures};
use crate::base::histogram::Histogram;
use crate::base::nodes::{Nodes, Process, Status};
use crate::observers::checkers::Checks;
use crate::observers::checkers::audit::{AcknowledgedSend, Audit, RecordFate};
use crate::observers::checkers::consumed::Reader;
use crate::observers::checkers::spans::Spans;
use kafka::collections::Collect;
use kafka::config::OffsetReset;
use kafka::consumer::Consumer;
use kafka::consumer::application::Doing;
use kafka::consumer::member::Member;
use kafka::ids::{NodeId, Offset, TopicPartition};
use kafka::time::Time;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::sync::Arc;

/// What one consumer group, or one consumer without a group, experienced in a run.
#[derive(Clone, Debug)]
pub struct ReaderFigures {
    /// `group` followed by the group id, or the name of the consumer.
    pub name: String,
    pub is_group: bool,
    /// The time from acknowledgement to processing of each distinct record, including the unprocessed ones.
    pub latency: Histogram,
    /// The time from `send()` to the end of the run, for each unprocessed record.
    pub(super) unprocessed_since_send: Histogram,
    /// The number of distinct records that were processed.
    pub processed: u64,
    pub unprocessed: u64,
    pub skipped: u64,
    pub processed_twice: u64,
    /// The highest distance, in offsets, from the next record to process to the high watermark of a partition.
    pub highest_lag: Option<(u64, TopicPartition)>,
    pub failed_commits: u64,
    pub rebalances: RebalanceFigures,
    /// Whether the consumers have subscribed to topics, but none has ever received an assignment.
    pub has_never_formed: bool,
    pub stalls: Vec<Stall>,
}

/// The state of the simulated world, beyond that of the checkers, that explains why a reader makes no progress.
pub(crate) struct Observations<'a> {
    pub nodes: &'a Nodes,
    /// Returns whether the network between two nodes is cut.
    pub is_cut: &'a dyn Fn(NodeId, NodeId) -> bool,
    /// Returns since when no member of a group has been reading a partition that was assigned before.
    pub unread_since: &'a dyn Fn(&Arc<str>, TopicPartition) -> Option<Time>,
    /// Describes an error that these clients keep receiving from a coordinator or for a partition, with its cause.
    pub persistent_error: &'a dyn Fn(Clients<'_>, Option<TopicPartition>) -> Option<String>,
    /// Describes the last error of these clients with its cause, if a retry cannot overcome it.
    pub fatal_error: &'a dyn Fn(Clients<'_>) -> Option<String>,
    /// Says why a partition that has no leader does not get one.
    pub why_leaderless: &'a dyn Fn(TopicPartition) -> Option<String>,
}

type Clients<'a> = &'a [NodeId];

/// A reader at the end of the run.
pub(super) struct ReaderAtEnd<'a> {
    pub reader: Reader,
    pub measurements: Measurements,
    /// The reader's consumers that are not closed, and whose process is running or paused.
    pub consumers: Vec<(NodeId, &'a Consumer)>,
    pub owners: BTreeMap<TopicPartition, Owner<'a>>,
    /// The records that `poll` has returned to these consumers, and that are still being processed.
    in_progress: BTreeMap<TopicPartition, Spans>,
    /// The consumers that are processing records.
    pub busy: BTreeSet<NodeId>,
    pub backlogs: BTreeMap<TopicPartition, Backlog>,
    processed: u64,
    skipped: u64,
    unprocessed_since_send: Histogram,
}

/// The consumer that a partition is assigned to. Of several, this is the one with the highest position.
#[derive(Copy, Clone)]
pub(super) struct Owner<'a> {
    pub node: NodeId,
    pub consumer: &'a Consumer,
    position: Option<Offset>,
    pub has_paused: bool,
}

/// The unprocessed records of one reader in one partition.
pub(super) struct Backlog {
    /// The offset from which the reader continues.
    resumes_at: Offset,
    pub records: u64,
    /// The lowest offset and the earliest acknowledgement of the records.
    pub oldest: Option<(Offset, Time)>,
}

impl Checks {
    /// Returns the figures of each reader at the end of a run.
    pub(crate) fn reader_figures(&self, audit: &Audit, seen: &Observations<'_>) -> Vec<ReaderFigures> {
        let mut readers = self.readers_at_end(seen.nodes);
        self.count_backlogs(&mut readers, audit, seen.nodes.now);
        readers.into_iter().map(|reader| self.figures_of(reader, seen)).collect()
    }

    fn readers_at_end<'a>(&self, nodes: &'a Nodes) -> Vec<ReaderAtEnd<'a>> {
        let known = &self.consumption.0.readers;
        let mut consumers: BTreeMap<Reader, Vec<_>> =
            known.keys().map(|reader| (reader.clone(), Vec::new())).collect_map();
        for (index, slot) in nodes.slots.iter().enumerate().filter(|(_, slot)| slot.status != Status::Down) {
            let (Process::Consumer(consumer), node) = (&*slot.process, NodeId(index as u16)) else {
                continue;
            };
            let reader = Reader::on(node, nodes);
            if consumer.member().map_or(known.contains_key(&reader), |member| !member.is_closed()) {
                consumers.entry(reader).or_default().push((node, &**consumer));
            }
        }
        let readers =
            consumers.into_iter().map(|(reader, consumers)| self.reader_at_end(reader, consumers, nodes));
        readers.collect()
    }

    fn reader_at_end<'a>(
        &self,
        reader: Reader,
        consumers: Vec<(NodeId, &'a Consumer)>,
        nodes: &Nodes,
    ) -> ReaderAtEnd<'a> {
        let members = || consumers.iter().filter_map(|(_, consumer)| consumer.member());
        let subscribed_at = members().map(Member::subscribed_at).min();
        let known = self.consumption.0.readers.get(&reader).cloned();
        let mut measurements = known.unwrap_or_else(|| Measurements::new(subscribed_at.unwrap_or(nodes.now)));
        let (mut owners, mut in_progress, mut busy) =
            (BTreeMap::new(), BTreeMap::<_, Spans>::new(), BTreeSet::new());
        for &(node, consumer) in &consumers {
            for assigned in consumer.assigned() {
                let position = assigned.position().map(|position| position.offset);
                let owner = Owner { node, consumer, position, has_paused: assigned.is_paused };
                let highest = owners.entry(assigned.partition).or_insert(owner);
                if position > highest.position {
                    *highest = owner;
                }
            }
            let polled = self.consumption.0.polled.get(&node).into_iter().flatten();
            for polled in polled.filter(|polled| !polled.was_dropped_by(consumer.member())) {
                in_progress.entry(polled.partition).or_default().add(
                    polled.offsets.start,
                    polled.offsets.end,
                    0,
                );
                busy.insert(node);
            }
        }
        let topics: BTreeSet<_> = members().flat_map(|member| member.membership.topics()).collect_set();
        let group = match &reader {
            Reader::Group(group) => self.groups.get(group),
            Reader::Alone(_) => None,
        };
        let resets_to_earliest =
            consumers.iter().any(|(_, it)| it.config().auto_offset_reset == OffsetReset::Earliest);
        let since = subscribed_at.map_or(measurements.since, |at| at.max(measurements.since));
        let mut backlogs = BTreeMap::new();
        for log in self.history.committed_logs() {
            let (partition, is_subscribed) = (log.partition, topics.contains(&log.partition.topic));
            let was_read = consumers.is_empty() && measurements.partitions.contains_key(&partition);
            if !(is_subscribed || was_read || owners.contains_key(&partition)) {
                continue;
            }
            let committed =
                group.and_then(|group| group.committed.get(&partition)).map(|(offset, _)| *offset);
            let resumes_at = owners.get(&partition).and_then(|owner| owner.position).or(committed);
            if let Some(start) = resumes_at.or((is_subscribed && resets_to_earliest).then_some(log.deleted)) {
                measurements.partitions.entry(partition).or_insert(Progress::new(start, since));
            }
            backlogs.insert(
                partition,
                Backlog { resumes_at: resumes_at.unwrap_or(Offset::ZERO), records: 0, oldest: None },
            );
        }
        let processed = measurements.latency.count;
        let mut reader = ReaderAtEnd {
            reader,
            measurements,
            consumers,
            owners,
            in_progress,
            busy,
            backlogs,
            processed,
            skipped: 0,
            unprocessed_since_send: Histogram::default(),
        };
        self.forget_lost_records(&mut reader, nodes);
        reader
    }

    /// Handles the partitions that have lost committed records since the reader last polled them.
    fn forget_lost_records(&self, reader: &mut ReaderAtEnd<'_>, nodes: &Nodes) {
        for (partition, progress) in &mut reader.measurements.partitions {
            let Some(log) = self.history.get(*partition).filter(|log| log.lost.len() > progress.losses_seen)
            else {
                continue;
            };
            progress.forget_lost(log);
            // With KIP-320 the consumer may still notice the truncation and move back.
            let detects =
                |owner: &Owner<'_>| nodes.slot(owner.node).era.rules.position_validation.tracks_epochs();
            let may_move_back = reader.owners.get(partition).is_some_and(detects);
            if let Some(backlog) = reader.backlogs.get_mut(partition).filter(|_| may_move_back) {
                backlog.resumes_at = backlog.resumes_at.min(progress.next);
            }
        }
    }

    /// Counts the acknowledged records that each reader has skipped or has yet to process.
    fn count_backlogs(&self, readers: &mut [ReaderAtEnd<'_>], audit: &Audit, now: Time) {
        let mut behind = BTreeMap::<TopicPartition, Vec<usize>>::new();
        for (index, reader) in readers.iter().enumerate() {
            for (partition, progress) in &reader.measurements.partitions {
                let replicas = self.history.get(*partition).into_iter().flat_map(|log| &log.replicas);
                if replicas.map(|replica| replica.end).max()
                    > Some(progress.done.next_missing(progress.start))
                {
                    behind.entry(*partition).or_default().push(index);
                }
            }
        }
        if behind.is_empty() {
            return;
        }
        for AcknowledgedSend { send, at, offsets, fate, removed } in audit.records.acknowledged() {
            let Some(indexes) = behind.get(&send.partition) else { continue };
            let log_start = match fate {
                RecordFate::Kept | RecordFate::Waiting | RecordFate::Open => Offset::ZERO,
                RecordFate::KeptFrom(start) => *start,
                RecordFate::Expired(_) | RecordFate::Deleted(_) => Offset(i64::MAX),
                _ => continue,
            };
            let compacted =
                removed.filter(|removed| !removed.cause.is_retention()).map_or(0, |removed| removed.records);
            let remaining = (send.count as u64).saturating_sub(compacted);
            let parts = self.not_compacted(send, offsets);
            for index in indexes {
                let reader = &mut readers[*index];
                if *fate != RecordFate::Open || reader.consumers.iter().any(|(_, it)| !it.reads_committed()) {
                    for offsets in parts.iter().map(|&(from, to)| from..to) {
                        let records = Acknowledged { offsets, log_start, remaining, sent_at: send.at, at };
                        reader.add(send.partition, &records, now);
                    }
                }
            }
        }
    }

    fn figures_of(&self, mut reader: ReaderAtEnd<'_>, seen: &Observations<'_>) -> ReaderFigures {
        for (partition, backlog) in &reader.backlogs {
            if let Some(((first, _), log)) = backlog.oldest.zip(self.history.get(*partition)) {
                // Lag counts offsets, also those whose records compaction has removed.
                let is_compacted = self.history.cleanups.get(*partition).is_some_and(|it| it.is_compacted());
                let least = if is_compacted { log.deleted } else { first };
                let next =
                    reader.measurements.partitions.get(partition).map_or(first, |it| it.next.max(least));
                reader.measurements.on_lag(*partition, log.committed_end() - next);
            }
        }
        let stalls = stall::stalls(&reader, self, seen);
        let now = seen.nodes.now;
        let running = reader.consumers.iter().filter(|(node, _)| seen.nodes.slot(*node).status == Status::Up);
        let polling =
            running.filter_map(|(_, it)| it.member()).filter(|it| it.application.doing != Doing::Nothing);
        let joining = polling.filter_map(|member| member.membership.join_requests());
        let rebalances = &reader.measurements.rebalances;
        let mut members = reader.consumers.iter().filter_map(|(_, consumer)| consumer.member());
        let has_never_formed = !rebalances.has_any()
            && members.any(|it| {
                !it.membership.is_alone() && now.since(it.subscribed_at()) >= stall::SHORTEST_STALL
            });
        ReaderFigures {
            name: reader.reader.name(seen.nodes),
            is_group: matches!(reader.reader, Reader::Group(_)),
            processed: reader.processed,
            unprocessed: reader.backlogs.values().map(|backlog| backlog.records).sum(),
            skipped: reader.skipped,
            processed_twice: reader.measurements.processed_twice,
            highest_lag: reader.measurements.highest_lag,
            failed_commits: reader.measurements.failed_commits,
            rebalances: rebalances.figures(joining, now),
            has_never_formed,
            stalls,
            latency: reader.measurements.latency,
            unprocessed_since_send: reader.unprocessed_since_send,
        }
    }
}

/// The records of one acknowledged `send()` call.
struct Acknowledged {
    offsets: Range<Offset>,
    /// The offset below which the records are deleted.
    log_start: Offset,
    /// The number of records that compaction has not removed. With `acks=0`, their offsets are not known.
    remaining: u64,
    sent_at: Time,
    at: Time,
}

impl ReaderAtEnd<'_> {
    /// Counts those of the records that the reader has not processed.
    fn add(&mut self, partition: TopicPartition, records: &Acknowledged, now: Time) {
        let Acknowledged {
            offsets: Range { start: first, end },
            log_start,
            mut remaining,
            sent_at,
            at: acknowledged_at,
        } = *records;
        let progress = &self.measurements.partitions[&partition];
        let mut backlog = self.backlogs.get_mut(&partition);
        // A reader that no longer subscribes to the partition has skipped only the records below those it processed.
        let (resumes_at, end) = match &backlog {
            Some(backlog) => (backlog.resumes_at.max(log_start), end),
            None => (progress.next, end.min(progress.next)),
        };
        let first = first.max(progress.start);
        for (from, to) in if first < end { progress.done.missing(first, end) } else { Vec::new() } {
            let passed = resumes_at.clamp(from, to);
            let mut waiting = match self.in_progress.get(&partition) {
                Some(in_progress) if from < passed => in_progress.common(from, passed),
                _ => Vec::new(),
            };
            waiting.extend((passed < to).then_some((passed, to)));
            let records = waiting.iter().map(|(from, to)| (*to - *from) as u64).sum::<u64>().min(remaining);
            let skipped = ((to - from) as u64).min(remaining) - records;
            self.skipped += skipped;
            remaining -= records + skipped;
            if let (Some(backlog), Some(&(lowest, _))) =
                (&mut backlog, waiting.first().filter(|_| records > 0))
            {
                let (offset, at) = backlog.oldest.unwrap_or((lowest, acknowledged_at));
                backlog.oldest = Some((offset.min(lowest), at.min(acknowledged_at)));
                backlog.records += records;
                self.measurements.latency.record_times(now.since(acknowledged_at), records);
                self.unprocessed_since_send.record_times(now.since(sent_at), records);
            }
        }
    }
}
