//! Follows the committed log of a partition through the files of its leaders.

use crate::harness::real::running::log_files::LogFiles;
use kafka::collections::SortedSet;
use kafka::ids::Offset;
use kafka::log::batch::RecordBatch;
use simulator::base::real_programs::log_change::LogChange;

#[derive(Default)]
pub(super) struct CommittedLog {
    /// The batches that a high watermark has passed, including those that were deleted since.
    pub batches: Vec<RecordBatch>,
    /// The batches that were committed, and that a later leader lacks.
    pub lost: Vec<RecordBatch>,
    deleted_below: i64,
    /// The base offset of the leader's segment with the last committed batch, and the position after that batch.
    cursor: (i64, u64),
}

impl CommittedLog {
    pub fn end(&self) -> Offset {
        self.batches.last().map_or(Offset::ZERO, |last| last.header.next_offset())
    }

    /// Returns the batch that has an offset.
    pub fn holding(&self, offset: Offset) -> Option<&RecordBatch> {
        holding(&self.batches, offset)
    }

    /// Returns whether the leader's files have changed beyond what is committed.
    pub fn is_behind(&self, files: &LogFiles) -> bool {
        let last = files.segments.iter().rfind(|segment| segment.size > 0);
        last.is_some_and(|last| (last.base_offset, last.size) != self.cursor)
            || files.first_offset() > self.deleted_below
    }

    /// Compares the committed batches with the log of a new leader, which ends at `end`.
    pub fn on_new_leader(&mut self, stored: &[RecordBatch], end: Offset) -> Option<LogChange> {
        self.cursor = (0, 0);
        let is_lost = |batch: &RecordBatch| match holding(stored, batch.header.base_offset) {
            // Compaction changes a batch, but adds no record to it.
            Some(other) => other.header != batch.header && !has_only_records_of(other, batch),
            None => batch.header.base_offset >= end,
        };
        let first = self.batches.iter().position(is_lost)?;
        let offset = self.batches[first].header.base_offset;
        self.lost.extend(self.batches.drain(first..));
        Some(LogChange::Lost(offset))
    }

    pub fn read(&mut self, files: &LogFiles, high_watermark: Offset) -> Vec<LogChange> {
        let mut changes = Vec::new();
        // Compaction may have rewritten any segment but the active one.
        let (active, position) = self.cursor;
        let is_in_active = files.segments.last().is_some_and(|last| last.base_offset == active);
        let first = files.segments.partition_point(|segment| segment.base_offset <= active).saturating_sub(1);
        for segment in &files.segments[first..] {
            let mut position = if is_in_active { position } else { 0 };
            for batch in segment.batches_from(position) {
                if batch.header.next_offset() > high_watermark {
                    break;
                }
                position += batch.header.size();
                self.cursor = (segment.base_offset, position);
                if batch.header.next_offset() > self.end() {
                    self.batches.push(batch.clone());
                    changes.push(LogChange::Committed(batch));
                }
            }
        }
        if files.first_offset() > self.deleted_below {
            self.deleted_below = files.first_offset();
            changes.push(LogChange::Deleted(Offset(self.deleted_below)));
        }
        changes
    }
}

fn holding(batches: &[RecordBatch], offset: Offset) -> Option<&RecordBatch> {
    let index = batches.partition_point(|batch| batch.header.next_offset() <= offset);
    batches.get(index).filter(|batch| batch.header.base_offset <= offset)
}

/// Returns whether each record of `batch` has the key and the value of one in `other`.
pub(super) fn has_only_records_of(batch: &RecordBatch, other: &RecordBatch) -> bool {
    let contents = |batch: &RecordBatch| {
        Vec::from_iter(batch.records().map_while(Result::ok).map(|it| (it.key, it.value)))
    };
    let known = SortedSet::from_iter(contents(other));
    contents(batch).iter().all(|content| known.contains(content))
}

#[cfg(test)]
mod tests {
    use super::*;
    use kafka::log::records::ControlRecord;
    use kafka::time::Timestamp;

    fn batch(offset: i64, content: i32) -> RecordBatch {
        let mut batch =
            ControlRecord::Commit { coordinator_epoch: content }.build(7, 0, Timestamp(0)).unwrap();
        batch.header.base_offset = Offset(offset);
        batch
    }

    #[test]
    fn a_batch_is_lost_if_the_new_leader_has_another_or_ends_before_it() {
        let lost = |stored: &[RecordBatch], end| {
            let mut log = CommittedLog {
                batches: vec![batch(0, 0), batch(1, 1), batch(2, 2)],
                ..CommittedLog::default()
            };
            log.on_new_leader(stored, Offset(end));
            Vec::from_iter(log.lost.iter().map(|batch| batch.header.base_offset.0))
        };
        assert_eq!(lost(&[batch(0, 0), batch(1, 1)], 2), [2]);
        assert_eq!(lost(&[batch(0, 0), batch(1, 8), batch(2, 9)], 3), [1, 2]);
        assert!(lost(&[batch(2, 2), batch(3, 3)], 4).is_empty(), "retention loses nothing");
    }
}
