//! The history of a replica's log: each batch, with the event that added it and the event that removed it.

use crate::base::facts::EventId;
use crate::story::names::Names;
use kafka::collections::SortedMap;
use kafka::ids::Offset;
use kafka::log::partition_log::{BatchInfo, PartitionLog};

/// A record batch in a replica's log, with the events that added and removed it.
#[derive(Clone, Debug)]
pub struct Cell {
    /// The event that added the batch to the log.
    pub from: EventId,
    /// The event that removed the batch, or `None` if the batch is still in the log.
    pub until: Option<EventId>,
    /// The offsets, leader epoch and checksum of the batch.
    pub batch: BatchInfo,
    /// The label of this batch's records in the story, such as `m1` or `m1..m3`.
    pub name: String,
}

/// The history of one replica's log.
#[derive(Clone, Default, Debug)]
pub struct Log {
    /// Every batch that was ever in this log, oldest first.
    pub cells: Vec<Cell>,
    /// The batches that are currently in the replica's log, in log order. Each is given as an index into `cells`, the
    /// list of all batches that the log has ever contained.
    there: Vec<usize>,
    /// The index in `cells` of each removed batch, and why it was removed.
    pub removals: Vec<(usize, Removal)>,
    /// The broker's incarnation, and the number of segments that its cleaner had replaced, at the last update.
    version: (u32, u64),
}

/// Why a batch left a log.
#[derive(Copy, Clone, Debug)]
pub enum Removal {
    /// The batch was below the log start offset.
    Deletion,
    Compaction,
    Truncation,
    /// The batch was missing when the broker restarted.
    Restart,
    /// The whole replica was deleted or lost.
    Replica,
}

impl Log {
    /// Updates the history from the log's state after `event`. `start_before` is the log start offset at the last
    /// update, and `incarnation` is the incarnation of the broker.
    pub(super) fn record(
        &mut self,
        event: EventId,
        log: &PartitionLog,
        start_before: Offset,
        incarnation: u32,
        names: &Names,
    ) {
        let (now, before) =
            (log.batches(), std::mem::replace(&mut self.version, (incarnation, log.replacements())));
        let is_unchanged = |index: usize| {
            now.get(index).is_some_and(|batch| is_same(&self.cells[self.there[index]].batch, batch))
        };
        // Usually the log has only grown, and the earlier batches need not be compared.
        let has_only_grown = before == self.version
            && (self.there.is_empty() || is_unchanged(0) && is_unchanged(self.there.len() - 1));
        // A segment that is missing after a restart raises the log start offset too, but was not deleted on purpose.
        let deleted = if before.0 == incarnation { log.start_offset() } else { start_before };
        let mut kept = SortedMap::new();
        for place in if has_only_grown { Vec::new() } else { std::mem::take(&mut self.there) } {
            let old = self.cells[place].batch;
            match log.batches_from(old.base_offset).first() {
                Some(batch) if is_same(batch, &old) => _ = kept.insert(old.base_offset, place),
                _ if old.last_offset < deleted => self.remove(place, event, Removal::Deletion),
                _ if before.0 != incarnation => self.remove(place, event, Removal::Restart),
                _ if before != self.version => self.remove(place, event, Removal::Compaction),
                _ => self.remove(place, event, Removal::Truncation),
            }
        }
        for batch in &now[self.there.len()..] {
            let place = kept.remove(&batch.base_offset).unwrap_or_else(|| {
                let name = names.called(log.partition(), batch);
                self.cells.push(Cell { from: event, until: None, batch: *batch, name });
                self.cells.len() - 1
            });
            self.there.push(place);
        }
    }

    /// Records that the replica no longer exists.
    pub(super) fn remove_all(&mut self, event: EventId) {
        std::mem::take(&mut self.there)
            .into_iter()
            .for_each(|place| self.remove(place, event, Removal::Replica));
    }

    fn remove(&mut self, place: usize, event: EventId, removal: Removal) {
        self.cells[place].until = Some(event);
        self.removals.push((place, removal));
    }
}

fn is_same(one: &BatchInfo, other: &BatchInfo) -> bool {
    (one.base_offset, one.last_offset, one.epoch, one.crc)
        == (other.base_offset, other.last_offset, other.epoch, other.crc)
}
