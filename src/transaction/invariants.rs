//! Compares a transaction coordinator's cache with the transaction log.

use super::coordinator::TransactionCoordinator;
use super::metadata::{NO_EPOCH, TransactionMetadata};
use super::records::{TransactionLogValue, TransactionState, read_key};
use super::timers::Task;
use crate::collections::SortedMap;
use crate::invariant::{Checked, require};
use crate::log::batch::RecordBatch;
use crate::time::Micros;

impl TransactionCoordinator {
    /// Checks that nothing is left of a partition that the broker does not lead.
    pub(crate) fn check_unloaded(&self, partition: i32) -> Checked {
        match self.ids.keys().find(|id| self.partition_of(id).partition == partition) {
            Some(id) => Err(format!("a follower still has transactional id {id}")),
            None => Ok(()),
        }
    }

    /// Checks the transactional ids of a partition that this coordinator has loaded. `batches` are all of its log.
    pub(crate) fn check_invariants(&self, partition: i32, batches: &[RecordBatch]) -> Checked {
        let config = &self.config.transactions;
        for (task, interval) in
            [(Task::AbortTimedOut, config.abort_interval), (Task::RemoveExpired, config.expiration_interval)]
        {
            require!(
                interval == Micros::ZERO || self.timers.get(task).is_some(),
                "{task:?} is not scheduled"
            );
        }
        let mut logged = SortedMap::new();
        for record in batches.iter().flat_map(RecordBatch::records) {
            let read = record.ok().and_then(|record| {
                let value = record.value.as_ref().map(TransactionLogValue::read).transpose().ok()?;
                Some((read_key(&record.key?).ok()??, value))
            });
            let (id, value) = read.ok_or("a record of the transaction log is malformed")?;
            logged.insert(id, value);
        }
        for (id, _) in logged.iter().filter(|(_, value)| value.is_some()) {
            require!(self.ids.contains_key(id), "transactional id {id} is not loaded");
        }
        for (id, metadata) in self.transactions() {
            // The cache has no record that is still being written, and none whose write has failed.
            let is_settled = metadata.pending.is_none() && !self.unconfirmed.contains(id);
            if is_settled && self.partition_of(id).partition == partition {
                self.check_id(id, metadata, logged.get(id).and_then(Option::as_ref))?;
            }
        }
        Ok(())
    }

    fn check_id(
        &self,
        id: &str,
        metadata: &TransactionMetadata,
        last: Option<&TransactionLogValue>,
    ) -> Checked {
        let state = metadata.now.state;
        let is_prepared = matches!(state, TransactionState::PrepareCommit | TransactionState::PrepareAbort);
        require!(!is_prepared, "the transaction of {id} is prepared, but is not being completed");
        let Some(last) = last else {
            // A new id is in the cache before its first record is written.
            require!(metadata.now.producer.1 == NO_EPOCH, "transactional id {id} is not in the log");
            return Ok(());
        };
        let kept = metadata.now.to_record(&self.era, self.transaction_version);
        let is_same = (last.producer, last.state, last.timeout, last.last_update)
            == (kept.producer, kept.state, kept.timeout, kept.last_update)
            && last.partitions.iter().flatten().eq(kept.partitions.iter().flatten())
            && (last.start == kept.start || state == TransactionState::Empty);
        require!(is_same, "transactional id {id} has the state {kept:?}, but the log has {last:?}");
        let is_open = state == TransactionState::Ongoing;
        require!(
            is_open != metadata.now.partitions.is_empty(),
            "{id} is {state:?} with {:?}",
            kept.partitions
        );
        require!(!is_open || kept.start.0 >= 0, "the transaction of {id} has no start time");
        Ok(())
    }
}
