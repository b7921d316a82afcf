//! Sends batches and takes what comes of them (`Sender`).
//!
//! 1. Of every partition that has a batch to send, the leader is looked up; if one is unknown, metadata is asked for.
//! 2. For each leader that is connected and has fewer than `max.in.flight.requests.per.connection` requests in flight,
//!    one batch of each of its partitions goes into one request, up to `max.request.size`; again, until nothing goes. Where
//!    one of them is to go, those that could wait for more records go with it.
//!    For a broker that knows message format v1 alone, what is in v2 is converted ([`crate::log::conversion`]).
//! 3. With `acks=0` a batch is done when it is sent. Otherwise each partition of the answer says what became of its
//!    batch.
//! 4. A retriable refusal, or a lost connection, sends the batch again after `retry.backoff.ms`, if `retries` (0 before
//!    2.1) and the delivery time-out (from 2.1 on) allow; any other refusal fails it.
//! 5. A refusal that says that metadata is out of date makes the producer ask for it.
//! 6. An idempotent producer also looks at sequence numbers (`sequences.rs`).
//!    Batches compressed with zstd fail at once where a broker does not know it (KIP-110; Kafka's own sender throws and
//!    forgets them until their delivery time is over).
//! 7. From 2.1 on a batch in flight whose delivery time is over fails at once; its answer, if it ever comes, only
//!    unmutes its partition.

use super::Producer;
use super::batches::ProducerBatch;
use super::outcome::refused_before_append;
use crate::client::Readiness;
use crate::command::ClientError;
use crate::error::KafkaError;
use crate::ids::{BrokerId, CallId, NodeId, Offset, TopicPartition};
use crate::log::compression::CompressionType;
use crate::messages::ApiKey;
use crate::messages::produce::{
    Acks, CARRIES_V2, CARRIES_ZSTD, HAS_TOPIC_IDS, ProduceRequest, ProduceResponse,
};
use crate::node::Env;
use crate::note::{ClientNote, Note};
use crate::time::Time;

/// Stands for the request of a batch that counts as in flight although nobody will answer.
const NO_CALL: CallId = CallId(u64::MAX);

/// A produce request in flight.
#[derive(Clone, Debug)]
pub(super) struct InFlightProduce {
    call: CallId,
    broker: BrokerId,
    /// In the order of the request; a batch that has expired meanwhile is gone.
    batches: Vec<(TopicPartition, Option<ProducerBatch>)>,
    /// The sequence numbers of those that have expired.
    expired: Vec<(TopicPartition, i32)>,
}

impl InFlightProduce {
    /// The request.
    pub(super) fn call(&self) -> CallId {
        self.call
    }

    /// Its batches, but for those that have expired.
    pub(super) fn batches(&self) -> impl Iterator<Item = &ProducerBatch> {
        self.batches.iter().filter_map(|(_, batch)| batch.as_ref())
    }

    /// The same, to be numbered anew.
    pub(super) fn batches_mut(&mut self) -> impl Iterator<Item = &mut ProducerBatch> {
        self.batches.iter_mut().filter_map(|(_, batch)| batch.as_mut())
    }
}

impl Producer {
    /// Sends all that can be sent now. Returns when it must look again without an event, because of a back-off.
    pub(super) fn send_ready(&mut self, env: &mut Env<'_>) -> Time {
        if let Err(later) = self.prepare_numbers(env) {
            return later;
        }
        let mut retry_at = Time::NEVER;
        self.follow_leaders(env);
        self.find_leaders(env);
        let mut leaders = std::mem::take(&mut self.leaders);
        for (node, broker) in leaders.drain(..) {
            loop {
                match self.client.ready(node, env) {
                    Readiness::Ready => {}
                    Readiness::Waiting => break,
                    Readiness::NotBefore(at) => {
                        retry_at = retry_at.min(at);
                        break;
                    }
                }
                let first = self.begin_turn(node);
                self.accumulator.drain_from = first;
                let metadata = &self.client.metadata;
                let of_node =
                    |partition| metadata.leader(partition).is_some_and(|leader| leader.node == node);
                if !self.accumulator.ready(env.now).any(of_node) {
                    break;
                }
                let held = self.held_back(env.now, of_node);
                let transactions = self.transactions.as_deref();
                let is_open = |partition| transactions.is_none_or(|own| own.has(partition));
                let is_led =
                    |partition| of_node(partition) && !held.contains(&partition) && is_open(partition);
                let max_size = u64::from(self.config.max_request_size);
                let mut batches = self.accumulator.drain(env.now, max_size, is_led);
                if batches.is_empty() {
                    break;
                }
                if let Some(full_at) = self.accumulator.drain_from.filter(|at| Some(*at) != first) {
                    self.end_turn(node, full_at, env);
                }
                self.number(&mut batches);
                self.send_produce(node, broker, batches, env);
            }
        }
        self.leaders = leaders;
        retry_at
    }

