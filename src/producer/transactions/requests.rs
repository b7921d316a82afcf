//! What a transactional producer asks coordinators, one request at a time (`TxnRequestHandler`, and `Sender` as far as it sends them).
//!
//! 1. The order: FindCoordinator, InitProducerId, partitions and offsets, EndTxn, InitProducerId for a new epoch.
//! 2. Who does not know the coordinator asks for it, and then again what he wanted.
//! 3. What is asked again waits for `retry.backoff.ms` first, but 20 ms if the coordinator is still busy with the last transaction.
//!    Nothing else is sent meanwhile: in Kafka the thread sleeps.
//!
//! Left out: while the connection to a coordinator cannot be opened again Kafka asks who he is as fast as it is answered, here once.

use super::calls::Operation;
use super::{Producer, State, Transactions};
use crate::client::{Readiness, Route};
use crate::command::ClientError;
use crate::error::KafkaError;
use crate::ids::{CallId, NodeId, ProducerIdAndEpoch, TopicPartition};
use crate::messages::add_offsets_to_txn::AddOffsetsToTxnRequest;
use crate::messages::add_partitions_to_txn::{self, AddPartitionsToTxnRequest};
use crate::messages::end_txn::{self, EndTxnRequest};
use crate::messages::find_coordinator::{CoordinatorType, FindCoordinatorRequest};
use crate::messages::init_producer_id::{self, InitProducerIdRequest};
use crate::messages::offset_commit::OffsetCommitPartition;
use crate::messages::txn_offset_commit::{self, ConsumerGroupMetadata, TxnOffsetCommitRequest};
use crate::messages::{ApiKey, Request};
use crate::node::{Channel, Env};
use crate::note::{ClientNote, Note};
use crate::time::{Micros, Time};
use std::sync::Arc;

/// How long it waits for a coordinator that is busy with its last transaction (`ADD_PARTITIONS_RETRY_BACKOFF_MS`).
const SHORT_BACKOFF: Micros = Micros(20_000);

/// The first version of FindCoordinator that asks for coordinators of transactions.
const OF_TRANSACTIONS: i16 = 1;

/// What is asked.
#[derive(Clone, PartialEq, Debug)]
pub(super) enum Ask {
    /// Who coordinates this.
    Find(CoordinatorType, Arc<str>),
    /// Id and epoch; `raises`: an epoch after the one that it has.
    Init { raises: bool },
    /// These belong to the transaction.
    AddPartitions(Vec<TopicPartition>),
    /// So do the offsets of this group. They are committed next.
    AddOffsets(ConsumerGroupMetadata, Vec<OffsetCommitPartition>),
    /// Commit them with the transaction.
    CommitOffsets(ConsumerGroupMetadata, Vec<OffsetCommitPartition>),
    /// The end; `is_second`: by the second level of `transaction.version`.
    End { committed: bool, is_second: bool },
}

/// A request that is to be sent, or is in flight.
#[derive(Clone, Debug)]
pub(super) struct Job {
    pub(super) ask: Ask,
    /// What ends with its answer.
    pub(super) operation: Option<Operation>,
    /// How long it rests before it is sent again.
    rests: Option<Rest>,
    /// Whether it was sent before.
    is_repeated: bool,
}

#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(super) enum Rest {
    /// `retry.backoff.ms`.
    Usual,
    /// The coordinator will be free in a moment.
    Short,
}

impl Job {
    pub(super) fn new(ask: Ask, operation: Option<Operation>) -> Job {
        Job { ask, operation, rests: None, is_repeated: false }
    }

    /// The same, of what is left to ask.
    pub(super) fn for_the_rest(self, ask: Ask) -> Job {
        Job { ask, ..self }
    }

    /// The smaller, the sooner.
    fn priority(&self) -> u8 {
        match self.ask {
            Ask::Find(..) => 0,
            Ask::Init { raises: false } => 1,
            Ask::AddPartitions(_) | Ask::AddOffsets(..) | Ask::CommitOffsets(..) => 2,
            Ask::End { .. } => 3,
            Ask::Init { raises: true } => 4,
        }
    }

    fn api(&self) -> ApiKey {
        match self.ask {
            Ask::Find(..) => ApiKey::FindCoordinator,
            Ask::Init { .. } => ApiKey::InitProducerId,
            Ask::AddPartitions(_) => ApiKey::AddPartitionsToTxn,
            Ask::AddOffsets(..) => ApiKey::AddOffsetsToTxn,
            Ask::CommitOffsets(..) => ApiKey::TxnOffsetCommit,
            Ask::End { .. } => ApiKey::EndTxn,
        }
    }

