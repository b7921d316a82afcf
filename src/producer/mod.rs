//! A producer (`KafkaProducer`): collects the records of an application's `send()` calls into batches, and sends them
//! to the partition leaders.
//!
//! 1. A `send()` call for an unknown topic waits for metadata, for up to `max.block.ms` ([`Producer`]). The
//!    application's later calls wait behind it (`application`).
//! 2. If the call names no partition, the [`partitioner`] chooses one. The records are appended to one or more
//!    [`batches`], which wait in the queue of their partition ([`accumulator`]). Each batch uses `batch.size` bytes of
//!    `buffer.memory`, or its own size if that is larger, until it completes. If too little memory is free, `send()`
//!    blocks for up to `max.block.ms`, and later calls wait too. A record that is larger than `buffer.memory` or
//!    `max.request.size` is rejected.
//! 3. The sender sends the ready batches and handles the responses (`sender`). A batch is acknowledged, is retried, or
//!    fails.
//! 4. The application gets one result per call (`sends`). A failure also says whether the records may be in the log
//!    ([`outcome`]).
//!
//! With idempotence, the default from 3.0.1 on, batches have sequence numbers, so that none is appended twice
//! (`sequences`).
//!
//! A producer with a `transactional.id` has transactions (`transaction_manager`).
//!
//! A producer that is closed sends its remaining batches and exits (`closing`).

pub mod accumulator;
mod application;
pub mod batches;
#[cfg(test)]
mod batching_tests;
mod closing;
mod drain_order;
mod links;
mod many_sends;
pub mod open_batch;
pub mod outcome;
pub mod partitioner;
mod sender;
mod sends;
mod sequences;
#[cfg(test)]
mod sequences_tests;
mod split;
#[cfg(test)]
mod tests;
mod timers;
mod transaction_manager;

use crate::client::{Awaited, ClientSettings, ExponentialBackoff, NetworkClient, Obstacle, Wakeups};
use crate::command::{ClientError, Delivery, NodeCommand, ProducerRecord, SendId, TransactionCommand};
use crate::config::ProducerConfig;
use crate::endpoint::Endpoint;
use crate::era::Era;
use crate::error::ErrorCode;
use crate::ids::{BrokerId, CallId, NodeId, TopicPartition};
use crate::link::{self, Deadlines, Key};
use crate::log::batch::MessageFormat;
use crate::messages::produce::CARRIES_V2;
use crate::messages::{ApiKey, Response};
use crate::node::{ChannelEvent, Effect, Env, Input, Node};
use crate::note::{ClientNote, Note};
use crate::phases::Phase;
use crate::rules::client::empty_batch_size::EmptyBatchSize;
use crate::rules::client::new_partition::NewPartition;
use crate::rules::planted::Planted;
use crate::time::{Micros, Time, Timestamp};
use accumulator::Accumulator;
use application::Call;
use batches::{ProducerBatch, is_larger_than, record_size_at_most};
use drain_order::DrainOrder;
use partitioner::Partitioner;
use sender::InFlightProduce;
use sends::Sends;
use sequences::Sequences;
use std::collections::VecDeque;
use transaction_manager::Transactions;

/// A story tells that `send()` has blocked for at least this long.
const LONG_BLOCK: Micros = Micros(1_000_000);

