//! `prefix-per-epoch`: two replicas that have the same leader epoch at the same offset have equal logs up to that
//! offset.
//!
//! This is Raft's log matching property. The checker does not compare whole logs. It checks that each batch is the same
//! on every replica, and that the batch just before it is also the same. By induction, all earlier batches are then the
//! same too.

use crate::checkers::findings::{Context, Property, PropertyIndex, exceptions, report};
use crate::history::observation::committed_log::{CommittedLog, Link, Log};
use crate::history::observation::history::Change;
use kafka::era::Release;
use kafka::ids::{NodeId, Offset};
use kafka::log::partition_log::BatchInfo;

pub(crate) const INFO: Property = Property {
    name: "prefix-per-epoch",
    claim: "if two replicas have the same leader epoch at the same offset, their logs are equal from the deleted \
         records up to that offset",
    broken: "two replicas have the same leader epoch at an offset, but their logs differ at or below that offset",
    also_called: "the property is also called PrefixPerEpoch; Raft calls it Log Matching",
    source: "KIP-101",
    exceptions: Exception::ALL,
    ..Property::mechanism(PropertyIndex::prefix_per_epoch, Release::new_0(11, 0, 0))
};

exceptions! {
    /// A leader has lost records in a power failure, and leads in the same epoch again. The settings must allow the
    /// loss of the earlier batch.
    PowerLoss,
    /// A broker whose replica was deleted has forgotten the newer epochs, and accepts a late request to lead in an old
    /// one. The replica that had the earlier batch must have been deleted in that epoch or later.
    DeletedReplica,
}

pub fn on_change(change: &Change, committed_log: &mut CommittedLog, context: &mut Context<'_>) {
    if !context.in_force(&INFO) {
        return;
    }
    let from = change.kept;
    for index in from..committed_log.replicas[change.index].batches.len() {
        let batches = &committed_log.replicas[change.index].batches;
        let link = link(batches, index, change.node);
        // Look for a known batch with the same offset and leader epoch. `committed_log.links` is a sorted list of all
        // batches that any replica has had. The lookup is fast, because appended batches nearly always belong near the
        // end of the list.
        let place = committed_log.links.partition_point(|known| key(&known.batch) < key(&link.batch));
        let known =
            committed_log.links.get(place).filter(|known| key(&known.batch) == key(&link.batch)).copied();
        match known {
            None => committed_log.links.insert(place, link),
            Some(known) if agree(&known, &link) => {}
            // Two replicas have the same batch, but different batches before it. That is allowed if DeleteRecords or
            // retention has deleted the earlier offsets. One replica may not know of the deletion yet.
            Some(known) if known.batch == link.batch && key(&link.batch).0 <= committed_log.deleted => {}
            Some(known)
                if context.excuses(Exception::PowerLoss, committed_log.is_lost_to_power(&known.batch))
                    || context.excuses(
                        Exception::DeletedReplica,
                        committed_log.was_deleted(known.node, known.batch.epoch),
                    ) =>
            {
                if !committed_log.given_anew.contains(&key(&link.batch)) {
                    committed_log.given_anew.push(key(&link.batch));
                }
            }
            Some(known) => {
                let (offset, epoch) = key(&link.batch);
                let partition = committed_log.partition;
                if known.node == change.node {
                    report!(context, &INFO, { partition, offset, node: change.node },
                        "{partition}: {node} has stored offset {offset} a second time in leader epoch {epoch}. \
                         The batch at that offset, or the batch before it, differs from the first time.");
                } else {
                    report!(context, &INFO, { partition, offset, node: change.node, peer: known.node },
                        "{partition}: {peer} and {node} both have offset {offset} in leader epoch {epoch}, but \
                         their logs differ at that offset or in the preceding batch.");
                }
            }
        }
    }
}

/// Returns the batch at `index` in a replica's log, together with the leader epoch and CRC of the batch before it.
pub(crate) fn link(batches: &Log, index: usize, node: NodeId) -> Link {
    let before = index.checked_sub(1).and_then(|before| batches.get(before));
    let batch = *batches.get(index).expect("the caller passes a valid index");
    Link { batch, before: before.map(|before| (before.epoch, before.crc)), node }
}

/// Compares two replicas' batches at the same offset and leader epoch. Returns true if the batches are equal, and the
/// batches just before them are also equal. If either batch is the first in its log, the preceding batches are not
/// compared.
pub(crate) fn agree(one: &Link, two: &Link) -> bool {
    one.batch == two.batch && (one.before.is_none() || two.before.is_none() || one.before == two.before)
}

/// Returns the base offset and leader epoch of a batch. This pair identifies the batch when the logs of replicas are
/// compared.
pub(crate) fn key(batch: &BatchInfo) -> (Offset, kafka::ids::LeaderEpoch) {
    (batch.base_offset, batch.epoch)
}
