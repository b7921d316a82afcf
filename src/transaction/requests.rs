//! What producers, leaders of partitions and operators ask of the coordinator.
//!
//! | asks                                | versions before | since | what is called otherwise                                   |
//! |-------------------------------------|-----------------|-------|------------------------------------------------------------|
//! | InitProducerId                      | up to 3         | 4     | INVALID_PRODUCER_EPOCH became PRODUCER_FENCED (KIP-588)    |
//! | AddPartitionsToTxn, AddOffsetsToTxn | up to 1         | 2     | the same                                                   |
//! | EndTxn                              | up to 1         | 2     | the same                                                   |
//! | AddPartitionsToTxn, to verify       | 4               | 5     | INVALID_TXN_STATE became TRANSACTION_ABORTABLE (KIP-890)   |

use super::coordinator::{Name, Tells, TransactionCoordinator};
use super::metadata::{Ended, Ending, NO_EPOCH, TransactionMetadata, TransitMetadata};
use super::producer_ids::{ProducerIds, Wanted};
use super::records::TransactionState;
use crate::coordinator::Asker;
use crate::coordinator::LoadState;
use crate::era::Release;
use crate::error::KafkaError;
use crate::ids::{ProducerIdAndEpoch, TopicPartition};
use crate::messages::add_offsets_to_txn::AddOffsetsToTxnResponse;
use crate::messages::add_partitions_to_txn::{
    AddPartitionsToTxnRequest, AddPartitionsToTxnResponse, LAST_OF_PRODUCERS,
};
use crate::messages::describe_transactions::{DescribeTransactionsResponse, TransactionDescription};
use crate::messages::end_txn::{BUMPS_EPOCH, EndTxnRequest, EndTxnResponse};
use crate::messages::init_producer_id::{InitProducerIdRequest, InitProducerIdResponse};
use crate::messages::list_transactions::{ListTransactionsResponse, TransactionListing};
use crate::node::Env;
use crate::note::{Note, TransactionNote};
use crate::time::Micros;

/// The first version of InitProducerId that knows PRODUCER_FENCED.
const INIT_KNOWS_FENCED: i16 = 4;
/// The first version of the other requests that does.
const OTHERS_KNOW_FENCED: i16 = 2;
/// The first version of AddPartitionsToTxn that knows TRANSACTION_ABORTABLE.
const KNOWS_ABORTABLE: i16 = 5;

/// Whether a coordinator that is busy with an id says so before it looks at who asks.
const BUSY_FIRST: &[(Release, bool)] = &[(Release::FIRST, false), (Release::new(4, 0, 0), true)];

/// What was asked to be added, as the answer has it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Adds {
    /// Partitions: all of them join the transaction, or none.
    Partitions(Vec<TopicPartition>),
    /// The partition of a group.
    Offsets,
}

impl TransactionCoordinator {
    /// A producer comes with its id.
    pub(crate) fn on_init(
        &mut self,
        asker: Asker,
        request: InitProducerIdRequest,
        ids: &mut ProducerIds,
        env: &mut Env<'_>,
    ) {
        let id = request.transactional_id.clone().unwrap_or_default();
        let longest = self.config.transactions.max_timeout;
        let accepted = match self.epoch_for(&id) {
            Err(KafkaError::InvalidRequest) => Err(KafkaError::InvalidRequest),
            _ if request.timeout == Micros::ZERO || request.timeout > longest => {
                Err(KafkaError::InvalidTransactionTimeout)
            }
            other => other,
        };
        if let Err(error) = accepted {
            return answer_init(asker, Err(error), env);
        }
        if self.ids.contains_key(&id) && self.init(asker, &request, None, ids, env) {
            return;
        }
        let ticket = self.ticket();
        self.unnamed.insert(ticket, (asker, request));
        ids.on_request(Wanted::ByCoordinator(ticket), self.config.request_timeout, env);
    }

    /// The producer id that an InitProducerId has waited for is there, or could not be allocated.
    pub(crate) fn on_producer_id(
        &mut self,
        ticket: u64,
        given: Result<i64, KafkaError>,
        ids: &mut ProducerIds,
        env: &mut Env<'_>,
    ) {
        let Some((asker, request)) = self.unnamed.remove(&ticket) else { return };
        let id = request.transactional_id.clone().unwrap_or_default();
        match given.and_then(|given| self.epoch_for(&id).map(|_| given)) {
            Err(error) => answer_init(asker, Err(error), env),
            Ok(given) => {
                let new = || TransactionMetadata::new(given, request.timeout, env.wall);
                self.ids.entry(id).or_insert_with(new);
                self.init(asker, &request, Some(given), ids, env);
            }
        }
    }

