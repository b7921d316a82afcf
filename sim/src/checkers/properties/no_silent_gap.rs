//! `no-silent-gap`: a consumer is given every committed record from its position on, or is told that it is not.
//!
//! 1. A poll begins where the one before ended, and its batches follow one upon the other. A consumer may go back, as one
//!    does that finds its log truncated (KIP-320), and reads again.
//! 2. The log under a consumer may have become another: committed records were lost, or it was given records by a leader
//!    that had been deposed, and others were committed at offsets it has passed. As soon as it is given a record of the
//!    new history it has skipped those it was not given (up to 2.2, where nobody compares epochs; KAFKA-7440). As long as
//!    it reads from the deposed leader it may still learn. So its reads are compared with the history whenever committed
//!    batches were lost, and whenever the leader epoch of what it is given is another than before.
//! 3. A consumer keeps its position when a topic is deleted and created again, in every release. If the new log has reached that
//!    position when the consumer fetches from it, the consumer skips the records below it.
//!
//! A consumer passes over the markers of transactions, and if it reads committed records alone also over aborted ones. Those it was not
//! given are no gap: that none of them was committed says `whole-transaction`.
//!
//! To be told is a reset (by `auto.offset.reset`, by itself after a truncation), an exception, or the application's own
//! `assign` and `seek`. What is below the leader's log start offset is nobody's any more.

use super::history::{Declared, Ghost, History, Read};
use super::shared_list::SharedList;
use super::{Context, Handed, PropertyInfo, PropertyKind};
use crate::world::nodes::{Nodes, Process};
use kafka::command::Delivery;
use kafka::era::Release;
use kafka::ids::{LeaderEpoch, NodeId, Offset, TopicPartition};
use kafka::log::batch::RecordBatch;
use kafka::log::partition_log::BatchInfo;
use std::collections::BTreeMap;
use std::sync::Arc;

/// The end of the line that is added to a report if the gap is at the beginning of a recreated topic.
pub(crate) const KEPT_POSITION: &str = "kept its position from a deleted topic with the same name.";

pub(in crate::checkers) const INFO: PropertyInfo = PropertyInfo {
    number: super::Place::no_silent_gap as usize,
    name: "no-silent-gap",
    claim: "a consumer gets every committed record from its position on, or an error or a reset",
    broken: "a consumer skips a record and is not told",
    also_called: "NoSilentGap, Jepsen's poll-skip",
    kind: PropertyKind::Promise,
    since: Release::FIRST,
    source: "KIP-320",
    excused: "seeks; records below the log start offset; a record that replaces one of the same epoch, which was lost to a declared power failure",
};

/// Where every consumer stands.
#[derive(Clone, Default, Debug)]
pub(in crate::checkers) struct NoSilentGap {
    readers: Arc<BTreeMap<(NodeId, TopicPartition), Reader>>,
}

/// One consumer in one partition, since it last was told where it is.
#[derive(Clone, Debug)]
struct Reader {
    /// Where it began.
    start: Offset,
    /// Where its last poll ended.
    position: Offset,
    /// What it was given, in order of offsets.
    reads: SharedList<Read>,
    /// Where its position moved, and it was given nothing: from, and up to.
    passed: Vec<(Offset, Offset)>,
    /// Up to which loss ([`Ghost::rewrites`]) and leader epoch what it was given was compared with the history.
    compared: (u32, LeaderEpoch),
    /// Whether its position comes from a deleted topic with the same name.
    is_of_deleted_topic: bool,
}

impl NoSilentGap {
    pub(in crate::checkers) fn on_handed(&mut self, node: NodeId, handed: &Handed) {
        match handed {
            Handed::Assignment => self.forget(node, None),
            Handed::Position(partition) => self.forget(node, Some(*partition)),
            Handed::Records { .. }
            | Handed::Deletion(..)
            | Handed::TopicDeletion(_)
            | Handed::Transaction(_) => {}
        }
    }

    /// The process has started or ended.
    pub(in crate::checkers) fn on_life(&mut self, node: NodeId) {
        self.forget(node, None);
    }

    /// The consumers of a deleted partition keep their positions.
    pub(in crate::checkers) fn topic_is_deleted(&mut self, partition: TopicPartition) {
        let readers = Arc::make_mut(&mut self.readers).iter_mut().filter(|((_, of), _)| *of == partition);
        readers.for_each(|(_, reader)| reader.is_of_deleted_topic = true);
    }

