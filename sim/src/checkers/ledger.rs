//! The ledger: every send of every producer, what its application was told, and which batch in the log it became.
//!
//! There is this one. Checkers, conditions, stories and metrics ask here what became of a send; so it is kept also where
//! nothing is checked, and then only knows what applications know.
//!
//! A send and a batch find each other when the producer is told the offset: the batch that stands there in the log of the
//! broker that answered. In the message formats before v2, where every record stands for itself, a send finds the entries
//! after it too: as many as it has records, stamped at the same time. Who is told no offset (`acks=0`) finds his batch by
//! what left his producer (`unanswered.rs`).

mod deprecated;

#[allow(deprecated, reason = "a released name")]
pub use deprecated::FirstValue;

use super::Handed;
use super::history::{Committed, Ghost, History, holding};
use super::shared_list::SharedList;
use super::transactions::Transactions;
use super::unanswered::Unanswered;
use crate::record_name::RecordName;
use crate::world::nodes::Nodes;
use crate::world::spec::{NodeKind, WorldSpec};
use kafka::broker::view::Role;
use kafka::command::{ClientError, Delivery, SendId};
use kafka::ids::{BrokerId, LeaderEpoch, NodeId, Offset, Topic, TopicPartition};
use kafka::log::partition_log::BatchInfo;
use kafka::messages::produce::{Acks, ProduceRequest};
use kafka::partition_map::PartitionMap;
use kafka::time::{Micros, Time};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Deref;
use std::sync::Arc;

/// What an application was told of a send.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Outcome {
    /// Nothing yet.
    Open,
    /// It is written: since when, and where (unknown with `acks=0`).
    Acked(Time, Option<Offset>),
    /// It failed; whether it may have been written all the same.
    Failed(Time, ClientError, bool),
}

/// One send. There are as many as a run has records: what many have in common is kept once, and read as if it stood here.
#[derive(Clone, Debug)]
pub struct Send {
    /// The application's handle.
    pub id: SendId,
    /// Where to; unknown as long as only the producer knows which partition it has chosen.
    pub partition: TopicPartition,
    /// When the application sent it.
    pub at: Time,
    /// What it was told.
    pub outcome: Outcome,
    /// The batch it became, or the first entry, once it is known.
    pub batch: Option<BatchInfo>,
    #[expect(clippy::box_collection, reason = "nearly no send has any: then it is one word")]
    rest: Option<Box<Vec<BatchInfo>>>,
    /// Whether it was acknowledged by a topic that is deleted now.
    pub is_deleted: bool,
    /// Whether its producer's process ended before anybody could tell it something.
    pub is_orphan: bool,
    order: Arc<Order>,
}

/// What an application asks of its producer with a send: all of a workload ask the same.
#[derive(PartialEq, Debug)]
pub struct Order {
    /// The producer.
    pub producer: NodeId,
    /// What its first record is called.
    pub record: RecordName,
    /// How many records it has.
    pub count: usize,
    /// For how many sends of the application it stands: one, or one for each record if the producer has put them together.
    sends: usize,
    /// With which acknowledgement.
    pub acks: Acks,
}

/// So many of the last sends are looked at for one with the same order: about one for each producer.
const NEAR: usize = 8;

impl Deref for Send {
    type Target = Order;

    fn deref(&self) -> &Order {
        &self.order
    }
}

impl Send {
    /// What it is called: by its first record.
    pub fn name(&self) -> Arc<str> {
        self.record.text()
    }

    /// For how many sends of its application it stands.
    pub fn sends(&self) -> u64 {
        self.order.sends as u64
    }

    /// The entries after the first, if it became several.
    pub fn rest(&self) -> &[BatchInfo] {
        self.rest.as_deref().map_or(&[], Vec::as_slice)
    }

    /// The batch it became, or the last entry: a log that holds it holds them all.
    #[inline]
    pub fn last_batch(&self) -> Option<BatchInfo> {
        self.rest().last().copied().or(self.batch)
    }

    /// Whether it became this batch, among others.
    pub fn became(&self, batch: &BatchInfo) -> bool {
        self.batch.iter().chain(self.rest()).any(|own| own == batch)
    }

