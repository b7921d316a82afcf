//! The changes made by a controller's latest commits, so that the simulator need not compare the whole metadata image
//! after each commit.

use crate::ids::Offset;
use crate::metadata::image::Change;
use crate::metadata::records::MetadataRecord;
use crate::time::Time;

/// The changes that were committed at one point in time.
#[derive(Clone, Default, Debug)]
pub(super) struct RecentChanges {
    at: Time,
    /// `changes` has every change after this offset. `None` if the list is incomplete.
    after: Option<Offset>,
    changes: Vec<Change>,
}

impl RecentChanges {
    /// Called before the batch that follows `committed_to` is replayed.
    pub fn begin_batch(&mut self, committed_to: Offset, now: Time) {
        if self.at != now {
            *self = RecentChanges { at: now, after: Some(committed_to), changes: Vec::new() };
        }
    }

    /// Adds the change that a record has made.
    pub fn add(&mut self, record: &MetadataRecord, change: Change) {
        if matches!(record, MetadataRecord::ClearElr(_)) {
            // Replaying this record does not report the partitions that it changes.
            self.after = None;
        } else if change != Change::Nothing {
            self.changes.push(change);
        }
    }

    /// Discards the changes, after a snapshot has replaced the whole metadata image.
    pub fn forget(&mut self, now: Time) {
        *self = RecentChanges { at: now, after: None, changes: Vec::new() };
    }

    /// Returns every change after `offset`, possibly with some earlier ones, or `None` if they are not known.
    pub fn since(&self, offset: Offset) -> Option<&[Change]> {
        self.after.is_some_and(|after| after <= offset).then_some(&self.changes)
    }
}
