//! The coordinator of all transactional ids whose partitions this broker leads: what it knows, what it writes, and what happens when
//! that stands in the log, or does not (`TransactionStateManager.appendTransactionToLog`).
//!
//! | the log says                                                       | who asked is told         |
//! |--------------------------------------------------------------------|---------------------------|
//! | too few replicas, timed out, unknown partition                     | COORDINATOR_NOT_AVAILABLE |
//! | not leader, storage error; or the coordinator has another epoch    | NOT_COORDINATOR           |
//!
//! An append that has failed may stand in the log all the same: after the next election it counts.

use super::markers::{EndOfTransaction, Markers};
use super::metadata::{TransactionMetadata, TransitMetadata};
use super::records::{TransactionState, write_key};
use super::timers::Task;
use super::{TRANSACTION_STATE_TOPIC, requests};
use crate::config::BrokerConfig;
use crate::coordinator::{Asker, LoadState, OwnedPartitions, Store, WriteQueue, is_valid_id, partition_for};
use crate::era::Era;
use crate::error::KafkaError;
use crate::hash_order::HashOrder;
use crate::ids::{LeaderEpoch, Offset, ProducerIdAndEpoch, Topic, TopicPartition};
use crate::messages::init_producer_id::InitProducerIdRequest;
use crate::messages::produce::Acks;
use crate::node::Env;
use crate::note::{Note, TransactionNote};
use crate::time::{Time, Timers};
use std::collections::BTreeMap;
use std::sync::Arc;

/// A text that no copy is made of.
pub(super) type Name = Arc<str>;

/// Who is told what became of a change.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) enum Tells {
    /// A producer that wants its id and epoch.
    Init(Asker),
    /// A producer or a leader that has added partitions.
    Add(Asker, requests::Adds),
    /// A producer that ends its transaction.
    End(Asker),
    /// A producer that is to ask again, since its predecessor's transaction was open.
    Successor(Asker),
    /// Nobody.
    Nobody,
}

/// A change on its way into the log.
#[derive(Clone, Debug)]
struct Pending {
    id: Name,
    /// The coordinator's epoch when it was decided.
    epoch: LeaderEpoch,
    /// What the id will be; none if it expires.
    next: Option<TransitMetadata>,
    tells: Tells,
}

/// The coordinator in one broker.
#[derive(Clone, Debug)]
pub struct TransactionCoordinator {
    pub(super) config: Arc<BrokerConfig>,
    pub(super) era: Arc<Era>,
    /// [`TRANSACTION_STATE_TOPIC`].
    topic: Topic,
    /// How many partitions it has.
    pub(super) partitions: i32,
    /// The cluster's `transaction.version`.
    pub(super) transaction_version: i16,
    pub(super) owned: OwnedPartitions<LeaderEpoch>,
    pub(super) ids: BTreeMap<Name, TransactionMetadata>,
    /// Markers on their way.
    pub markers: Markers,
    writes: WriteQueue<Pending>,
    /// That transactions are complete, which the log did not take.
    refused: Vec<(Name, LeaderEpoch, TransitMetadata)>,
    /// InitProducerId requests that wait for a producer id, by ticket.
    pub(super) unnamed: BTreeMap<u64, (Asker, InitProducerIdRequest)>,
    pub(super) timers: Timers<Task>,
}

impl TransactionCoordinator {
    /// It coordinates nothing yet.
    pub fn new(config: &Arc<BrokerConfig>, era: &Arc<Era>) -> TransactionCoordinator {
        TransactionCoordinator {
            topic: Topic::new(TRANSACTION_STATE_TOPIC),
            partitions: config.transactions.log_partitions,
            transaction_version: 0,
            config: Arc::clone(config),
            era: Arc::clone(era),
            owned: OwnedPartitions::new(),
            ids: BTreeMap::new(),
            markers: Markers::default(),
            writes: WriteQueue::new(),
            refused: Vec::new(),
            unnamed: BTreeMap::new(),
            timers: Timers::default(),
        }
    }

    /// The topic that ids live in.
    pub fn topic(&self) -> Topic {
        self.topic
    }

    /// How many partitions it has, now that it is known, and the level of `transaction.version`.
    pub fn set_cluster(&mut self, partitions: Option<i32>, transaction_version: i16) {
        self.partitions = partitions.unwrap_or(self.partitions);
        self.transaction_version = transaction_version;
    }