    /// What it is called where it stands: by its name, or its offset.
    pub fn called_at(&self, offset: Offset) -> String {
        if self.is_named() { self.name().to_string() } else { format!("#{offset}") }
    }

    /// Whether its first record has a name.
    pub fn is_named(&self) -> bool {
        self.record.is_named()
    }

    /// How long its application has waited to be told, or had waited when it was.
    pub fn waited(&self, now: Time) -> Micros {
        match self.outcome {
            Outcome::Open => now.since(self.at),
            Outcome::Acked(at, _) | Outcome::Failed(at, ..) => at.since(self.at),
        }
    }
}

/// Names of sends that are asked for one after the other: what only tells a size is made once for many.
#[derive(Default)]
pub(super) struct Names {
    sized: Option<(usize, Arc<str>)>,
}

impl Names {
    /// What a send is called.
    pub(super) fn of(&mut self, send: &Send) -> Arc<str> {
        match (&send.record, &self.sized) {
            (RecordName::Bytes(size), Some((known, name))) if size == known => Arc::clone(name),
            (RecordName::Bytes(size), _) => Arc::clone(&self.sized.insert((*size, send.name())).1),
            _ => send.name(),
        }
    }
}

/// All sends, in the order of their handles.
#[derive(Clone, Default, Debug)]
pub struct Ledger {
    sends: SharedList<Send>,
    /// Those whose applications have not been told yet.
    open: Arc<BTreeSet<SendId>>,
    /// The longest that was waited for each partition by those that were. Who failed before a partition was chosen waited for
    /// the topic.
    longest: Arc<BTreeMap<TopicPartition, Micros>>,
    /// How many sends to a topic have a first record of this name.
    alike: Arc<BTreeMap<(Topic, RecordName), u32>>,
    /// What left producers that wait for no answer.
    unanswered: Unanswered,
    /// Those of them that were under way when the run ended.
    under_way: BTreeSet<SendId>,
    /// Partitions whose leaders append what was sent with `acks=0` as it is, so that it is found by its CRC.
    keeps_bytes: BTreeSet<TopicPartition>,
    /// The sends that were acknowledged, by offset and CRC of their batch.
    by_batch: PartitionMap<SharedList<(Offset, u32, SendId)>>,
    producers: Arc<BTreeMap<NodeId, ProducerTerms>>,
    /// Which of them belong to which transaction.
    pub transactions: Transactions,
    /// Whether `exactly-once-append` was named, and so holds for every producer.
    pub(super) once_for_all: bool,
}

/// What a producer's settings promise its application.
#[derive(Copy, Clone, Debug)]
struct ProducerTerms {
    acks: Acks,
    keeps_order: bool,
    /// Whether it is idempotent.
    numbers: bool,
    /// `max.block.ms`.
    max_block: Micros,
}

impl Ledger {
    pub(super) fn new(spec: &WorldSpec, in_force: &[String]) -> Ledger {
        let order_asked = in_force.iter().any(|name| name == super::producer_order::INFO.name);
        let terms = spec.nodes.iter().enumerate().filter_map(|(index, node)| match &node.kind {
            NodeKind::Producer(config) => {
                // Without idempotence, more than one request in flight and retries may reorder: Kafka says so.
                let keeps_order =
                    order_asked || config.max_in_flight == 1 || config.retries == 0 || config.idempotence;
                let (acks, numbers) = (config.acks, config.idempotence);
                Some((
                    NodeId(index as u16),
                    ProducerTerms { acks, keeps_order, numbers, max_block: config.max_block },
                ))
            }
            _ => None,
        });
        let once_for_all = in_force.iter().any(|name| name == super::exactly_once_append::INFO.name);
        let (producers, transactions) = (Arc::new(terms.collect()), Transactions::new(spec));
        Ledger { producers, transactions, once_for_all, ..Ledger::default() }
    }

    pub(crate) fn on_handed(&mut self, producer: NodeId, handed: &Handed, at: Time) {
        self.enter(producer, handed, 1, at);
    }

