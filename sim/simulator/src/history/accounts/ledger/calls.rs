//! Enters each `send()` call and its result into the [`Ledger`], and looks them up.

use super::attempts::ExternalSends;
use super::send::{Order, Outcome, Send, Stored};
use crate::base::facts::Handed;
use crate::base::record_name::RecordName;
use crate::base::spec::{NodeKind, WorldSpec};
use crate::history::accounts::FIRST_EXTERNAL;
use crate::history::accounts::retried_batches::RetriedBatches;
use crate::history::accounts::rewritten_batches::RewrittenBatches;
use crate::history::accounts::transactions::{Transaction, Transactions};
use crate::history::accounts::unanswered::Unanswered;
use crate::history::observation::history::History;
use crate::history::observation::shared_list::SharedList;
use kafka::collections::{SortedMap, SortedSet};
use kafka::command::{Delivery, SendId};
use kafka::config::ProducerConfig;
use kafka::ids::{NodeId, Offset, Topic, TopicPartition};
use kafka::log::partition_log::BatchInfo;
use kafka::messages::produce::{Acks, ProduceRequest};
use kafka::partition_map::PartitionMap;
use kafka::time::{Micros, Time};
use std::collections::BTreeSet;
use std::sync::Arc;

/// To save memory, a new `send()` call shares its parameters (`Order`) with a recent call that has the same ones. This
/// is the number of recent calls to search, about one for each producer.
const LOOKBACK: usize = 8;

/// All `send()` calls of all producers in a run, with their results, ordered by `SendId`.
#[derive(Clone, Default, Debug)]
pub struct Ledger {
    pub(super) sends: SharedList<Send>,
    pub(super) external: ExternalSends,
    /// The `send()` calls that have neither been acknowledged nor failed yet.
    open: Arc<SortedSet<SendId>>,
    /// For each partition, the longest time that a completed `send()` call waited for its acknowledgement or error. If
    /// a call failed before the producer chose a partition, its wait is stored under the topic.
    pub(super) longest: Arc<SortedMap<TopicPartition, Micros>>,
    /// The number of `send()` calls for each topic and first record. A record is identified by its value if that is
    /// short text, and otherwise by its size.
    alike: Arc<SortedMap<(Topic, RecordName), u32>>,
    /// The names of all records of each `send()` call that has several named records.
    pub(super) names: Arc<SortedMap<SendId, Vec<RecordName>>>,
    /// The `acks=0` batches that producers have sent and no leader has appended yet.
    unanswered: Unanswered,
    pub(crate) retried: RetriedBatches,
    pub(crate) rewritten: RewrittenBatches,
    /// For each open `send()` call and each offset with which a broker has acknowledged it: the batch there.
    pub(super) acknowledged: SortedMap<(SendId, Offset), Stored>,
    /// The `send()` calls that were acknowledged with the offset of another batch, each with the CRCs of its own batch.
    pub(super) mistaken: SortedMap<SendId, Vec<u32>>,
    /// The `send()` calls with `acks=0` whose request was still in flight when the run ended.
    under_way: SortedSet<SendId>,
    /// The partitions whose leaders append `acks=0` batches exactly as the producer sent them. The producer receives no
    /// offset for such a batch, but the checkers can find the batch in the log by its CRC.
    keeps_bytes: BTreeSet<TopicPartition>,
    /// For each partition, a map from the offset and CRC of a batch to the acknowledged `send()` call that produced the
    /// batch.
    pub(super) by_batch: PartitionMap<SharedList<(Offset, u32, SendId)>>,
    pub(super) producers: Arc<SortedMap<NodeId, ProducerTerms>>,
    /// The transactions of the run, and the `send()` calls that belong to each.
    pub transactions: Transactions,
    /// Whether the scenario explicitly enables the property `exactly-once-append`. If so, the property is checked for
    /// every producer, not only for idempotent ones.
    pub once_for_all: bool,
    /// Whether the scenario explicitly enables the property `producer-order`, which then applies to every producer.
    pub order_for_all: bool,
}

