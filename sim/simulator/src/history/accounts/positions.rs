//! The position of each consumer in each partition, and what the consumer has read since that position was set.
//!
//! A seek, an assignment, a rebalance, an exception of `poll` and the end of the process all end a position. A reset
//! replaces it. The deletion of a topic does neither, because a consumer keeps its positions by topic name.

use super::client_side::{Kind, jumps};
use super::consumed::Returned;
use super::spans::Spans;
use crate::base::facts::Handed;
use crate::base::nodes::{Nodes, Process};
use crate::history::observation::committed_log::{CommittedLog, Read, Seen, find};
use crate::history::observation::history::{Change, History};
use crate::history::observation::logical_log::FORGET_AT_ONCE;
use crate::history::observation::shared_list::SharedList;
use kafka::broker::replica::view::Role;
use kafka::collections::{SortedMap, SortedSet};
use kafka::command::Delivery;
use kafka::config::OffsetReset;
use kafka::ids::{LeaderEpoch, NodeId, Offset, TopicPartition};
use kafka::log::batch::RecordBatch;
use kafka::log::partition_log::BatchInfo;
use std::ops::Range;
use std::sync::Arc;

/// The positions of all consumers.
#[derive(Clone, Default, Debug)]
pub struct Positions {
    positions: Arc<SortedMap<(NodeId, TopicPartition), Position>>,
    /// The offsets at which an application has seen a position jump without its own seek.
    pub jumps: Arc<SortedSet<(Kind, TopicPartition, Offset)>>,
}

#[derive(Clone, Default, Debug)]
struct Position {
    /// The position after the last `poll`. It outlasts a reset, because `poll` does not report one.
    polled_to: Option<Offset>,
    /// Whether the position was reached in a deleted topic with the same name.
    is_of_deleted_topic: bool,
    reading: Option<Reading>,
}

/// What a consumer has read in the current topic since its position was set.
#[derive(Clone, Debug)]
pub(crate) struct Reading {
    /// The offsets from the consumer's lowest position to its present one.
    pub offsets: Range<Offset>,
    /// The offsets of the records that `poll` has returned.
    pub received: Spans,
    /// The received batches below the position, in offset order.
    batches: SharedList<Read>,
    pub last: Option<LastRead>,
    /// When the consumer last received a committed batch: [`CommittedLog::rewrites`], and the batch's leader epoch.
    rewrites: u32,
    epoch: LeaderEpoch,
}

/// The last `poll` that has returned a batch.
#[derive(Copy, Clone, Debug)]
pub(crate) struct LastRead {
    pub position: Offset,
    /// The last batch. A producer's retry can put the same bytes at the same offset in another leader epoch.
    batch: BatchInfo,
    /// Whether the log of some leader has lacked that batch or has ended before the position, at any time since.
    pub was_invalid: bool,
    /// Whether a broker still led a deleted topic with the same name.
    pub had_former_leader: bool,
}

/// How a `poll` has continued a reading.
pub struct Advance<'a> {
    pub(crate) reading: &'a Reading,
    /// The consumer's position before the `poll`, as far as its earlier results have shown.
    pub expected: Offset,
    /// Whether the consumer has begun at a position of a deleted topic.
    pub has_kept_position: bool,
    /// Whether the `poll` is the first to return a committed batch in its leader epoch, or after a loss.
    pub is_in_new_history: bool,
    /// Whether the partition has lost committed records since the consumer last received a committed batch.
    pub follows_loss: bool,
}

impl Positions {
    pub(crate) fn reading(&self, node: NodeId, partition: TopicPartition) -> Option<&Reading> {
        self.positions.get(&(node, partition))?.reading.as_ref()
    }

    /// Returns each consumer that is reading a partition, with what it has read.
    pub(crate) fn readings(&self, partition: TopicPartition) -> impl Iterator<Item = (NodeId, &Reading)> {
        let own = self.positions.iter().filter(move |((_, of), _)| *of == partition);
        own.filter_map(|((node, _), position)| Some((*node, position.reading.as_ref()?)))
    }

    /// Returns whether a consumer has reached its position in a deleted topic with the same name.
    pub(crate) fn is_of_deleted_topic(&self, node: NodeId, partition: TopicPartition) -> bool {
        self.positions.get(&(node, partition)).is_some_and(|position| position.is_of_deleted_topic)
    }

