//! The checkers' copies of logs, with functions to find a batch and to compare two logs.

use super::shared_list::SharedList;
use kafka::ids::Offset;
use kafka::log::partition_log::BatchInfo;

/// The batches of a log.
pub type Log = SharedList<BatchInfo>;

/// Returns the batch that starts at `offset`.
#[inline]
pub fn find(batches: &Log, offset: Offset) -> Option<&BatchInfo> {
    // Nearly all lookups are for the end of the log, so try the last batch before a binary search.
    match batches.last() {
        Some(last) if last.base_offset == offset => return Some(last),
        Some(last) if last.base_offset < offset => return None,
        _ => {}
    }
    let index = batches.partition_point(|batch| batch.base_offset < offset);
    batches.get(index).filter(|batch| batch.base_offset == offset)
}

/// Returns the batch that contains `offset`.
pub fn holding(batches: &Log, offset: Offset) -> Option<&BatchInfo> {
    batches
        .get(batches.partition_point(|batch| batch.last_offset < offset))
        .filter(|batch| batch.base_offset <= offset)
}

/// Searches a log for a duplicate of `batch` that a producer retry wrote: a batch with the same CRC and size, but a
/// different offset or leader epoch.
pub fn duplicate<'a>(batches: &'a Log, batch: &BatchInfo) -> Option<&'a BatchInfo> {
    let same = |other: &&BatchInfo| other.crc == batch.crc && other.size == batch.size && *other != batch;
    batches.iter().rev().find(same)
}

/// Returns whether log `other` has the same sequence of batches as log `one` in the offset range `[from, limit)`.
/// `other` may have more batches at the end. This is the fast path of a log comparison, and it nearly always returns
/// true.
pub fn goes_on_alike(one: &Log, other: &Log, from: Offset, limit: Offset) -> bool {
    let after = |log: &Log| log.partition_point(|batch| batch.last_offset < from);
    let (mut mine, mut theirs) = (after(one), after(other));
    while let Some(batch) = one.get(mine).filter(|batch| batch.base_offset < limit) {
        if other.get(theirs) != Some(batch) {
            return false;
        }
        (mine, theirs) = (mine + 1, theirs + 1);
    }
    true
}

/// Returns the first offset in `[from, limit)` at which both logs have a batch and the batches differ.
pub fn first_disagreement(one: &Log, other: &Log, from: Offset, limit: Offset) -> Option<Offset> {
    if goes_on_alike(one, other, from, limit) {
        return None;
    }
    let after = |log: &Log| log.partition_point(|batch| batch.last_offset < from);
    let mut theirs = other.iter_from(after(other)).peekable();
    for batch in one.iter_from(after(one)).take_while(|batch| batch.base_offset < limit) {
        while theirs.next_if(|there| there.last_offset < batch.base_offset).is_some() {}
        match theirs.peek() {
            Some(there) if *there == batch => drop(theirs.next()),
            Some(there) if there.base_offset <= batch.last_offset => {
                return Some(batch.base_offset.max(from));
            }
            _ => {}
        }
    }
    None
}