    /// A producer has made one send of so many that had a record each.
    pub(crate) fn on_taken(
        &mut self,
        producer: NodeId,
        send: SendId,
        topic: Topic,
        record: RecordName,
        count: usize,
        at: Time,
    ) {
        let partition = TopicPartition { topic, partition: TopicPartition::UNKNOWN };
        self.enter(producer, &Handed::Records { send, partition, record, count }, count, at);
    }

    fn enter(&mut self, producer: NodeId, handed: &Handed, sends: usize, at: Time) {
        self.transactions.on_handed(producer, handed);
        let Handed::Records { send, partition, ref record, count } = *handed else { return };
        let acks = self.producers.get(&producer).map_or(Acks::All, |terms| terms.acks);
        let order = Order { producer, record: record.clone(), count, sends, acks };
        let alike = self.sends.iter().rev().take(NEAR).find(|known| *known.order == order);
        let entry = Send {
            id: send,
            partition,
            at,
            outcome: Outcome::Open,
            batch: None,
            rest: None,
            is_deleted: false,
            is_orphan: false,
            order: alike.map_or_else(|| Arc::new(order), |known| Arc::clone(&known.order)),
        };
        Arc::make_mut(&mut self.open).insert(send);
        *Arc::make_mut(&mut self.alike).entry((partition.topic, record.clone())).or_default() += sends as u32;
        // Handles ascend as they are given out; a busy producer may take its command after a later one elsewhere.
        match self.sends.last() {
            Some(last) if last.id >= entry.id => {
                let place = self.sends.partition_point(|known| known.id < entry.id);
                assert!(
                    self.sends.get(place).is_none_or(|known| known.id != entry.id),
                    "a handle is used once"
                );
                self.sends.insert(place, entry);
            }
            _ => self.sends.push(entry),
        }
    }

    pub(super) fn on_delivery(&mut self, node: NodeId, delivery: &Delivery, at: Time, history: &History) {
        match delivery {
            Delivery::Transaction { call, result } => self.transactions.on_told(node, *call, *result),
            Delivery::Acked { send, partition, base_offset, broker } => {
                let batch = base_offset.and_then(|offset| {
                    let ghost = history.get(*partition)?;
                    let seen = ghost.replica_of(*broker)?;
                    let there = holding(&seen.batches, offset).copied();
                    // A leader tells an idempotent producer also of what its predecessor has appended.
                    // Of several sends in a batch the first is remembered.
                    let shares =
                        |other: &Send| self.get(*send).is_some_and(|own| own.producer == other.producer);
                    let is_free = |batch: &BatchInfo| {
                        let other = self.send_of(*partition, batch);
                        other.is_none_or(|other| other.id == *send || shares(other))
                    };
                    let repeats = seen.role == Role::Leader
                        && self.get(*send).is_some_and(|entry| self.numbers(entry.producer));
                    if let Some(batch) = there.filter(|batch| repeats && is_free(batch)) {
                        return Some(batch);
                    }
                    // An answer may be late: whoever gave it has cut the record by now, and follows another leader's.
                    // Or it takes a record that it has cut for a duplicate, and another send stands there now.
                    let own = there.filter(|batch| !repeats && ghost.has_led(seen.node, batch.epoch));
                    let own = own.or_else(|| ghost.cut_as_leader(seen.node, offset, self.get(*send)?.at));
                    own.or(there).or_else(|| ghost.committed_at(offset).map(|old| old.batch))
                });
                let rest = batch.map_or(Vec::new(), |batch| {
                    self.entries_after(*send, (*partition, batch), *broker, history)
                });
                for batch in batch.iter().chain(&rest) {
                    self.became(*partition, batch, *send);
                }
                self.is_told(*send, *partition, Outcome::Acked(at, *base_offset));
                if let Some(entry) = self.get_mut(*send)
                    && base_offset.is_some()
                {
                    entry.batch = batch;
                    entry.rest = (!rest.is_empty()).then(|| Box::new(rest));
                }
            }
            Delivery::Failed { send, partition, error, may_have_been_appended } => {
                self.is_told(*send, *partition, Outcome::Failed(at, *error, *may_have_been_appended));
            }
            _ => {}
        }
    }

