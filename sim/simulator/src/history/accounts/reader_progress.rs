//! How far one reader has read in one partition, and where its position was reset.

use crate::history::observation::committed_log::Deletion;
use crate::history::observation::history::History;
use bytes::Bytes;
use kafka::collections::SortedMap;
use kafka::ids::{Offset, TopicPartition};
use kafka::log::batch::RecordBatch;
use std::ops::Range;

/// The positions of one reader in one partition of the current topic, and the keys that it has received.
#[derive(Clone, Default, Debug)]
pub(super) struct ReaderProgress {
    /// The offset after the highest one that the reader has received.
    read_to: Option<Offset>,
    /// The highest position after a `poll`.
    pub polled_to: Offset,
    /// The position after the last offset reset.
    reset_to: Option<Offset>,
    /// The offset resets that moved the reader past deleted records, in offset order. Each entry has the range of
    /// offsets that the reader skipped, and the log start offset at the time of the reset.
    pub jumps: Vec<(Range<Offset>, Offset)>,
    /// For a compacted partition: the offset of the last record that the reader received for each key. Keys whose last
    /// received record was a tombstone are omitted.
    pub values: SortedMap<Bytes, Offset>,
}

impl ReaderProgress {
    /// Returns the offset after the highest one that the reader has received, or has skipped by its last reset.
    pub fn reached(&self) -> Option<Offset> {
        self.read_to.max(self.reset_to)
    }

    /// Handles a `poll` that has moved the position to `position`, and whose records end before `read_to`.
    pub fn on_poll(&mut self, position: Offset, read_to: Option<Offset>) {
        self.polled_to = self.polled_to.max(position);
        self.read_to = self.read_to.max(read_to);
    }

    /// Stores the keys of the records that a `poll` has returned from these offsets of a compacted partition.
    pub fn keep_keys(&mut self, batches: &[RecordBatch], offsets: Range<Offset>) {
        let records = batches.iter().flat_map(|batch| batch.records().map_while(Result::ok));
        for record in records.filter(|record| offsets.contains(&record.offset)) {
            let Some(key) = record.key else { continue };
            match record.value {
                Some(_) => self.values.insert(Bytes::copy_from_slice(&key), record.offset),
                None => self.values.remove(&key),
            };
        }
    }

    /// Handles a move of the position by `auto.offset.reset`.
    pub fn on_reset(&mut self, from: Option<Offset>, to: Offset, log_start: Offset) {
        let next = from.max(self.reached());
        let start = log_start.min(to);
        self.reset_to = Some(to);
        self.jumps.extend(next.filter(|next| *next < start).map(|next| (next..to, start)));
    }
}

/// Returns the first offset of a partition that consumers can still read after retention and DeleteRecords.
pub(super) fn log_start(partition: TopicPartition, history: &History) -> Offset {
    let Some(committed_log) =
        history.get(partition).filter(|committed_log| committed_log.deletion != Deletion::Begun)
    else {
        return Offset::ZERO;
    };
    committed_log.leader().map_or(committed_log.deleted, |leader| leader.start.min(committed_log.deleted))
}
