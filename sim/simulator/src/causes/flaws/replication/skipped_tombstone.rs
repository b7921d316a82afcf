//! The known flaw `skipped-tombstone`: a deleted key returns.

use crate::causes::flaws::prelude::*;

pub const FLAW: Known = Known {
    name: "skipped-tombstone",
    source: "KIP-107",
    about: "The cleaner does not apply a tombstone below the log start offset. If a crash soon after DeleteRecords \
        lowers that offset, the tombstone expires, and the value that it had deleted remains.",
    end: End::Never,
    subject: Subject::Compacting,
    violates: &["compaction-keeps-latest"],
    evidence: Evidence::marked(
        &[Part::Partition, Part::Topic, Part::Offsets, Part::Node, Part::Property],
        "The cleaner of {node} skipped the deleted offsets {offset} to {last_offset} of {partition}.",
    )
    .only_if(is_restored_tombstone)
    .explaining(&["compaction-keeps-latest"]),
    without: |case| with_rule(case, "restored-records", "at-once"),
};

pub const DETAILS: Details = Details {
    consequence: "a deleted key returns",
    needs: "compaction and a crash soon after DeleteRecords",
    clusters: "from 2.3.1",
    description: "The cleaner reads keys only from the log start offset on, and moves its checkpoint past the deleted \
        records. A crash restores those records if their log start offset was not checkpointed. A tombstone among them \
        then expires without removing the earlier value of its key.",
    source: "`LogCleanerManager.cleanableOffsets` raises the first dirty offset to the log start offset (4.3.0).",
    scenarios: &["log/deleted-key-returns-after-crash"],
    prevention: "repeat DeleteRecords after a crash. A lower `log.flush.start.offset.checkpoint.interval.ms` shortens \
        the time in which a crash has this effect.",
    test: "`--rule restored-records=at-once`. In the failing run, the cleaner's checkpoint must have passed the \
        tombstone while it was below the log start offset.",
    real_remark: None,
};

/// Returns whether the violation concerns a tombstone that has expired, and the broker has restarted since it skipped
/// that tombstone. Only a restart restores deleted records.
fn is_restored_tombstone(mark: &Mark, violation: &Finding, world: &World) -> bool {
    let Some(cleanup) = world.checks.history.cleanups.get(violation.partition()) else { return false };
    cleanup.expired_tombstones.values().any(|offsets| offsets.contains(&violation.offset()))
        && world.nodes.slot(mark.node).life > mark.life
}
