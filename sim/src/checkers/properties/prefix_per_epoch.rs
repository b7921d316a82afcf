//! `prefix-per-epoch`: two replicas that have the same leader epoch at the same offset have equal logs up to that
//! offset.
//!
//! This is Raft's log matching property. Comparing each batch and its predecessor is enough, because the rest follows
//! by induction. So the checker stores every batch with its predecessor, and compares it once for each replica.

use super::history::{Change, CommittedLog, Link, Log};
use super::{Context, PropertyInfo, PropertyKind};
use kafka::era::Release;
use kafka::ids::{NodeId, Offset};
use kafka::log::partition_log::BatchInfo;

pub(in crate::checkers) const INFO: PropertyInfo = PropertyInfo {
    number: super::PropertyIndex::prefix_per_epoch as usize,
    name: "prefix-per-epoch",
    claim: "if two replicas have the same leader epoch at the same offset, their logs are equal up to that offset",
    broken: "two replicas have the same leader epoch at an offset, but their logs differ at or below that offset",
    also_called: "PrefixPerEpoch; Raft's Log Matching property",
    kind: PropertyKind::Mechanism,
    since: Release::new_0(11, 0, 0),
    source: "KIP-101",
    excused: "does not apply to: records that were lost because at least min.insync.replicas machines lost \
         power; a replica that was deleted",
};

pub(in crate::checkers) fn on_change(change: &Change, ghost: &mut CommittedLog, context: &mut Context<'_>) {
    if !context.in_force(&INFO) {
        return;
    }
    let from = change.kept;
    for index in from..ghost.replicas[change.index].batches.len() {
        let batches = &ghost.replicas[change.index].batches;
        let link = link(batches, index, change.node);
        // Finding a batch in the list of known batches is fast, because the batch nearly always belongs near the end of
        // the list. A leader's batch is new, and a follower's batch is among the most recent.
        let place = ghost.links.partition_point(|known| key(&known.batch) < key(&link.batch));
        let known = ghost.links.get(place).filter(|known| key(&known.batch) == key(&link.batch)).copied();
        match known {
            None => ghost.links.insert(place, link),
            Some(known) if agree(&known, &link) => {}
            // An operator deleted the preceding batch. A replica that has not learned of the deletion may have a
            // different preceding batch.
            Some(known) if known.batch == link.batch && key(&link.batch).0 <= ghost.deleted => {}
            // Offsets can be reused within one leader epoch in two cases. A leader that lost its log in a power loss
            // may lead the same epoch again. A broker whose replica was deleted may accept a delayed request to lead,
            // because it knows no newer epoch.
            Some(known)
                if ghost.is_lost_to_power(&known.batch)
                    || ghost.was_deleted(known.node, known.batch.epoch) =>
            {
                if !ghost.given_anew.contains(&key(&link.batch)) {
                    ghost.given_anew.push(key(&link.batch));
                }
            }
            Some(known) => {
                let (one, two) =
                    (context.nodes.name(known.node).to_owned(), context.nodes.name(change.node).to_owned());
                let (offset, epoch) = key(&link.batch);
                context.find(&INFO, ghost, offset, || {
                    vec![format!(
                        "{}: {one} and {two} both have offset {offset} in epoch {epoch}, but their \
                             logs differ at or just below that offset.",
                        ghost.partition
                    )]
                });
            }
        }
    }
}

/// Returns the batch at `index` together with the epoch and CRC of its predecessor.
pub(in crate::checkers) fn link(batches: &Log, index: usize, node: NodeId) -> Link {
    let before = index.checked_sub(1).and_then(|before| batches.get(before));
    let batch = *batches.get(index).expect("the caller passes a valid index");
    Link { batch, before: before.map(|before| (before.epoch, before.crc)), node }
}

/// Returns whether two batches with the same offset and leader epoch are equal and have equal preceding batches. The
/// first batch of a log matches any predecessor.
pub(in crate::checkers) fn agree(one: &Link, two: &Link) -> bool {
    one.batch == two.batch && (one.before.is_none() || two.before.is_none() || one.before == two.before)
}

/// Returns the base offset and leader epoch of a batch.
pub(in crate::checkers) fn key(batch: &BatchInfo) -> (Offset, kafka::ids::LeaderEpoch) {
    (batch.base_offset, batch.epoch)
}