/// A simulated process that runs one Kafka producer.
#[derive(Clone, Debug)]
pub struct Producer {
    config: ProducerConfig,
    retry: ExponentialBackoff,
    /// The message format of the producer's release.
    format: MessageFormat,
    /// Whether the producer's release has a Produce version that supports message format v2.
    speaks_v2: bool,
    /// The bug, if any, that is deliberately injected into this producer to test that the simulator detects the bug.
    planted: Planted,
    new_partition: NewPartition,
    empty_batch_size: EmptyBatchSize,
    /// Whether the application is stuck forever in `send()`, which happens with `batch.size=0` in some Kafka releases.
    hangs: bool,
    /// Whether the sender thread is alive.
    has_sender: bool,
    /// Whether the application has called `close()`.
    is_closing: bool,
    client: NetworkClient,
    accumulator: Accumulator,
    partitioner: Partitioner,
    /// The calls that the application's thread has not reached yet, oldest first.
    queued_calls: VecDeque<Call>,
    /// The last `send()` call that has reached the producer.
    latest_send: Option<SendId>,
    /// The `send()` calls that are waiting for metadata or for buffer memory, oldest first. There is at most one for
    /// each thread.
    blocked: VecDeque<BlockedSend>,
    /// The approximate memory use of the records of the blocked and the queued `send()` calls, in bytes.
    held_by_blocked: u64,
    /// An upper bound of how much of `buffer.memory` is in use. It is exact while a `send()` call waits for memory.
    memory_in_use: u64,
    /// Whether the last `send()` call that needed buffer memory found none. Kept only to report a change.
    is_buffer_full: bool,
    in_flight: Vec<InFlightProduce>,
    /// The earliest time at which an in-flight batch expires.
    in_flight_expires: Time,
    sends: Sends,
    drain_order: DrainOrder,
    /// The producer id and sequence numbers, if the producer is idempotent.
    sequences: Option<Box<Sequences>>,
    /// The transaction state, if the producer has a `transactional.id`.
    transactions: Option<Box<Transactions>>,
    /// Whether the producer's release supports transactions.
    knows_transactions: bool,
    wakeups: Wakeups,
    /// The partition leaders to which the sender is about to send Produce requests. The list is kept in a field only to
    /// avoid allocating it on every iteration of the sender loop.
    leaders: Vec<(NodeId, BrokerId)>,
}

/// A `send()` call that is waiting for metadata (`KafkaProducer.waitOnMetadata`) or for buffer memory.
#[derive(Clone, Debug)]
struct BlockedSend {
    send: SendId,
    partition: TopicPartition,
    records: Vec<ProducerRecord>,
    /// The timestamp that the application has given the records, if any.
    timestamp: Option<Timestamp>,
    /// When the application's thread made the call.
    called_at: Time,
    /// The version of the producer's cached metadata when the `send()` call started to wait. A higher version shows
    /// that the metadata has been updated since.
    since: u64,
    /// Whether the `send()` call is waiting for buffer memory. Used to report the wait only once.
    waits_for_memory: bool,
}

impl Producer {
    /// Reschedules the producer's next periodic metadata refresh, so that the simulated clients do not all refresh at
    /// the same time. The callback `phase` returns how much of the refresh interval to treat as already elapsed.
    pub fn shift_phases(&mut self, now: Time, phase: Phase<'_>) {
        self.client.metadata.shift_phases(now, phase);
    }

    /// Creates a producer that initially knows the `bootstrap` brokers (`bootstrap.servers`).
    pub fn new(config: ProducerConfig, era: Era, bootstrap: Vec<Endpoint>) -> Producer {
        let settings =
            ClientSettings { max_in_flight: config.max_in_flight as usize, ..ClientSettings::from(&config) };
        let mut client = NetworkClient::new(era.clone(), settings.by_rules(&era.rules), bootstrap);
        client.metadata.creates_topics = config.allow_auto_create_topics;
        client.set_rebootstrap_trigger(config.rebootstrap_trigger);
        client.set_max_idle(config.connections_max_idle);
        client.metadata.expire_idle_topics(era.rules.idle_topic, config.metadata_max_idle);
        // Make a non-transactional producer avoid its bootstrap connection for Metadata requests when it has another
        // connection. A transactional producer keeps using the bootstrap connection. In Kafka it could switch to its
        // connection to the transaction coordinator, but the simulated producer cannot send Metadata requests over that
        // connection.
        if config.transactional_id.is_none() {
            client.distinguish_bootstrap_connections();
        }
        Producer {
            retry: settings.retry,
            format: MessageFormat::of(&era),
            speaks_v2: ApiKey::Produce.newest_version(era.release).is_some_and(|newest| newest >= CARRIES_V2),
            planted: era.rules.planted,
            new_partition: era.rules.new_partition,
            empty_batch_size: era.rules.empty_batch_size,
            hangs: false,
            has_sender: true,
            is_closing: false,
            sequences: Sequences::new(&config, &era),
            transactions: Transactions::new(&config, &era),
            knows_transactions: transaction_manager::has_transactions(&era),
            partitioner: Partitioner::new(&config, &era),
            accumulator: Accumulator::of_release(&config, &era),
            client,
            queued_calls: VecDeque::new(),
            latest_send: None,
            blocked: VecDeque::new(),
            held_by_blocked: 0,
            memory_in_use: 0,
            is_buffer_full: false,
            in_flight: Vec::new(),
            in_flight_expires: Time::NEVER,
            sends: Sends::default(),
            drain_order: DrainOrder::default(),
            wakeups: Wakeups::none(),
            leaders: Vec::new(),
            config,
        }
    }

