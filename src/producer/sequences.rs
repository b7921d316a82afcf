//! Idempotence (KIP-98): every batch carries the producer's id, its epoch and a sequence number, so that a leader knows what
//! is sent to it again (`TransactionManager`, as far as it serves producers without transactions).
//!
//! 1. When it starts, and whenever it has given up its id, the producer asks any broker for one
//!    ([`crate::messages::init_producer_id`]). No batch is sent meanwhile.
//! 2. A batch is *numbered* when it is first drained: with as many as its partition has sent before. It keeps its number
//!    when it is sent again, and goes back into the queue in the order of numbers.
//! 3. Of those that are sent again the oldest goes alone, and the next when it is through.
//! 4. A leader may refuse a number, because it has forgotten the producer or misses something: rule `lost-sequence`.
//! 5. A batch that is given up after it was sent again leaves its partition *unresolved*: nobody knows whether the leader
//!    has its numbers. Nothing new of the partition is numbered until what is in flight has shown it, or the producer
//!    has taken a new epoch, or, in old releases, a new id.
//!
//! Up to 0.11 a number is used up when its batch is acked and not when it is sent (rule `lost-sequence` again): the next
//! batch after one that failed has the same number.
//!
//! A producer with transactions takes no id and no epoch by itself: it is given both by its coordinator (`transactions/`).

use super::Producer;
use super::batches::ProducerBatch;
use super::sender::InFlightProduce;
use crate::command::ClientError;
use crate::config::ProducerConfig;
use crate::era::Era;
use crate::error::KafkaError;
use crate::ids::{CallId, Offset, TopicPartition};
use crate::log::producer_state::sequence_after;
use crate::messages::ApiKey;
use crate::messages::init_producer_id::{InitProducerIdRequest, InitProducerIdResponse};
use crate::node::Env;
use crate::note::{ClientNote, Decided, Note};
use crate::partition_map::PartitionMap;
use crate::rules::lost_sequence::{LostSequence, Refused, Then};
use crate::rules::next_epoch::NextEpoch;
use crate::rules::refused_producer_id::RefusedProducerId;
use crate::time::Time;

/// Producer id and epoch.
pub(super) type Identity = (i64, i16);

/// What a producer knows of its numbers.
#[derive(Clone, Debug)]
pub(super) struct Sequences {
    rule: LostSequence,
    next_epoch: NextEpoch,
    refused_id: RefusedProducerId,
    /// Whether its batches belong to transactions.
    is_transactional: bool,
    id: ProducerId,
    partitions: PartitionMap<Numbers>,
    /// The sequence number of the first batch for a partition: `trial.first.sequence` until the id or epoch changes, then 0.
    first: i32,
    /// Whether some of them may be unresolved: nearly always none is.
    any_unresolved: bool,
    /// Partitions whose batches are to be numbered from 0 again.
    restarts: Vec<TopicPartition>,
}

/// How far the producer is with its id.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
enum ProducerId {
    /// It has none, and does not ask before this time.
    None(Time),
    /// It has asked.
    Asked(CallId),
    /// It has one.
    Known(Identity),
    /// It will never have one: nothing can be sent any more.
    Refused(KafkaError),
}

/// The numbers of one partition.
#[derive(Clone, Default, Debug)]
struct Numbers {
    /// Under which id and epoch they count.
    identity: Option<Identity>,
    /// The next batch's.
    next: i32,
    /// How many were acked, from 0 on.
    acked: i32,
    /// The last record that was acked.
    last_offset: Option<Offset>,
    /// The number after those that were given up and may be in the log.
    unresolved: Option<i32>,
}

impl Sequences {
    /// Of an idempotent producer.
    pub(super) fn new(config: &ProducerConfig, era: &Era) -> Option<Box<Sequences>> {
        let is_transactional = config.transactional_id.is_some();
        let rule = era.rules.lost_sequence;
        config.idempotence.then(|| {
            Box::new(Sequences {
                rule: if is_transactional { rule.in_transactions() } else { rule },
                is_transactional,
                next_epoch: era.rules.next_epoch,
                refused_id: era.rules.refused_producer_id,
                id: ProducerId::None(Time::ZERO),
                partitions: PartitionMap::default(),
                first: config.first_sequence,
                any_unresolved: false,
                restarts: Vec::new(),
            })
        })
    }

