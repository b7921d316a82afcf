//! What clients alone can tell: the anomalies that Jepsen's tests of Kafka look for, by their names, in what the
//! applications of a run sent, were told, and read.
//!
//! Nothing of a broker counts here, and nothing is excused: a position that `auto.offset.reset` has moved looks like records
//! that were skipped, for `poll` says nothing of it. So this verdict and that of the checkers may differ, and the report says
//! why ([`Anomaly::because`]).
//!
//! A record is known by the batch that it stands in, and that by its CRC, which covers all but offset and leader epoch: a batch
//! that is written twice is a duplicate.
//!
//! Of records in transactions nobody misses those that were not committed.
//!
//! Left out: duplicates whose producer has numbered them anew.

use super::history::{History, find};
use super::ledger::{Outcome, Send};
use super::transactions::End;
use super::{Checks, Handed, LifeEvent, Violation};
use kafka::command::{Delivery, SendId};
use kafka::coordinator::is_internal;
use kafka::ids::{NodeId, Offset, TopicPartition};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// A kind of anomaly.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Kind {
    /// A record was acknowledged, somebody has read beyond it, and nobody was given it.
    LostWrite,
    /// A record stands at two offsets.
    Duplicate,
    /// A consumer was given records behind others that it was not given.
    PollSkip,
    /// A consumer was given records again, or earlier ones.
    NonmonotonicPoll,
    /// A producer's later record stands before an earlier one.
    NonmonotonicSend,
    /// Two records were read at one offset, or one was read where another was acknowledged.
    InconsistentOffsets,
    /// A record was acknowledged, and no consumer has come to it yet.
    Unseen,
}

impl Kind {
    /// Jepsen's name of it.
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

    /// The properties that say the same from inside, and why it is no violation where none of them is violated.
    fn inside(self) -> (&'static [&'static str], &'static str) {
        match self {
            Kind::LostWrite => (
                &[
                    "acked-durable",
                    "leader-completeness",
                    "consistent-read",
                    "no-silent-gap",
                    "whole-transaction",
                ],
                "a declared loss, or the reader started after it",
            ),
            Kind::Duplicate => (
                &["exactly-once-append", "appended-once"],
                "a producer that is not idempotent may write twice what it sends twice",
            ),
            Kind::PollSkip => {
                (&["no-silent-gap", "reset-for-cause"], "its position was reset, as auto.offset.reset says")
            }
            Kind::NonmonotonicPoll => {
                (&["reset-for-cause", "start-is-told"], "its position was reset, as auto.offset.reset says")
            }
            Kind::NonmonotonicSend => {
                (&["producer-order"], "what is in flight at once may change its order when it is sent again")
            }
            Kind::InconsistentOffsets => {
                (&["offset-unique", "consistent-read", "leader-completeness"], "after a declared loss")
            }
            Kind::Unseen => (&["consumers-arrive", "consumer-progress", "fetch-progress"], "not read yet"),
        }
    }
}

/// What looks wrong to clients.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Anomaly {
    /// What kind.
    pub kind: Kind,
    /// Which records, or where.
    pub about: Vec<String>,
    /// How many of these a loss has brought about.
    pub by_loss: usize,
}

impl Anomaly {
    /// Why the checkers call it no violation, if they do not.
    pub fn because(&self, violations: &[Violation]) -> Option<&'static str> {
        let (properties, why) = self.kind.inside();
        let agrees = violations.iter().any(|violation| properties.contains(&violation.property));
        let why = match (self.kind, self.by_loss) {
            (_, 0) => why,
            (Kind::Unseen, all) if all == self.about.len() => "lost before anybody read it",
            (Kind::Unseen, _) => "not read yet, or lost before anybody read it",
            (Kind::NonmonotonicSend, all) if all == self.about.len() => {
                "what stood behind it was lost, and its offset is used again"
            }
            (Kind::NonmonotonicSend, _) => {
                "what is in flight at once may change its order when it is sent again, and offsets of what was lost are \
                 used again"
            }
            _ => why,
        };
        (!agrees).then_some(why)
    }
}

/// What consumers were given, as far as only the moment tells.
#[derive(Clone, Default, Debug)]
pub(super) struct ClientSide {
    /// Where each consumer stands, since its application or its group last sent it somewhere.
    stands: Arc<BTreeMap<(NodeId, TopicPartition), Offset>>,
    /// How far anybody has read.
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

