//! Measures how each reader processes records: latency, lag, repeated records, failed commits and rebalances. A reader
//! is a consumer group, or a consumer without a group.
//!
//! A group member has processed a record when its application reports so. A consumer without a `group.id` has no
//! simulated application, so its records count as processed when `poll` returns them.
//!
//! This file follows the run. `backlog.rs` accounts for the records that are not processed when the run ends, and
//! `stall.rs` says why a reader makes no progress. `end_to_end.rs` measures the time from `send()` to processing.

mod backlog;
mod end_to_end;
mod rebalances;
mod stall;

pub(crate) use backlog::{Observations, ReaderFigures};
pub(crate) use rebalances::RebalanceFigures;
pub(crate) use stall::Stall;

use super::consumed::Reader;
use super::ledger::{Ledger, Outcome};
use super::memory::committed_log::CommittedLog;
use super::memory::history::History;
use super::spans::Spans;
use crate::base::facts::Handed;
use crate::base::histogram::Histogram;
use crate::base::nodes::Nodes;
use end_to_end::ProcessingTimes;
use kafka::command::Delivery;
use kafka::consumer::member::Member;
use kafka::consumer::membership::RebalanceEvent;
use kafka::consumer::record_ranges;
use kafka::ids::{NodeId, Offset, TopicPartition};
use kafka::log::batch::RecordBatch;
use kafka::time::{Micros, Time};
use rebalances::Rebalances;
use std::collections::{BTreeMap, VecDeque};
use std::ops::Range;
use std::sync::Arc;

/// The measurements of all readers of a run.
#[derive(Clone, Default, Debug)]
pub(super) struct Consumption(Arc<State>);

#[derive(Clone, Default, Debug)]
struct State {
    readers: BTreeMap<Reader, Measurements>,
    /// For each consumer, the records that `poll` has returned and that the application has not processed yet.
    polled: BTreeMap<NodeId, VecDeque<Polled>>,
    /// `None` unless the run measures the time from `send()` to processing.
    processing_times: Option<ProcessingTimes>,
}

/// Consecutive records of one batch that `poll` has returned.
#[derive(Clone, Debug)]
struct Polled {
    partition: TopicPartition,
    offsets: Range<Offset>,
    acknowledged_at: Time,
    polled_at: Time,
}

impl Polled {
    /// Returns whether these records were polled by an earlier application than that of the consumer's current member,
    /// or were dropped after an exception.
    fn was_dropped_by(&self, member: Option<&Member>) -> bool {
        member.is_some_and(|it| self.polled_at < it.application.dropped_before().unwrap_or(it.created_at()))
    }
}

/// The measurements of one reader.
#[derive(Clone, Debug)]
struct Measurements {
    /// The time of the reader's first activity, or of the application's last call of `assign`.
    since: Time,
    partitions: BTreeMap<TopicPartition, Progress>,
    /// The time from the acknowledgement of each record until it was first processed.
    latency: Histogram,
    processed_twice: u64,
    highest_lag: Option<(u64, TopicPartition)>,
    failed_commits: u64,
    /// The time and the exception of the last failed offset commit.
    last_failed_commit: Option<(Time, String)>,
    /// The longest time from a `poll` until one of its records was processed.
    longest_processing: Micros,
    rebalances: Rebalances,
}

/// How far one reader has come in one partition.
#[derive(Clone, Debug)]
struct Progress {
    /// The reader's first position. The reader is not expected to process the records before it.
    start: Offset,
    /// The offset after the highest processed record.
    next: Offset,
    /// The offsets that were processed, and those that `poll` passed because they have no record for the application.
    done: Spans,
    /// The offsets that were processed more than once.
    repeated: Spans,
    /// How many of the partition's lost batches [`Progress::forget_lost`] has handled.
    losses_seen: usize,
    /// The last time that a record was processed for the first time, or else the time of the first position.
    advanced_at: Time,
    /// The last time that a record was processed again.
    repeated_at: Option<Time>,
}

impl Consumption {
    pub fn on_handed(&mut self, node: NodeId, handed: &Handed, nodes: &Nodes) {
        if let Handed::Assignment = handed {
            measurements(&mut Arc::make_mut(&mut self.0).readers, node, nodes).since = nodes.now;
        }
    }

    /// Drops the unprocessed records of a consumer whose process has started or ended.
    pub fn on_process_event(&mut self, node: NodeId) {
        if self.0.polled.contains_key(&node) {
            Arc::make_mut(&mut self.0).polled.remove(&node);
        }
    }