    /// Connects to the leaders of batches that are ready. Kafka's sender does so before it looks for a broker to ask for
    /// metadata, and then waits for that connection. That matters when both back-offs end together.
    pub(super) fn connect_to_leaders(&mut self, env: &mut Env<'_>) {
        for partition in self.accumulator.ready(env.now) {
            if let Some(leader) = self.client.metadata.leader(partition) {
                self.client.try_connect(leader.node, env);
            }
        }
    }

    /// Collects the leaders to send to; asks for metadata if one is unknown.
    fn find_leaders(&mut self, env: &mut Env<'_>) {
        let mut unknown = false;
        for partition in self.accumulator.ready(env.now) {
            match self.client.metadata.leader(partition) {
                Some(leader) if !self.leaders.contains(&(leader.node, leader.broker)) => {
                    self.leaders.push((leader.node, leader.broker));
                }
                Some(_) => {}
                None => {
                    // The topic may have expired from the metadata while this batch was waiting.
                    self.client.metadata.use_topic(partition.topic, env.now);
                    unknown = true;
                }
            }
        }
        if unknown {
            self.client.metadata.request_update();
            self.client.maybe_update_metadata(env);
        }
    }

    fn send_produce(
        &mut self,
        node: NodeId,
        broker: BrokerId,
        batches: Vec<ProducerBatch>,
        env: &mut Env<'_>,
    ) {
        let acks = self.config.acks;
        let version = self.client.version(node, ApiKey::Produce).expect("every release knows Produce");
        let version = self.produce_version(version);
        if version < CARRIES_ZSTD && self.config.compression == CompressionType::Zstd {
            for batch in batches {
                self.refused(batch, KafkaError::UnsupportedCompressionType, None, broker, env);
            }
            return;
        }
        let converts = version < CARRIES_V2 && self.speaks_v2;
        let records = |batch: &ProducerBatch| match converts {
            true => batch.records.converted_down(),
            false => batch.records.clone(),
        };
        let partitions = batches.iter().map(|batch| (batch.partition, records(batch))).collect();
        let (transactional_id, timeout) = (self.transactional_id(), self.config.request_timeout);
        let topics = batches.iter().map(|batch| batch.partition.topic).filter(|_| version >= HAS_TOPIC_IDS);
        let mut topic_ids: Vec<_> =
            topics.filter_map(|topic| Some((topic, self.client.metadata.topic_id(topic)?))).collect();
        topic_ids.dedup();
        let request = ProduceRequest { transactional_id, acks, timeout, partitions, topic_ids };
        let call = self.client.send(node, version, request.into(), acks != Acks::None, env);
        if acks == Acks::None {
            for batch in batches {
                self.deliver_acked(&batch, None, broker, env);
            }
            return;
        }
        if self.keeps_order() {
            batches.iter().for_each(|batch| self.accumulator.mute(batch.partition, true));
        }
        let batches = batches.into_iter().map(|batch| (batch.partition, Some(batch))).collect();
        self.in_flight.push(InFlightProduce { call, broker, batches, expired: Vec::new() });
        self.in_flight_expires = self.next_in_flight_expiry();
    }

