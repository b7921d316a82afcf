//! Transactions that take too long, and ids that nobody uses (`abortTimedOutTransactions`, `enableTransactionalIdExpiration`).
//!
//! Both are looked for every so often, and not when their time is over: a transaction of a minute may last nearly two.

use super::coordinator::{Name, Tells, TransactionCoordinator};
use super::producer_ids::ProducerIds;
use crate::node::Env;
use crate::note::{Note, TransactionNote};
use crate::time::{Micros, Time};

/// What a coordinator does every so often.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Task {
    /// Reads partitions that it was given.
    Load,
    /// Looks for transactions that have lasted too long.
    AbortTimedOut,
    /// Looks for ids that have expired.
    RemoveExpired,
    /// Writes again what the log has refused.
    WriteAgain,
}

impl TransactionCoordinator {
    /// It coordinates something from now on: it looks after it.
    pub(super) fn begin_to_look(&mut self, now: Time) {
        let config = &self.config.transactions;
        for (task, interval) in
            [(Task::AbortTimedOut, config.abort_interval), (Task::RemoveExpired, config.expiration_interval)]
        {
            if self.timers.get(task).is_none() && interval > Micros::ZERO {
                self.timers.set(task, now + interval);
            }
        }
    }

    /// Runs the periodic tasks of a coordinator that has no source of producer ids. A timed-out transaction whose abort needs a new
    /// producer id stays open.
    pub fn on_wake(&mut self, env: &mut Env<'_>) {
        self.run_tasks(&mut ProducerIds::default(), env);
    }

    /// Runs the periodic tasks that are due.
    pub(crate) fn run_tasks(&mut self, ids: &mut ProducerIds, env: &mut Env<'_>) {
        while let Some(task) = self.timers.pop_due(env.now) {
            match task {
                // Its broker has done that before.
                Task::Load => {}
                Task::AbortTimedOut => self.abort_timed_out(ids, env),
                Task::RemoveExpired => self.remove_expired(env),
                Task::WriteAgain => self.write_again(),
            }
        }
        if !self.owned.is_empty() {
            self.begin_to_look(env.now);
        }
    }

    fn abort_timed_out(&mut self, ids: &mut ProducerIds, env: &mut Env<'_>) {
        let late = self.ids.iter().filter(|(_, known)| known.is_timed_out(env.wall));
        let late: Vec<Name> = late.map(|(id, _)| id.clone()).collect();
        for id in late {
            env.note(|| Note::Transaction(id.clone(), TransactionNote::TimedOut));
            let fences = env.decide(self.era.rules.timed_out_transaction, |rule| rule.fences());
            // If the abort fails, the transaction is found again in the next interval.
            let _ = self.abort(&id, fences, Tells::Nobody, ids, env);
        }
    }

    fn remove_expired(&mut self, env: &mut Env<'_>) {
        let after = self.config.transactions.id_expiration;
        let idle = self.ids.iter().filter(|(_, known)| known.is_expired(after, env.wall));
        let idle: Vec<Name> = idle.map(|(id, _)| id.clone()).collect();
        for id in idle {
            if let Ok(epoch) = self.epoch_for(&id) {
                self.store_tombstone(&id, epoch);
            }
        }
    }
}
