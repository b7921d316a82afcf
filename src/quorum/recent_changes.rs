//! The metadata changes that a KRaft controller has committed most recently. With this list, the simulator does not
//! have to compare the whole metadata image after each commit to find what changed.

use crate::ids::Offset;
use crate::metadata::image::Change;
use crate::metadata::records::MetadataRecord;
use crate::time::Time;

/// The metadata changes that a controller committed at one simulated instant.
#[derive(Clone, Default, Debug)]
pub(super) struct RecentChanges {
    at: Time,
    /// The offset from which the list `changes` is complete: the list has every metadata change after this offset.
    /// `None` if changes are missing from the list.
    after: Option<Offset>,
    changes: Vec<Change>,
}

impl RecentChanges {
    /// Prepares to collect the metadata changes of the next batch. Called before that batch is replayed. `committed_to`
    /// is the last committed offset before the batch.
    pub fn begin_batch(&mut self, committed_to: Offset, now: Time) {
        if self.at != now {
            *self = RecentChanges { at: now, after: Some(committed_to), changes: Vec::new() };
        }
    }

    /// Adds the change that a metadata record has made to the list of recent changes.
    pub fn add(&mut self, record: &MetadataRecord, change: Change) {
        if matches!(record, MetadataRecord::ClearElr(_)) {
            // Mark the list of recent metadata changes as incomplete. Replaying this record changes partitions, but the
            // replay does not report which partitions.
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
