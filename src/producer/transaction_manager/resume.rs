//! Ends a transaction from a new process, as Flink's Kafka sink does. It stores the producer id and the epoch in a
//! checkpoint, and later writes them into the private fields of a new producer.

use super::State;
use crate::producer::Producer;

impl Producer {
    /// Returns the producer id and the epoch of the open transaction, if all its records are acknowledged.
    pub fn flushed_transaction(&self) -> Option<(i64, i16)> {
        let transactions = self.transactions.as_deref()?;
        let is_flushed = !self.has_batches() && !self.is_blocked();
        self.identity()
            .filter(|_| transactions.state == State::InTransaction && transactions.is_started && is_flushed)
    }

    /// Returns whether the producer is transactional and has made no transactional call.
    pub fn can_resume_transaction(&self) -> bool {
        let is_unused = self.transactions.as_ref().is_some_and(|it| it.state == State::Uninitialized);
        is_unused && self.sequences.is_some()
    }

    /// Continues the transaction with this producer id and epoch, without `initTransactions`, which would abort it.
    /// Returns false and changes nothing unless the producer is transactional and has made no transactional call.
    pub fn resume_transaction(&mut self, identity: (i64, i16)) -> bool {
        let (true, Some(transactions), Some(sequences)) =
            (self.can_resume_transaction(), &mut self.transactions, &mut self.sequences)
        else {
            return false;
        };
        for state in [State::Initializing, State::Ready, State::InTransaction] {
            transactions.transition_to(state);
        }
        transactions.is_started = true;
        sequences.reset_to(identity);
        true
    }
}