    /// A consumer is given records of a deleted topic, or is reset by a leader of it.
    pub(in crate::checkers) fn on_delivery_of_deleted_topic(&mut self, node: NodeId, delivery: &Delivery) {
        match delivery {
            Delivery::Polled { partition, position, .. } => {
                let reader = Reader { is_of_deleted_topic: true, ..Reader::beginning_at(*position, 0) };
                Arc::make_mut(&mut self.readers).insert((node, *partition), reader);
            }
            Delivery::PositionReset { partition, .. } | Delivery::OffsetOutOfRange { partition, .. } => {
                self.forget(node, Some(*partition));
            }
            _ => {}
        }
    }

    fn forget(&mut self, node: NodeId, partition: Option<TopicPartition>) {
        let gone = |(by, of): &(NodeId, TopicPartition)| *by == node && partition.is_none_or(|it| it == *of);
        if self.readers.keys().any(gone) {
            Arc::make_mut(&mut self.readers).retain(|key, _| !gone(key));
        }
    }

    pub(in crate::checkers) fn on_delivery(
        &mut self,
        node: NodeId,
        delivery: &Delivery,
        history: &History,
        context: &mut Context<'_>,
    ) {
        match delivery {
            Delivery::Polled { partition, from, position, batches, .. } => {
                let Some(ghost) = history.get(*partition) else { return };
                let readers = Arc::make_mut(&mut self.readers);
                let reader = readers
                    .entry((node, *partition))
                    .or_insert_with(|| Reader::beginning_at(*from, ghost.rewrites));
                let kept_position = reader.is_of_deleted_topic;
                if kept_position {
                    *reader = Reader::beginning_at(*from, ghost.rewrites);
                }
                let skipped =
                    kept_position.then(|| first_record(ghost)).flatten().filter(|first| first < from);
                if let Some(gap) = skipped.or(reader.poll(*from, *position, batches, ghost)) {
                    report(node, *from, gap, skipped.is_some(), ghost, context);
                }
            }
            Delivery::PositionReset { partition, .. }
            | Delivery::LogTruncated { partition, .. }
            | Delivery::OffsetOutOfRange { partition, .. } => self.forget(node, Some(*partition)),
            // Where it begins in what it is given, its group says.
            Delivery::Rebalanced(event) => {
                event.partitions().iter().for_each(|partition| self.forget(node, Some(*partition)));
            }
            _ => {}
        }
    }
}

impl Reader {
    fn beginning_at(offset: Offset, rewrites: u32) -> Reader {
        let compared = (rewrites, LeaderEpoch::NONE);
        let (reads, passed) = (SharedList::default(), Vec::new());
        Reader { start: offset, position: offset, reads, passed, compared, is_of_deleted_topic: false }
    }

    /// Takes in a poll. Returns the first offset that was skipped.
    fn poll(
        &mut self,
        from: Offset,
        position: Offset,
        batches: &[RecordBatch],
        ghost: &Ghost,
    ) -> Option<Offset> {
        if from < self.position {
            let kept = self.reads.partition_point(|read| read.last_offset < from);
            self.reads.truncate(kept);
            self.passed.retain(|(_, to)| *to <= from);
            self.start = self.start.min(from);
        }
        let mut gap = (from > self.position).then_some(self.position);
        let mut next = from;
        for batch in batches {
            let header = &batch.header;
            let (base_offset, last_offset) = (header.base_offset, header.last_offset());
            if last_offset < from {
                continue;
            }
            if base_offset > next && gap.is_none() {
                gap = Some(next);
            }
            next = last_offset + 1;
            // Of a batch that it has the beginning of, it is given the rest.
            let known = self.reads.last().is_some_and(|last| last.last_offset >= base_offset);
            if !known {
                self.reads.push(Read { base_offset, last_offset, crc: header.crc });
            }
        }
        if next < position {
            self.passed.push((next, position));
        }
        self.position = position;
        gap.filter(|gap| *gap >= ghost.deleted).or_else(|| self.skipped_of_new_history(from, batches, ghost))
    }