    /// Sets the user as which the producer logs in on each new connection.
    pub fn log_in_as(&mut self, user: Option<std::sync::Arc<str>>) {
        self.client.log_in_as(user);
    }

    /// Returns the brokers of the last Metadata response, or `bootstrap.servers` before the first response.
    pub fn known_brokers(&self) -> &[NodeId] {
        self.client.metadata.nodes()
    }

    /// Returns what the producer is waiting for. The simulator prints this to explain why the producer makes no
    /// progress.
    pub fn awaits(&self) -> Vec<Awaited> {
        let answer = |(from, call)| {
            let sent = self.in_flight.iter().find(|sent| sent.call() == call);
            let written = sent.and_then(|sent| sent.batches().next()).map(|batch| batch.partition);
            Awaited::Answer { from, call, written }
        };
        let mut all: Vec<Awaited> = self.client.unanswered().map(answer).collect();
        all.extend(self.client.silent().map(Awaited::Versions));
        all.extend(self.accumulator.partitions().filter_map(|partition| self.client.awaits(partition)));
        let unknown = self.blocked.front().filter(|blocked| !blocked.waits_for_memory);
        let topic = unknown.map(|blocked| blocked.partition.topic);
        all.extend(
            topic
                .filter(|topic| self.client.metadata.partition_count(*topic).is_none())
                .map(Awaited::Metadata),
        );
        all.extend(self.looks_for_coordinator().then_some(Awaited::Coordinator));
        all
    }

    /// Returns what else delays the producer at the time `now`.
    pub fn obstacles(&self, now: Time) -> Vec<Obstacle> {
        let needs_id = self.sequences.is_some() && self.identity().is_none();
        let request = self.pending_coordinator_request();
        let id = (needs_id && (self.has_batches() || request.is_some())).then_some(Obstacle::ProducerId);
        self.client.throttles(now).chain(id).chain(request).collect()
    }

    /// Returns the producer's connections.
    pub fn network_client(&self) -> &NetworkClient {
        &self.client
    }

    /// Returns the producer's settings.
    pub fn config(&self) -> &ProducerConfig {
        &self.config
    }

    /// Returns the producer's view of the cluster.
    pub fn metadata(&self) -> &crate::client::Metadata {
        &self.client.metadata
    }

    /// Returns a partition's batches that have been sent but are not complete, each with its number of attempts.
    pub fn unfinished(&self, partition: TopicPartition) -> impl Iterator<Item = (&ProducerBatch, u32)> {
        let sent = self.in_flight.iter().flat_map(InFlightProduce::batches).map(|batch| (batch, 1));
        let waiting = self.accumulator.retries(partition).map(|batch| (batch, 0));
        let all = sent.chain(waiting).filter(move |(batch, _)| batch.partition == partition);
        all.map(|(batch, now)| (batch, batch.attempts + now))
    }

    /// Returns the batches in flight that have been sent before.
    pub fn retries_in_flight(&self) -> impl Iterator<Item = &ProducerBatch> {
        self.in_flight.iter().flat_map(InFlightProduce::batches).filter(|batch| batch.attempts > 0)
    }

    /// Returns the batches of the Produce request with this id, if the producer still waits for its response.
    pub fn batches_in_request(&self, call: CallId) -> impl Iterator<Item = &ProducerBatch> {
        self.in_flight.iter().filter(move |request| request.call() == call).flat_map(InFlightProduce::batches)
    }