    /// `guaranteeMessageOrder`: one request in flight, and partitions muted meanwhile.
    fn keeps_order(&self) -> bool {
        self.config.max_in_flight == 1 && !self.planted.mutes_nothing()
    }

    fn take_in_flight(&mut self, call: CallId, env: &mut Env<'_>) -> InFlightProduce {
        let index = self.in_flight.iter().position(|request| request.call == call);
        let request = self.in_flight.remove(index.expect("an answer belongs to a request in flight"));
        for (partition, sequence) in &request.expired {
            self.strike_out(*partition, *sequence, env);
        }
        self.in_flight_expires = self.next_in_flight_expiry();
        request
    }

    /// A request was answered.
    pub(super) fn on_produce_response(&mut self, call: CallId, response: ProduceResponse, env: &mut Env<'_>) {
        let request = self.take_in_flight(call, env);
        assert_eq!(response.partitions.len(), request.batches.len(), "one outcome for each batch");
        for ((partition, batch), outcome) in request.batches.into_iter().zip(response.partitions) {
            assert_eq!(outcome.partition, partition, "outcomes come in the order of the request");
            if let Some(batch) = batch {
                match outcome.result {
                    Ok(offset) => {
                        self.count_acked(&batch, offset);
                        self.deliver_acked(&batch, Some(offset), request.broker, env);
                    }
                    Err(KafkaError::DuplicateSequenceNumber) => {
                        self.count_acked(&batch, Offset::NONE);
                        self.deliver_acked(&batch, None, request.broker, env);
                    }
                    Err(KafkaError::MessageTooLarge) if self.split(&batch, env) => {}
                    Err(error) => self.refused(batch, error, outcome.log_start_offset, request.broker, env),
                }
            }
            if let Some(named) = outcome.current_leader {
                self.client.metadata.hear_of_leader(partition, named);
            }
            self.accumulator.mute(partition, false);
        }
    }

    /// A request's connection was lost.
    pub(super) fn on_produce_lost(&mut self, call: CallId, timed_out: bool, env: &mut Env<'_>) {
        let error = match self.client.rules().unanswered_batch.tells_time_out(timed_out) {
            true => ClientError::TimedOut,
            false => ClientError::Disconnected,
        };
        let request = self.take_in_flight(call, env);
        for (partition, batch) in request.batches {
            if let Some(mut batch) = batch {
                if self.planted.takes_silence_for_success() {
                    self.deliver_acked(&batch, None, request.broker, env);
                    continue;
                }
                batch.may_have_been_appended = true;
                self.retry_or_fail(batch, error, None, request.broker, env);
            }
            self.accumulator.mute(partition, false);
        }
    }

    fn refused(
        &mut self,
        mut batch: ProducerBatch,
        error: KafkaError,
        log_start: Option<Offset>,
        broker: BrokerId,
        env: &mut Env<'_>,
    ) {
        let is_definite =
            refused_before_append(error, self.config.acks) || self.planted.calls_every_refusal_definite();
        batch.may_have_been_appended |= !is_definite;
        self.retry_or_fail(batch, ClientError::Kafka(error), log_start, broker, env);
        if error.refreshes_metadata() {
            self.client.metadata.request_update();
        }
    }

