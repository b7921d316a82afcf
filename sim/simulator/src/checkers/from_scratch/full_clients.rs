//! For tests: verifies the checkers of the client-side properties. The checkers work incrementally, event by event.
//! This module recomputes the violations from scratch, from everything that clients returned to their applications.
//!
//! At the end of the run, both must have found the same violations. `ClientResults::compare` describes the exceptions.
//! If the settings allowed a data loss in a partition, the checkers may report fewer violations there, but not more.
//! They may have excused a violation based on what they knew at the time.

use super::incremental::Incremental;
use crate::base::facts::{Handed, LifeEvent, Observed};
use crate::base::nodes::Nodes;
use crate::base::record_name::RecordName;
use crate::checkers::properties::{
    acked_durable, committed_read, consistent_read, definite_error, end_offset_monotone, no_silent_gap,
    offset_unique, producer_order, read_below_high_watermark, reset_for_cause, start_is_told,
};
use crate::history::accounts::ledger::{Outcome, Send};
use crate::history::accounts::positions::resets_to_earliest;
use crate::history::observation::committed_log::{CommittedLog, Seen};
use crate::history::observation::deleted_topics::partition_of;
use kafka::broker::replica::view::Role;
use kafka::collections::{Collect, SortedMap, SortedSet};
use kafka::command::Delivery;
use kafka::ids::{LeaderEpoch, NodeId, Offset, TopicPartition};
use kafka::log::partition_log::BatchInfo;
use kafka::messages::produce::Acks;
use std::collections::BTreeSet;

/// What one consumer has read from one partition. The three values are:
///
/// 1. The consumer's position.
/// 2. The base offset, leader epoch and CRC of the last batch that the consumer read.
/// 3. Whether some leader's log has lacked that batch at any time since the consumer read it.
type ReaderState = (Offset, (Offset, LeaderEpoch, u32), bool);

/// Test-only state for verifying the client-side checkers. It stores every result that clients returned to their
/// applications (`Delivery`), and the violations found in those results. Tests use it to recompute what the checkers
/// should have reported.
#[derive(Clone, Default)]
pub(crate) struct ClientResults {
    deliveries: Vec<(NodeId, Delivery)>,
    /// The reads of each consumer in each partition since its last seek, assignment or reset.
    given: SortedMap<(NodeId, TopicPartition), ReadHistory>,
    /// The offsets at which a consumer skipped a committed record.
    gaps: SortedSet<(TopicPartition, Offset)>,
    /// The offsets at which a consumer read a record that should not exist: the record's `send()` call had failed with
    /// an error that guarantees that nothing was written.
    refused: SortedSet<(TopicPartition, Offset)>,
    /// The offsets at which a `read_committed` consumer read a record that was not committed.
    uncommitted: SortedSet<(TopicPartition, Offset)>,
    /// For each consumer and each partition from which it has received records: the consumer's position, and the last
    /// batch that it read.
    positions: SortedMap<(NodeId, TopicPartition), ReaderState>,
    /// The initial positions of consumers that skipped the first records of a partition. Each position is above the log
    /// start offset of every replica.
    late_starts: SortedSet<(TopicPartition, Offset)>,
    /// The offsets at which a consumer's position was reset unnecessarily. A reset is unnecessary if the old position
    /// was still valid in the log of every leader of the partition.
    unjustified_resets: SortedSet<(TopicPartition, Offset)>,
    /// The violations that the checkers reported in topics that have since been deleted. Tests cannot recompute these
    /// violations, because the logs of those topics are gone.
    of_deleted_topics: SortedSet<(&'static str, TopicPartition, Offset)>,
}

#[derive(Clone, Default)]
struct ReadHistory {
    start: Offset,
    position: Offset,
    batches: Vec<(Offset, Offset, u32)>,
    /// Whether the position was reset, and the consumer has not polled since.
    is_reset: bool,
    /// Whether the topic was deleted and created again, and the consumer has kept its position from the deleted topic.
    is_of_deleted_topic: bool,
}

/// Every batch that consumers have read: its partition, first offset, last offset and CRC.
type Reads = Vec<(TopicPartition, Offset, Offset, u32)>;

impl ClientResults {
    /// Forgets what clients received from a deleted partition, so that it is not compared with a new topic of the same
    /// name.
    pub(crate) fn topic_is_deleted(&mut self, partition: TopicPartition, checks: &Incremental<'_>) {
        self.deliveries.retain(|(_, delivery)| partition_of(delivery) != Some(partition));
        self.positions.retain(|(_, of), _| *of != partition);
        let given = self.given.iter_mut().filter(|((_, of), _)| *of == partition);
        given.for_each(|(_, given)| given.is_of_deleted_topic = true);
        self.of_deleted_topics
            .extend(checks.judge.recorded.places.iter().filter(|(_, of, _)| *of == partition));
    }

