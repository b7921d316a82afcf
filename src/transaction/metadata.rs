//! A transactional id as its coordinator has it, and every way in which it may change (`TransactionMetadata`).
//!
//! A change is decided here, written into the log, and counts when it stands there. Meanwhile it is *pending*, and whoever else asks
//! about the id gets CONCURRENT_TRANSACTIONS. None of this touches a log or a clock.

use super::records::{TransactionLogValue, TransactionState};
use crate::era::{Era, Release};
use crate::error::KafkaError;
use crate::ids::{ProducerIdAndEpoch, TopicPartition};
use crate::time::{Micros, Timestamp};
use std::collections::BTreeSet;

/// "No epoch": the id has no producer yet, or nobody was given its last epoch.
pub const NO_EPOCH: i16 = -1;
/// The last epoch that a producer is given. The one above is for fencing it.
const LAST_EPOCH: i16 = i16::MAX - 1;

/// Whether the record of an id names the producer ids before and after it (KAFKA-20310).
const NAMES_OTHER_IDS: &[(Release, bool)] = &[(Release::FIRST, false), (Release::new(4, 3, 0), true)];

/// All that is known of an id, and stands in its record but for the last epoch (`TxnTransitMetadata`).
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct TransitMetadata {
    /// Who may write.
    pub producer: ProducerIdAndEpoch,
    /// The epoch before, if its producer was given it: it may ask again.
    pub last_epoch: i16,
    /// The producer id before this one, if its epochs are used up.
    pub previous_id: Option<i64>,
    /// The producer id that follows when this transaction is complete.
    pub next_id: Option<i64>,
    /// The `transaction.version` of its producer.
    pub client_version: i16,
    /// How long a transaction may last.
    pub timeout: Micros,
    /// How far it is.
    pub state: TransactionState,
    /// The partitions of its transaction.
    pub partitions: BTreeSet<TopicPartition>,
    /// When its transaction began, or -1.
    pub start: Timestamp,
    /// When it changed last.
    pub last_update: Timestamp,
}

/// A transactional id.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct TransactionMetadata {
    /// As it stands in the log.
    pub now: TransitMetadata,
    /// What it is about to be.
    pub pending: Option<TransactionState>,
    /// Whether the last try to fence its producer has failed.
    pub has_failed_fence: bool,
}

/// Who ends a transaction.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct Ending {
    /// As whom.
    pub producer: ProducerIdAndEpoch,
    /// Whether it is to be committed.
    pub committed: bool,
    /// Whether the producer itself asks; else the coordinator does, for a successor or because time is up.
    pub by_producer: bool,
    /// Whether every transaction of this producer has an epoch of its own (`transaction.version` 2).
    pub bumps: bool,
}

/// What comes of it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Ended {
    /// It has ended so before.
    Already(ProducerIdAndEpoch),
    /// It is to be written that it ends.
    Prepare(TransitMetadata),
}

impl TransitMetadata {
    /// As a record of its log, for a cluster of this `transaction.version`.
    pub fn to_record(&self, era: &Era, transaction_version: i16) -> TransactionLogValue {
        let names = era.release.look_up(NAMES_OTHER_IDS) == Some(&true) && transaction_version > 0;
        TransactionLogValue {
            producer: self.producer,
            timeout: self.timeout,
            state: self.state,
            partitions: (self.state != TransactionState::Empty).then(|| self.partitions.clone()),
            last_update: self.last_update,
            start: self.start,
            previous_producer_id: names.then(|| self.previous_id.unwrap_or(self.producer.0)),
            next_producer_id: self.next_id.filter(|_| names),
            client_version: self.client_version,
        }
    }

    fn of_record(value: TransactionLogValue) -> TransitMetadata {
        TransitMetadata {
            previous_id: value.previous_producer_id.filter(|id| *id != value.producer.0),
            producer: value.producer,
            last_epoch: NO_EPOCH,
            next_id: value.next_producer_id,
            client_version: value.client_version,
            timeout: value.timeout,
            state: value.state,
            partitions: value.partitions.unwrap_or_default(),
            start: value.start,
            last_update: value.last_update,
        }
    }

    /// Whether no epoch is left for its producer.
    pub fn is_exhausted(&self) -> bool {
        self.producer.1 >= LAST_EPOCH
    }
}

