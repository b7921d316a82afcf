//! What applications were given by their consumers, have committed, and had thrown at them: counted in every run.
//!
//! A record is known by its partition, its offset and the epoch of the leader that appended it: no leader writes two at one
//! offset. So it is known how many records were read at all, and how many of them a group, or a consumer without one, was given more
//! than once. (Formats before v2 know no epoch: there a record that took the place of a lost one counts as the
//! same.)

use crate::world::nodes::{Nodes, Process};
use kafka::command::Delivery;
use kafka::consumer::membership::RebalanceEvent;
use kafka::ids::{LeaderEpoch, NodeId, Offset, TopicPartition};
use std::collections::BTreeMap;
use std::sync::Arc;

/// All consumers of a run together.
#[derive(Clone, Default, Debug)]
pub struct Consumed {
    /// Records that `poll` returned, each time that it did.
    pub records: u64,
    /// Which records it returned.
    read: Arc<BTreeMap<(TopicPartition, LeaderEpoch), Read>>,
    /// Commits that were done.
    pub commits: u64,
    /// Commits that failed, by Kafka's name of the error.
    pub failed_commits: Arc<BTreeMap<String, u64>>,
    /// Calls of `poll` that threw, by the exception.
    pub failed_polls: Arc<BTreeMap<String, u64>>,
    /// Calls about transactions that threw, by the call and the exception.
    pub failed_calls: Arc<BTreeMap<String, u64>>,
    /// How many records were read of topics that are deleted since, and how many of them more than once.
    of_deleted: (u64, u64),
}

impl Consumed {
    /// How many records were read, and how many of them a group was given more than once.
    pub fn distinct(&self) -> (u64, u64) {
        self.read
            .values()
            .fold(self.of_deleted, |(once, again), read| (once + read.once.count, again + read.again.count))
    }

    /// A topic of the same name will have the same offsets and epochs, and other records.
    pub(super) fn topic_is_deleted(&mut self, partition: TopicPartition) {
        let (once, again) = &mut self.of_deleted;
        Arc::make_mut(&mut self.read).retain(|(of, _), read| {
            if *of == partition {
                (*once, *again) = (*once + read.once.count, *again + read.again.count);
            }
            *of != partition
        });
    }

    /// Counts a delivery from a deleted topic apart from the records of the new topic with the same name.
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
                let member = match &*nodes.slot(node).process {
                    Process::Consumer(consumer) => consumer.member(),
                    _ => None,
                };
                let group = member.map(|member| member.membership.group().clone());
                let reader = group.map_or(Reader::Alone(node), Reader::Group);
                let read = Arc::make_mut(&mut self.read);
                for header in batches.iter().map(|batch| &batch.header) {
                    let (start, end) = (header.base_offset.max(*from), header.next_offset().min(*position));
                    // Where a log was compacted, or holds marks of its own, it has fewer records than offsets.
                    let records = (end - start).clamp(0, i64::from(header.records_count)) as u64;
                    if records > 0 {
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
            Delivery::Rebalanced(RebalanceEvent::Refused(error)) => error.name(era).to_owned(),
            _ => return,
        };
        *Arc::make_mut(&mut self.failed_polls).entry(threw).or_default() += 1;
    }
}

/// Who reads for itself.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
enum Reader {
    Group(Arc<str>),
    Alone(NodeId),
}

/// What was read of one partition, of what one leader appended.
#[derive(Clone, Default, Debug)]
struct Read {
    once: Spans,
    again: Spans,
    by_reader: BTreeMap<Reader, Spans>,
}

impl Read {
    /// Somebody reads these records from `start` up to `end`.
    fn add(&mut self, reader: &Reader, start: Offset, end: Offset, records: u64) {
        if !self.by_reader.contains_key(reader) {
            self.by_reader.insert(reader.clone(), Spans::default());
        }
        let own = self.by_reader.get_mut(reader).expect("it is there by now");
        for (from, to) in own.common(start, end) {
            self.again.add(from, to, records.min((to - from) as u64));
        }
        own.add(start, end, records);
        self.once.add(start, end, records);
    }
}

/// Spans of offsets that do not touch, in order, and how many records they hold.
#[derive(Clone, Default, Debug)]
struct Spans {
    spans: Vec<(Offset, Offset)>,
    count: u64,
}

impl Spans {
    /// What of this span is in them.
    fn common(&self, start: Offset, end: Offset) -> Vec<(Offset, Offset)> {
        let first = self.spans.partition_point(|(_, to)| *to <= start);
        let inside = self.spans[first..].iter().take_while(|(from, _)| *from < end);
        inside.map(|(from, to)| ((*from).max(start), (*to).min(end))).collect()
    }

    /// Takes in a span with so many records, of which some may be in them.
    fn add(&mut self, start: Offset, end: Offset, records: u64) {
        let known: u64 = self.common(start, end).iter().map(|(from, to)| (*to - *from) as u64).sum();
        self.count += records.saturating_sub(known);
        let first = self.spans.partition_point(|(_, to)| *to < start);
        let touched = self.spans[first..].iter().take_while(|(from, _)| *from <= end).count();
        let touching = &self.spans[first..first + touched];
        let from = touching.first().map_or(start, |(from, _)| (*from).min(start));
        let to = touching.last().map_or(end, |(_, to)| (*to).max(end));
        self.spans.splice(first..first + touched, [(from, to)]);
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
        assert_eq!(add(0, 12), (12, 12), "now all are");
        assert_eq!(add(12, 13), (13, 12));
        assert_eq!(read.once.spans, [(Offset(0), Offset(13))]);
    }

    #[test]
    fn a_compacted_log_has_fewer_records_than_offsets() {
        let mut read = Read::default();
        for reader in [Reader::Alone(NodeId(7)), Reader::Group("a group".into()), Reader::Alone(NodeId(8))] {
            read.add(&reader, Offset(0), Offset(10), 3);
            assert_eq!((read.once.count, read.again.count), (3, 0), "each reads for itself");
        }
        read.add(&Reader::Alone(NodeId(7)), Offset(0), Offset(10), 3);
        assert_eq!((read.once.count, read.again.count), (3, 3));
    }
}
