//! Transactions of a producer (KIP-98; `TransactionManager`): all that is sent between `beginTransaction()` and
//! `commitTransaction()` counts, or nothing of it.
//!
//! ```text
//! Uninitialized -> Initializing -> Ready -> InTransaction -> Committing -> Ready
//!                       ^                        |    `----> Aborting ---> Ready
//!                       |                        v              ^  |
//!                       |                  AbortableError ------'  |
//!                       `------------------------------------------'   if it needs a new epoch
//! ```
//!
//! 1. `initTransactions()` finds the coordinator of `transactional.id`, and is given a producer id and an epoch there ([`requests`]).
//! 2. Before the first batch of a partition is sent the coordinator is told of it. One request to a coordinator is in flight at a
//!    time, and no batch is sent meanwhile.
//! 3. The end is asked for when every batch is acked or has failed, and not at all if nothing was sent.
//! 4. Whatever fails costs the transaction, or ends the producer: rule `transactional-errors` ([`errors`]).
//! 5. With `transaction.version` 2 (KIP-890) leaders tell the coordinator of their partitions themselves, and every end brings a new
//!    epoch. The level may rise between two transactions; only new producers notice that it was lowered.
//!
//! Left out: two-phase commits (KIP-939). Sharing one connection between Produce requests and requests to a
//! coordinator.

mod answers;
mod calls;
mod errors;
mod requests;
#[cfg(test)]
mod tests;

use super::Producer;
use crate::command::ClientError;
use crate::config::ProducerConfig;
use crate::era::Era;
use crate::ids::{CallId, TopicPartition};
use crate::messages::ApiKey;
use crate::messages::end_txn::BUMPS_EPOCH;
use crate::rules::Rules;
use crate::time::{Micros, Time};
use calls::Calls;
pub(super) use calls::known_in;
use requests::Requests;
use std::sync::Arc;

/// Where a transactional producer stands.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
enum State {
    /// Nobody has called `initTransactions()`.
    Uninitialized,
    /// It waits for id and epoch.
    Initializing,
    /// A transaction may begin.
    Ready,
    /// One has begun.
    InTransaction,
    /// It is to be committed.
    Committing,
    /// It is to be aborted.
    Aborting,
    /// It can only be aborted.
    AbortableError,
    /// Nothing can be done any more.
    FatalError,
}

/// What makes a producer transactional.
#[derive(Clone, Debug)]
pub(super) struct Transactions {
    /// `transactional.id`.
    id: Arc<str>,
    /// `transaction.timeout.ms`.
    timeout: Micros,
    rules: Rules,
    state: State,
    /// Why it can only abort, or do nothing.
    error: Option<ClientError>,
    partitions: Partitions,
    /// Whether there is something to end: a partition or offsets were added.
    is_started: bool,
    /// Whether it asks for a new epoch when the transaction has ended.
    needs_epoch: bool,
    /// Whether its coordinator gives new epochs to producers that have one (KIP-360).
    raises: bool,
    level: Level,
    calls: Calls,
    requests: Requests,
}

/// The partitions of a transaction.
#[derive(Clone, Default, Debug)]
struct Partitions {
    /// The coordinator is to be told of these.
    new: Vec<TopicPartition>,
    /// It was told, and has not answered.
    pending: Vec<TopicPartition>,
    /// It knows these.
    added: Vec<TopicPartition>,
}

/// `transaction.version`, as a client sees it.
#[derive(Copy, Clone, Default, Debug)]
struct Level {
    /// The one that the present transaction has.
    now: i16,
    /// The highest that a broker has told it.
    told: i16,
    /// Whether its release knows of levels at all: an older one goes on as with level 0, whatever the cluster has.
    is_known: bool,
}

impl Level {
    /// Whether leaders add their partitions to the transaction, and each transaction has an epoch of its own.
    fn is_second(&self) -> bool {
        self.now >= 2
    }
}

impl Transactions {
    /// Of a producer that has a `transactional.id`.
    pub(super) fn new(config: &ProducerConfig, era: &Era) -> Option<Box<Transactions>> {
        let id = config.transactional_id.clone()?;
        Some(Box::new(Transactions {
            id,
            timeout: config.transaction_timeout,
            rules: era.rules,
            state: State::Uninitialized,
            error: None,
            partitions: Partitions::default(),
            is_started: false,
            needs_epoch: false,
            raises: false,
            level: Level {
                is_known: ApiKey::EndTxn.newest_version(era.release) >= Some(BUMPS_EPOCH),
                ..Level::default()
            },
            calls: Calls::default(),
            requests: Requests::default(),
        }))
    }