    /// Forgets the offsets of a deleted partition, because a new topic with the same name uses them again.
    pub fn topic_is_deleted(&mut self, partition: TopicPartition) {
        let State { readers, polled, .. } = Arc::make_mut(&mut self.0);
        readers.values_mut().for_each(|reader| drop(reader.partitions.remove(&partition)));
        polled.values_mut().for_each(|queue| queue.retain(|records| records.partition != partition));
    }

    #[inline]
    pub fn on_delivery(
        &mut self,
        node: NodeId,
        delivery: &Delivery,
        history: &History,
        ledger: &Ledger,
        nodes: &Nodes,
    ) {
        let now = nodes.now;
        match delivery {
            Delivery::Polled { partition, from, position, batches, .. } => {
                let Some(log) = history.get(*partition) else { return };
                let State { readers, polled, processing_times } = Arc::make_mut(&mut self.0);
                let (reader, queue) = (measurements(readers, node, nodes), polled.entry(node).or_default());
                let member = nodes.member(node);
                while queue.front().is_some_and(|records| records.was_dropped_by(member)) {
                    queue.pop_front();
                }
                let progress = reader.progress(*partition, *from, now);
                progress.forget_lost(log);
                progress.on_poll(*from..*position, batches, |batch, offsets| {
                    let acknowledged_at = acknowledged_at(batch, log, ledger).unwrap_or(now);
                    queue.push_back(Polled {
                        partition: *partition,
                        offsets,
                        acknowledged_at,
                        polled_at: now,
                    });
                });
                if member.is_none() {
                    queue
                        .drain(..)
                        .for_each(|records| reader.on_processed(&records, log, now, processing_times));
                }
            }
            Delivery::Worked(range) => {
                let Some(log) = history.get(range.partition) else { return };
                let State { readers, polled, processing_times } = Arc::make_mut(&mut self.0);
                let (reader, queue) = (measurements(readers, node, nodes), polled.entry(node).or_default());
                let mut left = range.from..range.to;
                while let Some(records) = take_start(queue, range.partition, &mut left) {
                    reader.on_processed(&records, log, now, processing_times);
                }
            }
            Delivery::PositionReset { partition, from, to } => {
                self.reader(node, nodes).progress(*partition, from.unwrap_or(*to).min(*to), now);
            }
            Delivery::Committed { result: Err(error), .. } => {
                let reader = self.reader(node, nodes);
                reader.failed_commits += 1;
                reader.last_failed_commit = Some((now, error.name(&nodes.slot(node).era).to_owned()));
            }
            Delivery::Rebalanced(RebalanceEvent::Assigned(_)) => {
                let last = nodes.member(node).and_then(|member| member.membership.last_rebalance());
                if let Some((generation, join_requests)) = last {
                    self.reader(node, nodes).rebalances.on_member_done(generation, join_requests, now);
                }
            }
            _ => {}
        }
    }

    fn reader(&mut self, node: NodeId, nodes: &Nodes) -> &mut Measurements {
        measurements(&mut Arc::make_mut(&mut self.0).readers, node, nodes)
    }
}

/// Returns the measurements of the reader that a consumer belongs to.
fn measurements<'a>(
    readers: &'a mut BTreeMap<Reader, Measurements>,
    node: NodeId,
    nodes: &Nodes,
) -> &'a mut Measurements {
    readers.entry(Reader::on(node, nodes)).or_insert_with(|| Measurements::new(nodes.now))
}

/// Returns when the producer of a batch received its acknowledgement. If it has received none, returns when the batch
/// was committed.
fn acknowledged_at(batch: &RecordBatch, log: &CommittedLog, ledger: &Ledger) -> Option<Time> {
    let committed = log.committed_with(batch.header.base_offset)?;
    match ledger.send_of(log.partition, &committed.batch).map(|send| &send.outcome) {
        Some(Outcome::Acked(at, _)) => Some(*at),
        _ => Some(committed.at),
    }
}

