//! Before a leader takes the first records of a transaction it asks the coordinator whether that is still open (`AddPartitionsToTxnManager`,
//! KIP-890; rule `transaction-verification`). With `transaction.version` 2 the coordinator adds the partition at the same time, and the
//! producer need not.
//!
//! | the coordinator says                   | the producer is told                                                     |
//! |----------------------------------------|--------------------------------------------------------------------------|
//! | the partition is in the transaction    | what comes of the append                                                 |
//! | it is not                              | INVALID_TXN_STATE, or TRANSACTION_ABORTABLE from Produce version 11 on   |
//! | it does not know the partition         | UNKNOWN_TOPIC_OR_PARTITION: it sends the records again                   |
//! | another epoch                          | INVALID_PRODUCER_EPOCH                                                   |
//! | it is busy, loads, or is another one   | NOT_ENOUGH_REPLICAS: it sends the records again                          |
//!
//! A marker that comes meanwhile ends the transaction: then the answer is out of date, and the records are refused (rule
//! `ended-meanwhile`). A batch must not overtake one that could not be verified (rule `verified-sequence`). If the coordinator cannot be
//! asked: rules `lost-verification` and `older-coordinator`.

use crate::broker::apis::RequestContext;
use crate::broker::data_plane::DataPlane;
use crate::broker::transactions::with_rule;
use crate::client::Readiness;
use crate::client::connections::Route;
use crate::coordinator::Asker;
use crate::era::Release;
use crate::error::KafkaError;
use crate::ids::{CallId, NodeId, ProducerIdAndEpoch, TopicPartition};
use crate::log::records::TRANSACTIONAL;
use crate::messages::ApiKey;
use crate::messages::add_partitions_to_txn::{
    AddPartitionsToTxnRequest, AddPartitionsToTxnResponse, LAST_OF_PRODUCERS,
};
use crate::messages::produce::{ADDS_PARTITIONS, ProduceRequest};
use crate::messages::txn_offset_commit::{ADDS_PARTITION, TxnOffsetCommitRequest};
use crate::node::{Channel, Env, ReplyTo};
use crate::time::{Micros, Time};
use std::collections::BTreeMap;
use std::sync::Arc;

/// How long a leader waits before it asks a busy coordinator again (`add.partitions.to.txn.retry.backoff.ms`).
const RETRY_BACKOFF: Micros = Micros::from_millis(20);
/// For how long it does (`add.partitions.to.txn.retry.backoff.max.ms`).
const RETRY_FOR: Micros = Micros::from_millis(100);
/// The first version of Produce that knows TRANSACTION_ABORTABLE.
const KNOWS_ABORTABLE: i16 = 11;

/// Whether a transaction that the producer has open in another epoch counts as another one.
const BY_EPOCH: &[(Release, bool)] = &[(Release::FIRST, false), (Release::new(4, 0, 0), true)];

/// Partitions of a request, each with its error.
type Refused = Vec<(TopicPartition, KafkaError)>;

/// What waits for an answer.
#[derive(Clone, Debug)]
pub(super) enum Held {
    /// Records of a producer, and the partitions of the request that were refused before verification.
    Produce { reply_to: ReplyTo, from: NodeId, version: i16, request: ProduceRequest, invalid: Refused },
    /// Offsets of a group, and the partitions that were removed from the request because they do not exist.
    Offsets { asker: Asker, request: TxnOffsetCommitRequest, unknown: Refused },
}

impl Held {
    /// The first sequence number of its records for a partition. Offsets have none.
    fn sequence_in(&self, partition: TopicPartition) -> Option<i32> {
        let Held::Produce { request, .. } = self else { return None };
        let (_, records) = request.partitions.iter().find(|(of, _)| *of == partition)?;
        Some(records.entries().first()?.header.base_sequence)
    }
}

/// A question to a coordinator.
#[derive(Clone, Debug)]
struct Verifying {
    held: Held,
    id: Arc<str>,
    producer: ProducerIdAndEpoch,
    /// Whether the partitions are to be added, and not only looked for.
    adds: bool,
    partitions: Vec<TopicPartition>,
    call: Option<CallId>,
    not_before: Time,
    /// Until when a busy coordinator is asked again.
    until: Time,
    /// Partitions in which the transaction has ended meanwhile.
    ended: Vec<TopicPartition>,
}

