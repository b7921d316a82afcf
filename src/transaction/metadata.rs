//! The coordinator's metadata of a transactional id, and its state transitions (`TransactionMetadata`).
//!
//! A transition is computed here, appended to the transaction log, and takes effect when the append is committed. Until
//! then it is *pending*, and other requests for the id get CONCURRENT_TRANSACTIONS. This module uses no log and no
//! clock.

use super::records::{TransactionLogValue, TransactionState};
use crate::era::Era;
use crate::error::ErrorCode;
use crate::ids::{ProducerIdAndEpoch, TopicPartition};
use crate::safety::TransactionCheck;
use crate::time::{Micros, Timestamp};
use std::collections::BTreeSet;

/// The producer epoch value -1, which means "no epoch". A transactional id has this epoch until it gets its first
/// producer. If the previous producer epoch (`last_epoch`) has this value, the coordinator accepts no retried request
/// with an older epoch.
pub const NO_EPOCH: i16 = -1;
/// The highest producer epoch that the coordinator gives to a producer, 32766. Epoch 32767 is reserved for fencing that
/// producer.
const LAST_EPOCH: i16 = i16::MAX - 1;

/// The state of a transactional id (`TxnTransitMetadata`). All fields but `last_epoch` are stored in the transaction
/// log.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct TransitMetadata {
    /// The current producer id and epoch.
    pub producer: ProducerIdAndEpoch,
    /// The producer epoch before the latest epoch bump. The coordinator uses it to recognise a retry from a producer
    /// that has not learned its new epoch yet. It is [`NO_EPOCH`] if the bump has fenced the producer permanently.
    pub last_epoch: i16,
    /// The previous producer id, if it was replaced because its epochs were exhausted.
    pub previous_id: Option<i64>,
    /// The producer id that replaces the current one when this transaction completes.
    pub next_id: Option<i64>,
    /// The `transaction.version` that the producer uses.
    pub client_version: i16,
    /// The transaction timeout (`transaction.timeout.ms`).
    pub timeout: Micros,
    /// The state of the transaction.
    pub state: TransactionState,
    /// The partitions in the transaction.
    pub partitions: BTreeSet<TopicPartition>,
    /// The start time of the transaction, or -1.
    pub start: Timestamp,
    /// The time of the last state change.
    pub last_update: Timestamp,
}

/// The cached state of a transactional id, with its pending transition.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct TransactionMetadata {
    /// The current state, as committed to the transaction log.
    pub now: TransitMetadata,
    /// The state that the transaction enters once the pending append to the transaction log is committed. `None` if no
    /// state change is pending.
    pub pending: Option<TransactionState>,
    /// Whether the coordinator's last attempt to fence the producer, by bumping its epoch, failed.
    pub has_failed_fence: bool,
}

/// A request to commit or abort a transaction.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct Ending {
    /// The producer id and epoch in the request.
    pub producer: ProducerIdAndEpoch,
    /// True to commit, false to abort.
    pub committed: bool,
    /// Whether the producer itself requested the end of the transaction. If false, the coordinator is aborting the
    /// transaction because a new producer has started or the transaction has timed out.
    pub by_producer: bool,
    /// Whether the producer epoch is bumped after every transaction (`transaction.version` 2).
    pub bumps: bool,
}

/// The outcome of a valid request to end a transaction.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Ended {
    /// The request is a retry: the transaction has already ended with the requested result.
    Already(ProducerIdAndEpoch),
    /// This PrepareCommit or PrepareAbort transition must be appended to the transaction log.
    Prepare(TransitMetadata),
}