    fn identity(&self) -> Option<Identity> {
        match self.id {
            ProducerId::Known(identity) => Some(identity),
            _ => None,
        }
    }

    /// Whether this call asks for an id.
    pub(super) fn asks_by(&self, call: CallId) -> bool {
        self.id == ProducerId::Asked(call)
    }

    /// Whether a batch has a number that still counts: under an old id it does not.
    fn tracks(&self, batch: &ProducerBatch) -> bool {
        let id = |identity: Identity| identity.0;
        batch.identity().is_some_and(|own| {
            self.rule.bumps_the_epoch() || self.identity().is_some_and(|current| id(own) == id(current))
        })
    }

    fn numbers(&mut self, partition: TopicPartition) -> &mut Numbers {
        self.partitions.get_or_insert_with(partition, Numbers::default)
    }

    /// Gives a new batch its number.
    fn number(&mut self, batch: &mut ProducerBatch) {
        let identity = self.identity().expect("nothing is drained without an id");
        batch.is_renumbered = false;
        if batch.identity().is_some() {
            return;
        }
        if self.is_transactional {
            batch.make_transactional();
        }
        let (next_epoch, first) = (self.next_epoch, self.first);
        let numbers = self.numbers(batch.partition);
        if next_epoch.goes_on() && numbers.identity.is_some_and(|(id, _)| id == identity.0) {
            numbers.identity = Some(identity);
        }
        if numbers.identity != Some(identity) {
            let (identity, last_offset) = (Some(identity), numbers.last_offset);
            *numbers = Numbers { identity, next: first, acked: first, last_offset, unresolved: None };
        }
        batch.renumber(identity, numbers.next);
        numbers.next = sequence_after(numbers.next, batch.records.count() as i32);
    }

    /// A batch was acked.
    fn on_acked(&mut self, batch: &ProducerBatch, offset: Offset) {
        let count = batch.records.count() as i64;
        let (tracked, after) = (self.tracks(batch), batch.sequence_after());
        let numbers = self.numbers(batch.partition);
        numbers.last_offset = numbers.last_offset.max((offset != Offset::NONE).then(|| offset + (count - 1)));
        if tracked {
            numbers.acked = numbers.acked.max(after);
        }
    }

    /// Its coordinator has given it id and epoch: every partition begins with 0.
    fn begin_as(&mut self, identity: Identity) {
        self.id = ProducerId::Known(identity);
        self.partitions = PartitionMap::default();
        self.restarts.clear();
        self.any_unresolved = false;
    }

    /// Forgets id and numbers: the next batches are those of another producer.
    fn take_a_new_id(&mut self, now: Time, env: &mut Env<'_>) {
        let decided = Decided::by(self.rule);
        env.note(|| Note::Client(ClientNote::ProducerIdGivenUp { decided }));
        (self.id, self.first) = (ProducerId::None(now), 0);
        self.partitions = PartitionMap::default();
        self.restarts.clear();
    }
}

impl Producer {
    /// Whether it is idempotent.
    pub fn is_idempotent(&self) -> bool {
        self.sequences.is_some()
    }

    /// Its id and epoch, if it has them.
    pub(super) fn identity(&self) -> Option<Identity> {
        self.sequences.as_ref()?.identity()
    }

    /// Its coordinator has given it id and epoch.
    pub(super) fn take_identity(&mut self, identity: Identity, env: &mut Env<'_>) {
        let (id, epoch) = identity;
        env.note(|| Note::Client(ClientNote::TransactionsReady { id, epoch }));
        self.sequences.as_mut().expect("transactions need idempotence").begin_as(identity);
    }

    /// Whether it will never be given an id, after this answer.
    pub(super) fn refuses_id_for_good(&self, error: KafkaError) -> bool {
        self.sequences.as_ref().is_some_and(|sequences| sequences.refused_id.is_final(error))
    }

