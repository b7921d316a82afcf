//! Which transactions of a partition are open, and what holds committed readers back (`ProducerStateManager`'s ongoing and
//! unreplicated transactions).
//!
//! 1. A transaction begins with its producer's first transactional batch, and ends with a marker.
//! 2. Its end counts when the marker is below the high watermark: until then another leader may come that does not have it.
//! 3. The first offset of what is open, or whose end does not count yet, is the *first unstable offset*. The last stable
//!    offset, up to which committed readers are served, is that or the high watermark, whichever is smaller.

use super::producer_state::ProducerEntry;
use crate::ids::Offset;
use std::collections::BTreeMap;
use std::sync::Arc;

/// The transactions of a log that are open, and those that ended lately. Most logs never have one.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub(super) struct OpenTransactions(Option<Arc<Transactions>>);

#[derive(Clone, PartialEq, Eq, Default, Debug)]
struct Transactions {
    /// Those that are open: their first offsets, with their producers.
    open: BTreeMap<Offset, i64>,
    /// Those that ended, and may hold readers back still: marker and first offset, in the order of the log.
    ended: Vec<(Offset, Offset)>,
}

/// A transaction that a marker has ended.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(super) struct Ended {
    /// Whose.
    pub producer_id: i64,
    /// Its first offset.
    pub first: Offset,
    /// The offset of the marker.
    pub marker: Offset,
    /// Whether the marker says so.
    pub is_aborted: bool,
}

impl OpenTransactions {
    /// Those that producers have open.
    pub fn of(producers: &BTreeMap<i64, ProducerEntry>) -> OpenTransactions {
        let open = producers.iter().filter_map(|(id, entry)| Some((entry.transaction?, *id)));
        let open: BTreeMap<Offset, i64> = open.collect();
        let some = !open.is_empty();
        OpenTransactions(some.then(|| Arc::new(Transactions { open, ended: Vec::new() })))
    }

    fn change(&mut self) -> &mut Transactions {
        Arc::make_mut(self.0.get_or_insert_default())
    }

    /// A producer has begun one.
    pub fn begin(&mut self, first: Offset, producer_id: i64) {
        self.change().open.insert(first, producer_id);
    }

    /// A marker has ended one.
    pub fn end(&mut self, ended: &Ended) {
        let transactions = self.change();
        transactions.open.remove(&ended.first);
        transactions.ended.push((ended.marker, ended.first));
    }

    /// Whether there never was any.
    pub fn is_blank(&self) -> bool {
        self.0.is_none()
    }

    /// The one that began there is forgotten: its producer is.
    pub fn forget_open(&mut self, first: Offset) {
        self.change().open.remove(&first);
    }

    /// The first offset of the one that began first.
    pub fn first_open(&self) -> Option<Offset> {
        let transactions = self.0.as_ref()?;
        transactions.open.keys().next().copied()
    }

    /// The first offset that committed readers have to wait for, whatever else is below the high watermark.
    #[inline]
    pub fn first_unstable(&self, high_watermark: Offset) -> Option<Offset> {
        let transactions = self.0.as_ref()?;
        let uncertain = &transactions.ended[transactions.certain(high_watermark)..];
        let first_ended = uncertain.iter().map(|(_, first)| *first).min();
        self.first_open().into_iter().chain(first_ended).min()
    }

    /// Whether there are any whose end counts, so that [`OpenTransactions::forget_ended`] has something to do.
    #[inline]
    pub fn has_ended(&self, high_watermark: Offset) -> bool {
        self.0.as_ref().is_some_and(|transactions| transactions.certain(high_watermark) > 0)
    }

    /// Forgets those whose end counts.
    pub fn forget_ended(&mut self, high_watermark: Offset) {
        if self.has_ended(high_watermark) {
            let transactions = self.change();
            let certain = transactions.certain(high_watermark);
            transactions.ended.drain(..certain);
        }
    }
}

impl Transactions {
    /// How many of those that ended have their marker below the high watermark.
    fn certain(&self, high_watermark: Offset) -> usize {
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
    fn an_end_counts_when_its_marker_is_committed() {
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
