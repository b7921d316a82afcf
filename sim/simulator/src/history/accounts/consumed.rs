//! Statistics about the applications in a run: records consumed, offset commits and exceptions. Every run collects
//! them.
//!
//! The statistics count the distinct records read. They also count the records that the same group or standalone
//! consumer received more than once. `numbering.rs` says which records are the same.

use super::ledger::{Ledger, Send};
use super::numbering::{Number, Numbering, Received};
use super::reader_progress::{ReaderProgress, log_start};
use super::spans::Spans;
use crate::base::nodes::Nodes;
use crate::history::observation::cleanup::CleanupHistory;
use crate::history::observation::history::History;
use kafka::collections::SortedMap;
use kafka::command::Delivery;
use kafka::consumer::membership::RebalanceEvent;
use kafka::consumer::record_ranges;
use kafka::era::Era;
use kafka::ids::{NodeId, Offset, TopicPartition};
use kafka::log::batch::RecordBatch;
use kafka::log::partition_log::BatchInfo;
use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;

/// The totals of all consumers in a run.
#[derive(Clone, Default, Debug)]
pub struct Consumed {
    /// The number of records that `poll` returned. A record that was returned several times is counted each time.
    pub records: u64,
    partitions: Arc<SortedMap<TopicPartition, Reads>>,
    /// The number of successful offset commits.
    pub commits: u64,
    /// The number of failed offset commits, by Kafka's name of the error.
    pub failed_commits: Arc<BTreeMap<String, u64>>,
    /// The number of `poll` calls that threw, by exception.
    pub failed_polls: Arc<BTreeMap<String, u64>>,
    /// The number of transaction calls that threw, by call and exception.
    pub failed_calls: Arc<BTreeMap<String, u64>>,
}

/// The records that `poll` has returned from one partition.
#[derive(Clone, Default, Debug)]
pub struct Reads {
    pub numbering: Numbering,
    /// The records that any reader has received.
    pub once: Spans<Number>,
    /// The records that some reader has received more than once.
    pub again: Spans<Number>,
    pub by_reader: SortedMap<Reader, Spans<Number>>,
    pub(super) progress: SortedMap<Reader, ReaderProgress>,
}

/// What the accounts have found out about a result that a client has given to its application.
#[derive(Clone, Debug)]
pub(crate) struct Receipt {
    pub is_of_deleted_topic: bool,
    /// The records, if the result is that of a `poll`.
    pub returned: Vec<Returned>,
}

/// Consecutive records of one batch that `poll` has returned.
#[derive(Clone, Debug)]
pub struct Returned {
    pub offsets: Range<Offset>,
    pub first_number: Number,
    /// The batch as it was before compaction.
    pub batch: BatchInfo,
}

impl Consumed {
    /// Returns two counts: the distinct records read, and the records that the same group or consumer received more
    /// than once.
    pub fn distinct(&self) -> (u64, u64) {
        let all = self.partitions.values();
        all.fold((0, 0), |(once, again), reads| (once + reads.once.len(), again + reads.again.len()))
    }

    /// Returns the number of distinct records of a partition that `poll` has returned to a reader, or to any.
    pub(crate) fn distinct_in(&self, partition: TopicPartition, reader: Option<&Reader>) -> u64 {
        let Some(reads) = self.of(partition) else { return 0 };
        match reader {
            Some(reader) => reads.by_reader.get(reader).map_or(0, Spans::len),
            None => reads.once.len(),
        }
    }

    pub(crate) fn of(&self, partition: TopicPartition) -> Option<&Reads> {
        self.partitions.get(&partition)
    }

    pub(crate) fn all(&self) -> impl Iterator<Item = (TopicPartition, &Reads)> {
        self.partitions.iter().map(|(partition, reads)| (*partition, reads))
    }

    /// Forgets the offsets of a deleted partition, because a new topic with the same name uses them again.
    pub(crate) fn topic_is_deleted(&mut self, partition: TopicPartition) {
        let reads = Arc::make_mut(&mut self.partitions).entry(partition).or_default();
        reads.numbering.incarnation += 1;
        reads.progress.clear();
    }

    /// Called when the run ends. Finds the acknowledged records that consumers have received only as a copy at another
    /// offset. `on_disk` reads a partition's batches from a node's disk.
    pub(crate) fn find_unread_copies(
        &mut self,
        history: &History,
        ledger: &Ledger,
        on_disk: &dyn Fn(NodeId, TopicPartition) -> Vec<RecordBatch>,
    ) {
        for (partition, reads) in Arc::make_mut(&mut self.partitions) {
            let leader = history.get(*partition).and_then(|log| Some(log.leader()?.node));
            let leader_log = || leader.map_or(Vec::new(), |leader| on_disk(leader, *partition));
            reads.numbering.add_unread_copies(*partition, ledger, leader_log);
        }
    }