    /// The partition that an id belongs to.
    pub fn partition_of(&self, id: &str) -> TopicPartition {
        TopicPartition { topic: self.topic, partition: partition_for(id, self.partitions) }
    }

    /// The ids that it coordinates, by name.
    pub fn transactions(&self) -> impl Iterator<Item = (&Arc<str>, &TransactionMetadata)> {
        self.ids.iter()
    }

    /// An id that it coordinates.
    pub fn transaction(&self, id: &str) -> Option<&TransactionMetadata> {
        self.ids.get(id)
    }

    /// Whether it has read this partition and answers for its ids.
    pub fn coordinates(&self, partition: i32) -> bool {
        self.owned.state(partition) == Some(LoadState::Active)
    }

    /// What is to be written since this was asked last.
    pub fn take_stores(&mut self) -> Vec<Store> {
        self.writes.take_unsent()
    }

    /// Whether anything is to be written.
    pub fn wants_to_store(&self) -> bool {
        self.writes.has_unsent()
    }

    /// A number by which an answer finds its way back.
    pub(super) fn ticket(&mut self) -> u64 {
        self.writes.next_ticket()
    }

    /// The epoch in which it coordinates an id.
    ///
    /// # Errors
    /// If the transactional id is not valid, or this broker is not its coordinator, or is still loading it.
    pub(super) fn epoch_for(&self, id: &str) -> Result<LeaderEpoch, KafkaError> {
        match self.owned.get(partition_for(id, self.partitions)) {
            _ if !is_valid_id(id) => Err(KafkaError::InvalidRequest),
            None => Err(KafkaError::NotCoordinator),
            Some((LoadState::Loading | LoadState::Stuck, _)) => Err(KafkaError::CoordinatorLoadInProgress),
            Some((LoadState::Active | LoadState::Removed, epoch)) => Ok(epoch),
        }
    }

    /// Writes a change down. Until it stands in the log it is pending.
    pub(super) fn store(&mut self, id: &Name, epoch: LeaderEpoch, next: TransitMetadata, tells: Tells) {
        if let Some(known) = self.ids.get_mut(id) {
            known.pending = Some(next.state);
        }
        self.write(id, epoch, Some(next), tells);
    }

    /// Writes down that an id has expired.
    pub(super) fn store_tombstone(&mut self, id: &Name, epoch: LeaderEpoch) {
        if let Some(known) = self.ids.get_mut(id) {
            known.pending = Some(TransactionState::Dead);
        }
        self.write(id, epoch, None, Tells::Nobody);
    }

    fn write(&mut self, id: &Name, epoch: LeaderEpoch, next: Option<TransitMetadata>, tells: Tells) {
        let ticket = self.ticket();
        let version = i16::from(self.transaction_version > 0);
        let record = next.as_ref().map(|next| next.to_record(&self.era, self.transaction_version));
        let value = record.map(|record| record.write_in(version, HashOrder::of_transactions(&self.era)));
        // As long as the transaction itself may take.
        let timeout = next.as_ref().map_or(self.config.request_timeout, |next| next.timeout);
        let write = Store {
            ticket,
            partition: self.partition_of(id),
            records: vec![(write_key(id), value)],
            producer: None,
            acks: Acks::All,
            timeout,
        };
        self.writes.push(write, Pending { id: id.clone(), epoch, next, tells });
    }