    /// Handles InitProducerId for a known transactional id. Returns false, and does nothing, if the epochs are exhausted and there
    /// is no `new_id`.
    fn init(
        &mut self,
        asker: Asker,
        request: &InitProducerIdRequest,
        new_id: Option<i64>,
        ids: &mut ProducerIds,
        env: &mut Env<'_>,
    ) -> bool {
        let id = request.transactional_id.clone().unwrap_or_default();
        let Some(known) = self.ids.get(&id) else { return false };
        let mut next = known.init(request.producer, request.timeout, env.wall, || new_id);
        if let (Ok(next), NO_EPOCH) = (&mut next, known.now.producer.1) {
            next.producer.1 = self.config.transactions.first_producer_epoch;
        }
        match (next, self.epoch_for(&id)) {
            (Err(KafkaError::CoordinatorLoadInProgress), _) => return false,
            (Err(error), _) | (_, Err(error)) => answer_init(asker, Err(error), env),
            (Ok(next), _) if next.state == TransactionState::PrepareEpochFence => {
                env.note(|| Note::Transaction(id.clone(), TransactionNote::TakenOver));
                if let Err(error) = self.abort(&id, true, Tells::Successor(asker), ids, env) {
                    answer_init(asker, Err(error), env);
                }
            }
            (Ok(next), Ok(epoch)) => self.store(&id, epoch, next, Tells::Init(asker)),
        }
        true
    }

    /// Aborts an open transaction without being asked by its producer, who is fenced or not.
    ///
    /// # Errors
    /// If the producer epoch cannot be raised, or a new producer id is needed and the broker has none yet.
    pub(super) fn abort(
        &mut self,
        id: &Name,
        fences: bool,
        tells: Tells,
        ids: &mut ProducerIds,
        env: &mut Env<'_>,
    ) -> Result<(), KafkaError> {
        let epoch = self.epoch_for(id)?;
        let known = self.ids.get(id).ok_or(KafkaError::InvalidProducerIdMapping)?;
        let rule = self.era.rules.failed_fence;
        let mut producer = known.now.producer;
        // No client asks, so the level of the cluster counts.
        let version = self.transaction_version;
        let mut next_id = None;
        if fences {
            let last_epoch = self.era.rules.last_epoch;
            if !env.decide(last_epoch, |rule| rule.can_abort(producer.1)) {
                return Err(KafkaError::UnknownServerError);
            }
            if env.decide(last_epoch, |rule| rule.rotates_id(known.now.is_exhausted(), version)) {
                next_id = Some(ids.take(env.now).ok_or(KafkaError::CoordinatorLoadInProgress)?);
            }
            producer = known.fence(|epoch, failed| rule.next(epoch, failed));
            producer.1 =
                env.decide(self.era.rules.coordinators_abort, |rule| rule.epoch(producer.1, version));
        }
        let ending = Ending { producer, committed: false, by_producer: false, bumps: false };
        if let Ended::Prepare(next) = known.end(ending, env.wall, || None)? {
            let client_version = if version >= 2 { version } else { 0 };
            self.store(id, epoch, TransitMetadata { client_version, next_id, ..next }, tells);
        }
        Ok(())
    }

    /// Partitions are to join a transaction, or it is asked whether they are in it.
    pub fn on_add_partitions(
        &mut self,
        asker: Asker,
        request: &AddPartitionsToTxnRequest,
        env: &mut Env<'_>,
    ) {
        let id = &request.transactional_id;
        if request.verify_only {
            let answer = self.verify(asker, request);
            return env.reply(asker.to, answer.into());
        }
        // Leaders add them only for producers of `transaction.version` 2.
        let client_version = if asker.version > LAST_OF_PRODUCERS { 2 } else { 0 };
        let adds = Adds::Partitions(request.partitions.clone());
        self.add(asker, id, request.producer, &request.partitions, client_version, adds, env);
    }

    /// Offsets of a group are to be committed with a transaction: the group's partition joins it.
    pub fn on_add_offsets(
        &mut self,
        asker: Asker,
        id: &Name,
        producer: ProducerIdAndEpoch,
        partition: TopicPartition,
        env: &mut Env<'_>,
    ) {
        self.add(asker, id, producer, &[partition], 0, Adds::Offsets, env);
    }

    #[allow(clippy::too_many_arguments, reason = "what a producer says, and what it is told")]
    fn add(
        &mut self,
        asker: Asker,
        id: &Name,
        producer: ProducerIdAndEpoch,
        partitions: &[TopicPartition],
        client_version: i16,
        adds: Adds,
        env: &mut Env<'_>,
    ) {
        let busy_first = self.era.release.look_up(BUSY_FIRST) == Some(&true);
        let next = self.epoch_for(id).and_then(|epoch| {
            let known = self.ids.get(id).ok_or(KafkaError::InvalidProducerIdMapping)?;
            let next = known.add(producer, partitions, client_version, env.wall, busy_first)?;
            Ok(next.map(|next| (epoch, next)))
        });
        match next {
            Ok(Some((epoch, next))) => self.store(id, epoch, next, Tells::Add(asker, adds)),
            Ok(None) => answer_added(asker, adds, None, env),
            Err(error) => answer_added(asker, adds, Some(error), env),
        }
    }

