//! The state of a share-partition, from what its leaders have read from the share coordinator and written to it.

use crate::harness::run_history::facts::RecordKind;
use kafka::collections::{SortedMap, SortedSet};
use kafka::wire::peer::Struct;
use simulator::history::accounts::share_fates::Fate;
use std::ops::RangeInclusive;

// The delivery states of KIP-932 in which a record is finished.
const ACKNOWLEDGED: i8 = 2;
const ARCHIVED: i8 = 4;

pub(crate) struct SharePartition {
    /// The start offset with which the first leader has begun.
    first_start: i64,
    pub start: i64,
    /// The final delivery state of each finished offset.
    finished: SortedMap<i64, i8>,
    /// The offsets that the stored state has as finished. A new initialization erases them.
    stored_as_finished: SortedSet<i64>,
}

/// What is known of a record besides its delivery state.
pub(crate) struct SharedRecord {
    pub offset: i64,
    /// What the record is to the group. Unless it reads only committed records, all are visible.
    pub kind: RecordKind,
    pub is_rejected: bool,
    pub is_deleted: bool,
}

impl SharePartition {
    pub(super) fn new(start: i64) -> SharePartition {
        SharePartition {
            first_start: start,
            start,
            finished: SortedMap::new(),
            stored_as_finished: SortedSet::new(),
        }
    }

    /// Takes a partition of a ReadShareGroupState response, with which a leader begins at `start`.
    pub(super) fn on_read(&mut self, start: i64, read: &Struct) {
        self.start = start;
        self.stored_as_finished.clear();
        self.take_batches(read);
    }

    /// Takes a partition of a WriteShareGroupState request that has succeeded.
    pub(super) fn on_write(&mut self, written: &Struct) {
        self.start = self.start.max(written.i64("StartOffset"));
        self.take_batches(written);
    }

    fn take_batches(&mut self, partition: &Struct) {
        for batch in partition.structs("StateBatches") {
            self.take_batch(batch.i64("FirstOffset")..=batch.i64("LastOffset"), batch.i8("DeliveryState"));
        }
        // A leader moves its start offset past finished records at once, but stores it only with its next write.
        while self.stored_as_finished.contains(&self.start) {
            self.start += 1;
        }
    }

    fn take_batch(&mut self, offsets: RangeInclusive<i64>, state: i8) {
        if state != ACKNOWLEDGED && state != ARCHIVED {
            return;
        }
        for offset in offsets {
            self.finished.insert(offset, state);
            self.stored_as_finished.insert(offset);
        }
    }

    pub fn fate(&self, record: &SharedRecord) -> Fate {
        match self.finished.get(&record.offset) {
            // A later leader can begin below the first start offset, and deliver those records.
            None if record.offset < self.first_start => Fate::BeforeStart,
            _ if record.kind == RecordKind::Aborted => Fate::Aborted,
            Some(&ACKNOWLEDGED) => Fate::Accepted,
            Some(_) if record.is_rejected => Fate::Rejected,
            _ if record.is_deleted => Fate::Deleted,
            Some(_) => Fate::Exhausted,
            None if record.offset < self.start => Fate::Skipped,
            None => Fate::Unfinished,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_record_below_the_first_start_counts_once_it_is_accepted() {
        let record = |offset| SharedRecord {
            offset,
            kind: RecordKind::Visible,
            is_rejected: false,
            is_deleted: false,
        };
        let mut shared = SharePartition::new(2);
        shared.take_batch(1..=2, ACKNOWLEDGED);
        let fates = [0, 1, 2, 3].map(|offset| shared.fate(&record(offset)));
        assert_eq!(fates, [Fate::BeforeStart, Fate::Accepted, Fate::Accepted, Fate::Unfinished]);
    }
}