impl TransactionMetadata {
    /// Of an id that nobody has used yet.
    pub fn new(producer_id: i64, timeout: Micros, now: Timestamp) -> TransactionMetadata {
        TransactionMetadata::at(TransitMetadata {
            producer: (producer_id, NO_EPOCH),
            last_epoch: NO_EPOCH,
            previous_id: None,
            next_id: None,
            client_version: 0,
            timeout,
            state: TransactionState::Empty,
            partitions: BTreeSet::new(),
            start: Timestamp::NONE,
            last_update: now,
        })
    }

    /// As the log has it.
    pub fn of_record(value: TransactionLogValue) -> TransactionMetadata {
        TransactionMetadata::at(TransitMetadata::of_record(value))
    }

    fn at(now: TransitMetadata) -> TransactionMetadata {
        TransactionMetadata { now, pending: None, has_failed_fence: false }
    }

    /// Its producer comes, perhaps not for the first time, or a successor does (`prepareInitProducerIdTransit`). `known`: what the
    /// producer says that it has. `new_id`: a fresh producer id, asked for only where epochs are used up.
    ///
    /// # Errors
    /// Why not, or not yet.
    pub fn init(
        &self,
        known: Option<ProducerIdAndEpoch>,
        timeout: Micros,
        now: Timestamp,
        new_id: impl FnOnce() -> Option<i64>,
    ) -> Result<TransitMetadata, KafkaError> {
        let (id, epoch) = self.now.producer;
        let is_ours = |(known_id, known_epoch): ProducerIdAndEpoch| {
            epoch == NO_EPOCH
                || known_id == id
                || Some(known_id) == self.now.previous_id && known_epoch >= LAST_EPOCH
        };
        if self.pending.is_some() {
            return Err(KafkaError::ConcurrentTransactions);
        } else if !known.is_none_or(is_ours) {
            return Err(KafkaError::ProducerFenced);
        }
        let empty = TransitMetadata {
            state: TransactionState::Empty,
            partitions: BTreeSet::new(),
            start: Timestamp::NONE,
            last_update: now,
            timeout,
            next_id: None,
            ..self.now.clone()
        };
        match self.now.state {
            TransactionState::PrepareCommit | TransactionState::PrepareAbort => {
                Err(KafkaError::ConcurrentTransactions)
            }
            TransactionState::Ongoing => {
                Ok(TransitMetadata { state: TransactionState::PrepareEpochFence, ..self.now.clone() })
            }
            _ if self.now.is_exhausted() && known.is_none_or(|(_, known)| known == epoch) => {
                let new = new_id().ok_or(KafkaError::CoordinatorLoadInProgress)?;
                let last_epoch = if known.is_some() { epoch } else { NO_EPOCH };
                Ok(TransitMetadata { producer: (new, 0), last_epoch, previous_id: Some(id), ..empty })
            }
            // `prepareIncrementProducerEpoch` throws for an exhausted epoch, even if the request is only a retry.
            _ if self.now.is_exhausted() => Err(KafkaError::UnknownServerError),
            _ => {
                let (epoch, last_epoch) = match known {
                    None => (epoch + 1, NO_EPOCH),
                    Some((_, known)) if epoch == NO_EPOCH || known == epoch => (epoch + 1, epoch),
                    // It was told, and has not heard.
                    Some((_, known)) if known == self.now.last_epoch => (epoch, self.now.last_epoch),
                    Some(_) => return Err(KafkaError::ProducerFenced),
                };
                Ok(TransitMetadata { producer: (id, epoch), last_epoch, ..empty })
            }
        }
    }

    /// Whether somebody who names this producer may add partitions, or ask which there are.
    fn check(&self, producer: ProducerIdAndEpoch) -> Result<(), KafkaError> {
        if producer.0 != self.now.producer.0 {
            Err(KafkaError::InvalidProducerIdMapping)
        } else if producer.1 != self.now.producer.1 {
            Err(KafkaError::ProducerFenced)
        } else if matches!(self.now.state, TransactionState::PrepareCommit | TransactionState::PrepareAbort) {
            Err(KafkaError::ConcurrentTransactions)
        } else {
            Ok(())
        }
    }

    /// Partitions join the transaction, which begins with the first; `None` if all are in it.
    ///
    /// # Errors
    /// Why not, or not yet.
    pub fn add(
        &self,
        producer: ProducerIdAndEpoch,
        partitions: &[TopicPartition],
        client_version: i16,
        now: Timestamp,
        pending_first: bool,
    ) -> Result<Option<TransitMetadata>, KafkaError> {
        let busy = if self.pending.is_some() { Err(KafkaError::ConcurrentTransactions) } else { Ok(()) };
        if pending_first {
            busy?;
        }
        self.check(producer).and(busy)?;
        let goes_on = self.now.state == TransactionState::Ongoing;
        if goes_on && partitions.iter().all(|partition| self.now.partitions.contains(partition)) {
            return Ok(None);
        }
        let mut all = self.now.partitions.clone();
        all.extend(partitions);
        let start = if goes_on { self.now.start } else { now };
        Ok(Some(TransitMetadata {
            state: TransactionState::Ongoing,
            partitions: all,
            start,
            last_update: now,
            client_version,
            ..self.now.clone()
        }))
    }