    /// Returns the `send()` calls whose records are in unfinished batches, each with the partition of such a batch.
    pub fn partitions_of_sends(&self) -> impl Iterator<Item = (SendId, TopicPartition)> {
        let batches = self.in_flight.iter().flat_map(InFlightProduce::batches).chain(self.accumulator.all());
        batches.flat_map(|batch| batch.parts().map(|part| (part.send, batch.partition)))
    }

    /// Returns the approximate memory use of the records that are waiting to be sent, in bytes.
    pub fn held(&self) -> u64 {
        self.accumulator.held + self.held_by_blocked
    }

    /// Returns whether the application is blocked in `send()`, for example because `buffer.memory` is full.
    pub fn is_blocked(&self) -> bool {
        self.hangs || !self.blocked.is_empty()
    }

    /// Whether any batch is still queued or in flight.
    fn has_batches(&self) -> bool {
        self.accumulator.all().next().is_some()
            || self.in_flight.iter().any(|request| request.batches().next().is_some())
    }

    /// Handles the application's call to `send()`. A `timestamp` is only written into the batch. The producer measures
    /// its timeouts with its own clock.
    fn on_send(
        &mut self,
        send: SendId,
        partition: TopicPartition,
        records: Vec<ProducerRecord>,
        timestamp: Option<Timestamp>,
        env: &mut Env<'_>,
    ) {
        assert!(!records.is_empty(), "a send must contain at least one record");
        if self.is_closing {
            link::because(|| Key::Application);
            let (error, may_have_been_appended) = (ClientError::IllegalState, false);
            return env.push(Effect::Deliver(Delivery::Failed {
                send,
                partition,
                error,
                may_have_been_appended,
            }));
        }
        let most = self.largest_record();
        if records.iter().any(|record| is_larger_than(most, record, self.format)) {
            self.report_oversized_record(|limit| {
                records.iter().any(|it| is_larger_than(limit, it, self.format))
            });
            let error = ClientError::Kafka(ErrorCode::MESSAGE_TOO_LARGE);
            let may_have_been_appended = false;
            env.push(Effect::Deliver(Delivery::Failed { send, partition, error, may_have_been_appended }));
            return self.on_refused_send(error, env);
        }
        if self.never_returns(partition, &records) {
            self.hangs = true;
            link::limited_by(links::empty_batches);
            return env.note(|| Note::Client(ClientNote::SendHangs { send }));
        }
        self.client.metadata.use_topic(partition.topic, env.now);
        self.held_by_blocked += size_at_most(&records);
        let (called_at, waits_for_memory) = (env.now, false);
        let since = self.client.metadata.version();
        let blocked = BlockedSend { send, partition, records, timestamp, called_at, since, waits_for_memory };
        self.blocked.push_back(blocked);
    }

    /// Returns the record size, in bytes, above which `send()` rejects a record
    /// (`KafkaProducer.ensureValidRecordSize`).
    fn largest_record(&self) -> u64 {
        u64::from(self.config.max_request_size).min(self.config.buffer_memory.unwrap_or(u64::MAX))
    }

    /// Returns whether `send()` would hang forever for these records. Some Kafka releases loop forever while choosing a
    /// partition if `batch.size` is 0 (rule `empty-batch-size`).
    fn never_returns(&self, to: TopicPartition, records: &[ProducerRecord]) -> bool {
        let hangs = self.empty_batch_size.never_returns(self.config.batch_size);
        hangs && self.config.partitioner.is_none() && self.partitioner.is_free(to, records[0].key.as_deref())
    }

