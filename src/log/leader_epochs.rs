//! The leader epoch cache (KIP-101), which stores the start offset of each leader epoch (`LeaderEpochFileCache`).
//!
//! Log truncation depends on the cache to find the end offset of an epoch *e*:
//!
//! 1. The newest epoch ends at the log end offset.
//! 2. An older epoch ends where the next epoch in the cache starts. The lookup also returns the largest cached epoch
//!    that is at most *e* (KIP-279; up to 1.1 only the offset is sent).
//! 3. If *e* is newer than every entry, or the cache is empty, the end offset is unknown.
//! 4. If *e* is older than every entry, it ends where the first entry starts. Before Kafka 2.0.1, its end offset is
//!    unknown (simulator rule `epoch-entries`).
//!
//! Entries are added when batches are appended and, from 2.0.1 on, when a replica becomes leader (simulator rule
//! `epoch-cache`). Truncation removes entries at either end. [`super::partition_log::PartitionLog`] writes every change
//! to `leader-epoch-checkpoint` at once.

use crate::ids::{LeaderEpoch, Offset};
use crate::rules::replica::epoch_entries::EpochEntries;
use crate::safety::LogCheck;
use std::sync::Arc;

/// The name of the leader epoch checkpoint file in a partition's directory.
pub const FILE_NAME: &str = "leader-epoch-checkpoint";

/// One line of `leader-epoch-checkpoint`.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct EpochEntry {
    /// The leader epoch.
    pub epoch: LeaderEpoch,
    /// The offset of the leader epoch's first record, or the log end offset when the epoch was added to the cache.
    pub start: Offset,
}

/// The leader epoch cache of one log. Its entries are sorted by both epoch and start offset.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct LeaderEpochs {
    entries: Arc<[EpochEntry]>,
    rule: EpochEntries,
}

impl LeaderEpochs {
    /// Creates an empty leader epoch cache.
    pub fn new(rule: EpochEntries) -> LeaderEpochs {
        LeaderEpochs { entries: Arc::default(), rule }
    }

    /// Builds the leader epoch cache from the lines of `leader-epoch-checkpoint`. `rule` selects the release's
    /// behaviour for a line that conflicts with earlier lines: the line is either ignored or replaces them.
    pub fn read(rule: EpochEntries, lines: &[EpochEntry]) -> LeaderEpochs {
        let mut cache = LeaderEpochs::new(rule);
        for line in lines {
            cache.assign(line.epoch, line.start);
        }
        cache
    }

    /// Returns the entries of the leader epoch cache, oldest first.
    pub fn entries(&self) -> &[EpochEntry] {
        &self.entries
    }

    /// Returns the newest leader epoch in the cache.
    pub fn latest(&self) -> Option<LeaderEpoch> {
        self.entries.last().map(|entry| entry.epoch)
    }

    /// Adds `epoch` to the leader epoch cache, with the start offset `start`. Ignores the unknown epoch (-1). Returns
    /// whether the cache changed.
    pub fn assign(&mut self, epoch: LeaderEpoch, start: Offset) -> bool {
        // Return early if the leader epoch is already the newest one in the cache. This is the usual case, because the
        // method is called for every appended batch.
        if self.entries.last().is_some_and(|last| last.epoch == epoch && last.start <= start) {
            return false;
        }
        if epoch < LeaderEpoch(0) || start < Offset::ZERO {
            return false;
        }
        let entry = EpochEntry { epoch, start };
        let Some(kept) = self.rule.admit(&self.entries, entry) else { return false };
        let all = self.entries.len();
        let kept = if LogCheck::ConflictingEpochEntry.decides(kept < all) { kept } else { all };
        self.entries = self.entries[..kept].iter().copied().chain([entry]).collect();
        true
    }

    /// Returns whether an epoch starts at or after `offset`.
    pub(super) fn has_start_from(&self, offset: Offset) -> bool {
        self.entries.last().is_some_and(|last| last.start >= offset)
    }

    /// Removes the epochs that start at or after `end`. Returns whether the cache changed.
    pub fn truncate_from_end(&mut self, end: Offset) -> bool {
        let kept = self.entries.partition_point(|entry| entry.start < end);
        let changes = kept < self.entries.len();
        if changes {
            self.entries = self.entries[..kept].into();
        }
        changes
    }

    /// Truncates the start of the leader epoch cache to the offset `start`. Epochs that end at or before `start` are
    /// removed. The epoch that contains `start` gets `start` as its start offset. Returns whether the cache changed.
    pub fn truncate_from_start(&mut self, start: Offset) -> bool {
        let below = self.entries.partition_point(|entry| entry.start <= start);
        let Some(holds) = below.checked_sub(1) else { return false };
        if holds == 0 && self.entries[0].start == start {
            return false;
        }
        let mut entries = self.entries[holds..].to_vec();
        entries[0].start = start;
        self.entries = entries.into();
        true
    }