/// All questions of a leader.
#[derive(Clone, Default, Debug)]
pub(super) struct Verifications {
    asked: Vec<Verifying>,
    /// Of producers that a partition does not know yet: their epoch, and the lowest sequence number that they have tried in it.
    lowest: BTreeMap<(TopicPartition, i64), (i16, i32)>,
}

impl Verifications {
    /// The transaction of a producer has ended in a partition.
    pub fn on_marker(&mut self, partition: TopicPartition, producer_id: i64) {
        self.lowest.remove(&(partition, producer_id));
        for asked in self.asked.iter_mut().filter(|asked| asked.producer.0 == producer_id) {
            if asked.partitions.contains(&partition) {
                asked.ended.push(partition);
            }
        }
    }

    /// A replica is deleted. The verification state is part of its log, so a new log with the same name has none, and does not
    /// accept a verification that began in the deleted log.
    pub fn on_replica_deleted(&mut self, partition: TopicPartition) {
        self.lowest.retain(|(of, _), _| *of != partition);
        for asked in self.asked.iter_mut().filter(|asked| asked.partitions.contains(&partition)) {
            asked.ended.push(partition);
        }
    }

    /// An unknown producer tries to begin with this sequence number. Returns the lowest that it has tried in its epoch.
    fn tries(&mut self, partition: TopicPartition, (id, epoch): ProducerIdAndEpoch, sequence: i32) -> i32 {
        let lowest = self.lowest.entry((partition, id)).or_insert((epoch, sequence));
        if epoch > lowest.0 || epoch == lowest.0 && sequence < lowest.1 {
            *lowest = (epoch, sequence);
        }
        lowest.1
    }

    /// When the next question can be asked again.
    pub fn deadline(&self) -> Time {
        let waiting = self.asked.iter().filter(|asked| asked.call.is_none());
        waiting.map(|asked| asked.not_before).filter(|at| *at != Time::ZERO).min().unwrap_or(Time::NEVER)
    }
}

impl DataPlane {
    /// A producer appends, perhaps in a transaction.
    pub(super) fn on_produce(&mut self, context: RequestContext, request: ProduceRequest, env: &mut Env<'_>) {
        let RequestContext { reply_to, from, version } = context;
        let invalid = self.invalid_partitions(&request, version);
        let Some(id) = request.transactional_id.clone() else {
            return self.replicas.on_produce_verified(reply_to, from, version, request, invalid, env);
        };
        let adds = version >= ADDS_PARTITIONS;
        let asks = self.era.rules.transaction_verification.asks(false);
        let mut producer = None;
        let mut partitions = Vec::new();
        for (partition, records) in &request.partitions {
            let header = records.entries().first().map(|batch| batch.header);
            let Some(header) = header.filter(|header| header.attributes & TRANSACTIONAL != 0) else {
                continue;
            };
            producer = Some((header.producer_id, header.producer_epoch));
            let is_valid = invalid.iter().all(|(refused, _)| refused != partition);
            if is_valid && self.is_first_of(*partition, (header.producer_id, header.producer_epoch)) {
                partitions.push(*partition);
            }
        }
        match producer
            .filter(|_| !partitions.is_empty() && asks && (adds || self.config.transactions.verifies))
        {
            Some(producer) => {
                let held = Held::Produce { reply_to, from, version, request, invalid };
                self.verify(held, id, producer, partitions, adds, env);
            }
            None => self.replicas.on_produce_verified(reply_to, from, version, request, invalid, env),
        }
    }

    /// Offsets of a group are committed with a transaction.
    pub(super) fn on_txn_offset_commit(
        &mut self,
        context: RequestContext,
        mut request: TxnOffsetCommitRequest,
        env: &mut Env<'_>,
    ) {
        let asker = context.asker();
        let adds = asker.version >= ADDS_PARTITION;
        let asks = self.era.rules.transaction_verification.asks(true);
        self.count_offsets_partitions();
        let (topic, partition) = (self.groups.topic(), self.groups.partition_of(&request.group.group));
        let partition = TopicPartition { topic, partition };
        let unknown = self.remove_unknown(&mut request.partitions);
        // A request that the group coordinator refuses as a whole does not add its partition to the transaction.
        let is_served =
            !request.partitions.is_empty() && self.groups.check_status(&request.group.group).is_ok();
        let is_first = self.is_first_of(partition, request.producer);
        if is_served && is_first && asks && (adds || self.config.transactions.verifies) {
            let (id, producer) = (request.transactional_id.clone(), request.producer);
            self.verify(Held::Offsets { asker, request, unknown }, id, producer, vec![partition], adds, env);
        } else {
            self.groups.make_mut().commit_txn_offsets(asker, request, unknown, None, env);
        }
    }