    /// The version to use where both sides know this one; none if it does not say what is needed.
    fn version(&self, known: i16, is_second: bool) -> Option<i16> {
        Some(match self.ask {
            Ask::Find(CoordinatorType::Transaction, _) => return (known >= OF_TRANSACTIONS).then_some(known),
            Ask::AddPartitions(_) => known.min(add_partitions_to_txn::LAST_OF_PRODUCERS),
            Ask::CommitOffsets(..) if !is_second => known.min(txn_offset_commit::ADDS_PARTITION - 1),
            Ask::End { is_second: false, .. } => known.min(end_txn::BUMPS_EPOCH - 1),
            _ => known,
        })
    }
}

/// What is to be asked, and of whom.
#[derive(Clone, Default, Debug)]
pub(super) struct Requests {
    waiting: Vec<Job>,
    /// The next one, while it cannot be sent yet.
    held: Option<Job>,
    pub(super) in_flight: Option<(CallId, Job)>,
    /// Nothing is asked before.
    rests_until: Time,
    /// The coordinator of the transactional id.
    pub(super) coordinator: Option<NodeId>,
    /// That of the group whose offsets were sent last.
    pub(super) of_group: Option<(Arc<str>, NodeId)>,
}

impl Requests {
    pub(super) fn add(&mut self, job: Job) {
        self.waiting.push(job);
    }

    /// Asks again after a rest.
    pub(super) fn again(&mut self, job: Job, rest: Rest) {
        self.waiting.push(Job { rests: Some(rest), ..job });
    }

    /// The next one, if it could not be sent yet, waits with the others again.
    pub(super) fn release_held(&mut self) {
        self.waiting.extend(self.held.take());
    }

    /// Whether it asks, or is to ask, who coordinates something.
    pub(super) fn looks_for_coordinator(&self) -> bool {
        let in_flight = self.in_flight.as_ref().map(|(_, job)| job);
        let mut all = self.waiting.iter().chain(&self.held).chain(in_flight);
        all.any(|job| matches!(job.ask, Ask::Find(..)))
    }

    /// Where the first is that is to be sent; of several alike the oldest.
    fn first(&self) -> Option<usize> {
        (0..self.waiting.len()).min_by_key(|place| self.waiting[*place].priority())
    }

    fn coordinator_of(&self, job: &Job) -> Option<NodeId> {
        match &job.ask {
            Ask::CommitOffsets(group, _) => {
                self.of_group.as_ref().filter(|(known, _)| *known == group.group).map(|(_, node)| *node)
            }
            _ => self.coordinator,
        }
    }
}

impl Transactions {
    /// The coordinator is to be told of the partitions that were sent to for the first time.
    pub(super) fn add_new_partitions(&mut self) {
        if self.partitions.new.is_empty() {
            return;
        }
        let new = std::mem::take(&mut self.partitions.new);
        self.partitions.pending.extend(new);
        let all = self.partitions.pending.clone();
        self.requests.add(Job::new(Ask::AddPartitions(all), None));
    }

    /// The coordinator that answers this is not known, or not any more: asks for it first.
    pub(super) fn look_up_for(&mut self, job: &Job) {
        let (kind, key) = match &job.ask {
            Ask::Find(..) => return,
            Ask::CommitOffsets(group, _) => {
                self.requests.of_group = None;
                (CoordinatorType::Group, group.group.clone())
            }
            _ => {
                self.requests.coordinator = None;
                (CoordinatorType::Transaction, self.id.clone())
            }
        };
        let find = Ask::Find(kind, key);
        if !self.requests.waiting.iter().any(|job| job.ask == find) {
            self.requests.add(Job::new(find, None));
        }
    }

    fn request(&self, ask: &Ask, producer: Option<ProducerIdAndEpoch>) -> Request {
        let transactional_id = self.id.clone();
        let identity = || producer.expect("it was given an id before");
        match ask.clone() {
            Ask::Find(key_type, key) => FindCoordinatorRequest { key, key_type }.into(),
            Ask::Init { raises } => {
                let (transactional_id, timeout) = (Some(transactional_id), self.timeout);
                let producer = producer.filter(|_| raises);
                InitProducerIdRequest { transactional_id, timeout, producer }.into()
            }
            Ask::AddPartitions(partitions) => {
                let (producer, verify_only) = (identity(), false);
                AddPartitionsToTxnRequest { transactional_id, producer, verify_only, partitions }.into()
            }
            Ask::AddOffsets(group, _) => {
                AddOffsetsToTxnRequest { transactional_id, producer: identity(), group: group.group }.into()
            }
            Ask::CommitOffsets(group, partitions) => {
                TxnOffsetCommitRequest { transactional_id, producer: identity(), group, partitions }.into()
            }
            Ask::End { committed, .. } => {
                EndTxnRequest { transactional_id, producer: identity(), committed }.into()
            }
        }
    }
}

