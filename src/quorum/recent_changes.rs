//! A list of the metadata changes that a KRaft controller has committed most recently. The simulator reads this list
//! after each commit, instead of comparing the whole metadata image with the previous image.

use crate::ids::{BrokerId, Offset, TopicPartition};
use crate::metadata::image::{Change, MetadataImage, PartitionRegistration};
use crate::metadata::records::MetadataRecord;
use crate::time::Time;

/// The state in which a metadata record has left a partition or a broker.
#[derive(Clone, Debug)]
pub enum NewState {
    /// The state is `None` if the partition's topic was deleted.
    Partition(TopicPartition, Option<PartitionRegistration>),
    /// A broker's registration has changed.
    Broker {
        /// The id of the broker.
        id: BrokerId,
        /// Whether the broker is registered and not fenced.
        is_unfenced: bool,
    },
}

/// The metadata changes from a controller's latest commit, and from its other commits at the same simulated time.
#[derive(Clone, Default, Debug)]
pub(super) struct RecentChanges {
    at: Time,
    /// The offset after which `changes` contains every committed metadata change. `None` if changes may be missing.
    after: Option<Offset>,
    changes: Vec<Change>,
    /// The result of each change to a partition or a broker, with the last offset of its batch.
    states: Vec<(Offset, NewState)>,
}

impl RecentChanges {
    /// Empties the list of recent metadata changes if its entries are from an earlier simulated time. Called before the
    /// controller replays a committed batch. `committed_to` is the last committed offset before that batch.
    pub fn begin_batch(&mut self, committed_to: Offset, now: Time) {
        if self.at != now {
            *self = RecentChanges { at: now, after: Some(committed_to), ..RecentChanges::default() };
        }
    }

    /// Called for each committed metadata record. Adds `change`, the record's effect on the metadata image, to the list
    /// of recent changes.
    pub fn add(&mut self, record: &MetadataRecord, change: Change) {
        if matches!(record, MetadataRecord::ClearElr(_)) {
            // Mark the list of recent metadata changes as incomplete: a ClearElrRecord changes partitions, but the
            // metadata image does not report which ones.
            self.after = None;
        } else if change != Change::Nothing {
            self.changes.push(change);
        }
    }

    /// Keeps the result of a change, which a later record of the same commit may replace. `image` includes the change,
    /// and `offset` is the last of its batch.
    pub fn add_state(&mut self, change: &Change, image: &MetadataImage, offset: Offset) {
        match change {
            Change::Partition(partition) => {
                self.states
                    .push((offset, NewState::Partition(*partition, image.partition(*partition).cloned())));
            }
            Change::TopicRemoved(_, partitions) => {
                self.states.extend(
                    partitions.iter().map(|partition| (offset, NewState::Partition(*partition, None))),
                );
            }
            Change::Broker(id) => {
                let is_unfenced = image.brokers.get(id).is_some_and(|broker| !broker.fenced);
                self.states.push((offset, NewState::Broker { id: *id, is_unfenced }));
            }
            Change::Settings(_) | Change::Nothing => {}
        }
    }

    /// Returns the results of the recent changes after `offset`, oldest first.
    pub fn states_since(&self, offset: Offset) -> impl Iterator<Item = &NewState> + Clone {
        let first = self.states.partition_point(|(own, _)| *own <= offset);
        self.states[first..].iter().map(|(_, state)| state)
    }

    /// Discards the list of recent metadata changes, after a snapshot has replaced the whole metadata image.
    pub fn forget(&mut self, now: Time) {
        *self = RecentChanges { at: now, after: None, ..RecentChanges::default() };
    }

    /// Returns all metadata changes after `offset`. The result may also include earlier changes. Returns `None` if some
    /// change after `offset` is missing from the list of recent changes.
    pub fn since(&self, offset: Offset) -> Option<&[Change]> {
        self.after.is_some_and(|after| after <= offset).then_some(&self.changes)
    }
}
