//! The known flaw `reused-offsets`: records that are acknowledged after an unclean election are lost.
//!
//! No node can mark it. The new leader does not know what another replica has deleted.

use crate::causes::cleanup::without_deletion;
use crate::causes::flaws::prelude::*;
use crate::history::observation::reused_offsets::Reuse;

pub const FLAW: Known = Known {
    name: "reused-offsets",
    source: "KIP-107",
    about: "After an unclean election, the leader can write new records at offsets that another replica has deleted. \
        If that replica has lost its leader epochs with them, it misses the divergence. It then rejoins the ISR \
        without the new records, or stops replicating.",
    end: End::Never,
    subject: Subject::Storing,
    violates: &["acked-durable", "isr-refills"],
    // A change that shifts a deletion or an election hides the flaw.
    evidence: Evidence::in_history(offsets_reused).explaining(OF_A_MISSING_RECORD).hidden_by(Changes::Of(&[
        Subject::Committing,
        Subject::Compacting,
        Subject::Controlling,
    ])),
    without: without_deletion,
};

pub const DETAILS: Details = Details {
    consequence: "records that are acknowledged after an unclean election are lost",
    needs: "DeleteRecords or retention, an unclean election",
    clusters: "all",
    description: "A replica that deletes records also deletes their leader epochs. If it has deleted all its records, \
        it loses its last epoch at the next restart. After an unclean election, the new leader may write new records \
        at the deleted offsets, and the returning replica has no epoch with which to detect the divergence. It rejoins \
        the ISR without the new records, and a clean election then loses them. If its log ends inside a batch of the \
        leader, it may instead mark the partition as failed, also after a restart. A crash can even restore the \
        deleted records in place of the new ones, because the log start offset is checkpointed only periodically. \
        Releases before 0.11 have no leader epochs, and need no restart for the loss.",
    source: "`UnifiedLog.maybeIncrementLogStartOffset` trims the leader epoch cache, and `LogLoader.load` removes the \
        epochs that start at the log end offset (4.4.0). It takes the log start offset from the last checkpoint.",
    scenarios: &["replication/deleted-offset-reused", "replication/crash-after-delete-records"],
    prevention: "no unclean elections. After one, remove the partition's directory from the former leader before it \
        starts. If the replica has stopped replicating, delete more records and then restart it.",
    test: "the plan without DeleteRecords and retention. In the failing run, a new leader must lack records that \
        another replica had deleted.",
    real_remark: Some(
        "Both cases with DeleteRecords and a crash occur there. The cases with retention or without a crash were \
        not tried.",
    ),
};

/// Searches the failing run for a leader that lacked records which another replica had deleted.
fn offsets_reused(world: &World, violation: &Finding) -> Option<String> {
    let is_about_record = OF_A_MISSING_RECORD.contains(&violation.property);
    let mut reuses = world.checks.history.reused.of(violation.partition()).rev();
    let reuse = reuses.find(|reuse| !is_about_record || misses_reuse(world, violation, reuse))?;
    Some(format!(
        "{leader} became the leader of {partition} in epoch {epoch} without the records from offset {from} on. \
         Another replica had deleted the records below offset {to}.",
        leader = world.nodes.name(reuse.leader),
        partition = violation.partition(),
        epoch = reuse.epoch,
        from = reuse.offsets.start,
        to = reuse.offsets.end
    ))
}

/// Returns whether the violation's offset was reused, and a member of the ISR still has its state from before that:
/// the offset is deleted, or a crash has restored the deleted batch.
fn misses_reuse(world: &World, violation: &Finding, reuse: &Reuse) -> bool {
    let offset = violation.offset();
    let Some(log) = world.checks.history.get(violation.partition()) else { return false };
    let mut members = log.replicas.iter().filter(|it| it.node != reuse.leader && log.in_controller_isr(it));
    reuse.offsets.contains(&offset)
        && members.any(|member| {
            let batch = member.batches.iter().find(|batch| batch.last_offset >= offset);
            member.start > offset || batch.is_some_and(|batch| batch.epoch < reuse.epoch)
        })
}