    /// A broker was connected to.
    pub(super) fn on_connected(&mut self, transaction_version: i16) {
        // A broker that has just started may not know the level yet. Kafka tells that by the epoch of the features.
        if self.level.is_known {
            self.level.told = self.level.told.max(transaction_version);
        }
    }

    /// Whether this call asks a coordinator, or for one.
    pub(super) fn asks_by(&self, call: CallId) -> bool {
        self.requests.in_flight.as_ref().is_some_and(|(known, _)| *known == call)
    }

    /// Whether batches of a partition may be sent: its coordinator must know of it first.
    pub(super) fn has(&self, partition: TopicPartition) -> bool {
        self.partitions.added.contains(&partition)
    }

    /// Until when the call lasts that its application has made.
    pub(super) fn deadline(&self) -> Time {
        self.calls.gives_up_at()
    }

    fn has_error(&self) -> bool {
        matches!(self.state, State::AbortableError | State::FatalError)
    }

    fn is_completing(&self) -> bool {
        matches!(self.state, State::Committing | State::Aborting)
    }

    /// The next transaction may have another level than the one before.
    fn take_level(&mut self, is_first: bool) {
        let was_second = self.level.is_second();
        self.level.now = self.level.told;
        // The partitions of the last transaction must not be taken for those of the next.
        self.needs_epoch |= !is_first && !was_second && self.level.is_second();
    }

    /// A transaction has ended.
    fn complete(&mut self) {
        self.state = if self.needs_epoch { State::Initializing } else { State::Ready };
        self.error = None;
        self.needs_epoch = false;
        self.is_started = false;
        self.partitions = Partitions::default();
    }
}

impl Producer {
    fn transactions_mut(&mut self) -> &mut Transactions {
        self.transactions.as_deref_mut().expect("only a transactional producer comes here")
    }

    /// `transactional.id`, which its produce requests name.
    pub fn transactional_id(&self) -> Option<Arc<str>> {
        self.transactions.as_ref().map(|transactions| transactions.id.clone())
    }

    /// The version of Produce that it uses where a broker knows this one: with the newest, leaders add partitions themselves.
    pub(super) fn produce_version(&self, known: i16) -> i16 {
        use crate::messages::produce::ADDS_PARTITIONS;
        match &self.transactions {
            Some(transactions) if !transactions.level.is_second() => known.min(ADDS_PARTITIONS - 1),
            _ => known,
        }
    }

    /// Why its application may not send now.
    pub(super) fn refuses_send(&self) -> Option<ClientError> {
        let transactions = self.transactions.as_deref()?;
        match transactions.error {
            Some(error) if transactions.has_error() => {
                Some(transactions.rules.earlier_error.thrown(error, true))
            }
            _ => (transactions.state != State::InTransaction).then_some(ClientError::IllegalState),
        }
    }

    /// Its application sends to a partition.
    pub(super) fn add_to_transaction(&mut self, partition: TopicPartition) {
        let Some(transactions) = &mut self.transactions else { return };
        let partitions = &mut transactions.partitions;
        if [&partitions.new, &partitions.pending, &partitions.added]
            .iter()
            .any(|known| known.contains(&partition))
        {
            return;
        }
        if transactions.level.is_second() {
            partitions.added.push(partition);
            transactions.is_started = true;
        } else {
            partitions.new.push(partition);
        }
    }

    /// Whether it cannot go on without a coordinator that it does not know.
    pub(super) fn looks_for_coordinator(&self) -> bool {
        self.transactions.as_ref().is_some_and(|transactions| transactions.requests.looks_for_coordinator())
    }

    /// Lets its application and its transaction go on. Returns whether batches may be sent, and when to look again if not.
    pub(super) fn run_transactions(&mut self, env: &mut crate::node::Env<'_>) -> Result<(), Time> {
        if self.transactions.is_none() {
            return Ok(());
        }
        self.resolve(env);
        self.give_up_call(env);
        loop {
            self.run_application(env);
            let may_send = self.ask_next(env);
            if !self.application_may_go_on() {
                // It may have sent to a topic that is not known.
                self.client.maybe_update_metadata(env);
                return may_send;
            }
        }
    }
}
