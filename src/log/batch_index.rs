//! An in-memory list of every batch in a log, with its metadata and its position in its segment.
//!
//! Kafka finds a batch by looking it up in the sparse offset index and scanning from there. The simulator writes that
//! index byte for byte, but finds batches by a binary search in this list, without reading the disk. The simulator's
//! correctness checks also read this list, which always matches the segment files. Cloning is cheap: the list is copied
//! only on the first change after a clone.

use super::partition_log::BatchInfo;
use crate::ids::Offset;
use std::sync::Arc;

/// All batches of a log, oldest first.
#[derive(Clone, Debug, Default)]
pub struct BatchIndex {
    shared: Arc<Columns>,
}

#[derive(Clone, Debug, Default)]
struct Columns {
    infos: Vec<BatchInfo>,
    /// Position of each batch in its segment's file.
    positions: Vec<u32>,
}

/// How many batches at the end of the log an offset lookup (`find`) scans before it falls back to a binary search.
const TAIL_SCAN_LENGTH: usize = 3;

impl BatchIndex {
    /// Returns the metadata of each batch, oldest first.
    pub fn infos(&self) -> &[BatchInfo] {
        &self.shared.infos
    }

    /// Returns the byte position of a batch in its segment file. `number` is the index of the batch in this list.
    pub fn position(&self, number: usize) -> u32 {
        self.shared.positions[number]
    }

    /// Returns the index of the first batch whose last offset is at least `offset`. If the log contains `offset`, this
    /// is the batch that contains it.
    #[inline]
    pub fn find(&self, offset: Offset) -> usize {
        // Scan the last few batches first, because nearly all reads are at the end of the log. This avoids the CPU
        // cache misses of a binary search.
        let infos = self.infos();
        let mut end = infos.len();
        for _ in 0..TAIL_SCAN_LENGTH {
            match infos[..end].last() {
                Some(last) if last.last_offset >= offset => end -= 1,
                _ => return end,
            }
        }
        infos[..end].partition_point(|info| info.last_offset < offset)
    }

    /// Adds a batch at the end of the index.
    pub fn push(&mut self, info: BatchInfo, position: u32) {
        let is_next = |last: &BatchInfo| last.last_offset < info.base_offset;
        if cfg!(feature = "slow-assertions") {
            assert!(
                self.infos().last().is_none_or(is_next),
                "batches must be added to the batch index in offset order"
            );
        }
        let columns = Arc::make_mut(&mut self.shared);
        // To save memory, increase the capacity of the batch index by a quarter instead of doubling it. A simulation
        // has many logs, and in a long run their batch indexes use most of the memory.
        if columns.infos.len() == columns.infos.capacity() {
            let more = columns.infos.len() / 4 + 4;
            columns.infos.reserve_exact(more);
            columns.positions.reserve_exact(more);
        }
        columns.infos.push(info);
        columns.positions.push(position);
    }

    /// Removes the batches below `offset` from the batch index. `offset` must be the start of a batch.
    pub fn drop_below(&mut self, offset: Offset) {
        let count = self.find(offset);
        if count > 0 {
            let columns = Arc::make_mut(&mut self.shared);
            columns.infos.drain(..count);
            columns.positions.drain(..count);
        }
    }

    /// Replaces a range of the batch index with the batches of a compacted segment. `numbers` is the range of list
    /// indexes to replace. `batches` pairs each new batch with its byte position in the segment file.
    pub(super) fn replace(&mut self, numbers: std::ops::Range<usize>, batches: &[(BatchInfo, u32)]) {
        let columns = Arc::make_mut(&mut self.shared);
        columns.infos.splice(numbers.clone(), batches.iter().map(|(info, _)| *info));
        columns.positions.splice(numbers, batches.iter().map(|(_, position)| *position));
    }

    /// Truncates the batch index to its first `count` batches.
    pub fn truncate(&mut self, count: usize) {
        if count < self.infos().len() {
            let columns = Arc::make_mut(&mut self.shared);
            columns.infos.truncate(count);
            columns.positions.truncate(count);
        }
    }
}
