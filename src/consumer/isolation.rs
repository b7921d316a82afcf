//! Filters the fetched batches that a consumer returns to its application (`CompletedFetch`).
//!
//! 1. Transaction markers and other control batches are never returned. Each uses an offset, so the application sees
//!    gaps between offsets.
//! 2. A `read_committed` consumer also receives aborted records, with a list of the aborted transactions. It skips a
//!    producer's transactional batches from the listed first offset up to the abort marker.
//! 3. The position advances past skipped batches.

use crate::log::batch::{BatchHeader, RecordBatch};
use crate::log::records::{CONTROL, ControlRecord, TRANSACTIONAL};
use crate::messages::fetch::{AbortedTransaction, IsolationLevel};
use crate::safety::ClientCheck;

/// Filters aborted batches and control batches out of one partition's data in a Fetch response.
pub(crate) struct Isolation {
    /// The aborted transactions whose first offset the consumer has not reached yet. The next one to be reached is at
    /// the end of the list. The list is empty with `read_uncommitted`.
    aborted: Vec<AbortedTransaction>,
    /// The ids of the producers whose transactional batches are currently skipped.
    left_out: Vec<i64>,
}

impl Isolation {
    /// Creates a filter that removes aborted batches and control batches from a Fetch response. The argument is the
    /// response's list of aborted transactions.
    pub fn new(level: IsolationLevel, mut aborted: Vec<AbortedTransaction>) -> Isolation {
        if level == IsolationLevel::ReadUncommitted {
            aborted.clear();
        }
        aborted.sort_unstable_by_key(|one| std::cmp::Reverse(*one));
        Isolation { aborted, left_out: Vec::new() }
    }

    /// Removes the next batches that are visible to the application from the front of `batches`. Also removes the
    /// aborted and control batches that directly follow them.
    ///
    /// Returns the visible batches, which may be none, and the header of the last batch that was removed.
    pub fn take_next(&mut self, batches: &mut Vec<RecordBatch>) -> Option<(Vec<RecordBatch>, BatchHeader)> {
        let given = batches.iter().take_while(|batch| !self.skips(batch)).count();
        let left_out = batches[given..].iter().take_while(|batch| self.skips(batch)).count();
        let last = batches[..given + left_out].last()?.header;
        let rest = batches.split_off(given + left_out);
        let mut taken = std::mem::replace(batches, rest);
        taken.truncate(given);
        Some((taken, last))
    }

    /// Returns whether a consumer withholds this batch from its application.
    fn skips(&mut self, batch: &RecordBatch) -> bool {
        let check = match batch.header.attributes & CONTROL {
            0 => ClientCheck::AbortedRecords,
            _ => ClientCheck::ControlRecords,
        };
        check.decides(!self.gives(batch))
    }

    /// Whether the application gets this batch: false for control batches, and for aborted batches with
    /// `read_committed`. The call updates the list of aborted transactions, but repeating it for the same batch gives
    /// the same result.
    pub fn gives(&mut self, batch: &RecordBatch) -> bool {
        let header = &batch.header;
        if header.attributes & (CONTROL | TRANSACTIONAL) == 0 {
            return true;
        }
        while let Some(next) = self.aborted.pop_if(|next| next.first_offset <= header.last_offset()) {
            self.left_out.push(next.producer_id);
        }
        if header.attributes & CONTROL == 0 {
            return !self.left_out.contains(&header.producer_id);
        }
        if let Some(ControlRecord::Abort { .. }) = ControlRecord::of(batch) {
            self.left_out.retain(|producer| *producer != header.producer_id);
        }
        false
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::command::ProducerRecord;
    use crate::ids::Offset;
    use crate::log::records;
    use crate::time::Timestamp;

    fn at(offset: i64, producer_id: i64, attributes: i16) -> RecordBatch {
        let record = ProducerRecord { key: None, value: None, headers: Vec::new() };
        let batch = records::build(&[(Timestamp(1), record)]);
        let header = BatchHeader { base_offset: Offset(offset), producer_id, attributes, ..batch.header };
        records::seal(header, batch.records)
    }

    fn end(offset: i64, producer_id: i64, marker: ControlRecord) -> RecordBatch {
        let mut batch = marker.build(producer_id, 0, Timestamp(1)).expect("a marker");
        batch.header.base_offset = Offset(offset);
        batch
    }

    /// Test helper that filters the aborted and control batches out of `batches`. For each run of consecutive batches
    /// that remain, returns their offsets and the consumer's position after that run.
    fn given(
        level: IsolationLevel,
        aborted: &[(i64, i64)],
        mut batches: Vec<RecordBatch>,
    ) -> Vec<(Vec<i64>, i64)> {
        let transaction = |(first, producer_id): &(i64, i64)| AbortedTransaction {
            first_offset: Offset(*first),
            producer_id: *producer_id,
        };
        let mut isolation = Isolation::new(level, aborted.iter().map(transaction).collect());
        let mut runs = Vec::new();
        while let Some((given, last)) = isolation.take_next(&mut batches) {
            let offsets = given.iter().map(|batch| batch.header.base_offset.0).collect();
            runs.push((offsets, last.next_offset().0));
        }
        runs
    }

    #[test]
    fn aborted_records_and_markers_are_left_out() {
        let (abort, commit) =
            (ControlRecord::Abort { coordinator_epoch: 0 }, ControlRecord::Commit { coordinator_epoch: 0 });
        // The batches of producers 7 and 8 are interleaved. Producer 7 aborts one transaction and then commits another.
        // Producer 9 is not transactional.
        let log = vec![
            at(0, 7, TRANSACTIONAL),
            at(1, 8, TRANSACTIONAL),
            at(2, 9, 0),
            at(3, 7, TRANSACTIONAL),
            end(4, 7, abort),
            at(5, 7, TRANSACTIONAL),
            end(6, 8, commit),
            end(7, 7, commit),
        ];
        let committed = IsolationLevel::ReadCommitted;
        let expected = [(vec![], 1), (vec![1, 2], 5), (vec![5], 8)];
        assert_eq!(given(committed, &[(0, 7)], log.clone()), expected);
        // Test a fetch that starts in the middle of the aborted transaction.
        assert_eq!(given(committed, &[(0, 7)], log[2..].to_vec()), [(vec![2], 5), (vec![5], 8)]);
        let all = [(vec![0, 1, 2, 3], 5), (vec![5], 8)];
        assert_eq!(given(IsolationLevel::ReadUncommitted, &[], log), all);
    }
}