    /// The batches of a partition that have numbers and are not done with.
    fn tracked(&self, partition: TopicPartition) -> impl Iterator<Item = &ProducerBatch> {
        let in_flight = self.in_flight.iter().flat_map(InFlightProduce::batches);
        let of_partition = in_flight.filter(move |batch| batch.partition == partition);
        let all = of_partition.chain(self.accumulator.retries(partition)).filter(|batch| !batch.is_forgotten);
        all.filter(|batch| self.sequences.as_ref().is_some_and(|sequences| sequences.tracks(batch)))
    }

    /// Sees to it that batches can be numbered. Returns whether they can, and when to look again if not.
    pub(super) fn prepare_numbers(&mut self, env: &mut Env<'_>) -> Result<(), Time> {
        if self.sequences.is_none() {
            return Ok(());
        }
        self.resolve(env);
        self.restart(env);
        let sequences = self.sequences.as_ref().expect("asked above");
        match sequences.id {
            ProducerId::Known(_) => Ok(()),
            ProducerId::Refused(error) => {
                for batch in self.accumulator.take_all() {
                    self.deliver_failed(&batch, ClientError::Kafka(error), env);
                }
                Err(Time::NEVER)
            }
            ProducerId::Asked(_) => Err(Time::NEVER),
            ProducerId::None(_) if sequences.is_transactional => Err(Time::NEVER),
            ProducerId::None(not_before) if not_before > env.now => Err(not_before),
            ProducerId::None(_) => self.ask_for_an_id(env),
        }
    }

    fn ask_for_an_id(&mut self, env: &mut Env<'_>) -> Result<(), Time> {
        let Some(node) = self.client.least_loaded_node(env) else {
            return Err(env.now + self.config.retry_backoff);
        };
        let id = match self.client.version(node, ApiKey::InitProducerId) {
            // There are brokers that give none.
            None => ProducerId::Refused(KafkaError::UnsupportedVersion),
            Some(version) => {
                let request = InitProducerIdRequest::default().into();
                ProducerId::Asked(self.client.send(node, version, request, true, env))
            }
        };
        self.sequences.as_mut().expect("an idempotent producer asks").id = id;
        if matches!(id, ProducerId::Refused(_)) { self.prepare_numbers(env) } else { Err(Time::NEVER) }
    }

    /// An answer, or `None` if the connection was lost before.
    pub(super) fn on_producer_id(&mut self, answer: Option<InitProducerIdResponse>, env: &mut Env<'_>) {
        let again = ProducerId::None(env.now + self.config.retry_backoff);
        let sequences = self.sequences.as_mut().expect("an idempotent producer has asked");
        sequences.id = match answer.map(|answer| answer.producer) {
            Some(Ok((id, epoch))) => {
                env.note(|| Note::Client(ClientNote::ProducerIdGiven { id, epoch }));
                ProducerId::Known((id, epoch))
            }
            Some(Err(error)) if sequences.refused_id.is_final(error) => ProducerId::Refused(error),
            Some(Err(_)) | None => again,
        };
    }

    /// The partitions that `belongs` of which nothing may be drained now, because of its numbers.
    pub(super) fn held_back(
        &self,
        now: Time,
        belongs: impl Fn(TopicPartition) -> bool,
    ) -> Vec<TopicPartition> {
        let Some(sequences) = &self.sequences else { return Vec::new() };
        let is_held = |partition: &TopicPartition| {
            let Some(first) = self.accumulator.first(*partition) else { return false };
            if first.identity().is_some() {
                let oldest = self.tracked(*partition).map(ProducerBatch::sequence).min();
                return oldest.is_some_and(|oldest| first.sequence() != oldest);
            }
            sequences.partitions.get(*partition).is_some_and(|numbers| {
                let is_stale = numbers.identity != sequences.identity();
                numbers.unresolved.is_some() || (is_stale && self.tracked(*partition).next().is_some())
            })
        };
        self.accumulator.sendable(now).filter(|partition| belongs(*partition)).filter(is_held).collect()
    }

    /// Under which id and epoch the parts of a batch keep its numbers. Up to 0.11 each gets its number when it is sent.
    pub(super) fn identity_of_parts(&mut self, batch: &ProducerBatch) -> Option<Identity> {
        let sequences = self.sequences.as_mut().filter(|sequences| sequences.tracks(batch))?;
        if sequences.rule.counts_what_is_acked() {
            sequences.numbers(batch.partition).next = batch.sequence();
            return None;
        }
        batch.identity()
    }