    /// What was to be written stands in the log, or does not.
    pub fn on_stored(&mut self, ticket: u64, stored: Result<Offset, KafkaError>, env: &mut Env<'_>) {
        let Some(Pending { id, epoch, next, tells }) = self.writes.complete(ticket) else { return };
        let stored = match self.epoch_for(&id) {
            // It was lost meanwhile, and perhaps it is back.
            Ok(current) if current == epoch => stored.map_err(of_log),
            _ => return self.answer(tells, Err(KafkaError::NotCoordinator), env),
        };
        let Some(known) = self.ids.get_mut(&id) else { return };
        known.pending = None;
        match (stored, next) {
            (Ok(_), None) => {
                self.ids.remove(&id);
                env.note(|| Note::Transaction(id, TransactionNote::Expired));
            }
            (Ok(_), Some(next)) => {
                let (last, begins) = (known.now.start, next.state == TransactionState::Ongoing);
                if begins && env.decide(self.era.rules.earlier_start, |rule| rule.blocks(last, next.start)) {
                    known.pending = Some(next.state);
                    return env.note(|| Note::Transaction(id, TransactionNote::Blocked));
                }
                known.now = next;
                self.on_changed(&id, epoch, tells, env);
            }
            (Err(error), Some(next)) => {
                let fences = matches!(tells, Tells::Successor(_) | Tells::Nobody)
                    && next.state == TransactionState::PrepareAbort;
                if fences && self.era.rules.coordinators_abort.raises_before_writing(next.client_version) {
                    // Nobody was given that epoch: it is the next try's.
                    (known.now.producer, known.has_failed_fence) = (next.producer, true);
                }
                let completes =
                    matches!(next.state, TransactionState::CompleteCommit | TransactionState::CompleteAbort);
                if completes && error == KafkaError::CoordinatorNotAvailable {
                    // All partitions know it: that cannot be taken back.
                    known.pending = Some(next.state);
                    self.refused.push((id, epoch, next));
                    return self.timers.set(Task::WriteAgain, env.now + self.config.request_timeout);
                }
                self.answer(tells, Err(error), env);
            }
            (Err(_), None) => {
                if env.decide(self.era.rules.failed_expiry, |rule| rule.blocks()) {
                    known.pending = Some(TransactionState::Dead);
                    env.note(|| Note::Transaction(id, TransactionNote::Blocked));
                }
            }
        }
    }

    /// A partition is read again: the log will tell what became of the changes that are on their way. Who waits has to ask again.
    pub(super) fn give_up_changes(&mut self, partition: i32, env: &mut Env<'_>) {
        let partitions = self.partitions;
        self.refused.retain(|(id, ..)| partition_for(id, partitions) != partition);
        for pending in self.writes.abandon(|pending| partition_for(&pending.id, partitions) == partition) {
            self.answer(pending.tells, Err(KafkaError::CoordinatorLoadInProgress), env);
        }
    }

    /// Writes again what the log has refused and cannot be taken back (`txnLogAppendRetryQueue`). The thread that sends markers does so
    /// when it has something else to do, and at the latest after `request.timeout.ms`.
    pub(super) fn write_again(&mut self) {
        for (id, epoch, next) in std::mem::take(&mut self.refused) {
            if self.epoch_for(&id) == Ok(epoch) {
                self.store(&id, epoch, next, Tells::Nobody);
            }
        }
    }

    /// An id has changed for good.
    fn on_changed(&mut self, id: &Name, epoch: LeaderEpoch, tells: Tells, env: &mut Env<'_>) {
        let Some(known) = self.ids.get_mut(id) else { return };
        let (state, producer) = (known.now.state, known.now.producer);
        env.note(|| {
            let partitions = known.now.partitions.iter().copied().collect();
            Note::Transaction(id.clone(), TransactionNote::StateChanged { state, producer, partitions })
        });
        if matches!(state, TransactionState::PrepareCommit | TransactionState::PrepareAbort) {
            known.has_failed_fence = false;
            let answer = known.now.next_id.map_or(producer, |next| (next, 0));
            self.answer(tells, Ok(answer), env);
            return self.tell_partitions(id, epoch);
        }
        self.answer(tells, Ok(producer), env);
    }

    /// Sends the markers of a transaction that is prepared.
    pub(super) fn tell_partitions(&mut self, id: &Name, epoch: LeaderEpoch) {
        let Some(known) = self.ids.get_mut(id) else { return };
        let committed = known.now.state == TransactionState::PrepareCommit;
        known.pending =
            Some(if committed { TransactionState::CompleteCommit } else { TransactionState::CompleteAbort });
        let end = EndOfTransaction {
            producer: known.now.producer,
            committed,
            coordinator_epoch: epoch.0,
            transaction_version: known.now.client_version,
        };
        let partitions = known.now.partitions.clone();
        self.markers.add(id, end, &partitions);
        self.write_again();
    }

    /// All partitions of a transaction know that it has ended.
    pub fn on_told(&mut self, id: &Name, epoch: i32, env: &Env<'_>) {
        self.write_again();
        let Ok(current) = self.epoch_for(id) else { return };
        if current.0 == epoch
            && let Some(known) = self.ids.get(id)
        {
            let complete = known.complete(env.wall);
            self.store(id, current, complete, Tells::Nobody);
        }
    }