    /// Follows a command that an application has given to its client.
    pub fn on_handed(&mut self, node: NodeId, handed: &Handed) {
        match handed {
            Handed::Assignment => self.forget_all(node),
            Handed::Position(partition) => self.forget(node, *partition),
            _ => {}
        }
    }

    pub(crate) fn forget_all(&mut self, node: NodeId) {
        if self.positions.keys().any(|(consumer, _)| *consumer == node) {
            Arc::make_mut(&mut self.positions).retain(|(consumer, _), _| *consumer != node);
        }
    }

    fn forget(&mut self, node: NodeId, partition: TopicPartition) {
        if self.positions.contains_key(&(node, partition)) {
            Arc::make_mut(&mut self.positions).remove(&(node, partition));
        }
    }

    pub(crate) fn topic_is_deleted(&mut self, partition: TopicPartition) {
        for ((_, of), position) in Arc::make_mut(&mut self.positions) {
            if *of == partition {
                *position = Position::of_deleted_topic();
            }
        }
    }

    /// Finds the positions that a leader lacks after it has changed its role, truncated its log or deleted records.
    #[inline]
    pub fn on_change(&mut self, change: &Change, log: &CommittedLog) {
        if !(change.role_changed || change.cut || change.start_rose) || self.positions.is_empty() {
            return;
        }
        for ((_, partition), position) in Arc::make_mut(&mut self.positions) {
            if *partition == log.partition
                && let Some(Reading { last: Some(last), .. }) = &mut position.reading
            {
                last.was_invalid |= last.is_invalid_on(&log.replicas[change.index], log);
            }
        }
    }

    /// Follows a result that comes from a deleted topic.
    pub(crate) fn on_delivery_of_deleted_topic(&mut self, node: NodeId, delivery: &Delivery, nodes: &Nodes) {
        let (partition, is_kept) = match *delivery {
            Delivery::Polled { partition, .. } => (partition, true),
            // A consumer that moves to the end of a log expects no earlier record, whichever topic has them.
            Delivery::PositionReset { partition, from, .. } => {
                let has_read_new_topic = from.is_some() && !self.is_of_deleted_topic(node, partition);
                (partition, resets_to_earliest(node, nodes) && !has_read_new_topic)
            }
            Delivery::OffsetOutOfRange { partition, .. } => (partition, false),
            _ => return,
        };
        if is_kept {
            Arc::make_mut(&mut self.positions).insert((node, partition), Position::of_deleted_topic());
        } else {
            self.forget(node, partition);
        }
    }

    /// Follows any other result. `returned` has the records of a `poll`, for which this returns how it has continued.
    pub fn on_delivery(
        &mut self,
        node: NodeId,
        delivery: &Delivery,
        returned: &[Returned],
        history: &History,
        nodes: &Nodes,
    ) -> Option<Advance<'_>> {
        match *delivery {
            Delivery::Polled { partition, from, position, ref batches, .. } => {
                if is_retry_by_seek(node, delivery, nodes) {
                    self.forget(node, partition);
                }
                let log = history.get(partition)?;
                let known = Arc::make_mut(&mut self.positions).entry((node, partition)).or_default();
                for (kind, offset) in jumps(known.polled_to, from, batches, history.cleanups.get(partition)) {
                    Arc::make_mut(&mut self.jumps).insert((kind, partition, offset));
                }
                known.polled_to = Some(position);
                let has_kept_position = std::mem::take(&mut known.is_of_deleted_topic);
                let reading = known.reading.get_or_insert_with(|| Reading::new(from, log));
                let expected = reading.offsets.end;
                reading.add(from..position, batches, returned, log);
                let follows_loss = reading.rewrites != log.rewrites;
                let mut is_in_new_history = false;
                if let Some(batch) = batches.last().map(|batch| BatchInfo::of(&batch.header)) {
                    let had_former_leader = history.has_leader_of_deleted_topic(partition, nodes);
                    let mut last = LastRead { position, batch, was_invalid: false, had_former_leader };
                    last.was_invalid = log.replicas.iter().any(|seen| last.is_invalid_on(seen, log));
                    reading.last = Some(last);
                    is_in_new_history = (follows_loss || reading.epoch != batch.epoch)
                        && batches.iter().any(|batch| log.has_committed(batch));
                    if is_in_new_history {
                        reading.rewrites = log.rewrites;
                        reading.epoch = batch.epoch;
                    }
                }
                return Some(Advance {
                    reading,
                    expected,
                    has_kept_position,
                    is_in_new_history,
                    follows_loss,
                });
            }
            Delivery::PositionReset { partition, .. } => {
                let known = Arc::make_mut(&mut self.positions).entry((node, partition)).or_default();
                *known = Position { polled_to: known.polled_to, ..Position::default() };
            }
            Delivery::LogTruncated { partition, .. } | Delivery::OffsetOutOfRange { partition, .. } => {
                self.forget(node, partition);
            }
            // The consumer continues from its group's committed offsets.
            Delivery::Rebalanced(ref event) => {
                for partition in event.partitions() {
                    self.forget(node, *partition);
                }
            }
            _ => {}
        }
        None
    }
}

