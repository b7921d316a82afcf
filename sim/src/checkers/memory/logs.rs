//! Logs as checkers remember them: how a batch is found in one, and how two are compared.

use super::shared_list::SharedList;
use kafka::ids::Offset;
use kafka::log::partition_log::BatchInfo;

/// The batches of a log.
pub type Log = SharedList<BatchInfo>;

/// The batch that begins at `offset`.
#[inline]
pub fn find(batches: &Log, offset: Offset) -> Option<&BatchInfo> {
    // Look-ups are nearly always at the end.
    match batches.last() {
        Some(last) if last.base_offset == offset => return Some(last),
        Some(last) if last.base_offset < offset => return None,
        _ => {}
    }
    let index = batches.partition_point(|batch| batch.base_offset < offset);
    batches.get(index).filter(|batch| batch.base_offset == offset)
}

/// The batch that has `offset`, wherever it begins.
pub fn holding(batches: &Log, offset: Offset) -> Option<&BatchInfo> {
    batches
        .get(batches.partition_point(|batch| batch.last_offset < offset))
        .filter(|batch| batch.base_offset <= offset)
}

/// Another batch with the same bytes but for offset and leader epoch: another attempt of the same producer to write it.
pub fn duplicate<'a>(batches: &'a Log, batch: &BatchInfo) -> Option<&'a BatchInfo> {
    let same = |other: &&BatchInfo| other.crc == batch.crc && other.size == batch.size && *other != batch;
    batches.iter().rev().find(same)
}

/// Whether `other` has, from `from` on, the very batches that `one` has below `limit`, one for one. Nearly always it does,
/// and this is quickly seen; if not, the question is what is different.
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

/// The first offset in `[from, limit)` at which two logs disagree, looking only where both have batches.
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
