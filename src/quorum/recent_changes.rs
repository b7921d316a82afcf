//! The changes made by a controller's latest commits, so that the simulator need not compare the whole metadata image
//! after each commit.

use crate::ids::Offset;
use crate::metadata::image::Change;
use crate::metadata::records::MetadataRecord;
use crate::time::Time;

/// The metadata changes that a controller committed at one simulated instant.
#[derive(Clone, Default, Debug)]
pub(super) struct RecentChanges {
    at: Time,
    /// The list `changes` has every metadata change after this offset. `None` if the list is incomplete.
    after: Option<Offset>,
    changes: Vec<Change>,
}

impl RecentChanges {
    /// Prepares to collect the metadata changes of the batch after offset `committed_to`. Called before that batch is
    /// replayed.
    pub fn begin_batch(&mut self, committed_to: Offset, now: Time) {
        if self.at != now {
            *self = RecentChanges { at: now, after: Some(committed_to), changes: Vec::new() };
        }
    }

    /// Adds the change that a metadata record has made to the list of recent changes.
    pub fn add(&mut self, record: &MetadataRecord, change: Change) {
        if matches!(record, MetadataRecord::ClearElr(_)) {
            // Mark the list of recent metadata changes as incomplete, because replaying this record changes partitions
            // without reporting which ones.
            self.after = None;
        } else if change != Change::Nothing {
            self.changes.push(change);
        }
    }

    /// Discards the list of recent metadata changes, after a snapshot has replaced the whole metadata image.
    pub fn forget(&mut self, now: Time) {
        *self = RecentChanges { at: now, after: None, changes: Vec::new() };
    }

    /// Returns every metadata change after `offset`, possibly with some earlier ones, or `None` if they are not known.
    pub fn since(&self, offset: Offset) -> Option<&[Change]> {
        self.after.is_some_and(|after| after <= offset).then_some(&self.changes)
    }
}