    pub(super) fn on_life(&mut self, node: NodeId, life: LifeEvent) {
        if life != LifeEvent::DiskDamaged {
            self.forget(node, |_| true);
        }
    }

    /// Offsets in a new topic with the same name are not compared with offsets in the deleted one.
    pub(super) fn topic_is_deleted(&mut self, partition: TopicPartition) {
        Arc::make_mut(&mut self.stands).retain(|(_, of), _| *of != partition);
        Arc::make_mut(&mut self.read_to).remove(&partition);
    }

    fn forget(&mut self, node: NodeId, is_it: impl Fn(&TopicPartition) -> bool) {
        let is_gone = |(by, of): &(NodeId, TopicPartition)| *by == node && is_it(of);
        if self.stands.keys().any(is_gone) {
            Arc::make_mut(&mut self.stands).retain(|key, _| !is_gone(key));
        }
    }

    /// A consumer is told something. `differs`: an offset at which a reader before was given another record.
    pub(super) fn on_delivery(&mut self, node: NodeId, delivery: &Delivery, differs: Option<Offset>) {
        match delivery {
            Delivery::Polled { partition, from, position, batches, .. } => {
                let read_to = Arc::make_mut(&mut self.read_to).entry(*partition).or_insert(*position);
                *read_to = (*read_to).max(*position);
                let stood = Arc::make_mut(&mut self.stands).insert((node, *partition), *position);
                let mut found =
                    |kind, offset| Arc::make_mut(&mut self.found).insert((kind, *partition, offset));
                if let Some(offset) = differs {
                    found(Kind::InconsistentOffsets, offset);
                }
                match stood {
                    Some(stood) if *from > stood => drop(found(Kind::PollSkip, stood)),
                    Some(stood) if *from < stood => drop(found(Kind::NonmonotonicPoll, *from)),
                    _ => {}
                }
                let mut next = *from;
                for batch in batches {
                    if batch.header.base_offset > next {
                        found(Kind::PollSkip, next);
                    }
                    next = next.max(batch.header.next_offset());
                }
            }
            // Where it goes on in what it is given, its group says.
            Delivery::Rebalanced(event) => self.forget(node, |known| event.partitions().contains(known)),
            _ => {}
        }
    }
}

/// What was found of one kind: by where it stands and which send it is, what it is called and whether a loss has brought it about.
type Found = BTreeMap<(Option<SendId>, TopicPartition, Offset), (String, bool)>;

/// What looks wrong to the clients of a run, at its end.
pub fn anomalies(checks: &Checks) -> Vec<Anomaly> {
    let Checks { history, ledger, client_side, .. } = checks;
    let mut all: BTreeMap<Kind, Found> = BTreeMap::new();
    let own = history.partitions().filter(|partition| !is_internal(partition.topic.name()));
    let is_only_one = own.take(2).count() == 1;
    let mut tell = |kind, (partition, offset): (TopicPartition, Offset), send: Option<&Send>, by_loss| {
        let name = match send {
            Some(send) if send.is_named() || is_only_one => send.called_at(offset),
            // Every partition has such an offset.
            Some(_) => format!("{partition} #{offset}"),
            None => format!("{partition} offset {offset}"),
        };
        let found = all.entry(kind).or_default();
        found.insert((send.map(|send| send.id), partition, offset), (name, by_loss));
    };
    for (kind, partition, offset) in client_side.found.iter() {
        tell(*kind, (*partition, *offset), None, false);
    }
    // By CRC, every offset at which a batch was read.
    let mut read: BTreeMap<TopicPartition, BTreeMap<u32, Vec<Offset>>> = BTreeMap::new();
    for partition in client_side.read_to.keys() {
        let by_crc = read.entry(*partition).or_default();
        for one in history.get(*partition).into_iter().flat_map(|ghost| ghost.reads.iter()) {
            by_crc.entry(one.crc).or_default().push(one.base_offset);
        }
        for (crc, offsets) in by_crc.iter().filter(|(_, offsets)| offsets.len() > 1) {
            let sends = offsets.iter().filter_map(|offset| ledger.sent_as(*partition, (*offset, *crc)));
            let sends: Vec<&Send> = sends.collect();
            // An application may send the same thing twice.
            if sends.windows(2).all(|pair| pair[0].id == pair[1].id) {
                tell(Kind::Duplicate, (*partition, offsets[1]), sends.first().copied(), false);
            }
        }
    }
    let mut gone = Gone { history, dropped: BTreeMap::new() };
    let mut last: BTreeMap<(NodeId, TopicPartition, bool), (Offset, &Send)> = BTreeMap::new();
    for send in ledger.sends() {
        let Outcome::Acked(_, Some(offset)) = send.outcome else { continue };
        let mut tell = |kind, named, by_loss| {
            (0..send.sends() as i64)
                .for_each(|more| tell(kind, (send.partition, offset + more), named, by_loss));
        };
        let before = last.entry((send.producer, send.partition, send.is_deleted)).or_insert((offset, send));
        if offset < before.0 {
            tell(Kind::NonmonotonicSend, Some(send), gone.has(before.1));
        }
        if offset >= before.0 {
            *before = (offset, send);
        }
        let (Some(read), false) = (read.get(&send.partition), send.is_deleted) else { continue };
        let transaction = ledger.transactions.of(send.id);
        if transaction.is_some_and(|transaction| transaction.end != End::Committed) {
            continue;
        }
        if is_read(send, read) {
            continue;
        }
        let at_its_place = |(crc, offsets): (&u32, &Vec<Offset>)| {
            send.batch.is_some_and(|own| own.crc != *crc && offsets.contains(&own.base_offset))
        };
        if read.iter().any(at_its_place) {
            tell(Kind::InconsistentOffsets, None, false);
        }
        let is_passed = offset < client_side.read_to[&send.partition];
        tell(if is_passed { Kind::LostWrite } else { Kind::Unseen }, Some(send), gone.has(send));
    }
    let anomaly = |(kind, found): (Kind, Found)| {
        let by_loss = found.values().filter(|(_, by_loss)| *by_loss).count();
        Anomaly { kind, about: found.into_values().map(|(name, _)| name).collect(), by_loss }
    };
    all.into_iter().map(anomaly).collect()
}