    /// An application is told what became of a send.
    fn is_told(&mut self, send: SendId, partition: TopicPartition, outcome: Outcome) {
        let Some(entry) = self.get_mut(send) else { return };
        entry.partition = partition;
        entry.outcome = outcome;
        // It has waited for as long as it took, whatever came of it.
        let waited = entry.waited(Time::ZERO);
        let longest = Arc::make_mut(&mut self.longest).entry(partition).or_default();
        *longest = waited.max(*longest);
        Arc::make_mut(&mut self.open).remove(&send);
    }

    /// A producer hands over a request that nobody answers.
    pub(crate) fn leaves_unanswered(&mut self, request: &ProduceRequest) {
        self.unanswered.leaves(request);
    }

    /// A producer tells its application that a send is done which nobody answers.
    pub(crate) fn is_done_unanswered(&mut self, send: SendId, partition: TopicPartition) {
        // A duplicate may be answered without an offset (rule `forgotten-batch`).
        if self.get(send).is_some_and(|entry| entry.acks != Acks::None) {
            return;
        }
        let records = self.get(send).map_or(1, |entry| entry.count);
        self.unanswered.is_done(send, partition, records);
    }

    /// Whether sends that nobody answers are on their way to this partition.
    #[inline]
    pub(super) fn awaits_appends(&self, partition: TopicPartition) -> bool {
        self.unanswered.waits(partition)
    }