    fn record_deleted_topic_delivery(&mut self, node: NodeId, delivery: &Delivery, nodes: &Nodes) {
        let Some(partition) = partition_of(delivery) else { return };
        if let Delivery::EndOffset { .. } = delivery {
            return;
        }
        self.positions.remove(&(node, partition));
        let was_kept = self.given.remove(&(node, partition)).is_some_and(|given| given.is_of_deleted_topic);
        let is_kept = match delivery {
            Delivery::PositionReset { from, .. } => {
                resets_to_earliest(node, nodes) && (from.is_none() || was_kept)
            }
            _ => matches!(delivery, Delivery::Polled { .. }),
        };
        if is_kept {
            self.given.entry((node, partition)).or_default().is_of_deleted_topic = true;
        }
    }

    pub(crate) fn record_event(&mut self, observed: &Observed<'_>, checks: &Incremental<'_>, nodes: &Nodes) {
        for (node, handed) in observed.handed {
            match handed {
                Handed::Assignment => self.forget(*node),
                Handed::Position(partition) => {
                    self.given.remove(&(*node, *partition));
                    self.positions.remove(&(*node, *partition));
                }
                _ => {}
            }
        }
        let process_events =
            observed.lives.iter().filter(|(_, process_event)| *process_event != LifeEvent::DiskDamaged);
        for (node, _) in process_events {
            self.forget(*node);
        }
        for (index, (node, delivery)) in observed.deliveries.iter().enumerate() {
            if checks.last_event.receipts[index].is_of_deleted_topic {
                self.record_deleted_topic_delivery(*node, delivery, nodes);
                continue;
            }
            match delivery {
                Delivery::Polled { partition, position, batches, .. } => {
                    if let Some(last) = batches.last() {
                        let last =
                            (last.header.base_offset, last.header.partition_leader_epoch, last.header.crc);
                        let has_cause = checks.history.has_leader_of_deleted_topic(*partition, nodes);
                        self.positions.insert((*node, *partition), (*position, last, has_cause));
                    }
                    if !committed_read::reads_committed(*node, nodes) {
                        self.find_gaps(*node, delivery, checks);
                    }
                    self.find_refused(delivery, checks);
                }
                Delivery::PositionReset { partition, .. }
                | Delivery::LogTruncated { partition, .. }
                | Delivery::OffsetOutOfRange { partition, .. } => {
                    self.given.remove(&(*node, *partition));
                    if let Delivery::PositionReset { .. } = delivery {
                        self.given.entry((*node, *partition)).or_default().is_reset = true;
                    }
                    self.check_reset(*node, delivery, *partition);
                    self.begins(*node, delivery, checks);
                }
                Delivery::Rebalanced(event) => {
                    for partition in event.partitions() {
                        self.given.remove(&(*node, *partition));
                        self.positions.remove(&(*node, *partition));
                    }
                }
                _ => {}
            }
            self.deliveries.push((*node, delivery.clone()));
        }
    }

    fn forget(&mut self, node: NodeId) {
        self.given.retain(|(by, _), _| *by != node);
        self.positions.retain(|(by, _), _| *by != node);
    }

    /// Checks that a consumer does not skip records when it starts to read a partition. It is a violation if the
    /// initial position is above the log start offset of every replica. Starting at the end of the log is allowed: the
    /// position then equals the last log end offset that a broker reported to the consumer.
    fn begins(&mut self, node: NodeId, delivery: &Delivery, checks: &Incremental<'_>) {
        let Delivery::PositionReset { partition, from: None, to } = delivery else { return };
        let returned = self.deliveries.iter().rev().find_map(|(to, delivery)| match delivery {
            Delivery::EndOffset { partition: of, offset, .. } if (*to, of) == (node, partition) => {
                Some(*offset)
            }
            _ => None,
        });
        let Some(committed_log) = checks.history.get(*partition) else {
            return;
        };
        let starts = committed_log
            .replicas
            .iter()
            .map(|seen| seen.start)
            .chain([checks.history.ever_deleted(committed_log)]);
        if returned != Some(*to) && starts.into_iter().all(|start| start < *to) {
            self.late_starts.insert((*partition, *to));
        }
    }