    /// Retries the `send()` calls that are waiting for metadata or buffer memory. If the wait is over, a call appends
    /// its records to a batch. If the call has timed out, it fails.
    fn admit(&mut self, env: &mut Env<'_>) {
        let version = self.client.metadata.version();
        let (mut place, mut is_full) = (0, false);
        while let Some(blocked) = self.blocked.get(place) {
            let BlockedSend { send, partition, since, timestamp, called_at, .. } = *blocked;
            let timestamp = timestamp.unwrap_or(env.wall);
            let mut gives_up_at = called_at + self.config.max_block;
            let known_count = self.client.metadata.partition_count(partition.topic);
            let count = known_count.filter(|count| partition.partition < *count);
            let throws =
                known_count.is_some() && count.is_none() && self.new_partition.gives_up(version > since);
            // Only a call that waits for metadata sees a refused login. The sender retries the batches silently.
            let fatal = if count.is_none() { self.client.take_fatal_error() } else { None };
            let refusal = fatal.or(self.client.metadata.refusal(partition.topic).filter(|_| version > since));
            if throws || refusal.is_some() {
                gives_up_at = env.now;
            }
            is_full = is_full || count.is_some() && !self.has_memory_for(place, timestamp);
            if count.is_some() && std::mem::replace(&mut self.is_buffer_full, is_full) != is_full {
                link::changed(|| Key::Buffer);
            }
            let goes = count.filter(|_| !is_full);
            if goes.is_none() && fatal.is_none() {
                link::because(|| if count.is_none() { Key::Topic(partition.topic) } else { Key::Buffer });
                if count.is_some() {
                    self.report_full_buffer();
                }
            }
            if goes.is_none() && gives_up_at > env.now {
                if count.is_none() {
                    self.client.metadata.use_topic(partition.topic, env.now);
                    self.client.metadata.request_update();
                } else if !std::mem::replace(&mut self.blocked[place].waits_for_memory, true) {
                    env.note(|| Note::Client(ClientNote::BufferFull { send }));
                }
                place += 1;
                continue;
            }
            let blocked =
                self.blocked.remove(place).expect("the loop condition found a blocked send at this index");
            let (lasted, queued) = (env.now.since(called_at), self.queued_calls.len());
            if lasted >= LONG_BLOCK {
                env.note(|| Note::Client(ClientNote::SendReturns { lasted, queued }));
            }
            let records = blocked.records;
            self.held_by_blocked -= size_at_most(&records);
            if let Some(count) = goes {
                let had_to = !self.partitioner.is_free(partition, records[0].key.as_deref());
                let partition = self.place(partition, &records[0], timestamp, count, env);
                self.append(send, partition, records, timestamp, had_to, env);
            } else {
                let error = match refusal {
                    Some(error) => ClientError::Kafka(error),
                    None if throws => ClientError::NoSuchPartition,
                    None => {
                        link::limited_by(|| links::max_block(self.config.max_block));
                        ClientError::TimedOut
                    }
                };
                let may_have_been_appended = false;
                env.push(Effect::Deliver(Delivery::Failed {
                    send,
                    partition,
                    error,
                    may_have_been_appended,
                }));
                self.on_refused_send(error, env);
            }
        }
        self.accumulator.is_exhausted = is_full && !self.blocked.is_empty();
    }

    /// Appends the records of a `send()` call to their partition's queue. In the simulator, one call can carry several
    /// records. `had_to` is true if the application chose the partition, explicitly or through the record key.
    fn append(
        &mut self,
        send: SendId,
        partition: TopicPartition,
        records: Vec<ProducerRecord>,
        timestamp: Timestamp,
        had_to: bool,
        env: &mut Env<'_>,
    ) {
        if let Some(error) = self.refuses_send().or_else(|| self.fatal_denial().map(ClientError::Because)) {
            link::because(|| Key::Producer);
            let is_buffered = self.buffers_thrown_send(env);
            env.push(Effect::Deliver(Delivery::Failed {
                send,
                partition,
                error,
                may_have_been_appended: is_buffered,
            }));
            if !is_buffered {
                return;
            }
            self.sends.on_thrown(send);
        } else {
            self.add_to_transaction(partition);
        }
        let before = self.accumulator.last_batch(partition, &records[0], timestamp).has_room;
        let is_one_record = records.len() == 1;
        let size = self.accumulator.gather(send, partition, records, (env.now, timestamp));
        if !is_one_record {
            self.memory_in_use = self.count_memory();
        } else if !before {
            self.memory_in_use += size.max(u64::from(self.config.batch_size));
        }
        self.partitioner.appended(partition, had_to, size, !before);
    }

