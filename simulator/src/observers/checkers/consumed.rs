//! Statistics about the applications in a run: records consumed, offset commits and exceptions. Every run collects
//! them.
//!
//! The statistics count the distinct records read. They also count the records that the same group or standalone
//! consumer received more than once.
//!
//! A record is identified by its partition, offset and leader epoch, because no leader writes two records at one
//! offset. Message formats before v2 have no leader epoch. With those formats, a new record at the offset of a lost
//! record counts as the same record.

use super::spans::Spans;
use crate::base::nodes::Nodes;
use kafka::command::Delivery;
use kafka::consumer::membership::RebalanceEvent;
use kafka::consumer::record_ranges;
use kafka::ids::{LeaderEpoch, NodeId, Offset, TopicPartition};
use std::collections::BTreeMap;
use std::sync::Arc;

/// The totals of all consumers in a run.
#[derive(Clone, Default, Debug)]
pub struct Consumed {
    /// The number of records that `poll` returned. A record that was returned several times is counted each time.
    pub records: u64,
    /// The offsets that `poll` returned, by partition and leader epoch.
    read: Arc<BTreeMap<(TopicPartition, LeaderEpoch), Read>>,
    /// The number of successful offset commits.
    pub commits: u64,
    /// The number of failed offset commits, by Kafka's name of the error.
    pub failed_commits: Arc<BTreeMap<String, u64>>,
    /// The number of `poll` calls that threw, by exception.
    pub failed_polls: Arc<BTreeMap<String, u64>>,
    /// The number of transaction calls that threw, by call and exception.
    pub failed_calls: Arc<BTreeMap<String, u64>>,
    /// The number of records read from topics that were later deleted, and how many of them were read more than once.
    of_deleted: (u64, u64),
}

impl Consumed {
    /// Returns two counts: the distinct records read, and the records that the same group or consumer received more
    /// than once.
    pub fn distinct(&self) -> (u64, u64) {
        self.read
            .values()
            .fold(self.of_deleted, |(once, again), read| (once + read.once.count, again + read.again.count))
    }

    /// Returns the offset after the highest offset of a partition that a reader has received.
    pub(super) fn read_to(&self, partition: TopicPartition, reader: &Reader) -> Option<Offset> {
        let of_partition =
            self.read.range((partition, LeaderEpoch::NONE)..=(partition, LeaderEpoch(i32::MAX)));
        of_partition.filter_map(|(_, read)| Some(read.by_reader.get(reader)?.spans.last()?.1)).max()
    }

    /// Moves a deleted partition's counts of records read into `of_deleted`, the totals for deleted topics. This keeps
    /// them apart from the counts of a new topic with the same name. Such a topic reuses the offsets and leader epochs.
    pub(super) fn topic_is_deleted(&mut self, partition: TopicPartition) {
        let (once, again) = &mut self.of_deleted;
        Arc::make_mut(&mut self.read).retain(|(of, _), read| {
            if *of == partition {
                (*once, *again) = (*once + read.once.count, *again + read.again.count);
            }
            *of != partition
        });
    }

    /// Counts records that a consumer received from a deleted topic. They are counted separately from the records of a
    /// new topic with the same name.
    pub(super) fn on_delivery_of_deleted_topic(&mut self, node: NodeId, delivery: &Delivery, nodes: &Nodes) {
        let of_current_topics = std::mem::take(&mut self.read);
        self.on_delivery(node, delivery, nodes);
        self.of_deleted = self.distinct();
        self.read = of_current_topics;
    }