    /// A leader has appended these batches: sends that nobody answers may have found their place.
    pub(super) fn on_append<'a>(
        &mut self,
        partition: TopicPartition,
        batches: impl Iterator<Item = &'a BatchInfo>,
    ) {
        for batch in batches {
            for (index, send) in self.unanswered.appended(partition, batch.crc).into_iter().enumerate() {
                let Some(entry) = self.get_mut(send) else { continue };
                match entry.batch {
                    // The send may have been in flight while an earlier topic with this name was deleted.
                    None => (entry.batch, entry.is_deleted) = (Some(*batch), false),
                    Some(_) => entry.rest.get_or_insert_default().push(*batch),
                }
                if index == 0 {
                    self.became(partition, batch, send);
                    self.keeps_bytes.insert(partition);
                }
            }
        }
    }

    /// From now on a batch is known as this send.
    fn became(&mut self, partition: TopicPartition, batch: &BatchInfo, send: SendId) {
        let known = self.by_batch.get_or_insert_with(partition, SharedList::default);
        let key = (batch.base_offset, batch.crc);
        let place = known.partition_point(|(offset, crc, _)| (*offset, *crc) < key);
        match known.get(place) {
            // Of several that share a batch the first is remembered.
            Some((offset, crc, _)) if (*offset, *crc) == key => {}
            _ => known.insert(place, (key.0, key.1, send)),
        }
    }

    /// A request is under way at the end of a run: nobody knows what will become of its sends.
    pub(crate) fn is_under_way(&mut self, request: &ProduceRequest) {
        self.under_way.extend(self.unanswered.take_under_way(request));
    }

    /// How many records were sent with `acks=0` and were still under way when the run ended.
    pub fn records_under_way(&self) -> u64 {
        self.under_way.iter().filter_map(|send| self.get(*send)).map(|send| send.count as u64).sum()
    }

    /// Whether a leader of this partition has appended any batch of `acks=0` as it was sent.
    pub(super) fn keeps_bytes(&self, partition: TopicPartition) -> bool {
        self.keeps_bytes.contains(&partition)
    }

    /// Whether a send that nobody answers has gone nowhere: no leader has appended it, and none will.
    pub(super) fn went_nowhere(&self, send: &Send) -> bool {
        let is_done = send.acks == Acks::None && matches!(send.outcome, Outcome::Acked(_, None));
        is_done && send.batch.is_none() && !self.under_way.contains(&send.id)
    }

    /// A process is gone: nobody is left to be told what became of its sends.
    pub(super) fn on_end(&mut self, producer: NodeId) {
        if !self.producers.contains_key(&producer) {
            return;
        }
        self.transactions.on_end(producer);
        let is_left = |send: &SendId| self.get(*send).is_some_and(|send| send.producer == producer);
        let left: Vec<SendId> = self.open.iter().copied().filter(is_left).collect();
        for send in left {
            self.get_mut(send).expect("it was just found").is_orphan = true;
        }
    }

    /// The entries that a send became besides its first.
    fn entries_after(
        &self,
        send: SendId,
        (partition, first): (TopicPartition, BatchInfo),
        broker: BrokerId,
        history: &History,
    ) -> Vec<BatchInfo> {
        let Some(entry) = self.get(send).filter(|entry| entry.count > 1) else { return Vec::new() };
        // A batch of several records holds the whole send, or as much of it as fits.
        if first.last_offset > first.base_offset || first.epoch != LeaderEpoch::NONE {
            return Vec::new();
        }
        let log = history.get(partition).and_then(|ghost| Some(&ghost.replica_of(broker)?.batches));
        let Some(log) = log else { return Vec::new() };
        let after = log.partition_point(|batch| batch.base_offset <= first.base_offset);
        let same = |batch: &&BatchInfo| batch.max_timestamp == first.max_timestamp;
        log.iter_from(after).take(entry.count - 1).take_while(same).copied().collect()
    }

    /// A topic that an operator had deleted is gone: whatever of this partition was acknowledged is gone with it.
    pub(super) fn topic_is_deleted(&mut self, partition: TopicPartition) {
        let of_partition =
            |send: &&Send| send.partition == partition && matches!(send.outcome, Outcome::Acked(..));
        let gone: Vec<SendId> = self.sends.iter().filter(of_partition).map(|send| send.id).collect();
        for send in gone {
            self.get_mut(send).expect("it was just found").is_deleted = true;
        }
        self.by_batch.remove(partition);
        self.transactions.topic_is_deleted(partition);
    }

    /// A leader of a deleted topic has acknowledged a send.
    pub(super) fn acked_by_deleted_topic(
        &mut self,
        send: SendId,
        partition: TopicPartition,
        outcome: Outcome,
    ) {
        self.is_told(send, partition, outcome);
        if let Some(entry) = self.get_mut(send) {
            entry.is_deleted = true;
        }
        self.transactions.results_are_deleted(partition.topic);
    }

    fn index(&self, send: SendId) -> Option<usize> {
        // Handles are given out one after the other: as far as all of them are here, each says where its send stands.
        let is_it = |index: &usize| self.sends.get(*index).is_some_and(|entry| entry.id == send);
        let near = send.0.checked_sub(self.sends.get(0)?.id.0)? as usize;
        if let Some(index) = Some(near).filter(is_it) {
            return Some(index);
        }
        let index = self.sends.partition_point(|entry| entry.id < send);
        self.sends.get(index).is_some_and(|entry| entry.id == send).then_some(index)
    }

    fn get_mut(&mut self, send: SendId) -> Option<&mut Send> {
        let index = self.index(send)?;
        self.sends.get_mut(index)
    }

    /// One send.
    pub fn get(&self, send: SendId) -> Option<&Send> {
        self.sends.get(self.index(send)?)
    }

    /// What the author of a send's first record called it, if it has a name.
    pub fn own_name(&self, send: SendId) -> Option<Arc<str>> {
        match &self.get(send)?.record {
            RecordName::Own(name) => Some(Arc::clone(name)),
            RecordName::Tombstone | RecordName::Bytes(_) => None,
        }
    }

    /// How many sends there are.
    pub fn count(&self) -> usize {
        self.sends.len()
    }

    /// Whether another send to the same topic may have the same bytes: its first record is called the same.
    pub fn is_sent_alike(&self, send: SendId) -> bool {
        self.get(send).is_none_or(|entry| self.times_sent(entry.partition.topic, &entry.record) > 1)
    }

    /// How many sends to a topic have a first record of this name.
    pub fn times_sent(&self, topic: Topic, record: &RecordName) -> u32 {
        self.alike.get(&(topic, record.clone())).copied().unwrap_or_default()
    }

    /// The sends whose applications have not been told yet, oldest first.
    pub fn open(&self) -> impl Iterator<Item = &Send> {
        self.open.iter().filter_map(|send| self.get(*send))
    }

    /// The longest that anybody has waited to be told of a send to this partition, or has been waiting until now.
    pub fn longest_wait(&self, partition: TopicPartition, now: Time) -> Micros {
        let told = self.longest.get(&partition).copied().unwrap_or_default();
        let open = self.open().filter(|send| send.partition == partition);
        open.map(|send| send.waited(now)).fold(told, Micros::max)
    }

    /// The longest wait of all, and of which partition.
    pub fn longest_wait_of_all(&self, now: Time) -> Option<(TopicPartition, Micros)> {
        let mut waits = BTreeMap::clone(&self.longest);
        for send in self.open() {
            let longest = waits.entry(send.partition).or_default();
            *longest = send.waited(now).max(*longest);
        }
        waits.into_iter().rev().max_by_key(|(_, waited)| *waited)
    }

    /// All sends, oldest first, to be kept: they are shared until one of them changes.
    pub(super) fn all_sends(&self) -> SharedList<Send> {
        self.sends.clone()
    }

    /// All sends, oldest first.
    pub fn sends(&self) -> impl Iterator<Item = &Send> {
        self.sends.iter()
    }

    /// Whether `send()` may still block: `max.block.ms` has not passed since the application called it.
    pub(super) fn may_block(&self, send: &Send, now: Time) -> bool {
        self.producers.get(&send.producer).is_some_and(|terms| send.waited(now) <= terms.max_block)
    }

    pub(super) fn numbers(&self, producer: NodeId) -> bool {
        self.producers.get(&producer).is_some_and(|terms| terms.numbers)
    }

    /// Whether a producer's settings promise that its records keep their order.
    pub fn keeps_order(&self, producer: NodeId) -> bool {
        self.producers.get(&producer).is_some_and(|terms| terms.keeps_order)
    }

    /// The send that became a batch, if its application was told.
    pub fn send_of(&self, partition: TopicPartition, batch: &BatchInfo) -> Option<&Send> {
        self.sent_as(partition, (batch.base_offset, batch.crc))
    }

    /// The same by the batch's offset and CRC.
    pub fn sent_as(&self, partition: TopicPartition, key: (Offset, u32)) -> Option<&Send> {
        let known = self.by_batch.get(partition)?;
        let (offset, crc, send) =
            known.get(known.partition_point(|(offset, crc, _)| (*offset, *crc) < key))?;
        if (*offset, *crc) == key { self.get(*send) } else { None }
    }

    /// What a batch is called: its first value, or where it stands.
    pub fn name(&self, partition: TopicPartition, batch: &BatchInfo) -> String {
        match self.send_of(partition, batch) {
            Some(send) => match send.rest().iter().position(|own| own == batch) {
                Some(index) => format!("record {} sent with {}", index + 2, send.name()),
                None => send.called_at(batch.base_offset),
            },
            None => format!("the record at offset {}", batch.base_offset),
        }
    }

    /// What was promised about a committed batch, and when; a sentence goes on.
    pub fn promise(&self, ghost: &Ghost, committed: &Committed, nodes: &Nodes) -> String {
        let batch = &committed.batch;
        let place = format!("{} offset {}", ghost.partition, batch.base_offset);
        match self.send_of(ghost.partition, batch).map(|send| (send, &send.outcome)) {
            Some((send, Outcome::Acked(at, _))) => format!(
                "{} ({place}), acked at {} ms with acks={}",
                self.name(ghost.partition, batch),
                at.millis(),
                acks_name(send.acks)
            ),
            _ => format!(
                "{} ({place}), committed at {} ms by the high watermark of {}",
                self.name(ghost.partition, batch),
                committed.at.millis(),
                nodes.name(committed.by)
            ),
        }
    }
}

/// `acks` as it is set.
pub fn acks_name(acks: Acks) -> &'static str {
    match acks {
        Acks::None => "0",
        Acks::Leader => "1",
        Acks::All => "all",
    }
}

/// A value as a name, or its size.
pub fn name_of(value: &[u8]) -> Arc<str> {
    RecordName::of(Some(value)).text()
}