    /// Returns the partition for a `send()` call. If the application has specified a partition in `to`, that partition
    /// is used. Otherwise the partitioner chooses one.
    fn place(
        &mut self,
        to: TopicPartition,
        first: &ProducerRecord,
        timestamp: Timestamp,
        count: i32,
        env: &mut Env<'_>,
    ) -> TopicPartition {
        if to.is_known() {
            return to;
        }
        let (metadata, accumulator) = (&self.client.metadata, &self.accumulator);
        let queue = |partition| {
            let of = TopicPartition { partition, ..to };
            metadata.leader(of).map(|_| (partition, accumulator.queue_length(of)))
        };
        let queues = || (0..count).filter_map(queue).collect();
        let last_batch =
            |partition| accumulator.last_batch(TopicPartition { partition, ..to }, first, timestamp);
        let key = first.key.as_deref();
        let partition = self.partitioner.choose((to.topic, count), key, queues, last_batch, env.entropy);
        TopicPartition { partition, ..to }
    }

    /// Returns whether `buffer.memory` has room for the records of the blocked `send()` call at index `place`.
    ///
    /// In the simulator, one call can carry several records, which together may exceed `buffer.memory`. For such a
    /// call, this method returns true once the buffer is empty.
    fn has_memory_for(&mut self, place: usize, timestamp: Timestamp) -> bool {
        let Some(memory) = self.config.buffer_memory else { return true };
        let BlockedSend { partition, records, .. } = &self.blocked[place];
        if records.len() == 1 && self.accumulator.last_batch(*partition, &records[0], timestamp).has_room {
            return true;
        }
        let needed = size_at_most(records).max(u64::from(self.config.batch_size));
        if self.memory_in_use + needed > memory {
            self.memory_in_use = self.count_memory();
        }
        self.memory_in_use == 0 || self.memory_in_use + needed <= memory
    }

    /// Returns whether a `send()` call that is waiting for buffer memory should try again. This is the case if
    /// completed batches have freed memory since the call last tried.
    fn has_released_memory(&self) -> bool {
        self.accumulator.is_exhausted && self.count_memory() < self.memory_in_use
    }

    /// How much of `buffer.memory` the unfinished batches use.
    fn count_memory(&self) -> u64 {
        let batch_size = u64::from(self.config.batch_size);
        let in_flight = self.in_flight.iter().flat_map(InFlightProduce::batches);
        in_flight.map(|batch| batch.size().max(batch_size)).sum::<u64>() + self.accumulator.buffer_memory()
    }

    /// Passes a network event to the producer's `NetworkClient`. If the event is a response to a request, returns that
    /// response.
    fn on_network_input(&mut self, input: Input, env: &mut Env<'_>) -> Option<(CallId, Response)> {
        if let (Some(transactions), Input::Channel { event, .. }) = (&mut self.transactions, &input)
            && let ChannelEvent::Connected { transaction_version, .. } = event
        {
            transactions.on_connected(*transaction_version);
        }
        let response = self.client.handle(input, env);
        match self.client.take_refused_login() {
            Some(route) if self.transactions.is_some() => self.on_refused_login(route, env),
            Some(_) => self.abandon_producer_id(),
            None => {}
        }
        response
    }

    /// Runs the sender loop until it can neither unblock a `send()` call nor advance `close()`.
    fn end_step(&mut self, env: &mut Env<'_>) {
        self.run(env);
        while self.has_released_memory() || self.is_in_close() && self.continue_closing(env) {
            self.run(env);
        }
    }