/// The settings of a producer that determine its guarantees.
#[derive(Copy, Clone, Debug)]
pub(super) struct ProducerTerms {
    acks: Acks,
    keeps_order: bool,
    /// Whether the producer is idempotent.
    is_idempotent: bool,
    /// The producer's `max.block.ms`.
    max_block: Micros,
    /// The producer's `delivery.timeout.ms`, if nothing else limits its retries.
    retries_for: Option<Micros>,
}

impl Ledger {
    pub fn new(spec: &WorldSpec) -> Ledger {
        let mut ledger = Ledger::default();
        for (index, node) in spec.nodes.iter().enumerate() {
            if let NodeKind::Producer(config) = &node.kind {
                ledger.add_producer(NodeId(index as u16), config);
            }
        }
        ledger
    }

    pub(crate) fn add_producer(&mut self, node: NodeId, config: &ProducerConfig) {
        let terms = ProducerTerms {
            acks: config.acks,
            // Kafka documents that without idempotence, retries with several requests in flight may reorder records.
            keeps_order: config.max_in_flight == 1 || config.retries == 0 || config.idempotence,
            is_idempotent: config.idempotence,
            max_block: config.max_block,
            retries_for: config.delivery_timeout.filter(|_| config.retries >= i32::MAX.unsigned_abs()),
        };
        Arc::make_mut(&mut self.producers).insert(node, terms);
        if let Some(id) = &config.transactional_id {
            self.transactions.add_producer(node, id);
        }
    }

    pub fn on_handed(&mut self, producer: NodeId, handed: &Handed, at: Time) {
        self.enter(producer, handed, 1, at);
    }

