//! The open transactions of a partition, which limit what `read_committed` consumers may read (the ongoing and
//! unreplicated transactions of `ProducerStateManager`).
//!
//! 1. A transaction starts with its producer's first transactional batch, and ends with a marker.
//! 2. The end is only final once the marker is below the high watermark. Until then, a new leader may lack the marker.
//! 3. The *first unstable offset* is the lowest first offset of any transaction that is open or whose end is not final.
//!    The last stable offset, up to which `read_committed` consumers read, is the minimum of that offset and the high
//!    watermark.

use super::producer_state::ProducerEntry;
use crate::collections::{Collect, SortedMap};
use crate::ids::Offset;
use std::collections::BTreeMap;
use std::sync::Arc;

/// The open and recently ended transactions of a log. Allocated on first use, because most logs have no transactions.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub(super) struct OpenTransactions(Option<Arc<Transactions>>);

#[derive(Clone, PartialEq, Eq, Default, Debug)]
struct Transactions {
    /// The open transactions, as a map from first offset to producer id.
    open: SortedMap<Offset, i64>,
    /// The committed or aborted transactions whose marker may not be below the high watermark yet. Each is a pair
    /// (marker offset, first offset), in log order.
    ended: Vec<(Offset, Offset)>,
}

/// A transaction that has been ended by a commit or abort marker.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(super) struct Ended {
    /// The id of the producer that ran the transaction.
    pub producer_id: i64,
    /// The first offset of the transaction.
    pub first: Offset,
    /// The offset of the marker.
    pub marker: Offset,
    /// Whether the marker is an abort marker.
    pub is_aborted: bool,
}

impl OpenTransactions {
    /// Collects the open transactions from the state of the producers.
    pub fn of(producers: &BTreeMap<i64, ProducerEntry>) -> OpenTransactions {
        let open = producers.iter().filter_map(|(id, entry)| Some((entry.transaction?, *id)));
        let open: SortedMap<Offset, i64> = open.collect_map();
        let some = !open.is_empty();
        OpenTransactions(some.then(|| Arc::new(Transactions { open, ended: Vec::new() })))
    }

    fn change(&mut self) -> &mut Transactions {
        Arc::make_mut(self.0.get_or_insert_default())
    }

    /// Starts tracking a producer's transaction, whose first offset is `first`.
    pub fn begin(&mut self, first: Offset, producer_id: i64) {
        self.change().open.insert(first, producer_id);
    }

    /// Marks a transaction as ended by its commit or abort marker.
    pub fn end(&mut self, ended: &Ended) {
        let transactions = self.change();
        transactions.open.remove(&ended.first);
        transactions.ended.push((ended.marker, ended.first));
    }

    /// Returns true if no transaction has been added since this `OpenTransactions` was created.
    pub fn is_blank(&self) -> bool {
        self.0.is_none()
    }

    /// Stops tracking the open transaction whose first offset is `first`. Called when the state of the transaction's
    /// producer is removed.
    pub fn forget_open(&mut self, first: Offset) {
        self.change().open.remove(&first);
    }

    /// Returns the first offset of the oldest open transaction.
    pub fn first_open(&self) -> Option<Offset> {
        let transactions = self.0.as_ref()?;
        transactions.open.keys().next().copied()
    }

    /// Returns the first unstable offset: the start of the oldest transaction that is open or whose marker is not
    /// replicated yet.
    #[inline]
    pub fn first_unstable(&self, high_watermark: Offset) -> Option<Offset> {
        let transactions = self.0.as_ref()?;
        let unreplicated = &transactions.ended[transactions.replicated_count(high_watermark)..];
        let first_ended = unreplicated.iter().map(|(_, first)| *first).min();
        self.first_open().into_iter().chain(first_ended).min()
    }

    /// Returns whether [`OpenTransactions::forget_ended`] has anything to remove: a transaction whose commit or abort
    /// marker is below the high watermark.
    #[inline]
    pub fn has_ended(&self, high_watermark: Offset) -> bool {
        self.0.as_ref().is_some_and(|transactions| transactions.replicated_count(high_watermark) > 0)
    }

    /// Removes the ended transactions whose marker is below the high watermark.
    pub fn forget_ended(&mut self, high_watermark: Offset) {
        if self.has_ended(high_watermark) {
            let transactions = self.change();
            let replicated_count = transactions.replicated_count(high_watermark);
            transactions.ended.drain(..replicated_count);
        }
    }
}

impl Transactions {
    /// Returns the number of ended transactions whose marker is below the high watermark.
    fn replicated_count(&self, high_watermark: Offset) -> usize {
        self.ended.partition_point(|(marker, _)| *marker < high_watermark)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn ended(producer_id: i64, first: i64, marker: i64) -> Ended {
        Ended { producer_id, first: Offset(first), marker: Offset(marker), is_aborted: false }
    }

    #[test]
    fn a_transaction_is_unstable_until_its_marker_is_replicated() {
        let mut transactions = OpenTransactions::default();
        assert_eq!(transactions.first_unstable(Offset(9)), None);
        transactions.begin(Offset(2), 7);
        transactions.begin(Offset(4), 8);
        assert_eq!(transactions.first_unstable(Offset(9)), Some(Offset(2)));
        transactions.end(&ended(7, 2, 5));
        assert_eq!(transactions.first_unstable(Offset(5)), Some(Offset(2)));
        assert_eq!(transactions.first_unstable(Offset(6)), Some(Offset(4)));
        assert!(transactions.has_ended(Offset(6)) && !transactions.has_ended(Offset(5)));
        transactions.end(&ended(8, 4, 6));
        transactions.forget_ended(Offset(6));
        assert_eq!(transactions.first_unstable(Offset(6)), Some(Offset(4)));
        assert_eq!(transactions.first_unstable(Offset(7)), None);
    }
}