    fn retry_or_fail(
        &mut self,
        mut batch: ProducerBatch,
        error: ClientError,
        log_start: Option<Offset>,
        broker: BrokerId,
        env: &mut Env<'_>,
    ) {
        let in_time = self.config.delivery_timeout.is_none_or(|timeout| batch.created + timeout > env.now);
        let has_retries = batch.attempts - u32::from(batch.splits > 0) < self.config.retries;
        let is_retriable = match error {
            ClientError::Kafka(error) => error.is_retriable(),
            ClientError::Disconnected | ClientError::TimedOut => true,
            ClientError::NoSuchPartition
            | ClientError::Because(_)
            | ClientError::IllegalState
            | ClientError::TransactionAborted => false,
        };
        let may_retry =
            in_time && has_retries && self.may_number_again(&batch, error, log_start).unwrap_or(is_retriable);
        if !may_retry {
            self.count_failed(&batch, error, has_retries, env);
            let error = self.told(error);
            self.deliver_failed(&batch, error, env);
            return self.fail_transaction_of_batch(error, env);
        }
        if self.is_stranded(&batch) {
            let partition = batch.partition;
            env.note(|| Note::Client(ClientNote::BatchForgotten { partition }));
            batch.attempts += 1;
            let batches = vec![(partition, Some(batch))];
            self.in_flight.push(InFlightProduce { call: NO_CALL, broker, batches, expired: Vec::new() });
            self.in_flight_expires = self.next_in_flight_expiry();
            return;
        }
        self.watch_leader(batch.partition, broker);
        for part in batch.parts() {
            let (send, partition) = (part.send, batch.partition);
            env.note(|| Note::Client(ClientNote::Retries { send, partition, error, broker }));
        }
        batch.last_attempt = env.now;
        batch.not_before = env.now + self.retry.wait(batch.attempts, env.entropy);
        batch.attempts += 1;
        match self.planted.queues_retries_last() {
            true => self.accumulator.append(batch),
            false => self.accumulator.reenqueue(batch),
        }
    }

    /// Fails every batch whose time is over, waiting or in flight.
    pub(super) fn expire(&mut self, env: &mut Env<'_>) {
        let mut expired = Vec::new();
        let open = !self.planted.calls_expiry_definite();
        if let Some(timeout) = self.config.delivery_timeout.filter(|_| self.in_flight_expires <= env.now) {
            for request in &mut self.in_flight {
                for (partition, slot) in &mut request.batches {
                    if let Some(batch) = slot.take_if(|batch| batch.created + timeout <= env.now) {
                        request.expired.push((*partition, batch.sequence()));
                        expired.push(ProducerBatch { may_have_been_appended: open, ..batch });
                    }
                }
            }
            self.in_flight.retain(|request| request.call != NO_CALL || request.expired.is_empty());
            self.in_flight_expires = self.next_in_flight_expiry();
        }
        expired.extend(self.accumulator.expired(env.now));
        for batch in expired {
            if batch.may_have_been_appended && self.planted.takes_expiry_for_success() {
                self.deliver_acked(&batch, None, BrokerId::NONE, env);
                continue;
            }
            self.count_expired(&batch, env);
            self.deliver_failed(&batch, ClientError::TimedOut, env);
            self.fail_transaction_of_batch(ClientError::TimedOut, env);
        }
    }

    /// Takes the batches out of the requests in flight; answers to them only unmute their partitions.
    pub(super) fn take_in_flight_batches(&mut self) -> Vec<ProducerBatch> {
        let slots = self.in_flight.iter_mut().flat_map(|request| &mut request.batches);
        let taken = slots.filter_map(|(_, slot)| slot.take());
        let taken = taken.map(|batch| ProducerBatch { may_have_been_appended: true, ..batch }).collect();
        self.in_flight_expires = Time::NEVER;
        taken
    }

    /// When the next batch in flight expires. Computed when another request is in flight, or one less.
    fn next_in_flight_expiry(&self) -> Time {
        let Some(timeout) = self.config.delivery_timeout else { return Time::NEVER };
        let batches = self.in_flight.iter().flat_map(|request| &request.batches);
        let created = batches.filter_map(|(_, batch)| batch.as_ref()).map(|batch| batch.created);
        created.min().map_or(Time::NEVER, |created| created + timeout)
    }

    /// A batch is in the log as far as `acks` asks: tells the application, if it was the last of its send.
    fn deliver_acked(
        &mut self,
        batch: &ProducerBatch,
        base_offset: Option<Offset>,
        broker: BrokerId,
        env: &mut Env<'_>,
    ) {
        self.sends.finish(batch, Ok((base_offset, broker)), env);
    }

    /// A batch failed: tells the application, if it was the last of its send.
    pub(super) fn deliver_failed(&mut self, batch: &ProducerBatch, error: ClientError, env: &mut Env<'_>) {
        self.sends.finish(batch, Err(error), env);
    }
}