/// How many records stand twice in a log, and how many changed their order, as far as clients have noticed. Who is given an offset
/// that a loss has freed has not changed his order.
pub fn duplicates_and_disorder(checks: &Checks) -> (u64, u64) {
    let all = anomalies(checks);
    let count = |kind: Kind| {
        let of_kind = all.iter().filter(|anomaly| anomaly.kind == kind);
        of_kind.map(|anomaly| (anomaly.about.len() - anomaly.by_loss) as u64).sum()
    };
    (count(Kind::Duplicate), count(Kind::NonmonotonicSend))
}

/// Which batches are gone: the leader has them no more, though nobody ordered that; without a leader, some log has dropped them.
struct Gone<'a> {
    history: &'a History,
    dropped: BTreeMap<TopicPartition, BTreeSet<(Offset, u32)>>,
}

impl Gone<'_> {
    fn has(&mut self, send: &Send) -> bool {
        let (Some(batch), Some(ghost)) = (send.batch, self.history.get(send.partition)) else { return false };
        if let Some(leader) = ghost.current_leader().map(|index| &ghost.replicas[index]) {
            return leader.start <= batch.last_offset
                && find(&leader.batches, batch.base_offset) != Some(&batch);
        }
        let dropped = self.dropped.entry(send.partition).or_insert_with(|| {
            ghost.drops.iter().map(|drop| (drop.batch.base_offset, drop.batch.crc)).collect()
        });
        dropped.contains(&(batch.base_offset, batch.crc))
    }
}

/// Whether somebody was given a record. Of one whose batch nobody knows it cannot be said that nobody was.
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
    fn a_position_that_jumps_looks_wrong_unless_the_application_has_asked_for_it() {
        let (reader, partition) = (NodeId(5), TopicPartition::new("t", 0));
        let mut side = ClientSide::default();
        side.on_delivery(reader, &polled(0, 3), None);
        side.on_delivery(reader, &polled(3, 5), None);
        assert_eq!((kinds(&side), side.read_to[&partition]), (vec![], Offset(5)));
        side.on_handed(reader, &Handed::Position(partition));
        side.on_delivery(reader, &polled(9, 10), None);
        side.on_delivery(NodeId(6), &polled(2, 3), None);
        assert_eq!(kinds(&side), [], "it has sought that, and the other one begins");
        side.on_delivery(reader, &polled(8, 9), None);
        assert_eq!(kinds(&side), [Kind::NonmonotonicPoll]);
        side.on_delivery(reader, &polled(11, 12), Some(Offset(11)));
        assert_eq!(kinds(&side), [Kind::PollSkip, Kind::NonmonotonicPoll, Kind::InconsistentOffsets]);
    }

    #[test]
    fn what_the_checkers_say_too_needs_no_explanation() {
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