    /// The first committed batch before `from` that was not given, if this poll gave a committed one, of another leader
    /// than before or after a loss.
    fn skipped_of_new_history(
        &mut self,
        from: Offset,
        batches: &[RecordBatch],
        ghost: &Ghost,
    ) -> Option<Offset> {
        let epoch = batches.last()?.header.partition_leader_epoch;
        let now = (ghost.rewrites, epoch);
        if self.compared == now || !batches.iter().any(|batch| is_committed(batch, ghost)) {
            return None;
        }
        let lost = self.compared.0 != now.0;
        self.compared = now;
        let begin = self.start.max(ghost.deleted);
        let mut skipped = None;
        let behind = ghost.committed.partition_point(|old| old.batch.last_offset < from);
        // Logs that agree at one place agree before it; what was lost may still stand between what was not.
        let below = if lost { ghost.rewritten_from } else { Offset(i64::MAX) };
        for index in (0..behind).rev() {
            let batch = &ghost.committed.get(index).expect("below the end").batch;
            if batch.base_offset >= begin && self.is_left_out(batch) {
                continue;
            }
            let given = self.was_given(batch);
            if batch.base_offset < begin || given && batch.base_offset < below {
                break;
            }
            if !given {
                skipped = Some(batch.base_offset);
            }
        }
        skipped
    }

    /// Whether it was left out: a marker, or a record of a transaction that it has passed over.
    fn is_left_out(&self, batch: &BatchInfo) -> bool {
        let place = self.passed.partition_point(|(_, to)| *to <= batch.base_offset);
        let has_passed = || self.passed.get(place).is_some_and(|(from, _)| *from <= batch.base_offset);
        batch.is_control || batch.is_transactional && has_passed()
    }

    fn was_given(&self, batch: &BatchInfo) -> bool {
        let place = self.reads.partition_point(|read| read.base_offset < batch.base_offset);
        let read = self.reads.get(place);
        read.is_some_and(|read| (read.base_offset, read.crc) == (batch.base_offset, batch.crc))
    }
}

/// The offset of the first committed record that DeleteRecords has not deleted. Transaction markers do not count.
fn first_record(ghost: &Ghost) -> Option<Offset> {
    let mut batches = ghost.committed.iter().map(|committed| &committed.batch);
    let first = batches.find(|batch| !batch.is_control && batch.last_offset >= ghost.deleted)?;
    Some(first.base_offset.max(ghost.deleted))
}

/// Whether a batch that was read is committed, as the history is now.
pub(in crate::checkers) fn is_committed(batch: &RecordBatch, ghost: &Ghost) -> bool {
    let header = &batch.header;
    ghost
        .committed_at(header.base_offset)
        .is_some_and(|old| (old.batch.crc, old.batch.epoch) == (header.crc, header.partition_leader_epoch))
}

/// Whether what stands there took the place of a record of the same epoch that power took, as was declared: nobody can
/// tell the two apart by offset and epoch.
fn is_again_in_its_epoch(gap: Offset, ghost: &Ghost) -> bool {
    let Some(now) = ghost.committed_at(gap).map(|committed| committed.batch) else { return false };
    let covers = |old: &BatchInfo| old.base_offset <= gap && gap <= old.last_offset && old.epoch == now.epoch;
    ghost.lost.iter().any(|(old, declared)| *declared == Some(Declared::PowerLoss) && covers(&old.batch))
}

/// Whether a consumer passes over what was aborted, which nobody here knows from what was committed.
pub(in crate::checkers) fn reads_committed(nodes: &Nodes, node: NodeId) -> bool {
    let process = nodes.slots.get(usize::from(node.0)).map(|slot| &*slot.process);
    matches!(process, Some(Process::Consumer(consumer)) if consumer.reads_committed())
}

fn report(
    node: NodeId,
    from: Offset,
    gap: Offset,
    kept_position: bool,
    ghost: &Ghost,
    context: &mut Context<'_>,
) {
    if is_again_in_its_epoch(gap, ghost) || reads_committed(context.nodes, node) {
        return;
    }
    let client = context.nodes.name(node).to_owned();
    let partition = ghost.partition;
    let what = match ghost.committed_at(gap) {
        Some(committed) => {
            format!("{} (offset {gap})", context.ledger.name(partition, &committed.batch))
        }
        None => format!("what stood at offset {gap}"),
    };
    context.find(&INFO, ghost, gap, || {
        let mut lines = vec![format!(
            "{partition}: {client} is given records from offset {from} on; it never was given {what}, and nothing told it so."
        )];
        if kept_position {
            lines.push(format!("{client} {KEPT_POSITION}"));
        }
        lines
    });
}
