//! Finds the anomalies that are visible from the clients alone, in what the applications sent and received. The
//! anomalies and their names are those of Jepsen's Kafka tests.
//!
//! Broker state is not used, and an anomaly is reported even if it has a valid reason. For example, a position that
//! `auto.offset.reset` has moved looks like skipped records, because `poll` does not report the reset. So there can be
//! an anomaly although no property is violated. The report then explains it ([`Anomaly::because`]).
//!
//! A record is identified by its batch, and a batch by its CRC, which covers everything except offset and leader epoch.
//! A batch that is written twice is a duplicate.
//!
//! Records of transactions that were not committed do not count as missing. Neither do records that retention or
//! compaction has removed: `unread.rs` reports what readers missed because of them.
//!
//! A duplicate is not detected if the producer gave it new sequence numbers.

use super::ledger::{Outcome, Send};
use super::memory::committed_log::find;
use super::memory::history::History;
use super::memory::transactions::End;
use super::{Checks, Violation};
use crate::base::facts::{Handed, LifeEvent};
use crate::base::nodes::Nodes;
use kafka::collections::Collect;
use kafka::command::{Delivery, SendId};
use kafka::coordinator::is_internal;
use kafka::ids::{NodeId, Offset, TopicPartition};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// A kind of anomaly that Kafka clients can observe, as classified by Jepsen's Kafka tests.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Kind {
    /// A record was acknowledged and a consumer has read past its offset, but no consumer received it.
    LostWrite,
    /// Consumers received the same record at two different offsets.
    Duplicate,
    /// A consumer received later records without receiving some earlier ones.
    PollSkip,
    /// A consumer's position moved back, so that it received records again or received earlier ones.
    NonmonotonicPoll,
    /// A producer's later record has a lower offset than an earlier one.
    NonmonotonicSend,
    /// Two different records were read at one offset, or a record was read where another was acknowledged.
    InconsistentOffsets,
    /// A record was acknowledged, but no consumer has reached its offset yet.
    Unseen,
}

impl Kind {
    /// Returns Jepsen's name for the anomaly.
    pub fn name(self) -> &'static str {
        match self {
            Kind::LostWrite => "lost-write",
            Kind::Duplicate => "duplicate",
            Kind::PollSkip => "poll-skip",
            Kind::NonmonotonicPoll => "nonmonotonic-poll",
            Kind::NonmonotonicSend => "nonmonotonic-send",
            Kind::InconsistentOffsets => "inconsistent-offsets",
            Kind::Unseen => "unseen",
        }
    }

    /// Returns the names of the properties whose violation can cause this anomaly. Also returns a text to print if none
    /// of them was violated. The text explains how the anomaly can occur in a correct cluster.
    fn properties_and_reason(self) -> (&'static [&'static str], &'static str) {
        match self {
            Kind::LostWrite => (
                &[
                    "acked-durable",
                    "leader-completeness",
                    "consistent-read",
                    "no-silent-gap",
                    "whole-transaction",
                    "compaction-keeps-latest",
                    "compacted-replicas-agree",
                ],
                "the record was lost as the settings allow, or the consumer started after the record",
            ),
            Kind::Duplicate => (
                &["exactly-once-append", "appended-once"],
                "a retry without idempotence may write a record twice",
            ),
            Kind::PollSkip => {
                (&["no-silent-gap", "reset-for-cause"], "auto.offset.reset moved the consumer's position")
            }
            Kind::NonmonotonicPoll => {
                (&["reset-for-cause", "start-is-told"], "auto.offset.reset moved the consumer's position")
            }
            Kind::NonmonotonicSend => {
                (&["producer-order"], "retries may reorder concurrent produce requests")
            }
            Kind::InconsistentOffsets => (
                &["offset-unique", "consistent-read", "leader-completeness"],
                "records were lost as the settings allow, and new records got their offsets",
            ),
            Kind::Unseen => (
                &["consumers-arrive", "consumer-progress", "fetch-progress"],
                "no consumer has read the record yet",
            ),
        }
    }
}

/// The occurrences of one kind of anomaly that clients have observed.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Anomaly {
    /// The kind of the anomaly.
    pub kind: Kind,
    /// A label for each record that shows the anomaly, such as each duplicated record. The label is the record's value
    /// if that is short text, and otherwise the record's offset.
    pub about: Vec<String>,
    /// How many of the records listed in `about` have this anomaly as a result of data loss.
    pub by_loss: usize,
}