    /// Empties the leader epoch cache. Returns whether the cache had any entries.
    pub fn clear(&mut self) -> bool {
        self.truncate_from_end(Offset(i64::MIN))
    }

    /// Looks up the end offset of the leader epoch `asked`. Returns the largest known epoch that is at most `asked`,
    /// with the offset at which that epoch ends. The newest epoch ends at `log_end`. Returns `None` where Kafka returns
    /// an undefined epoch and offset (-1, -1).
    pub fn end_offset_for(&self, asked: LeaderEpoch, log_end: Offset) -> Option<(LeaderEpoch, Offset)> {
        if asked == LeaderEpoch::NONE {
            return None;
        }
        if self.latest() == Some(asked) {
            return Some((asked, log_end));
        }
        let above = self.entries.partition_point(|entry| entry.epoch <= asked);
        let next = *self.entries.get(above)?;
        match above.checked_sub(1) {
            Some(index) => Some((self.entries[index].epoch, next.start)),
            None => self.rule.below_first(asked, next),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn cache(rule: EpochEntries, entries: &[(i32, i64)]) -> LeaderEpochs {
        let mut cache = LeaderEpochs::new(rule);
        for (epoch, start) in entries {
            cache.assign(LeaderEpoch(*epoch), Offset(*start));
        }
        cache
    }

    fn pairs(cache: &LeaderEpochs) -> Vec<(i32, i64)> {
        cache.entries().iter().map(|entry| (entry.epoch.0, entry.start.0)).collect()
    }

    #[test]
    fn end_offsets_of_epochs() {
        let new = cache(EpochEntries::ReplacesConflicting, &[(1, 3), (2, 5), (4, 9)]);
        let old = cache(EpochEntries::KeepsFirst, &[(1, 3), (2, 5), (4, 9)]);
        // Each row has a leader epoch to look up, and two expected (epoch, end offset) results. The first is with the
        // fix for KAFKA-7415, and the second is without it.
        for (asked, since, before) in [
            (-1, None, None),
            (0, Some((0, 3)), None), // older than every epoch in the cache
            (1, Some((1, 5)), Some((1, 5))),
            (2, Some((2, 9)), Some((2, 9))),
            (3, Some((2, 9)), Some((2, 9))), // epoch 3 has no records in this log
            (4, Some((4, 12)), Some((4, 12))),
            (5, None, None),
        ] {
            let answer = |cache: &LeaderEpochs| {
                cache.end_offset_for(LeaderEpoch(asked), Offset(12)).map(|(epoch, end)| (epoch.0, end.0))
            };
            assert_eq!(answer(&new), since, "epoch {asked}");
            assert_eq!(answer(&old), before, "epoch {asked}");
        }
        let empty = LeaderEpochs::new(EpochEntries::ReplacesConflicting);
        assert_eq!(empty.end_offset_for(LeaderEpoch(0), Offset(12)), None);
    }

    #[test]
    fn an_entry_at_the_log_end_is_replaced_since_7415_only() {
        let mut new = cache(EpochEntries::ReplacesConflicting, &[(0, 0), (2, 2)]);
        assert!(new.assign(LeaderEpoch(4), Offset(2)));
        assert_eq!(pairs(&new), [(0, 0), (4, 2)]);
        assert!(!new.assign(LeaderEpoch(4), Offset(7)));
        let mut old = cache(EpochEntries::KeepsFirst, &[(0, 0), (2, 2)]);
        assert!(old.assign(LeaderEpoch(4), Offset(2)));
        assert_eq!(pairs(&old), [(0, 0), (2, 2), (4, 2)]);
        assert!(!old.assign(LeaderEpoch(3), Offset(9)));
    }

    #[test]
    fn truncation_at_either_end() {
        let full = cache(EpochEntries::ReplacesConflicting, &[(1, 3), (2, 5), (4, 9)]);
        for (end, left) in [(10, 3), (9, 2), (6, 2), (5, 1), (3, 0), (0, 0)] {
            let mut cut = full.clone();
            assert_eq!(cut.truncate_from_end(Offset(end)), left < 3);
            assert_eq!(cut.entries().len(), left, "end {end}");
        }
        for (start, left) in [
            (0, vec![(1, 3), (2, 5), (4, 9)]),
            (3, vec![(1, 3), (2, 5), (4, 9)]),
            (4, vec![(1, 4), (2, 5), (4, 9)]),
            (5, vec![(2, 5), (4, 9)]),
            (20, vec![(4, 20)]),
        ] {
            let mut cut = full.clone();
            assert_eq!(cut.truncate_from_start(Offset(start)), left[..] != pairs(&full)[..]);
            assert_eq!(pairs(&cut), left, "start {start}");
        }
    }
}