    /// Whether this broker leads a partition that has no record of the producer's transaction. The marker of the last one may be
    /// under way.
    fn is_first_of(&self, partition: TopicPartition, producer: ProducerIdAndEpoch) -> bool {
        let Some(replica) = self.replicas.partition(partition).filter(|replica| replica.is_leader()) else {
            return false;
        };
        let by_epoch = self.era.release.look_up(BY_EPOCH) == Some(&true);
        replica.log.open_epoch(producer.0).is_none_or(|open| by_epoch && open != producer.1)
    }

    fn verify(
        &mut self,
        held: Held,
        id: Arc<str>,
        producer: ProducerIdAndEpoch,
        partitions: Vec<TopicPartition>,
        adds: bool,
        env: &Env<'_>,
    ) {
        let until = if adds { env.now + RETRY_FOR } else { env.now };
        let (call, not_before, ended) = (None, Time::ZERO, Vec::new());
        let verifying = Verifying { held, id, producer, adds, partitions, call, not_before, until, ended };
        self.with_transactions().verifications.asked.push(verifying);
    }

    /// Asks what can be asked now.
    pub(super) fn send_verifications(&mut self, env: &mut Env<'_>) {
        let mut lost = Vec::new();
        let Some(transactions) = &mut self.transactions else { return };
        let (coordinator, network) = (&transactions.coordinator, &mut transactions.network);
        for (place, asked) in transactions.verifications.asked.iter_mut().enumerate() {
            if asked.call.is_some() || asked.not_before > env.now {
                continue;
            }
            // From now on it waits for a connection, and not for a time.
            asked.not_before = Time::ZERO;
            let partition = coordinator.partition_of(&asked.id);
            let Some((_, node)) = self.replicas.metadata.live_leader(partition) else {
                lost.push((place, Some(KafkaError::CoordinatorNotAvailable)));
                continue;
            };
            let route = Route { node, channel: Channel::AddPartitionsToTxn };
            match network.ready(route, env) {
                Readiness::Ready => {}
                Readiness::Waiting => continue,
                Readiness::NotBefore(_) => {
                    lost.push((place, Some(KafkaError::NetworkException)));
                    continue;
                }
            }
            let api = ApiKey::AddPartitionsToTxn;
            let version =
                with_rule(network.version(route, api).unwrap_or(0), api, LAST_OF_PRODUCERS + 1, &self.era);
            if version <= LAST_OF_PRODUCERS {
                let skips = env.decide(self.era.rules.older_coordinator, |rule| rule.skips());
                lost.push((place, (!skips).then_some(KafkaError::NetworkException)));
                continue;
            }
            let request = AddPartitionsToTxnRequest {
                transactional_id: asked.id.clone(),
                producer: asked.producer,
                verify_only: !asked.adds,
                partitions: asked.partitions.clone(),
            };
            asked.call = Some(network.send(route, version, request.into(), true, env));
        }
        for (place, error) in lost.into_iter().rev() {
            let asked = self.with_transactions().verifications.asked.remove(place);
            let partitions = asked.partitions.iter();
            let errors = partitions.filter_map(|partition| Some((*partition, error?))).collect();
            self.go_on(asked, errors, env);
        }
    }

    /// The coordinator has answered; `None`: the connection was lost.
    pub(super) fn on_verified(
        &mut self,
        call: CallId,
        answer: Option<AddPartitionsToTxnResponse>,
        env: &mut Env<'_>,
    ) {
        let Some(transactions) = &mut self.transactions else { return };
        let all = &mut transactions.verifications.asked;
        let Some(place) = all.iter().position(|asked| asked.call == Some(call)) else { return };
        let errors: Vec<(TopicPartition, KafkaError)> = match answer {
            Some(answer) => {
                let refused = answer.partitions.into_iter();
                refused.filter_map(|(partition, error)| Some((partition, error?))).collect()
            }
            None => {
                let partitions = all[place].partitions.iter();
                partitions.map(|partition| (*partition, KafkaError::NetworkException)).collect()
            }
        };
        let is_busy = errors.iter().any(|(_, error)| *error == KafkaError::ConcurrentTransactions);
        if is_busy && env.now + RETRY_BACKOFF <= all[place].until {
            (all[place].call, all[place].not_before) = (None, env.now + RETRY_BACKOFF);
            // Each question has a guard of its own: a marker that came before it says nothing of this transaction.
            all[place].ended.clear();
            return;
        }
        let asked = all.remove(place);
        self.go_on(asked, errors, env);
    }