/// Removes the polled records at the start of `offsets` from a consumer's queue, and advances `offsets` past them.
fn take_start(
    queue: &mut VecDeque<Polled>,
    partition: TopicPartition,
    offsets: &mut Range<Offset>,
) -> Option<Polled> {
    if offsets.is_empty() {
        return None;
    }
    let index =
        queue.iter().position(|it| it.partition == partition && it.offsets.contains(&offsets.start))?;
    let whole = queue.remove(index)?;
    let taken = offsets.start..offsets.end.min(whole.offsets.end);
    // With several worker threads, a record can be processed before an earlier one.
    for rest in [taken.end..whole.offsets.end, whole.offsets.start..taken.start] {
        if !rest.is_empty() {
            queue.insert(index, Polled { offsets: rest, ..whole });
        }
    }
    offsets.start = taken.end;
    Some(Polled { offsets: taken, ..whole })
}

impl Measurements {
    fn new(since: Time) -> Measurements {
        Measurements {
            since,
            partitions: BTreeMap::new(),
            latency: Histogram::default(),
            processed_twice: 0,
            highest_lag: None,
            failed_commits: 0,
            last_failed_commit: None,
            longest_processing: Micros::ZERO,
            rebalances: Rebalances::default(),
        }
    }

    /// Returns the progress in a partition in which the reader has the given position.
    fn progress(&mut self, partition: TopicPartition, position: Offset, now: Time) -> &mut Progress {
        let progress = self.partitions.entry(partition).or_insert_with(|| Progress::new(position, now));
        progress.start = progress.start.min(position);
        progress
    }

    fn on_processed(
        &mut self,
        records: &Polled,
        log: &CommittedLog,
        now: Time,
        times: &mut Option<ProcessingTimes>,
    ) {
        let Some(progress) = self.partitions.get_mut(&records.partition) else { return };
        let Range { start, end } = records.offsets;
        // The lag falls only when records are processed, so it is highest just before that.
        let lag = log.committed_end() - progress.done.next_missing(progress.next);
        let mut new = (end - start) as u64;
        for (from, to) in progress.done.common(start, end) {
            let (count, before) = ((to - from) as u64, progress.repeated.count);
            progress.repeated.add(from, to, count);
            progress.repeated_at = Some(now);
            self.processed_twice += progress.repeated.count - before;
            new -= count;
        }
        self.longest_processing = self.longest_processing.max(now.since(records.polled_at));
        if new > 0 {
            if let Some(times) = times {
                let first_time = progress.done.missing(start, end).into_iter();
                times.extend(first_time.map(|(from, to)| (records.partition, from..to, now)));
            }
            progress.done.add(start, end, 0);
            (progress.next, progress.advanced_at) = (progress.next.max(end), now);
            self.latency.record_times(now.since(records.acknowledged_at), new);
            self.on_lag(records.partition, lag);
        }
    }

    fn on_lag(&mut self, partition: TopicPartition, lag: i64) {
        if lag > self.highest_lag.map_or(0, |(highest, _)| highest as i64) {
            self.highest_lag = Some((lag as u64, partition));
        }
    }
}

impl Progress {
    fn new(start: Offset, now: Time) -> Progress {
        Progress {
            start,
            next: start,
            done: Spans::default(),
            repeated: Spans::default(),
            losses_seen: 0,
            advanced_at: now,
            repeated_at: None,
        }
    }

    /// Forgets the offsets of committed records that the partition has lost, because new records get those offsets.
    fn forget_lost(&mut self, log: &CommittedLog) {
        if self.losses_seen == log.lost.len() {
            return;
        }
        for (lost, _) in log.lost.iter_from(std::mem::replace(&mut self.losses_seen, log.lost.len())) {
            let (start, end) = (lost.batch.base_offset, lost.batch.last_offset + 1);
            self.done.remove(start, end);
            self.repeated.remove(start, end);
            self.next = self.next.min(start).max(self.start);
        }
    }

    /// Handles a `poll` that moved the position over the offsets `passed`. Calls `on_records` for each range of
    /// offsets that has records. The other offsets belong to markers, aborted records or compacted records.
    fn on_poll(
        &mut self,
        passed: Range<Offset>,
        batches: &[RecordBatch],
        mut on_records: impl FnMut(&RecordBatch, Range<Offset>),
    ) {
        let mut next = passed.start;
        for batch in batches {
            for range in record_ranges(batch, next).take_while(|range| range.start < passed.end) {
                self.pass(next..range.start);
                next = range.end.min(passed.end);
                on_records(batch, range.start..next);
            }
        }
        self.pass(next..passed.end);
    }

    fn pass(&mut self, without_records: Range<Offset>) {
        if !without_records.is_empty() {
            self.done.add(without_records.start, without_records.end, 0);
        }
    }
}