    fn verify(&self, asker: Asker, request: &AddPartitionsToTxnRequest) -> AddPartitionsToTxnResponse {
        let known = self.epoch_for(&request.transactional_id).and_then(|_| {
            self.ids.get(&request.transactional_id).ok_or(KafkaError::InvalidProducerIdMapping)
        });
        let missing = match asker.version >= KNOWS_ABORTABLE {
            true => KafkaError::TransactionAbortable,
            false => KafkaError::InvalidTxnState,
        };
        let one = |partition: &TopicPartition| {
            let is_in = known.and_then(|known| known.verify(request.producer, *partition));
            (*partition, is_in.map(|is_in| (!is_in).then_some(missing)).unwrap_or_else(Some))
        };
        AddPartitionsToTxnResponse { partitions: request.partitions.iter().map(one).collect() }
    }

    /// All its ids, for an operator.
    pub(crate) fn list(&self) -> ListTransactionsResponse {
        let listed = self.ids.iter().map(|(id, known)| TransactionListing {
            transactional_id: id.clone(),
            producer_id: known.now.producer.0,
            state: known.now.state,
        });
        let transactions = match self.owned.states().all(|state| state == LoadState::Active) {
            true => Ok(listed.collect()),
            false => Err(KafkaError::CoordinatorLoadInProgress),
        };
        ListTransactionsResponse { transactions }
    }

    /// One of them.
    pub(crate) fn describe(&self, id: &str) -> DescribeTransactionsResponse {
        let transaction = self.epoch_for(id).and_then(|_| {
            let now = &self.ids.get(id).ok_or(KafkaError::TransactionalIdNotFound)?.now;
            let partitions = match now.state {
                TransactionState::Ongoing => now.partitions.iter().copied().collect(),
                _ => self.markers.left_of(id).collect(),
            };
            let (producer, state, timeout, start) = (now.producer, now.state, now.timeout, now.start);
            Ok(Box::new(TransactionDescription { producer, state, timeout, start, partitions }))
        });
        DescribeTransactionsResponse { transaction }
    }

    /// A producer ends its transaction.
    pub(crate) fn on_end(
        &mut self,
        asker: Asker,
        request: &EndTxnRequest,
        ids: &mut ProducerIds,
        env: &mut Env<'_>,
    ) {
        let EndTxnRequest { transactional_id: id, producer, committed } = request;
        let bumps = asker.version >= BUMPS_EPOCH;
        let ending = Ending { producer: *producer, committed: *committed, by_producer: true, bumps };
        let ended = self.epoch_for(id).and_then(|epoch| {
            let known = self.ids.get(id).ok_or(KafkaError::InvalidProducerIdMapping)?;
            let ended = known.end(ending, env.wall, || ids.take(env.now))?;
            let raises = bumps && matches!(ended, Ended::Prepare(_));
            match raises && !env.decide(self.era.rules.last_epoch, |rule| rule.can_abort(producer.1)) {
                true => Err(KafkaError::UnknownServerError),
                false => Ok((epoch, ended)),
            }
        });
        match ended {
            Ok((epoch, Ended::Prepare(next))) => self.store(id, epoch, next, Tells::End(asker)),
            Ok((_, Ended::Already(producer))) => answer_ended(asker, Ok(producer), env),
            Err(error) => answer_ended(asker, Err(error), env),
        }
    }
}

/// What an older version has instead of PRODUCER_FENCED.
fn known_in(version: i16, since: i16, error: KafkaError) -> KafkaError {
    match error {
        KafkaError::ProducerFenced if version < since => KafkaError::InvalidProducerEpoch,
        other => other,
    }
}

pub(super) fn answer_init(asker: Asker, producer: Result<ProducerIdAndEpoch, KafkaError>, env: &mut Env<'_>) {
    let producer = producer.map_err(|error| known_in(asker.version, INIT_KNOWS_FENCED, error));
    env.reply(asker.to, InitProducerIdResponse { producer }.into());
}

pub(super) fn answer_added(asker: Asker, adds: Adds, error: Option<KafkaError>, env: &mut Env<'_>) {
    let error = error.map(|error| known_in(asker.version, OTHERS_KNOW_FENCED, error));
    env.reply(
        asker.to,
        match adds {
            Adds::Partitions(partitions) => {
                let partitions = partitions.into_iter().map(|partition| (partition, error)).collect();
                AddPartitionsToTxnResponse { partitions }.into()
            }
            Adds::Offsets => AddOffsetsToTxnResponse { error }.into(),
        },
    );
}

pub(super) fn answer_ended(asker: Asker, result: Result<ProducerIdAndEpoch, KafkaError>, env: &mut Env<'_>) {
    let result = result.map_err(|error| known_in(asker.version, OTHERS_KNOW_FENCED, error));
    let result = result.map(|next| (asker.version >= BUMPS_EPOCH).then_some(next));
    env.reply(asker.to, EndTxnResponse { result }.into());
}
