//! The known flaw `deleted-marker`: a transaction hangs.
//!
//! No node can mark it. Without the deleted leader epoch, neither replica can notice that their logs differ.

use crate::causes::cleanup::without_deletion;
use crate::causes::flaws::prelude::*;
use kafka::collections::SortedMap;
use kafka::ids::NodeId;
use kafka::log::partition_log::BatchInfo;

pub const FLAW: Known = Known {
    name: "deleted-marker",
    source: "KIP-107",
    about: "A follower keeps its uncommitted records at offsets that its leader has deleted. If the leader had a \
        transaction marker there, the transaction stays open on the follower.",
    end: End::Never,
    subject: Subject::Storing,
    violates: &["stable-offset-arrives"],
    evidence: Evidence::replayed(divergence_deleted).explaining(&["stable-offset-arrives"]),
    without: |case| without_deletion(with_transactions(case)?),
};

pub const DETAILS: Details = Details {
    consequence: "a transaction hangs",
    needs: "DeleteRecords or retention while a former leader is away",
    clusters: "from 2.0.1",
    description: "A former leader has uncommitted records where the new leader has written a marker. The new leader \
        deletes the marker, but not past the end of those records, which moves the start of its leader epoch. The \
        former leader then truncates nothing, and rejoins the ISR without the marker. When it leads again, consumers \
        with `read_committed` stop. All elections can be clean.",
    source: "`UnifiedLog.maybeIncrementLogStartOffset` trims the leader epoch cache. For an epoch before its first \
        entry, `LeaderEpochFileCache.endOffsetFor` returns that entry's start offset.",
    scenarios: &["transactions/marker-deleted-before-truncation"],
    prevention: "delete records only while all replicas are in the ISR.",
    test: "the plan without DeleteRecords and retention. In the failing run, the leader must have kept an uncommitted \
        batch at a deleted offset, within the open transaction, and must have missed a marker there.",
    real_remark: None,
};

/// Searches the failing run for a replica whose log ended with an uncommitted batch at a deleted offset, and lacked a
/// marker. That replica must have kept the batch, and now lead with a transaction that has been open since before it.
fn divergence_deleted(run: &Run<'_>, violation: &Finding) -> Option<String> {
    let partition = violation.partition();
    let mut diverged = SortedMap::<NodeId, BatchInfo>::new();
    let end = run.watch(|world| {
        let Some(log) = world.checks.history.get(partition) else { return };
        for seen in &log.replicas {
            if let Some(last) = seen.batches.last()
                && last.last_offset < log.deleted
                && log.committed_with(last.last_offset).is_some_and(|it| it.batch.epoch > last.epoch)
                && log.committed.iter().any(|it| {
                    it.batch.is_control
                        && it.batch.epoch > last.epoch
                        && it.batch.last_offset <= last.last_offset
                })
            {
                diverged.insert(seen.node, *last);
            }
        }
    })?;
    let log = end.checks.history.get(partition)?;
    let leader = log.replicas[log.current_leader()?].node;
    let batch = diverged.get(&leader)?;
    let offset = batch.last_offset;
    let was_truncated = log.cut_at(leader, offset).any(|drop| drop.batch == *batch);
    let view = end.nodes.broker(leader)?.replica(partition)?;
    let has_open_transaction = view.log.open_transactions().any(|(.., first)| first <= offset);
    (has_open_transaction && !was_truncated).then(|| {
        let name = end.nodes.name(leader);
        format!("{name} kept its uncommitted batch at offset {offset} of {partition}, which its leader had deleted.")
    })
}