impl Producer {
    /// Asks the next thing, if nothing is in flight. Returns whether batches may be sent, and when to look again if not.
    pub(super) fn ask_next(&mut self, env: &mut Env<'_>) -> Result<(), Time> {
        loop {
            self.fail_batches(env);
            let transactions = self.transactions_mut();
            let is_completing = transactions.is_completing();
            if transactions.requests.in_flight.is_some() {
                return Err(Time::NEVER);
            }
            if transactions.requests.rests_until > env.now {
                return Err(transactions.requests.rests_until);
            }
            let rule = transactions.rules.transaction_flush;
            let has_batches = is_completing && self.has_batches();
            self.accumulator.is_flushing =
                rule.flushes(self.accumulator.is_flushing, is_completing, has_batches);
            let Some(job) = self.next_job(env) else {
                let ends = self.transactions_mut().state == State::FatalError;
                return if ends { Err(Time::NEVER) } else { Ok(()) };
            };
            if let Some(later) = self.ask(job, env) {
                return Err(later);
            }
        }
    }

    fn next_job(&mut self, env: &mut Env<'_>) -> Option<Job> {
        let has_batches = self.has_batches();
        let transactions = self.transactions_mut();
        if let Some(held) = transactions.requests.held.take() {
            return Some(held);
        }
        transactions.add_new_partitions();
        loop {
            let first = transactions.requests.first()?;
            let is_end = matches!(transactions.requests.waiting[first].ask, Ask::End { .. });
            if is_end && has_batches {
                return None;
            }
            let job = transactions.requests.waiting.remove(first);
            let is_find = matches!(job.ask, Ask::Find(..));
            if let Some(error) = transactions.error.filter(|_| transactions.has_error())
                && !(is_find && transactions.state == State::AbortableError)
            {
                if let Some(operation) = job.operation {
                    transactions.finish(operation, Err(error), env);
                }
            } else if is_end && !transactions.is_started {
                transactions.complete();
                if let Some(operation) = job.operation {
                    transactions.finish(operation, Ok(()), env);
                }
            } else {
                return Some(job);
            }
        }
    }

    /// Sends a request, or does first what it takes. Returns when to look again if it has to wait.
    fn ask(&mut self, mut job: Job, env: &mut Env<'_>) -> Option<Time> {
        let is_find = matches!(job.ask, Ask::Find(..));
        let to = if is_find {
            let Some(node) = self.client.least_loaded_node(env) else {
                self.transactions_mut().requests.held = Some(job);
                return Some(env.now + self.config.retry_backoff);
            };
            Route::from(node)
        } else if let Some(node) = self.transactions_mut().requests.coordinator_of(&job) {
            Route { node, channel: Channel::Coordinator }
        } else {
            let transactions = self.transactions_mut();
            transactions.look_up_for(&job);
            transactions.requests.again(job, Rest::Usual);
            return None;
        };
        match self.client.ready(to, env) {
            Readiness::Ready => {}
            Readiness::Waiting => {
                self.transactions_mut().requests.held = Some(job);
                return Some(Time::NEVER);
            }
            Readiness::NotBefore(at) => {
                let transactions = self.transactions_mut();
                transactions.look_up_for(&job);
                transactions.requests.again(job, Rest::Usual);
                transactions.requests.rests_until = at;
                return Some(at);
            }
        }
        if let Some(rest) = job.rests.take() {
            let usual = self.config.retry_backoff;
            let rest = if rest == Rest::Short { usual.min(SHORT_BACKOFF) } else { usual };
            if rest > Micros::ZERO {
                let requests = &mut self.transactions_mut().requests;
                requests.rests_until = env.now + rest;
                requests.held = Some(job);
                return Some(env.now + rest);
            }
        }
        self.send_job(to, job, env)
    }

    fn send_job(&mut self, to: Route, job: Job, env: &mut Env<'_>) -> Option<Time> {
        let raises =
            self.client.version(to, ApiKey::InitProducerId) >= Some(init_producer_id::CARRIES_PRODUCER);
        let known = self.client.version(to, job.api());
        let producer = self.identity();
        let transactions = self.transactions_mut();
        if to.channel == Channel::Coordinator && !matches!(job.ask, Ask::CommitOffsets(..)) {
            transactions.raises = raises;
        }
        let is_second = transactions.level.is_second();
        let Some(version) = known.and_then(|known| job.version(known, is_second)) else {
            // There are brokers that know no transactions.
            self.end_job(&job, ClientError::Kafka(KafkaError::UnsupportedVersion), env);
            return None;
        };
        let request = transactions.request(&job.ask, producer);
        match &job.ask {
            Ask::Init { .. } if !job.is_repeated => {
                let transactional_id = transactions.id.clone();
                env.note(|| Note::Client(ClientNote::AsksForEpoch { transactional_id }));
            }
            Ask::AddPartitions(partitions) if !job.is_repeated => {
                let partitions = partitions.clone();
                env.note(|| Note::Client(ClientNote::AddsToTransaction { partitions }));
            }
            _ => {}
        }
        let call = self.client.send(to, version, request, true, env);
        self.transactions_mut().requests.in_flight = Some((call, Job { is_repeated: true, ..job }));
        Some(Time::NEVER)
    }
}