impl TransitMetadata {
    /// Returns the transaction log record for this state, in a cluster with the given `transaction.version`.
    pub fn to_record(&self, era: &Era, transaction_version: i16) -> TransactionLogValue {
        let names = era.rules.adjacent_producer_ids.are_stored() && transaction_version > 0;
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

    /// Returns whether the producer epoch has reached its maximum, so that a bump needs a new producer id.
    pub fn is_exhausted(&self) -> bool {
        self.producer.1 >= LAST_EPOCH
    }
}

impl TransactionMetadata {
    /// Creates the metadata of a new transactional id.
    pub fn new(producer_id: i64, timeout: Micros, now: Timestamp) -> TransactionMetadata {
        TransactionMetadata::with_state(TransitMetadata {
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

    /// Creates the metadata from a record of the transaction log.
    pub fn of_record(value: TransactionLogValue) -> TransactionMetadata {
        TransactionMetadata::with_state(TransitMetadata::of_record(value))
    }

    fn with_state(now: TransitMetadata) -> TransactionMetadata {
        TransactionMetadata { now, pending: None, has_failed_fence: false }
    }

    /// Makes `next` the pending state of the transactional id `id` (`prepareTransitionTo`).
    ///
    /// # Panics
    /// If a transition is already pending, or `next` cannot follow the current state. Requests that would cause either
    /// are rejected before this call.
    pub(super) fn prepare_transition(&mut self, id: &str, next: TransactionState) {
        use TransactionState::{
            CompleteAbort, CompleteCommit, Dead, Empty, Ongoing, PrepareAbort, PrepareCommit,
            PrepareEpochFence,
        };
        let (state, pending) = (self.now.state, self.pending);
        assert!(
            pending.is_none(),
            "transactional id {id} cannot go to {next:?} while {pending:?} is pending"
        );
        let is_idle = matches!(state, Empty | CompleteCommit | CompleteAbort);
        let is_valid = match next {
            Empty | Dead => is_idle,
            // With `transaction.version` 2, a producer may abort when no transaction is open.
            Ongoing | PrepareAbort => is_idle || state == Ongoing,
            PrepareCommit | PrepareEpochFence => state == Ongoing,
            CompleteCommit => state == PrepareCommit,
            CompleteAbort => state == PrepareAbort,
        };
        assert!(is_valid, "transactional id {id} cannot go from {state:?} to {next:?}");
        self.pending = Some(next);
    }

    /// Computes the state transition for an InitProducerId request (`prepareInitProducerIdTransit`). `known` is the
    /// producer id and epoch in the request. If the producer epoch has reached its maximum, the closure `new_id` is
    /// called to get a new producer id.
    ///
    /// # Errors
    /// - The producer is fenced, or another state transition is pending.
    /// - The producer epoch has reached its maximum, and the producer id cannot be replaced.
    pub fn init(
        &self,
        known: Option<ProducerIdAndEpoch>,
        timeout: Micros,
        now: Timestamp,
        new_id: impl FnOnce() -> Option<i64>,
    ) -> Result<TransitMetadata, ErrorCode> {
        let (id, epoch) = self.now.producer;
        let is_ours = |(known_id, known_epoch): ProducerIdAndEpoch| {
            epoch == NO_EPOCH
                || known_id == id
                || Some(known_id) == self.now.previous_id && known_epoch >= LAST_EPOCH
        };
        if TransactionCheck::InitDuringTransition.decides(self.pending.is_some()) {
            return Err(ErrorCode::CONCURRENT_TRANSACTIONS);
        } else if TransactionCheck::InitOfOtherProducerId.decides(!known.is_none_or(is_ours)) {
            return Err(ErrorCode::PRODUCER_FENCED);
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
            TransactionState::PrepareCommit | TransactionState::PrepareAbort
                if TransactionCheck::InitDuringCompletion.decides(true) =>
            {
                Err(ErrorCode::CONCURRENT_TRANSACTIONS)
            }
            TransactionState::Ongoing if TransactionCheck::InitAbortsOpenTransaction.decides(true) => {
                Ok(TransitMetadata { state: TransactionState::PrepareEpochFence, ..self.now.clone() })
            }
            _ if self.now.is_exhausted()
                && TransactionCheck::InitWithExhaustedEpoch
                    .decides(known.is_none_or(|(_, known)| known == epoch)) =>
            {
                let new = new_id().ok_or(ErrorCode::COORDINATOR_LOAD_IN_PROGRESS)?;
                let last_epoch = if known.is_some() { epoch } else { NO_EPOCH };
                Ok(TransitMetadata { producer: (new, 0), last_epoch, previous_id: Some(id), ..empty })
            }
            // This InitProducerId request has an old producer epoch, and the current epoch has reached its maximum. The
            // request fails even if it is only a retry, because Kafka's `prepareIncrementProducerEpoch` throws an
            // exception in this case.
            _ if self.now.is_exhausted() => Err(ErrorCode::UNKNOWN_SERVER_ERROR),
            _ => {
                let (epoch, last_epoch) = match known {
                    Some((_, known)) if epoch == NO_EPOCH || known == epoch => (epoch + 1, epoch),
                    // The InitProducerId request is a retry: the coordinator has already bumped the epoch, but the
                    // producer did not receive the response.
                    Some((_, known))
                        if TransactionCheck::RetriedInit.decides(known == self.now.last_epoch) =>
                    {
                        (epoch, self.now.last_epoch)
                    }
                    Some(_) if TransactionCheck::InitOfOldEpoch.decides(true) => {
                        return Err(ErrorCode::PRODUCER_FENCED);
                    }
                    _ if epoch == NO_EPOCH || TransactionCheck::InitBumpsEpoch.decides(true) => {
                        (epoch + 1, NO_EPOCH)
                    }
                    _ => (epoch, NO_EPOCH),
                };
                Ok(TransitMetadata { producer: (id, epoch), last_epoch, ..empty })
            }
        }
    }

    /// Checks that a request with this producer id and epoch may add or verify partitions. The caller passes the
    /// safety checks of its request type.
    fn check(
        &self,
        producer: ProducerIdAndEpoch,
        (old_epoch, completing): (TransactionCheck, TransactionCheck),
    ) -> Result<(), ErrorCode> {
        let is_prepared =
            matches!(self.now.state, TransactionState::PrepareCommit | TransactionState::PrepareAbort);
        if TransactionCheck::AddOfOtherProducerId.decides(producer.0 != self.now.producer.0) {
            Err(ErrorCode::INVALID_PRODUCER_ID_MAPPING)
        } else if old_epoch.decides(producer.1 != self.now.producer.1 || producer.1 == NO_EPOCH) {
            // A transactional id has `NO_EPOCH` until its first InitProducerId succeeds. No producer is valid before
            // then.
            Err(ErrorCode::PRODUCER_FENCED)
        } else if completing.decides(is_prepared) {
            Err(ErrorCode::CONCURRENT_TRANSACTIONS)
        } else {
            Ok(())
        }
    }

    /// Checks that no transition is pending. `check` is the safety check of the caller's request type.
    fn check_not_pending(&self, check: TransactionCheck) -> Result<(), ErrorCode> {
        if check.decides(self.pending.is_some()) { Err(ErrorCode::CONCURRENT_TRANSACTIONS) } else { Ok(()) }
    }

    /// Computes the transition that adds partitions, and starts a transaction if none is open. Returns `None` if the
    /// open transaction already has all the partitions.
    ///
    /// # Errors
    /// If the producer id or epoch is not the current one, or another transition is in progress.
    pub fn add(
        &self,
        producer: ProducerIdAndEpoch,
        partitions: &[TopicPartition],
        client_version: i16,
        now: Timestamp,
        pending_first: bool,
    ) -> Result<Option<TransitMetadata>, ErrorCode> {
        if pending_first {
            self.check_not_pending(TransactionCheck::AddDuringTransition)?;
        }
        self.check(producer, (TransactionCheck::AddOfOldEpoch, TransactionCheck::AddDuringCompletion))?;
        self.check_not_pending(TransactionCheck::AddDuringTransition)?;
        let is_ongoing = self.now.state == TransactionState::Ongoing;
        if is_ongoing && partitions.iter().all(|partition| self.now.partitions.contains(partition)) {
            return Ok(None);
        }
        let mut all = self.now.partitions.clone();
        all.extend(partitions);
        let start = if is_ongoing { self.now.start } else { now };
        Ok(Some(TransitMetadata {
            state: TransactionState::Ongoing,
            partitions: all,
            start,
            last_update: now,
            client_version,
            ..self.now.clone()
        }))
    }

    /// Returns whether a partition is in the transaction.
    ///
    /// # Errors
    /// If the producer id or epoch is not the current one, or the transaction is being committed or aborted.
    pub fn verify(&self, producer: ProducerIdAndEpoch, partition: TopicPartition) -> Result<bool, ErrorCode> {
        self.check(
            producer,
            (TransactionCheck::VerificationOfOldEpoch, TransactionCheck::VerificationDuringCompletion),
        )?;
        Ok(!TransactionCheck::VerificationOfMissingPartition
            .decides(!self.now.partitions.contains(&partition)))
    }

    /// Returns the producer id and epoch with which the coordinator aborts the open transaction to fence its producer.
    pub fn fence(&self, next: impl FnOnce(i16, bool) -> i16) -> ProducerIdAndEpoch {
        (self.now.producer.0, next(self.now.producer.1, self.has_failed_fence))
    }

    /// Computes the state transition that commits or aborts the transaction (`endTransaction`). If the producer epoch
    /// has reached its maximum, the closure `new_id` is called to get a new producer id.
    ///
    /// # Errors
    /// - The request has the wrong producer id or epoch.
    /// - Another state transition is pending, or the transaction's state does not allow the request.
    /// - The producer epoch has reached its maximum, and the producer id cannot be replaced.
    pub fn end(
        &self,
        ending: Ending,
        now: Timestamp,
        new_id: impl FnOnce() -> Option<i64>,
    ) -> Result<Ended, ErrorCode> {
        let Ending { producer: (id, epoch), committed, by_producer, bumps } = ending;
        let (own_id, own_epoch) = self.now.producer;
        if bumps {
            // Check for a pending state transition before checking the request's producer epoch. The request may
            // already carry the bumped epoch that the pending transition will set.
            self.check_not_pending(TransactionCheck::EndDuringTransition)?;
        }
        // With `transaction.version` 2, the coordinator bumps the producer epoch at the end of every transaction. An
        // EndTxn request that has the previous epoch is therefore a retry of the request that caused the bump.
        let has_own_epochs = bumps && by_producer;
        let rotated =
            has_own_epochs && self.now.previous_id == Some(id) && epoch >= LAST_EPOCH && own_epoch == 0;
        let is_retry = has_own_epochs && (rotated || id == own_id && epoch.checked_add(1) == Some(own_epoch));
        if TransactionCheck::EndOfOtherProducerId.decides(id != own_id && !rotated) {
            return Err(ErrorCode::INVALID_PRODUCER_ID_MAPPING);
        }
        use TransactionState::{CompleteAbort, CompleteCommit, Empty, Ongoing, PrepareAbort, PrepareCommit};
        let is_valid_epoch = match self.now.state {
            PrepareCommit | PrepareAbort if has_own_epochs => is_retry,
            CompleteCommit | CompleteAbort if has_own_epochs => is_retry || epoch == own_epoch,
            _ if by_producer => epoch == own_epoch,
            _ => epoch >= own_epoch,
        };
        if TransactionCheck::EndOfOldEpoch.decides(!is_valid_epoch) {
            return Err(ErrorCode::PRODUCER_FENCED);
        }
        self.check_not_pending(TransactionCheck::EndDuringTransition)?;
        let has_same_result =
            matches!((self.now.state, committed), (CompleteCommit, true) | (CompleteAbort, false));
        match (self.now.state, committed) {
            (Ongoing, _) => {}
            (PrepareCommit, true) | (PrepareAbort, false)
                if TransactionCheck::EndDuringCompletion.decides(true) =>
            {
                return Err(ErrorCode::CONCURRENT_TRANSACTIONS);
            }
            (CompleteCommit | CompleteAbort, _)
                if TransactionCheck::RetriedEnd.decides(has_same_result && (is_retry || !has_own_epochs)) =>
            {
                return Ok(Ended::Already(self.now.producer));
            }
            // With `transaction.version` 2, a producer may abort when no transaction is open. The abort then only bumps
            // the producer epoch.
            (Empty | CompleteCommit | CompleteAbort, false) if has_own_epochs && !is_retry => {}
            _ if TransactionCheck::EndInWrongState.decides(true) => return Err(ErrorCode::INVALID_TXN_STATE),
            _ => return Ok(Ended::Already(self.now.producer)),
        }
        let state = if committed { PrepareCommit } else { PrepareAbort };
        let start = if self.now.state == Ongoing { self.now.start } else { now };
        let next = TransitMetadata { state, start, last_update: now, ..self.now.clone() };
        Ok(Ended::Prepare(match by_producer && bumps {
            false if by_producer => TransitMetadata { client_version: 0, ..next },
            // The coordinator aborts the transaction itself, and bumps the producer epoch. The caller decides whether
            // the producer may recover with its previous epoch (rule `coordinators-abort`).
            false => TransitMetadata { producer: (id, epoch), last_epoch: NO_EPOCH, ..next },
            // With `transaction.version` 2, a commit must bump the producer epoch. If the epoch is already 32767, Kafka
            // throws an exception, so return UNKNOWN_SERVER_ERROR.
            true if committed && epoch == i16::MAX => return Err(ErrorCode::UNKNOWN_SERVER_ERROR),
            true => {
                let next_id = match TransactionCheck::EndWithExhaustedEpoch.decides(self.now.is_exhausted()) {
                    true => Some(new_id().ok_or(ErrorCode::COORDINATOR_LOAD_IN_PROGRESS)?),
                    false => None,
                };
                let client_version = next.client_version.max(2);
                let bump = i16::from(TransactionCheck::EndBumpsEpoch.decides(true));
                TransitMetadata {
                    producer: (id, epoch.saturating_add(bump)),
                    last_epoch: epoch,
                    next_id,
                    client_version,
                    ..next
                }
            }
        }))
    }

    /// Computes the transition to CompleteCommit or CompleteAbort. This transition happens once all transaction markers
    /// are written.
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

    /// Returns whether the open transaction has exceeded its timeout.
    pub fn is_timed_out(&self, now: Timestamp) -> bool {
        self.now.state == TransactionState::Ongoing
            && self.now.start.0 + (self.now.timeout.millis() as i64) < now.0
            && !TransactionCheck::TimeoutDuringTransition.decides(self.pending.is_some())
    }

    /// Returns whether the transactional id has had no transaction and no update for the duration `after`.
    pub fn is_expired(&self, after: Micros, now: Timestamp) -> bool {
        let is_idle = matches!(
            self.now.state,
            TransactionState::Empty | TransactionState::CompleteCommit | TransactionState::CompleteAbort
        );
        self.now.last_update.0 + (after.millis() as i64) <= now.0
            && !TransactionCheck::ExpiryOfIdInUse.decides(!is_idle || self.pending.is_some())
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

    /// Builds the metadata of a transactional id for tests: producer id 7, producer epoch 3, and the given transaction
    /// state.
    fn known(state: TransactionState, client_version: i16) -> TransactionMetadata {
        let mut known = TransactionMetadata::new(7, MINUTE, NOW);
        known.now = TransitMetadata { producer: (7, 3), state, client_version, start: NOW, ..known.now };
        known
    }

    #[test]
    fn the_first_producer_gets_epoch_0_and_each_later_producer_the_next_epoch() {
        let new = TransactionMetadata::new(7, MINUTE, NOW);
        assert_eq!(new.init(None, MINUTE, NOW, none).map(|next| next.producer), Ok((7, 0)));
        for (state, expected) in [
            (Empty, Ok((Empty, (7, 4)))),
            (CompleteCommit, Ok((Empty, (7, 4)))),
            (CompleteAbort, Ok((Empty, (7, 4)))),
            (PrepareCommit, Err(ErrorCode::CONCURRENT_TRANSACTIONS)),
            (PrepareAbort, Err(ErrorCode::CONCURRENT_TRANSACTIONS)),
            // The coordinator aborts the open transaction before it bumps the producer epoch.
            (Ongoing, Ok((TransactionState::PrepareEpochFence, (7, 3)))),
        ] {
            let next = known(state, 0).init(None, MINUTE, NOW, none);
            assert_eq!(next.map(|next| (next.state, next.producer)), expected, "{state:?}");
        }
    }

    #[test]
    fn init_with_the_last_epoch_is_a_retry_and_an_older_epoch_is_fenced() {
        let first = known(Empty, 0);
        let mut next = first.clone();
        next.now =
            first.init(Some((7, 3)), MINUTE, NOW, none).expect("the current producer may bump its epoch");
        assert_eq!((next.now.producer, next.now.last_epoch), ((7, 4), 3));
        let again = next.init(Some((7, 3)), MINUTE, NOW, none);
        assert_eq!(again.map(|next| next.producer), Ok((7, 4)), "a retry gets the same epoch");
        for zombie in [(7, 2), (6, 4)] {
            assert_eq!(next.init(Some(zombie), MINUTE, NOW, none), Err(ErrorCode::PRODUCER_FENCED));
        }
    }

    #[test]
    fn exhausted_epochs_rotate_the_producer_id() {
        let mut last = known(Empty, 0);
        last.now.producer.1 = LAST_EPOCH;
        assert_eq!(last.init(None, MINUTE, NOW, none), Err(ErrorCode::COORDINATOR_LOAD_IN_PROGRESS));
        let next = last.init(None, MINUTE, NOW, || Some(9)).expect("there is another id");
        assert_eq!((next.producer, next.previous_id), ((9, 0), Some(7)));
        let mut open = known(Ongoing, 2);
        open.now.producer.1 = LAST_EPOCH;
        let ending = Ending { producer: (7, LAST_EPOCH), committed: true, by_producer: true, bumps: true };
        let Ok(Ended::Prepare(prepared)) = open.end(ending, NOW, || Some(9)) else {
            panic!("the commit is valid")
        };
        assert_eq!((prepared.producer, prepared.next_id), ((7, i16::MAX), Some(9)));
        open.now = prepared;
        assert_eq!(open.complete(NOW).producer, (9, 0));
    }

    #[test]
    fn the_result_of_commit_and_abort_in_each_state() {
        let refused = |error| Err::<Option<TransactionState>, ErrorCode>(error);
        let (busy, wrong) = (ErrorCode::CONCURRENT_TRANSACTIONS, ErrorCode::INVALID_TXN_STATE);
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
    fn without_epoch_bumps_the_epoch_is_checked_first_and_the_client_version_is_0() {
        let ending =
            |epoch| Ending { producer: (7, epoch), committed: true, by_producer: true, bumps: false };
        let mut open = known(Ongoing, 2);
        let Ok(Ended::Prepare(prepared)) = open.end(ending(3), NOW, none) else {
            panic!("the commit is valid")
        };
        assert_eq!((prepared.producer, prepared.client_version), ((7, 3), 0));
        open.pending = Some(Ongoing);
        assert_eq!(open.end(ending(2), NOW, none), Err(ErrorCode::PRODUCER_FENCED));
        assert_eq!(open.end(ending(3), NOW, none), Err(ErrorCode::CONCURRENT_TRANSACTIONS));
    }

    #[test]
    fn with_version_2_a_late_end_txn_is_detected_by_its_epoch() {
        let end = |known: &TransactionMetadata, epoch, committed| {
            let ending = Ending { producer: (7, epoch), committed, by_producer: true, bumps: true };
            known.end(ending, NOW, none)
        };
        let Ok(Ended::Prepare(prepared)) = end(&known(Ongoing, 2), 3, true) else {
            panic!("the commit is valid")
        };
        assert_eq!((prepared.producer, prepared.last_epoch), ((7, 4), 3));
        // The coordinator has producer epoch 3. The next three EndTxn requests are late, and still have epoch 2. Only
        // the retry of the completed commit succeeds.
        assert_eq!(end(&known(Ongoing, 2), 2, false), Err(ErrorCode::PRODUCER_FENCED));
        assert_eq!(end(&known(CompleteCommit, 2), 2, true), Ok(Ended::Already((7, 3))));
        assert_eq!(end(&known(CompleteCommit, 2), 2, false), Err(ErrorCode::INVALID_TXN_STATE));
        // After a commit, the producer may abort without having added any partition. It does so to get a new producer
        // epoch.
        assert!(matches!(end(&known(CompleteCommit, 2), 3, false), Ok(Ended::Prepare(_))));
        // The producer may also abort when the transactional id is new (state `Empty`) and no partition has been added
        // yet.
        assert!(matches!(end(&known(Empty, 0), 3, false), Ok(Ended::Prepare(_))));
    }

    #[test]
    fn adding_a_partition_starts_or_extends_a_transaction() {
        let (a, b) = (TopicPartition::new("t", 0), TopicPartition::new("t", 1));
        let add = |known: &TransactionMetadata, producer, partition| {
            known.add(producer, &[partition], 0, Timestamp(2_000_000), false)
        };
        let mut open = known(CompleteCommit, 0);
        open.now = add(&open, (7, 3), a).expect("the request is valid").expect("the next transaction begins");
        assert_eq!((open.now.state, open.now.start), (Ongoing, Timestamp(2_000_000)));
        assert_eq!(add(&open, (7, 3), a), Ok(None), "the partition was already added");
        assert_eq!(
            add(&open, (7, 3), b).expect("the request is valid").map(|next| next.partitions.len()),
            Some(2)
        );
        assert_eq!(add(&open, (7, 2), b), Err(ErrorCode::PRODUCER_FENCED));
        assert_eq!(add(&open, (8, 3), b), Err(ErrorCode::INVALID_PRODUCER_ID_MAPPING));
        open.pending = Some(PrepareCommit);
        assert_eq!(add(&open, (7, 3), b), Err(ErrorCode::CONCURRENT_TRANSACTIONS));
    }

    #[test]
    #[should_panic(expected = "transactional id a cannot go from Empty to PrepareCommit")]
    fn a_transition_from_an_invalid_previous_state_panics() {
        known(Empty, 0).prepare_transition("a", PrepareCommit);
    }

    #[test]
    #[should_panic(expected = "transactional id a cannot go to PrepareAbort while")]
    fn a_second_pending_transition_panics() {
        let mut open = known(Ongoing, 0);
        open.prepare_transition("a", PrepareCommit);
        open.prepare_transition("a", PrepareAbort);
    }
}