    fn check_reset(&mut self, node: NodeId, delivery: &Delivery, partition: TopicPartition) {
        let from = match delivery {
            Delivery::PositionReset { from, .. } => *from,
            Delivery::OffsetOutOfRange { position, .. } => Some(*position),
            _ => None,
        };
        let previous = match delivery {
            Delivery::PositionReset { from: None, .. } => return,
            _ => self.positions.remove(&(node, partition)),
        };
        if let (Some(from), Some((position, _, false))) = (from, previous)
            && from == position
        {
            self.unjustified_resets.insert((partition, from));
        }
    }

    /// Checks, for each consumer, whether every current or former leader has the last batch that the consumer read.
    /// Called after every event.
    pub(crate) fn check_leaders(&mut self, checks: &Incremental<'_>, nodes: &Nodes) {
        for ((_, partition), (position, last, left)) in self.positions.iter_mut().filter(|(_, of)| !of.2) {
            let Some(committed_log) = checks.history.get(*partition) else { continue };
            let replicas =
                nodes.brokers().filter_map(|(node, of)| Some((node, nodes.replica(of, *partition)?)));
            *left = replicas.into_iter().any(|(node, view)| {
                let leads =
                    view.role == Role::Leader || committed_log.appenders.iter().any(|(_, by)| *by == node);
                let holds = |batch: &BatchInfo| (batch.base_offset, batch.epoch, batch.crc) == *last;
                let is_compacted = checks.history.cleanups.is_compacted(*partition);
                let logical = committed_log
                    .replica(node)
                    .filter(|_| is_compacted)
                    .map(|seen| seen.batches.iter().any(holds));
                let has_position = view.log.start_offset() <= last.0
                    && view.log.end_offset() >= *position
                    && logical.unwrap_or_else(|| view.log.batches().iter().any(holds));
                leads && !has_position
            });
        }
    }

    /// Finds and stores the offsets at which a consumer skipped committed records in this poll.
    fn find_gaps(&mut self, node: NodeId, delivery: &Delivery, checks: &Incremental<'_>) {
        let Delivery::Polled { partition, from, position, batches, .. } = delivery else { return };
        let Some(committed_log) = checks.history.get(*partition) else { return };
        let begin = || ReadHistory { start: *from, position: *from, ..ReadHistory::default() };
        let given = self.given.entry((node, *partition)).or_insert_with(begin);
        let has_kept_position = given.is_of_deleted_topic;
        if has_kept_position || given.is_reset {
            *given = begin();
        }
        if has_kept_position {
            let cleanup = checks.history.cleanups.get(*partition);
            let batches = committed_log.committed.iter().map(|old| old.batch);
            let records = batches.filter(|batch| {
                !batch.is_control && cleanup.is_none_or(|it| !it.cleaned.contains_key(batch))
            });
            let mut offsets = records.flat_map(|batch| batch.base_offset.0..=batch.last_offset.0).map(Offset);
            let skipped = offsets.find(|offset| committed_log.deleted <= *offset && offset < from);
            self.gaps.extend(skipped.map(|offset| (*partition, offset)));
        }
        if *from < given.position {
            given.batches.retain(|(_, last, _)| last < from);
            given.start = given.start.min(*from);
        }
        let first_gap = given.position;
        let cleanup = checks.history.cleanups.get(*partition);
        let cleaned = || cleanup.into_iter().flat_map(|cleanup| cleanup.cleaned.keys());
        let covered = |offset: Offset| {
            cleaned().any(|batch| batch.base_offset <= offset && offset <= batch.last_offset)
                || batches
                    .iter()
                    .any(|batch| batch.header.base_offset <= offset && offset <= batch.header.last_offset())
        };
        // The consumer's position may be past the last batch that `poll` returned, because the consumer skips
        // transaction markers and aborted records.
        let end = batches.last().map_or(*from, |batch| batch.header.next_offset()).min(*position);
        let holes = (from.0..end.0).map(Offset).find(|offset| !covered(*offset));
        let gap = if *from > first_gap { Some(first_gap) } else { holes };
        let gap = gap.filter(|gap| *gap >= committed_log.deleted);
        self.gaps.extend(gap.map(|gap| (*partition, gap)));
        for header in batches.iter().map(|batch| &batch.header) {
            if header.last_offset() >= *from
                && given.batches.last().is_none_or(|last| last.1 < header.base_offset)
            {
                given.batches.push((header.base_offset, header.last_offset(), header.crc));
            }
        }
        given.position = *position;
        if gap.is_some() || !batches.iter().any(|batch| committed_log.has_committed(batch)) {
            return;
        }
        let least = given.start.max(committed_log.deleted);
        let passed = committed_log.committed.iter().map(|old| &old.batch);
        let mut passed = passed.filter(|batch| (least..*from).contains(&batch.base_offset));
        let skipped = passed.find(|batch| {
            let known = (batch.base_offset, batch.last_offset, batch.crc);
            !batch.is_control && !given.batches.contains(&known) && !cleaned().any(|other| other == *batch)
        });
        self.gaps.extend(skipped.map(|batch| (*partition, batch.base_offset)));
    }