    /// What was held is carried out, but for what was refused.
    fn go_on(&mut self, asked: Verifying, errors: Vec<(TopicPartition, KafkaError)>, env: &mut Env<'_>) {
        let Verifying { held, ended, adds, producer, partitions, .. } = asked;
        let mut refused = Vec::new();
        for partition in partitions {
            let log = self.replicas.partition(partition).map(|replica| &replica.log);
            let known = log.and_then(|log| Some(log.producers().known().get(&producer.0)?.epoch));
            let sequence = held.sequence_in(partition).filter(|_| log.is_some() && known.is_none());
            let verifications = &mut self.with_transactions().verifications;
            if known.is_some() {
                // A batch of it has been appended. One that was verified and then refused has left its number here.
                verifications.lowest.remove(&(partition, producer.0));
            }
            let tried = sequence.map(|own| (own, verifications.tries(partition, producer, own)));
            let rules = &self.era.rules;
            let error = errors.iter().find(|(of, _)| *of == partition).map(|(_, error)| *error);
            let error = match (error, &held) {
                (Some(KafkaError::NetworkException), _) => {
                    let of_offsets = matches!(held, Held::Offsets { .. });
                    env.decide(rules.lost_verification, |rule| rule.error(of_offsets))
                }
                (Some(error), Held::Produce { version, .. }) => of_produce(error, *version, adds),
                (Some(error), Held::Offsets { .. }) => of_offsets(error),
                (None, _) if ended.contains(&partition) => {
                    env.decide(rules.ended_meanwhile, |rule| rule.error(known > Some(producer.1)))
                }
                (None, _) => {
                    let is_first = |(own, lowest)| {
                        env.decide(rules.verified_sequence, |rule| rule.accepts(own, lowest, adds))
                    };
                    if tried.is_none_or(is_first) {
                        continue;
                    }
                    KafkaError::OutOfOrderSequenceNumber
                }
            };
            refused.push((partition, error));
        }
        match held {
            Held::Produce { reply_to, from, version, request, invalid } => {
                refused.extend(invalid);
                self.replicas.on_produce_verified(reply_to, from, version, request, refused, env);
            }
            Held::Offsets { asker, request, unknown } => {
                let unverified = refused.first().map(|(_, error)| *error);
                self.groups.make_mut().commit_txn_offsets(asker, request, unknown, unverified, env);
            }
        }
    }
}

/// What a producer is told.
fn of_produce(error: KafkaError, version: i16, adds: bool) -> KafkaError {
    match error {
        KafkaError::InvalidTxnState | KafkaError::TransactionAbortable if version >= KNOWS_ABORTABLE => {
            KafkaError::TransactionAbortable
        }
        KafkaError::TransactionAbortable => KafkaError::InvalidTxnState,
        KafkaError::ProducerFenced => KafkaError::InvalidProducerEpoch,
        KafkaError::ConcurrentTransactions if adds => KafkaError::ConcurrentTransactions,
        KafkaError::ConcurrentTransactions
        | KafkaError::CoordinatorLoadInProgress
        | KafkaError::CoordinatorNotAvailable
        | KafkaError::NotCoordinator => KafkaError::NotEnoughReplicas,
        other => other,
    }
}

/// What a producer that commits offsets is told.
fn of_offsets(error: KafkaError) -> KafkaError {
    match error {
        KafkaError::ProducerFenced => KafkaError::InvalidProducerEpoch,
        KafkaError::NotCoordinator | KafkaError::UnknownTopicOrPartition => {
            KafkaError::CoordinatorNotAvailable
        }
        KafkaError::ConcurrentTransactions => KafkaError::CoordinatorLoadInProgress,
        other => other,
    }
}
