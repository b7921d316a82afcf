//! A coordinator's writes to its internal topic, from the moment they are queued until they are committed or fail.

use super::Store;
use crate::collections::SortedMap;

/// A coordinator's pending writes to its internal topic. Each write has an `Operation`, which says what the coordinator
/// must do when the write completes.
#[derive(Clone, Debug)]
pub(crate) struct WriteQueue<Operation> {
    /// The coordinator's writes that have not been passed to the broker for appending yet.
    unsent: Vec<Store>,
    /// What the coordinator must do when each pending write completes, by the id of the write.
    pending: SortedMap<u64, Operation>,
    last_ticket: u64,
}

impl<Operation> WriteQueue<Operation> {
    pub fn new() -> Self {
        WriteQueue { unsent: Vec::new(), pending: SortedMap::new(), last_ticket: 0 }
    }

    /// Returns a new, unique id for a write.
    pub fn next_ticket(&mut self) -> u64 {
        self.last_ticket += 1;
        self.last_ticket
    }

    /// Queues a write to the coordinator's internal topic. The id of the write must come from
    /// [`WriteQueue::next_ticket`].
    pub fn push(&mut self, write: Store, operation: Operation) {
        let replaced = self.pending.insert(write.ticket, operation);
        assert!(replaced.is_none(), "two writes have ticket {}", write.ticket);
        self.unsent.push(write);
    }

    /// Returns whether the coordinator has writes that the broker still has to append.
    pub fn has_unsent(&self) -> bool {
        !self.unsent.is_empty()
    }

    /// Takes the writes that the broker must append, oldest first.
    pub fn take_unsent(&mut self) -> Vec<Store> {
        std::mem::take(&mut self.unsent)
    }

    /// Called when a write to the coordinator's internal topic has been committed or has failed. Removes and returns
    /// the action that the coordinator must now take. Returns `None` if the coordinator is no longer waiting for the
    /// write.
    pub fn complete(&mut self, ticket: u64) -> Option<Operation> {
        self.pending.remove(&ticket)
    }

    /// Makes the coordinator stop waiting for some of its writes to the internal topic. The writes themselves are not
    /// cancelled.
    ///
    /// Each pending write has an action (`Operation`) to take when the write completes. This method removes the actions
    /// for which `matches` is true, and returns them, oldest first.
    pub fn abandon(&mut self, matches: impl Fn(&Operation) -> bool) -> Vec<Operation> {
        let (abandoned, kept): (SortedMap<_, _>, _) =
            std::mem::take(&mut self.pending).into_iter().partition(|(_, operation)| matches(operation));
        self.pending = kept;
        abandoned.into_values().collect()
    }
}