impl Anomaly {
    /// Returns an explanation of how this anomaly, such as a duplicate record, can occur although Kafka behaves
    /// correctly. Returns `None` if one of the property violations in `violations` can account for the anomaly.
    pub fn because(&self, violations: &[Violation]) -> Option<&'static str> {
        let (properties, why) = self.kind.properties_and_reason();
        let agrees = violations.iter().any(|violation| properties.contains(&violation.property));
        let why = match (self.kind, self.by_loss) {
            (Kind::LostWrite, 0) => {
                "the consumer started after the record, or auto.offset.reset moved it past the record"
            }
            (_, 0) => why,
            (Kind::LostWrite, all) if all == self.about.len() => {
                "the record was lost, and the settings allow that loss"
            }
            (Kind::Unseen, all) if all == self.about.len() => {
                "the record was lost before any consumer read it"
            }
            (Kind::Unseen, _) => {
                "no consumer has read the records yet, or they were lost before any consumer read them"
            }
            (Kind::NonmonotonicSend, all) if all == self.about.len() => {
                "an earlier record was lost, and its offset was reused"
            }
            (Kind::NonmonotonicSend, _) => {
                "retries may reorder concurrent produce requests, and new records reuse lost records' offsets"
            }
            _ => why,
        };
        (!agrees).then_some(why)
    }
}

/// Detects anomalies that are visible only at the time of a `poll`, such as skipped or repeated records. Stores each
/// consumer's position and the anomalies found so far. Other anomalies are found at the end of the run.
#[derive(Clone, Default, Debug)]
pub(super) struct ClientSide {
    /// Each consumer's position after its last poll. A seek, an assignment or a rebalance clears it.
    positions: Arc<BTreeMap<(NodeId, TopicPartition), Offset>>,
    /// The highest position that any consumer has reached in each partition.
    read_to: Arc<BTreeMap<TopicPartition, Offset>>,
    found: Arc<BTreeSet<(Kind, TopicPartition, Offset)>>,
}

impl ClientSide {
    pub(super) fn on_handed(&mut self, node: NodeId, handed: &Handed) {
        match handed {
            Handed::Assignment => self.forget(node, |_| true),
            Handed::Position(partition) => self.forget(node, |known| known == partition),
            Handed::Records { .. }
            | Handed::Deletion(..)
            | Handed::TopicDeletion(_)
            | Handed::Transaction(_) => {}
        }
    }

    pub(super) fn on_process_event(&mut self, node: NodeId, process_event: LifeEvent) {
        if process_event != LifeEvent::DiskDamaged {
            self.forget(node, |_| true);
        }
    }

    /// Forgets a deleted partition, so that its offsets are not compared with those of a new topic with the same name.
    pub(super) fn topic_is_deleted(&mut self, partition: TopicPartition) {
        Arc::make_mut(&mut self.positions).retain(|(_, of), _| *of != partition);
        Arc::make_mut(&mut self.read_to).remove(&partition);
    }

    fn forget(&mut self, node: NodeId, is_it: impl Fn(&TopicPartition) -> bool) {
        let is_gone = |(by, of): &(NodeId, TopicPartition)| *by == node && is_it(of);
        if self.positions.keys().any(is_gone) {
            Arc::make_mut(&mut self.positions).retain(|key, _| !is_gone(key));
        }
    }

    /// Looks for anomalies, such as skipped or repeated records, when a consumer returns a result (`Delivery`) to its
    /// application. If the consumer received a different record at an offset that was read earlier, the argument
    /// `differs` holds that offset.
    pub(super) fn on_delivery(
        &mut self,
        node: NodeId,
        delivery: &Delivery,
        differs: Option<Offset>,
        history: &History,
    ) {
        match delivery {
            Delivery::Polled { partition, from, position, batches, .. } => {
                let read_to = Arc::make_mut(&mut self.read_to).entry(*partition).or_insert(*position);
                *read_to = (*read_to).max(*position);
                let previous = Arc::make_mut(&mut self.positions).insert((node, *partition), *position);
                let mut found =
                    |kind, offset| Arc::make_mut(&mut self.found).insert((kind, *partition, offset));
                if let Some(offset) = differs {
                    found(Kind::InconsistentOffsets, offset);
                }
                match previous {
                    Some(previous) if *from > previous => drop(found(Kind::PollSkip, previous)),
                    Some(previous) if *from < previous => drop(found(Kind::NonmonotonicPoll, *from)),
                    _ => {}
                }
                let mut next = *from;
                for batch in batches {
                    let base = batch.header.base_offset;
                    let is_compacted = || {
                        history.cleanups.get(*partition).is_some_and(|cleanup| {
                            cleanup.first_not_cleaned(next.max(cleanup.retained_from), base).is_none()
                        })
                    };
                    if base > next && !is_compacted() {
                        found(Kind::PollSkip, next);
                    }
                    next = next.max(batch.header.next_offset());
                }
            }
            // Forget the consumer's position in the rebalanced partitions, because it will continue from the group's
            // committed offsets.
            Delivery::Rebalanced(event) => self.forget(node, |known| event.partitions().contains(known)),
            _ => {}
        }
    }
}

