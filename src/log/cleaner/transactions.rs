//! Tracks the transactions whose batches the log cleaner has read (`CleanedTransactionMetadata`).
//!
//! The cleaner removes aborted records at once. It may remove a transaction marker only if the current pass over the
//! log has found no batch of that transaction, not even an empty one. A marker is therefore removed at least one pass
//! later than its records.

use crate::collections::{SortedMap, SortedSet};
use crate::ids::Offset;
use crate::log::batch::{BatchHeader, RecordBatch};
use crate::log::partition_log::LogError;
use crate::log::records::{ControlRecord, TRANSACTIONAL};
use crate::log::transaction_index::IndexedAbort;

/// Tracks which transactions are in progress at the offset that the log cleaner is reading, and which of them were
/// aborted.
#[derive(Clone, Default, Debug)]
pub(super) struct CleanedTransactions {
    /// The aborted transactions that start after the offset that the log cleaner is reading, keyed by their first
    /// offset.
    upcoming: SortedMap<Offset, IndexedAbort>,
    /// The aborted transactions that the log cleaner is in the middle of reading, by producer id. The `bool` is true
    /// once the cleaner has read a batch of the transaction.
    aborted: SortedMap<i64, (IndexedAbort, bool)>,
    /// The producer ids of the non-aborted transactions that the log cleaner is in the middle of reading. An id is
    /// added when the cleaner reads a batch of the transaction, and removed at the commit marker.
    committed: SortedSet<i64>,
    /// The aborted transactions to write to the transaction index of the cleaned segment.
    retained: Vec<IndexedAbort>,
}

impl CleanedTransactions {
    /// Adds aborted transactions from the transaction index, before the log cleaner reads the segments that they
    /// overlap.
    pub fn add_aborted<'a>(&mut self, aborts: impl Iterator<Item = &'a IndexedAbort>) {
        self.upcoming.extend(aborts.map(|abort| (abort.first, *abort)));
    }

    /// Discards the log cleaner's state for all in-progress and upcoming transactions. Keeps only the entries that it
    /// has already collected for the cleaned segment's transaction index.
    pub fn forget(&mut self) {
        *self = CleanedTransactions { retained: std::mem::take(&mut self.retained), ..Default::default() };
    }

    fn advance_to(&mut self, offset: Offset) {
        while let Some(next) = self.upcoming.first_entry().filter(|next| *next.key() <= offset) {
            let abort = next.remove();
            self.aborted.entry(abort.producer_id).or_insert((abort, false));
        }
    }

    /// Processes a data batch that the log cleaner has read. Returns whether the batch belongs to an aborted
    /// transaction.
    pub fn is_aborted(&mut self, header: &BatchHeader) -> bool {
        self.advance_to(header.last_offset());
        if header.attributes & TRANSACTIONAL == 0 {
            return false;
        }
        match self.aborted.get_mut(&header.producer_id) {
            Some((_, has_batches)) => *has_batches = true,
            None => drop(self.committed.insert(header.producer_id)),
        }
        self.aborted.contains_key(&header.producer_id)
    }

    /// Processes a transaction marker that the log cleaner has read. Returns true if the marker may be removed, because
    /// the cleaner has read no batch of its transaction.
    pub fn on_marker(&mut self, batch: &RecordBatch) -> Result<bool, LogError> {
        self.advance_to(batch.header.last_offset());
        if batch.header.records_count == 0 {
            return Ok(true);
        }
        let producer_id = batch.header.producer_id;
        Ok(match ControlRecord::of(batch).ok_or(LogError::Corrupt)? {
            ControlRecord::Abort { .. } => match self.aborted.remove(&producer_id) {
                Some((abort, true)) => {
                    self.retained.push(abort);
                    false
                }
                _ => true,
            },
            ControlRecord::Commit { .. } => !self.committed.remove(&producer_id),
            ControlRecord::Other(_) => false,
        })
    }

    /// Removes and returns the aborted transactions that the log cleaner must write to the cleaned segment's
    /// transaction index.
    pub fn take_index_entries(&mut self) -> Vec<IndexedAbort> {
        std::mem::take(&mut self.retained)
    }
}
