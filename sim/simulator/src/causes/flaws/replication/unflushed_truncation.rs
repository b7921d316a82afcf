//! The known flaw `unflushed-truncation`: truncated records return, and replicas can diverge.
//!
//! No node can mark it. It happens in the file system, while the broker is off.

use crate::causes::flaws::prelude::*;
use kafka::collections::SortedMap;
use kafka::ids::NodeId;
use kafka::log::partition_log::BatchInfo;

pub const FLAW: Known = Known {
    name: "unflushed-truncation",
    source: "KIP-101",
    about: "A broker does not flush a segment after truncating it. A power failure can restore the removed batches, \
        although the leader epoch checkpoint has a newer epoch for their offsets. Trial's model of ext4 and XFS \
        prevents this. The flaw was not reproduced on real brokers.",
    end: End::Never,
    subject: Subject::Storing,
    violates: &["epoch-monotone", "log-matching", "prefix-per-epoch"],
    // Flushing the page cache hides the flaw.
    evidence: Evidence::replayed(truncation_undone)
        .explaining(&["epoch-monotone", "prefix-per-epoch"])
        .hidden_by(Changes::Any),
    without: with_ordered_journal,
};

pub const DETAILS: Details = Details {
    consequence: "truncated records return, and replicas can diverge",
    needs: "a power failure, a strict file system",
    clusters: "all",
    description: "A broker does not flush a segment after truncating it, but it flushes the leader epoch checkpoint \
        when it adds an epoch. On a file system that guarantees only what POSIX does (`\"disks\": { \"journal\": \
        \"strict\" }`), a power failure can restore the truncated batches. The leader epoch cache then has a newer \
        epoch for their offsets, so the broker can miss a divergence. If only some of the deleted segments \
        return, the log has a gap.",
    source: "`FileRecords.truncateTo` does not flush. `LogSegment.recover` adds a batch's epoch to the cache only if \
        it is newer than the latest entry (trunk of October 2024).",
    scenarios: &["log/truncation-undone-by-power-loss"],
    prevention: "a file system with one ordered journal.",
    test: "the plan with `\"journal\": \"in-order\"`. In the failing run, a broker must restart with a batch that it \
        had truncated.",
    real_remark: None,
};

/// Searches the failing run for a broker that restarted with a batch that it had removed from its log.
fn truncation_undone(run: &Run<'_>, violation: &Finding) -> Option<String> {
    let partition = violation.partition();
    // Maps each broker to two values, as last observed: the incarnation number of its process, and the batches that it
    // had removed and not fetched again.
    let mut removed: SortedMap<NodeId, (u32, Vec<BatchInfo>)> = SortedMap::new();
    run.first(|world| {
        let committed_log = world.checks.history.get(partition)?;
        // A running broker has truncated even the batches that it lacks because of a damaged disk.
        committed_log.replicas.iter().filter(|seen| seen.alive).find_map(|seen| {
            let is_in_log = |batch: &BatchInfo| seen.batches.iter().any(|own| own == batch);
            let drops = committed_log.drops.iter().filter(|drop| drop.node == seen.node);
            let absent = drops.map(|drop| drop.batch).filter(|batch| !is_in_log(batch)).collect();
            let (life, before) = removed.insert(seen.node, (seen.life, absent))?;
            let is_restored = |batch: &BatchInfo| life != seen.life && is_in_log(batch);
            let batch = before.into_iter().filter(is_restored).min_by_key(|batch| batch.base_offset)?;
            // Restored batches make logs differ only from their offset on.
            if violation.property != "epoch-monotone" && violation.offset() < batch.base_offset {
                return None;
            }
            Some(format!(
                "{broker} restarted at {millis} ms with the batch at offset {offset} of {partition}, which it had \
                 truncated.",
                broker = world.nodes.name(seen.node),
                millis = world.now().millis(),
                offset = batch.base_offset
            ))
        })
    })
}
