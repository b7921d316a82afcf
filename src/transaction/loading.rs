//! Ids that come and go with the leadership of their partition (`onElection`, `onResignation`, `loadTransactionMetadata`).
//!
//! 1. This broker leads a partition of `__transaction_state` for the first time in this life, or again: its ids are loading, and who
//!    asks is told so.
//! 2. The log is read from its start to its end: the last word about an id counts, a tombstone takes it away.
//! 3. What is prepared goes on: markers go to all partitions of the transaction, also to those that had theirs.
//! 4. This broker leads no more: its ids are forgotten, and markers that were not sent yet.
//!
//! The coordinator's epoch is the leader epoch in which it took the partition over. With ZooKeeper it may lead on in newer
//! ones; without, it takes the partition over again (rule `coordinator-reload`).
//!
//! A record that makes no sense ends the loading, as in Kafka: what stands behind it is not known.

use super::coordinator::{Name, TransactionCoordinator};
use super::metadata::TransactionMetadata;
use super::records::{TransactionLogValue, TransactionState, read_key};
use super::timers::Task;
use crate::coordinator::{LoadState, Reading, partition_for};
use crate::ids::{LeaderEpoch, TopicPartition};
use crate::log::batch::RecordBatch;
use crate::messages::schema::Malformed;
use crate::node::Env;
use crate::note::{Note, TransactionNote};
use crate::time::{Micros, Time};
use std::collections::BTreeMap;

/// A thread of its own reads a partition, and connects to others before it sends markers: by then those have heard of the same
/// election. Recordings show it in the leader epochs of markers.
const LOADING: Micros = Micros::from_millis(5);

impl TransactionCoordinator {
    /// This broker leads a partition from now on, or leads on in a newer epoch.
    pub fn on_election(&mut self, partition: i32, epoch: LeaderEpoch, now: Time) {
        if self.owned.start_loading(partition, epoch) {
            self.timers.set(Task::Load, now + LOADING);
            self.begin_to_look(now);
        } else if self.owned.state(partition) == Some(LoadState::Removed) {
            self.owned.transition(partition, LoadState::Stuck);
        }
    }

    /// The metadata log has changed a partition that this broker leads.
    pub(crate) fn on_change(&mut self, partition: i32, epoch: LeaderEpoch, env: &mut Env<'_>) {
        let Some(is_new) = self.owned.get(partition).map(|(_, current)| current != epoch) else { return };
        if env.decide(self.era.rules.coordinator_reload, |rule| rule.reloads(is_new)) {
            self.give_up_changes(partition, env);
            self.forget(partition);
            self.on_election(partition, epoch, env.now);
        }
    }

    /// This broker's replica of a partition is deleted.
    pub(crate) fn on_removal(&mut self, partition: i32, env: &mut Env<'_>) {
        let rule = self.era.rules.removed_coordinator;
        let is_loaded = self.owned.state(partition).is_some_and(|state| state != LoadState::Loading);
        if is_loaded && !env.decide(rule, |rule| rule.resigns()) {
            self.owned.transition(partition, LoadState::Removed);
        } else {
            self.on_resignation(partition, env);
        }
    }

    /// The partition to be read next.
    pub fn to_load(&self, now: Time) -> Option<TopicPartition> {
        self.timers.get(Task::Load).filter(|at| *at <= now)?;
        Some(TopicPartition { topic: self.topic(), partition: self.owned.next_to_load()? })
    }

    /// A partition was read.
    pub fn on_loaded(&mut self, partition: i32, reading: &Reading, env: &mut Env<'_>) {
        let Some((_, epoch)) = self.owned.get(partition) else { return };
        self.owned.transition(partition, LoadState::Active);
        let mut loaded = BTreeMap::new();
        let _ = reading.buffers.iter().flatten().try_for_each(|batch| take(&mut loaded, batch));
        for (id, value) in loaded {
            let state = value.state;
            let known = TransactionMetadata::of_record(value);
            env.note(|| {
                Note::Transaction(id.clone(), TransactionNote::Loaded { state, producer: known.now.producer })
            });
            self.ids.insert(id.clone(), known);
            if matches!(state, TransactionState::PrepareCommit | TransactionState::PrepareAbort) {
                self.tell_partitions(&id, epoch);
            }
        }
    }

    /// This broker does not lead a partition any more.
    pub fn on_resignation(&mut self, partition: i32, env: &mut Env<'_>) {
        for id in self.forget(partition) {
            env.note(|| Note::Transaction(id, TransactionNote::Unloaded));
        }
        if self.owned.is_empty() {
            self.timers = Default::default();
        }
    }

    /// Forgets a partition with its ids and their markers. Returns the ids.
    fn forget(&mut self, partition: i32) -> Vec<Name> {
        self.owned.resign(partition);
        let partitions = self.partitions;
        let gone: Vec<Name> =
            self.ids.keys().filter(|id| partition_for(id, partitions) == partition).cloned().collect();
        for id in &gone {
            self.markers.remove(id);
            self.ids.remove(id);
        }
        gone
    }
}

/// Takes in what a batch says of ids.
fn take(loaded: &mut BTreeMap<Name, TransactionLogValue>, batch: &RecordBatch) -> Result<(), Malformed> {
    for record in batch.records() {
        let record = record.map_err(|_| Malformed)?;
        match (read_key(&record.key.ok_or(Malformed)?)?, record.value) {
            (Some(id), Some(value)) => _ = loaded.insert(id, TransactionLogValue::read(&value)?),
            (Some(id), None) => _ = loaded.remove(&id),
            // Of a later release.
            (None, _) => {}
        }
    }
    Ok(())
}