    /// Runs one iteration of the sender loop (`Sender.runOnce`), and arms the producer's timers.
    fn run(&mut self, env: &mut Env<'_>) {
        let mut wakeups = Wakeups::none();
        if !self.has_sender {
            self.continue_sends(env);
            self.blocked_send_deadlines(&mut wakeups);
            self.wakeups = wakeups;
            return;
        }
        if self.client.metadata.has_failed() {
            self.connect_to_leaders(env);
        }
        self.client.poll(env);
        while let Some((call, timed_out)) = self.client.next_loss() {
            if self.transactions.as_ref().is_some_and(|transactions| transactions.is_waiting_for(call)) {
                self.on_coordinator_lost();
                continue;
            }
            match &self.sequences {
                Some(sequences) if sequences.is_waiting_for(call) => self.on_producer_id(None, env),
                _ => self.on_produce_lost(call, timed_out, env),
            }
        }
        self.continue_sends(env);
        let was_waiting = self.awaits_prerequisite(env.now);
        if !was_waiting {
            self.expire(env);
        }
        self.client.maybe_update_metadata(env);
        let mut may_send = self.run_transactions(env);
        if was_waiting && !self.awaits_prerequisite(env.now) {
            self.expire(env);
            may_send = self.run_transactions(env);
        }
        match may_send {
            Ok(()) => {
                self.accumulator.is_flushing |= self.is_in_close();
                if self.accumulator.is_in_flush {
                    self.accumulator.is_in_flush = self.has_batches() || !self.blocked.is_empty();
                }
                self.send_ready(&mut wakeups, env);
            }
            Err(pause) => self.pause_deadlines(pause, &mut wakeups),
        }
        self.blocked_send_deadlines(&mut wakeups);
        if let Some(transactions) = &self.transactions {
            transactions.deadlines(self.config.max_block, &mut wakeups);
        }
        self.batch_deadlines(env.now, &mut wakeups);
        self.client.deadlines_of_sender(env.now, &mut wakeups);
        self.wakeups = wakeups;
    }

    /// Continues the blocked `send()` calls, and without transactions also the calls behind them.
    fn continue_sends(&mut self, env: &mut Env<'_>) {
        self.admit(env);
        if self.transactions.is_none() {
            self.run_application(env);
        }
    }

    /// Returns whether the sender is busy with InitProducerId or with a request to a coordinator. It does not look at
    /// the batches meanwhile, so they can outlast `delivery.timeout.ms`.
    fn awaits_prerequisite(&self, now: Time) -> bool {
        self.waits_for_coordinator(now) || self.waits_for_producer_id()
    }
}

fn size_at_most(records: &[ProducerRecord]) -> u64 {
    records.iter().map(record_size_at_most).sum()
}

impl Producer {
    fn on_command(&mut self, command: NodeCommand, env: &mut Env<'_>) {
        match command {
            NodeCommand::Produce { send, partition, records, timestamp } => {
                self.latest_send = Some(send);
                self.enqueue(Call::Send(send, partition, records, timestamp), env);
            }
            NodeCommand::ProduceEach { first, topic, records, timestamps } => {
                self.on_many_sends(first, topic, records, &timestamps, env);
            }
            NodeCommand::Transaction(command) => self.enqueue(Call::Transaction(command), env),
            NodeCommand::CommitPrepared(identity) => {
                self.resume_transaction(identity);
                self.enqueue(Call::Transaction(TransactionCommand::Commit), env);
            }
            NodeCommand::Flush => self.accumulator.is_in_flush = true,
            NodeCommand::ShutDown => self.enqueue(Call::Close, env),
            other => unreachable!("a producer received a command that it does not support: {other:?}"),
        }
    }
}

impl Node for Producer {
    fn step(&mut self, input: Input, env: &mut Env<'_>) {
        let _off = self.client.rules().switch_off_checks();
        match input {
            Input::Command(command) => self.on_command(*command, env),
            _ if !self.has_sender => {}
            input => match self.on_network_input(input, env) {
                None => {}
                Some((call, response))
                    if self
                        .transactions
                        .as_ref()
                        .is_some_and(|transactions| transactions.is_waiting_for(call)) =>
                {
                    self.on_coordinator(response, env);
                }
                Some((call, Response::Produce(response))) => self.on_produce_response(call, response, env),
                Some((_, Response::InitProducerId(answer))) => self.on_producer_id(Some(answer), env),
                Some((_, other)) => {
                    unreachable!("a producer received a response to a request that it never sends: {other:?}")
                }
            },
        }
        self.end_step(env);
    }

    fn deadlines(&self, deadlines: &mut impl Deadlines) {
        self.wakeups.deadlines(deadlines);
    }
}