/// Returns the seek that precedes these polled records, if the application has sought back to retry one of them.
pub(super) fn own_seek(node: NodeId, delivery: &Delivery, nodes: &Nodes) -> Option<Handed> {
    let Delivery::Polled { partition, from, .. } = *delivery else { return None };
    nodes.member(node)?.application.retries_from(partition, from).then_some(Handed::Position(partition))
}

/// The records that show one kind of anomaly, such as being skipped by a consumer.
///
/// - Key: the id of the record's `send()` call (if known), its partition and its offset.
/// - Value: the record's label in the report, and whether data loss caused the anomaly.
type Found = BTreeMap<(Option<SendId>, TopicPartition, Offset), (String, bool)>;

/// Returns the anomalies that the clients have observed by the end of a run.
pub fn anomalies(checks: &Checks) -> Vec<Anomaly> {
    let Checks { history, ledger, client_side, .. } = checks;
    let mut all: BTreeMap<Kind, Found> = BTreeMap::new();
    let own = history.partitions().filter(|partition| !is_internal(partition.topic.name()));
    let is_only_one = own.take(2).count() == 1;
    let mut report = |kind, (partition, offset): (TopicPartition, Offset), send: Option<&Send>, by_loss| {
        let name = match send {
            Some(send) if send.is_named() || is_only_one => send.called_at(offset),
            // In the report, identify the record by partition and offset. An offset alone is ambiguous when there are
            // several partitions.
            Some(_) => format!("{partition} #{offset}"),
            None => format!("{partition} offset {offset}"),
        };
        let found = all.entry(kind).or_default();
        found.insert((send.map(|send| send.id), partition, offset), (name, by_loss));
    };
    for (kind, partition, offset) in client_side.found.iter() {
        report(*kind, (*partition, *offset), None, false);
    }
    // Group the offsets of the batches that consumers have read by partition and by CRC. A CRC with several offsets may
    // indicate a duplicate batch.
    let mut read: BTreeMap<TopicPartition, BTreeMap<u32, Vec<Offset>>> = BTreeMap::new();
    for partition in client_side.read_to.keys() {
        let by_crc = read.entry(*partition).or_default();
        for one in history.get(*partition).into_iter().flat_map(|committed_log| committed_log.reads.iter()) {
            by_crc.entry(one.crc).or_default().push(one.base_offset);
        }
        for (crc, offsets) in by_crc.iter().filter(|(_, offsets)| offsets.len() > 1) {
            let sends = offsets.iter().filter_map(|offset| ledger.sent_as(*partition, (*offset, *crc)));
            let sends: Vec<&Send> = sends.collect();
            // Report a duplicate only if the copies came from the same `send()` call. Different calls can produce
            // identical batches.
            if sends.windows(2).all(|pair| pair[0].id == pair[1].id) {
                report(Kind::Duplicate, (*partition, offsets[1]), sends.first().copied(), false);
            }
        }
    }
    let mut gone = LostBatches { history, dropped: BTreeMap::new() };
    let mut last: BTreeMap<(NodeId, TopicPartition, bool), (Offset, &Send)> = BTreeMap::new();
    // Several producers can share the `client.id` of an external client, so its batches have no common order.
    for send in ledger.sends().filter(|send| !send.is_external()) {
        let Outcome::Acked(_, Some(offset)) = send.outcome else { continue };
        let mut report = |kind, named, by_loss| {
            (0..send.sends() as i64)
                .for_each(|more| report(kind, (send.partition, offset + more), named, by_loss));
        };
        let before = last.entry((send.producer, send.partition, send.is_deleted)).or_insert((offset, send));
        if offset < before.0 {
            report(Kind::NonmonotonicSend, Some(send), gone.has(before.1));
        }
        if offset >= before.0 {
            *before = (offset, send);
        }
        let (Some(read), false) = (read.get(&send.partition), send.is_deleted) else { continue };
        let transaction = ledger.transactions.of(send.id);
        if transaction.is_some_and(|transaction| transaction.end != End::Committed) {
            continue;
        }
        let is_removed =
            |batch| history.cleanups.get(send.partition).is_some_and(|cleanup| cleanup.has_touched(&batch));
        if is_read(send, read) || send.batch.is_some_and(is_removed) {
            continue;
        }
        let at_its_place = |(crc, offsets): (&u32, &Vec<Offset>)| {
            send.batch.is_some_and(|own| own.crc != *crc && offsets.contains(&own.base_offset))
        };
        if read.iter().any(at_its_place) {
            report(Kind::InconsistentOffsets, None, false);
        }
        let is_passed = offset < client_side.read_to[&send.partition];
        report(if is_passed { Kind::LostWrite } else { Kind::Unseen }, Some(send), gone.has(send));
    }
    let anomaly = |(kind, found): (Kind, Found)| {
        let by_loss = found.values().filter(|(_, by_loss)| *by_loss).count();
        Anomaly { kind, about: found.into_values().map(|(name, _)| name).collect(), by_loss }
    };
    all.into_iter().map(anomaly).collect()
}