    /// The request of a batch that had expired in flight is over, and the producer strikes out its number once more.
    pub(super) fn strike_out(&mut self, partition: TopicPartition, sequence: i32, env: &mut Env<'_>) {
        // The batches of an id that was given up are ignored.
        if !self.sequences.as_ref().is_some_and(|sequences| sequences.rule.bumps_the_epoch()) {
            return;
        }
        let rule = self.client.rules().same_sequence;
        for batch in self.numbered(partition) {
            batch.is_forgotten = env.decide(rule, |rule| rule.forgets(sequence, batch.sequence()));
        }
    }

    /// Whether a batch cannot go back into its queue: the producer knows of no batch in flight, and throws.
    pub(super) fn is_stranded(&self, batch: &ProducerBatch) -> bool {
        batch.is_forgotten && self.tracked(batch.partition).next().is_none()
    }

    /// Numbers what was drained.
    pub(super) fn number(&mut self, batches: &mut [ProducerBatch]) {
        if let Some(sequences) = &mut self.sequences {
            batches.iter_mut().for_each(|batch| sequences.number(batch));
        }
    }

    /// A batch was acked.
    pub(super) fn count_acked(&mut self, batch: &ProducerBatch, offset: Offset) {
        if let Some(sequences) = &mut self.sequences {
            sequences.on_acked(batch, offset);
        }
    }

    /// Whether a batch that was refused, or whose connection was lost, may be sent again as far as its number goes;
    /// `None` if that does not matter. `log_start`: the leader's log start offset, if it was told.
    pub(super) fn may_number_again(
        &mut self,
        batch: &ProducerBatch,
        error: ClientError,
        log_start: Option<Offset>,
    ) -> Option<bool> {
        let partition = batch.partition;
        let sequences = self.sequences.as_mut()?;
        if !sequences.tracks(batch) {
            // Its producer id was given up meanwhile.
            return Some(false);
        }
        let ClientError::Kafka(error) = error else { return None };
        let numbers = sequences.numbers(partition);
        let refused = Refused {
            is_renumbered: batch.is_renumbered,
            is_due: batch.sequence() == numbers.acked,
            is_unresolved: numbers.unresolved.is_some(),
            follows_the_unresolved: numbers.unresolved == Some(batch.sequence()),
            is_deleted: log_start.map(|start| numbers.last_offset.is_none_or(|last| last < start)),
        };
        let then = sequences.rule.decide(error, refused)?;
        if matches!(then, Then::FromZero | Then::FromZeroInNewEpoch)
            && !sequences.restarts.contains(&partition)
        {
            sequences.restarts.push(partition);
        }
        Some(then != Then::Fail)
    }

    /// A batch has failed. `is_definite`: it was not given up, so that its number is certainly free.
    pub(super) fn count_failed(
        &mut self,
        batch: &ProducerBatch,
        error: ClientError,
        is_definite: bool,
        env: &mut Env<'_>,
    ) {
        let Some(sequences) = self.sequences.as_mut().filter(|sequences| sequences.tracks(batch)) else {
            return;
        };
        let (partition, first) = (batch.partition, batch.sequence());
        let is_gap = matches!(
            error,
            ClientError::Kafka(KafkaError::OutOfOrderSequenceNumber | KafkaError::UnknownProducerId)
        );
        if sequences.rule.bumps_the_epoch() {
            if (is_gap || is_definite) && !sequences.restarts.contains(&partition) {
                sequences.restarts.push(partition);
            }
        } else if is_gap && !sequences.is_transactional {
            sequences.take_a_new_id(env.now, env);
        } else if sequences.rule.counts_what_is_acked() {
            sequences.numbers(partition).next = first;
        } else if is_definite {
            let count = batch.records.count() as i32;
            sequences.numbers(partition).next -= count;
            let later = |batch: &ProducerBatch| batch.sequence() > first;
            for batch in self.numbered(partition).into_iter().filter(|batch| later(batch)) {
                let identity = batch.identity().expect("it is numbered");
                batch.renumber(identity, batch.sequence() - count);
            }
        }
    }