    /// Finds and stores the uncommitted records that `read_committed` consumers have received in this event.
    pub(crate) fn find_uncommitted(
        &mut self,
        observed: &Observed<'_>,
        checks: &Incremental<'_>,
        nodes: &Nodes,
    ) {
        for (node, delivery) in observed.deliveries {
            let Delivery::Polled { partition, from, batches, .. } = delivery else { continue };
            if !committed_read::reads_committed(*node, nodes) {
                continue;
            }
            let ledger = &checks.ledger;
            let unwanted = ledger.sends().filter(|send| committed_read::is_unwanted(send, ledger));
            let unwanted: Vec<&Send> =
                unwanted.filter(|send| send.is_named() && !ledger.is_sent_alike(send.id)).collect();
            for batch in batches.iter().filter(|batch| batch.header.last_offset() >= *from) {
                let mut records = batch.records().map_while(Result::ok);
                let is_unwanted = records.any(|record| {
                    let name = RecordName::of(record.value.as_deref());
                    unwanted.iter().any(|send| send.record == name && send.partition.topic == partition.topic)
                });
                if is_unwanted {
                    self.uncommitted.insert((*partition, batch.header.base_offset));
                }
            }
        }
    }

    /// Stores each batch of a `poll` result that contains a record whose `send()` definitely failed. A definite failure
    /// guarantees that nothing was written, so the record should not exist.
    fn find_refused(&mut self, delivery: &Delivery, checks: &Incremental<'_>) {
        let Delivery::Polled { partition, from, batches, .. } = delivery else { return };
        let failed = self.deliveries.iter().filter_map(|(_, delivery)| match delivery {
            Delivery::Failed { send, partition: of, may_have_been_appended: false, .. }
                if of == partition =>
            {
                let entry = checks.ledger.get(*send).filter(|entry| entry.is_named())?;
                Some((entry.record.clone(), *send))
            }
            _ => None,
        });
        let failed: SortedMap<_, _> = failed.collect_map();
        for batch in batches.iter().filter(|batch| batch.header.last_offset() >= *from) {
            if definite_error::is_refused(batch, *partition, &failed, checks.ledger).is_some() {
                self.refused.insert((*partition, batch.header.base_offset));
            }
        }
    }

