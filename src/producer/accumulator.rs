//! Batches that wait to be sent: a queue per partition (`RecordAccumulator`).
//!
//! 1. A new batch goes to the back of its partition's queue.
//! 2. A batch may be *drained* when it is first in its queue, its back-off is over, and its partition is not muted.
//! 3. A batch that is to be sent again goes to the *front*: with several requests in flight, a later batch may have
//!    overtaken it (that is reordering, and without idempotence nothing prevents it; with it, see `sequences.rs`).
//! 4. With one request in flight per connection a partition is muted while a batch of it is in flight, so that nothing
//!    overtakes, also not by way of another broker (KAFKA-3197).
//! 5. A batch that has waited too long *expires*: from 2.1 on `delivery.timeout.ms` after it was created, whether sent or
//!    not (KIP-91); before, `request.timeout.ms` after it was created or, for a retry, after its back-off, and not while
//!    its partition is muted.
//!
//! 6. A new send goes into the last batch of its partition, if that has room. The batch is ready when it is full, when
//!    another batch follows it, when `linger.ms` has passed, or when the producer has no memory left.

use super::batches::{Part, ProducerBatch};
use super::open_batch::{CompressionRatios, OpenBatch, Shape};
use super::partitioner::LastBatch;
use crate::command::{ProducerRecord, SendId};
use crate::config::ProducerConfig;
use crate::ids::TopicPartition;
use crate::log::batch::MessageFormat;
use crate::partition_map::PartitionMap;
use crate::time::{Micros, Time, Timestamp};
use std::collections::VecDeque;

/// The queues.
#[derive(Clone, Debug)]
pub struct Accumulator {
    delivery_timeout: Option<Micros>,
    request_timeout: Micros,
    /// `linger.ms`.
    linger: Micros,
    /// What its batches are like where sends share them.
    shape: Shape,
    pub(super) ratios: CompressionRatios,
    /// Whether an application waits for memory: then no batch waits for more records.
    pub is_exhausted: bool,
    /// Whether a transaction ends: then none waits either.
    pub is_flushing: bool,
    queues: PartitionMap<Queue>,
    /// The partitions whose queue is not empty, in order: no step looks at others.
    filled: Vec<TopicPartition>,
    /// About how much memory the batches take that wait.
    pub held: u64,
    /// The send that was gathered last, and where.
    newest: Option<(SendId, TopicPartition)>,
    /// Where the next drain begins (`turns.rs`); after one that filled its request, the partition that did not fit.
    pub(super) drain_from: Option<TopicPartition>,
}

/// What a batch takes beside its records.
const BATCH: u64 = 400;

fn held_by(batch: &ProducerBatch) -> u64 {
    BATCH + batch.records.size()
}

/// The queue of one partition.
#[derive(Clone, Default, Debug)]
struct Queue {
    batches: VecDeque<ProducerBatch>,
    /// How many of them were sent before.
    retries: usize,
    muted: bool,
}

impl Queue {
    fn pop(&mut self) -> Option<ProducerBatch> {
        let batch = self.batches.pop_front()?;
        self.retries -= usize::from(batch.attempts > 0);
        Some(batch)
    }

    /// The first batch, if it may be sent now.
    fn sendable(&self, now: Time) -> Option<&ProducerBatch> {
        self.batches.front().filter(|batch| !self.muted && batch.not_before <= now)
    }

    /// Until when the first batch waits for more records.
    fn lingers_until(&self, linger: Micros) -> Time {
        let alone = self.batches.front().filter(|_| self.batches.len() == 1);
        let first = alone.filter(|batch| batch.open.as_ref().is_some_and(|open| !open.is_full()));
        first.map_or(Time::ZERO, |batch| batch.created + linger)
    }
}

impl Accumulator {
    /// No batches yet.
    pub fn new(config: &ProducerConfig, format: MessageFormat) -> Accumulator {
        Accumulator {
            delivery_timeout: config.delivery_timeout,
            request_timeout: config.request_timeout,
            linger: config.linger,
            shape: Shape {
                format,
                batch_size: u64::from(config.batch_size),
                compression: config.compression,
            },
            ratios: CompressionRatios::default(),
            is_exhausted: false,
            is_flushing: false,
            queues: PartitionMap::default(),
            filled: Vec::new(),
            held: 0,
            drain_from: None,
            newest: None,
        }
    }