impl Position {
    fn of_deleted_topic() -> Position {
        Position { is_of_deleted_topic: true, ..Position::default() }
    }
}

impl Reading {
    fn new(start: Offset, log: &CommittedLog) -> Reading {
        Reading {
            offsets: start..start,
            received: Spans::default(),
            batches: SharedList::default(),
            last: None,
            rewrites: log.rewrites,
            epoch: LeaderEpoch::NONE,
        }
    }

    /// Adds a `poll` that has moved the position over the offsets `passed`.
    fn add(
        &mut self,
        passed: Range<Offset>,
        batches: &[RecordBatch],
        returned: &[Returned],
        log: &CommittedLog,
    ) {
        // To bound the memory of a long run, deleted batches are dropped once they fill half of the list.
        let half = FORGET_AT_ONCE.max(self.batches.len() / 2);
        if self.batches.get(half).is_some_and(|read| read.last_offset < log.deleted) {
            self.batches.drop_front(half);
            self.received.remove(Offset::ZERO, log.deleted);
        }
        if passed.start < self.offsets.end {
            let kept = self.batches.partition_point(|read| read.last_offset < passed.start);
            self.batches.truncate(kept);
        }
        for header in batches.iter().map(|batch| &batch.header) {
            // A `poll` may return the rest of a batch whose first records an earlier one has returned.
            let is_known = self.batches.last().is_some_and(|last| last.last_offset >= header.base_offset);
            if header.last_offset() >= passed.start && !is_known {
                self.batches.push(Read {
                    base_offset: header.base_offset,
                    last_offset: header.last_offset(),
                    crc: header.crc,
                });
            }
        }
        for Returned { offsets, .. } in returned {
            self.received.add(offsets.start, offsets.end);
        }
        self.offsets = self.offsets.start.min(passed.start)..passed.end;
    }

    /// Returns whether the consumer has received this batch, with its offset and its CRC.
    pub fn has(&self, batch: &BatchInfo) -> bool {
        let read =
            self.batches.get(self.batches.partition_point(|read| read.base_offset < batch.base_offset));
        read.is_some_and(|read| read.base_offset == batch.base_offset && read.crc == batch.crc)
    }
}

impl LastRead {
    /// Returns whether a replica that a consumer may take for the leader lacks the batch, or ends before the position.
    fn is_invalid_on(&self, seen: &Seen, log: &CommittedLog) -> bool {
        let may_lead = seen.role == Role::Leader || log.appenders.iter().any(|(_, node)| *node == seen.node);
        let is_read = |batch: &BatchInfo| batch.epoch == self.batch.epoch && batch.crc == self.batch.crc;
        let has_position = || {
            self.position <= seen.end
                && seen.start <= self.batch.base_offset
                && find(&seen.batches, self.batch.base_offset).is_some_and(is_read)
        };
        seen.alive && may_lead && !has_position()
    }
}

/// Returns whether an application has sought back to the start of these polled records, to retry one of them.
pub(crate) fn is_retry_by_seek(node: NodeId, delivery: &Delivery, nodes: &Nodes) -> bool {
    let Delivery::Polled { partition, from, .. } = *delivery else { return false };
    nodes.member(node).is_some_and(|member| member.application.retries_from(partition, from))
}

/// Returns whether a node is a consumer with `auto.offset.reset=earliest`.
pub(crate) fn resets_to_earliest(node: NodeId, nodes: &Nodes) -> bool {
    let Process::Consumer(consumer) = &*nodes.slot(node).process else { return false };
    consumer.config().auto_offset_reset == OffsetReset::Earliest
}