/// Returns the number of duplicated records and the number of reordered records that clients have observed. A record
/// that reuses the offset of a lost record does not count as reordered.
pub fn duplicates_and_disorder(checks: &Checks) -> (u64, u64) {
    let all = anomalies(checks);
    let count = |kind: Kind| {
        let of_kind = all.iter().filter(|anomaly| anomaly.kind == kind);
        of_kind.map(|anomaly| (anomaly.about.len() - anomaly.by_loss) as u64).sum()
    };
    (count(Kind::Duplicate), count(Kind::NonmonotonicSend))
}

/// Determines whether the batch of a `send()` call is lost. A batch is lost if the partition's leader lacks it, unless
/// it is below the leader's log start offset. Without a leader, a batch is lost if it was removed from any replica's
/// log.
struct LostBatches<'a> {
    history: &'a History,
    dropped: BTreeMap<TopicPartition, BTreeSet<(Offset, u32)>>,
}

impl LostBatches<'_> {
    fn has(&mut self, send: &Send) -> bool {
        let (Some(batch), Some(committed_log)) = (send.batch, self.history.get(send.partition)) else {
            return false;
        };
        if let Some(leader) = committed_log.current_leader().map(|index| &committed_log.replicas[index]) {
            return leader.start <= batch.last_offset
                && find(&leader.batches, batch.base_offset) != Some(&batch);
        }
        let dropped = self.dropped.entry(send.partition).or_insert_with(|| {
            committed_log.drops.iter().map(|drop| (drop.batch.base_offset, drop.batch.crc)).collect_set()
        });
        dropped.contains(&(batch.base_offset, batch.crc))
    }
}

/// Returns whether any consumer has received the batch that contains the records of a `send()` call. Also returns true
/// if the simulator does not know which batch contains those records.
fn is_read(send: &Send, read: &BTreeMap<u32, Vec<Offset>>) -> bool {
    send.batch.is_none_or(|batch| read.contains_key(&batch.crc))
}

#[cfg(test)]
mod tests {
    use super::*;
    use kafka::ids::BrokerId;

    fn polled(from: i64, position: i64) -> Delivery {
        Delivery::Polled {
            partition: TopicPartition::new("t", 0),
            from: Offset(from),
            position: Offset(position),
            batches: Vec::new(),
            broker: BrokerId(0),
            high_watermark: Offset(100),
        }
    }

    fn kinds(side: &ClientSide) -> Vec<Kind> {
        side.found.iter().map(|(kind, ..)| *kind).collect()
    }

    #[test]
    fn a_position_jump_is_an_anomaly_unless_the_application_seeks() {
        let (reader, partition) = (NodeId(5), TopicPartition::new("t", 0));
        let mut side = ClientSide::default();
        side.on_delivery(reader, &polled(0, 3), None, &History::default());
        side.on_delivery(reader, &polled(3, 5), None, &History::default());
        assert_eq!((kinds(&side), side.read_to[&partition]), (vec![], Offset(5)));
        side.on_handed(reader, &Handed::Position(partition));
        side.on_delivery(reader, &polled(9, 10), None, &History::default());
        side.on_delivery(NodeId(6), &polled(2, 3), None, &History::default());
        assert_eq!(kinds(&side), [], "one consumer did a seek, and the other has just started");
        side.on_delivery(reader, &polled(8, 9), None, &History::default());
        assert_eq!(kinds(&side), [Kind::NonmonotonicPoll]);
        side.on_delivery(reader, &polled(11, 12), Some(Offset(11)), &History::default());
        assert_eq!(kinds(&side), [Kind::PollSkip, Kind::NonmonotonicPoll, Kind::InconsistentOffsets]);
    }

    #[test]
    fn an_anomaly_that_violates_a_property_has_no_explanation() {
        let anomaly = Anomaly { kind: Kind::NonmonotonicSend, about: vec!["m1".to_owned()], by_loss: 0 };
        assert!(anomaly.because(&[]).is_some());
        let violation = Violation {
            property: "producer-order",
            partition: TopicPartition::new("t", 0),
            offset: Offset(1),
            at: kafka::time::Time(0),
            event: Default::default(),
            report: Vec::new(),
        };
        assert_eq!(anomaly.because(&[violation]), None);
    }
}