    /// The queue of a partition, into which something is put now.
    fn fill(&mut self, partition: TopicPartition) -> &mut Queue {
        let queue = self.queues.get_or_insert_with(partition, Queue::default);
        if queue.batches.is_empty()
            && let Err(place) = self.filled.binary_search(&partition)
        {
            self.filled.insert(place, partition);
        }
        queue
    }

    /// The queues that are not empty, in order.
    fn filled(&self) -> impl Iterator<Item = (TopicPartition, &Queue)> {
        let queue = |partition: &TopicPartition| Some((*partition, self.queues.get(*partition)?));
        self.filled.iter().filter_map(queue)
    }

    /// Batches were taken out.
    fn forget_empty(&mut self) {
        let queues = &self.queues;
        self.filled.retain(|partition| queues.get(*partition).is_some_and(|queue| !queue.batches.is_empty()));
    }

    /// A new batch, last in its queue.
    pub fn append(&mut self, batch: ProducerBatch) {
        self.held += held_by(&batch);
        let queue = self.fill(batch.partition);
        queue.retries += usize::from(batch.attempts > 0);
        queue.batches.push_back(batch);
    }

    /// The last batch of a partition, and whether this record fits into it.
    pub fn last_batch(
        &self,
        partition: TopicPartition,
        record: &ProducerRecord,
        wall: Timestamp,
    ) -> LastBatch {
        let last = self.queues.get(partition).and_then(|queue| queue.batches.back()?.open.as_deref());
        LastBatch {
            is_open: last.is_some_and(|open| !open.is_full()),
            has_room: last.is_some_and(|open| open.has_room(record, wall)),
        }
    }

    /// Puts a send into the last batch of its partition, and into others as needed. Returns by how many bytes they grew.
    pub fn gather(
        &mut self,
        send: SendId,
        partition: TopicPartition,
        records: Vec<ProducerRecord>,
        (now, wall): (Time, Timestamp),
    ) -> u64 {
        self.fill(partition);
        self.newest = Some((send, partition));
        let (shape, ratios) = (self.shape, &mut self.ratios);
        let queue = self.queues.get_or_insert_with(partition, Queue::default);
        let (mut pieces, mut grown) = (0, 0);
        let count = records.len();
        for (index, record) in records.into_iter().enumerate() {
            let last = queue.batches.back_mut();
            let has_room =
                last.and_then(|last| last.open.as_deref()).is_some_and(|open| open.has_room(&record, wall));
            if !has_room {
                if let Some(last) = queue.batches.back_mut().filter(|last| last.open.is_some()) {
                    ratios.observe(partition.topic, last.close());
                    self.held += last.records.size();
                }
                self.held += BATCH;
                let part = Part { send, piece: (pieces, 0), first: 0 };
                let open = OpenBatch::new(shape, ratios.expected(partition.topic));
                queue.batches.push_back(ProducerBatch::begin(part, partition, open, now));
                pieces += 1;
            }
            let last = queue.batches.back_mut().expect("there is one by now");
            let open = last.open.as_mut().expect("it takes records");
            let (first, before) = (open.count(), if has_room { open.size() } else { 0 });
            open.expect(count - index);
            open.push(record, wall);
            grown += open.size() - before;
            if has_room && pieces == 0 {
                last.others.push(Part { send, piece: (pieces, 0), first });
                pieces += 1;
            }
        }
        for batch in queue.batches.iter_mut().rev().take(pieces as usize) {
            batch.others.last_mut().unwrap_or(&mut batch.part).piece.1 = pieces;
        }
        grown
    }

    /// The batch that ends with a send, if nothing was gathered since and it still takes records.
    pub(super) fn just_gathered(&mut self, send: SendId) -> Option<(TopicPartition, &mut OpenBatch)> {
        let (_, partition) = self.newest.filter(|(newest, _)| *newest == send)?;
        Some((partition, self.queues.get_mut(partition)?.batches.back_mut()?.open.as_deref_mut()?))
    }