    /// Recomputes from scratch which client-side properties were violated, and panics if the incremental checkers
    /// reported different violations. `excused` has the partitions in which the settings ever allowed a data loss.
    pub(crate) fn compare(&self, checks: &Incremental<'_>, excused: &BTreeSet<TopicPartition>) {
        let reads = self.reads();
        for committed_log in checks.history.committed_logs() {
            let partition = committed_log.partition;
            let lossless = committed_log.unclean.is_none()
                && committed_log.lost.is_empty()
                && !excused.contains(&partition);
            let agree = |property: &'static str, mut again: SortedSet<Offset>, exactly: bool| {
                let is_current =
                    |offset: &Offset| !self.of_deleted_topics.contains(&(property, partition, *offset));
                again.retain(is_current);
                let found: SortedSet<Offset> = checks
                    .judge
                    .recorded
                    .places
                    .iter()
                    .filter(|(name, of, _)| *name == property && *of == partition)
                    .map(|(_, _, offset)| *offset)
                    .filter(is_current)
                    .collect_set();
                let agrees = if exactly { found == again } else { found.is_subset(&again) };
                let agrees = agrees || !checks.judge.in_force(property);
                assert!(
                    agrees,
                    "{property} of {partition}: the incremental checker found {found:?}, but the from-scratch check found {again:?}"
                );
                found.is_empty()
            };
            agree(read_below_high_watermark::INFO.name, self.above_high_watermark(partition), true);
            agree(offset_unique::INFO.name, differing(&reads, partition), lossless);
            agree(consistent_read::INFO.name, read_and_lost(&reads, committed_log), true);
            agree(end_offset_monotone::INFO.name, self.ends_that_went_back(partition), lossless);
            let of_this = |all: &SortedSet<(TopicPartition, Offset)>| -> SortedSet<Offset> {
                all.iter().filter(|(of, _)| *of == partition).map(|(_, offset)| *offset).collect_set()
            };
            agree(no_silent_gap::INFO.name, of_this(&self.gaps), true);
            agree(start_is_told::INFO.name, of_this(&self.late_starts), true);
            agree(reset_for_cause::INFO.name, of_this(&self.unjustified_resets), true);
            // These checkers may report more. `committed-read` identifies records by their batch, and this code only
            // by a short, unique value. `definite-error` also searches the logs for records that nobody has read.
            for (property, found) in
                [(committed_read::INFO.name, &self.uncommitted), (definite_error::INFO.name, &self.refused)]
            {
                let is_reported =
                    |offset: &Offset| checks.judge.recorded.places.contains(&(property, partition, *offset));
                assert!(
                    of_this(found).iter().all(is_reported),
                    "the incremental checker missed a violation of {property} in {partition}"
                );
            }
            // Determine whether some replica's log has all acknowledged records, which may not be so with `acks=1`.
            // Only then does this test code require the `producer-order` checker to detect a reordering.
            let holds_all = |seen: &Seen| {
                let holds = |batch: BatchInfo| seen.batches.iter().any(|other| *other == batch);
                acked(committed_log, checks).all(|(_, batch)| batch.is_some_and(holds))
            };
            let all_stand = lossless && committed_log.replicas.iter().any(holds_all);
            let again = self.out_of_order(partition, checks);
            let found = agree(producer_order::INFO.name, again.clone(), false);
            // Assert that the `producer-order` checker and this test code agree on whether any record was reordered.
            // They need not find the same records. The test code compares all pairs of a producer's records. The
            // checker compares a record only with those sent just before and after it.
            assert!(
                !all_stand || found == again.is_empty(),
                "the incremental checker and the from-scratch check disagree about producer-order in \
                 {partition}: {again:?}"
            );
            acked_and_gone(committed_log, checks);
        }
    }

    fn reads(&self) -> Reads {
        let mut reads = Vec::new();
        for (_, delivery) in &self.deliveries {
            let Delivery::Polled { partition, from, batches, .. } = delivery else { continue };
            let headers = batches.iter().map(|batch| &batch.header);
            let returned = headers.filter(|header| header.last_offset() >= *from);
            reads.extend(
                returned.map(|header| (*partition, header.base_offset, header.last_offset(), header.crc)),
            );
        }
        reads
    }

    fn above_high_watermark(&self, of: TopicPartition) -> SortedSet<Offset> {
        let mut broken = SortedSet::new();
        for (_, delivery) in &self.deliveries {
            if let Delivery::Polled { partition, batches, high_watermark, .. } = delivery
                && *partition == of
                && batches.iter().any(|batch| batch.header.last_offset() >= *high_watermark)
            {
                broken.extend(batches.last().map(|batch| batch.header.base_offset));
            }
        }
        broken
    }

    fn ends_that_went_back(&self, of: TopicPartition) -> SortedSet<Offset> {
        let mut last: SortedMap<NodeId, Offset> = SortedMap::new();
        let mut broken = SortedSet::new();
        for (node, delivery) in &self.deliveries {
            if let Delivery::EndOffset { partition, offset, .. } = delivery
                && *partition == of
                && last.insert(*node, *offset).is_some_and(|earlier| earlier > *offset)
            {
                broken.insert(*offset);
            }
        }
        broken
    }