    /// Whether a partition is in the transaction.
    ///
    /// # Errors
    /// Why that cannot be said, or not yet.
    pub fn verify(
        &self,
        producer: ProducerIdAndEpoch,
        partition: TopicPartition,
    ) -> Result<bool, KafkaError> {
        self.check(producer)?;
        Ok(self.now.partitions.contains(&partition))
    }

    /// The epoch in which its open transaction is aborted by the coordinator, so that its producer is fenced.
    pub fn fence(&self, next: impl FnOnce(i16, bool) -> i16) -> ProducerIdAndEpoch {
        (self.now.producer.0, next(self.now.producer.1, self.has_failed_fence))
    }

    /// Its transaction ends (`endTransaction`). `new_id`: a fresh producer id, asked for only where epochs are used up.
    ///
    /// # Errors
    /// Why not, or not yet.
    pub fn end(
        &self,
        ending: Ending,
        now: Timestamp,
        new_id: impl FnOnce() -> Option<i64>,
    ) -> Result<Ended, KafkaError> {
        let Ending { producer: (id, epoch), committed, by_producer, bumps } = ending;
        let (own_id, own_epoch) = self.now.producer;
        let busy = if self.pending.is_some() { Err(KafkaError::ConcurrentTransactions) } else { Ok(()) };
        if bumps {
            // The pending change may bring the epoch that it names.
            busy?;
        }
        // Each transaction has its own epoch: whoever names the one before repeats himself.
        let has_own_epochs = bumps && by_producer;
        let rotated =
            has_own_epochs && self.now.previous_id == Some(id) && epoch >= LAST_EPOCH && own_epoch == 0;
        let repeats = has_own_epochs && (rotated || id == own_id && epoch.checked_add(1) == Some(own_epoch));
        if id != own_id && !rotated {
            return Err(KafkaError::InvalidProducerIdMapping);
        }
        use TransactionState::{CompleteAbort, CompleteCommit, Empty, Ongoing, PrepareAbort, PrepareCommit};
        let is_its_epoch = match self.now.state {
            PrepareCommit | PrepareAbort if has_own_epochs => repeats,
            CompleteCommit | CompleteAbort if has_own_epochs => repeats || epoch == own_epoch,
            _ if by_producer => epoch == own_epoch,
            _ => epoch >= own_epoch,
        };
        if !is_its_epoch {
            return Err(KafkaError::ProducerFenced);
        }
        busy?;
        let is_such = matches!((self.now.state, committed), (CompleteCommit, true) | (CompleteAbort, false));
        match (self.now.state, committed) {
            (Ongoing, _) => {}
            (PrepareCommit, true) | (PrepareAbort, false) => return Err(KafkaError::ConcurrentTransactions),
            (CompleteCommit | CompleteAbort, _) if is_such && (repeats || !has_own_epochs) => {
                return Ok(Ended::Already(self.now.producer));
            }
            // Nothing was added, and it wants the next epoch.
            (Empty | CompleteCommit | CompleteAbort, false) if has_own_epochs && !repeats => {}
            _ => return Err(KafkaError::InvalidTxnState),
        }
        let state = if committed { PrepareCommit } else { PrepareAbort };
        let start = if self.now.state == Ongoing { self.now.start } else { now };
        let next = TransitMetadata { state, start, last_update: now, ..self.now.clone() };
        Ok(Ended::Prepare(match by_producer && bumps {
            false if by_producer => TransitMetadata { client_version: 0, ..next },
            // Nobody was given that epoch.
            false => TransitMetadata { producer: (id, epoch), last_epoch: NO_EPOCH, ..next },
            // The commit marker would need a higher epoch, and Kafka throws.
            true if committed && epoch == i16::MAX => return Err(KafkaError::UnknownServerError),
            true => {
                let next_id = match self.now.is_exhausted() {
                    true => Some(new_id().ok_or(KafkaError::CoordinatorLoadInProgress)?),
                    false => None,
                };
                let client_version = next.client_version.max(2);
                TransitMetadata {
                    producer: (id, epoch.saturating_add(1)),
                    last_epoch: epoch,
                    next_id,
                    client_version,
                    ..next
                }
            }
        }))
    }