    /// A batch that may be in the log was given up because its time was over.
    pub(super) fn count_expired(&mut self, batch: &ProducerBatch, env: &mut Env<'_>) {
        let Some(sequences) = self.sequences.as_mut().filter(|sequences| sequences.tracks(batch)) else {
            return;
        };
        if batch.attempts == 0 {
            return;
        }
        if sequences.rule.counts_what_is_acked() {
            if !sequences.is_transactional {
                sequences.take_a_new_id(env.now, env);
            }
            return;
        }
        let after = Some(batch.sequence_after());
        sequences.any_unresolved = true;
        let numbers = sequences.numbers(batch.partition);
        numbers.unresolved = numbers.unresolved.max(after);
    }

    /// Looks at the partitions of which a batch was given up, once nothing of them is in flight any more.
    pub(super) fn resolve(&mut self, env: &mut Env<'_>) {
        let Some(sequences) = self.sequences.as_mut().filter(|sequences| sequences.any_unresolved) else {
            return;
        };
        let open = |(partition, numbers): (TopicPartition, &Numbers)| numbers.unresolved.map(|_| partition);
        let open: Vec<TopicPartition> = sequences.partitions.iter().filter_map(open).collect();
        sequences.any_unresolved = !open.is_empty();
        for partition in open {
            // Some releases do not wait for what is in flight.
            let waits = self.transactions.is_none() || self.waits_to_resolve();
            if waits && self.tracked(partition).next().is_some() {
                continue;
            }
            let sequences = self.sequences.as_mut().expect("asked above");
            let numbers = sequences.numbers(partition);
            numbers.unresolved = None;
            if numbers.acked == numbers.next {
                continue;
            }
            if sequences.is_transactional {
                self.on_unresolved(env);
                continue;
            }
            if !sequences.rule.bumps_the_epoch() {
                return sequences.take_a_new_id(env.now, env);
            }
            sequences.restarts.push(partition);
        }
    }

    /// Numbers from 0 what is to be numbered from 0, in a new epoch if the rule says so.
    fn restart(&mut self, env: &mut Env<'_>) {
        let Some(sequences) = &mut self.sequences else { return };
        let restarts = std::mem::take(&mut sequences.restarts);
        let (Some((id, epoch)), false) = (sequences.identity(), restarts.is_empty()) else { return };
        let decided = Decided::by(sequences.rule);
        let identity = match sequences.rule.bumps_the_epoch() {
            true if epoch == i16::MAX => return sequences.take_a_new_id(env.now, env),
            true => (id, epoch + 1),
            false => (id, epoch),
        };
        (sequences.id, sequences.first) = (ProducerId::Known(identity), 0);
        for partition in restarts {
            let mut next = 0;
            for batch in self.numbered(partition) {
                batch.renumber(identity, next);
                next = sequence_after(next, batch.records.count() as i32);
            }
            let sequences = self.sequences.as_mut().expect("asked above");
            let numbers = sequences.numbers(partition);
            let last_offset = numbers.last_offset;
            *numbers = Numbers { identity: Some(identity), next, last_offset, ..Numbers::default() };
            env.note(|| {
                let epoch = identity.1;
                Note::Client(ClientNote::NumbersFromZero { partition, epoch, decided })
            });
        }
    }

    /// The batches of a partition that have numbers, in the order of these.
    fn numbered(&mut self, partition: TopicPartition) -> Vec<&mut ProducerBatch> {
        let sequences = self.sequences.as_ref().expect("an idempotent producer numbers");
        let in_flight = self.in_flight.iter_mut().flat_map(InFlightProduce::batches_mut);
        let of_partition = in_flight.filter(|batch| batch.partition == partition);
        let all = of_partition.chain(self.accumulator.retries_mut(partition));
        let mut numbered: Vec<&mut ProducerBatch> =
            all.filter(|batch| sequences.tracks(batch) && !batch.is_forgotten).collect();
        numbered.sort_by_key(|batch| batch.sequence());
        numbered
    }
}