    /// Returns the offsets of the reordered records. Each acknowledged record is compared with the same producer's
    /// previously acknowledged records. It is reordered if the order in the log differs from the order of sending.
    fn out_of_order(&self, of: TopicPartition, checks: &Incremental<'_>) -> SortedSet<Offset> {
        let mut acked = Vec::new();
        let mut broken = SortedSet::new();
        for (node, delivery) in &self.deliveries {
            let Delivery::Acked { send, partition, base_offset: Some(offset), .. } = delivery else {
                continue;
            };
            if *partition != of || !checks.ledger.keeps_order(*node) {
                continue;
            }
            let wrong = |(producer, other, at): &(NodeId, _, Offset)| {
                producer == node && ((other < send) != (at < offset))
            };
            if acked.iter().any(wrong) {
                broken.insert(*offset);
            }
            acked.push((*node, *send, *offset));
        }
        broken
    }
}

/// Returns the offsets at which consumers read conflicting batches: a batch whose offsets overlap those of a different
/// batch that was read earlier.
fn differing(reads: &Reads, of: TopicPartition) -> SortedSet<Offset> {
    let mut seen: SortedMap<Offset, (Offset, u32)> = SortedMap::new();
    let mut broken = SortedSet::new();
    for (_, base, last, crc) in reads.iter().filter(|(partition, ..)| *partition == of) {
        if seen.get(base) == Some(&(*last, *crc)) {
            continue;
        }
        let overlaps: Vec<Offset> =
            seen.range(..=*last).filter(|(_, (end, _))| end >= base).map(|(start, _)| *start).collect();
        if !overlaps.is_empty() {
            broken.insert(*base);
        }
        for start in overlaps {
            seen.remove(&start);
        }
        seen.insert(*base, (*last, *crc));
    }
    broken
}

/// Returns the offsets of the committed batches that were lost after a consumer had read them. Losses that the settings
/// allow are omitted.
fn read_and_lost(reads: &Reads, committed_log: &CommittedLog) -> SortedSet<Offset> {
    let was_read = |batch: &BatchInfo| {
        reads.iter().any(|(partition, base, _, crc)| {
            (*partition, *base, *crc) == (committed_log.partition, batch.base_offset, batch.crc)
        })
    };
    let undeclared = committed_log.lost.iter().filter(|(_, declared)| declared.is_none());
    undeclared.filter(|(old, _)| was_read(&old.batch)).map(|(old, _)| old.batch.base_offset).collect_set()
}

/// Returns the acknowledged `send()` calls to this partition, each with its batch in the log.
fn acked<'a>(
    committed_log: &CommittedLog,
    checks: &'a Incremental<'_>,
) -> impl Iterator<Item = (&'a Send, Option<BatchInfo>)> {
    let partition = committed_log.partition;
    let acked = move |send: &&Send| {
        send.partition == partition && matches!(send.outcome, Outcome::Acked(..)) && !send.is_deleted
    };
    checks.ledger.sends().filter(acked).map(|send| (send, send.last_batch()))
}

/// Returns whether any replica's log contains the batch or a duplicate of it. Also returns true if the batch is below
/// any replica's log start offset.
fn is_in_any_log(committed_log: &CommittedLog, batch: BatchInfo) -> bool {
    let holds = |seen: &Seen| seen.batches.iter().any(|other| other.crc == batch.crc);
    committed_log.replicas.iter().any(|seen| seen.start > batch.last_offset || holds(seen))
}

/// Panics if the checkers did not report a lost write. A write is lost if its batch was acknowledged with `acks=all`
/// and is in no log. Losses that the settings allow are ignored.
fn acked_and_gone(committed_log: &CommittedLog, checks: &Incremental<'_>) {
    for (send, batch) in acked(committed_log, checks).filter(|(send, _)| send.acks == Acks::All) {
        let Some(batch) = batch else { continue };
        let lost = committed_log.lost.iter().rev().find(|(old, _)| old.batch == batch);
        let is_declared =
            lost.is_some_and(|(_, declared)| declared.is_some()) || !committed_log.lossy.is_empty();
        let key = (acked_durable::INFO.name, committed_log.partition, batch.base_offset);
        assert!(
            is_in_any_log(committed_log, batch)
                || batch.last_offset < committed_log.deleted
                || is_declared
                || checks.judge.recorded.places.contains(&key),
            "{} ({} offset {}) was acknowledged and is gone, but no checker reported it",
            send.name(),
            committed_log.partition,
            batch.base_offset
        );
    }
}