    pub(super) fn on_delivery(&mut self, node: NodeId, delivery: &Delivery, nodes: &Nodes) {
        let era = &nodes.slot(node).era;
        let threw = match delivery {
            Delivery::Polled { partition, from, position, batches, .. } => {
                let reader = Reader::on(node, nodes);
                let read = Arc::make_mut(&mut self.read);
                for batch in batches {
                    let header = &batch.header;
                    let (start, end) = (header.base_offset.max(*from), header.next_offset().min(*position));
                    // Compaction leaves offsets without a record.
                    for offsets in record_ranges(batch, start).take_while(|offsets| offsets.start < end) {
                        let start = offsets.start;
                        let end = offsets.end.min(end);
                        let records = (end - start) as u64;
                        self.records += records;
                        read.entry((*partition, header.partition_leader_epoch))
                            .or_default()
                            .add(&reader, start, end, records);
                    }
                }
                return;
            }
            Delivery::Committed { result: Ok(()), .. } => {
                self.commits += 1;
                return;
            }
            Delivery::Committed { result: Err(error), .. } => {
                *Arc::make_mut(&mut self.failed_commits).entry(error.name(era).to_owned()).or_default() += 1;
                return;
            }
            Delivery::Transaction { call, result: Err(error) } => {
                let threw = format!("{}: {}", call.name(), error.name(era));
                *Arc::make_mut(&mut self.failed_calls).entry(threw).or_default() += 1;
                return;
            }
            Delivery::OffsetOutOfRange { position: Offset::NONE, .. } => {
                "NoOffsetForPartitionException".to_owned()
            }
            Delivery::OffsetOutOfRange { .. } => "OffsetOutOfRangeException".to_owned(),
            Delivery::LogTruncated { .. } => "LogTruncationException".to_owned(),
            Delivery::Rebalanced(RebalanceEvent::Threw(exception)) => exception.clone(),
            Delivery::Rebalanced(RebalanceEvent::Refused(error)) => error.of_client().name(era).to_owned(),
            _ => return,
        };
        *Arc::make_mut(&mut self.failed_polls).entry(threw).or_default() += 1;
    }
}

/// A reader of records: either a consumer group, or a single consumer that has no group. The statistics count a record
/// as read twice only if the same reader received it twice.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Reader {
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

/// The offsets that consumers have read in one partition, for the records of one leader epoch. Also tracks which of
/// those offsets were read more than once.
#[derive(Clone, Default, Debug)]
struct Read {
    once: Spans,
    again: Spans,
    by_reader: BTreeMap<Reader, Spans>,
}

impl Read {
    /// Updates the counts of consumed records after a consumer or group (`reader`) has received records from the offset
    /// range `start..end`. `records` is the number of records that it received.
    fn add(&mut self, reader: &Reader, start: Offset, end: Offset, records: u64) {
        if !self.by_reader.contains_key(reader) {
            self.by_reader.insert(reader.clone(), Spans::default());
        }
        let own =
            self.by_reader.get_mut(reader).expect("the group or consumer was just inserted into the map");
        for (from, to) in own.common(start, end) {
            self.again.add(from, to, records.min((to - from) as u64));
        }
        own.add(start, end, records);
        self.once.add(start, end, records);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_record_counts_once_however_often_it_is_read() {
        let mut read = Read::default();
        let mut add = |start, end| {
            read.add(&Reader::Alone(NodeId(7)), Offset(start), Offset(end), (end - start) as u64);
            (read.once.count, read.again.count)
        };
        assert_eq!(add(0, 5), (5, 0));
        assert_eq!(add(10, 12), (7, 0));
        assert_eq!(add(4, 11), (12, 2), "the records at 4 and 10 are read again");
        assert_eq!(add(0, 12), (12, 12), "all records have been read twice");
        assert_eq!(add(12, 13), (13, 12));
        assert_eq!(read.once.spans, [(Offset(0), Offset(13))]);
    }

    #[test]
    fn a_compacted_log_has_fewer_records_than_offsets() {
        let mut read = Read::default();
        for reader in [Reader::Alone(NodeId(7)), Reader::Group("a group".into()), Reader::Alone(NodeId(8))] {
            read.add(&reader, Offset(0), Offset(10), 3);
            assert_eq!(
                (read.once.count, read.again.count),
                (3, 0),
                "different readers do not repeat each other"
            );
        }
        read.add(&Reader::Alone(NodeId(7)), Offset(0), Offset(10), 3);
        assert_eq!((read.once.count, read.again.count), (3, 3));
    }
}