    /// All partitions know that its transaction has ended.
    pub fn complete(&self, now: Timestamp) -> TransitMetadata {
        let is_commit = self.now.state == TransactionState::PrepareCommit;
        let state =
            if is_commit { TransactionState::CompleteCommit } else { TransactionState::CompleteAbort };
        let (producer, previous_id) = match self.now.next_id {
            Some(next) => ((next, 0), Some(self.now.producer.0)),
            None => (self.now.producer, self.now.previous_id),
        };
        let partitions = BTreeSet::new();
        TransitMetadata {
            producer,
            previous_id,
            next_id: None,
            state,
            partitions,
            last_update: now,
            ..self.now.clone()
        }
    }

    /// Whether its transaction has lasted too long.
    pub fn is_timed_out(&self, now: Timestamp) -> bool {
        self.now.state == TransactionState::Ongoing
            && self.pending.is_none()
            && self.now.start.0 + (self.now.timeout.millis() as i64) < now.0
    }

    /// Whether nobody has used it for so long.
    pub fn is_expired(&self, after: Micros, now: Timestamp) -> bool {
        let is_idle = matches!(
            self.now.state,
            TransactionState::Empty | TransactionState::CompleteCommit | TransactionState::CompleteAbort
        );
        is_idle && self.pending.is_none() && self.now.last_update.0 + (after.millis() as i64) <= now.0
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use TransactionState::{CompleteAbort, CompleteCommit, Empty, Ongoing, PrepareAbort, PrepareCommit};

    const NOW: Timestamp = Timestamp(1_000_000);
    const MINUTE: Micros = Micros::from_millis(60_000);

    fn none() -> Option<i64> {
        None
    }

    /// Producer 7 in epoch 3, in this state.
    fn known(state: TransactionState, client_version: i16) -> TransactionMetadata {
        let mut known = TransactionMetadata::new(7, MINUTE, NOW);
        known.now = TransitMetadata { producer: (7, 3), state, client_version, start: NOW, ..known.now };
        known
    }

    #[test]
    fn who_comes_first_gets_epoch_0_and_each_successor_the_next() {
        let new = TransactionMetadata::new(7, MINUTE, NOW);
        assert_eq!(new.init(None, MINUTE, NOW, none).map(|next| next.producer), Ok((7, 0)));
        for (state, expected) in [
            (Empty, Ok((Empty, (7, 4)))),
            (CompleteCommit, Ok((Empty, (7, 4)))),
            (CompleteAbort, Ok((Empty, (7, 4)))),
            (PrepareCommit, Err(KafkaError::ConcurrentTransactions)),
            (PrepareAbort, Err(KafkaError::ConcurrentTransactions)),
            // Its transaction is aborted first.
            (Ongoing, Ok((TransactionState::PrepareEpochFence, (7, 3)))),
        ] {
            let next = known(state, 0).init(None, MINUTE, NOW, none);
            assert_eq!(next.map(|next| (next.state, next.producer)), expected, "{state:?}");
        }
    }

    #[test]
    fn a_producer_that_says_who_it_is_may_ask_twice_and_a_zombie_is_fenced() {
        let first = known(Empty, 0);
        let mut next = first.clone();
        next.now = first.init(Some((7, 3)), MINUTE, NOW, none).expect("it is the producer");
        assert_eq!((next.now.producer, next.now.last_epoch), ((7, 4), 3));
        let again = next.init(Some((7, 3)), MINUTE, NOW, none);
        assert_eq!(again.map(|next| next.producer), Ok((7, 4)), "the answer was lost");
        for zombie in [(7, 2), (6, 4)] {
            assert_eq!(next.init(Some(zombie), MINUTE, NOW, none), Err(KafkaError::ProducerFenced));
        }
    }

    #[test]
    fn when_epochs_are_used_up_the_producer_id_changes() {
        let mut last = known(Empty, 0);
        last.now.producer.1 = LAST_EPOCH;
        assert_eq!(last.init(None, MINUTE, NOW, none), Err(KafkaError::CoordinatorLoadInProgress));
        let next = last.init(None, MINUTE, NOW, || Some(9)).expect("there is another id");
        assert_eq!((next.producer, next.previous_id), ((9, 0), Some(7)));
        let mut open = known(Ongoing, 2);
        open.now.producer.1 = LAST_EPOCH;
        let ending = Ending { producer: (7, LAST_EPOCH), committed: true, by_producer: true, bumps: true };
        let Ok(Ended::Prepare(prepared)) = open.end(ending, NOW, || Some(9)) else { panic!("it can end") };
        assert_eq!((prepared.producer, prepared.next_id), ((7, i16::MAX), Some(9)));
        open.now = prepared;
        assert_eq!(open.complete(NOW).producer, (9, 0));
    }

    #[test]
    fn how_a_transaction_may_end() {
        let refused = |error| Err::<Option<TransactionState>, KafkaError>(error);
        let (busy, wrong) = (KafkaError::ConcurrentTransactions, KafkaError::InvalidTxnState);
        for (state, commit, abort) in [
            (Empty, refused(wrong), refused(wrong)),
            (Ongoing, Ok(Some(PrepareCommit)), Ok(Some(PrepareAbort))),
            (PrepareCommit, refused(busy), refused(wrong)),
            (PrepareAbort, refused(wrong), refused(busy)),
            (CompleteCommit, Ok(None), refused(wrong)),
            (CompleteAbort, refused(wrong), Ok(None)),
        ] {
            let end = |committed| {
                let ending = Ending { producer: (7, 3), committed, by_producer: true, bumps: false };
                known(state, 0).end(ending, NOW, none).map(|ended| match ended {
                    Ended::Already(_) => None,
                    Ended::Prepare(next) => Some(next.state),
                })
            };
            assert_eq!((end(true), end(false)), (commit, abort), "{state:?}");
        }
    }

    #[test]
    fn an_older_producer_is_fenced_before_it_waits_and_ends_in_its_own_version() {
        let ending =
            |epoch| Ending { producer: (7, epoch), committed: true, by_producer: true, bumps: false };
        let mut open = known(Ongoing, 2);
        let Ok(Ended::Prepare(prepared)) = open.end(ending(3), NOW, none) else { panic!("it can end") };
        assert_eq!((prepared.producer, prepared.client_version), ((7, 3), 0));
        open.pending = Some(Ongoing);
        assert_eq!(open.end(ending(2), NOW, none), Err(KafkaError::ProducerFenced));
        assert_eq!(open.end(ending(3), NOW, none), Err(KafkaError::ConcurrentTransactions));
    }

    #[test]
    fn with_version_2_a_late_end_is_known_by_its_epoch() {
        let end = |known: &TransactionMetadata, epoch, committed| {
            let ending = Ending { producer: (7, epoch), committed, by_producer: true, bumps: true };
            known.end(ending, NOW, none)
        };
        let Ok(Ended::Prepare(prepared)) = end(&known(Ongoing, 2), 3, true) else { panic!("it can end") };
        assert_eq!((prepared.producer, prepared.last_epoch), ((7, 4), 3));
        // The transaction of epoch 2 has ended; the one of epoch 3 is open.
        assert_eq!(end(&known(Ongoing, 2), 2, false), Err(KafkaError::ProducerFenced));
        assert_eq!(end(&known(CompleteCommit, 2), 2, true), Ok(Ended::Already((7, 3))));
        assert_eq!(end(&known(CompleteCommit, 2), 2, false), Err(KafkaError::InvalidTxnState));
        // Nothing was added since, and the producer wants another epoch.
        assert!(matches!(end(&known(CompleteCommit, 2), 3, false), Ok(Ended::Prepare(_))));
        // The first transaction of an id ends before any partition was added.
        assert!(matches!(end(&known(Empty, 0), 3, false), Ok(Ended::Prepare(_))));
    }

    #[test]
    fn partitions_join_an_open_transaction_and_begin_the_next() {
        let (a, b) = (TopicPartition::new("t", 0), TopicPartition::new("t", 1));
        let add = |known: &TransactionMetadata, producer, partition| {
            known.add(producer, &[partition], 0, Timestamp(2_000_000), false)
        };
        let mut open = known(CompleteCommit, 0);
        open.now = add(&open, (7, 3), a).expect("it may").expect("the next transaction begins");
        assert_eq!((open.now.state, open.now.start), (Ongoing, Timestamp(2_000_000)));
        assert_eq!(add(&open, (7, 3), a), Ok(None), "it is in it");
        assert_eq!(add(&open, (7, 3), b).expect("it may").map(|next| next.partitions.len()), Some(2));
        assert_eq!(add(&open, (7, 2), b), Err(KafkaError::ProducerFenced));
        assert_eq!(add(&open, (8, 3), b), Err(KafkaError::InvalidProducerIdMapping));
        open.pending = Some(PrepareCommit);
        assert_eq!(add(&open, (7, 3), b), Err(KafkaError::ConcurrentTransactions));
    }
}