    /// A batch that is to be sent again, first in its queue, but for those with a smaller sequence number.
    pub fn reenqueue(&mut self, batch: ProducerBatch) {
        self.held += held_by(&batch);
        let queue = self.fill(batch.partition);
        queue.retries += usize::from(batch.attempts > 0);
        let is_before = |other: &&ProducerBatch| (0..batch.sequence()).contains(&other.sequence());
        let place = queue.batches.iter().take_while(is_before).count();
        queue.batches.insert(place, batch);
    }

    /// Takes everything, in order of partition and age.
    pub fn take_all(&mut self) -> Vec<ProducerBatch> {
        self.held = 0;
        let mut taken = Vec::new();
        for partition in self.filled.drain(..) {
            let queue = self.queues.get_mut(partition).expect("it is filled");
            queue.retries = 0;
            taken.extend(queue.batches.drain(..));
        }
        taken
    }

    /// Takes the batches that were never sent by an idempotent producer, in order of partition and age.
    pub fn take_unnumbered(&mut self) -> Vec<ProducerBatch> {
        let mut taken = Vec::new();
        for partition in &self.filled {
            let queue = self.queues.get_mut(*partition).expect("it is filled");
            let (numbered, others) =
                queue.batches.drain(..).partition::<VecDeque<_>, _>(|batch| batch.identity().is_some());
            queue.batches = numbered;
            taken.extend(others);
        }
        self.held -= taken.iter().map(held_by).sum::<u64>();
        self.forget_empty();
        taken
    }

    /// The batches of a partition that wait to be sent again, to be numbered anew.
    pub fn retries_mut(&mut self, partition: TopicPartition) -> impl Iterator<Item = &mut ProducerBatch> {
        self.queues
            .get_mut(partition)
            .into_iter()
            .flat_map(|queue| queue.batches.iter_mut().filter(|batch| batch.attempts > 0).take(queue.retries))
    }

    /// Whether sends share batches. They always do.
    #[deprecated(since = "0.1.1", note = "sends always share batches")]
    pub fn gathers(&self) -> bool {
        true
    }

    /// The batches in the queue of a partition, oldest first.
    #[deprecated(since = "0.1.1", note = "use `retries`, `first` or `all`")]
    pub fn waiting(&self, partition: TopicPartition) -> impl Iterator<Item = &ProducerBatch> {
        self.queues.get(partition).into_iter().flat_map(|queue| &queue.batches)
    }

    /// The batches in the queue of a partition, oldest first, to be changed.
    #[deprecated(since = "0.1.1", note = "use `retries_mut`")]
    pub fn waiting_mut(&mut self, partition: TopicPartition) -> impl Iterator<Item = &mut ProducerBatch> {
        self.queues.get_mut(partition).into_iter().flat_map(|queue| &mut queue.batches)
    }

    /// While a partition is muted nothing of it is drained.
    pub fn mute(&mut self, partition: TopicPartition, muted: bool) {
        if let Some(queue) = self.queues.get_mut(partition) {
            queue.muted = muted;
        }
    }

    /// The first batch of a partition that waits.
    pub fn first(&self, partition: TopicPartition) -> Option<&ProducerBatch> {
        self.queues.get(partition)?.batches.front()
    }

    /// The batches of a partition that wait to be sent again. They stand first, or nearly so: however many wait behind
    /// them, nobody looks at those.
    pub fn retries(&self, partition: TopicPartition) -> impl Iterator<Item = &ProducerBatch> {
        self.queues
            .get(partition)
            .into_iter()
            .flat_map(|queue| queue.batches.iter().filter(|batch| batch.attempts > 0).take(queue.retries))
    }

    /// How many batches of a partition wait; `None` if it never had one.
    pub fn queue_length(&self, partition: TopicPartition) -> Option<u32> {
        self.queues.get(partition).map(|queue| queue.batches.len() as u32)
    }