    /// Counts a result. If it is that of a `poll`, returns the records with their numbers.
    pub(crate) fn on_delivery(
        &mut self,
        node: NodeId,
        delivery: &Delivery,
        is_of_deleted_topic: bool,
        history: &History,
        ledger: &Ledger,
        nodes: &Nodes,
    ) -> Vec<Returned> {
        if let Delivery::PositionReset { partition, from, to } = *delivery
            && !is_of_deleted_topic
        {
            let reads = Arc::make_mut(&mut self.partitions).entry(partition).or_default();
            let progress = reads.progress.entry(Reader::on(node, nodes)).or_default();
            progress.on_reset(from, to, log_start(partition, history));
        }
        let Delivery::Polled { partition, from, position, ref batches, .. } = *delivery else {
            self.count_call(delivery, &nodes.slot(node).era);
            return Vec::new();
        };
        let reader = Reader::on(node, nodes);
        let reads = Arc::make_mut(&mut self.partitions).entry(partition).or_default();
        let cleanup = history.cleanups.get(partition);
        let mut returned = Vec::with_capacity(batches.len());
        for batch in batches {
            let stored = BatchInfo::of(&batch.header);
            let original = cleanup.map_or(stored, |cleanup| cleanup.original(&stored));
            let received = Received { partition, batch, original, is_of_deleted_topic };
            // Compaction leaves offsets without a record.
            for offsets in record_ranges(batch, from).take_while(|offsets| offsets.start < position) {
                let offsets = offsets.start..offsets.end.min(position);
                let count = offsets.end - offsets.start;
                let first_number = reads.numbering.on_returned(&received, offsets.clone(), ledger);
                reads.add(&reader, first_number..first_number + count);
                self.records += count as u64;
                returned.push(Returned { offsets, first_number, batch: original });
            }
        }
        if !is_of_deleted_topic {
            let progress = reads.progress.entry(reader).or_default();
            progress.on_poll(position, returned.last().map(|last| last.offsets.end));
            if cleanup.is_some_and(CleanupHistory::is_compacted) {
                progress.keep_keys(batches, from..position);
            }
        }
        returned
    }

    fn count_call(&mut self, delivery: &Delivery, era: &Era) {
        let (failed, error) = match delivery {
            Delivery::Committed { result: Ok(()), .. } => {
                self.commits += 1;
                return;
            }
            Delivery::Committed { result: Err(error), .. } => {
                (&mut self.failed_commits, error.name(era).to_owned())
            }
            Delivery::Transaction { call, result: Err(error) } => {
                (&mut self.failed_calls, format!("{}: {}", call.name(), error.name(era)))
            }
            _ => match exception_of_poll(delivery, era) {
                Some(exception) => (&mut self.failed_polls, exception.to_owned()),
                None => return,
            },
        };
        *Arc::make_mut(failed).entry(error).or_default() += 1;
    }
}

/// Returns the name of the exception, if a result is that `poll` has thrown one.
pub(crate) fn exception_of_poll<'a>(delivery: &'a Delivery, era: &Era) -> Option<&'a str> {
    match delivery {
        Delivery::OffsetOutOfRange { position: Offset::NONE, .. } => Some("NoOffsetForPartitionException"),
        Delivery::OffsetOutOfRange { .. } => Some("OffsetOutOfRangeException"),
        Delivery::LogTruncated { .. } => Some("LogTruncationException"),
        Delivery::Rebalanced(RebalanceEvent::Threw(exception)) => Some(exception),
        Delivery::Rebalanced(RebalanceEvent::Refused(error)) => Some(error.name(era)),
        _ => None,
    }
}

/// A reader of records: either a consumer group, or a single consumer that has no group. The statistics count a record
/// as read twice only if the same reader received it twice.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Reader {
    Group(Arc<str>),
    Alone(NodeId),
}

impl Reader {
    /// Returns the group of the consumer on `node`, or the consumer itself if it is not in a group.
    #[inline]
    pub fn on(node: NodeId, nodes: &Nodes) -> Reader {
        nodes
            .member(node)
            .map_or(Reader::Alone(node), |member| Reader::Group(member.membership.group().clone()))
    }

    /// Returns the name of this consumer group or standalone consumer, as printed in reports.
    pub fn name(&self, nodes: &Nodes) -> String {
        match self {
            Reader::Group(group) => format!("group {group}"),
            Reader::Alone(node) => nodes.name(*node).to_owned(),
        }
    }
}

impl Reads {
    pub fn add(&mut self, reader: &Reader, numbers: Range<Number>) {
        if !self.by_reader.contains_key(reader) {
            self.by_reader.insert(reader.clone(), Spans::default());
        }
        let own = self.by_reader.get_mut(reader).expect("the reader was just inserted");
        for (from, to) in own.common(numbers.start, numbers.end) {
            self.again.add(from, to);
        }
        own.add(numbers.start, numbers.end);
        self.once.add(numbers.start, numbers.end);
    }

    /// Returns the parts of a `send()` call's `offsets` whose records are not among `records`.
    pub fn absent_from(
        &self,
        records: &Spans<Number>,
        send: &Send,
        offsets: Range<Offset>,
    ) -> Vec<Range<Offset>> {
        let mut present = Spans::default();
        for batch in send.batch.iter().chain(send.rest()).filter_map(|batch| self.numbering.get(batch)) {
            let first = batch.number_at(offsets.start.max(batch.offsets.start));
            let end = batch.number_at(offsets.end.min(batch.offsets.end));
            for (from, to) in if first < end { records.common(first, end) } else { Vec::new() } {
                present.add(batch.offset_of(from), batch.offset_of(to));
            }
        }
        // If the ledger knows the batches of only the first records, the others are taken to have had the same fate.
        if let Some(last) = send.last_batch().filter(|last| last.last_offset + 1 < offsets.end)
            && self
                .numbering
                .get(&last)
                .is_some_and(|batch| records.contains(batch.number_at(last.last_offset)))
        {
            present.add(last.last_offset + 1, offsets.end);
        }
        present.missing(offsets.start, offsets.end).into_iter().map(|(from, to)| from..to).collect()
    }
}