    fn answer(&self, tells: Tells, result: Result<ProducerIdAndEpoch, KafkaError>, env: &mut Env<'_>) {
        match tells {
            Tells::Nobody => {}
            Tells::Init(asker) => requests::answer_init(asker, result, env),
            // Its predecessor's transaction is being aborted.
            Tells::Successor(asker) => {
                let error = result.err().unwrap_or(KafkaError::ConcurrentTransactions);
                requests::answer_init(asker, Err(error), env);
            }
            Tells::Add(asker, adds) => requests::answer_added(asker, adds, result.err(), env),
            Tells::End(asker) => requests::answer_ended(asker, result, env),
        }
    }

    /// When something happens without being asked.
    pub fn deadline(&self) -> Option<Time> {
        self.timers.deadline()
    }
}

/// What who asks is told when the log refuses.
fn of_log(error: KafkaError) -> KafkaError {
    match error {
        KafkaError::UnknownTopicOrPartition
        | KafkaError::NotEnoughReplicas
        | KafkaError::NotEnoughReplicasAfterAppend
        | KafkaError::RequestTimedOut => KafkaError::CoordinatorNotAvailable,
        KafkaError::NotLeaderOrFollower | KafkaError::KafkaStorageError => KafkaError::NotCoordinator,
        other => other,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ids::BrokerId;
    use crate::testing::TestEnv;
    use crate::time::{Micros, Timestamp};
    use std::collections::BTreeSet;

    #[test]
    fn what_a_removed_coordinator_has_kept_stops_its_next_loading() {
        for (release, follows, loads) in
            [("2.4.0", false, false), ("2.4.0", true, true), ("2.4.1", false, true)]
        {
            let era = Era::parse(release).expect("a release");
            let config = BrokerConfig::new(&era, BrokerId(1), &[]).expect("settings");
            let mut coordinator = TransactionCoordinator::new(&Arc::new(config), &Arc::new(era));
            let mut env = TestEnv::new();
            coordinator.owned.start_loading(0, LeaderEpoch(0));
            coordinator.owned.transition(0, LoadState::Active);
            coordinator.on_removal(0, &mut env.env());
            if follows {
                coordinator.on_resignation(0, &mut env.env());
            }
            coordinator.on_election(0, LeaderEpoch(2), env.now);
            assert_eq!(
                coordinator.to_load(env.now + Micros::from_millis(1000)).is_some(),
                loads,
                "{release}"
            );
        }
    }

    #[test]
    fn that_a_transaction_is_complete_is_written_until_the_log_takes_it() {
        let era = Era::parse("2.8").expect("a release");
        let config = BrokerConfig::new(&era, BrokerId(1), &[]).expect("settings");
        let mut coordinator = TransactionCoordinator::new(&Arc::new(config), &Arc::new(era));
        let mut env = TestEnv::new();
        let (id, epoch): (Name, _) = ("a".into(), LeaderEpoch(3));
        let partition = coordinator.partition_of(&id).partition;
        coordinator.owned.start_loading(partition, epoch);
        coordinator.owned.transition(partition, LoadState::Active);
        let now = TransitMetadata {
            producer: (7, 0),
            last_epoch: -1,
            previous_id: None,
            next_id: None,
            client_version: 0,
            timeout: Micros::from_millis(60_000),
            state: TransactionState::PrepareCommit,
            partitions: BTreeSet::new(),
            start: Timestamp(1),
            last_update: Timestamp(1),
        };
        coordinator
            .ids
            .insert(id.clone(), TransactionMetadata { now, pending: None, has_failed_fence: false });
        coordinator.on_told(&id, epoch.0, &env.env());
        let refuse = |coordinator: &mut TransactionCoordinator, env: &mut TestEnv| {
            let stores = coordinator.take_stores();
            assert_eq!(stores.len(), 1);
            coordinator.on_stored(stores[0].ticket, Err(KafkaError::NotEnoughReplicas), &mut env.env());
            assert!(!coordinator.wants_to_store(), "not at once");
            assert_eq!(coordinator.ids[&id].pending, Some(TransactionState::CompleteCommit));
        };
        for _ in 0..2 {
            refuse(&mut coordinator, &mut env);
            env.now += coordinator.config.request_timeout;
            coordinator.on_wake(&mut env.env());
        }
        let last = coordinator.take_stores().remove(0).ticket;
        coordinator.on_stored(last, Ok(Offset(5)), &mut env.env());
        assert_eq!(coordinator.ids[&id].now.state, TransactionState::CompleteCommit);
    }
}