    /// All batches that wait.
    pub fn all(&self) -> impl Iterator<Item = &ProducerBatch> {
        self.filled().flat_map(|(_, queue)| &queue.batches)
    }

    /// The partitions that have a batch, whatever it waits for.
    pub fn partitions(&self) -> impl Iterator<Item = TopicPartition> {
        self.filled().map(|(partition, _)| partition)
    }

    /// The partitions that have a batch to be sent now.
    pub fn ready(&self, now: Time) -> impl Iterator<Item = TopicPartition> {
        let linger = if self.is_exhausted || self.is_flushing { Micros::ZERO } else { self.linger };
        self.filled()
            .filter(move |(_, queue)| queue.sendable(now).is_some() && queue.lingers_until(linger) <= now)
            .map(|(partition, _)| partition)
    }

    /// These, and the partitions whose batch only waits for more records.
    pub fn sendable(&self, now: Time) -> impl Iterator<Item = TopicPartition> {
        self.filled().filter(move |(_, queue)| queue.sendable(now).is_some()).map(|(partition, _)| partition)
    }

    /// Takes one batch of each partition that `belongs` and has one that may be sent now, as many as fit into a request of
    /// `max_size` bytes and at least one.
    pub fn drain(
        &mut self,
        now: Time,
        max_size: u64,
        belongs: impl Fn(TopicPartition) -> bool,
    ) -> Vec<ProducerBatch> {
        let mut drained = Vec::new();
        let mut size = 0;
        let mut full_at = None;
        // From where the last one stopped, and round.
        let from = self.drain_from.map_or(0, |from| self.filled.partition_point(|known| *known < from));
        for partition in self.filled[from..].iter().chain(&self.filled[..from]) {
            let Some(queue) = self.queues.get_mut(*partition) else { continue };
            if queue.sendable(now).is_none() || !belongs(*partition) {
                continue;
            }
            let next = queue.batches.front().map_or(0, ProducerBatch::size);
            if size + next > max_size && !drained.is_empty() {
                full_at = Some(*partition);
                break;
            }
            size += next;
            drained.extend(queue.pop().map(|mut batch| {
                self.held -= held_by(&batch);
                self.ratios.observe(partition.topic, batch.close());
                batch
            }));
        }
        if full_at.is_some() {
            self.drain_from = full_at;
        }
        if !drained.is_empty() {
            self.forget_empty();
        }
        drained
    }

    /// Takes the batches that have waited too long, in order of partition and age.
    pub fn expired(&mut self, now: Time) -> Vec<ProducerBatch> {
        let mut expired = Vec::new();
        for partition in &self.filled {
            let queue = self.queues.get_mut(*partition).expect("it is filled");
            while let Some(batch) = queue.batches.front()
                && expires_at(self.delivery_timeout, self.request_timeout, queue.muted, batch) <= now
            {
                expired.extend(queue.pop());
            }
        }
        if !expired.is_empty() {
            self.held -= expired.iter().map(held_by).sum::<u64>();
            self.forget_empty();
        }
        expired
    }

    /// When a batch expires, a back-off ends, or a batch has waited long enough for more records: whichever is first and still
    /// to come.
    pub fn next_event(&self, now: Time) -> Time {
        let first = |queue: &Queue| {
            let Some(batch) = queue.batches.front() else { return Time::NEVER };
            let expires = expires_at(self.delivery_timeout, self.request_timeout, queue.muted, batch);
            let goes = batch.not_before.max(queue.lingers_until(self.linger));
            if goes > now && !queue.muted { expires.min(goes) } else { expires }
        };
        self.filled().map(|(_, queue)| first(queue)).min().unwrap_or(Time::NEVER)
    }
}

/// When a waiting batch expires.
fn expires_at(
    delivery_timeout: Option<Micros>,
    request_timeout: Micros,
    muted: bool,
    batch: &ProducerBatch,
) -> Time {
    match delivery_timeout {
        Some(timeout) => batch.created + timeout,
        None if muted => Time::NEVER,
        None if batch.attempts > 0 => batch.not_before + request_timeout,
        None => batch.created + request_timeout,
    }
}