    /// Stores `count` `send()` calls of one record each as a single [`Send`]. The simulated producer handles these
    /// calls as a group, so they succeed or fail together.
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
        self.transactions.on_handed(producer, handed, at);
        let Handed::Records { send, partition, ref record, count } = *handed else { return };
        let acks = self.producers.get(&producer).map_or(Acks::All, |terms| terms.acks);
        let order = Order { producer, record: record.clone(), count, sends, acks };
        let alike = self.sends.iter().rev().take(LOOKBACK).find(|known| *known.order == order);
        let order = alike.map_or_else(|| Arc::new(order), |known| Arc::clone(&known.order));
        let entry = Send::new(send, partition, at, order);
        Arc::make_mut(&mut self.open).insert(send);
        *Arc::make_mut(&mut self.alike).entry((partition.topic, record.clone())).or_default() += sends as u32;
        // Keep the list of `send()` calls sorted by id. Calls can arrive here out of order, because a busy producer may
        // process its call late.
        match self.sends.last() {
            Some(last) if last.id >= entry.id => {
                let place = self.sends.partition_point(|known| known.id < entry.id);
                assert!(
                    self.sends.get(place).is_none_or(|known| known.id != entry.id),
                    "each `SendId` is used for only one send() call"
                );
                self.sends.insert(place, entry);
            }
            _ => self.sends.push(entry),
        }
    }

    pub fn on_delivery(&mut self, node: NodeId, delivery: &Delivery, at: Time, history: &History) {
        match delivery {
            Delivery::Transaction { call, result } => self.transactions.on_result(node, *call, *result),
            Delivery::Acked { send, partition, base_offset, broker } => {
                if let Some(offset) = *base_offset {
                    self.enter_batches(*send, (*partition, offset), *broker, history);
                }
                self.record_outcome(*send, *partition, Outcome::Acked(at, *base_offset));
            }
            Delivery::Failed { send, partition, error, may_have_been_appended } => {
                let outcome = Outcome::Failed(at, *error, *may_have_been_appended);
                if outcome.is_thrown_after_buffering() {
                    self.transactions.on_send_outside(*send);
                }
                self.record_outcome(*send, *partition, outcome);
            }
            _ => {}
        }
    }

    /// Stores the result that an application has received for a `send()` call.
    pub(super) fn record_outcome(&mut self, send: SendId, partition: TopicPartition, outcome: Outcome) {
        let Some(entry) = self.get_mut(send) else { return };
        entry.partition = partition;
        entry.outcome = outcome;
        // Update the partition's longest wait for the result of a `send()` call. Calls that failed count too.
        let waited = entry.waited(Time::ZERO);
        let longest = Arc::make_mut(&mut self.longest).entry(partition).or_default();
        *longest = waited.max(*longest);
        Arc::make_mut(&mut self.open).remove(&send);
        self.forget_acknowledgements(send);
    }

    /// Starts tracking the batches of a produce request that a producer has sent with `acks=0`.
    pub(crate) fn leaves_unanswered(&mut self, request: &ProduceRequest) {
        self.unanswered.on_request(request);
    }

    /// Handles a `send()` call that the producer has reported as complete without an offset, as it does with `acks=0`.
    pub(crate) fn is_done_unanswered(&mut self, send: SendId, partition: TopicPartition) {
        // Ignore a `send()` call unless it uses `acks=0`. Other calls can also complete without an offset. In some
        // Kafka releases, a broker returns no offset when it acknowledges a duplicate batch (see `forgotten-batch`).
        if self.get(send).is_some_and(|entry| entry.acks != Acks::None) {
            return;
        }
        let records = self.get(send).map_or(1, |entry| entry.count);
        self.unanswered.is_done(send, partition, records);
    }

    /// Returns whether `acks=0` batches have been sent to this partition and not appended yet.
    #[inline]
    pub(crate) fn awaits_appends(&self, partition: TopicPartition) -> bool {
        self.unanswered.waits(partition)
    }

    /// Finds the `send()` calls that produced the batches that a leader has just appended. Only calls with `acks=0`
    /// that have no known batch yet are considered.
    pub(crate) fn on_append<'a>(
        &mut self,
        partition: TopicPartition,
        batches: impl Iterator<Item = &'a BatchInfo>,
    ) {
        for batch in batches {
            for (index, send) in self.unanswered.appended(partition, batch.crc).into_iter().enumerate() {
                let Some(entry) = self.get_mut(send) else { continue };
                match entry.batch {
                    // Store the `send()` call's batch, and clear `is_deleted`, because the batch is in an existing
                    // topic. The flag may have been set if the topic was deleted and created again while the batch was
                    // in flight.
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

    /// Maps a batch in the log to the `send()` call whose records it contains.
    pub(super) fn became(&mut self, partition: TopicPartition, batch: &BatchInfo, send: SendId) {
        let known = self.by_batch.get_or_insert_with(partition, SharedList::default);
        let key = (batch.base_offset, batch.crc);
        let place = known.partition_point(|(offset, crc, _)| (*offset, *crc) < key);
        match known.get(place) {
            // Several `send()` calls share this batch. Keep the batch mapped to the first of them.
            Some((offset, crc, _)) if (*offset, *crc) == key => {}
            _ => known.insert(place, (key.0, key.1, send)),
        }
    }

    /// Called at the end of the run for an `acks=0` produce request that is still in flight. Marks its `send()` calls
    /// as in flight, so that their records do not count as lost.
    pub(crate) fn is_under_way(&mut self, request: &ProduceRequest) {
        self.under_way.extend(self.unanswered.take_under_way(request));
    }

    /// Returns the number of `acks=0` records that were still in flight when the run ended.
    pub fn records_under_way(&self) -> u64 {
        self.sends_under_way().map(|send| send.count as u64).sum()
    }

    /// Returns the `send()` calls with `acks=0` that were still in flight when the run ended, oldest first.
    pub(crate) fn sends_under_way(&self) -> impl Iterator<Item = &Send> {
        self.under_way.iter().filter_map(|send| self.get(*send))
    }

    /// Returns whether a leader of this partition has appended any `acks=0` batch without changing its CRC. The
    /// checkers need an unchanged CRC to find an `acks=0` batch in the log, because the producer receives no offset.
    pub(crate) fn keeps_bytes(&self, partition: TopicPartition) -> bool {
        self.keeps_bytes.contains(&partition)
    }

    /// Returns whether a record sent with `acks=0` was never appended by a leader and is not in flight either.
    pub(crate) fn was_never_appended(&self, send: &Send) -> bool {
        let is_done = send.acks == Acks::None && matches!(send.outcome, Outcome::Acked(_, None));
        is_done && send.batch.is_none() && !self.under_way.contains(&send.id)
    }

    /// Marks the pending `send()` calls of a producer whose process has ended: they will never get a result.
    pub(crate) fn on_end(&mut self, producer: NodeId, now: Time) {
        if !self.is_producer(producer) {
            return;
        }
        self.transactions.on_end(producer);
        let is_left = |send: &SendId| self.get(*send).is_some_and(|send| send.producer == producer);
        let left: Vec<SendId> = self.open.iter().copied().filter(is_left).collect();
        for send in left {
            let send = self.get_mut(send).expect("the send() call was just found");
            (send.is_orphan, send.orphaned_at) = (true, now.min(send.orphaned_at));
        }
    }

    /// Marks the acknowledged records of a partition as deleted, after an operator has deleted its topic.
    pub fn topic_is_deleted(&mut self, partition: TopicPartition) {
        let of_partition =
            |send: &&Send| send.partition == partition && matches!(send.outcome, Outcome::Acked(..));
        let gone: Vec<SendId> = self.sends().filter(of_partition).map(|send| send.id).collect();
        for send in gone {
            self.get_mut(send).expect("the send() call was just found").is_deleted = true;
        }
        self.by_batch.remove(partition);
        self.transactions.topic_is_deleted(partition);
    }

    /// Stores a broker's acknowledgement of a `send()` call to a deleted topic. Marks the call's records as deleted.
    pub(crate) fn acked_by_deleted_topic(
        &mut self,
        send: SendId,
        partition: TopicPartition,
        outcome: Outcome,
    ) {
        self.record_outcome(send, partition, outcome);
        if let Some(entry) = self.get_mut(send) {
            entry.is_deleted = true;
        }
        self.transactions.results_are_deleted(partition.topic);
    }

    fn index(sends: &SharedList<Send>, send: SendId) -> Option<usize> {
        // `send()` calls have consecutive ids, so a call's index in the list of calls is normally its id minus the
        // first id. If some ids are missing from the list, use a binary search instead.
        let is_it = |index: &usize| sends.get(*index).is_some_and(|entry| entry.id == send);
        let near = send.0.checked_sub(sends.get(0)?.id.0)? as usize;
        if let Some(index) = Some(near).filter(is_it) {
            return Some(index);
        }
        let index = sends.partition_point(|entry| entry.id < send);
        sends.get(index).is_some_and(|entry| entry.id == send).then_some(index)
    }

    pub(super) fn get_mut(&mut self, send: SendId) -> Option<&mut Send> {
        let sends = if send < FIRST_EXTERNAL { &mut self.sends } else { &mut self.external.sends };
        sends.get_mut(Ledger::index(sends, send)?)
    }

    /// Returns the `send()` call with this id.
    pub fn get(&self, send: SendId) -> Option<&Send> {
        let sends = if send < FIRST_EXTERNAL { &self.sends } else { &self.external.sends };
        sends.get(Ledger::index(sends, send)?)
    }

    /// Returns the value of the first record of a `send()` call, if that value is short text. Reports use the value as
    /// the record's name.
    pub fn own_name(&self, send: SendId) -> Option<Arc<str>> {
        match &self.get(send)?.record {
            RecordName::Own(name) => Some(Arc::clone(name)),
            RecordName::Tombstone | RecordName::Bytes(_) => None,
        }
    }

    /// Returns the number of `send()` calls so far. A group of calls for which the simulated producer reports a single
    /// result counts as one call.
    pub fn count(&self) -> usize {
        self.sends.len()
    }

    /// Returns whether another `send()` call to the same topic may have sent identical records. Only the first record
    /// of each call is compared: by its value if that is short text, and otherwise by its size.
    pub fn is_sent_alike(&self, send: SendId) -> bool {
        self.get(send).is_none_or(|entry| !self.is_unique(entry.partition.topic, &entry.record))
    }

    /// Returns whether exactly one `send()` call to `topic` has a first record that matches `record`.
    ///
    /// Always returns false for a tombstone. Only the first record of each call is stored, and the other records could
    /// be tombstones too.
    pub(crate) fn is_unique(&self, topic: Topic, record: &RecordName) -> bool {
        *record != RecordName::Tombstone && self.times_sent(topic, record) == 1
    }

    /// Returns the number of `send()` calls to `topic` whose first record matches `record`. A short text value is
    /// matched by its text, and any other value by its size. All tombstones match each other.
    pub fn times_sent(&self, topic: Topic, record: &RecordName) -> u32 {
        self.alike.get(&(topic, record.clone())).copied().unwrap_or_default()
    }

    /// Returns the `send()` calls that have neither been acknowledged nor failed yet, oldest first.
    pub fn open(&self) -> impl Iterator<Item = &Send> {
        self.open.iter().filter_map(|send| self.get(*send))
    }

    /// Returns the longest wait for the result of any `send()` call, and that call's partition. Calls that still wait
    /// at `now` are included.
    pub fn longest_wait_of_all(&self, now: Time) -> Option<(TopicPartition, Micros)> {
        let mut waits = SortedMap::clone(&self.longest);
        for send in self.open() {
            let longest = waits.entry(send.partition).or_default();
            *longest = send.waited(now).max(*longest);
        }
        waits.into_iter().rev().max_by_key(|(_, waited)| *waited)
    }

    /// Returns a copy-on-write snapshot of all recorded `send()` calls, oldest first.
    pub(crate) fn all_sends(&self) -> SharedList<Send> {
        let mut all = self.sends.clone();
        all.extend(self.external.sends.iter().cloned());
        all
    }

    /// Returns all recorded `send()` calls, oldest first. The batches of external clients come last.
    pub fn sends(&self) -> impl Iterator<Item = &Send> {
        self.sends.iter().chain(self.external.sends.iter())
    }

    /// Returns whether `send()` may still block, because `max.block.ms` has not passed since the application called it.
    pub(crate) fn may_block(&self, send: &Send, now: Time) -> bool {
        self.producers.get(&send.producer).is_some_and(|terms| send.waited(now) <= terms.max_block)
    }

    /// Returns whether a producer would still retry a record that it was given when the run started.
    pub(crate) fn still_retries(&self, producer: NodeId, now: Time) -> bool {
        self.producers.get(&producer).is_some_and(|terms| terms.retries_for > Some(now.since(Time::ZERO)))
    }

    /// Returns whether a `send()` call is outside any transaction, or its application knows that one as committed.
    pub(crate) fn is_committed(&self, send: &Send) -> bool {
        self.transactions.of(send.id).is_none_or(Transaction::is_committed)
    }

    pub(crate) fn is_producer(&self, node: NodeId) -> bool {
        self.producers.contains_key(&node)
    }

    pub(crate) fn is_idempotent(&self, producer: NodeId) -> bool {
        self.producers.get(&producer).is_some_and(|terms| terms.is_idempotent)
    }

    /// Returns whether a producer's records must stay in order: either its settings guarantee that, or the scenario
    /// explicitly enables the property `producer-order`.
    pub fn keeps_order(&self, producer: NodeId) -> bool {
        self.producers.get(&producer).is_some_and(|terms| terms.keeps_order || self.order_for_all)
    }

    /// Returns the `send()` call that produced a batch in the log, if that is known.
    pub fn send_of(&self, partition: TopicPartition, batch: &BatchInfo) -> Option<&Send> {
        self.sent_as(partition, (batch.base_offset, batch.crc))
    }

    /// Returns the `send()` call that produced a batch, also if it was acknowledged with the offset of another copy
    /// that a retry has written. Only nearby batches are searched, because most batches without a call have no copy.
    pub(crate) fn send_of_any_copy(&self, partition: TopicPartition, batch: &BatchInfo) -> Option<&Send> {
        const NEARBY: usize = 256;
        self.send_of(partition, batch).or_else(|| {
            let known = self.by_batch.get(partition)?;
            let place = known.partition_point(|(offset, ..)| *offset < batch.base_offset);
            let mut nearby = known.iter_from(place.saturating_sub(NEARBY)).take(2 * NEARBY);
            let (.., send) = nearby.find(|(_, crc, _)| *crc == batch.crc)?;
            self.get(*send)
        })
    }

    /// Returns the `send()` call that produced the batch with this base offset and CRC, like [`Ledger::send_of`].
    pub fn sent_as(&self, partition: TopicPartition, key: (Offset, u32)) -> Option<&Send> {
        let known = self.by_batch.get(partition)?;
        let (offset, crc, send) =
            known.get(known.partition_point(|(offset, crc, _)| (*offset, *crc) < key))?;
        if (*offset, *crc) == key { self.get(*send) } else { None }
    }
}
